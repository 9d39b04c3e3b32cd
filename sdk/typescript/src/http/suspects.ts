// A ledger applies a proven write before the client can reject its checkpoint. Every endpoint
// therefore starts as a suspect, and becomes one again after any untrusted checkpoint: it gets no
// proven write until it has presented a trusted checkpoint.

import { type CallOptions, Mutex, abortable } from "../base/async.js";
import { isHolding } from "../base/holder.js";
import {
  InconclusiveError,
  ServerError,
  StaleError,
  TrustStoreError,
  UnavailableError,
  VerificationError,
  hasCode,
  isControlFlow,
  messageOf,
} from "../errors.js";
import { isTemporary } from "./outcome.js";

/** The trust of a verifying client, as far as it decides where a request may go. */
export interface Guard {
  /** The number of entries that the pin covers. */
  readonly size: bigint;
  /** Verifies the published checkpoint of the endpoint that the context names. */
  checkEndpoint(context: CallOptions & { endpoint: number }): Promise<unknown>;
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
  /** The endpoint has no checkpoint yet, as in a new ledger. */
  readonly isUnpublished: boolean;

  constructor(override readonly cause: unknown) {
    const isUnpublished = hasCode(cause, "no_route");
    const message = messageOf(cause);
    const text = isUnpublished ? `it has published no checkpoint (${message})` : message;
    super(text, { status: 503, code: "unchecked" });
    this.isUnpublished = isUnpublished;
    this.isUntrusted = isDistrust(cause);
    this.isRejected = cause instanceof ServerError && !isTemporary(cause) && !isUnpublished;
  }
}

/** The endpoints that must pass a check before their next proven write. */
export class Suspects {
  /** Each call of `suspectAll` starts a new set, which voids the checks in flight. */
  private unchecked: Set<number>;
  private hasMetUntrusted = false;
  /** Whether any endpoint has ever passed its check. */
  hasCleared = false;
  /** Held by the check of an endpoint that concurrent calls wait for. */
  private readonly mutexes: Mutex[];

  constructor(endpoints: readonly string[]) {
    this.unchecked = new Set(endpoints.keys());
    this.mutexes = endpoints.map(() => new Mutex());
  }

  has(endpoint: number): boolean {
    return this.unchecked.has(endpoint);
  }

  suspectAll(): void {
    this.unchecked = new Set(this.mutexes.keys());
    this.hasMetUntrusted = true;
  }

  /** Whether a checkpoint was untrusted, and no endpoint has been cleared since. */
  get areAllDistrusted(): boolean {
    return this.hasMetUntrusted && this.unchecked.size === this.mutexes.length;
  }

  /** Checks a suspect endpoint, and returns why it must not get a proven write. */
  async clear(guard: Guard, endpoint: number, { signal }: CallOptions) {
    const mutex = this.mutexes[endpoint];
    const check = async () => {
      const { unchecked } = this;
      if (unchecked.has(endpoint)) await guard.checkEndpoint({ signal, endpoint });
      unchecked.delete(endpoint);
      this.hasCleared = true;
    };
    try {
      if (!mutex.isHeld) {
        await mutex.run(check, signal);
        return undefined;
      }

      // The other check may be the caller, or may need a mutex that the caller holds.
      if (!isHolding()) await abortable(mutex.waitForTasks(), signal);
      // Only a success is shared, because a failure may be the other call's cancellation.
      await check();
      return undefined;
    } catch (error) {
      signal?.throwIfAborted();
      if (isControlFlow(error)) throw error;
      return new FailedCheck(error);
    }
  }
}

export function isFailedCheck(failure: unknown): failure is FailedCheck {
  return failure instanceof FailedCheck;
}

export function isFinalCheck(failure: unknown): boolean {
  return isFailedCheck(failure) && (failure.isUntrusted || failure.isRejected);
}

/** Reports whether no endpoint has passed its check, and one belongs to a new ledger. */
export function awaitsFirstCheckpoint(failures: unknown[]): boolean {
  return failures.every(isFailedCheck) && failures.some((check) => check.isUnpublished);
}

/** Returns the error of a write for which no endpoint has passed the check. */
export function explainChecks(checks: FailedCheck[], reasons: string): unknown {
  // The write would have failed in the same way, for example with a lost access key.
  const rejected = checks.find((check) => check.isRejected);
  if (rejected) return rejected.cause;
  const unasked = checks.find((check) => !check.isUntrusted && !check.isUnpublished);
  const untrusted = `no endpoint presents a trusted checkpoint: ${reasons}`;
  const why = unasked
    ? `some endpoints could not be asked, and among the others ${untrusted}`
    : `${untrusted}; check that the endpoints and the verifier key belong to the same ledger; after a restore, give the client the new verifier key, and accept any loss with scribe trust accept-loss`;
  const { cause } = unasked ?? checks[0];
  return new UnavailableError(`nothing was written by this attempt, because ${why}`, {
    cause,
  });
}
