// An account's open holds: docs/reference/format/statement.md#open-holds.

import type { CallOptions } from "./base/async.js";
import { type ByteString, toText } from "./base/bytes.js";
import { MAX_KEY_BYTES } from "./base/keyrange.js";
import { serializable } from "./base/serialize.js";
import { formatNanos } from "./base/time.js";
import { InconclusiveError } from "./errors.js";
import type { Context } from "./http/transport.js";
import type { Seq } from "./options.js";
import {
  type Batches,
  PAGE_LINES,
  type Source,
  readBatches,
  readPages,
  toBalance,
} from "./statement.js";
import { type Description, findDescription, findHoldKey } from "./transfer/description.js";
import type { FoundRecord } from "./transfer/lines.js";
import { HELD_SUFFIX, isClosing } from "./transfer/parse.js";

export interface OpenHoldsOptions extends CallOptions {
  /** Selects the holds that were open before this seq. */
  before?: Seq;
}

/** A hold that has money left. Its data, seq and time are those of its reservation. */
export interface OpenHold extends Description {
  key: string;
  /** What the hold has left. */
  amount: bigint;
  seq: bigint;
  time: string;
  /** From this time on, the hold can be expired. Until that happens, it can still be captured. */
  deadline: string;
}

export async function readOpenHolds(
  source: Source,
  account: ByteString,
  { before }: OpenHoldsOptions,
  context: Context,
): Promise<OpenHold[]> {
  const heldKey = (account + HELD_SUFFIX) as ByteString;
  if (heldKey.length > MAX_KEY_BYTES) return [];
  const holds: OpenHold[] = [];
  const closed = new Set<ByteString>();
  const sums = new Map<ByteString, bigint>();
  // The part of the newest held amount that belongs to no hold in the list yet.
  let unexplained: bigint | undefined;

  for await (const page of readPages(source, heldKey, { before }, context, PAGE_LINES + 1)) {
    unexplained ??= toBalance(page[0][0]);
    if (unexplained === undefined) throw toIncomplete(heldKey, "its value is not an integer");
    if (unexplained === 0n) return holds;

    const batches = await readBatches(source, page, context);
    for (const [i, { seq, amount = 0n }] of batches.lines.entries()) {
      const step = batches.transfers[i];
      const key = step && findHoldKey(step);
      if (key === undefined || !step) {
        const remedy =
          "use an access key that may read the book's records, and a member of the cluster";
        throw toIncomplete(heldKey, `entry ${seq} has no readable record of a hold; ${remedy}`);
      }
      if (isClosing(step.record)) closed.add(key);
      if (closed.has(key)) continue;

      const left = (sums.get(key) ?? 0n) + amount;
      sums.set(key, left);
      if (step.record.hold?.action !== "reserve" || left === 0n) continue;
      holds.push(toOpenHold(step, left, batches));
      unexplained -= left;
      if (unexplained === 0n) return holds;
    }
  }
  if (unexplained) throw toIncomplete(heldKey, "its holds do not sum to its balance");
  return holds;
}

function toOpenHold(reservation: FoundRecord, amount: bigint, { found }: Batches): OpenHold {
  const { key, seq, time } = reservation.entry;
  const timeout = BigInt(reservation.record.hold?.timeoutMs ?? 0) * 1_000_000n;
  const times = { time: formatNanos(time), deadline: formatNanos(time + timeout) };
  const hold = serializable({ key: toText(key), amount, seq, ...times });
  // The data is added last, because it can be too deep for `serializable`.
  return Object.assign(hold, findDescription(reservation, found));
}

function toIncomplete(heldKey: ByteString, cause: string): InconclusiveError {
  return new InconclusiveError(`cannot list the open holds in ${toText(heldKey)}: ${cause}`);
}
