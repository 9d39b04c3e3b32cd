import { type ByteString, fromByteString } from "../base/bytes.js";
import { hashValue } from "../base/sha256.js";
import { check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { ProvenEntry } from "../offline.js";
import type { PathInput } from "../trace.js";
import { formatPortable } from "../verify/inclusion.js";
import type { Checkpoint } from "../verify/note.js";
import { verifyValue } from "../verify/record.js";
import { type Prover, proofFailure } from "./prover.js";

/** A verified inclusion proof. */
export interface Inclusion {
  entry: ProvenEntry;
  checkpoint: Checkpoint;
  /** The portable proof, which `checkProof` and `scribe verify --proof` read. */
  proof: string;
  /** The input for `tracePath`. */
  path: PathInput;
}

/** Proves that a version is in the ledger and, if `given` is set, that it has this value. */
export async function proveInclusion(
  prover: Prover,
  key: ByteString,
  seq: bigint,
  given: Uint8Array | undefined,
  context: Context,
): Promise<Inclusion> {
  const value = given && new Uint8Array(given);
  await prover.trust.load(context);
  const included = await prover.fetchInclusion(key, seq, context).catch((error: unknown) => {
    throw proofFailure(error);
  });
  const { record, checkpoint, data, siblings } = included;
  if (value) {
    check(record.op === "put", "the entry is a delete, and has no value");
    verifyValue(record, value.length, await hashValue(value));
  }
  return {
    entry: new ProvenEntry(record, value),
    checkpoint: { ...checkpoint },
    proof: formatPortable(included),
    path: { value, record: fromByteString(data), index: seq, size: checkpoint.size, siblings },
  };
}
