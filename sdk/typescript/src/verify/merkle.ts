// Merkle trees as in RFC 6962 and RFC 9162.

import type { ByteString } from "../base/bytes.js";
import { RecentMap } from "../base/recent.js";
import { EMPTY_HASH, type Hash, startHash } from "../base/sha256.js";
import { check } from "../errors.js";

/** The size and root of a tree, which must come from one signed source. */
export interface Tree {
  size: bigint;
  root: Hash;
}

/** One level of an inclusion proof: a sibling, its side, and the hash of their parent. */
export interface PathStep {
  sibling: Hash;
  side: "left" | "right";
  hash: Hash;
}

export function leafHash(record: ByteString): Hash {
  return startHash().byte(0).update(record).digest();
}

export function nodeHash(left: Hash, right: Hash): Hash {
  return startHash().byte(1).hash(left).hash(right).digest();
}

// Inclusion proofs share the upper parts of their paths, and repeat those of the segment chain.
const recentNodes = /* @__PURE__ */ new RecentMap<string, Hash>(2048);

function cachedNodeHash(left: Hash, right: Hash): Hash {
  const children = left + right;
  const hash = recentNodes.get(children) ?? nodeHash(left, right);
  recentNodes.set(children, hash);
  return hash;
}

/** Returns the number of leaves in the left subtree of a tree of `size` > 1 leaves. */
export function split(size: bigint): bigint {
  return 1n << BigInt((size - 1n).toString(2).length - 1);
}

/** Returns the root of the tree with the leaves from `from` up to `to`, at least one. */
export function rootOf(leaves: readonly Hash[], from = 0, to = leaves.length): Hash {
  if (to - from === 1) return leaves[from];
  const middle = from + 2 ** (31 - Math.clz32(to - from - 1));
  return nodeHash(rootOf(leaves, from, middle), rootOf(leaves, middle, to));
}

export function verifyIncluded(leaf: Hash, index: bigint, proof: Hash[], tree: Tree): void {
  const root = climb(leaf, index, tree.size, proof);
  check(root === tree.root, "an inclusion proof does not lead to the root");
}

/** Returns the root that an inclusion proof leads to, and appends each level to `steps`. */
export function climb(
  leaf: Hash,
  index: bigint,
  size: bigint,
  proof: readonly Hash[],
  steps?: PathStep[],
): Hash {
  check(index < size, "a leaf is beyond the end of its tree");
  let [hash, last] = [leaf, size - 1n];
  for (const sibling of proof) {
    check(last > 0n, "an inclusion proof is too long");
    const isLeft = index & 1n || index === last;
    hash = isLeft ? cachedNodeHash(sibling, hash) : cachedNodeHash(hash, sibling);
    steps?.push({ sibling, side: isLeft ? "left" : "right", hash });
    while (isLeft && !(index & 1n) && index > 0n) [index, last] = [index >> 1n, last >> 1n];
    [index, last] = [index >> 1n, last >> 1n];
  }
  check(last === 0n, "an inclusion proof is too short");
  return hash;
}

/** Verifies that `leaves` are consecutive from `first`, given the proofs of the outer two. */
export function verifyRun(
  leaves: Hash[],
  first: bigint,
  firstProof: Hash[],
  lastProof: Hash[],
  tree: Tree,
): void {
  const end = first + BigInt(leaves.length);
  verifyIncluded(leaves[0], first, firstProof, tree);
  verifyIncluded(leaves[leaves.length - 1], end - 1n, lastProof, tree);
  const subtree = (lo: bigint, width: bigint, depth: number): Hash => {
    const hi = lo + width;
    if (hi <= first) return firstProof[firstProof.length - depth];
    if (lo >= end) return lastProof[lastProof.length - depth];
    if (lo >= first && hi <= end) return rootOf(leaves, Number(lo - first), Number(hi - first));
    const k = split(width);
    return nodeHash(subtree(lo, k, depth + 1), subtree(lo + k, width - k, depth + 1));
  };
  check(subtree(0n, tree.size, 0) === tree.root, "a run of records does not lead to the root");
}

/** Verifies that `leaves` are at `ordinals`, given the hashes of the subtrees between them. */
export function verifyMulti(leaves: Hash[], ordinals: bigint[], hashes: Hash[], tree: Tree): void {
  check(leaves.length === ordinals.length, "the records and ordinals differ in number");
  const ascends = ordinals.every((ordinal, i) => ordinal < (ordinals.at(i + 1) ?? tree.size));
  check(ascends, "the ordinals do not ascend within the segment");
  let [nextLeaf, nextHash] = [0, 0];
  const subtree = (lo: bigint, width: bigint): Hash => {
    if (nextLeaf === ordinals.length || ordinals[nextLeaf] >= lo + width) {
      check(nextHash < hashes.length, "a compact proof has too few hashes");
      return hashes[nextHash++];
    }
    if (width === 1n) return leaves[nextLeaf++];
    const k = split(width);
    return nodeHash(subtree(lo, k), subtree(lo + k, width - k));
  };
  check(subtree(0n, tree.size) === tree.root, "a compact proof does not lead to the root");
  check(nextHash === hashes.length, "a compact proof has too many hashes");
}

/** Verifies that `older` is a prefix of `newer`. */
export function verifyPrefix(older: Tree, newer: Tree, proof: Hash[]): void {
  check(older.size <= newer.size, "the earlier checkpoint is larger than the later one");
  if (older.size === 0n || older.size === newer.size) {
    check(proof.length === 0, "a consistency proof is too long");
    check(older.size > 0n || older.root === EMPTY_HASH, "an empty ledger has the wrong root");
    check(older.size < newer.size || older.root === newer.root, "the roots differ at one size");
    return;
  }
  const isComplete = (older.size & (older.size - 1n)) === 0n;
  const path = isComplete ? [older.root, ...proof] : proof;
  let [index, last] = [older.size - 1n, newer.size - 1n];
  while (index & 1n) [index, last] = [index >> 1n, last >> 1n];
  let [oldRoot, newRoot] = [path[0], path[0]];
  for (const sibling of path.slice(1)) {
    check(last > 0n, "a consistency proof is too long");
    if (index & 1n || index === last) {
      [oldRoot, newRoot] = [nodeHash(sibling, oldRoot), nodeHash(sibling, newRoot)];
      while (!(index & 1n) && index > 0n) [index, last] = [index >> 1n, last >> 1n];
    } else {
      newRoot = nodeHash(newRoot, sibling);
    }
    [index, last] = [index >> 1n, last >> 1n];
  }
  check(last === 0n, "a consistency proof is too short");
  check(oldRoot === older.root, "a consistency proof does not lead to the earlier root");
  check(newRoot === newer.root, "a consistency proof does not lead to the later root");
}
