// Reads one page of changes, newest first. The node lists them only oldest first, so this searches
// backward for the seq at which the page starts.

import type { Ledger } from "../verify/ledger.js";
import { PAGE_SIZE, type Page } from "./listing.js";
import type { Query } from "./query.js";
import { BROWSING, type Row, collect, isOwnRecord, proveRows, proveRun } from "./rows.js";

const PROBE_ENTRIES = 256;
/** After this many requests, a page ends with the rows that it has. */
const MAX_PROBES = 64;

/** Lists puts and deletes, from the seq `query.from` down. */
export async function listChanges(
  ledger: Ledger,
  query: Query,
  signal: AbortSignal,
): Promise<Page> {
  const { prefix, filter, op, fromTime, toTime } = query;
  const selection = { prefix, filter, op, fromTime, toTime, ...BROWSING, signal };
  // `listed` has all changes from `end` on. One request cannot list those from `floor` on.
  const listed: Row[] = [];
  let end = query.from === undefined ? await findEnd(ledger, signal) : query.from + 1n;
  let [floor, width] = [end, 64n];
  for (let i = 0; i < MAX_PROBES && end > 0n && listed.length <= PAGE_SIZE; i++) {
    const isBisecting = end - floor > PROBE_ENTRIES;
    const from = isBisecting ? (floor + end) / 2n : end > width ? end - width : 0n;
    const limit = Math.min(Number(end - from), PROBE_ENTRIES + 1);
    const all = await collect(ledger.plain.entries({ ...selection, from, limit }));
    const found = all.filter(({ seq }) => seq < end);
    if (found.length > PROBE_ENTRIES) {
      [floor, width] = [found[0].seq, BigInt(PROBE_ENTRIES)];
      continue;
    }
    listed.unshift(...found.filter((row) => !isOwnRecord(row)));
    end = from;
    if (!isBisecting && found.length < PROBE_ENTRIES / 2) width *= 4n;
  }
  const page = listed.splice(-PAGE_SIZE);
  const rows = await ((filter ?? op)
    ? proveRows(ledger, page, signal)
    : proveRun(ledger, prefix, page, signal));
  const from = listed.at(-1)?.seq ?? end - 1n;
  const next = from >= 0n ? { from } : undefined;
  return { rows: rows.reverse(), proven: ledger.verified && "inclusion", next };
}

/** Returns a seq after all entries. */
async function findEnd({ plain, verified }: Ledger, signal: AbortSignal): Promise<bigint> {
  if (verified) return (await verified.checkpoint({ signal })).size;
  for (let from = 64n; ; from *= 16n) {
    const later = await collect(plain.entries({ from, limit: 1, keysOnly: true, signal }));
    if (later.length === 0) return from;
  }
}
