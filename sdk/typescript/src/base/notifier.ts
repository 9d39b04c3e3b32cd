/** Further callbacks are dropped while a mutex is held. */
const MAX_PENDING = 256;

/**
 * Keeps the user's callbacks out of a client's mutexes, because a callback may use the client. A
 * task cannot tell which mutexes its callers hold, so the notifier counts all of them.
 */
export class Notifier {
  private held = 0;
  private readonly pending: (() => void)[] = [];

  /** Calls `callback` now, or once no mutex is held. */
  notify(callback: () => void): void {
    if (this.held === 0) callback();
    else if (this.pending.length < MAX_PENDING) this.pending.push(callback);
  }

  hold(): void {
    this.held++;
  }

  release(): void {
    this.held--;
    if (this.held > 0) return;

    for (const callback of this.pending.splice(0)) {
      try {
        callback();
      } catch {
        // The error does not belong to the call that has released the mutex.
      }
    }
  }
}
