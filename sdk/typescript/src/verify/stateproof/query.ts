// Applies the rules of index proofs to the parts of a state proof.

import { toExactText } from "../../base/bytes.js";
import { compare } from "../../base/keyrange.js";
import { check } from "../../errors.js";
import { definitionKey, spanOf, toCoverage } from "../definition.js";
import {
  type QueryClaim,
  type QueryStatement,
  Rows,
  ifProven,
  verifyDefinition,
} from "../query.js";
import type { LedgerRecord } from "../record.js";
import { type Leaves, gapsOf } from "../shown.js";
import type { State } from "./state.js";

/** What a proof of either kind shows about a page of a query. */
export type QueryPage = Pick<
  QueryStatement,
  "query" | "definition" | "asOf" | "span" | "page" | "matches" | "clear" | "coverage"
>;

/** Returns the page that a state proves of a query, and the versions that its rows name. */
export function findQueryPage(
  state: State,
  query: QueryClaim,
): QueryPage & { results: LedgerRecord[] } {
  const { proof, parts, size: asOf } = state;
  const isCovered = state.isComplete && proof.sorted === asOf && query.size > 0n;
  check(isCovered && query.size <= asOf, "the proof does not cover the claimed entries");
  const records = parts.flatMap((part) => part.records);
  const shown: Leaves = {
    records,
    bySeq: new Map(records.map((record) => [record.seq, record])),
    gaps: () => parts.flatMap(gapsOf),
    findNewest: (key, size) => state.findNewest(key, size),
  };
  const entry = state.findNewest(definitionKey(query.index));
  const value = entry && proof.values.get(entry.seq);
  const text = (value && toExactText(value.data)) ?? "";
  const definition = verifyDefinition(text, query.index, shown, asOf);
  const [span, page] = [spanOf(definition, query), proof.spans.at(0)];
  if (page) {
    const isPart = span.start <= page.start && page.start < page.end && page.end <= span.end;
    const isAll = page.start === span.start && page.end === span.end;
    check(isPart && !isAll && proof.spans.length === 1, "the page is not a part of the query");
  }

  const rows = new Rows(shown, definition, query);
  const matchSupplement = (hasResults: boolean) =>
    ifProven(() => rows.matchSupplement(page ?? span, asOf, hasResults));
  const extra = matchSupplement(false) ?? matchSupplement(true);
  const matches = [...rows.matchAll(page ?? span), ...(extra?.matches ?? [])];
  matches.sort(([a], [b]) => compare(a.position, b.position));
  return {
    query,
    definition,
    asOf,
    span,
    page,
    matches: matches.map(([row]) => row),
    results: [...new Set(matches.map(([, version]) => version))],
    clear: extra?.clear,
    coverage: extra ? rows.countUncovered(extra.uncovered) : toCoverage(),
  };
}
