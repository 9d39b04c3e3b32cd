import type { Reply } from "./fetch.js";

/** A client that makes fewer calls would not profit from a search. */
const FOLLOWER_RESPONSES = 4;
/** Searches are rare, because the leader may be absent or behind a load balancer. */
const SEARCH_INTERVAL_MS = 10_000;

/** Tracks which endpoint is the leader, so that a write need not be forwarded. */
export class Leader {
  /** The endpoints whose last response has said that they lead. */
  private readonly leaders = new Set<string>();
  /** The cluster in each endpoint's last response with a role. */
  private readonly clusters = new Map<string, string | null>();
  private followerResponses = 0;
  private nextSearchMs = -Infinity;

  /** Notes the role that a response states. */
  observe(endpoint: string, { headers, status }: Reply): void {
    const role = headers.get("x-scribe-role");
    if (role) this.clusters.set(endpoint, headers.get("x-scribe-cluster"));
    if (role === "follower") this.followerResponses++;

    if (role === "leader" && status < 500) this.leaders.add(endpoint);
    else this.forget(endpoint);
  }

  forget(endpoint: string): void {
    this.leaders.delete(endpoint);
  }

  /**
   * Returns the leader of the cluster of `home`, which is the endpoint that other calls use. The
   * endpoints can still include the cluster that a restore has replaced.
   */
  find(home: string): string | undefined {
    if (this.leaders.has(home)) return home;
    const cluster = this.clusters.get(home);
    return [...this.leaders].find((endpoint) => this.clusters.get(endpoint) === cluster);
  }

  /** Reports whether a search for an unknown leader is due. If so, the caller starts it. */
  claimSearch(): boolean {
    if (this.followerResponses < FOLLOWER_RESPONSES) return false;

    const nowMs = performance.now();
    if (nowMs < this.nextSearchMs) return false;
    this.nextSearchMs = nowMs + SEARCH_INTERVAL_MS;
    return true;
  }
}
