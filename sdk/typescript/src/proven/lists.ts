// Verified lists. The records come from proofs. The server's lists supply only missing values.

import { type ByteString, toText } from "../base/bytes.js";
import { isEmpty, rangeOfKey } from "../base/keyrange.js";
import type { Listed } from "../entry.js";
import { UnprovableError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { withQuery } from "../http/url.js";
import { envelopeOf, plainTypeOf, verifySubjectId } from "../verify/envelope.js";
import { type RangeClaim, keepNewest, verifyRange } from "../verify/range.js";
import {
  type LedgerRecord,
  isSystemRecord,
  isClientRecord,
  isVersionIn,
  verifyPlaintext,
} from "../verify/record.js";
import type { Question } from "../verify/stateproof/answer.js";
import type { State } from "../verify/stateproof/state.js";
import { proveSize } from "./changes.js";
import type { Prover } from "./prover.js";
import { MAX_PAGE_BYTES } from "./records.js";
import { proveJsonVersions } from "./versions.js";

export type ListQuestion = Question & { kind: "range" | "history" | "changes" };
type RangeQuestion = Question & { kind: "range" };

/** Proven records of the first `size` entries, and the state that may have their values. */
interface Page {
  records: LedgerRecord[];
  size: bigint;
  state?: State;
}

type Pages = AsyncGenerator<Page>;

/** Compares a listed entry with its proven record, and returns the two combined. */
export async function verifyListed(
  prover: Prover,
  listed: Listed,
  record: LedgerRecord,
  keysOnly: boolean,
  context: Context,
): Promise<Listed> {
  const { record: claimed, value, subject, missing, batch } = listed;
  const fields = ["seq", "time", "op", "key", "size", "principal", "leaf"] as const;
  // JSON replaces invalid UTF-8 in a content type.
  const isSame =
    fields.every((name) => claimed[name] === record[name]) &&
    toText(claimed.contentType) === toText(plainTypeOf(record));
  check(isSame, "a listed entry differs from its proven record");
  if (subject?.erased) {
    return { record, batch, subject: await prover.erasures.prove(record, subject.id, context) };
  }
  const envelope = verifySubjectId(record, subject);
  if (missing) return { record, batch, subject, missing };
  if (value) await verifyPlaintext(record, value, subject);
  else if (!keysOnly && (record.size > 0n || envelope)) {
    throw new UnprovableError(
      `entry ${record.seq} came without its value; set keysOnly if the access key may not read values`,
    );
  }
  return keysOnly
    ? { record, batch }
    : { record, batch, value: value ?? new Uint8Array(), subject };
}

/** Yields the results of a question, from signed answers or else from full proofs. */
export async function* proveList(
  prover: Prover,
  q: ListQuestion,
  signed: boolean,
  context: Context,
): AsyncGenerator<Listed> {
  if (q.kind === "range" && isEmpty(q)) return;
  for await (const page of provePages(prover, { ...q }, signed, context)) {
    if (page.records.some(isSystemRecord)) return;
    if (q.kind === "range") context.trail?.beginProvenPage(page.size);
    for await (const listed of withValues(prover, q, page, context)) yield { ...listed, signed };
  }
}

/** Yields all pages from the state of the first one. It advances `q` after each. */
async function* provePages(
  prover: Prover,
  q: ListQuestion,
  signed: boolean,
  context: Context,
): Pages {
  if (!signed && q.kind === "range" && q.time !== undefined)
    [q.asOf, q.time] = [await proveSize(prover, q, context), undefined];
  while (q.asOf !== 0n) {
    const at = { seq: q.asOf && q.asOf - 1n, time: q.time };
    const checkNotLost = q.kind === "history" ? prover.own.expect(q.key, at) : undefined;
    const page = await (signed ? prover.answers.ask(q, context) : provePage(prover, q, context));
    if (!page) {
      if (q.kind === "history") yield* proveJsonVersions(prover, q.key, at, q.limit, context);
      if (q.kind === "range") yield* (q.reverse ? proveBackward : proveForward)(prover, q, context);
      return;
    }
    const { records, state, hasMore } = page;
    checkNotLost?.(records.at(0));
    yield { records, state, size: state.size };
    if (!hasMore) return;
    [q.asOf, q.time] = [state.size, undefined];
    const last = records[records.length - 1];
    if (q.kind === "history") q.asOf = last.seq;
    else if (q.kind === "changes") q.from = last.seq + 1n;
    else if ("rest" in page) Object.assign(q, page.rest);
    else if (q.reverse) q.end = last.key;
    else if (!(q.start = rangeOfKey(last.key).end)) return;
    if (q.kind === "range" && isEmpty(q)) return;
  }
}

/** Returns a page from a state proof, or undefined if there is none for the question. */
async function provePage(prover: Prover, q: ListQuestion, context: Context) {
  if (q.kind === "changes" || q.time !== undefined) return undefined;
  const items = q.kind === "range" ? { ranges: [q] } : { histories: [q] };
  const state = await prover.states.prove({ values: !!q.values, asOf: q.asOf, ...items }, context);
  if (!state) return undefined;
  if (q.kind === "history") {
    const { records, isAll } = state.findVersions(q.key);
    return { state, records, hasMore: !isAll };
  }
  const { records, rest } = state.findRange(q);
  const live = records.filter((record) => record.op === "put");
  return { state, records: q.reverse ? live.reverse() : live, hasMore: !!rest, rest };
}

/** Yields the live keys of a range from JSON proofs. */
async function* proveForward(prover: Prover, q: RangeQuestion, context: Context): Pages {
  const { start, end, limit, asOf: atMost } = q;
  const query = { start, end, limit, compact: true, as_of_seq: atMost && atMost - 1n };
  const fetch = async (claim: RangeClaim, atLeast?: bigint, cursor?: string) => {
    const path = withQuery("/v1/proof/range", { ...query, as_of: atLeast, cursor });
    const read = async () =>
      verifyRange(await prover.transport.get(path, context, MAX_PAGE_BYTES), claim);
    return prover.trust.fetchAccepted(read, context);
  };
  const fetchFirst = (atLeast?: bigint) => fetch({ start, end, atMost }, atLeast);
  const { proof, later, size } = await prover.proveCurrent(fetchFirst, atMost, context);
  for (let page = proof; ;) {
    const versions = [...page.records, ...later.filter((record) => isVersionIn(record, page))];
    yield { records: keepNewest(versions).filter((record) => record.op === "put"), size };
    if (!page.next) return;
    page = await fetch({ start: page.end, end, asOf: page.asOf }, undefined, page.next);
  }
}

/** JSON range proofs only run forward, so an unverified list supplies the start of each page. */
async function* proveBackward(prover: Prover, q: RangeQuestion, context: Context): Pages {
  const size = await proveSize(prover, { seq: q.asOf && q.asOf - 1n }, context);
  if (size === 0n) return;
  let [count, end] = [0, q.end];
  const proveFrom = async (start: ByteString) => {
    const [part, pages] = [{ ...q, start, end, asOf: size }, [] as Page[]];
    if (!isEmpty(part))
      for await (const page of proveForward(prover, part, context)) pages.push(page);
    end = start;
    return { records: pages.flatMap((page) => page.records).reverse(), size };
  };
  const listing = { pageSize: q.limit, keysOnly: true };
  for await (const { record } of prover.plain.range(q, { seq: size - 1n }, true, listing, context))
    if (++count % q.limit === 0) yield await proveFrom(record.key);
  yield await proveFrom(q.start);
}

/** Yields proven records with their values. Those that the proof lacks come from a list. */
async function* withValues(prover: Prover, q: ListQuestion, page: Page, context: Context) {
  const [{ records, state, size }, { plain }, keysOnly] = [page, prover, !q.values];
  const list = ({ key, seq }: LedgerRecord, count: number) => {
    const part = { pageSize: Math.min(count, 10_000), keysOnly };
    if (q.kind === "history") return plain.history(key, { seq }, part, context);
    // A list of changes covers a prefix, with which its range starts.
    if (q.kind === "changes") return plain.entries({ prefix: q.start, from: seq }, part, context);
    const rest = q.reverse ? { ...q, end: rangeOfKey(key).end } : { ...q, start: key };
    return plain.range(rest, { seq: size - 1n }, !!q.reverse, part, context);
  };
  // Only the list says which of the encrypted values are erased.
  const needsList = (record: LedgerRecord) =>
    keysOnly ? envelopeOf(record) : !state || (record.op === "put" && !state.hasValue(record));
  const end = records.findLastIndex(needsList) + 1;
  for (let i = 0; i < records.length;) {
    if (!needsList(records[i])) {
      const record = records[i++];
      yield state ? await state.withValue(record) : { record };
      continue;
    }
    for await (const listed of list(records[i], end - i)) {
      if (!isClientRecord(listed.record)) continue;
      yield await verifyListed(prover, listed, records[i], keysOnly, context);
      if (++i === end) break;
    }
    check(i === end, "the list omits an entry");
  }
}
