import type { ByteString } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { sha256 } from "../base/sha256.js";
import { check } from "../errors.js";
import { type Tree, verifyIncluded, verifyMulti, verifyRun } from "./merkle.js";
import { type Checkpoint, parseCheckpoint } from "./note.js";
import { ByteReader, type LedgerRecord, parseRecord, verifyValue } from "./record.js";

/** A sorted tree of the entries from `firstSeq` to `lastSeq`. */
export interface Segment extends Tree {
  firstSeq: bigint;
  lastSeq: bigint;
  /** The entry that records the segment. */
  entry: LedgerRecord;
}

/** Leaves of a segment: at least one record, and the ordinal of each. */
export interface Run {
  records: LedgerRecord[];
  ordinals: bigint[];
}

/** Verifies the segments of a proof, from the newest to the oldest. */
export class SegmentChain {
  readonly checkpoint: Checkpoint;
  readonly asOf: bigint;
  /** The number of entries that no segment has covered yet. */
  rest: bigint;

  constructor(proof: Fields) {
    this.checkpoint = parseCheckpoint(proof.string("checkpoint"));
    this.rest = this.asOf = proof.uint("as_of");
    check(this.asOf <= this.checkpoint.size, "as_of exceeds the size of the checkpoint");
  }

  /** Verifies that the ledger has recorded a segment, and that it continues the chain. */
  next(fields: Fields): Segment {
    const entry = fields.object("entry").only("record", "index", "proof");
    const record = parseRecord(entry.base64("record"));
    const descriptor = fields.base64("value");
    const reader = new ByteReader(descriptor);
    const [firstSeq, lastSeq, size] = [reader.uint64(), reader.uint64(), reader.uint64()];
    check(record.op === "segment", "a segment's entry is not a segment record");
    check(record.seq === entry.uint("index"), "a segment's index is not its record's seq");
    verifyValue(record, descriptor.length, sha256(descriptor));
    const id = [firstSeq, lastSeq].map((seq) => seq.toString(16).padStart(16, "0")).join("-");
    check(record.key === id, "a segment's id differs from its descriptor");
    verifyIncluded(record.leaf, record.seq, entry.hashes("proof"), this.checkpoint);
    check(lastSeq < record.seq, "a segment was recorded before its last entry");
    check(size === lastSeq - firstSeq + 1n, "a segment's size differs from its range");
    check(lastSeq + 1n === this.rest, "the segments have a gap or overlap");
    this.rest = firstSeq;
    return { firstSeq, lastSeq, size, root: reader.hash(), entry: record };
  }
}

export function parseLeaf(data: ByteString, segment: Segment): LedgerRecord {
  const record = parseRecord(data);
  check(record.seq >= segment.firstSeq, "a record precedes its segment");
  check(record.seq <= segment.lastSeq, "a record follows its segment");
  return record;
}

/** Verifies the records of one segment of a range or history proof, in either form. */
export function verifyLeaves(fields: Fields, segment: Segment): Run {
  const records = fields.base64s("records").map((data) => parseLeaf(data, segment));
  check(records.length > 0, "a segment has no records");
  const isSorted = records.every((record, i) => i === 0 || precedes(records[i - 1], record));
  check(isSorted, "a segment's records are out of order");
  const leaves = records.map((record) => record.leaf);
  if (fields.has("ordinals")) {
    const ordinals = fields
      .only("entry", "value", "records", "ordinals", "hashes")
      .uints("ordinals");
    verifyMulti(leaves, ordinals, fields.hashes("hashes"), segment);
    return { records, ordinals };
  }
  fields.only("entry", "value", "records", "first", "first_proof", "last_proof");
  const first = fields.uint("first");
  verifyRun(leaves, first, fields.hashes("first_proof"), fields.hashes("last_proof"), segment);
  return { records, ordinals: records.map((_, i) => first + BigInt(i)) };
}

/** Is like `verifyLeaves`, but accepts only the compact form. */
export function verifyCompact(fields: Fields, segment: Segment): Run {
  check(fields.has("ordinals"), "a segment is not in the compact form");
  return verifyLeaves(fields, segment);
}

function precedes(a: LedgerRecord, b: LedgerRecord): boolean {
  if (a.op === "segment") return b.op !== "segment" || a.seq < b.seq;
  return b.op !== "segment" && (a.key < b.key || (a.key === b.key && a.seq > b.seq));
}
