// Checks a file with the SDK alone. The file is never rendered, and never sent to the node.

import {
  type Checkpoint,
  type ErasureReceipt,
  NotErasedError,
  type Evidence,
  type ProvenEntry,
  checkErasureReceipt,
  checkProof,
} from "scribe-ledger";
import { type Pin, trustedKeys } from "./pin.js";
import { checkEvidence, evidenceKey } from "./template.js";

const MAX_FILE_BYTES = 256 << 20;

export type CheckedFile = {
  /** Who signed: a trusted key, the pinned key after its retirement, or the key in the file. */
  signer: "pinned" | "retired" | "unknown";
  records: ProvenEntry[];
  checkpoint: Checkpoint;
  /** A proof of one entry has neither of these. */
  evidence?: Evidence;
  receipt?: ErasureReceipt;
};

export async function checkFile(
  file: File,
  pin: Pin | undefined,
  auditor?: string,
): Promise<CheckedFile> {
  if (file.size > MAX_FILE_BYTES) throw new Error("the file is larger than 256 MiB");
  const bytes = new Uint8Array(await file.arrayBuffer());
  const trusted = pin ? trustedKeys(pin) : [];
  const retired = pin && !trusted.includes(pin.key) ? [pin.key] : [];

  const isProof = printableHead(bytes, 64).startsWith("c2sp.org/tlog-proof");
  if (isProof || isReceipt(bytes)) {
    const reason = isProof
      ? "a .tlog-proof file does not contain its key"
      : "a receipt is checked only against the pinned key";
    if (!pin) throw new Error(`${reason}; pin the key first`);
    const check = async (signer: CheckedFile["signer"], keys: string[]): Promise<CheckedFile> => {
      if (!isProof) {
        const receipt = await checkErasureReceipt(bytes, keys).catch(takeReceipt);
        return { signer, records: [], checkpoint: receipt.checkpoint, receipt };
      }
      const { entry, checkpoint } = await checkProof(bytes, keys);
      return { signer, records: [entry], checkpoint };
    };
    return check("pinned", trusted).catch((error: unknown) => {
      if (retired.length === 0) throw error;
      return check("retired", retired);
    });
  }

  const named = evidenceKey(bytes);
  const check = async (signer: CheckedFile["signer"], keys: string[]) => {
    // The verdict warns if the file may omit documents.
    const evidence = await checkEvidence(bytes, keys, { auditor, allowIncomplete: true });
    return { signer, records: evidence.records, checkpoint: evidence.checkpoint, evidence };
  };
  if (trusted.includes(named)) return check("pinned", trusted);
  // During a rotation, a trusted key may have signed beside the one that the file names.
  return check("pinned", trusted).catch(() =>
    check(retired.includes(named) ? "retired" : "unknown", [named]),
  );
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
