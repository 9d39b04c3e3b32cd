import type { ByteString } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { check } from "../errors.js";
import { type LedgerRecord, isBefore, isVersionOf } from "./record.js";
import { type Run, type Segment, type SegmentChain, verifyCompact } from "./segments.js";

/** The shown records before and after omitted leaves. At the ends of a segment, one is missing. */
export type Gap = [LedgerRecord | undefined, LedgerRecord | undefined];

/** What the rules of an index query need from a proof. */
export type Leaves = Pick<ShownLeaves, "records" | "bySeq" | "gaps" | "findNewest">;

/** The leaves that a proof shows of a complete chain of segments, and the gaps between them. */
export class ShownLeaves {
  readonly records: LedgerRecord[];
  readonly bySeq: Map<bigint, LedgerRecord>;
  /** The entries that record the segments. */
  readonly entries: LedgerRecord[];
  private readonly runs: (Run & Segment)[];

  constructor(segments: Fields[], chain: SegmentChain) {
    this.runs = segments.map((fields) => {
      const segment = chain.next(fields);
      return { ...segment, ...verifyCompact(fields, segment) };
    });
    check(chain.rest === 0n, "the proof does not cover the oldest entries");
    this.records = this.runs.flatMap((run) => run.records);
    this.bySeq = new Map(this.records.map((record) => [record.seq, record]));
    this.entries = this.runs.map((run) => run.entry);
  }

  gaps(): Gap[] {
    return this.runs.flatMap(gapsOf);
  }

  /** Returns a key's newest version among the first `size` entries. It throws if a gap may hide it. */
  findNewest(key: ByteString, size: bigint): LedgerRecord | undefined {
    for (const run of this.runs) {
      if (run.firstSeq >= size) continue;
      let [low, high] = [0, run.records.length];
      while (low < high) {
        const middle = (low + high) >>> 1;
        const record = run.records[middle];
        if (isBefore(record, key) || (record.key === key && record.seq >= size)) low = middle + 1;
        else high = middle;
      }
      check(!hasGapAt(run, low), "a key's newest version may be omitted");
      const record = run.records.at(low);
      if (record && isVersionOf(record, key)) return record;
    }
    return undefined;
  }
}

export function gapsOf(run: Run & Segment): Gap[] {
  const gaps: Gap[] = [];
  for (let i = 0; i <= run.records.length; i++)
    if (hasGapAt(run, i)) gaps.push([run.records[i - 1], run.records[i]]);
  return gaps;
}

/** Reports whether leaves are omitted just before record `i`, or after the last record. */
export function hasGapAt({ ordinals, size }: Run & Segment, i: number): boolean {
  return (ordinals.at(i) ?? size) !== (i > 0 ? ordinals[i - 1] + 1n : 0n);
}
