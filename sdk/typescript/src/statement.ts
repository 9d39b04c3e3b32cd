// Account statements, as defined in docs/reference/format/answer.md.

import { balanceOf } from "./balance.js";
import { type ByteString, toText } from "./base/bytes.js";
import { compare } from "./base/keyrange.js";
import { serializable } from "./base/serialize.js";
import { toPeriod } from "./base/time.js";
import { type Batch, Entry, type Listed } from "./entry.js";
import { check, checkArgument, hasCode } from "./errors.js";
import type { Context, Transport } from "./http/transport.js";
import { type FilterOptions, type Seq, toSeq } from "./options.js";
import { requestAnswer } from "./proven/answers.js";
import { type Query, timeParameter, withQuery } from "./http/url.js";
import { GUARANTEES } from "./proven/choice.js";
import { failProof } from "./proven/failure.js";
import type { Using } from "./proven/prover.js";
import { requireReached } from "./proven/reached.js";
import { PlainReader, type Reader } from "./reader.js";
import {
  type FoundTransfer,
  type Line,
  type LineTransfer,
  type ReadValues,
  type Shown,
  describeTransfer,
  findTransfers,
} from "./transfer/lines.js";
import { envelopeOf } from "./verify/envelope.js";
import { verifyStatus } from "./verify/erasure.js";
import { isExpiry } from "./verify/expiry.js";
import { isSystemRecord } from "./verify/record.js";
import { encodeAnswerRequest } from "./verify/stateproof/answer.js";
import { verifyShown } from "./verify/stateproof/view.js";

/** A page of lines needs at most 10,000 other entries, which is one request. */
export const PAGE_LINES = 100;
const MAX_BATCH = 100;

export interface StatementOptions extends Omit<FilterOptions, "filter" | "op" | "keysOnly"> {
  /** Selects the lines with a smaller seq. Pass the last line's `seq` to continue. */
  before?: Seq;
}

/** One change of a balance. An absent or deleted key counts as 0. */
export interface StatementLine extends LineTransfer {
  seq: bigint;
  time: string;
  /** The difference from the preceding balance. Undefined if either value is not an integer. */
  amount?: bigint;
  /** Undefined if the value is not an integer. */
  balance?: bigint;
  /** The version of the account. */
  entry: Entry;
  /** The other entries of `entry.batch` that the caller may read, with their values. */
  others: Entry[];
  /**
   * Whether `others` is empty because the batch has more than 100 entries or the server is an
   * archive reader, or one of them lacks a value that is not erased, such as one of 32 KiB or more.
   * `entries` lists the whole batch.
   */
  incomplete: boolean;
}

export interface Source {
  transport: Transport;
  reader: Reader;
  prover?: Using<"transport" | "trust" | "known" | "access" | "answers">;
}

/** A version of the account, with the preceding one if there is any. */
export type Change = [Listed, Listed | undefined];

/** What the batches of a page show. */
export interface Batches {
  lines: Line[];
  transfers: (FoundTransfer | undefined)[];
  /** All entries that the server has shown. It is undefined if the server has shown none. */
  found?: ReadonlyMap<bigint, Shown>;
}

export async function* readStatement(
  source: Source,
  key: ByteString,
  options: StatementOptions,
  context: Context,
): AsyncGenerator<StatementLine, void> {
  for await (const page of readPages(source, key, options, context))
    yield* toLines(page, await readBatches(source, page, context));
}

export function toLimit({ limit = Infinity }: StatementOptions): number {
  checkArgument(limit >= 0 && limit === Math.floor(limit), "limit must be an integer of 0 or more");
  return limit;
}

/**
 * Yields the changes of a key, newest first, in pages that are not empty. One request reads up to
 * `readAhead` versions.
 */
export async function* readPages(
  source: Source,
  key: ByteString,
  options: StatementOptions,
  context: Context,
  readAhead = 1000,
): AsyncGenerator<Change[], void> {
  const limit = toLimit(options);
  const before = toSeq(options.before);
  const [from, to] = toPeriod(options);
  if (limit === 0 || before === 0n) return;
  if (source.prover && before) await requireReached(source.prover, before - 1n, context);
  const selector = before ? { seq: before - 1n } : { time: to === undefined ? to : to - 1n };
  // A history is read as of a seq or a time. With both, the time is a filter.
  const period = before ? { toTime: to, query: { to_time: timeParameter(to) } } : {};
  const listing = { pageSize: Math.min(limit + 1, readAhead), keysOnly: false, ...period };
  const page: Change[] = [];
  let newer: Listed | undefined;
  let count = 0;
  for await (const listed of source.reader.history(key, selector, listing, context)) {
    const { time } = listed.record;
    if (to !== undefined && time >= to) continue;
    if (newer) page.push([newer, listed]);
    if (page.length === PAGE_LINES) yield page.splice(0);
    newer = count++ === limit || time < (from ?? time) ? undefined : listed;
    if (!newer) break;
  }
  if (newer) page.push([newer, undefined]);
  if (page.length > 0) yield page;
}

/** Returns the balance of a version, or undefined if it is no integer. An absent key counts as 0. */
export function toBalance(listed: Listed | undefined): bigint | undefined {
  const balance = listed?.record.op === "put" ? balanceOf(listed.value ?? "") : 0n;
  return typeof balance === "bigint" ? balance : undefined;
}

/** Returns the seqs of the other entries of a batch. Of one that is too large, only the first counts. */
export function otherSeqs(own: bigint, batch: Batch | undefined): bigint[] {
  if (!batch) return [];
  const length = batch.count > MAX_BATCH ? 1 : batch.count;
  const seqs = Array.from({ length }, (_, i) => batch.firstSeq + BigInt(i));
  return seqs.filter((seq) => seq !== own);
}

/** Reads the other entries of a page's batches. `query` has further parameters of that request. */
export async function readBatches(
  source: Source,
  page: Change[],
  context: Context,
  query: Query = {},
): Promise<Batches> {
  const seqs = [...new Set(page.flatMap(([own]) => otherSeqs(own.record.seq, own.batch)))].sort(
    compare,
  );
  const found = seqs.length > 0 ? await fetchIncluded(source, seqs, query, context) : undefined;
  const seesAll = found && source.prover && !source.prover.access.scope.hasPrefixes;
  const lines = page.map(([own, older]): Line => {
    const { record, batch } = own;
    const wanted = otherSeqs(record.seq, batch);
    const shown = wanted.flatMap((seq) => found?.get(seq) ?? []);
    check(!seesAll || shown.length === wanted.length, "a batch lacks an entry");
    check(
      shown.every(({ record: r }) => r.time === record.time && r.principal === record.principal),
      "an entry cannot be in the batch of its line",
    );
    const [balance, preceding] = [toBalance(own), toBalance(older)];
    const amount =
      balance === undefined || preceding === undefined ? undefined : balance - preceding;
    return { seq: record.seq, key: record.key, amount, shown };
  });
  return { lines, transfers: await findTransfers(lines, toValueReader(source, context)), found };
}

export function toValueReader({ transport }: Source, context: Context): ReadValues {
  const plain = new PlainReader(transport);
  return async (keys, seq) => (await plain.fetchMany(keys, { seq }, context)).listed;
}

function toLines(page: Change[], { lines, transfers, found }: Batches): StatementLine[] {
  return page.map(([own], i) => {
    const [{ batch }, { amount, shown }] = [own, lines[i]];
    const entry = new Entry(own);
    const others = batch && batch.count <= MAX_BATCH ? shown : [];
    return serializable({
      seq: entry.seq,
      time: entry.time,
      amount,
      balance: toBalance(own),
      entry,
      ...(transfers[i] && describeTransfer(transfers[i])),
      others: others.map((other) => new Entry({ ...other, batch })),
      incomplete:
        (batch?.count ?? 0) > (found ? MAX_BATCH : 1) ||
        others.some((e) => e.record.op === "put" && !e.value && !e.subject?.erased),
    });
  });
}

/** Returns the entries that the server shows, or undefined if it has no such proofs. */
async function fetchIncluded(
  { transport, prover }: Source,
  seqs: bigint[],
  query: Query,
  context: Context,
) {
  const parameters = withQuery("", { values: true, ...query });
  const fetchUnverified = async () => {
    const body = encodeAnswerRequest(0n, [], seqs, "");
    const reply = await requestAnswer(transport, body, context, parameters);
    return verifyShown(reply.proof, new Map());
  };
  const shown = await (
    prover?.answers.include(seqs, context, parameters).catch(failProof) ?? fetchUnverified()
  ).catch((error: unknown) => {
    if (!hasCode(error, "proof_unavailable")) throw error;
  });
  if (!shown) return undefined;
  const records = [...shown.proven.values()];
  const erasedThrough = new Map<string, number>();
  for (const record of records.filter(isSystemRecord)) {
    const { value } = await shown.state.withValue(record);
    const status = value && verifyStatus(record, toText(value));
    if (status) erasedThrough.set(status.subjectId, status.erasedThrough);
  }
  const found = new Map<bigint, Shown>();
  for (const record of records) {
    const [listed, envelope] = [await shown.state.withValue(record), envelopeOf(record)];
    const through = erasedThrough.get(envelope?.subjectId ?? "") ?? 0;
    if (envelope && envelope.generation <= through)
      listed.subject ??= { id: envelope.subjectId, erased: true, expired: isExpiry(through) };
    const checkpoint = prover?.trust.pin;
    found.set(record.seq, { ...listed, record, ...(prover && GUARANTEES.inclusion), checkpoint });
  }
  return found;
}
