import type { Reply } from "./fetch.js";

/** A client that makes fewer calls would not profit from a search. */
const FOLLOWER_RESPONSES = 4;
/** Searches are rare, because the leader may be absent or behind a load balancer. */
const SEARCH_INTERVAL_MS = 10_000;

/** Tracks which endpoint is the leader, so that a write need not be forwarded. */
export class Leader {
  endpoint?: string;
  private followerResponses = 0;
  private nextSearchMs = -Infinity;

  /** Notes the role that a response states. */
  observe(endpoint: string, { headers, status }: Reply): void {
    const role = headers.get("x-scribe-role");
    if (role === "follower") this.followerResponses++;

    if (role === "leader" && status < 500) this.endpoint = endpoint;
    else this.forget(endpoint);
  }

  forget(endpoint: string): void {
    if (this.endpoint === endpoint) this.endpoint = undefined;
  }

  /** Reports whether a search for the leader is due. If so, the caller must start it. */
  claimSearch(): boolean {
    if (this.endpoint || this.followerResponses < FOLLOWER_RESPONSES) return false;

    const nowMs = performance.now();
    if (nowMs < this.nextSearchMs) return false;
    this.nextSearchMs = nowMs + SEARCH_INTERVAL_MS;
    return true;
  }
}
