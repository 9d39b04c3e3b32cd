import { Mutex } from "../base/async.js";
import { Exchange } from "./exchange.js";
import type { Reply } from "./fetch.js";

/** How long a request waits before its endpoint is probed, and the timeout of that probe. */
const PROBE_MS = 1000;

type Liveness = "responds" | "fails" | "hangs";

/** The probes of one endpoint. Concurrent requests share the one in flight. */
interface Probes {
  readonly mutex: Mutex;
  latest?: { liveness: Liveness };
}

/**
 * Detects endpoints that hang, and searches for the leader. A request that is merely slow keeps its
 * whole timeout.
 */
export class Watchdog {
  private readonly probes = new Map<string, Probes>();
  /** The probes of the latest search. */
  private search: Exchange[] = [];

  constructor(
    private readonly endpoints: readonly string[],
    private readonly getLivez: (probe: Exchange, init?: RequestInit) => Promise<Reply>,
  ) {}

  /**
   * Aborts an exchange if its endpoint ignores a probe that another endpoint answers. It returns a
   * function that stops the monitoring.
   */
  monitor(exchange: Exchange, canRepeat = () => true): () => void {
    const spares = this.endpoints.filter((endpoint) => endpoint !== exchange.endpoint);
    if (spares.length === 0) return () => undefined;
    let isStopped = false;
    const moveTo = async (spare: string) => {
      if ((await this.probe(spare)) === "responds" && !isStopped && canRepeat())
        exchange.abort(new Error("no response to the request or to /livez"));
    };
    const inspect = async () => {
      if ((await this.probe(exchange.endpoint)) === "hangs") await Promise.all(spares.map(moveTo));
      if (!isStopped) timer = setTimeout(() => void inspect(), PROBE_MS);
    };
    let timer = setTimeout(() => void inspect(), PROBE_MS);
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  }

  probe(endpoint: string): Promise<Liveness> {
    const probes = this.probes.get(endpoint) ?? { mutex: new Mutex() };
    this.probes.set(endpoint, probes);
    const outdated = probes.latest;
    return probes.mutex.run(async () => {
      if (!probes.latest || probes.latest === outdated)
        probes.latest = { liveness: await this.sendProbe(new Exchange(endpoint, PROBE_MS)) };
      return probes.latest.liveness;
    });
  }

  /** Probes all endpoints but one in the background, so that `getLivez` sees their roles. */
  startSearch(skipped: string): void {
    const others = this.endpoints.filter((endpoint) => endpoint !== skipped);
    this.search = others.map((endpoint) => new Exchange(endpoint, PROBE_MS));
    for (const exchange of this.search) {
      exchange.unref();
      void this.sendProbe(exchange, { priority: "low" });
    }
  }

  endSearch(): void {
    for (const exchange of this.search.splice(0)) exchange.close();
  }

  private async sendProbe(exchange: Exchange, init?: RequestInit): Promise<Liveness> {
    try {
      exchange.response = await this.getLivez(exchange, init);
      await exchange.bytes(1 << 20); // The connection can then be reused.
      return exchange.response.status < 500 ? "responds" : "fails";
    } catch {
      return exchange.signal.aborted ? "hangs" : "fails";
    } finally {
      exchange.close();
    }
  }
}
