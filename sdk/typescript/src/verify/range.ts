// Range and history proofs, which have the same form.

import { type ByteString, type Data, EMPTY } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { type KeyRange, compare } from "../base/keyrange.js";
import { check } from "../errors.js";
import { parseProof } from "./inclusion.js";
import type { Checkpoint } from "./note.js";
import {
  type LedgerRecord,
  type Selector,
  isBefore,
  isSystemRecord,
  isSelected,
  isVersionIn,
  isVersionOf,
} from "./record.js";
import { type Run, SegmentChain, verifyLeaves } from "./segments.js";

/** What one page of a range proof must prove. */
export interface RangeClaim extends KeyRange {
  /** The `asOf` of the first page, if this is a later one. */
  asOf?: bigint;
  /** Limits the `asOf` of a first page. */
  atMost?: bigint;
}

/** The newest version of every key from `start` to `end`, among the first `asOf` entries. */
export interface RangePage extends KeyRange {
  checkpoint: Checkpoint;
  asOf: bigint;
  /** Puts and deletes in key order. */
  records: LedgerRecord[];
  /** The cursor of the next page, which starts at `end`. */
  next?: string;
}

/** Every selected version of a key with a seq from `from` up to `asOf`, newest first. */
export interface HistoryPage {
  checkpoint: Checkpoint;
  asOf: bigint;
  from: bigint;
  records: LedgerRecord[];
}

const FIELDS = ["start", "start_b64", "end", "end_b64", "as_of", "checkpoint", "segments"];

/** Verifies a response of `/v1/proof/range`, in the default or the compact form. */
export function verifyRange(document: Data, claim: RangeClaim): RangePage {
  const proof = parseProof(document).only(...FIELDS, "next");
  const part = verifyBounds(proof, claim);
  const chain = new SegmentChain(proof);
  const asOf =
    claim.asOf ?? (claim.atMost && claim.atMost < chain.asOf ? claim.atMost : chain.asOf);
  check(chain.asOf >= asOf, "a page covers fewer entries than the first");
  check(asOf > 0n || !part.next, "a page that covers no entries has a next page");
  const versions = proof.objects("segments").flatMap((fields) => {
    const segment = chain.next(fields);
    const run = verifyLeaves(fields, segment);
    verifyNothingOmitted(run, segment.size, part, asOf);
    return run.records.filter((record) => record.seq < asOf && isVersionIn(record, part));
  });
  check(chain.rest === 0n, "the range proof does not cover the oldest entries");
  return { ...part, checkpoint: chain.checkpoint, asOf, records: keepNewest(versions) };
}

/** Returns the newest of each key's versions, in key order. */
export function keepNewest(versions: LedgerRecord[]): LedgerRecord[] {
  const sorted = versions.toSorted((a, b) => compare(a.key, b.key) || compare(b.seq, a.seq));
  return sorted.filter((record, i) => i === 0 || record.key !== sorted[i - 1].key);
}

/** Verifies a response of `/v1/proof/history/<key>`. */
export function verifyHistory(document: Data, key: ByteString, selector: Selector): HistoryPage {
  const proof = parseProof(document).only(...FIELDS, "next");
  const chain = new SegmentChain(proof);
  const { checkpoint, asOf } = chain;
  const selected: LedgerRecord[][] = [];
  let from = asOf;
  for (const fields of proof.objects("segments")) {
    const segment = chain.next(fields);
    check(!fields.has("ordinals"), "a history proof is in the compact form");
    const { records, ordinals } = verifyLeaves(fields, segment);
    const [first, last] = [records[0], records[records.length - 1]];
    const isTooNew = isVersionOf(first, key) && !isSelected(first, selector);
    check(ordinals[0] === 0n || isBefore(first, key) || isTooNew, "newer versions may be omitted");
    selected.push(records.filter((r) => isVersionOf(r, key) && isSelected(r, selector)));
    from = segment.firstSeq;
    if (ordinals.at(-1) === segment.size - 1n || (last.op !== "segment" && last.key > key))
      continue;
    check(isVersionOf(last, key), "older versions may be omitted");
    from = last.seq;
    break;
  }
  return { checkpoint, asOf, from, records: selected.flat() };
}

/** Returns the part of the claimed range that a page covers. */
function verifyBounds(proof: Fields, claim: KeyRange): KeyRange & { next?: string } {
  const start = proof.key("start");
  const end = proof.hasBytes("end") ? proof.key("end") : EMPTY;
  check(start === claim.start, "a page starts at another key than requested");
  check(!proof.hasBytes("end") || end > start, "a page ends before it starts");
  if (!proof.has("next")) {
    check(end === claim.end, "the last page ends at another key than requested");
    return { start, end };
  }
  const next = proof.string("next");
  check(next, "a page has an empty cursor");
  check(end, "an unbounded page has a next page");
  check(!claim.end || end < claim.end, "a page that reaches the end of the range has a next page");
  return { start, end, next };
}

function verifyNothingOmitted(
  run: Run,
  size: bigint,
  { start, end }: KeyRange,
  asOf: bigint,
): void {
  const { records, ordinals } = run;
  const [first, last] = [records[0], records[records.length - 1]];
  const startsEarly = isBefore(first, start) || (first.key === start && first.seq >= asOf);
  check(ordinals[0] === 0n || startsEarly, "keys may be omitted at the start of the range");
  const endsLate = last.key >= end || (last.key + "\0" === end && last.seq < asOf);
  const isClosed = isSystemRecord(last) || (end !== "" && last.op !== "segment" && endsLate);
  check(ordinals.at(-1) === size - 1n || isClosed, "keys may be omitted at the end of the range");
  for (let i = 1; i < records.length; i++) {
    if (ordinals[i] === ordinals[i - 1] + 1n) continue;
    const [a, b] = [records[i - 1], records[i]];
    check(a.op !== "segment" && a.key === b.key, "keys may be omitted inside the range");
    check(a.seq < asOf || b.seq >= asOf, "a key's newest version may be omitted");
  }
}
