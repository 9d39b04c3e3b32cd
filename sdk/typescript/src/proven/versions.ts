// Proves which version of a key a read selects. `chooseProof` decides which attempt runs.

import { mapConcurrently } from "../base/async.js";
import type { ByteString, Bytes } from "../base/bytes.js";
import type { Context } from "../http/transport.js";
import { isDotSegment } from "../http/url.js";
import type { SubjectClaim } from "../verify/envelope.js";
import type { LedgerRecord, Selector } from "../verify/record.js";
import type { StateRequest } from "../verify/stateproof/codec.js";
import type { State } from "../verify/stateproof/state.js";
import { proveSize, searchSizeAt } from "./changes.js";
import { GUARANTEES } from "./choice.js";
import { type Attempts, Declined, type Obtained, ProofDriver, requestOf } from "./driver.js";
import type { Using } from "./prover.js";
import { atMostOf, proveLatest, proveSelected } from "./segmentkeys.js";

/** The most keys in a request for a proof, and the most bytes that they have together. */
const MAX_KEYS = 1000;
const MAX_KEYS_BYTES = 1 << 20;
export const MAX_CONCURRENT_PROOFS = 8;

/** The components that prove a read of keys. */
export type KeyProver = Using<
  "transport" | "trust" | "known" | "freshness" | "records" | "access" | "answers" | "states"
>;

/** The version that a selector is proven to select, if any, and its value if the proof had it. */
export interface Selection {
  record?: LedgerRecord;
  value?: Bytes;
  subject?: SubjectClaim;
}

type Wanted = Selector & Pick<StateRequest, "values" | "wholeLedger">;

interface Selections {
  selections: Selection[];
  size: bigint;
  position?: string;
}

/** Proves the keys of one request, and returns their newest versions in the same order. */
type PageProver = (
  request: StateRequest & { keys: ByteString[]; time?: bigint },
) => Promise<{ state: State; results: (LedgerRecord | undefined)[] } | Declined>;

/** Returns how each proof shows the newest version that a selector admits. It may be a delete. */
export function keyAttempts(
  prover: KeyProver,
  key: ByteString,
  wanted: Wanted,
  context: Context,
): Attempts<Selection> {
  const selectWith = async (provePage: PageProver) => {
    const found = await selectPages(prover, [key], wanted, provePage);
    return found instanceof Declined ? found : found.selections[0];
  };
  return {
    answer: () => selectWith(fromAnswer(prover, context)),
    state: () => selectWith(fromState(prover, context)),
    segments() {
      // The segment proof of a newest version has a shorter form, whose URL names the key.
      const isNewest = wanted.seq === undefined && wanted.time === undefined;
      return isNewest && !isDotSegment(key)
        ? proveLatest(prover, key, wanted.values, context)
        : proveSelected(prover, key, wanted, context);
    },
  };
}

/** Returns the newest version that a selector admits, which may be a delete. */
export async function selectRecord(
  prover: KeyProver,
  key: ByteString,
  selector: Selector,
  context: Context,
): Promise<LedgerRecord | undefined> {
  const attempts = keyAttempts(prover, key, { ...selector, values: false }, context);
  const driver = new ProofDriver(prover.access, context);
  const { result } = await driver.obtain(requestOf("key", selector), attempts);
  return result.record;
}

/** Proves the newest version of each key in one state. */
export async function selectAll(
  prover: KeyProver,
  keys: ByteString[],
  wanted: Wanted,
  context: Context,
): Promise<Obtained<Selections>> {
  const driver = new ProofDriver(prover.access, context);
  if (wanted.time !== undefined) {
    const size = await searchSizeAt(prover, driver, wanted.time, context);
    if (size === 0n) {
      const result = { selections: keys.map(() => ({})), size };
      return { proof: "bundles", guarantee: GUARANTEES.bundles, result };
    }
    if (size !== undefined) wanted = { ...wanted, seq: size - 1n, time: undefined };
  }
  return driver.obtain<Selections>(requestOf("key", wanted), {
    answer: () => selectPages(prover, keys, wanted, fromAnswer(prover, context)),
    state: () => selectPages(prover, keys, wanted, fromState(prover, context)),
    async segments() {
      // Each key has a proof of its own, so the state is fixed first.
      const size = await proveSize(prover, driver, wanted, context);
      const prove = (key: ByteString) => proveSelected(prover, key, { seq: size - 1n }, context);
      return { size, selections: await mapConcurrently(keys, MAX_CONCURRENT_PROOFS, prove) };
    },
  });
}

function fromAnswer({ answers }: Using<"answers">, context: Context): PageProver {
  return (request) => {
    const items = request.keys.map((key) => ({ key, before: 0n }));
    return answers.ask("key", { ...request, kind: "keys", items }, context);
  };
}

function fromState({ states }: Using<"states">, context: Context): PageProver {
  return async (request) => {
    const state = await states.prove(request, context);
    if (state instanceof Declined) return state;
    return { state, results: request.keys.map((key) => state.findNewest(key)) };
  };
}

/** Selects the keys in as many requests as they need, all from the state of the first one. */
async function selectPages(
  { trust, known }: Using<"trust" | "known">,
  keys: ByteString[],
  wanted: Wanted,
  provePage: PageProver,
): Promise<Selections | Declined> {
  const checks = keys.map((key) => known.own.expect(key, wanted));
  const selections: Selection[] = [];
  let asOf = atMostOf(wanted);
  let { time } = wanted;
  while (asOf !== 0n) {
    const page = takePage(keys, selections.length);
    const isKnown = !!asOf && asOf <= trust.size;
    const wholeLedger = !isKnown && (!!wanted.wholeLedger || page.length < keys.length);
    const proven = await provePage({ values: wanted.values, wholeLedger, asOf, time, keys: page });
    if (proven instanceof Declined) return proven;
    const { state, results } = proven;
    for (const record of results) {
      checks[selections.length](record);
      selections.push(record ? await state.withValue(record) : {});
    }
    const { size, position: claimed } = state.proof;
    const position = claimed.startsWith(`${size - 1n}-`) ? claimed : undefined;
    if (selections.length === keys.length) return { selections, size, position };
    asOf = size;
    time = undefined;
  }
  return { selections: keys.map(() => ({})), size: 0n };
}

/** Returns the keys from the index `start` on that fit into one request. */
export function takePage(keys: ByteString[], start: number): ByteString[] {
  const page: ByteString[] = [];
  let bytes = 0;
  for (const key of keys.slice(start, start + MAX_KEYS)) {
    bytes += key.length;
    if (bytes > MAX_KEYS_BYTES) break;
    page.push(key);
  }
  return page;
}
