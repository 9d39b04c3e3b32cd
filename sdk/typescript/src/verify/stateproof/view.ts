// Verifies the trees of a state proof, and keeps the entries that later proofs can omit.

import type { ByteString } from "../../base/bytes.js";
import { compare } from "../../base/keyrange.js";
import { type Hash, sha256 } from "../../base/sha256.js";
import { check } from "../../errors.js";
import { type ExtractKind, parseExtract, verifyCandidates } from "../extract.js";
import { type Tree, leafHash, verifyMulti } from "../merkle.js";
import { ByteReader, type LedgerRecord, parseRecord, verifyValue } from "../record.js";
import { type Segment, parseLeaf } from "../segments.js";
import type { Part, StateProof } from "./codec.js";
import { type ShownPart, State, countBlocks } from "./state.js";

const MAX_ENTRIES = 4096;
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
 * request has named. It returns the proven state, and the view for later requests. With `kind`,
 * the parts must be extracts of that kind.
 */
export function verifyState(
  proof: StateProof,
  held: View,
  kind?: ExtractKind,
): { state: State; view: View } {
  const { checkpoint, size, sorted } = proof;
  const isCovered = size <= checkpoint.size && sorted <= checkpoint.size;
  check(isCovered, "the proof covers more entries than its checkpoint");
  check(!kind || (proof.parts.length > 0 && size <= sorted), "no extract covers the state");
  const entries = proof.entries.map(parseEntry);
  const seqs = entries.map(({ record }) => record.seq);
  const leaves = entries.map(({ record }) => record.leaf);
  verifyLeaves(leaves, seqs, proof.hashes, checkpoint);
  const added = entries.map((entry) => [entry.record.seq, entry] as const);
  const known: View = added.length > 0 ? new Map([...held, ...added]) : held;
  const find = (seq: bigint) => (seq < checkpoint.size ? known.get(seq) : undefined);

  const unsorted: LedgerRecord[] = [];
  for (let entry = find(sorted); entry; entry = find(entry.record.seq + 1n))
    unsorted.push(entry.record);
  check(unsorted.length >= size - sorted, "the proof omits an entry of the tail");
  let uncovered = sorted;
  const parts = proof.parts.map((part) => {
    const shown = kind ? verifyExtract(part, find(part.recordSeq), kind) : verifyPart(part, find);
    check(shown.lastSeq + 1n === uncovered, "the segments have a gap or overlap");
    uncovered = shown.firstSeq;
    return shown;
  });
  const state = new State(proof, parts, unsorted, uncovered === 0n);
  if (kind) {
    const scopes = new Set(parts.map(({ extract }) => JSON.stringify(extract?.prefixes)));
    check(scopes.size === 1, "the extracts have different prefixes");
    // Keep the records of older extracts, unless these parts replace them.
    const used = new Set(parts.map(({ entry }) => entry.seq));
    const oldest = parts[parts.length - 1].entry.seq;
    const kept = [...known].filter(([seq]) => used.has(seq) || (uncovered > 0n && seq < oldest));
    return { state, view: known === held ? held : toView(kept) };
  }
  return { state, view: known === held ? held : prune(known, sorted, uncovered, parts) };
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

function verifyExtract(part: Part, known: Known | undefined, kind: ExtractKind): ShownPart {
  const { leaves, blocks } = part;
  check(known && blocks.size === 0, "a part names no proven extract record");
  const extract = parseExtract(known.record, kind);
  const [records, ordinals] = [[...leaves.values()].map(parseRecord), [...leaves.keys()]];
  const tree = { size: extract.count, root: extract.root };
  verifyLeaves(
    records.map(({ leaf }) => leaf),
    ordinals,
    part.hashes,
    tree,
  );
  verifyCandidates(extract, records);
  const seqs = { firstSeq: extract.first, lastSeq: extract.size - 1n };
  return { ...tree, ...seqs, entry: known.record, records, ordinals, blocks, extract };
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
