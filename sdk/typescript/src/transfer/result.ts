import { serializable } from "../base/serialize.js";
import type { Entry, Guarantee } from "../entry.js";
import {
  OutcomeUnknownError,
  ScribeError,
  ServerError,
  UnprovenWriteError,
  messageOf,
} from "../errors.js";
import type { BatchReceipt } from "../writes.js";
import type { DeclineReason, TransferRecord } from "./parse.js";

export const CONFLICT_CODES = ["hold_captured", "hold_voided", "hold_expired"] as const;

/** How the hold of a step was closed. Its `key` is empty, and it has no further field. */
export interface ConflictReason extends Omit<DeclineReason, "code"> {
  code: (typeof CONFLICT_CODES)[number];
}

interface Moved {
  /** The amount that a sweep has moved. */
  swept?: bigint;
}

interface Recorded {
  /** The seq of the entry under the transfer's key. */
  seq: bigint;
  /** Undefined if the client does not verify. */
  proven?: Guarantee;
  /** Set if the result rests on a signed answer, as for an access key with prefixes. */
  signed?: boolean;
}

type Outcomes =
  /** This call has moved the money. */
  | ({ outcome: "applied"; receipt: BatchReceipt } & Moved & Recorded)
  /**
   * An earlier call with the same content has moved it. With `amountsUnproven`, a verifying client
   * has proven the record, but could not prove that the balances have moved by its amounts and
   * within its bounds.
   */
  | ({ outcome: "applied_before"; amountsUnproven?: boolean } & Moved & Recorded)
  /** No call with this key moves money, not even after a top-up. */
  | ({ outcome: "declined"; reason: DeclineReason } & Recorded)
  /**
   * The key has other content, or with `reason` the hold is closed. `existing` is undefined if that
   * value is erased or unreadable.
   */
  | ({ outcome: "conflict"; existing?: Entry; reason?: ConflictReason } & Recorded)
  /**
   * Only `transferMany` has this outcome. Repeat the transfer. Unless `error` is an
   * OutcomeUnknownError, this call has certainly not made it.
   */
  | { outcome: "unknown"; error: Error };

/** Lets a caller read any field without testing `outcome` first. */
type WithAllFields<T> = T extends unknown
  ? T & { [Name in Exclude<keyof Recorded | Details, keyof T>]?: undefined }
  : never;
type Details = "receipt" | "amountsUnproven" | "swept" | "reason" | "existing" | "error";

/** The result of a transfer. Its `outcome` says which other fields are set. */
export type TransferResult = WithAllFields<Outcomes>;

/** The outcome of a transfer that has a record. */
export type Decided = Exclude<Outcomes, { outcome: "unknown" }>;

/** Returns the field `swept` for an applied record, if that is a sweep. */
export function describeSwept({ sweep, adds }: TransferRecord): Moved {
  return sweep ? { swept: adds[1].amount } : {};
}

/** Wraps a failure. The error has no idempotency key, because the record's key identifies the transfer. */
export function toOutcomeUnknown(failure: unknown): OutcomeUnknownError {
  const cause = failure instanceof OutcomeUnknownError ? failure.cause : failure;
  if (failure instanceof UnprovenWriteError) return new UnprovenWriteError(undefined, cause);
  return new OutcomeUnknownError(undefined, cause, "repeat the transfer");
}

/** Returns the result of a transfer that has failed. */
export function toUnknown(cause: unknown): TransferResult {
  // The reason of an aborted signal can be any value.
  const error = cause instanceof Error ? cause : new ScribeError(messageOf(cause), { cause });
  const outcome = "unknown";
  // JSON.stringify would omit the message.
  const { name, message } = error;
  const code = error instanceof ServerError ? error.code : undefined;
  const toJSON = () => ({ outcome, error: { name, message, code } });
  return Object.defineProperty({ outcome, error } as const, "toJSON", { value: toJSON });
}

/** Returns the result of a transfer that has a record. */
export function toResult(result: Decided): TransferResult {
  return serializable(result);
}
