// Checks a file with the SDK alone. The file is never rendered, and never sent to the node.

import {
  type Checkpoint,
  type ErasureReceipt,
  NotErasedError,
  type Evidence,
  type KeyHistory,
  type ProvenEntry,
  type Signer,
  checkErasureReceipt,
  checkProof,
} from "scribe-ledger";
import type { Session } from "../session.js";
import { loadKeys } from "./keys.js";
import type { Pin } from "./pin.js";
import { checkEvidence, evidenceKey } from "./template.js";

const MAX_FILE_BYTES = 256 << 20;

export type CheckedFile = {
  /**
   * Is "unknown" if the file is valid only under the key that it names, and "unused" if a rotation
   * that the user cannot read may have retired its key.
   */
  signer: Signer | "unknown" | "unused";
  records: ProvenEntry[];
  checkpoint: Checkpoint;
  /** A proof of one entry has neither of these. */
  evidence?: Evidence;
  receipt?: ErasureReceipt;
};

export async function checkFile(
  file: File,
  pin: Pin | undefined,
  session: Session | undefined,
  auditor?: string,
): Promise<CheckedFile> {
  if (file.size > MAX_FILE_BYTES) throw new Error("the file is larger than 256 MiB");
  const bytes = new Uint8Array(await file.arrayBuffer());
  const keys = pin && (await loadKeys(pin, session));
  const checked = await checkBytes(bytes, keys?.history, auditor);

  const seemsValid = checked.signer === "given" || checked.signer === "successor";
  const mayBeRetired = seemsValid && keys?.other && !keys.knowsRotations;
  return mayBeRetired ? { ...checked, signer: "unused" } : checked;
}

async function checkBytes(
  bytes: Uint8Array,
  history?: KeyHistory,
  auditor?: string,
): Promise<CheckedFile> {
  const isProof = printableHead(bytes, 64).startsWith("c2sp.org/tlog-proof");
  if (!isProof && !isReceipt(bytes)) return checkEvidenceFile(bytes, history, auditor);

  if (!history) throw new Error("a proof or a receipt needs the ledger's key; pin the key first");
  if (isProof) {
    const { file: proof, signer } = await history.check((keys) => checkProof(bytes, keys));
    return { signer, records: [proof.entry], checkpoint: proof.checkpoint };
  }
  const { file: receipt, signer } = await history.check((keys) =>
    checkErasureReceipt(bytes, keys).catch(takeReceipt),
  );
  return { signer, records: [], checkpoint: receipt.checkpoint, receipt };
}

async function checkEvidenceFile(
  bytes: Uint8Array,
  history?: KeyHistory,
  auditor?: string,
): Promise<CheckedFile> {
  // The verdict warns if the file may omit documents.
  const check = (keys: string[]) => checkEvidence(bytes, keys, { auditor, allowIncomplete: true });
  const named = evidenceKey(bytes);
  const known = await history?.check(check, named).catch((error: unknown) => {
    // Only a file that claims no key of this ledger gets a second check, with its own key.
    if ([...history.valid, ...history.retired].includes(named)) throw error;
  });
  const evidence = known?.file ?? (await check([named]));
  const { records, checkpoint } = evidence;
  return { signer: known?.signer ?? "unknown", records, checkpoint, evidence };
}

/** Returns the receipt of an expiry or a pending erasure, which the page shows with a warning. */
function takeReceipt(error: unknown): ErasureReceipt {
  if (error instanceof NotErasedError) return error.receipt;
  throw error;
}

function isReceipt(bytes: Uint8Array): boolean {
  // In the value of a record, the quotes would be escaped.
  return printableHead(bytes, 32 << 10).includes('"format":"scribe-erasure-receipt');
}

/** Returns the visible ASCII characters at the start of a file in UTF-8 or UTF-16. */
function printableHead(bytes: Uint8Array, length: number): string {
  return String.fromCharCode(...bytes.subarray(0, length)).replace(/[^!-~]/g, "");
}
