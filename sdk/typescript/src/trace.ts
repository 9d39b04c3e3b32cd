import { toByteString } from "./base/bytes.js";
import { hashValue, isHash } from "./base/sha256.js";
import { checkArgument } from "./errors.js";
import { type PathStep, climb, leafHash } from "./verify/merkle.js";

/** The parts of an inclusion proof, as `Client.prove` returns them. */
export interface PathInput {
  value?: Uint8Array;
  record: Uint8Array;
  /** The entry's seq. */
  index: bigint;
  /** The size of the checkpoint. */
  size: bigint;
  /** The hashes of the proof in hex, starting next to the leaf. */
  siblings: readonly string[];
}

/** The hashes on the way from a value to a root, in hex. */
export interface Path {
  /** The SHA-256 of the value, if there is one. A genuine record ends with it. */
  valueHash?: string;
  leafHash: string;
  steps: PathStep[];
  /** The root that the path leads to. A genuine checkpoint has the same. */
  root: string;
}

/**
 * Computes every hash of an inclusion proof, in order to display it. **It verifies nothing**, and
 * accepts altered parts: use `checkProof` for that. It throws only if the number of siblings does
 * not fit the index and size.
 */
export async function tracePath(input: PathInput): Promise<Path> {
  const { value, record, index, size, siblings } = input;
  checkArgument(siblings.every(isHash), "a sibling must have 64 lower-case hex digits");
  const leaf = leafHash(toByteString(record));
  const steps: PathStep[] = [];
  const root = climb(leaf, index, size, siblings, steps);
  return { valueHash: value && (await hashValue(value)), leafHash: leaf, steps, root };
}
