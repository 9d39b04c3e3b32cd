// Posted statements: docs/reference/format/statement.md#posted-lines.

import { type ByteString, toText } from "./base/bytes.js";
import { MAX_KEY_BYTES } from "./base/keyrange.js";
import { serializable } from "./base/serialize.js";
import { formatNanos } from "./base/time.js";
import type { Listed } from "./entry.js";
import type { Context } from "./http/transport.js";
import {
  type Batches,
  type Change,
  PAGE_LINES,
  type Source,
  type StatementOptions,
  readBatches,
  readPages,
  toBalance,
  toLimit,
  toValueReader,
} from "./statement.js";
import {
  type Description,
  UNAVAILABLE,
  findDescription,
  findHoldKey,
} from "./transfer/description.js";
import { type FoundRecord, readRecords } from "./transfer/lines.js";
import { HELD_SUFFIX, RECORD_TYPE, type TransferRecord } from "./transfer/parse.js";

/** One change of an account's posted balance, which is its balance plus its held amount. */
export interface PostedLine extends Description {
  /** That of the line's oldest entry. Pass it as `before` to continue. */
  seq: bigint;
  time: string;
  /** The name of the writer's access key. It is empty in an open ledger. */
  writer: string;
  /** It is never 0. Undefined if one of the values is not an integer. */
  amount?: bigint;
  /** The posted balance after the line. Undefined if a value is not an integer. */
  balance?: bigint;
  /** The key of the transfer's record, if the caller may read that. */
  transfer?: string;
  /** For a capture, the key of its hold. A capture without data has that of its reservation. */
  hold?: string;
  /** The other side of the transfer: the payers of a credit, or the payees of a debit. */
  accounts: string[];
}

/** Consecutive versions of the account that belong to one line. */
interface Run {
  oldest: Listed;
  /** The posted balances around the run. */
  before?: bigint;
  after?: bigint;
  transfer?: FoundRecord;
  description: Description;
  /** Whether the preceding version can belong to the same transfer. */
  mayContinue: boolean;
}

export async function* readPostedStatement(
  source: Source,
  key: ByteString,
  options: StatementOptions,
  context: Context,
): AsyncGenerator<PostedLine, void> {
  const limit = toLimit(options);
  // The limit counts lines, which can take any number of versions.
  const unlimited = { ...options, limit: limit === 0 ? 0 : Infinity };
  const readAhead = limit <= PAGE_LINES ? PAGE_LINES + 1 : undefined;
  const pages = readPages(source, key, unlimited, context, readAhead);
  let count = 0;
  for await (const run of mergeRuns(readVersions(source, key, pages, context))) {
    const line = toLine(run);
    if (line.amount === 0n) continue;
    yield line;
    count++;
    if (count === limit) return;
  }
}

/** Yields a run for each version of the account. */
async function* readVersions(
  source: Source,
  key: ByteString,
  pages: AsyncIterable<Change[]>,
  context: Context,
): AsyncGenerator<Run, void> {
  for await (const page of pages) {
    const batches = await readBatches(source, page, context, { reservations: true });
    const steps = page.filter((_, i) => batches.transfers[i]?.record.hold || !batches.transfers[i]);
    const held = await readHeld(source, key, page, steps.length, context);
    const descriptions = await describeTransfers(source, batches, context);
    for (const [i, [own, older]] of page.entries()) {
      const transfer = batches.transfers[i];
      yield {
        oldest: own,
        before: toPosted(older, held),
        after: toPosted(own, held),
        transfer,
        description: descriptions[i],
        mayContinue: !!transfer && !!older && older.record.seq > transfer.entry.seq,
      };
    }
  }
}

/** Joins the consecutive runs of one transfer. It reads no further than it must to end a run. */
async function* mergeRuns(runs: AsyncIterable<Run>): AsyncGenerator<Run, void> {
  let newer: Run | undefined;
  for await (const run of runs) {
    const isSameLine = newer && newer.transfer?.entry.seq === run.transfer?.entry.seq;
    if (newer && !isSameLine) yield newer;
    const merged: Run = isSameLine ? { ...run, after: newer?.after } : run;
    newer = merged.mayContinue ? merged : undefined;
    if (!newer) yield merged;
  }
  if (newer) yield newer;
}

/**
 * Returns the versions of the account's held amount that a page needs, newest first. `steps` counts
 * the page's versions that may be steps of holds.
 */
async function readHeld(
  { reader }: Source,
  account: ByteString,
  page: Change[],
  steps: number,
  context: Context,
): Promise<Listed[]> {
  const key = (account + HELD_SUFFIX) as ByteString;
  if (key.length > MAX_KEY_BYTES) return [];
  const [newest] = page[0];
  const [oldest, preceding = oldest] = page[page.length - 1];
  // Older versions may be in the archive, so the request is for as few as can be needed.
  const listing = { pageSize: steps + 1, keysOnly: false };
  const versions: Listed[] = [];
  for await (const listed of reader.history(
    key,
    { seq: newest.record.seq + 1n },
    listing,
    context,
  )) {
    versions.push(listed);
    if (listed.record.seq <= preceding.record.seq + 1n) break;
  }
  return versions;
}

/** Returns the posted balance after a version. A reservation adds to the held amount one entry later. */
function toPosted(version: Listed | undefined, held: Listed[]): bigint | undefined {
  if (!version) return 0n;
  const available = toBalance(version);
  const reserved = toBalance(held.find(({ record }) => record.seq <= version.record.seq + 1n));
  return available === undefined || reserved === undefined ? undefined : available + reserved;
}

/** Returns the description of each version's transfer. */
async function describeTransfers(
  source: Source,
  { transfers, found }: Batches,
  context: Context,
): Promise<Description[]> {
  const shown = [...(found?.values() ?? [])].filter((e) => e.record.contentType === RECORD_TYPE);
  const byKey = new Map(shown.map((entry) => [entry.record.key, entry]));
  const candidates = transfers.map((transfer) => {
    const key = transfer && isBareCapture(transfer.record) ? findHoldKey(transfer) : undefined;
    return key === undefined ? undefined : byKey.get(key);
  });
  const reservations = await readRecords(candidates, toValueReader(source, context));

  return transfers.map((transfer, i) => {
    if (!transfer) return { dataUnavailable: false };
    if (!isBareCapture(transfer.record)) return findDescription(transfer, found);
    const reservation = reservations[i];
    const isOwn = reservation && isReservationOf(reservation, transfer);
    return isOwn ? findDescription(reservation, found) : UNAVAILABLE;
  });
}

/** Reports whether a record is a capture that has neither data nor a subject. */
function isBareCapture({ hold, data, hasSubject }: TransferRecord): boolean {
  return hold?.action === "capture" && data === undefined && !hasSubject;
}

/** Reports whether a record with the key of a capture's hold has reserved that capture's money. */
function isReservationOf({ entry, record }: FoundRecord, capture: FoundRecord): boolean {
  const isApplied = record.hold?.action === "reserve" && !record.reason;
  return (
    isApplied && entry.seq < capture.entry.seq && record.adds[0].key === capture.record.adds[1].key
  );
}

function toLine({ oldest, before, after, transfer, description }: Run): PostedLine {
  const { seq, time, principal } = oldest.record;
  const amount = before === undefined || after === undefined ? undefined : after - before;
  const hold = transfer?.record.hold?.action === "capture" ? findHoldKey(transfer) : undefined;
  const line = serializable({
    seq,
    time: formatNanos(time),
    writer: toText(principal),
    amount,
    balance: after,
    transfer: transfer && toText(transfer.entry.key),
    hold: hold && toText(hold),
    accounts: transfer && amount ? listOtherSide(transfer.record, amount) : [],
  });
  // The data is added last, because it can be too deep for `serializable`.
  return Object.assign(line, description);
}

/** Returns the accounts whose posted balances a record changes with the opposite sign of `amount`. */
function listOtherSide({ adds }: TransferRecord, amount: bigint): string[] {
  const sums = new Map<string, bigint>();
  for (const add of adds) {
    const account = add.key.endsWith(HELD_SUFFIX) ? add.key.slice(0, -HELD_SUFFIX.length) : add.key;
    sums.set(account, (sums.get(account) ?? 0n) + add.amount);
  }
  return [...sums].filter(([, sum]) => sum * amount < 0n).map(([account]) => account);
}
