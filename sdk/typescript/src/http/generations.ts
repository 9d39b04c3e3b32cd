import { parseUint } from "../base/fields.js";
import type { Reply } from "./fetch.js";

export const OUTDATED = "it is not known to belong to the cluster of the latest failover";

/**
 * Keeps requests from a cluster that a failover has replaced, which would lose their writes. Each
 * failover increments the generation that responses report.
 */
export class Generations {
  private readonly reported = new Map<string, bigint>();
  private newest = 0n;

  observe(endpoint: string, { headers, ok }: Reply): void {
    const generation = parseUint(headers.get("x-scribe-generation") ?? "") ?? 0n;
    if (!generation && !ok && !headers.has("x-scribe-region")) return; // A proxy may have responded.
    this.reported.set(endpoint, generation);
    if (generation > this.newest) this.newest = generation;
  }

  /** Starts again after a restore, which may have returned to an earlier generation. */
  forget(): void {
    this.reported.clear();
    this.newest = 0n;
  }

  isOutdated(endpoint: string): boolean {
    return (this.reported.get(endpoint) ?? 0n) < this.newest;
  }
}
