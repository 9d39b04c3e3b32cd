// Proves which entries follow a seq, and how many entries a state has.

import type { ByteString } from "../base/bytes.js";
import type { Context } from "../http/transport.js";
import { rangeOfPrefix } from "../verify/extract.js";
import type { LedgerRecord, Selector } from "../verify/record.js";
import { checkCovered, closeTime } from "./checkpoints.js";
import { type Obtained, type ProofDriver, requestOf } from "./driver.js";
import type { Using } from "./prover.js";
import { MAX_RUN, min } from "./records.js";

/** Selects the entries with a prefix, from the seq `from` on. The ledger must have `to` entries. */
export interface ChangesRequest {
  read: "changes" | "records";
  prefix: ByteString;
  from: bigint;
  to: bigint;
}

/** Records by ascending seq. They include all requested ones below `end`. */
export interface Changes {
  records: LedgerRecord[];
  end: bigint;
}

/**
 * Returns the next page of the requested entries that the access key may see. It can have other
 * entries too, and can end before or after `to`.
 */
export function proveChanges(
  prover: Using<"answers" | "trust" | "records">,
  driver: ProofDriver,
  { read, prefix, from, to }: ChangesRequest,
  context: Context,
): Promise<Obtained<Changes>> {
  return driver.obtain<Changes>(requestOf(read, {}), {
    async answer() {
      const question = {
        kind: "changes",
        ...rangeOfPrefix(prefix),
        from,
        atLeast: to,
        limit: Number(MAX_RUN),
      } as const;
      const { records, hasMore, state } = await prover.answers.ask(read, question, context);
      checkCovered(state.size, to);
      return { records, end: hasMore ? records[records.length - 1].seq + 1n : state.size };
    },
    async bundles() {
      const tree = await prover.trust.cover(to, context);
      const end = min(from - (from % MAX_RUN) + MAX_RUN, tree.size);
      return { records: await prover.records.read(from, end, tree, context), end };
    },
  });
}

/**
 * Returns the number of entries in the state that a selector chooses. The pin covers them. It is a
 * step of a full proof, so it never takes the size from a signed answer.
 */
export async function proveSize(
  prover: Using<"transport" | "trust" | "known" | "records" | "freshness">,
  driver: ProofDriver,
  { seq, time }: Selector,
  context: Context,
): Promise<bigint> {
  if (seq !== undefined && seq < prover.trust.size) return seq + 1n;
  await closeTime(prover.transport, time, context);
  const pin = await prover.known.currentCheckpoint(context);
  if (seq !== undefined && seq < pin.size) return seq + 1n;
  let { size } = pin;
  if (time !== undefined) {
    const counted = await driver.obtain(requestOf("size_at_time", { time }), {
      bundles: () => prover.records.countUntil(time, pin, context),
    });
    size = counted.result;
  }
  if (size === pin.size) await prover.freshness.checkAge(size, context);
  return size;
}

/**
 * Returns the number of entries up to a time, unless the client gets signed answers, which select
 * by time themselves. A segment proof would need this search too, and a size allows the smaller
 * state proof.
 */
export async function searchSizeAt(
  prover: Using<"transport" | "trust" | "known" | "records" | "freshness">,
  driver: ProofDriver,
  time: bigint,
  context: Context,
): Promise<bigint | undefined> {
  const { result } = await driver.obtain<bigint | undefined>(requestOf("size_at_time", { time }), {
    answer: () => Promise.resolve(undefined),
    bundles: () => proveSize(prover, driver, { time }, context),
  });
  return result;
}
