// Proves which entries follow a seq: from entry bundles, or from extracts of the relevant keys.

import type { ByteString } from "../base/bytes.js";
import { compare } from "../base/keyrange.js";
import { ForbiddenError, StaleError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { timeParameter, withQuery } from "../http/url.js";
import { MICROSECOND } from "../verify/claim.js";
import type { LedgerRecord, Selector } from "../verify/record.js";
import { MAX_REPEATS, type Prover } from "./prover.js";
import { MAX_PAGE_BYTES, MAX_RUN, min } from "./records.js";

/** An extract adds entries to the ledger, so bundles are read to skip up to this many entries. */
const MAX_SKIPPED = 4096n;

/** Records by ascending seq. They include all requested ones below `end`. */
interface Changes {
  records: LedgerRecord[];
  end: bigint;
}

/**
 * Returns the next page of the entries that have a prefix and that the access key may see. It can
 * have other entries too. The ledger must have `to` entries, and the page can end before or after that.
 */
export async function proveChanges(
  prover: Prover,
  prefix: ByteString,
  from: bigint,
  to: bigint,
  context: Context,
): Promise<Changes> {
  // Extracts have no system entries.
  const isSparse = prefix && !prefix.startsWith("\xff") && to - from > MAX_SKIPPED;
  const prefersExtract = isSparse || !prover.canReadBundles;
  const extract = () => extractChanges(prover, prefix, from, to, context);
  const page = prefersExtract && (await extract());
  if (page) return page;
  const tree = await prover.trust.cover(to, context);
  const end = min(from - (from % MAX_RUN) + MAX_RUN, tree.size);
  try {
    return { records: await prover.records.read(from, end, tree, context), end };
  } catch (error) {
    const page = error instanceof ForbiddenError && !prefersExtract && (await extract());
    if (!page) throw error;
    prover.canReadBundles = false;
    return page;
  }
}

/** Returns the number of entries in the state that a selector chooses. The pin covers them. */
export async function proveSize(
  prover: Prover,
  { seq, time }: Selector,
  context: Context,
): Promise<bigint> {
  if (seq !== undefined && seq < prover.trust.size) return seq + 1n;
  const pin = await prover.currentCheckpoint(context);
  if (seq !== undefined && seq < pin.size) return seq + 1n;
  try {
    const size =
      time === undefined ? pin.size : await prover.records.countUntil(time, pin, context);
    if (size === pin.size) await prover.checkAge(size, context);
    return size;
  } catch (error) {
    // An access key with prefixes cannot read the times of other entries. Extracts state them.
    const isHidden =
      error instanceof ForbiddenError || (error instanceof StaleError && !prover.canReadBundles);
    if (!isHidden) throw error;
    const request = { values: false, wholeLedger: true, asOf: seq === undefined ? seq : seq + 1n };
    const state = await (time === undefined
      ? prover.states.proveFromExtracts(request, context)
      : extractTime(prover, time, context));
    if (!state) throw error;
    return state.size;
  }
}

/** Returns an empty extract whose `size` is the number of entries at or before a time. */
async function extractTime(prover: Prover, time: bigint, context: Context) {
  const path = withQuery("/v1/proof/changes", { as_of_time: timeParameter(time) });
  for (let repeats = 0; ; repeats++) {
    const known = prover.knownSize;
    const state = await prover.states.get(path, context, MAX_PAGE_BYTES, "period");
    if (!state) return undefined;
    const x = state.findSelection().extract;
    const isPast = x.until > time;
    const isShown =
      x.first === x.size && x.since <= time + MICROSECOND && (isPast || x.size >= known);
    check(isShown, "the proof does not show which entries precede the time");
    if (isPast || prover.isRecent(x.until)) return x;
    if (repeats === MAX_REPEATS) prover.checkTime(x.until);
  }
}

/** Returns undefined if the server offers no extract. */
async function extractChanges(
  prover: Prover,
  prefix: ByteString,
  from: bigint,
  to: bigint,
  context: Context,
): Promise<Changes | undefined> {
  const path = withQuery("/v1/proof/changes", { prefix, from, at_least: to });
  const state = await prover.states.get(path, context, MAX_PAGE_BYTES, "versions");
  if (!state) return undefined;
  const { extract, records } = state.findSelection();
  const advances = extract.size >= to || records.length > 0;
  check(extract.first === from && advances, "the extract covers other entries than requested");
  await prover.access.verifyScope(extract.prefixes, prefix, context);
  return { records: records.toSorted((a, b) => compare(a.seq, b.seq)), end: extract.size };
}
