// Reads the documents that a query of an index selects.

import type { Guarantee, IndexCoverage, QueryOptions } from "scribe-ledger";
import { type Ledger, lacksListProof } from "../verify/ledger.js";
import type { Page } from "./listing.js";
import { type Query, type Search, momentOf } from "./query.js";
import { type Row, collect, haveSameEntries, isSmall, proveRows, toRow } from "./rows.js";

/** Returns the options of the SDK for a query. */
export function optionsOf(query: Query, { eq, from, to, history }: Search) {
  return { eq, from, to, history, ...momentOf(query) } satisfies QueryOptions;
}

/**
 * Returns what a proven query shows about each of its rows. The SDK's "current" is about the list,
 * which with all versions also has replaced and deleted ones, and does not tell them apart.
 */
export function guaranteeOfRows({ history }: Search): Guarantee {
  return history ? "inclusion" : "current";
}

/** Reports whether an answer may omit a value that is neither erased nor expired. */
export function mayOmitReadable({ complete, onlyErased }: IndexCoverage): boolean {
  return !complete && !onlyErased;
}

/** Lists the first `limit` results, with the values that are small. */
export async function listMatches(
  ledger: Ledger,
  query: Query,
  search: Search,
  limit: number,
  signal: AbortSignal,
): Promise<Page & { hasMore: boolean; coverage?: IndexCoverage }> {
  const { plain, verified } = ledger;
  const options = { ...optionsOf(query, search), reverse: search.reverse, signal };
  let coverage: IndexCoverage | undefined;
  const onCoverage = (reported: IndexCoverage) => (coverage = reported);
  const plan = { keysOnly: true, limit: limit + 1, onCoverage };
  if (verified) {
    // Both requests read one state.
    const { size } = await verified.checkpoint({ signal });
    if (!options.asOfTime) options.asOf ??= size - 1n;
    try {
      const listed = await collect(verified.query(search.index, { ...options, ...plan }));
      const hasMore = listed.splice(limit).length > 0;
      const count = listed.every(isSmall) ? listed.length : 0;
      let loaded: Row[] = await collect(
        verified.query(search.index, { ...options, limit: count, onCoverage }),
      );
      // The state of a time that the ledger has not reached can have changed.
      if (!haveSameEntries(loaded, listed)) loaded = await proveRows(ledger, listed, signal);
      const rows = loaded.map((row) =>
        toRow(row, { proven: row.proven && guaranteeOfRows(search) }),
      );
      return { rows, proven: "current", hasMore, coverage };
    } catch (error) {
      if (!lacksListProof(ledger, error)) throw error;
    }
  }
  const listed = await collect(plain.query(search.index, { ...options, ...plan }));
  const hasMore = listed.splice(limit).length > 0;
  return {
    rows: await proveRows(ledger, listed, signal),
    proven: verified && "inclusion",
    hasMore,
    coverage,
  };
}
