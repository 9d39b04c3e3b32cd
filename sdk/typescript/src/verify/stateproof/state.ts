// Derives answers from the verified leaves of a state proof. A method throws unless those leaves
// decide its question.

import type { ByteString, Bytes } from "../../base/bytes.js";
import { type KeyRange, contains, isEmpty } from "../../base/keyrange.js";
import { type Hash, startHash } from "../../base/sha256.js";
import type { Batch } from "../../entry.js";
import { check } from "../../errors.js";
import { type SubjectClaim, envelopeOf } from "../envelope.js";
import { keepNewest } from "../range.js";
import {
  type LedgerRecord,
  isBefore,
  isSystemRecord,
  isVersionIn,
  isVersionOf,
  verifyPlaintext,
} from "../record.js";
import type { Run, Segment } from "../segments.js";
import { type Gap, gapsOf, hasGapAt } from "../shown.js";
import type { RangeRequest, StateProof } from "./codec.js";

/** The verified leaves and filter blocks of a segment or an in-memory tree. */
export interface ShownPart extends Segment, Run {
  blocks: ReadonlyMap<bigint, ByteString>;
}

/** What a verified proof shows of the ledger's first `size` entries. */
export class State {
  readonly size: bigint;
  /** The entries from the end of the parts up to `size`, newest first. */
  private readonly tail: LedgerRecord[];

  constructor(
    readonly proof: StateProof,
    /** Adjacent, and newest first. */
    readonly parts: ShownPart[],
    /** The consecutive entries after the parts, as far as they are proven. */
    readonly unsorted: LedgerRecord[],
    /** Set if the parts reach back to entry 0. */
    readonly isComplete: boolean,
    /** Returns a proven entry, which may follow the state. */
    private readonly findEntry?: (seq: bigint) => LedgerRecord | undefined,
  ) {
    this.size = proof.size;
    this.tail = unsorted.filter(({ seq }) => seq < proof.size).reverse();
  }

  /** Returns a key's newest version among the first `size` entries, which may be a delete. */
  findNewest(key: ByteString, size = this.size): LedgerRecord | undefined {
    return this.findVersions(key, size, 1).records.at(0);
  }

  /**
   * Returns the newest version of each key below a seq that may lie after the state. It returns
   * undefined unless the proof shows every entry from the state up to that seq.
   */
  findAllBefore(keys: ByteString[], seq: bigint): (LedgerRecord | undefined)[] | undefined {
    if (seq < this.size) return undefined;
    const following: LedgerRecord[] = [];
    for (let next = this.size; next < seq; next++) {
      const record = this.findEntry?.(next);
      if (!record) return undefined;
      following.push(record);
    }
    return keys.map(
      (key) => following.findLast((record) => isVersionOf(record, key)) ?? this.findNewest(key),
    );
  }

  /** Returns a key's newest versions without omissions, and whether it has no older ones. */
  findVersions(key: ByteString, size = this.size, limit = Infinity) {
    const records = this.tail.filter((record) => isVersionOf(record, key) && record.seq < size);
    const digest = startHash().byte(2).update(key).digest();
    const takeAll = (part: ShownPart) => {
      if (part.firstSeq >= size || isExcluded(part, digest)) return true;
      for (let i = search(part, key, size); records.length < limit && !hasGapAt(part, i); i++) {
        const record = part.records.at(i);
        if (!record || !isVersionOf(record, key)) return true;
        records.push(record);
      }
      return false;
    };
    const isAll = this.parts.every(takeAll) && this.isComplete;
    check(isAll || records.length > 0, "a key's newest version may be omitted");
    return { records, isAll };
  }

  /**
   * Returns the proven span of the only requested range, the newest version of each of its keys in
   * ascending order, and what remains of the range.
   */
  findRange(range: RangeRequest): { span: KeyRange; records: LedgerRecord[]; rest?: KeyRange } {
    const { proof, size } = this;
    check(proof.spans.length === 1, "the proof does not have one span for each range");
    const [span] = proof.spans;
    const rest = restOf(range, span);
    check(this.isComplete, "the proof does not cover the oldest entries");
    const parts = this.parts.filter(({ firstSeq }) => firstSeq < size);
    const isWhole = parts.flatMap(gapsOf).every((gap) => isHarmless(gap, span, size));
    check(isWhole, "keys of the range may be omitted");
    const shown = [...this.tail, ...parts.flatMap(({ records }) => records)];
    const versions = shown.filter((record) => record.seq < size && isVersionIn(record, span));
    return { span, records: keepNewest(versions), rest };
  }

  hasValue({ op, seq }: LedgerRecord): boolean {
    return op === "put" && this.proof.values.has(seq);
  }

  /** Returns a proven record with its verified value, if the proof has that. */
  async withValue(
    record: LedgerRecord,
  ): Promise<{ record: LedgerRecord; value?: Bytes; subject?: SubjectClaim; batch?: Batch }> {
    const batch = findBatch(this.proof.batches, record.seq);
    const claimed = this.proof.values.get(record.seq);
    if (!claimed || record.op !== "put") return { record, batch };
    const { name, salt, data } = claimed;
    const id = envelopeOf(record)?.subjectId ?? "";
    const subject = name ? { id, erased: false, name, salt } : undefined;
    const value = new Uint8Array(data);
    await verifyPlaintext(record, value, subject);
    return { record, value, subject, batch };
  }
}

function findBatch(batches: Batch[], seq: bigint): Batch | undefined {
  for (let [low, high] = [0, batches.length]; low < high;) {
    const middle = (low + high) >>> 1;
    const batch = batches[middle];
    if (seq < batch.firstSeq) high = middle;
    else if (seq - batch.firstSeq >= batch.count) low = middle + 1;
    else return batch;
  }
  return undefined;
}

/** Returns the number of blocks in the key filter of a segment. */
export function countBlocks({ size }: Segment): bigint {
  return (size + 31n) / 32n;
}

/** Reports whether a filter block proves that a part has no version of the key with this digest. */
function isExcluded(part: ShownPart, digest: Hash): boolean {
  if (part.blocks.size === 0) return false;
  const block = part.blocks.get(BigInt("0x" + digest.slice(0, 8)) % countBlocks(part));
  for (let i = 0; block && i < 8; i++) {
    const x = parseInt(digest.slice(8 + 2 * i, 10 + 2 * i), 16);
    if (!(block.charCodeAt(8 * i + ((x >> 3) & 7)) & (1 << (x & 7)))) return true;
  }
  return false;
}

/** Returns the position of the first record that is not before the versions below `size`. */
function search({ records }: Run, key: ByteString, size: bigint): number {
  let [low, high] = [0, records.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const record = records[middle];
    if (isBefore(record, key) || (record.key === key && record.seq >= size)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Verifies that a span is the next part of a range, and returns what follows it, if anything. */
function restOf({ start, end, reverse }: RangeRequest, span: KeyRange): KeyRange | undefined {
  if (span.start === start && span.end === end) return undefined;
  const isNext = reverse
    ? span.end === end && contains({ start, end }, span.start)
    : span.start === start && span.end && contains({ start, end }, span.end);
  check(isNext && !isEmpty(span), "the proof covers other keys than requested");
  return reverse ? { start, end: span.start } : { start: span.end, end };
}

/** Reports whether the leaves between `a` and `b` hold no newest version in a span. */
function isHarmless([a, b]: Gap, { start, end }: KeyRange, size: bigint): boolean {
  if (b && (isBefore(b, start) || (b.key === start && b.seq >= size))) return true;
  if (!a || a.op === "segment") return false;
  if (isSystemRecord(a) || (end && a.key >= end)) return true;
  if (end === a.key + "\0" && a.seq < size) return true;
  return a.key === b?.key && (a.seq < size || b.seq >= size);
}
