// Index proofs: the documents that a query selects, with proof that none is missing. The evidence
// file of a query is a proof that has no `page`.

import { type ByteString, toByteString } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { compare, contains } from "../base/keyrange.js";
import { sha256 } from "../base/sha256.js";
import { VerificationError, check } from "../errors.js";
import {
  type Definition,
  type IndexCoverage,
  type IndexRow,
  type Span,
  type Terms,
  declarationKey,
  definitionKey,
  isIndexName,
  isRow,
  parseDeclaration,
  parseDefinition,
  parseRow,
  reachOf,
  spanOf,
  toCoverage,
} from "./definition.js";
import { QUERY_FORMAT, type Signed, verifyHead, verifyRows } from "./document.js";
import { envelopeOf } from "./envelope.js";
import { verifyErasures } from "./erasure.js";
import { type LedgerRecord, isClientRecord, isIndexRecord, verifyValue } from "./record.js";
import { SegmentChain } from "./segments.js";
import { type Leaves, ShownLeaves } from "./shown.js";

/** The documents are those of the ledger's first `size` entries. */
export interface QueryClaim extends Terms {
  index: string;
  history: boolean;
  values: boolean;
  size: bigint;
}

/** What the evidence of a query proves, in either format. */
export interface QueryAnswer extends Signed {
  query: QueryClaim;
  definition: Definition;
  /** Set if the answer covers only those documents of the index that have one of these prefixes. */
  limitedTo?: readonly ByteString[];
  /** Every entry with an earlier time is among the first `size`. */
  completeBefore?: bigint;
  /** The number of revealed rows outside the query. */
  otherRows: number;
  coverage: IndexCoverage;
  /** Identifies the supplement, if the proof covers one. */
  clear?: number;
}

export interface QueryStatement extends QueryAnswer {
  /** The number of entries among which the definition is the newest. */
  asOf: bigint;
  /** The rows of the whole query. */
  span: Span;
  /** The part of `span` that the proof covers, if that is not all of it. */
  page?: Span;
  /** The rows of the results in ascending order. A version can have several. */
  matches: IndexRow[];
}

/** A row and the version that it names. */
type Match = [IndexRow, LedgerRecord];

/** The shown rows on both sides of omitted rows of their group. */
type RowGap = [IndexRow, IndexRow];

/** Verifies a proof under the key that it names. The caller must decide whether to trust that. */
export async function verifyQuery(document: Fields): Promise<QueryStatement> {
  const query = parseQueryClaim(document.object("claim"));
  const page = document.has("page") ? parsePage(document.object("page")) : undefined;
  const head = await verifyHead(document, QUERY_FORMAT, linesOf(query, page), [
    "page",
    "definition",
    "supplement",
    "as_of",
    "segments",
  ]);
  const chain = new SegmentChain(document);
  const shown = new ShownLeaves(document.objects("segments"), chain);
  const { size } = query;
  check(size > 0n && size <= chain.asOf, "the proof does not cover the claimed entries");
  const definition = verifyDefinition(
    document.string("definition"),
    query.index,
    shown,
    chain.asOf,
  );
  const span = spanOf(definition, query);
  if (page) {
    const isPart = span.start <= page.start && page.start < page.end && page.end <= span.end;
    const isAll = page.start === span.start && page.end === span.end;
    check(isPart && !isAll, "the page is not a part of the query");
  }

  const covered = page ?? span;
  const rows = new Rows(shown, definition, query);
  const isRequired = document.has("supplement");
  check(!isRequired || document.boolean("supplement"), "supplement is false");
  const ordinary = rows.matchAll(covered);
  const matchSupplement = () => rows.matchSupplement(covered, chain.asOf, isRequired);
  const extra = isRequired ? matchSupplement() : ifProven(matchSupplement);
  const matches = [...ordinary, ...(extra?.matches ?? [])];
  matches.sort(([a], [b]) => compare(a.position, b.position));
  const results = [...new Set(matches.map(([, version]) => version))];
  const listed = await verifyRows(document.objects("records"), results, query.values);
  verifyErasures(document, listed, chain.checkpoint);

  const isSelected = (key: ByteString) =>
    contains(covered, key) || (extra && contains(extra.selected, key));
  const keys = new Set(results.map(({ key }) => key));
  const versions = shown.records.filter(isClientRecord);
  const named = [
    ...versions,
    ...shown.records.flatMap((r) => parseRow(definition, r) ?? []),
  ].filter(({ key }) => key);
  const times = [...shown.records, ...shown.entries].filter(({ seq }) => seq <= size);
  return {
    ...head,
    query,
    definition,
    asOf: chain.asOf,
    span,
    page,
    matches: matches.map(([row]) => row),
    rows: listed,
    completeBefore: times.sort((a, b) => compare(a.time, b.time)).at(-1)?.time,
    neighborKeys: [...new Set(named.map(({ key }) => key))].filter((key) => !keys.has(key)).sort(),
    otherRecords: versions.filter(({ key }) => keys.has(key)).length - results.length,
    otherRows: shown.records.filter((r) => isRow(r) && !isSelected(r.key)).length,
    clear: extra?.clear,
    coverage: extra ? rows.countUncovered(extra.uncovered) : toCoverage(),
  };
}

/** Finds the versions that the shown rows of an index name. */
export class Rows {
  constructor(
    private readonly shown: Leaves,
    private readonly definition: Definition,
    private readonly query: QueryClaim,
  ) {}

  /** Verifies that the proof omits no row of a span that matters, and returns its results. */
  matchAll(span: Span): Match[] {
    return this.match(this.shownIn(span), findGaps(this.shown, this.definition, span));
  }

  /** Returns what the supplement adds. `hasResults` is what the proof states about it. */
  matchSupplement(span: Span, asOf: bigint, hasResults: boolean) {
    const clear = parseDeclaration(this.shown.findNewest(declarationKey(this.definition), asOf));
    const reach = reachOf(this.definition, clear, this.query, span);
    const matches = this.matchAll(reach.selected);
    check(matches.length > 0 === hasResults, "no row of the supplement has a result");
    return { ...reach, clear, matches };
  }

  /** Counts the documents that have a row in one of the spans, as far as the proof shows them. */
  countUncovered(spans: Span[]): IndexCoverage {
    const rows = spans.flatMap((span) => ifProven(() => this.shownIn(span)) ?? []);
    const current = rows.filter((row) => ifProven(() => this.match([row], []))?.length);
    const hasAll = spans.every((span) => ifProven(() => this.matchAll(span)));
    return toCoverage(current.length, hasAll);
  }

  private shownIn(span: Span): IndexRow[] {
    return this.shown.records
      .filter((record) => record.op !== "segment" && contains(span, record.key))
      .map((record) => {
        const row = parseRow(this.definition, record);
        check(row, "a record among the rows is not a row of the index");
        return row;
      })
      .filter((row) => row.seq < this.query.size);
  }

  private match(rows: IndexRow[], gaps: RowGap[]): Match[] {
    const { history, size } = this.query;
    const hidesMarkers = gaps.some(([{ key, seq }]) => !key && seq < size);
    check(!hidesMarkers, "markers without a key may be omitted");
    const named = rows.map((row) => {
      const key = row.key || this.shown.bySeq.get(row.seq)?.key;
      check(key, "the version of a row is omitted");
      return { ...row, key };
    });
    const matches = (history ? matchVersions : matchNewest)(named, gaps, this.shown, size);
    const agree = matches.every(([row, version]) => row.isEncrypted === !!envelopeOf(version));
    check(agree, "a row and its version disagree on whether the value is encrypted");
    return matches;
  }
}

/** Returns the result of `prove`, or undefined if the proof does not show it. */
export function ifProven<T>(prove: () => T): T | undefined {
  try {
    return prove();
  } catch (error) {
    if (error instanceof VerificationError) return undefined;
    throw error;
  }
}

export function parseQueryClaim(fields: Fields): QueryClaim {
  fields.only("index", "eq", "from", "to", "history", "values", "size");
  const [from, to] = ["from", "to"].map((name) => {
    check(!fields.has(name) || fields.string(name), `${name} is empty`);
    return fields.string(name, "");
  });
  const [index, eq] = [fields.string("index"), fields.strings("eq")];
  const areTexts = [...eq, from, to].every((text) => text.isWellFormed());
  check(isIndexName(index) && areTexts, "the query is malformed");
  const [history, values] = [fields.boolean("history"), fields.boolean("values")];
  return { index, eq, from, to, history, values, size: fields.uint("size") };
}

function parsePage(fields: Fields): Span {
  return { start: fields.only("start", "end").base64("start"), end: fields.base64("end") };
}

/** Returns the lines that a claim contributes to the id. */
export function linesOf({ index, eq, from, to, history, values, size }: QueryClaim, page?: Span) {
  return [
    index,
    eq.length,
    ...[...eq, from, to].map((text) => btoa(toByteString(text))),
    ...[history, values].map(Number),
    size,
    ...[page?.start ?? "", page?.end ?? ""].map((key) => btoa(key)),
  ];
}

export function verifyDefinition(text: string, name: string, shown: Leaves, asOf: bigint) {
  const record = shown.findNewest(definitionKey(name), asOf);
  check(record?.op === "put" && isIndexRecord(record), "the ledger does not have the index");
  check(text.isWellFormed(), "the index's definition is malformed");
  const value = toByteString(text);
  verifyValue(record, value.length, sha256(value));
  const definition = parseDefinition(text);
  check(definition.name === name, "the definition is that of another index");
  check(definition.isReady, "the index was not complete yet");
  return definition;
}

/** Returns the gaps that may hold rows of the span. Each must be within one group. */
function findGaps(shown: Leaves, definition: Definition, { start, end }: Span): RowGap[] {
  if (start >= end) return [];
  return shown.gaps().flatMap<RowGap>(([before, after]) => {
    if (before && before.op !== "segment" && before.key >= end) return [];
    if (after && (after.op === "segment" || after.key <= start)) return [];
    // Otherwise a page could end within a group, and hide its current row on the next.
    const [a, b] = [before, after].map((record) =>
      record && contains({ start, end }, record.key) ? parseRow(definition, record) : undefined,
    );
    check(a && b && a.group === b.group, "rows of the index may be omitted");
    return [[a, b]];
  });
}

function matchVersions(rows: IndexRow[], gaps: RowGap[], shown: Leaves, size: bigint) {
  const areTooNew = gaps.every(([a]) => a.seq >= size);
  check(areTooNew, "versions of a document may be omitted");
  return rows.map<Match>((row) => {
    const version = shown.bySeq.get(row.seq);
    check(version?.op === "put" && version.key === row.key, "the version of a row is omitted");
    return [row, version];
  });
}

function matchNewest(rows: IndexRow[], gaps: RowGap[], shown: Leaves, size: bigint) {
  const newest = (key: ByteString) => {
    const version = shown.findNewest(key, size);
    check(version, "the document of a row has no version");
    return version;
  };
  for (const [a, b] of gaps.filter(([a]) => a.seq < size)) {
    const { seq } = newest(a.key);
    check(seq <= a.seq || seq >= b.seq, "the row of a document's newest version may be omitted");
  }
  return rows.flatMap<Match>((row) => {
    const version = newest(row.key);
    if (version.seq !== row.seq) return [];
    check(version.op === "put", "a row names a delete");
    return [[row, version]];
  });
}
