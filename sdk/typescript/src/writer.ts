import { type CallOptions, Mutex, sleep } from "./base/async.js";
import { type Data, toBytes, toText } from "./base/bytes.js";
import { Closable } from "./base/closable.js";
import { isHolding } from "./base/holder.js";
import { toKey } from "./base/keyrange.js";
import { serializable } from "./base/serialize.js";
import { Chunk, ChunkSender, type Outcome } from "./chunk.js";
import {
  type DroppedOperation,
  OutcomeUnknownError,
  ServerError,
  checkArgument,
  isControlFlow,
} from "./errors.js";
import type { Transport } from "./http/transport.js";
import {
  type Operation,
  encodeOperation,
  newOperation,
  stringify,
  withJsonType,
} from "./operation.js";
import { type Condition, type SubjectOption, checkOptions } from "./options.js";
import type { Prover } from "./proven/prover.js";
import { trackWriter, untrackWriter } from "./unflushed.js";

/** In base64 and with its key, a value of this size fits into a line of a stream. */
const MAX_VALUE_BYTES = 47 << 20;
/** A timer that is this late may have ended with the host's request that started it. */
const MAX_TIMER_LAG_MS = 1000;

/**
 * The outcome of one operation: its seq, or the reason why the ledger appended nothing. `proven` is set
 * if the client has proven the entry and its condition, and `signed` if that rests on a signed answer.
 */
export type WriterResult =
  | { key: string; seq: bigint; proven?: boolean; signed?: boolean; error?: undefined }
  | { key: string; seq?: undefined; proven?: undefined; signed?: undefined; error: ServerError };

export interface WriterOptions extends CallOptions {
  /** Receives the outcome of every operation, in order. Without it, a rejection is thrown. */
  onResult?: (result: WriterResult) => void;
  /** How long an operation may stay buffered. The default is 1000, and Infinity disables the timer. */
  flushIntervalMs?: number;
}

type WriterPutOptions = Omit<Condition, "ifUnchangedSince"> & SubjectOption;

/**
 * Writes many operations in few requests. Each succeeds or fails independently, and they are
 * applied once, in order. Await each call, which bounds memory, and finish with `close`.
 *
 * If a request fails, a later call throws. All operations that have no outcome stay queued,
 * including that of this call, and `flush` sends them again. If the next call repeats the one that
 * threw, its operation is applied only once. If an operation that may have been applied gets a
 * rejection that is not `final`, or the ledger may have forgotten its first attempt, it leaves the
 * queue. A call then throws an OutcomeUnknownError with it in `dropped`, even with `onResult`.
 *
 * A verifying client proves the operations of each request together. If that proof is missing, they
 * are dropped in the same way, with an UnprovenWriteError.
 *
 * An operation that the writer's own request adds, such as a log line of `fetch`, causes no
 * request. It is sent with the next other operation.
 */
export class Writer extends Closable {
  readonly #chunks: Chunk[] = [];
  readonly #mutex: Mutex;
  /** The outcomes that have arrived under the mutex, where `onResult` must not run. */
  readonly #outcomes: [Operation, Outcome | OutcomeUnknownError][] = [];
  readonly #sender: ChunkSender;
  readonly #options: WriterOptions;
  readonly #intervalMs: number;
  #timer?: ReturnType<typeof setTimeout>;
  /** When the timer should fire, on the clock of `performance.now`. */
  #timerDue = 0;
  /** The failure of the last background request, until a call throws it or a retry succeeds. */
  #failure?: { error: unknown };
  /** The first rejection, or error of `onResult`, that no call has thrown yet. */
  #rejection?: { error: unknown };
  /** The operations with an unknown outcome that `#rejection` stands for. */
  readonly #dropped: DroppedOperation[] = [];
  /** Identifies the latest call of `#drain` that sends all chunks, until it has ended. */
  #fullDrain?: symbol;
  /** The operation of the latest call, unless that was a flush. */
  #latest?: Operation;
  /** That operation, if its call threw. It has its own chunk, which the timer does not send. */
  #repeatable?: Operation;
  #isClosed = false;

  /** @internal */
  constructor(transport: Transport, prover: Prover | undefined, options: WriterOptions) {
    super();
    const { flushIntervalMs: ms = 1000 } = options;
    checkArgument(
      ms === Infinity || (ms > 0 && ms < 2 ** 31),
      "flushIntervalMs must be from 1 to 2147483647, or Infinity",
    );
    this.#mutex = new Mutex(transport.notifier);
    this.#sender = new ChunkSender(transport, prover);
    this.#options = options;
    this.#intervalMs = ms;
  }

  /** The number of operations that have no outcome yet. */
  get pending(): number {
    return this.#chunks.reduce((count, chunk) => count + chunk.items.length, 0);
  }

  async put(
    key: Data,
    value: Data,
    options: WriterPutOptions & { contentType?: string } = {},
  ): Promise<void> {
    checkOptions(options, PUT_OPTIONS);
    if (this.#add(newOperation("put", toKey(key), value, options))) await this.#sendClosed();
  }

  async putJson(key: Data, value: unknown, options: WriterPutOptions = {}): Promise<void> {
    await this.put(key, stringify(value), withJsonType(options));
  }

  async delete(key: Data, options: Pick<Condition, "ifSeq" | "ifExists"> = {}): Promise<void> {
    checkOptions(options, ["ifSeq", "ifExists"]);
    if (this.#add(newOperation("delete", toKey(key), "", options))) await this.#sendClosed();
  }

  /** Resolves once every operation is durable or rejected. */
  flush(): Promise<void> {
    return this.#flush(this.#options.signal);
  }

  /** Rejects further operations and flushes, even if the writer's signal has already aborted. */
  close(): Promise<void> {
    const { signal } = this.#options;
    this.#isClosed = true;
    return this.#flush(signal?.aborted ? undefined : signal);
  }

  /** @internal Sends all but the last `keep` chunks in the background. */
  startFlush(keep = 0): void {
    const { signal } = this.#options;
    void this.#drain(keep, signal, (error) => {
      this.#failure = { error };
      // A timer would inherit the context in which the framework rejects requests.
      if (isControlFlow(error)) return;
      if (!signal?.aborted) this.#scheduleFlush();
    });
  }

  async #flush(signal?: AbortSignal): Promise<void> {
    checkArgument(
      !isHolding(this.#mutex),
      "a writer cannot be flushed from within its own request",
    );
    this.#latest = this.#repeatable = undefined;
    await this.#drain(0, signal, (error) => {
      // The caller now decides whether the remaining operations are sent again.
      this.#stopFlushing();
      throw error;
    });
    this.#throwUnreported();
  }

  /** Queues an operation, and reports whether `#sendClosed` has something to send or to throw. */
  #add(op: Operation): boolean {
    // An error would fail the request of `close`.
    const isFromRequest = isHolding(this.#mutex);
    checkArgument(!this.#isClosed || isFromRequest, "the writer is closed");
    const isSmall =
      op.value.length <= MAX_VALUE_BYTES / 3 || toBytes(op.value).length <= MAX_VALUE_BYTES;
    checkArgument(isSmall, "a writer accepts values of up to 47 MiB; use putStream");
    if (isFromRequest) {
      // The timer leaves the last chunk alone while that has the operation of a call that threw.
      if (!this.#isClosed && !this.#repeatable) this.#append(op, false);
      return false;
    }

    const repeatable = this.#repeatable;
    this.#latest = op;
    this.#repeatable = undefined;
    if (repeatable && encodeOperation(repeatable, "") === encodeOperation(op, "")) {
      this.#scheduleFlush();
      return true;
    }
    const hasError = !!(this.#rejection ?? this.#failure);
    const isOnlyChunkInFlight = this.#chunks.length === 1 && !!this.#chunks[0].sendingSince;
    const chunk = this.#append(op, hasError);
    chunk.needsRequest = true;
    this.#scheduleFlush();

    const hasClosedChunk = chunk.items.length === 1 && this.#chunks.length > 1;
    if (hasError || !hasClosedChunk) return hasError;
    // A request may need the caller's mutex. In a browser, the caller may even be that request.
    return !isHolding() && !isOnlyChunkInFlight;
  }

  /** Adds an operation to the last chunk or to a new one, and returns that chunk. */
  #append(op: Operation, needsOwnChunk: boolean): Chunk {
    let chunk = this.#chunks.at(-1);
    if (needsOwnChunk || !chunk?.canAdd(op)) {
      chunk = new Chunk();
      this.#chunks.push(chunk);
    }
    chunk.add(op, !!this.#sender.prover);
    return chunk;
  }

  get #needsRequest(): boolean {
    return this.#chunks.some((chunk) => chunk.needsRequest);
  }

  #scheduleFlush(): void {
    const now = performance.now();
    if (this.#timer && now < this.#timerDue + MAX_TIMER_LAG_MS) return;
    trackWriter(this, this.#sender.transport);
    if (this.#intervalMs === Infinity) return;
    const delayMs = this.#timer ? 0 : this.#intervalMs;
    clearTimeout(this.#timer);
    const timer = setTimeout(() => {
      // In a Cloudflare Worker, one request cannot clear the timer of another.
      if (this.#timer === timer) void this.#flushOnTimer();
    }, delayMs);
    // The end of the program flushes too, and need not wait for the timer.
    timer.unref?.();
    this.#timer = timer;
    this.#timerDue = now + delayMs;
  }

  async #flushOnTimer(): Promise<void> {
    this.#timer = undefined;
    const drain = this.#fullDrain;
    if (drain) {
      // Overlapping retries would keep the process alive throughout an outage.
      await this.#mutex.waitForTasks();
      const isAbandoned = this.#fullDrain === drain;
      if (!isAbandoned) return;
    }
    this.startFlush(this.#repeatable ? 1 : 0);
  }

  #stopFlushing(): void {
    clearTimeout(this.#timer);
    this.#timer = this.#failure = undefined;
    if (!this.#rejection) untrackWriter(this);
  }

  /** Starts to send the closed chunks, so that the server works while the next one is filled. */
  async #sendClosed(): Promise<void> {
    const op = this.#latest;
    await this.#mutex.waitForTasks();
    if (isControlFlow(this.#failure?.error)) {
      // The error may belong to another caller, so this one makes its own attempt.
      this.#failure = undefined;
      this.startFlush(1);
      await this.#mutex.waitForTasks();
    }
    if (op === this.#latest && (this.#rejection ?? this.#failure)) {
      this.#repeatable = op;
      // The operations of the failed request's own functions must not follow its chunk.
      while (this.#chunks.at(-1)?.needsRequest === false) this.#chunks.pop();
    }
    this.#throwUnreported();
    this.startFlush(1);
    await sleep(0); // A loop of calls would otherwise keep the request from leaving.
  }

  #throwUnreported(): void {
    const unreported = this.#rejection ?? this.#failure;
    this.#rejection = this.#failure = undefined;
    if (!this.#needsRequest) this.#stopFlushing();
    if (!unreported) return;

    const dropped = this.#dropped.splice(0);
    if (dropped.length > 0) listDropped(unreported.error as OutcomeUnknownError, dropped);
    throw unreported.error;
  }

  /** Sends all but the last `keep` chunks. `onError` runs before the next drain can begin. */
  async #drain(
    keep: number,
    signal: AbortSignal | undefined,
    onError: (error: unknown) => void,
  ): Promise<void> {
    const drain = Symbol();
    if (keep === 0) this.#fullDrain = drain;
    const send = async () => {
      try {
        // Chunks that are added meanwhile could keep the drain from ever ending.
        const due = this.#chunks.slice(0, this.#chunks.length - keep);
        const last = due.findLast((chunk) => chunk.needsRequest);
        while (last && this.#chunks.includes(last)) await this.#sendFirstChunk(signal);
        if (keep === 0 && this.#needsRequest) this.#scheduleFlush();
      } catch (error) {
        onError(error);
      } finally {
        if (this.#fullDrain === drain) this.#fullDrain = undefined;
      }
    };
    try {
      await this.#mutex.run(send);
    } finally {
      for (const [op, outcome] of this.#outcomes.splice(0)) this.#report(op, outcome);
      if (!this.#needsRequest) this.#stopFlushing();
      // A failed flush has stopped the tracking, but the end of the program must still report this.
      if (this.#rejection) trackWriter(this, this.#sender.transport);
    }
  }

  async #sendFirstChunk(signal?: AbortSignal): Promise<void> {
    const [chunk] = this.#chunks;
    const [first] = chunk.items;
    const outcomes = await this.#sender.send(chunk, { signal });
    if (chunk.items[0] !== first) return; // Another drain has taken over the mutex.
    const items = chunk.items.splice(0, outcomes.length);
    if (chunk.items.length === 0) this.#chunks.shift();
    this.#failure = undefined;
    items.forEach(({ op }, i) => this.#outcomes.push([op, outcomes[i]]));
  }

  #report(op: Operation, outcome: Outcome | OutcomeUnknownError): void {
    if (outcome instanceof OutcomeUnknownError) {
      // No other error may hide an unknown outcome.
      if (this.#dropped.length === 0) this.#rejection = { error: outcome };
      this.#dropped.push({ key: toText(op.key), idempotencyKey: outcome.idempotencyKey ?? "" });
      return;
    }

    const { onResult } = this.#options;
    try {
      if (outcome instanceof ServerError && !onResult) throw outcome;
      onResult?.(
        outcome instanceof ServerError
          ? { key: toText(op.key), error: outcome }
          : serializable({
              key: toText(op.key),
              seq: outcome.seq,
              ...(outcome.proven && { proven: true }),
              ...(outcome.signed && { signed: true }),
            }),
      );
    } catch (error) {
      this.#rejection ??= { error };
    }
  }
}

/** Adds the dropped operations to an error, and to its message, the only report at exit. */
function listDropped(error: OutcomeUnknownError, dropped: DroppedOperation[]): void {
  const keys = dropped.map(({ key }) => JSON.stringify(key.slice(0, 200)));
  error.dropped = dropped;
  error.message += `; the writer has dropped the operations with an unknown outcome on ${keys.join(", ")}`;
}

const PUT_OPTIONS = ["contentType", "subject", "noSubject", "ifSeq", "ifAbsent", "ifExists"];
