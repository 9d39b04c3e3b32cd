// Proves which versions a key has.

import type { ByteString, Bytes } from "../base/bytes.js";
import { rangeOfKey } from "../base/keyrange.js";
import { positionOf } from "../entry.js";
import { ForbiddenError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { isDotSegment, keyPath, selectorQuery, withQuery } from "../http/url.js";
import type { Listing } from "../reader.js";
import type { SubjectClaim } from "../verify/envelope.js";
import { verifyLatest } from "../verify/latest.js";
import { type HistoryPage, verifyHistory } from "../verify/range.js";
import { type LedgerRecord, type Selector, isSelected, isVersionOf } from "../verify/record.js";
import type { StateRequest } from "../verify/stateproof/codec.js";
import type { State } from "../verify/stateproof/state.js";
import { LIMITED } from "./access.js";
import { proveSize } from "./changes.js";
import type { Prover } from "./prover.js";
import { MAX_PAGE_BYTES } from "./records.js";

/** The most keys in a request for a state proof, and the most bytes that they have together. */
const MAX_KEYS = 1000;
const MAX_KEYS_BYTES = 1 << 20;

/** The version that a selector is proven to select, if any, and its value if the proof had it. */
export interface Selection {
  record?: LedgerRecord;
  value?: Bytes;
  subject?: SubjectClaim;
}

/** Proven records, and the state that may have their values. */
export interface Page {
  records: LedgerRecord[];
  state?: State;
}

/** Returns the most entries that a selector admits by its seq. */
export function atMostOf({ seq }: Selector): bigint | undefined {
  return seq === undefined ? undefined : seq + 1n;
}

/** Proves the newest version of each key in one state, or returns undefined without state proofs. */
export async function selectAll(
  prover: Prover,
  keys: readonly ByteString[],
  request: Pick<StateRequest, "values" | "wholeLedger" | "asOf">,
  context: Context,
): Promise<{ selections: Selection[]; size: bigint; position?: string } | undefined> {
  let { asOf } = request;
  const checks = keys.map((key) => prover.own.expect(key, { seq: asOf && asOf - 1n }));
  const selections: Selection[] = [];
  for (;;) {
    let bytes = 0;
    const page = keys
      .slice(selections.length, selections.length + MAX_KEYS)
      .filter((key) => (bytes += key.length) <= MAX_KEYS_BYTES);
    const wholeLedger = request.wholeLedger || (!asOf && page.length < keys.length);
    const state = await prover.states.prove({ ...request, wholeLedger, asOf, keys: page }, context);
    if (!state) return undefined;
    const { size, position } = state.proof;
    for (const key of size > 0n ? page : keys) {
      const record = state.findNewest(key);
      checks[selections.length](record);
      selections.push(record ? await state.withValue(record) : {});
    }
    if (selections.length === keys.length) {
      // The record of an extract follows its state, and so identifies the same history.
      const { extract, entry } = state.parts.at(0) ?? {};
      if (extract && entry)
        return { selections, size, position: positionOf(entry.seq, entry.leaf) };
      const isOfState = position.startsWith(`${size - 1n}-`);
      return { selections, size, position: isOfState ? position : undefined };
    }
    asOf = size;
  }
}

/** Proves the newest version that a selector admits, which may be a delete. */
export async function select(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  withValue: boolean,
  context: Context,
): Promise<Selection | typeof LIMITED> {
  if (selector.seq === -1n) return {};
  return prover.access.unlessLimited(
    key,
    async () => {
      if (selector.time === undefined) {
        const request = { values: withValue, asOf: atMostOf(selector) };
        const found = await selectAll(prover, [key], request, context);
        if (found) return found.selections[0];
      }
      if (selector.seq === undefined && selector.time === undefined && !isDotSegment(key)) {
        return proveLatest(prover, key, withValue, context);
      }
      const listing = { pageSize: 1, keysOnly: true };
      for await (const { records } of proveOtherwise(prover, key, selector, listing, context))
        return { record: records[0] };
      return {};
    },
    context,
  );
}

/** Proves the newest version of each key among the first `size` entries, without values. */
export async function selectEach(
  prover: Prover,
  keys: readonly ByteString[],
  size: bigint,
  context: Context,
): Promise<Selection[] | typeof LIMITED> {
  const found =
    size > 0n &&
    keys.length > 1 &&
    (await selectAll(prover, keys, { values: false, asOf: size }, context));
  if (found) return found.selections;
  const selections: Selection[] = [];
  for (const key of keys) {
    const selection = await select(prover, key, { seq: size - 1n }, false, context);
    if (selection === LIMITED) return LIMITED;
    selections.push(selection);
  }
  return selections;
}

/** Yields the versions that a selector admits, newest first and without gaps, in nonempty pages. */
export async function* proveVersions(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  listing: Listing,
  context: Context,
): AsyncGenerator<Page, void> {
  const { pageSize: limit, keysOnly } = listing;
  while (selector.time === undefined) {
    const checkNotLost = prover.own.expect(key, selector);
    const request = { values: !keysOnly, asOf: atMostOf(selector), histories: [{ key, limit }] };
    const state = await prover.states.prove(request, context);
    if (!state) break;
    const { records, isAll } = state.findVersions(key);
    checkNotLost(records.at(0));
    if (records.length > 0) yield { records, state };
    const oldest = records.at(-1)?.seq;
    if (isAll || !oldest) return;
    selector = { seq: oldest - 1n };
  }
  yield* proveOtherwise(prover, key, selector, listing, context);
}

/** Is like `proveVersions` for a time, which no state proof selects, or without state proofs. */
async function* proveOtherwise(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  listing: Listing,
  context: Context,
): AsyncGenerator<Page, void> {
  let hasBegun = false;
  try {
    for await (const records of proveJsonVersions(
      prover,
      key,
      selector,
      listing.pageSize,
      context,
    )) {
      hasBegun = true;
      yield { records };
    }
  } catch (error) {
    if (hasBegun || selector.time === undefined || !(error instanceof ForbiddenError)) throw error;
    const size = await proveSize(prover, selector, context);
    if (size > 0n) yield* proveVersions(prover, key, { seq: size - 1n }, listing, context);
  }
}

/** Is like `proveVersions` with the JSON proofs. */
async function* proveJsonVersions(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  limit: number,
  context: Context,
): AsyncGenerator<LedgerRecord[], void> {
  const fetchPage = async (wanted: Selector, atLeast?: bigint): Promise<HistoryPage> => {
    // The default form of a range proof of one key is also a history proof.
    const path = isDotSegment(key)
      ? withQuery("/v1/proof/range", { ...rangeOfKey(key), as_of_seq: wanted.seq, as_of: atLeast })
      : withQuery(keyPath("/v1/proof/history/", key), {
          ...selectorQuery(wanted),
          limit,
          as_of: atLeast,
        });
    const page = verifyHistory(
      await prover.transport.get(path, context, MAX_PAGE_BYTES),
      key,
      wanted,
    );
    await prover.trust.accept(page.checkpoint, context);
    return page;
  };
  const checkNotLost = prover.own.expect(key, selector);
  const { proof, later, size } = await prover.proveCurrent(
    (atLeast) => fetchPage(selector, atLeast),
    atMostOf(selector),
    context,
  );
  let records = [...later.filter((record) => isVersionOf(record, key)).reverse(), ...proof.records];
  let rest = proof.from < size ? proof.from : size;
  for (let isFirst = true; ;) {
    records = records.filter((record) => isSelected(record, selector));
    if (isFirst && (records.length > 0 || rest === 0n)) {
      checkNotLost(records.at(0));
      isFirst = false;
    }
    if (records.length > 0) yield records;
    if (rest === 0n) return;
    const page = await fetchPage({ seq: rest - 1n }, rest);
    check(
      page.asOf >= rest && page.from < rest,
      "a history proof does not continue the previous one",
    );
    [records, rest] = [page.records, page.from];
  }
}

async function proveLatest(
  prover: Prover,
  key: ByteString,
  withValue: boolean,
  context: Context,
): Promise<Selection> {
  const checkNotLost = prover.own.expect(key, {});
  const fetch = async (atLeast?: bigint) => {
    const since = prover.trust.size;
    const query = { as_of: atLeast, since: since || undefined, tail: true, value: withValue };
    const path = withQuery(keyPath("/v1/proof/latest/", key), query);
    const latest = verifyLatest(
      await prover.transport.get(path, context, MAX_PAGE_BYTES),
      key,
      atLeast ?? 0n,
    );
    await prover.trust.accept(
      latest.checkpoint,
      context,
      latest.consistency && { since, proof: latest.consistency },
    );
    prover.rememberTime(latest.last);
    return latest;
  };
  const { proof, later } = await prover.proveCurrent(fetch, undefined, context);
  const newer = later.findLast((record) => isVersionOf(record, key));
  checkNotLost(newer ?? proof.record);
  return newer ? { record: newer } : proof;
}
