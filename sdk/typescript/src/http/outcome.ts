// Decides what a failed attempt shows. See
// docs/reference/retries.md#evidence-that-a-write-was-not-applied.
// The table `attempts` of sdk/testdata/outcomes.json specifies this for all clients.

import type { ServerError } from "../errors.js";

/** An error response, or an error line of a stream or a list. */
export type Answer = Pick<ServerError, "status" | "code"> &
  Partial<Pick<ServerError, "final" | "isForgotten" | "isUntyped">>;

/** What the client has seen of a failed attempt. It has either a `failure` or a `response`. */
export interface Attempt {
  /** The request was `unsent` or `partial`, or its response was `lost` or a `malformed` success. */
  failure?: "unsent" | "partial" | "lost" | "malformed";
  response?: Answer;
  /** Set if the request is a stream, whose lines are applied as they arrive. */
  isStream?: boolean;
  earlierMayBeApplied?: boolean;
  /** Set if `fetch` was seen to send the request before it got this result. */
  wasRepeated?: boolean;
  /** Set for a resend that the node rejects if a proxy drops its age. */
  isLate?: boolean;
  /** Set if no other request can have the idempotency key. */
  isKeyGenerated?: boolean;
}

export interface Decision {
  /** Whether another attempt may succeed. */
  retry: boolean;
  /** What is known of the whole call. `forgotten` is an unknown outcome that no resend resolves. */
  outcome: "not_applied" | "unknown" | "forgotten";
}

/** A proxy sends these statuses also after it has forwarded a request. */
const GAVE_UP = [408, 429, 499];
/** A proxy sends these instead of forwarding a request. A 303 can follow the forwarding. */
const REDIRECTS = [301, 302, 307, 308];

/** Decides whether to retry after a failed attempt, and what is known of the write's outcome. */
export function decide(attempt: Attempt): Decision {
  const { response, isLate, earlierMayBeApplied, wasRepeated } = attempt;

  const hasLostAge = isLate && ledgerCode(response) === "bad_request";
  if (response?.isForgotten || hasLostAge) return { retry: false, outcome: "forgotten" };

  const hasOpenAttempts = (earlierMayBeApplied || wasRepeated) && !settlesEarlier(attempt);
  return {
    retry: !response || isTemporary(response),
    outcome: hasEvidence(attempt) && !hasOpenAttempts ? "not_applied" : "unknown",
  };
}

/** Reports whether a later attempt can succeed where the server has sent this error. */
export function isTemporary({ status, code }: Answer): boolean {
  return [429, 502, 503, 504].includes(status) || code === "cannot_sign";
}

/** Reports whether this attempt by itself is known not to be applied. */
function hasEvidence({ failure, response, isStream }: Attempt): boolean {
  if (!response) return failure === "unsent" || (failure === "partial" && !isStream);

  const { status } = response;
  const code = ledgerCode(response);
  if (code) return code !== "outcome_unknown" && code !== "internal";
  const isRejected = status >= 400 && status < 500 && !GAVE_UP.includes(status);
  return isRejected || REDIRECTS.includes(status);
}

/** Returns the code of a response, unless a proxy may have chosen it. */
function ledgerCode(response: Answer | undefined): string {
  return response && !response.isUntyped ? response.code : "";
}

/** Reports whether a response shows that no earlier attempt of the request can be applied. */
export function settlesEarlier({ response, isKeyGenerated }: Attempt): boolean {
  // A caller's key then belongs to another request. A generated one can only belong to an
  // attempt of this call, which was altered on its way.
  const isKeyTaken = ledgerCode(response) === "idempotency_mismatch" && !isKeyGenerated;
  return !!response?.final || isKeyTaken;
}
