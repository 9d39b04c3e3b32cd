// Evidence documents that rest on an extract, and so reveal no other entries.

import { toByteString } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { compare } from "../base/keyrange.js";
import { EMPTY_HASH } from "../base/sha256.js";
import { check } from "../errors.js";
import { anchorsOf, verifyAudit } from "./audit.js";
import { MICROSECOND, endOf, keysOf, linesOf, parseClaim } from "./claim.js";
import {
  QUERY_EXTRACT_FORMAT,
  RANGE_EXTRACT_FORMAT,
  type RangeStatement,
  verifyHead,
  verifyRows,
} from "./document.js";
import { verifyEntry, verifyErasures } from "./erasure.js";
import {
  type ExtractKind,
  covers,
  parseExtract,
  rangeOfPrefix,
  verifyCandidates,
  verifyQueryExtract,
} from "./extract.js";
import { type Tree, rootOf } from "./merkle.js";
import type { Checkpoint } from "./note.js";
import { type QueryAnswer, linesOf as linesOfQuery, parseQueryClaim } from "./query.js";
import { type LedgerRecord, parseRecord } from "./record.js";

const FIELDS = ["extract", "leaves", "totals", "audit"];
const EARLIEST = -(2n ** 63n) * MICROSECOND;

export async function verifyPeriodFile(document: Fields): Promise<RangeStatement> {
  const claim = parseClaim(document.object("claim"));
  const head = await verifyHead(document, RANGE_EXTRACT_FORMAT, linesOf(claim), FIELDS);
  const { x, leaves } = verifyExtract(document, head.checkpoint, "period");
  const { start, end } = keysOf(claim);
  const hasKeys = x.prefixes.length === 0 && x.start === start && x.end === end;
  const hasPeriod = x.since === (claim.fromTime ?? EARLIEST) && x.until === endOf(claim);
  check(hasKeys && hasPeriod && x.history === claim.history, "the extract is for another claim");
  const follows = (a: LedgerRecord, b: LedgerRecord) =>
    a.key < b.key || (x.history && a.key === b.key && a.seq > b.seq);
  const isSelection = leaves.every(
    (r, i) => (x.history || r.op === "put") && (i === 0 || follows(leaves[i - 1], r)),
  );
  check(isSelection, "the extract's entries are not the versions that it selects");
  if (claim.history) leaves.sort((a, b) => compare(a.seq, b.seq));
  const content = await verifyContent(document, head.checkpoint, leaves, claim.values);
  return { ...head, ...content, claim, after: { seq: x.size, time: x.until } };
}

export async function verifyQueryFile(document: Fields): Promise<QueryAnswer> {
  const claim = parseQueryClaim(document.object("claim"));
  const fields = [...FIELDS, "definition"];
  const head = await verifyHead(document, QUERY_EXTRACT_FORMAT, linesOfQuery(claim), fields);
  const { x, leaves } = verifyExtract(document, head.checkpoint, "query");
  check(!x.start && !x.end && !x.reverse, "the file is only one page of a query");
  const answer = verifyQueryExtract(x, leaves, claim, document.string("definition"));
  // Otherwise an extract could pass off a superseded version as a further result.
  const keys = new Set(leaves.map(({ key }) => key));
  check(
    claim.history || keys.size === leaves.length,
    "the results have two versions of a document",
  );
  const content = await verifyContent(document, head.checkpoint, leaves, claim.values);
  const isWhole = covers(x.prefixes, rangeOfPrefix(answer.definition.prefix));
  const limitedTo = isWhole ? undefined : x.prefixes;
  return { ...head, ...answer, ...content, limitedTo, completeBefore: x.until, otherRows: 0 };
}

/** Reports whether a document can have these `totals`. */
export function areTotals(paths: readonly unknown[]): boolean {
  const isPath = (p: unknown) =>
    typeof p === "string" && p && p.isWellFormed() && toByteString(p).length <= 256;
  return paths.length <= 16 && new Set(paths).size === paths.length && paths.every(isPath);
}

function verifyExtract(document: Fields, tree: Tree, kind: ExtractKind) {
  const x = parseExtract(verifyEntry(document.object("extract"), tree), kind);
  const leaves = document.base64s("leaves").map(parseRecord);
  const root = leaves.length > 0 ? rootOf(leaves.map(({ leaf }) => leaf)) : EMPTY_HASH;
  check(
    BigInt(leaves.length) === x.count && root === x.root,
    "the records are not those of the extract",
  );
  verifyCandidates(x, leaves);
  return { x, leaves };
}

async function verifyContent(
  document: Fields,
  tree: Checkpoint,
  results: LedgerRecord[],
  hasValues: boolean,
) {
  const rows = await verifyRows(document.objects("records"), results, hasValues);
  verifyErasures(document, rows, tree);
  const totals = document.has("totals") ? document.strings("totals") : [];
  check(areTotals(totals) && document.has("totals") === totals.length > 0, "totals is malformed");
  const audit = document.has("audit")
    ? verifyAudit(document.object("audit"), anchorsOf(document), tree.origin)
    : undefined;
  return { rows, totals, audit, neighborKeys: [], otherRecords: 0 };
}
