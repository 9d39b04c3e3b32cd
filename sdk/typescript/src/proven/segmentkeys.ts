// Proves the versions of a key with segment proofs.

import type { ByteString, Bytes } from "../base/bytes.js";
import { rangeOfKey } from "../base/keyrange.js";
import { check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { isDotSegment, keyPath, selectorQuery, withQuery } from "../http/url.js";
import { verifyLatest } from "../verify/latest.js";
import { type HistoryPage, verifyHistory } from "../verify/range.js";
import { type LedgerRecord, type Selector, isSelected, isVersionOf } from "../verify/record.js";
import { admitPart } from "./continuation.js";
import type { Using } from "./prover.js";
import { MAX_PAGE_BYTES } from "./records.js";
import { repeatIfRetired } from "./retired.js";

type SegmentProver = Using<"transport" | "trust" | "known" | "freshness">;

/** Returns the most entries that a selector admits by its seq. */
export function atMostOf({ seq }: Selector): bigint | undefined {
  return seq === undefined ? undefined : seq + 1n;
}

/** Proves the newest version that a selector admits, from the first page of the key's history. */
export async function proveSelected(
  prover: SegmentProver,
  key: ByteString,
  at: Selector,
  context: Context,
): Promise<{ record?: LedgerRecord }> {
  if (at.seq === -1n) return {};
  const first = await proveVersions(prover, key, at, 1, context).next();
  return { record: first.value?.records[0] };
}

/** Yields the versions that a selector admits, newest first and without gaps, in nonempty pages. */
export async function* proveVersions(
  prover: SegmentProver,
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
  const checkNotLost = prover.known.own.expect(key, selector);
  const { proof, later, size } = await prover.freshness.proveCurrent(
    (atLeast) => fetchPage(selector, atLeast),
    atMostOf(selector),
    context,
  );
  await admitPart(prover, { size, bound: atMostOf(selector) }, context);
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

/** Proves the newest version of a key that a URL can name. */
export async function proveLatest(
  prover: SegmentProver,
  key: ByteString,
  withValue: boolean,
  context: Context,
): Promise<{ record?: LedgerRecord; value?: Bytes }> {
  const checkNotLost = prover.known.own.expect(key, {});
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
    prover.freshness.rememberTime(latest.last);
    return latest;
  };
  const { proof, later } = await prover.freshness.proveCurrent(
    (atLeast) => repeatIfRetired(() => fetch(atLeast)),
    undefined,
    context,
  );
  const newer = later.findLast((record) => isVersionOf(record, key));
  checkNotLost(newer ?? proof.record);
  return newer ? { record: newer } : proof;
}
