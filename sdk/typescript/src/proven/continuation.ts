// Keeps a list that continues an earlier call to that call's state and history:
// docs/reference/format/cursor.md, rule 7 and "Anchors".
//
// Within one call, the pin does that: the first proof moves it past the list's state, and every later
// proof must cover it. A new call may have an older pin, or none. A proxy could then answer it with
// proofs that were true of an older state, or hide that a restore has lost the cursor's history.

import type { Hash } from "../base/sha256.js";
import { positionOf } from "../entry.js";
import { InconclusiveError, ServerError, check } from "../errors.js";
import type { Context, Continuation } from "../http/transport.js";
import { withQuery } from "../http/url.js";
import { seqAfter } from "../options.js";
import { parseProof } from "../verify/inclusion.js";
import { type Tree, verifyIncluded } from "../verify/merkle.js";
import { isSuccessor } from "../verify/origin.js";
import { MAX_PROOF_BYTES } from "./lineage.js";
import type { Using } from "./prover.js";
import { min } from "./records.js";

export type AnchorProver = Using<"transport" | "trust">;

/** Returns what the position of a feed fixes. A feed has no state, and "start" is in any history. */
export function continueFeed(after: string | undefined): Continuation | undefined {
  return after === undefined || after === "start" ? undefined : { size: 0n, anchor: after };
}

/** Returns what a watch fixes by starting at a checkpoint. Its anchor is a placeholder so far. */
export function continueAtEnd(end: { size: bigint; origin: string }): Continuation | undefined {
  if (end.size === 0n) return undefined;
  return { size: 0n, anchor: positionOf(end.size - 1n, "0".repeat(16)), origin: end.origin };
}

/**
 * Throws unless a proven part of a list belongs to the state and the history that the list
 * continues, if any. The part covers the first `size` entries, and was requested for at most
 * `bound`. Every list must call it before the caller sees a result, a coverage or the list's end.
 */
export async function admitPart(
  prover: AnchorProver,
  { size, bound }: { size: bigint; bound: bigint | undefined },
  context: Context,
): Promise<void> {
  const { continued } = context;
  if (!continued) return;
  const wanted = min(continued.size, bound);
  if (size < wanted) {
    // This is no violation, because the server may lag, and anyone can forge a cursor.
    throw new InconclusiveError(
      `the cursor continues a list of ${wanted} entries, but the server has proven only ${size}; repeat the call once the server has caught up`,
    );
  }
  await proveAnchor(prover, continued, context);
}

/**
 * Proves that the pin's history has an anchor. That takes a request only in a ledger that was
 * restored or has failed over, because any other has had only one history.
 */
export async function proveAnchor(
  prover: AnchorProver,
  continued: Continuation | undefined,
  context: Context,
): Promise<void> {
  let { pin } = prover.trust;
  if (!continued || !pin || pin.origin === continued.origin || !isSuccessor(pin.origin)) return;
  const size = seqAfter(continued.anchor) ?? 0n;
  // An anchor is usually the ledger's end, which the checkpoint of a stale read need not cover.
  if (pin.size < size) pin = await prover.trust.cover(size, context);
  const seq = size - 1n;
  const leaf = await proveLeaf(prover, seq, pin, context);
  const tagOf = (position: string) => position.split("-")[1];
  if (tagOf(positionOf(seq, leaf)) !== tagOf(continued.anchor)) {
    throw new ServerError(
      `409 history_changed: the position belongs to another history of the ledger: entry ${seq} is now a different entry`,
      { status: 409, code: "history_changed" },
    );
  }
  continued.origin = pin.origin;
}

/** Takes a leaf hash from a consistency proof, which every access key may request for any entry. */
async function proveLeaf(
  { transport }: AnchorProver,
  seq: bigint,
  tree: Tree,
  context: Context,
): Promise<Hash> {
  if (tree.size === 1n) return tree.root;
  const from = splitNextTo(seq, tree.size);
  const path = withQuery("/v1/proof/consistency", { from, to: tree.size });
  const response = parseProof(await transport.get(path, context, MAX_PROOF_BYTES));
  return verifyLeaf(seq, response.hash("from_root"), response.hashes("proof"), tree);
}

/** Returns the size from which a consistency proof has the leaf hash of `seq`. */
export function splitNextTo(seq: bigint, size: bigint): bigint {
  return min(seq | 1n, size - 1n);
}

/**
 * Returns the leaf hash of `seq` from the consistency proof that starts at `splitNextTo`. Such a
 * proof consists of that leaf and its inclusion proof.
 */
export function verifyLeaf(seq: bigint, fromRoot: Hash, proof: Hash[], tree: Tree): Hash {
  const from = splitNextTo(seq, tree.size);
  // The proof omits the root of a whole subtree, which its verifier usually has.
  const isWholeSubtree = (from & (from - 1n)) === 0n;
  const nodes = isWholeSubtree ? [fromRoot, ...proof] : proof;
  check(nodes.length >= 2, "a consistency proof is too short");
  const [first, second, ...rest] = nodes;
  const isAfterSplit = seq === from;
  const [leaf, sibling] = isAfterSplit ? [second, first] : [first, second];
  verifyIncluded(leaf, seq, [sibling, ...rest], tree);
  return leaf;
}
