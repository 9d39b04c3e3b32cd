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
  hasCode,
  messageOf,
} from "../errors.js";

/** The trust of a verifying client, as far as it decides where a request may go. */
export interface Guard {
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

/** Returns the failure of an attempt that was not sent, because the endpoint's check has failed. */
export function unsent(cause: unknown): ServerError {
  const code = isDistrust(cause) ? "untrusted" : "unchecked";
  return Object.assign(new ServerError(messageOf(cause), { status: 503, code }), { cause });
}

export function isUntrusted(failure: unknown): failure is ServerError {
  return hasCode(failure, "untrusted");
}

export function noTrustedEndpoint(reasons: string, { cause }: ServerError): UnavailableError {
  return new UnavailableError(
    `this attempt was not applied, because no endpoint presents a trusted checkpoint: ${reasons}; after a restore, give the client the new verifier key, and accept any loss with scribe trust accept-loss`,
    { cause },
  );
}
