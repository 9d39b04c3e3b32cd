import { serializable } from "../base/serialize.js";
import type { Entry, Guarantee } from "../entry.js";
import { ScribeError, ServerError, messageOf } from "../errors.js";
import type { BatchReceipt } from "../writes.js";
import type { DeclineReason } from "./record.js";

interface Recorded {
  /** The seq of the entry under the transfer's key. */
  seq: bigint;
  /** Undefined if the client does not verify. */
  proven?: Guarantee;
}

type Outcomes =
  /** This call has moved the money. */
  | ({ outcome: "applied"; receipt: BatchReceipt } & Recorded)
  /** An earlier call with the same content has moved it. */
  | ({ outcome: "applied_before" } & Recorded)
  /** No call with this key moves money, not even after a top-up. */
  | ({ outcome: "declined"; reason: DeclineReason } & Recorded)
  /** The key has other content. `existing` is undefined if that is erased or unreadable. */
  | ({ outcome: "conflict"; existing?: Entry } & Recorded)
  /** Only `transferMany` has this outcome. Repeat the transfer. */
  | { outcome: "unknown"; error: Error };

/** Lets a caller read any field without testing `outcome` first. */
type WithAllFields<T> = T extends unknown
  ? T & { [Name in Exclude<keyof Recorded | Details, keyof T>]?: undefined }
  : never;
type Details = "receipt" | "reason" | "existing" | "error";

/** The result of a transfer. Its `outcome` says which other fields are set. */
export type TransferResult = WithAllFields<Outcomes>;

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
export function toResult(result: Exclude<Outcomes, { outcome: "unknown" }>): TransferResult {
  return serializable(result);
}
