// How a failure affects the rest of a list: docs/reference/format/transfer.md#lists-in-the-clients.

import { onAbort } from "../base/async.js";
import {
  ForkError,
  InconclusiveError,
  OutcomeUnknownError,
  TrustStoreError,
  UnauthenticatedError,
  UnavailableError,
  UnprovableError,
  VerificationError,
  hasCode,
  isControlFlow,
  messageOf,
} from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import type { Settled } from "./ledger.js";

/** The outages that concern only some transfers. */
const STORE_OUTAGES = ["cold_unavailable", "key_store_unavailable"];

/** Runs the requests of one list, and remembers their failures. It must be closed. */
export class Failures {
  private readonly controller = new AbortController();
  /** Its signal aborts when the caller's does, or when the cluster or the client cannot work. */
  readonly context: Context = { signal: this.controller.signal };
  readonly close: () => void;

  constructor(
    private readonly transport: Transport,
    signal: AbortSignal | undefined,
  ) {
    this.close = onAbort(signal, () => this.controller.abort(signal?.reason));
  }

  /** Whether no further request is sent. */
  get isStopped(): boolean {
    return this.controller.signal.aborted;
  }

  /** Prevents further requests. The transfers that were not sent get an error with this cause. */
  stop(cause: unknown): void {
    this.controller.abort(isControlFlow(cause) ? cause : causedByAnother(cause));
  }

  /** Runs a step, and returns its error instead of throwing it. */
  async settle<T>(step: () => Promise<T>): Promise<Settled<T>> {
    try {
      return { value: await step() };
    } catch (error) {
      this.remember(error instanceof OutcomeUnknownError ? error.cause : error);
      return { error };
    }
  }

  /** Runs a shared read. If that fails, it repeats the read in halves to find the items at fault. */
  async readInHalves<T, R>(
    items: T[],
    read: (items: T[], context: Context) => Promise<R[]>,
  ): Promise<Settled<R>[]> {
    if (items.length === 0) return [];
    const all = await this.settle(() => read(items, this.context));
    if ("value" in all) return all.value.map((value) => ({ value }));
    if (items.length === 1 || this.isStopped) return items.map(() => all);
    const middle = Math.ceil(items.length / 2);
    const first = await this.readInHalves(items.slice(0, middle), read);
    const second = await this.readInHalves(items.slice(middle), read);
    return [...first, ...second];
  }

  private remember(cause: unknown): void {
    // The outage has had its retries, which would otherwise be multiplied by the number of transfers.
    if (isStoreOutage(cause)) this.context.finalCodes = STORE_OUTAGES;
    const isUntrusted =
      cause instanceof VerificationError && this.transport.suspects.areAllDistrusted;
    if (isControlFlow(cause) || isUntrusted || isAboutCluster(cause)) this.stop(cause);
  }
}

/** Reports whether every further request would fail too, possibly after all of its retries. */
export function isAboutCluster(error: unknown): boolean {
  if (isStoreOutage(error)) return false;
  if (hasCode(responseOf(error), "cannot_sign", "disk_full")) return true;
  const classes = [
    UnavailableError,
    UnauthenticatedError,
    ForkError,
    InconclusiveError,
    TrustStoreError,
  ];
  return classes.some((Class) => error instanceof Class);
}

function isStoreOutage(error: unknown): boolean {
  return hasCode(responseOf(error), ...STORE_OUTAGES);
}

/** Returns the server's error that an error of the client wraps, or else the error itself. */
function responseOf(error: unknown): unknown {
  const isWrapper = error instanceof UnavailableError || error instanceof UnprovableError;
  return isWrapper ? error.cause : error;
}

function causedByAnother(cause: unknown): UnavailableError {
  const message = `another transfer of the call has failed: ${messageOf(cause)}`;
  return new UnavailableError(message, { cause });
}
