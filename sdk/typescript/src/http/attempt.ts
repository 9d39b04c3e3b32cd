// Turns what has happened to an exchange into the facts from which `decide` judges the attempt.

import { ProtocolError, ServerError, isControlFlow } from "../errors.js";
import type { Exchange } from "./exchange.js";
import type { Reply } from "./fetch.js";
import type { Attempt } from "./outcome.js";
import { RedirectError } from "./redirect.js";

/** The part of `Request` that decides how its failure is described. */
interface Sent {
  upload?: { failure?: Error };
}

/** Describes an attempt that has failed with `error`. Call it before the exchange is closed. */
export function describeAttempt(exchange: Exchange, request: Sent, error: unknown): Attempt {
  const { sendings } = exchange;
  if (!sendings) return { failure: "unsent" };

  // The body has not ended, so the ledger cannot have stored it.
  if (request.upload?.failure) return { failure: "partial" };
  // The reason of an abort can be any value, even the rejection of another call.
  if (exchange.signal.aborted) return { failure: "lost" };

  const response: Reply | undefined = exchange.response;
  if (!response) {
    if (error instanceof RedirectError)
      return { response: { status: error.status, code: "" }, wasRepeated: exchange.wasRepeated };

    const wasInterrupted = isControlFlow(error) && sendings.count === 0;
    return { failure: wasInterrupted || sendings.showsUnsent(error) ? "unsent" : "lost" };
  }

  if (error instanceof ServerError) {
    const { wasRepeated, isLate, hasAppliedNothing } = exchange;
    if (!response.ok) return { response: error, wasRepeated, isLate };

    // An error line in a successful response says nothing about the lines before it.
    return { response: error, wasRepeated, earlierMayBeApplied: !hasAppliedNothing };
  }
  return { failure: error instanceof ProtocolError ? "malformed" : "lost" };
}
