// Lets concurrent calls share a request.
//
// A call that finds no request in flight is dispatched in the same turn of the event loop. Calls that
// arrive during a request form the next group, because overlapping requests each need a further proof
// that links their checkpoints. Sharing is only an attempt: a call whose group fails or stalls sends
// its own request, with its own retries and error.
//
// The first call in the queue starts the next group. A dispatcher that served all calls would stop
// with the host's request that had started it: see base/lease.ts.

import { abortable } from "../base/async.js";
import { acquireLease } from "../base/lease.js";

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
  /** Makes the member start the next group. Only the first call has an effect. */
  lead: () => void;
  /** Resolves when the member's call has returned. */
  done: Promise<void>;
}

export class Combiner<T, R> {
  private readonly queue = new Set<Member<T, R>>();
  /** When the latest group has started, and the `done` of each of its members. */
  private latest?: { startedAt: number; calls: Promise<void>[] };
  private callsInProgress = 0;

  constructor(private readonly share: Share<T, R>) {}

  /** Returns an item's result from a shared request, or else that of `sendAlone`. */
  async run(item: T, sendAlone: () => Promise<R>, signal?: AbortSignal): Promise<R> {
    signal?.throwIfAborted();
    let deliver!: (result?: R) => void;
    let lead!: () => void;
    let finish!: () => void;
    const shared = new Promise<R | undefined>((resolve) => (deliver = resolve));
    const isFirst = new Promise<void>((resolve) => (lead = resolve));
    const done = new Promise<void>((resolve) => (finish = resolve));
    const member = { item, deliver, lead, done };
    const endLease = acquireLease(() => {
      this.callsInProgress--;
      if (this.queue.delete(member)) this.appointLeader();
      deliver();
      finish();
    });
    this.callsInProgress++;
    this.queue.add(member);
    // Calls that have started together join the group before this continues.
    void isFirst.then(() => this.dispatch(member));
    if (this.queue.size === 1) lead();
    try {
      const result = await abortable(shared, signal);
      return result ?? (await sendAlone());
    } finally {
      endLease();
    }
  }

  private appointLeader(): void {
    const [first] = this.queue;
    if (this.queue.size > 0) first.lead();
  }

  /** Starts the next group, unless its leader withdraws while the previous group is in flight. */
  private async dispatch(leader: Member<T, R>): Promise<void> {
    if (this.latest) {
      const { startedAt, calls } = this.latest;
      const delayMs = Math.min(startedAt + MAX_DELAY_MS - performance.now(), MAX_DELAY_MS);
      if (delayMs > 0) await waitAtMost(Promise.all(calls), delayMs);
    }
    if (!this.queue.has(leader)) return;
    const group = [...this.queue].slice(0, MAX_GROUP);
    for (const member of group) this.queue.delete(member);
    this.latest = { startedAt: performance.now(), calls: group.map(({ done }) => done) };
    this.appointLeader();
    await this.serve(group);
  }

  /** Runs the request of a group, and returns when all of its calls have. */
  private async serve(group: Member<T, R>[]): Promise<void> {
    if (group.length === 1) {
      group[0].deliver();
      return;
    }
    // The host may end the leader's request before the other members have their results.
    const endLease = acquireLease(() => group.forEach(({ deliver }) => deliver()));
    // No member's signal may cancel the request of the others.
    const controller = new AbortController();
    const items = group.map(({ item }) => item);
    const results = this.share(items, controller.signal);
    for (const [i, { deliver }] of group.entries()) results[i].then(deliver, () => deliver());
    const done = Promise.all(group.map((member) => member.done));
    await waitAtMost(done, STALL_MS + STALL_MS_PER_CALL * this.callsInProgress);
    endLease();
    controller.abort();
  }
}

async function waitAtMost(promise: Promise<unknown>, ms: number): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const timeout = new Promise((resolve) => (timer = setTimeout(resolve, ms)));
  await Promise.race([promise, timeout]);
  clearTimeout(timer);
}
