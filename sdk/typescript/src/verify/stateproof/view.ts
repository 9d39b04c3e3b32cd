// Verifies the trees of a state proof, and keeps the entries that later proofs can omit.

import type { ByteString } from "../../base/bytes.js";
import { compare } from "../../base/keyrange.js";
import { type Hash, sha256 } from "../../base/sha256.js";
import { check } from "../../errors.js";
import { type Tree, leafHash, verifyMulti } from "../merkle.js";
import { ByteReader, type LedgerRecord, parseRecord, verifyValue } from "../record.js";
import { type Segment, parseLeaf } from "../segments.js";
import type { Part, StateProof } from "./codec.js";
import { type ShownPart, State, countBlocks } from "./state.js";

const MAX_ENTRIES = 4096;
const MAX_SEGMENTS = 1024;
const FILTER_KEY = /^scribe-filter\/([\da-f]{16}-([\da-f]{16})\/[\da-f]{64})\/([\da-f]{64})$/;

/** An entry that is proven to be in the ledger. */
interface Known {
  record: LedgerRecord;
  /** The tree that a segment record or filter record is about. */
  tree?: { name: string; lastSeq: bigint };
  segment?: Segment;
  filterRoot?: Hash;
}

/**
 * Proven entries by ascending seq. A view is valid only with checkpoints that are consistent with
 * those under which it was built.
 */
export type View = ReadonlyMap<bigint, Known>;

/**
 * Verifies a proof under its checkpoint, which the caller must trust. `held` is the view that the
 * request has named. It returns the proven state, and the view for later requests.
 */
export function verifyState(proof: StateProof, held: View): { state: State; view: View } {
  const { size, sorted } = proof;
  const { known, find } = verifyEntries(proof, held);
  const unsorted: LedgerRecord[] = [];
  for (let entry = find(sorted); entry; entry = find(entry.record.seq + 1n))
    unsorted.push(entry.record);
  check(unsorted.length >= size - sorted, "the proof omits an entry of the tail");
  let uncovered = sorted;
  const parts = proof.parts.map((part) => {
    const shown = verifyPart(part, find);
    check(shown.lastSeq + 1n === uncovered, "the segments have a gap or overlap");
    uncovered = shown.firstSeq;
    return shown;
  });
  const state = new State(proof, parts, unsorted, uncovered === 0n, (seq) => find(seq)?.record);
  return { state, view: known === held ? held : prune(known, sorted, uncovered, parts) };
}

/** The puts and deletes that the proof of an answer shows. `state` has only their values. */
export interface Shown {
  proven: ReadonlyMap<bigint, LedgerRecord>;
  state: State;
}

/** Is like `verifyState` for the proof of a signed answer. */
export function verifyShown(proof: StateProof, held: View): Shown & { added: Known[] } {
  const isBare = !proof.sorted && !proof.spans.length && !proof.parts.some((part) => part.filter);
  check(isBare, "the signed answer is malformed");
  const { entries, find } = verifyEntries(proof, held);
  const leaves = proof.parts.flatMap((part) => verifyPart(part, find).records);
  const records = [...entries.map((e) => e.record), ...leaves].filter((r) => r.op !== "segment");
  const proven = new Map(records.map((record) => [record.seq, record]));
  check(proven.size === records.length, "an entry is proven twice");
  return { proven, state: new State(proof, [], [], false), added: entries };
}

/** Adds the segment records among `added` to a view, in place of those that they overlap. */
export function addSegments(view: View, added: Known[]): View {
  const fresh = added.filter(({ segment }) => segment);
  if (fresh.length === 0) return view;
  const isReplaced = ({ segment: a }: Known) =>
    fresh.some(({ segment: b }) => a && b && a.firstSeq <= b.lastSeq && b.firstSeq <= a.lastSeq);
  const kept = [...view.values()].filter((entry) => !isReplaced(entry)).concat(fresh);
  return toView(kept.slice(-MAX_SEGMENTS).map((entry) => [entry.record.seq, entry]));
}

function verifyEntries(proof: StateProof, held: View) {
  const { checkpoint, size, sorted } = proof;
  const isCovered = size <= checkpoint.size && sorted <= checkpoint.size;
  check(isCovered, "the proof covers more entries than its checkpoint");
  const entries = proof.entries.map(parseEntry);
  const seqs = entries.map(({ record }) => record.seq);
  const leaves = entries.map(({ record }) => record.leaf);
  verifyLeaves(leaves, seqs, proof.hashes, checkpoint);
  const added = entries.map((entry) => [entry.record.seq, entry] as const);
  const known: View = added.length > 0 ? new Map([...held, ...added]) : held;
  const find = (seq: bigint) => (seq < checkpoint.size ? known.get(seq) : undefined);
  return { entries, known, find };
}

function parseEntry({ record: data, descriptor }: StateProof["entries"][number]): Known {
  const record = parseRecord(data);
  if (descriptor) {
    const segment = parseDescriptor(descriptor, record);
    return { record, segment, tree: { name: nameOf(segment), lastSeq: segment.lastSeq } };
  }
  const isFilter = record.op === "delete" && record.principal === ":filter";
  const match = isFilter && FILTER_KEY.exec(record.key);
  if (!match) return { record };
  const tree = { name: match[1], lastSeq: BigInt("0x" + match[2]) };
  return tree.lastSeq < record.seq ? { record, tree, filterRoot: match[3] } : { record };
}

function parseDescriptor(descriptor: ByteString, entry: LedgerRecord): Segment {
  verifyValue(entry, descriptor.length, sha256(descriptor));
  const reader = new ByteReader(descriptor);
  const [firstSeq, lastSeq, size] = [reader.uint64(), reader.uint64(), reader.uint64()];
  const id = [firstSeq, lastSeq].map((seq) => seq.toString(16).padStart(16, "0")).join("-");
  const isValid = entry.key === id && lastSeq < entry.seq && size === lastSeq - firstSeq + 1n;
  check(isValid, "a segment's descriptor does not match its record");
  return { firstSeq, lastSeq, size, root: reader.hash(), entry };
}

/** Returns the id and root of a segment, as the key of its filter record has them. */
function nameOf({ entry, root }: Segment): string {
  return `${entry.key}/${root}`;
}

function verifyPart(part: Part, find: (seq: bigint) => Known | undefined): ShownPart {
  const { leaves, blocks, filter } = part;
  const segment = find(part.recordSeq)?.segment;
  check(segment, "a part names no proven segment record");
  const records = [...leaves.values()].map((data) => parseLeaf(data, segment));
  const [hashes, ordinals] = [records.map(({ leaf }) => leaf), [...leaves.keys()]];
  verifyLeaves(hashes, ordinals, part.hashes, segment);
  if (filter) {
    const { tree, filterRoot: root } = find(filter.seq) ?? {};
    check(root && tree?.name === nameOf(segment), "a part names no proven record of its filter");
    const filterTree = { size: countBlocks(segment), root };
    verifyLeaves([...blocks.values()].map(leafHash), [...blocks.keys()], filter.hashes, filterTree);
  }
  return { ...segment, records, ordinals, blocks };
}

/** Is like `verifyMulti`, but a proof without leaves is empty. */
function verifyLeaves(leaves: Hash[], ordinals: bigint[], hashes: Hash[], tree: Tree): void {
  if (leaves.length > 0) verifyMulti(leaves, ordinals, hashes, tree);
  else check(hashes.length === 0, "a compact proof has hashes but no leaves");
}

/** Drops the entries that have left the tail, and the records of trees that `parts` replace. */
function prune(known: View, sorted: bigint, uncovered: bigint, parts: Segment[]): View {
  const current = new Set(parts.map(nameOf));
  const kept = [...known].filter(
    ([seq, { tree }]) =>
      seq >= sorted || (tree && (tree.lastSeq < uncovered || current.has(tree.name))),
  );
  return toView(kept);
}

function toView(entries: [bigint, Known][]): View {
  return new Map(entries.sort(([a], [b]) => compare(a, b)).slice(-MAX_ENTRIES));
}
