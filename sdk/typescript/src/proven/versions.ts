// Proves which versions a key has.

import { mapConcurrently } from "../base/async.js";
import type { ByteString, Bytes } from "../base/bytes.js";
import { rangeOfKey } from "../base/keyrange.js";
import { check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { isDotSegment, keyPath, selectorQuery, withQuery } from "../http/url.js";
import type { SubjectClaim } from "../verify/envelope.js";
import { verifyLatest } from "../verify/latest.js";
import { type HistoryPage, verifyHistory } from "../verify/range.js";
import { type LedgerRecord, type Selector, isSelected, isVersionOf } from "../verify/record.js";
import type { StateRequest } from "../verify/stateproof/codec.js";
import type { Answer } from "./answers.js";
import { proveSize } from "./changes.js";
import { type Prover, failProof } from "./prover.js";
import { MAX_PAGE_BYTES } from "./records.js";
import { repeatIfRetired } from "./retired.js";

/** The most keys in a request for a proof, and the most bytes that they have together. */
const MAX_KEYS = 1000;
const MAX_KEYS_BYTES = 1 << 20;
export const MAX_CONCURRENT_PROOFS = 8;

/** The version that a selector is proven to select, if any, and its value if the proof had it. */
export interface Selection {
  record?: LedgerRecord;
  value?: Bytes;
  subject?: SubjectClaim;
  signed?: boolean;
}

type Wanted = Selector & Pick<StateRequest, "values" | "wholeLedger">;

interface Selections {
  selections: Selection[];
  size: bigint;
  position?: string;
}

/** Returns the most entries that a selector admits by its seq. */
export function atMostOf({ seq }: Selector): bigint | undefined {
  return seq === undefined ? undefined : seq + 1n;
}

/** Proves the newest version of each key in one state. */
export function selectAll(prover: Prover, keys: ByteString[], wanted: Wanted, context: Context) {
  const prove = async (): Promise<Selections> => {
    const findSize = () => proveSize(prover, wanted, context);
    const known = wanted.time === undefined ? undefined : await findSize();
    const at = known === undefined ? wanted : { values: wanted.values, seq: known - 1n };
    const found = await selectPages(prover, keys, at, false, context);
    if (found) return found;
    const size = known ?? (await findSize());
    const one = (key: ByteString) => selectFromJson(prover, key, { seq: size - 1n }, context);
    return { size, selections: await mapConcurrently(keys, MAX_CONCURRENT_PROOFS, one) };
  };
  const ask = async () => (await selectPages(prover, keys, wanted, true, context)) ?? prove();
  return prover.access.choose(ask, () => prove().catch(failProof), context);
}

/** Proves the newest version that a selector admits, which may be a delete. */
export function select(prover: Prover, key: ByteString, wanted: Wanted, context: Context) {
  const prove = async (signed: boolean): Promise<Selection> => {
    const hasPages = signed || wanted.time === undefined;
    const found = hasPages && (await selectPages(prover, [key], wanted, signed, context));
    if (found) return found.selections[0];
    return (wanted.seq ?? wanted.time) === undefined && !isDotSegment(key)
      ? proveLatest(prover, key, wanted.values, context)
      : selectFromJson(prover, key, wanted, context);
  };
  const ask = () => prove(true);
  return prover.access.choose(ask, () => prove(false).catch(failProof), context);
}

/** Selects from signed answers or from state proofs. It returns undefined if there are none. */
async function selectPages(
  prover: Prover,
  keys: ByteString[],
  wanted: Wanted,
  signed: boolean,
  context: Context,
): Promise<Selections | undefined> {
  const checks = keys.map((key) => prover.own.expect(key, wanted));
  const selections: Selection[] = [];
  for (let [asOf, time] = [atMostOf(wanted), wanted.time]; asOf !== 0n; time = undefined) {
    let bytes = 0;
    const page = keys
      .slice(selections.length, selections.length + MAX_KEYS)
      .filter((key) => (bytes += key.length) <= MAX_KEYS_BYTES);
    const isKnown = !!asOf && asOf <= prover.trust.size;
    const wholeLedger = !isKnown && (!!wanted.wholeLedger || page.length < keys.length);
    const request = { values: wanted.values, wholeLedger, asOf, time, keys: page };
    const items = page.map((key) => ({ key, before: 0n }));
    const { state, results }: Partial<Answer> = signed
      ? await prover.answers.ask({ ...request, kind: "keys", items }, context)
      : { state: await prover.states.prove(request, context) };
    if (!state) return undefined;
    for (const [i, key] of page.entries()) {
      const record = results ? results[i] : state.findNewest(key);
      checks[selections.length](record);
      selections.push({ ...(record && (await state.withValue(record))), signed });
    }
    const { size, position: claimed } = state.proof;
    const position = claimed.startsWith(`${size - 1n}-`) ? claimed : undefined;
    if (selections.length === keys.length) return { selections, size, position };
    asOf = size;
  }
  return { selections: keys.map(() => ({})), size: 0n };
}

async function selectFromJson(prover: Prover, key: ByteString, at: Selector, context: Context) {
  if (at.seq === -1n) return {};
  return {
    record: (await proveJsonVersions(prover, key, at, 1, context).next()).value?.records[0],
  };
}

/** Yields the versions that a selector admits, newest first and without gaps, in nonempty pages. */
export async function* proveJsonVersions(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  limit: number,
  context: Context,
): AsyncGenerator<{ records: LedgerRecord[]; size: bigint }, undefined> {
  const fetchPage = async (wanted: Selector, atLeast?: bigint): Promise<HistoryPage> => {
    // The default form of a range proof of one key is also a history proof.
    const path = isDotSegment(key)
      ? withQuery("/v1/proof/range", { ...rangeOfKey(key), as_of_seq: wanted.seq, as_of: atLeast })
      : withQuery(keyPath("/v1/proof/history/", key), {
          ...selectorQuery(wanted),
          limit,
          as_of: atLeast,
        });
    const read = async () =>
      verifyHistory(await prover.transport.get(path, context, MAX_PAGE_BYTES), key, wanted);
    return prover.trust.fetchAccepted(read, context);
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
    if (records.length > 0) yield { records, size };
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
  const { proof, later } = await prover.proveCurrent(
    (atLeast) => repeatIfRetired(() => fetch(atLeast)),
    undefined,
    context,
  );
  const newer = later.findLast((record) => isVersionOf(record, key));
  checkNotLost(newer ?? proof.record);
  return newer ? { record: newer } : proof;
}
