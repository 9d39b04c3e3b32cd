// Verified lists. The records come from proofs. The server's lists supply only missing values.

import { type ByteString, toText } from "../base/bytes.js";
import { type KeyRange, isEmpty, rangeOfKey } from "../base/keyrange.js";
import type { Listed } from "../entry.js";
import { UnprovableError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { withQuery } from "../http/url.js";
import type { Listing } from "../reader.js";
import { envelopeOf, plainTypeOf, verifySubjectId } from "../verify/envelope.js";
import { type RangeClaim, keepNewest, verifyRange } from "../verify/range.js";
import {
  type LedgerRecord,
  type Selector,
  isSystemRecord,
  isSelected,
  isVersionIn,
  verifyPlaintext,
} from "../verify/record.js";
import { LIMITED, unprovableAbsence } from "./access.js";
import { proveSize } from "./changes.js";
import type { Prover } from "./prover.js";
import { MAX_PAGE_BYTES } from "./records.js";
import { type Page, atMostOf, proveVersions } from "./versions.js";

/** Limits the values that a reversed range holds while it waits for their proof. */
const MAX_HELD_BYTES = 16 << 20;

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

export async function* proveHistory(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  const pages = proveVersions(prover, key, selector, listing, context);
  let page = await prover.access.unlessLimited(key, () => pages.next(), context);
  if (page === LIMITED) return yield* includedVersions(prover, key, selector, listing, context);
  for (; !page.done; page = await pages.next()) {
    if (page.value.records.some(isSystemRecord)) return;
    const list = ({ seq }: LedgerRecord, part: Listing) =>
      prover.plain.history(key, { seq }, part, context);
    yield* withValues(prover, page.value, list, listing.keysOnly, context);
  }
}

export async function* proveRange(
  prover: Prover,
  range: KeyRange,
  selector: Selector,
  reverse: boolean,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  if (isEmpty(range)) return;
  const { pageSize: limit, keysOnly } = listing;
  const complete = (page: Page, size: bigint) => {
    const list = ({ key }: LedgerRecord, part: Listing) => {
      const rest = reverse ? { ...range, end: rangeOfKey(key).end } : { ...range, start: key };
      return prover.plain.range(rest, { seq: size - 1n }, reverse, part, context);
    };
    return withValues(prover, page, list, keysOnly, context);
  };
  let atMost = atMostOf(selector);
  if (selector.time !== undefined) atMost = await proveSize(prover, selector, context);
  while (atMost !== 0n) {
    const wanted = { ...range, reverse, limit };
    const request = { values: !keysOnly, asOf: atMost, ranges: [wanted] };
    const state = await prover.states.prove(request, context);
    if (!state) break;
    const own = await prover.access.ownScope(state.scope, range, context);
    const { records, rest } = state.findRange(wanted, own);
    const live = records.filter((record) => record.op === "put");
    yield* complete({ records: reverse ? live.reverse() : live, state }, state.size);
    if (!rest) return;
    [range, atMost] = [rest, state.size];
  }
  if (atMost === 0n) return;
  if (reverse) {
    const size = await proveSize(prover, { seq: atMost && atMost - 1n }, context);
    if (size > 0n) yield* proveBackward(prover, range, size, listing, context);
    return;
  }
  for await (const { live, size } of proveLive(prover, range, atMost, limit, context))
    yield* complete({ records: live }, size);
}

/** Yields the live keys of a range in pages, all as of the first `size` entries. */
async function* proveLive(
  prover: Prover,
  range: KeyRange,
  atMost: bigint | undefined,
  limit: number,
  context: Context,
): AsyncGenerator<{ live: LedgerRecord[]; size: bigint }> {
  if (isEmpty(range)) return;
  const query = { ...range, limit, compact: true, as_of_seq: atMost && atMost - 1n };
  const fetch = async (claim: RangeClaim, atLeast?: bigint, cursor?: string) => {
    const path = withQuery("/v1/proof/range", { ...query, as_of: atLeast, cursor });
    const page = verifyRange(await prover.transport.get(path, context, MAX_PAGE_BYTES), claim);
    await prover.trust.accept(page.checkpoint, context);
    return page;
  };
  const { proof, later, size } = await prover.proveCurrent(
    (atLeast) => fetch({ ...range, atMost }, atLeast),
    atMost,
    context,
  );
  for (let page = proof; ;) {
    const versions = [...page.records, ...later.filter((record) => isVersionIn(record, page))];
    yield { live: keepNewest(versions).filter((record) => record.op === "put"), size };
    if (!page.next) return;
    page = await fetch({ start: page.end, end: range.end, asOf: page.asOf }, undefined, page.next);
  }
}

/** JSON range proofs only run forward, so each page of a reversed list is proven after it is read. */
async function* proveBackward(
  prover: Prover,
  range: KeyRange,
  size: bigint,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  const verifyPage = async (page: Listed[], part: KeyRange) => {
    const proven: Listed[] = [];
    for await (const { live } of proveLive(prover, part, size, listing.pageSize, context)) {
      for (const record of live) {
        const listed = page.pop();
        check(listed, "the list omits a key");
        proven.push(await verifyListed(prover, listed, record, listing.keysOnly, context));
      }
    }
    check(page.length === 0, "the list has a key that is proven to have no value");
    return proven.reverse();
  };
  const page: Listed[] = [];
  let [held, end] = [0, range.end];
  for await (const listed of prover.plain.range(
    range,
    { seq: size - 1n },
    true,
    listing,
    context,
  )) {
    held += listed.value?.length ?? 0;
    if (page.push(listed) < listing.pageSize && held < MAX_HELD_BYTES) continue;
    yield* await verifyPage(page, { start: listed.record.key, end });
    [held, end] = [0, listed.record.key];
  }
  yield* await verifyPage(page, { start: range.start, end });
}

/** Yields the versions that the server lists, and proves only that each is in the ledger. */
async function* includedVersions(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  let isFirst = true;
  const checkNotLost = prover.own.expect(key, selector);
  for await (const listed of prover.plain.history(key, selector, listing, context)) {
    const record = await prover.proveIncluded(key, listed.record.seq, context);
    check(isSelected(record, selector), "a listed version is newer than requested");
    if (isFirst) {
      checkNotLost(record);
      await prover.checkAge(undefined, context);
    }
    isFirst = false;
    yield {
      ...(await verifyListed(prover, listed, record, listing.keysOnly, context)),
      proven: "inclusion",
    };
  }
  if (isFirst) throw unprovableAbsence();
}

/**
 * Yields proven records with their values. Those that the proof lacks come from `list`, which must
 * have the same entries from the given one on.
 */
async function* withValues(
  prover: Prover,
  { records, state }: Page,
  list: (first: LedgerRecord, listing: Listing) => AsyncIterable<Listed>,
  keysOnly: boolean,
  context: Context,
): AsyncGenerator<Listed> {
  // Only the list says which of the encrypted values are erased.
  const needsList = (record: LedgerRecord) =>
    keysOnly ? envelopeOf(record) : !state || (record.op === "put" && !state.hasValue(record));
  const end = records.findLastIndex(needsList) + 1;
  for (let i = 0; i < records.length;) {
    if (!needsList(records[i])) {
      const record = records[i++];
      yield state && !keysOnly ? await state.withValue(record) : { record };
      continue;
    }
    const listing = { pageSize: Math.min(end - i, 10_000), keysOnly };
    for await (const listed of list(records[i], listing)) {
      yield await verifyListed(prover, listed, records[i], keysOnly, context);
      if (++i === end) break;
    }
    check(i === end, "the list omits an entry");
  }
}
