// Reads one page of keys or versions. The node's plain list plans each page, because it is
// cheap and tells which values are small enough to load. What is shown then comes from proofs.

import type { Client, Guarantee, RangeOptions } from "scribe-ledger";
import { type Ledger, lacksListProof } from "../verify/ledger.js";
import { type Key, afterFolder, afterKey, folderOf, isSameKey } from "./keys.js";
import { type Query, countFilters, momentOf } from "./query.js";
import {
  BROWSING,
  type Row,
  collect,
  expectMatch,
  haveSameEntries,
  isSmall,
  mapConcurrently,
  proveRow,
  proveRows,
  toRow,
} from "./rows.js";

export const PAGE_SIZE = 50;
/**
 * Each folder costs a range proof, which has about 2.5 KB for each segment. With more folders, or
 * in a larger ledger, they are proven only on request.
 */
const MAX_PROVEN_FOLDERS = 10;
const MAX_SMALL_LEDGER = 1_000_000n;
/** How many keys are requested at first, and after a folder that had more. */
const PROBE_KEYS = 4;
/** How far the ledger's clock may be behind the browser's. */
const MAX_SKEW_MS = 300_000;

/** A key, or a folder with its first key. */
export type KeyRow = Row & { folder?: Key };

export interface Page {
  rows: KeyRow[];
  /** "current" if the page omits nothing, and "inclusion" if only its rows are proven. */
  proven?: Guarantee;
  /** Set if the keys are current, but the folders are only the node's claim. */
  skipsFolders?: boolean;
  /** Where the next page starts, if there is one. */
  next?: Pick<Query, "start" | "from">;
}

type Moment = ReturnType<typeof momentOf>;

/** Successive rows that one range proof covers. */
interface Span {
  start?: Key;
  end?: Key;
  rows: KeyRow[];
}

export async function listKeys(ledger: Ledger, query: Query, signal: AbortSignal): Promise<Page> {
  const { verified } = ledger;
  const moment = momentOf(query);
  // All requests read one state. This also checks the key and the history if the page is empty.
  const size = (await verified?.checkpoint({ signal }))?.size;
  if (size === 0n) return { rows: [], proven: "current" };
  if (size && !moment.asOfTime) moment.asOf ??= size - 1n;

  const listed = await scan(ledger.plain, query, moment, signal);
  const following = listed.splice(PAGE_SIZE).at(0);
  const next = following && { start: following.folder ?? following.keyBytes };
  const folders = listed.filter((row) => row.folder).length;
  const isCheap = folders <= MAX_PROVEN_FOLDERS && (size ?? 0n) <= MAX_SMALL_LEDGER;
  const skipsFolders = folders > 0 && !isCheap && !query.provesFolders;

  if (verified && countFilters(query) === 0) {
    const range = { prefix: query.prefix, ...moment, signal };
    try {
      const spans = await mapConcurrently(
        toSpans(listed, query.start, next?.start),
        async (span) =>
          skipsFolders && span.rows.every((row) => row.folder)
            ? span.rows
            : proveSpan(verified, span, { ...range, keysOnly: !ledger.mayReadValues }),
      );
      return { rows: spans.flat(), proven: "current", skipsFolders, next };
    } catch (error) {
      if (!lacksListProof(ledger, error)) throw error;
    }
  }
  const rows = await proveRows(ledger, listed, signal);
  const withFolders = rows.map((row, i) => ({ ...row, folder: listed[i].folder }));
  return { rows: withFolders, proven: verified && "inclusion", next };
}

/** Lists at most `limit` versions of a key without their values, newest first. */
export async function listVersions(
  ledger: Ledger,
  key: Key,
  moment: Moment,
  limit: number,
  signal: AbortSignal,
): Promise<Page> {
  const { plain, verified } = ledger;
  const options = { ...moment, keysOnly: true, limit, signal };
  if (verified) {
    try {
      const entries = await collect(verified.history(key, options));
      return {
        rows: entries.map((entry) => toRow(entry)),
        proven: entries.at(0)?.proven ?? "current",
      };
    } catch (error) {
      if (!lacksListProof(ledger, error)) throw error;
    }
  }
  const listed = await collect(plain.history(key, options));
  const rows = await mapConcurrently(listed, (entry) => proveRow(ledger, entry, -1, signal));
  return { rows, proven: verified && "inclusion" };
}

/** Lists one row more than a page. It skips the rest of each folder, however large that is. */
async function scan(plain: Client, query: Query, moment: Moment, signal: AbortSignal) {
  const { prefix, filter, fromTime, toTime } = query;
  const selection = { prefix, filter, fromTime, toTime, ...moment, ...BROWSING, signal };
  const isFlat = query.isFlat || countFilters(query) > 0;
  const rows: KeyRow[] = [];
  for (
    let start = query.start, limit = isFlat ? PAGE_SIZE + 1 : PROBE_KEYS;
    rows.length <= PAGE_SIZE;
  ) {
    const entries = await collect(plain.range({ ...selection, start, limit }));
    const before = rows.length;
    for (const entry of entries) {
      const folder = isFlat ? undefined : folderOf(entry.keyBytes, prefix);
      const previous = rows.at(-1)?.folder;
      if (!folder || !previous || !isSameKey(folder, previous)) {
        rows.push({ ...toRow(entry), folder });
      }
    }
    if (entries.length < limit) break;
    const { folder, keyBytes } = rows[rows.length - 1];
    start = folder ? afterFolder(folder) : afterKey(keyBytes);
    limit = rows.length - before > 1 || !folder ? PAGE_SIZE + 1 : PROBE_KEYS;
  }
  return rows.slice(0, PAGE_SIZE + 1);
}

/**
 * Divides a page into spans, which leave out only the further keys of its folders. A span has
 * either small values or large ones.
 */
function toSpans(rows: KeyRow[], start?: Key, end?: Key): Span[] {
  const spans: Span[] = [];
  let span: Span = { start, rows: [] };
  const cut = (end: Key, start: Key) => {
    spans.push({ ...span, end });
    span = { start, rows: [] };
  };
  for (const row of rows) {
    const { keyBytes: key, folder } = row;
    if (span.rows.some((other) => isSmall(other) !== isSmall(row))) cut(key, key);
    span.rows.push(row);
    if (folder) cut(afterKey(key), afterFolder(folder));
  }
  return [...spans, { ...span, end }];
}

/** Proves that a span has exactly its rows, and loads their values if they are small. */
async function proveSpan(
  verified: Client,
  { start, end, rows }: Span,
  range: RangeOptions,
): Promise<KeyRow[]> {
  const keysOnly = range.keysOnly || rows.every((row) => row.folder) || !rows.every(isSmall);
  // A page of a proof also counts deleted keys.
  const limits = { limit: rows.length + 1, pageSize: 1000 };
  const entries = await collect(verified.range({ ...range, start, end, keysOnly, ...limits }));
  const isSame = haveSameEntries(entries, rows);
  if (!isSame && new Date(range.asOfTime ?? 0).getTime() > Date.now() - MAX_SKEW_MS) {
    throw new Error(
      "the list changed while it was read; choose a time that is further in the past",
    );
  }
  expectMatch(isSame);
  return entries.map((entry, i) => ({ ...toRow(entry), folder: rows[i].folder }));
}
