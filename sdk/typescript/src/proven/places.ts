// Proves the versions that keys had at many places in the ledger, in few requests.

import { mapConcurrently } from "../base/async.js";
import type { ByteString } from "../base/bytes.js";
import { compare } from "../base/keyrange.js";
import type { Context } from "../http/transport.js";
import type { LedgerRecord } from "../verify/record.js";
import { Declined, ProofDriver } from "./driver.js";
import { proveSelected } from "./segmentkeys.js";
import { type KeyProver, MAX_CONCURRENT_PROOFS, selectAll, takePage } from "./versions.js";

/** The most entries that a state proof shows after its state. */
const MAX_FOLLOWING = 2048n;

/** Selects a key's newest version with a seq below `before`, which must be proven to exist. */
export interface Place {
  key: ByteString;
  before: bigint;
}

type Found = [Place, LedgerRecord | undefined];

/** Returns the version at each place, which may be a delete. */
export async function provePlaces(
  prover: KeyProver,
  places: Place[],
  context: Context,
): Promise<(LedgerRecord | undefined)[]> {
  const sorted = places
    .filter(({ before }) => before > 0n)
    .sort((a, b) => compare(a.before, b.before));
  const keys = sorted.map(({ key }) => key);
  const driver = new ProofDriver(prover.access, context);
  const versions = new Map<Place, LedgerRecord | undefined>();
  for (let start = 0; start < sorted.length;) {
    const page = sorted.slice(start, start + takePage(keys, start).length);
    const { result } = await driver.obtain<Found[]>(
      { read: "key", at: "seq" },
      {
        answer: () => fromAnswer(prover, page, context),
        state: () => fromStates(prover, page, context),
        segments: () => fromSegments(prover, page, context),
      },
    );
    for (const [place, record] of result) {
      prover.known.own.expect(place.key, { seq: place.before - 1n })(record);
      versions.set(place, record);
    }
    start += page.length;
  }
  return places.map((place) => versions.get(place));
}

async function fromAnswer(
  { answers }: KeyProver,
  items: Place[],
  context: Context,
): Promise<Found[]> {
  const { results } = await answers.ask("key", { kind: "keys", items }, context);
  return items.map((place, i) => [place, results[i]]);
}

async function fromStates(
  prover: KeyProver,
  places: Place[],
  context: Context,
): Promise<Found[] | Declined> {
  const windows = toWindows(places, MAX_FOLLOWING);
  const results = await mapConcurrently(windows, MAX_CONCURRENT_PROOFS, (window) =>
    fromState(prover, window, context),
  );
  const found: Found[] = [];
  for (const result of results) {
    if (result instanceof Declined) return result;
    found.push(...result);
  }
  return found;
}

/** Proves the state at the first place, and all entries from there to the last. */
async function fromState(
  prover: KeyProver,
  places: Place[],
  context: Context,
): Promise<Found[] | Declined> {
  const asOf = places[0].before;
  const following = places[places.length - 1].before - asOf;
  const request = { values: false, asOf, keys: [...new Set(places.map(({ key }) => key))] };
  const state = await prover.states.prove(request, context, following);
  if (state instanceof Declined) return state;
  const found: Found[] = [];
  for (const group of toWindows(places, 0n)) {
    const [{ before }] = group;
    const keys = group.map(({ key }) => key);
    let records = state.findAllBefore(keys, before);
    if (!records) {
      // The proof does not show every entry from the state up to this place.
      const { result } = await selectAll(
        prover,
        keys,
        { seq: before - 1n, values: false },
        context,
      );
      records = result.selections.map(({ record }) => record);
    }
    for (const [i, place] of group.entries()) found.push([place, records[i]]);
  }
  return found;
}

function fromSegments(prover: KeyProver, places: Place[], context: Context): Promise<Found[]> {
  return mapConcurrently(places, MAX_CONCURRENT_PROOFS, async (place): Promise<Found> => {
    const { record } = await proveSelected(prover, place.key, { seq: place.before - 1n }, context);
    return [place, record];
  });
}

/** Divides ascending places into groups whose first and last are at most `width` entries apart. */
function toWindows(places: Place[], width: bigint): Place[][] {
  const windows: Place[][] = [];
  for (const place of places) {
    const last = windows.at(-1);
    if (last && place.before - last[0].before <= width) last.push(place);
    else windows.push([place]);
  }
  return windows;
}
