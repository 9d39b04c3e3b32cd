import { abortable, chunksOf, onAbort } from "../base/async.js";
import { type Bytes, concat } from "../base/bytes.js";
import { ProtocolError, UnavailableError } from "../errors.js";
import type { Reply } from "./fetch.js";
import { describeFailure } from "./problem.js";
import type { Instant } from "./resend.js";
import type { Sendings } from "./sendings.js";
import { isTruncated } from "./truncation.js";

/** The part of `Watchdog` that an exchange uses. */
interface Monitor {
  monitor(exchange: Exchange): () => void;
}

/** The largest response that is held in memory, unless its route has a lower limit. */
export const MAX_RESPONSE_BYTES = 512 << 20;

/** One request to one endpoint, with its timeout and its response. It must be closed. */
export class Exchange {
  response!: Reply;
  /** When the request was passed to `fetch`. */
  sentAt?: Instant;
  /** What `fetch` was seen to do with the request. It is set together with `sentAt`. */
  sendings?: Sendings;
  /** Set if the request is a resend that the node rejects if a proxy drops its age. */
  isLate?: boolean;
  /** Set if the lines of a stream's response show that none of its operations is applied. */
  hasAppliedNothing?: boolean;
  /** If set, `bytes` calls it with the whole body, and fails if it throws. */
  checkBody?: (body: Uint8Array) => void;
  /** The bytes that have arrived after the line that `lines` has yielded last. */
  unread?: Uint8Array;
  private readonly controller = new AbortController();
  private readonly unsubscribe: () => void;
  private timer?: ReturnType<typeof setTimeout>;
  private stopMonitor?: () => void;
  private isComplete = false;

  constructor(
    readonly endpoint: string,
    private readonly timeoutMs: number,
    private readonly caller?: AbortSignal,
  ) {
    this.unsubscribe = onAbort(caller, () => this.abort(caller?.reason));
    this.extend();
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /** Whether `fetch` was seen to send the request more than once. */
  get wasRepeated(): boolean {
    return (this.sendings?.count ?? 0) > 1;
  }

  /** Restarts the timeout, because the exchange has made progress. */
  extend(ms = this.timeoutMs): void {
    clearTimeout(this.timer);
    if (this.signal.aborted) return;
    this.timer = setTimeout(() => this.abort(new Error(`no response within ${ms} ms`)), ms);
  }

  /** Lets the process exit while the current timeout runs. */
  unref(): void {
    this.timer?.unref?.();
  }

  /** Reads the whole body within the timeout. */
  async bytes(limit = MAX_RESPONSE_BYTES): Promise<Bytes> {
    const body = await (this.response.readAll?.(limit) ?? this.readStream(limit));
    if (!body) throw this.tooLarge(limit);
    this.isComplete = true;
    // Like the errors of `fetch`, this one is retried.
    if (isTruncated(this.response, body)) throw new Error("the response has ended early");
    this.checkBody?.(body);
    return body;
  }

  /** Yields the body and closes the exchange. The timeout and the watchdog apply to each wait. */
  async *chunks(idleMs = this.timeoutMs, watchdog?: Monitor): AsyncGenerator<Uint8Array> {
    const resume = () => {
      this.extend(idleMs);
      this.stopMonitor = watchdog?.monitor(this);
    };
    try {
      resume();
      for await (const chunk of this.response.body
        ? chunksOf(this.response.body, this.signal)
        : []) {
        this.pause();
        yield chunk;
        resume();
      }
    } catch (cause) {
      this.caller?.throwIfAborted();
      throw new UnavailableError(
        `the response from ${this.endpoint} was interrupted: ${describeFailure(cause)}`,
        { cause },
      );
    } finally {
      this.close();
    }
  }

  /** Yields the complete lines of the body, without their newlines. */
  async *lines(idleMs: number, watchdog: Monitor): AsyncGenerator<Uint8Array> {
    let [pending, size]: [Uint8Array[], number] = [[], 0];
    for await (let chunk of this.chunks(idleMs, watchdog)) {
      for (let end = chunk.indexOf(10); end >= 0; end = chunk.indexOf(10)) {
        this.unread = chunk.subarray(end + 1);
        yield concat([...pending, chunk.subarray(0, end)]);
        [pending, size, chunk] = [[], 0, this.unread];
      }
      pending.push(chunk);
      if ((size += chunk.length) > MAX_RESPONSE_BYTES) throw this.tooLarge(MAX_RESPONSE_BYTES);
    }
  }

  /** Stops the timeout while the caller, and not the server, is being waited for. */
  pause(): void {
    this.stopMonitor?.();
    clearTimeout(this.timer);
  }

  abort(reason: unknown): void {
    this.controller.abort(reason);
  }

  /** Releases the timer, and the connection if the response is unfinished. */
  close(): void {
    this.pause();
    this.unsubscribe();
    if (!this.isComplete) this.controller.abort();
  }

  /** Returns the body, or undefined if it exceeds `limit` bytes. */
  private async readStream(limit: number): Promise<Bytes | undefined> {
    const chunks: Bytes[] = [];
    const reader = this.response.body?.getReader();
    for (let size = 0; reader;) {
      // The body from a caller's `fetch` may not observe the signal.
      const { done, value } = await abortable(reader.read(), this.signal);
      if (done) break;
      chunks.push(value);
      size += value.length;
      if (size > limit) return undefined;
    }
    return chunks.length === 1 ? chunks[0] : concat(chunks);
  }

  private tooLarge(limit: number): ProtocolError {
    return new ProtocolError(`the response from ${this.endpoint} exceeds ${limit} bytes`);
  }
}
