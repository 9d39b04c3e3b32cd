// Validates the steps of a hold: docs/reference/format/transfer.md#the-calls-of-a-hold.

import type { Data } from "../base/bytes.js";
import { MAX_KEY_BYTES } from "../base/keyrange.js";
import { InvalidArgumentError, checkArgument } from "../errors.js";
import { checkOptions } from "../options.js";
import { HELD_SUFFIX, type HoldStep, MAX_TIMEOUT_MS, type RequestedAdd } from "./parse.js";
import {
  CLOSE_SUFFIX,
  DATA_SUFFIX,
  type Transfer,
  type TransferAdd,
  type TransferOptions,
  type TransferRequest,
  parseAdd,
  parseFields,
  sumOf,
} from "./request.js";

const MAX_HOLD_KEY_BYTES = MAX_KEY_BYTES - (CLOSE_SUFFIX + DATA_SUFFIX).length;

export interface ReserveOptions extends TransferOptions {
  /**
   * After this time, `scribe holds expire` may void the hold. It is rounded up to seconds, and does
   * not limit the call, as `signal` does.
   */
  timeoutMs: number;
}

/** The data of a void is stored, but a later void may have other data. */
export type VoidOptions = Omit<TransferOptions, "subject">;

/** A step of a hold in `transferMany`. It has the arguments of the call that `hold` names. */
export type HoldCall =
  | ({ hold: "reserve"; key: Data; debit: TransferAdd } & Omit<ReserveOptions, "signal">)
  | ({ hold: "capture" } & Transfer)
  | ({ hold: "void" } & Pick<Transfer, "key" | "data">);

export function parseHoldCall(call: HoldCall): TransferRequest {
  switch (call.hold) {
    case "reserve":
      checkOptions(call, ["hold", "key", "debit", "timeoutMs", "data", "subject"]);
      return parseReservation({ ...call, adds: [call.debit] }, call.timeoutMs);
    case "capture":
      checkOptions(call, ["hold", "key", "adds", "data", "subject"]);
      return parseCapture(call);
    case "void":
      checkOptions(call, ["hold", "key", "data"]);
      return parseStep({ ...call, adds: [] }, { action: "void" });
    default:
      throw new InvalidArgumentError('hold must be "reserve", "capture" or "void"');
  }
}

/** Returns the adds of the record of a transfer or a reservation. */
export function toRecordedAdds({ hold, adds }: TransferRequest): RequestedAdd[] {
  if (hold?.action !== "reserve") return adds;
  const [debit] = adds;
  return [debit, parseAdd({ key: debit.key + HELD_SUFFIX, amount: -debit.amount })];
}

/** Returns the adds that release a reservation, return the rest, and make the payments. */
export function toClosingAdds(
  [debit, held]: RequestedAdd[],
  payments: RequestedAdd[],
): RequestedAdd[] {
  const flags = { ifExists: false, force: false };
  const release = { key: held.key, amount: debit.amount, ...flags };
  const rest = { key: debit.key, amount: held.amount - sumOf(payments), ...flags };
  return [release, rest, ...payments];
}

function parseReservation(reservation: Transfer, timeoutMs: number): TransferRequest {
  const isInRange = typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS;
  checkArgument(isInRange, "timeoutMs must be a positive number, up to 100 years");
  const seconds = Math.max(Math.ceil(timeoutMs / 1000), 1);
  const request = parseStep(reservation, { action: "reserve", timeoutMs: seconds * 1000 });
  // This also validates the key and the amount of the held money.
  const [{ amount }] = toRecordedAdds(request);
  checkArgument(amount < 0n, `the debit of a reservation must be negative, but is ${amount}`);
  return request;
}

function parseCapture(capture: Transfer): TransferRequest {
  const request = parseStep(capture, { action: "capture" });
  const paid = sumOf(request.adds);
  checkArgument(
    paid > 0n,
    `the adds of a capture must sum to a positive amount, but sum to ${paid}`,
  );
  return request;
}

function parseStep(step: Transfer, hold: HoldStep): TransferRequest {
  const request = parseFields(step, hold);
  const { key, adds } = request;
  checkArgument(!key.endsWith(CLOSE_SUFFIX), `a hold's key must not end in ${CLOSE_SUFFIX}`);
  checkArgument(
    key.length <= MAX_HOLD_KEY_BYTES,
    `a hold's key must have at most ${MAX_HOLD_KEY_BYTES} bytes`,
  );
  const isToHeld = adds.some((add) => add.key.endsWith(HELD_SUFFIX));
  checkArgument(!isToHeld, `the key of a hold's add must not end in ${HELD_SUFFIX}`);
  return request;
}
