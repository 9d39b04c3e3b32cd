// Checks a file with the SDK alone. The file is never rendered, and never sent to the node.

import { type Checkpoint, type Evidence, type ProvenEntry, checkProof } from "scribe-ledger";
import { type Pin, trustedKeys } from "./pin.js";
import { checkEvidence, evidenceKey } from "./template.js";

const MAX_FILE_BYTES = 256 << 20;

export type CheckedFile = {
  /** Who signed: a trusted key, the pinned key after its retirement, or the key in the file. */
  signer: "pinned" | "retired" | "unknown";
  records: ProvenEntry[];
  checkpoint: Checkpoint;
  /** Absent for a proof of one entry. */
  evidence?: Evidence;
};

export async function checkFile(file: File, pin: Pin | undefined): Promise<CheckedFile> {
  if (file.size > MAX_FILE_BYTES) throw new Error("the file is larger than 256 MiB");
  const bytes = new Uint8Array(await file.arrayBuffer());
  const trusted = pin ? trustedKeys(pin) : [];
  const retired = pin && !trusted.includes(pin.key) ? [pin.key] : [];

  if (isTlogProof(bytes)) {
    if (!pin) throw new Error("a .tlog-proof file does not contain its key; pin the key first");
    const check = async (signer: CheckedFile["signer"], keys: string[]) => {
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
    const evidence = await checkEvidence(bytes, keys);
    return { signer, records: evidence.records, checkpoint: evidence.checkpoint, evidence };
  };
  if (trusted.includes(named)) return check("pinned", trusted);
  // During a rotation, a trusted key may have signed beside the one that the file names.
  return check("pinned", trusted).catch(() =>
    check(retired.includes(named) ? "retired" : "unknown", [named]),
  );
}

/** Looks at the first line, in UTF-8 or UTF-16. */
function isTlogProof(bytes: Uint8Array): boolean {
  const head = String.fromCharCode(...bytes.subarray(0, 64)).replace(/[^!-~]/g, "");
  return head.startsWith("c2sp.org/tlog-proof");
}
