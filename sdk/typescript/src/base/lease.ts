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
// period. A round ends when a timer fires that was started in it. All timers have the same delay, so
// those of earlier rounds have fired by then, unless the host has dropped them.

const RENEWAL_MS = 100;
const MAX_MISSED_ROUNDS = 8;

interface Lease {
  renewedIn: number;
  readonly release: () => void;
}

const leases = /* @__PURE__ */ new Set<Lease>();
let round = 0;

/**
 * Starts a lease, and returns the function that ends it. `release` is called once: by that function,
 * or about a second after the host has abandoned the caller, if other leases exist. It may run in
 * another request, so it must only update memory and resolve promises.
 */
export function acquireLease(release: () => void): () => void {
  const lease = { renewedIn: round, release };
  let timer: ReturnType<typeof setTimeout>;
  const renew = () => {
    lease.renewedIn = round;
    timer = setTimeout(() => {
      if (lease.renewedIn === round) startRound();
      renew();
    }, RENEWAL_MS);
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
  for (const lease of leases) if (round - lease.renewedIn > MAX_MISSED_ROUNDS) endLease(lease);
}

function endLease(lease: Lease): void {
  if (leases.delete(lease)) lease.release();
}
