// Proves which entries follow a seq: from entry bundles, or from a signed answer.

import type { ByteString } from "../base/bytes.js";
import { check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { rangeOfPrefix } from "../verify/extract.js";
import type { LedgerRecord, Selector } from "../verify/record.js";
import type { Prover } from "./prover.js";
import { MAX_RUN, min } from "./records.js";

/** Records by ascending seq. They include all requested ones below `end`. */
interface Changes {
  records: LedgerRecord[];
  end: bigint;
  signed: boolean;
}

/**
 * Returns the next page of the entries that have a prefix and that the access key may see. It can
 * have other entries too. The ledger must have `to` entries, and the page can end before or after that.
 */
export function proveChanges(
  prover: Prover,
  prefix: ByteString,
  from: bigint,
  to: bigint,
  context: Context,
): Promise<Changes> {
  const ask = async () => {
    const question = {
      kind: "changes",
      ...rangeOfPrefix(prefix),
      from,
      atLeast: to,
      limit: Number(MAX_RUN),
    } as const;
    const { records, hasMore, state } = await prover.answers.ask(question, context);
    check(state.size >= to, "no signed checkpoint covers an entry that the server has shown");
    const end = hasMore ? records[records.length - 1].seq + 1n : state.size;
    return { records, end, signed: true };
  };
  const read = async () => {
    const tree = await prover.trust.cover(to, context);
    const end = min(from - (from % MAX_RUN) + MAX_RUN, tree.size);
    return { records: await prover.records.read(from, end, tree, context), end, signed: false };
  };
  return prover.access.choose(ask, read, context);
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
  const size = time === undefined ? pin.size : await prover.records.countUntil(time, pin, context);
  if (size === pin.size) await prover.checkAge(size, context);
  return size;
}
