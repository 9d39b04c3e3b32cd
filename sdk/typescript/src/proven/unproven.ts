// Repeats a write whose receipt has arrived without a proof. sdk/testdata/proven_writes.json
// specifies this for all clients.

import { sleep } from "../base/async.js";
import {
  OutcomeUnknownError,
  ServerError,
  UnavailableError,
  UnprovenWriteError,
  UnwitnessedError,
  VerificationError,
  messageOf,
} from "../errors.js";
import { isTemporary } from "../http/outcome.js";
import { type Context, type Transport, retryDelay } from "../http/transport.js";

/** Reports whether a proof has failed without evidence of forgery, and may succeed later. */
export function isMissingProof(error: unknown, { signal }: Context): boolean {
  if (signal?.aborted && error === signal.reason) return true;
  if (error instanceof ServerError) return error.status >= 500 || isTemporary(error);
  return error instanceof UnavailableError || error instanceof UnwitnessedError;
}

/** Calls `send` again while it throws an UnprovenWriteError, until the call's time has passed. */
export async function repeatUntilProven<T>(
  transport: Transport,
  send: () => Promise<T>,
  context: Context,
): Promise<T> {
  const { signal } = context;
  let unproven: UnprovenWriteError | undefined;
  let endMs: number | undefined;
  for (let round = 1; ; round++) {
    try {
      return await send();
    } catch (error) {
      if (error instanceof UnprovenWriteError && error !== signal?.reason) unproven = error;
      else if (unproven) checkResendFailure(error, unproven, context);
      else throw error;
    }

    const waitMs = retryDelay(round);
    endMs ??= performance.now() + transport.timeoutMs;
    if (transport.attempts === 1 || performance.now() + waitMs > endMs) throw unproven;

    transport.avoidWriteEndpoint();
    await sleep(waitMs, signal).catch(() => undefined);
    if (signal?.aborted) throw unproven;
  }
}

/** Throws the error of the call, unless another resend may succeed. */
function checkResendFailure(error: unknown, unproven: UnprovenWriteError, context: Context): void {
  const isUnknown = error instanceof OutcomeUnknownError;
  const cause = isUnknown ? error.cause : error;
  if (isUnknown && (error.isForgotten || cause instanceof VerificationError)) throw error;
  if (isMissingProof(cause, context)) return;

  // The write has a receipt, so not even a final rejection shows that it has failed.
  const reason = `${messageOf(unproven.cause)}, and its resend has failed: ${messageOf(cause)}`;
  throw new UnprovenWriteError(unproven.idempotencyKey, cause, reason);
}
