// Validates the steps of a hold: docs/reference/format/transfer.md#the-calls-of-a-hold.

import { type Amount, isInRange, toInteger } from "../balance.js";
import type { Data } from "../base/bytes.js";
import { MAX_KEY_BYTES } from "../base/keyrange.js";
import { InvalidArgumentError, checkArgument } from "../errors.js";
import { checkOptions } from "../options.js";
import {
  CLOSE_SUFFIX,
  DATA_SUFFIX,
  HELD_SUFFIX,
  type HoldStep,
  MAX_TIMEOUT_MS,
  type RequestedAdd,
  isStepId,
} from "./parse.js";
import {
  type Transfer,
  type TransferAdd,
  type TransferOptions,
  type TransferRequest,
  parseAdd,
  parseFields,
  parseFlag,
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

export interface IncreaseOptions extends TransferOptions {
  /** Lets the debit ignore a freeze and the account's minimum, like the `force` of an add. */
  force?: boolean;
}

export interface CaptureOptions extends TransferOptions {
  /**
   * Makes the capture partial, so that the hold stays open. The id identifies it among the hold's
   * increases and partial captures. It has 1 to 256 bytes without `+` or `/`, and is not `data`.
   */
  step?: string;
  /** Lets a final capture pay more than the hold has left, within the payer's limits. */
  exceed?: boolean;
  /** Is like `exceed`, but the excess ignores a freeze and the payer's minimum. */
  force?: boolean;
}

type IncreaseCall = { key: Data; step: string; amount: Amount } & Omit<IncreaseOptions, "signal">;
type CaptureCall = Transfer & Omit<CaptureOptions, "signal">;

/** The data of a void is stored, but a later void may have other data. */
export type VoidOptions = Omit<TransferOptions, "subject">;

/** A step of a hold in `transferMany`. It has the arguments of the call that `hold` names. */
export type HoldCall =
  | ({ hold: "reserve"; key: Data; debit: TransferAdd } & Omit<ReserveOptions, "signal">)
  | ({ hold: "increase" } & IncreaseCall)
  | ({ hold: "capture" } & CaptureCall)
  | ({ hold: "void" } & Pick<Transfer, "key" | "data">);

export function parseHoldCall(call: HoldCall): TransferRequest {
  switch (call.hold) {
    case "reserve":
      checkOptions(call, ["hold", "key", "debit", "timeoutMs", "data", "subject"]);
      return parseReservation({ ...call, adds: [call.debit] }, call.timeoutMs);
    case "increase":
      checkOptions(call, ["hold", "key", "step", "amount", "force", "data", "subject"]);
      return parseIncrease(call);
    case "capture":
      checkOptions(call, ["hold", "key", "adds", "step", "exceed", "force", "data", "subject"]);
      return parseCapture(call);
    case "void":
      checkOptions(call, ["hold", "key", "data"]);
      return parseStep({ ...call, adds: [] }, { action: "void" });
    default:
      throw new InvalidArgumentError('hold must be "reserve", "increase", "capture" or "void"');
  }
}

/** Returns the adds of the record of a transfer or a reservation. */
export function toRecordedAdds({ hold, adds }: TransferRequest): RequestedAdd[] {
  if (hold?.action !== "reserve") return adds;
  const [debit] = adds;
  return [debit, parseAdd({ key: debit.key + HELD_SUFFIX, amount: -debit.amount })];
}

function parseReservation(reservation: Transfer, timeoutMs: number): TransferRequest {
  const isValid = typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS;
  checkArgument(isValid, "timeoutMs must be a positive number, up to 100 years");
  const seconds = Math.max(Math.ceil(timeoutMs / 1000), 1);
  const request = parseStep(reservation, { action: "reserve", timeoutMs: seconds * 1000 });
  // This also validates the key and the amount of the held money.
  const [{ amount }] = toRecordedAdds(request);
  checkArgument(amount < 0n, `the debit of a reservation must be negative, but is ${amount}`);
  return request;
}

function parseIncrease(call: IncreaseCall): TransferRequest {
  const request = parseStep(
    { ...call, adds: [] },
    { action: "increase", step: parseId(call.step) },
  );
  const increase = toInteger("amount", call.amount);
  checkArgument(increase > 0n, `the amount of an increase must be positive, but is ${increase}`);
  return { ...request, increase, force: parseFlag("force", call.force) };
}

function parseCapture(call: CaptureCall): TransferRequest {
  // An unset variable must not make the capture final.
  const step = "step" in call ? parseId(call.step) : undefined;
  const force = parseFlag("force", call.force);
  const exceed = parseFlag("exceed", call.exceed) || force;
  checkArgument(!exceed || step === undefined, "only a final capture can have exceed or force");
  const request = parseStep(call, { action: "capture", step });
  const paid = sumOf(request.adds);
  checkArgument(
    paid > 0n,
    `the adds of a capture must sum to a positive amount, but sum to ${paid}`,
  );
  checkArgument(isInRange(paid), "the sum of a capture's adds must be a signed 128-bit integer");
  return { ...request, exceed, force };
}

function parseId(step: unknown): string {
  checkArgument(
    typeof step === "string" && isStepId(step),
    'step must be a text of 1 to 256 bytes without "+" or "/", and not "data"',
  );
  return step;
}

function parseStep(step: Transfer, hold: HoldStep): TransferRequest {
  const request = parseFields(step, hold);
  const { key, recordKey, adds } = request;
  checkArgument(!key.endsWith(CLOSE_SUFFIX), `a hold's key must not end in ${CLOSE_SUFFIX}`);
  checkArgument(
    key.length <= MAX_HOLD_KEY_BYTES,
    `a hold's key must have at most ${MAX_HOLD_KEY_BYTES} bytes`,
  );
  checkArgument(
    hold.step === undefined || recordKey.length <= MAX_HOLD_KEY_BYTES,
    `a hold's key, followed by +step/ and the step, must have at most ${MAX_HOLD_KEY_BYTES} bytes`,
  );
  const isToHeld = adds.some((add) => add.key.endsWith(HELD_SUFFIX));
  checkArgument(!isToHeld, `the key of a hold's add must not end in ${HELD_SUFFIX}`);
  return request;
}
