// Detects work that the host has abandoned.
//
// Cloudflare Workers run many requests against one client. Timers and I/O belong to the request that
// has started them. When that request ends or is canceled, its code stops at the current `await`, and
// no `finally` block runs. A request that waits without a timer or I/O of its own is canceled too.
//
// Work that holds shared state, or waits for it, therefore has a lease, which its own timer renews.
// The timer keeps a waiting request alive, and expires the leases whose timers have stopped.
//
// Age is counted in rounds, because a clock would expire every lease after a busy or suspended
// period. A round ends when a timer fires that was started in it, so it lasts at least RENEWAL_MS.
// A timer of n times that delay has therefore fired n rounds later, unless the host has dropped it.

const RENEWAL_MS = 100;
const MAX_MISSED_ROUNDS = 8;
/** More leases than this renew less often, or a long queue would take all CPU time. */
const RENEWALS_PER_ROUND = 1000;

interface Lease {
  /** The round by which the timer should have fired. */
  dueIn: number;
  readonly release: () => void;
}

const leases = /* @__PURE__ */ new Set<Lease>();
let round = 0;

/**
 * Starts a lease, and returns the function that ends it. `release` is called once: by that function,
 * or after the host has abandoned the caller, if other leases exist. That takes about a second, and
 * longer among thousands of leases. `release` may run in another request, so it must only update
 * memory and resolve promises.
 */
export function acquireLease(release: () => void): () => void {
  const lease = { dueIn: round, release };
  let timer: ReturnType<typeof setTimeout>;
  const renew = () => {
    const startedIn = round;
    const rounds = 1 + Math.floor(leases.size / RENEWALS_PER_ROUND);
    lease.dueIn = startedIn + rounds;
    timer = setTimeout(() => {
      if (startedIn === round) startRound();
      renew();
    }, rounds * RENEWAL_MS);
    timer.unref?.();
  };
  renew();
  leases.add(lease);
  return () => {
    clearTimeout(timer);
    endLease(lease);
  };
}

function startRound(): void {
  round++;
  for (const lease of leases) if (round - lease.dueIn >= MAX_MISSED_ROUNDS) endLease(lease);
}

function endLease(lease: Lease): void {
  if (leases.delete(lease)) lease.release();
}
