// Evidence documents. The script of an evidence page is built from this module.

import type { Fields } from "../base/fields.js";
import { type KeyRange, compare, contains } from "../base/keyrange.js";
import { check } from "../errors.js";
import { type Claim, endOf, keysOf, linesOf, parseClaim } from "./claim.js";
import {
  QUERY_EXTRACT_FORMAT,
  QUERY_FORMAT,
  RANGE_EXTRACT_FORMAT,
  RANGE_FORMAT,
  type RangeStatement,
  namedKeyOf,
  verifyHead,
  verifyRows,
} from "./document.js";
import { verifyEntry, verifyErasures } from "./erasure.js";
import { verifyPeriodFile, verifyQueryFile } from "./extractfile.js";
import { parseProof } from "./inclusion.js";
import { type QueryAnswer, verifyQuery } from "./query.js";
import { keepNewest } from "./range.js";
import {
  type LedgerRecord,
  isBefore,
  isClientRecord,
  isSystemRecord,
  isVersionIn,
} from "./record.js";
import { type Run, SegmentChain, verifyCompact } from "./segments.js";

export type Statement = RangeStatement | QueryAnswer;

/** A claim in the form that its rules need. */
interface Scope {
  keys: KeyRange;
  history: boolean;
  isEarly(record: LedgerRecord): boolean;
  isLate(record: LedgerRecord): boolean;
}

/** Verifies a document under the key that it names. The caller must decide whether to trust it. */
export async function verifyEvidence(json: string): Promise<Statement> {
  const document = parseProof(json);
  const format = document.string("format", "");
  if (format === QUERY_EXTRACT_FORMAT) return verifyQueryFile(document);
  if (format !== QUERY_FORMAT) return verifyRangeEvidence(document);
  check(!document.has("page"), "the file is only one page of a query");
  return verifyQuery(document);
}

export async function verifyRangeEvidence(document: Fields): Promise<RangeStatement> {
  namedKeyOf(document); // Another kind of file is reported as such, and not by a missing claim.
  if (document.string("format") === RANGE_EXTRACT_FORMAT) return verifyPeriodFile(document);
  const claim = parseClaim(document.object("claim"));
  const head = await verifyHead(document, RANGE_FORMAT, linesOf(claim), [
    "before",
    "after",
    "as_of",
    "segments",
  ]);
  const chain = new SegmentChain(document);
  const scope = scopeOf(claim);
  const leaves = document.objects("segments").flatMap((fields) => {
    const segment = chain.next(fields);
    const run = verifyCompact(fields, segment);
    verifyNothingOmitted(run, segment.size, scope);
    return run.records;
  });
  const bounds = verifyPeriod(document, chain, scope);
  const rows = await verifyRows(document.objects("records"), select(leaves, scope), claim.values);
  verifyErasures(document, rows, chain.checkpoint);

  const revealed = [...leaves, ...bounds].filter(isClientRecord);
  const inside = revealed.filter(({ key }) => contains(scope.keys, key)).map(({ seq }) => seq);
  const outside = revealed.map(({ key }) => key).filter((key) => !contains(scope.keys, key));
  return {
    ...head,
    claim,
    rows,
    neighborKeys: [...new Set(outside)].sort(),
    otherRecords: new Set(inside).size - rows.length,
    after: bounds[0],
  };
}

function scopeOf(claim: Claim): Scope {
  const [from, end] = [claim.fromTime, endOf(claim)];
  return {
    keys: keysOf(claim),
    history: claim.history,
    isEarly: ({ time }) => from !== undefined && time < from,
    isLate: ({ time }) => end !== undefined && time >= end,
  };
}

/**
 * Verifies that all entries which the chain does not cover are outside the period. This follows
 * from one entry at each end, because times never decrease. It returns these, the later one first.
 */
function verifyPeriod(document: Fields, chain: SegmentChain, scope: Scope): LedgerRecord[] {
  const parseBound = (name: string) => verifyEntry(document.object(name), chain.checkpoint);
  const after = parseBound("after");
  const isClosed = after.seq <= chain.asOf && scope.isLate(after);
  check(isClosed, "records may be omitted at the end of the period");
  const before = document.has("before") ? parseBound("before") : undefined;
  check(!before || chain.rest > 0n, "the start of the period has a bound that it does not need");
  const isOpened =
    chain.rest === 0n || (before && before.seq + 1n >= chain.rest && scope.isEarly(before));
  check(isOpened, "records may be omitted at the start of the period");
  return before ? [after, before] : [after];
}

function verifyNothingOmitted({ records, ordinals }: Run, size: bigint, scope: Scope): void {
  const { start, end } = scope.keys;
  const [first, last] = [records[0], records[records.length - 1]];
  const isOpened = ordinals[0] === 0n || isBefore(first, start);
  check(isOpened, "keys may be omitted at the start of the range");
  const endsLate = isSystemRecord(last) || (end !== "" && !isBefore(last, end));
  const isClosed = ordinals.at(-1) === size - 1n || endsLate;
  check(isClosed, "keys may be omitted at the end of the range");
  for (let i = 1; i < records.length; i++) {
    if (ordinals[i] === ordinals[i - 1] + 1n) continue;
    const [newer, older] = [records[i - 1], records[i]];
    check(
      newer.op !== "segment" && newer.key === older.key,
      "keys may be omitted inside the range",
    );
    const isSuperseded = !scope.history && !scope.isLate(newer);
    const isIrrelevant = scope.isLate(older) || scope.isEarly(newer) || isSuperseded;
    check(isIrrelevant, "versions of a key may be omitted");
  }
}

/** Returns the records that a document must list, in their order. */
function select(leaves: LedgerRecord[], scope: Scope): LedgerRecord[] {
  const versions = leaves.filter(
    (r) => isVersionIn(r, scope.keys) && !scope.isEarly(r) && !scope.isLate(r),
  );
  if (scope.history) return versions.sort((a, b) => compare(a.seq, b.seq));
  return keepNewest(versions).filter(({ op }) => op === "put");
}
