// Reads all pages of a list with their values, and proves as much as the access key allows.

import { type Client, IncompleteError, type IndexCoverage, UnprovableError } from "scribe-ledger";
import { type Ledger, lacksListProof } from "../verify/ledger.js";
import { mayOmitReadable, optionsOf } from "./matches.js";
import { type Query, momentOf } from "./query.js";
import {
  type Row,
  collect,
  expectMatch,
  isOwnRecord,
  mapConcurrently,
  proveRow,
  toRow,
} from "./rows.js";

const PAGE_ROWS = 1000;
/** How many rows, and up to which size, wait together for their own proofs. */
const [BATCH_ROWS, BATCH_VALUE_BYTES] = [50, 1 << 20];
/** How many successive entries of the ledger one request proves. */
const BUNDLE_ENTRIES = 256n;

type Selection = Pick<Query, "prefix" | "filter" | "op" | "fromTime" | "toTime"> & {
  allowIncomplete: boolean;
  signal: AbortSignal;
};
type Rows = AsyncGenerator<Row, void>;

/** Yields a list. Unless that is allowed, it throws an `IncompleteError` if values may be omitted. */
export async function* readWholeList(
  ledger: Ledger,
  query: Query,
  allowIncomplete: boolean,
  signal: AbortSignal,
): Rows {
  if (query.view === "changes") return yield* readChanges(ledger, query, allowIncomplete, signal);

  const { prefix, filter, fromTime, toTime, search } = query;
  let omitsErased = false;
  // The SDK leaves the decision about uncovered documents to a caller that has this callback.
  const onCoverage = (coverage: IndexCoverage): void => {
    if (mayOmitReadable(coverage) && !allowIncomplete) throw new IncompleteError();
    omitsErased = !coverage.complete && !mayOmitReadable(coverage);
  };
  const selection = { prefix, filter, fromTime, toTime, keysOnly: !ledger.mayReadValues };
  const list = (client: Client) =>
    search
      ? client.query(search.index, {
          ...optionsOf(query, search),
          reverse: search.reverse,
          onCoverage,
          signal,
        })
      : client.range({ ...selection, ...momentOf(query), allowIncomplete, signal });

  // In a file, "current" says that the version is the newest, and that the list omits nothing.
  const isOnlyIncluded = allowIncomplete || search?.history;
  for await (const row of proveList(ledger, list, () => list(ledger.plain), signal)) {
    const proven = isOnlyIncluded ? row.proven && "inclusion" : row.proven;
    // Only a member's signature shows that the omitted values are erased.
    const signed = row.signed || (proven === "current" && omitsErased);
    yield toRow(row, { proven, signed });
  }
}

/** Yields the changes that the node selects, oldest first, and proves them page by page. */
async function* readChanges(
  ledger: Ledger,
  query: Query,
  allowIncomplete: boolean,
  signal: AbortSignal,
): Rows {
  const { prefix, filter, op, fromTime, toTime } = query;
  const selection = { prefix, filter, op, fromTime, toTime, allowIncomplete, signal };
  for (let from = 0n; ;) {
    const page = await collect(
      ledger.plain.entries({ ...selection, from, limit: PAGE_ROWS, keysOnly: true }),
    );
    if (page.length === 0) return;

    const last = page[page.length - 1].seq;
    for await (const row of proveChanges(ledger, selection, page)) {
      // If a match has been erased since the page was listed, its proof extends into the next page.
      if (row.seq <= last) yield row;
    }

    if (page.length < PAGE_ROWS) return;
    from = last + 1n;
  }
}

/** Yields a page of changes with their values. A member proves them in one request. */
async function* proveChanges(ledger: Ledger, selection: Selection, page: Row[]): Rows {
  const { plain, verified, mayProveFeeds, mayReadValues } = ledger;
  const { prefix, op, signal } = selection;
  const [first, last] = [page[0].seq, page[page.length - 1].seq];
  const start = { from: first, keysOnly: !mayReadValues };
  const options = { ...selection, ...start, limit: page.length };

  let hasBegun = false;
  try {
    for await (const row of (verified ?? plain).entries({ ...options, inclusionOnly: true })) {
      hasBegun = true;
      if (!isOwnRecord(row)) yield row;
    }
    return;
  } catch (error) {
    if (hasBegun || !(error instanceof UnprovableError)) throw error;
  }

  // An archive's proof reads the records between the rows too. For few, distant rows, that costs
  // more requests than one proof for each.
  const isSparse = mayProveFeeds && (last - first) / BUNDLE_ENTRIES > page.length;
  const rows = page.filter((row) => !isOwnRecord(row));
  const listProven = (client: Client) =>
    pickRows(rows, client.entries({ prefix, op, ...start, signal }));
  const listPlain = () => plain.entries(options);
  yield* isSparse
    ? proveEach(ledger, listPlain(), signal)
    : proveList(ledger, listProven, listPlain, signal);
}

/** Yields the proven entries that the node has listed. Both lists are in seq order. */
async function* pickRows(listed: Row[], proven: AsyncIterable<Row>): Rows {
  if (listed.length === 0) return;
  let count = 0;
  for await (const entry of proven) {
    if (entry.seq < listed[count].seq) continue;
    expectMatch(entry.seq === listed[count].seq);
    yield toRow(entry, { proven: "inclusion" });
    count++;
    if (count === listed.length) return;
  }
  expectMatch(false);
}

/** Yields a verified list or, if the node has no proof of it, the plain list with proven rows. */
async function* proveList(
  ledger: Ledger,
  listProven: (verified: Client) => AsyncIterable<Row>,
  listPlain: () => AsyncIterable<Row>,
  signal: AbortSignal,
): Rows {
  if (ledger.verified) {
    let hasBegun = false;
    try {
      for await (const row of listProven(ledger.verified)) {
        hasBegun = true;
        yield row;
      }
      return;
    } catch (error) {
      if (hasBegun || !lacksListProof(ledger, error)) throw error;
    }
  }
  yield* proveEach(ledger, listPlain(), signal);
}

async function* proveEach(ledger: Ledger, listed: AsyncIterable<Row>, signal: AbortSignal): Rows {
  const batch: Row[] = [];
  const prove = () =>
    mapConcurrently(batch.splice(0), (row) => proveRow(ledger, row, Infinity, signal));
  for await (const row of listed) {
    if (isOwnRecord(row)) continue;
    batch.push(row);
    if (batch.length === BATCH_ROWS || row.size > BATCH_VALUE_BYTES) yield* await prove();
  }
  yield* await prove();
}
