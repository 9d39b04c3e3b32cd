// Reserves, captures and voids money: docs/reference/format/transfer.md#holds. Each step is a
// transfer. This file chooses its request, and `Rounds` decides it.

import { type ByteString, type Data, toData, toText } from "../base/bytes.js";
import { MAX_KEY_BYTES, toKey } from "../base/keyrange.js";
import { Entry, type Listed } from "../entry.js";
import { HoldExceededError, HoldNotFoundError, ScribeError, checkArgument } from "../errors.js";
import { type Settled, unwrap } from "./ledger.js";
import {
  HELD_SUFFIX,
  MAX_TIMEOUT_MS,
  type RequestedAdd,
  isEarlyVoid,
  parseEntry,
} from "./parse.js";
import {
  type Transfer,
  type TransferAdd,
  type TransferOptions,
  type TransferRequest,
  keysOf,
  parseAdd,
  parseFields,
  parseTransfer,
  sumOf,
} from "./request.js";
import { type Decided, toOutcomeUnknown } from "./result.js";
import { submit } from "./rounds.js";
import type { Sender } from "./sender.js";
import {
  type Versions,
  describeStored,
  evaluateReads,
  readVersions,
  toConflict,
} from "./stored.js";

const CLOSE_SUFFIX = "+close";
const MAX_HOLD_KEY_BYTES = MAX_KEY_BYTES - "+close/data".length;

export interface ReserveOptions extends TransferOptions {
  /**
   * After this time, `scribe holds expire` may void the hold. It is rounded up to seconds, and does
   * not limit the call, as `signal` does.
   */
  timeoutMs: number;
}

type Content = Pick<Transfer, "data" | "subject">;

/** A validated capture or void. Its request lacks the adds that release the hold. */
export interface Closing {
  holdKey: ByteString;
  request: TransferRequest;
}

export function parseReservation(
  key: Data,
  add: TransferAdd,
  timeoutMs: number,
  content: Content,
): TransferRequest {
  toHoldKey(key);
  const debit = parseAdd(add);
  checkCallersAdds([debit]);
  checkArgument(
    debit.amount < 0n,
    `the debit of a reservation must be negative, but is ${debit.amount}`,
  );
  const isInRange = typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS;
  checkArgument(isInRange, "timeoutMs must be a positive number, up to 100 years");

  const held = { key: debit.key + HELD_SUFFIX, amount: -debit.amount };
  const request = parseTransfer({ key, adds: [add, held], ...content });
  const seconds = Math.max(Math.ceil(timeoutMs / 1000), 1);
  return { ...request, hold: { action: "reserve", timeoutMs: seconds * 1000 } };
}

export function parseClosing(
  action: "capture" | "void",
  key: Data,
  adds: readonly TransferAdd[],
  content: Content,
): Closing {
  const holdKey = toHoldKey(key);
  const closeKey = toData((holdKey + CLOSE_SUFFIX) as ByteString);
  const request = parseFields({ key: closeKey, adds, ...content });
  checkCallersAdds(request.adds);
  const paid = sumOf(request.adds);
  checkArgument(
    action === "void" || paid > 0n,
    `the adds of a capture must sum to a positive amount, but sum to ${paid}`,
  );
  return { holdKey, request: { ...request, hold: { action } } };
}

/** Decides a capture or a void. */
export async function closeHold(sender: Sender, { holdKey, request }: Closing): Promise<Decided> {
  const readHold = async () => {
    const keys = [holdKey, ...keysOf(request)];
    const [read] = await sender.read(readVersions, sender.ledger.reader, [keys]);
    return unwrap(read);
  };

  const [reservation, ...closing] = await readHold();
  if (reservation) return closeReserved(sender, request, reservation, closing);
  if (request.hold?.action === "capture") {
    const name = JSON.stringify(toText(holdKey));
    throw new HoldNotFoundError(`the hold ${name} has no reservation; repeat the capture later`);
  }

  const early = await submit(sender, { ...request, key: holdKey });
  if (early.outcome !== "conflict") return early;

  // Another call has taken the key since the read, probably with the reservation.
  const [taken, ...newClosing] = await readHold();
  if (!taken)
    throw toOutcomeUnknown(new ScribeError("the record of the hold has disappeared")).error;
  return closeReserved(sender, request, taken, newClosing);
}

/** Decides a capture or a void, given the value under the hold's key and those of `keysOf(request)`. */
async function closeReserved(
  sender: Sender,
  request: TransferRequest,
  listed: Listed,
  closing: Versions,
): Promise<Decided> {
  const reservation = new Entry(listed);
  const record = parseEntry(reservation);
  const isOfHold = record && (record.hold?.action === "reserve" || isEarlyVoid(record));
  if (!isOfHold) return toConflict(reservation);
  const { reason } = record;
  if (reason && request.hold?.action === "capture") return toConflict(reservation);
  if (reason) return { outcome: "declined", reason, ...describeStored(reservation) };

  const [debit, held] = record.adds;
  const [closed] = closing;
  const paid = sumOf(request.adds);
  if (paid > held.amount && closed) return toConflict(new Entry(closed));
  if (paid > held.amount) {
    const name = JSON.stringify(reservation.key);
    throw new HoldExceededError(
      `the capture takes ${paid}, but the hold ${name} has ${held.amount}`,
    );
  }

  const release = { key: held.key, amount: -held.amount, min: 0n, ifExists: false };
  // The payer gets an add even of 0, so that its statement shows the closing.
  const rest = { key: debit.key, amount: held.amount - paid, ifExists: false };
  const complete = { ...request, adds: [release, rest, ...request.adds] };
  if (!closed) return submit(sender, complete);

  const [result] = await evaluateReads(sender, [complete], [{ value: closing }]);
  return unwrap(result as Settled<Decided>);
}

function toHoldKey(data: Data): ByteString {
  const key = toKey(data);
  const hasSuffix = key.endsWith(CLOSE_SUFFIX) || key.endsWith("/data");
  checkArgument(!hasSuffix, "a hold's key must not end in +close or /data");
  checkArgument(
    key.length <= MAX_HOLD_KEY_BYTES,
    `a hold's key must have at most ${MAX_HOLD_KEY_BYTES} bytes`,
  );
  return key;
}

function checkCallersAdds(adds: RequestedAdd[]): void {
  const isToHeld = adds.some(({ key }) => key.endsWith(HELD_SUFFIX));
  checkArgument(!isToHeld, `the key of a hold's add must not end in ${HELD_SUFFIX}`);
}
