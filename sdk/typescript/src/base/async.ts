import { runHolding } from "./holder.js";
import { acquireLease } from "./lease.js";
import type { Notifier } from "./notifier.js";

/** Options that every call accepts. */
export interface CallOptions {
  /** Cancels the call, which rejects with the signal's reason, or with an OutcomeUnknownError. */
  signal?: AbortSignal;
}

// One listener serves all calls that share a signal, because Node.js warns about the eleventh.
const subscribers = /* @__PURE__ */ new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `callback` when `signal` aborts, and returns a function that unsubscribes. */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (!signal) return () => undefined;
  const callbacks = subscribers.get(signal) ?? new Set();
  if (!subscribers.has(signal)) {
    subscribers.set(signal, callbacks);
    signal.addEventListener("abort", () => callbacks.forEach((notify) => notify()));
  }
  callbacks.add(callback);
  if (signal.aborted) callback();
  return () => callbacks.delete(callback);
}

/** Waits for `promise`, unless `signal` aborts first. */
export async function abortable<T>(promise: Promise<T>, signal?: AbortSignal): Promise<T> {
  let unsubscribe!: () => void;
  try {
    return await new Promise<T>((resolve, reject) => {
      unsubscribe = onAbort(signal, () => reject(signal?.reason as Error));
      promise.then(resolve, reject);
    });
  } finally {
    unsubscribe();
  }
}

export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    await abortable(new Promise((resolve) => (timer = setTimeout(resolve, ms))), signal);
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the wait before retry `n`, counting from 1. It doubles, and half of it is random. */
export function backoff(n: number, minMs: number, maxMs: number): number {
  return (Math.min(maxMs, minMs * 2 ** (n - 1)) * (1 + Math.random())) / 2;
}

/**
 * Runs tasks one at a time, in order. A task that the host has abandoned loses its place when its
 * lease expires. The host could merely have delayed it, so a task for which an overlap would be
 * unsafe checks the shared state again before it changes that.
 */
export class Mutex {
  /** The function that wakes each task. The first task holds the mutex. */
  private readonly queue = new Set<() => void>();

  constructor(private readonly notifier?: Notifier) {}

  /** Whether a task is running or waiting. */
  get isHeld(): boolean {
    return this.queue.size > 0;
  }

  async run<T>(task: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    for (;;) {
      let wake!: () => void;
      const woken = new Promise<void>((resolve) => (wake = resolve));
      const endLease = acquireLease(() => this.leave(wake));
      if (!this.isHeld) this.grant(wake);
      this.queue.add(wake);
      try {
        await abortable(woken, signal);
        const hasExpired = !this.queue.has(wake);
        if (!hasExpired) return await runHolding(this, task);
      } finally {
        endLease();
      }
    }
  }

  /** Waits until the tasks so far have ended or are found to be abandoned. */
  async waitForTasks(): Promise<void> {
    if (this.isHeld) await this.run(() => Promise.resolve());
  }

  private grant(wake: () => void): void {
    this.notifier?.hold();
    wake();
  }

  private leave(wake: () => void): void {
    const [holder] = this.queue;
    this.queue.delete(wake);
    if (wake !== holder) {
      wake(); // If its lease has expired by mistake, the task joins the queue again.
      return;
    }
    const [next] = this.queue;
    // A callback can start a task, which takes the mutex itself if none was waiting.
    const hasWaiter = this.isHeld;
    this.notifier?.release();
    if (hasWaiter) this.grant(next);
  }
}

/** Maps `items` with at most `limit` calls in flight, and stops at the first failure. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  limit: number,
  convert: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  let next = 0;
  const work = async () => {
    for (let i = next++; i < items.length; i = next++) results[i] = await convert(items[i]);
  };
  try {
    await Promise.all(Array.from({ length: limit }, work));
  } finally {
    next = items.length;
  }
  return results;
}

/** Iterates over a stream, which not every browser can do natively, and cancels it on exit. */
export async function* chunksOf(
  stream: ReadableStream<Uint8Array>,
  signal?: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  const next = () => abortable(reader.read(), signal);
  try {
    for (let read = await next(); !read.done; read = await next()) yield read.value;
  } finally {
    reader.cancel().catch(() => undefined);
  }
}

/** Returns a stream that pulls from `chunks` on demand. `release` runs if it is canceled. */
export function streamOf(
  chunks: AsyncIterator<Uint8Array>,
  release?: () => void,
): ReadableStream<Uint8Array> {
  const source: UnderlyingDefaultSource<Uint8Array> = {
    async pull(controller) {
      const next = await chunks.next();
      if (next.done) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: release,
  };
  return new ReadableStream(source, { highWaterMark: 0 });
}
