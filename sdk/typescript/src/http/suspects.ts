// A ledger applies a proven write before the client can reject its checkpoint. After one untrusted
// checkpoint, every endpoint is therefore a suspect: it gets no proven write until it has presented
// a trusted checkpoint.

import type { CallOptions } from "../base/async.js";
import {
  InconclusiveError,
  ServerError,
  StaleError,
  TrustStoreError,
  UnavailableError,
  VerificationError,
  messageOf,
} from "../errors.js";
import { isTemporary } from "./outcome.js";

/** The trust of a verifying client, as far as it decides where a request may go. */
export interface Guard {
  /** The number of entries that the pin covers. */
  readonly size: bigint;
  /** Accepts the current checkpoint of the endpoint that the context names. */
  refresh(context: CallOptions & { endpoint: number }): Promise<unknown>;
  /** Takes over a replaced key file and an accepted loss, unless that would have to wait. */
  rereadIfIdle(): Promise<void>;
}

/** Reports whether the error of accepting a checkpoint is likely to recur with the next one. */
export function isDistrust(error: unknown): boolean {
  const kinds = [VerificationError, InconclusiveError, TrustStoreError];
  return kinds.some((kind) => error instanceof kind) && !(error instanceof StaleError);
}

/** The failure of an attempt that was not sent, because the endpoint's check has failed. */
export class FailedCheck extends ServerError {
  readonly isUntrusted: boolean;
  /** The endpoint has rejected the check, and would do so again. */
  readonly isRejected: boolean;

  constructor(override readonly cause: unknown) {
    super(messageOf(cause), { status: 503, code: "unchecked" });
    this.isUntrusted = isDistrust(cause);
    this.isRejected = cause instanceof ServerError && !isTemporary(cause);
  }
}

export function isFailedCheck(failure: unknown): failure is FailedCheck {
  return failure instanceof FailedCheck;
}

export function isFinalCheck(failure: unknown): boolean {
  return isFailedCheck(failure) && (failure.isUntrusted || failure.isRejected);
}

/** Returns the error of a write for which no endpoint has passed the check. */
export function explainChecks(checks: FailedCheck[], reasons: string): unknown {
  // The write would have failed in the same way, for example with a lost access key.
  const rejected = checks.find((check) => check.isRejected);
  if (rejected) return rejected.cause;
  const unasked = checks.find((check) => !check.isUntrusted);
  const untrusted = `no endpoint presents a trusted checkpoint: ${reasons}`;
  const why = unasked
    ? `some endpoints could not be asked, and among the others ${untrusted}`
    : `${untrusted}; after a restore, give the client the new verifier key, and accept any loss with scribe trust accept-loss`;
  const { cause } = unasked ?? checks[0];
  return new UnavailableError(`this attempt was not applied, because ${why}`, {
    cause,
  });
}
