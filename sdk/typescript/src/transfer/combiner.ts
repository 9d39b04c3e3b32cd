// Lets concurrent calls share a request.
//
// A call that finds no request in flight is dispatched in the same turn of the event loop. Calls that
// arrive during a request form the next group, because overlapping requests each need a further proof
// that links their checkpoints. Sharing is only an attempt: a call whose group fails or stalls sends
// its own request, with its own retries and error.

import { abortable } from "../base/async.js";

const MAX_GROUP = 256;
/** How long a request in flight can delay the next group. */
const MAX_DELAY_MS = 50;
/** How long a call waits for its group, in which another call may need a store that hangs. */
const STALL_MS = 1000;
/** Extends that wait for each call in progress, so that a burst is not mistaken for a stall. */
const STALL_MS_PER_CALL = 10;

/** Starts the request of a group. An item without a result, or with an error, is sent alone. */
export type Share<T, R> = (items: T[], signal: AbortSignal) => Promise<R | undefined>[];

interface Member<T, R> {
  item: T;
  /** Ends the member's wait. Only the first call has an effect. */
  deliver: (result?: R) => void;
  /** Resolves when the member's call has returned. */
  done: Promise<void>;
}

export class Combiner<T, R> {
  private readonly queue = new Set<Member<T, R>>();
  private isDispatching = false;
  private callsInProgress = 0;

  constructor(private readonly share: Share<T, R>) {}

  /** Returns an item's result from a shared request, or else that of `sendAlone`. */
  async run(item: T, sendAlone: () => Promise<R>, signal?: AbortSignal): Promise<R> {
    signal?.throwIfAborted();
    let deliver!: (result?: R) => void;
    let finish!: () => void;
    const shared = new Promise<R | undefined>((resolve) => (deliver = resolve));
    const done = new Promise<void>((resolve) => (finish = resolve));
    const member = { item, deliver, done };
    this.queue.add(member);
    this.callsInProgress++;
    if (!this.isDispatching) void this.dispatch();
    try {
      const result = await abortable(shared, signal);
      return result ?? (await sendAlone());
    } finally {
      this.queue.delete(member);
      this.callsInProgress--;
      finish();
    }
  }

  /** Starts groups until the queue is empty. */
  private async dispatch(): Promise<void> {
    this.isDispatching = true;
    await Promise.resolve(); // Calls that have started together join the first group.
    while (this.queue.size > 0) {
      const group = [...this.queue].slice(0, MAX_GROUP);
      for (const member of group) this.queue.delete(member);
      await waitAtMost(this.serve(group), MAX_DELAY_MS);
    }
    this.isDispatching = false;
  }

  /** Runs the request of a group, and returns when all of its calls have. */
  private async serve(group: Member<T, R>[]): Promise<void> {
    if (group.length === 1) {
      group[0].deliver();
      return group[0].done;
    }
    // No member's signal may cancel the request of the others.
    const controller = new AbortController();
    const items = group.map(({ item }) => item);
    const results = this.share(items, controller.signal);
    for (const [i, { deliver }] of group.entries()) results[i].then(deliver, () => deliver());
    const done = Promise.all(group.map((member) => member.done));
    await waitAtMost(done, STALL_MS + STALL_MS_PER_CALL * this.callsInProgress);
    for (const { deliver } of group) deliver();
    controller.abort();
  }
}

async function waitAtMost(promise: Promise<unknown>, ms: number): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const timeout = new Promise((resolve) => (timer = setTimeout(resolve, ms)));
  await Promise.race([promise, timeout]);
  clearTimeout(timer);
}
