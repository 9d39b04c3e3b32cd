// The conditions of the console's writes, and the explanations of their failures.

import {
  ConditionFailedError,
  InconclusiveError,
  OutcomeUnknownError,
  type PutOptions,
  RuleViolatedError,
  ServerError,
  TrustStoreError,
  UnavailableError,
  UnprovenWriteError,
  VerificationError,
} from "scribe-ledger";
import { toBase64 } from "./formats.js";
import type { Row } from "./rows.js";

/** Returns a key for all attempts of one write, so that a retry gets the first one's outcome. */
export function newIdempotencyKey(): string {
  return toBase64(crypto.getRandomValues(new Uint8Array(18)));
}

/** Returns the condition that a key is still as the user has seen it. */
export function conditionOn(seen: Row | undefined): Pick<PutOptions, "ifSeq" | "ifAbsent"> {
  if (seen?.op !== "put") return { ifAbsent: true };
  return { ifSeq: seen.erased ? `${seen.seq}-erased` : seen.seq };
}

/** Reports whether a write was rejected because the key has changed, or its value was erased. */
export function isConflict(error: unknown): boolean {
  return error instanceof ConditionFailedError || hasCode(error, "value_erased");
}

/** Returns the error of a write, with a remedy that applies to the console. */
export function explainFailure(cause: unknown, seen: Row | undefined): unknown {
  const message = describeFailure(cause, seen);
  return message ? new Error(message, { cause }) : cause;
}

function describeFailure(error: unknown, seen: Row | undefined): string | undefined {
  const retry = "trying again is safe, because it cannot be applied twice";
  const review = "review the pinned key on the Verify page";
  if (error instanceof UnprovenWriteError) {
    return `the node reports the write as committed, but has not proven it; ${retry}`;
  }
  if (error instanceof OutcomeUnknownError) {
    const unknown = "the write may or may not have been applied";
    if (isDistrusted(error)) return `the node failed verification, and ${unknown}; ${review}`;
    const mayRepeat = !error.repeatUntil || error.repeatUntil.getTime() > Date.now();
    return `${unknown}; ${mayRepeat ? retry : "look at the key's history before you try again"}`;
  }
  if (isDistrusted(error)) return `the node failed verification, so nothing was written; ${review}`;
  if (error instanceof UnavailableError) {
    return "the node cannot be reached or verified now, so nothing was written; try again later";
  }
  if (error instanceof RuleViolatedError) {
    const reason = error.message.replace(/^.* breaks the account rule \w+: /, "");
    return `the account rules forbid this, so nothing was written: ${reason}`;
  }
  if (hasCode(error, "idempotency_mismatch")) {
    return "your earlier attempt was written, but not this change; close this dialog, and edit the key";
  }
  if (!isConflict(error)) return undefined;
  const change = seen ? `has changed since version ${seen.seq}` : "already has a value";
  return `the key ${change}, so nothing was written`;
}

/** Reports whether an error or one of its causes is a failed verification. */
function isDistrusted(error: unknown): boolean {
  const kinds = [VerificationError, InconclusiveError, TrustStoreError];
  if (kinds.some((kind) => error instanceof kind)) return true;
  return error instanceof Error && isDistrusted(error.cause);
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof ServerError && error.code === code;
}
