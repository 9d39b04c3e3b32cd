// The tree hashes that the processes which share a trust file have seen in their proofs:
// docs/reference/format/trust.md#shared-hashes.
//
// A response links its checkpoint only to the pin of its request, but another process has usually
// stored another pin by then. The proofs of all processes together tend to have the hashes that link
// those two, which saves a request. The hashes are only hints. A path is used only if it leads to
// the roots of both checkpoints, so a missing or forged file costs a request and nothing else.

import { type ByteString, fromByteString, fromHex, toByteString, toHex } from "../base/bytes.js";
import type { Hash } from "../base/sha256.js";
import { type Tree, nodeHash, split, verifyPrefix } from "../verify/merkle.js";
import { ByteReader, parseRecord } from "../verify/record.js";
import type { StateProof } from "../verify/stateproof/codec.js";
import { HASH_NODE_BYTES, type HashLog } from "./store.js";

/** The first leaf of a subtree, and its number of leaves. */
type Subtree = [low: bigint, width: bigint];

/** Appends the hashes of a proof, which need not be verified. It does not throw. */
export async function publishHashes(log: HashLog, proof: StateProof): Promise<void> {
  try {
    const records = proof.entries.map((entry) => parseRecord(entry.record));
    if (records.length === 0) return;
    const gaps = listGaps(
      records.map(({ seq }) => seq),
      proof.checkpoint.size,
    );
    if (gaps.length !== proof.hashes.length) return;
    const nodes = [
      ...gaps.map((gap, i) => encodeNode(gap, proof.hashes[i])),
      ...records.map(({ seq, leaf }) => encodeNode([seq, 1n], leaf)),
    ];
    await log.append(fromByteString(nodes.join("") as ByteString));
  } catch {
    // Verification reports a malformed proof, and saving the pin reports an unusable directory.
  }
}

/** Returns a valid consistency proof between two trees, if the recent hashes have one. */
export async function findSharedPath(log: HashLog, a: Tree, b: Tree): Promise<Hash[] | undefined> {
  const [older, newer] = a.size < b.size ? [a, b] : [b, a];
  if (older.size === 0n || older.size === newer.size) return undefined;
  try {
    const known = decodeNodes(await log.readRecent());
    const path = listConsistencySubtrees(older.size, newer.size).map((s) => computeHash(known, s));
    verifyPrefix(older, newer, path);
    return path;
  } catch {
    // Only a proof from the server can show a fork.
    return undefined;
  }
}

function encodeNode(subtree: Subtree, hash: Hash): string {
  return fromHex(subtree.map((n) => n.toString(16).padStart(16, "0")).join("") + hash);
}

/** Returns the raw hash of each subtree. */
function decodeNodes(nodes: Uint8Array): Map<string, ByteString> {
  const known = new Map<string, ByteString>();
  const reader = new ByteReader(toByteString(nodes));
  while (reader.remaining >= HASH_NODE_BYTES) known.set(reader.bytes(16), reader.bytes(32));
  return known;
}

/** Returns the hash of a subtree, and throws if one of its leaves is not covered. */
function computeHash(known: Map<string, ByteString>, [low, width]: Subtree): Hash {
  const hash = known.get(encodeNode([low, width], ""));
  if (hash) return toHex(hash);
  if (width === 1n) throw new Error("a hash is missing");
  const k = split(width);
  return nodeHash(computeHash(known, [low, k]), computeHash(known, [low + k, width - k]));
}

/** Returns the subtrees whose hashes a compact proof of ascending leaves has, in its order. */
function listGaps(seqs: bigint[], size: bigint): Subtree[] {
  const gaps: Subtree[] = [];
  let next = 0;
  const visit = (low: bigint, width: bigint) => {
    if (next === seqs.length || seqs[next] >= low + width) {
      gaps.push([low, width]);
    } else if (width <= 1n) {
      next++;
    } else {
      const k = split(width);
      visit(low, k);
      visit(low + k, width - k);
    }
  };
  visit(0n, size);
  return gaps;
}

/** Returns the subtrees whose hashes a consistency proof has, in its order (RFC 6962, 2.1.2). */
function listConsistencySubtrees(from: bigint, to: bigint): Subtree[] {
  const subtrees: Subtree[] = [];
  let [low, width] = [0n, to];
  while (low + width !== from) {
    const k = split(width);
    if (from <= low + k) {
      subtrees.push([low + k, width - k]);
      width = k;
    } else {
      subtrees.push([low, k]);
      low += k;
      width -= k;
    }
  }
  // The verifier has the hash of the whole earlier tree.
  if (low > 0n) subtrees.push([low, width]);
  return subtrees.reverse();
}
