import { type Metrics, type Status, isUp } from "../cluster.js";
import { useLoad } from "../load.js";
import { type Session, useSession } from "../session.js";
import { formatBytes, formatDuration } from "../ui/index.js";
import { Chart } from "./chart.js";
import { type History, type Sample, addReading } from "./samples.js";

const POLL_MS = 2000;
/** Limits the wait for a member, so that one that hangs does not stop the charts. */
const TIMEOUT_MS = 3000;

/** The history outlives the page, so that the charts continue after a visit to another one. */
const histories = new WeakMap<Session, History>();

const compact = new Intl.NumberFormat("en-US", {
  notation: "compact",
  maximumSignificantDigits: 3,
});

/** Polls the metrics of every member that is up. */
export function useHistory(status: Status | undefined): History {
  const session = useSession();
  const current = () => histories.get(session) ?? { samples: [] };
  const ids = status?.members.filter((m) => isUp(m, status)).map((m) => m.node_id) ?? [];
  // A load balancer can send /metrics to any member, whereas a relayed request names one.
  const paths = ids.length > 0 ? ids.map((id) => `/cluster/relay/${id}/metrics`) : ["/metrics"];

  async function poll(signal: AbortSignal): Promise<void> {
    if (!status) return;
    const results = await Promise.allSettled(
      paths.map((path) => session.request<Metrics>(path, { signal, timeoutMs: TIMEOUT_MS })),
    );
    if (signal.aborted) return;
    const nodes = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
    histories.set(session, addReading(current(), { time: Date.now() / 1000, nodes }));
  }
  useLoad(poll, [status && paths.join()], POLL_MS);
  return current();
}

export function Activity({ samples }: { samples: Sample[] }) {
  return (
    <div class="charts">
      <Chart
        title="Throughput"
        samples={samples}
        series={{ writes: "Entries", reads: "Reads" }}
        format={(n) => compact.format(n < 10 ? Number(n.toFixed(1)) : Math.round(n))}
        unit="/s"
        minRange={4}
      />
      <Chart
        title="Write latency"
        samples={samples}
        series={{ writeP50: "Median", writeP99: "99th percentile" }}
        format={formatDuration}
        minRange={0.001}
      />
      <Chart
        title="Read latency"
        samples={samples}
        series={{ readP50: "Median", readP99: "99th percentile" }}
        format={formatDuration}
        minRange={0.001}
      />
      <Chart
        title="Disk"
        samples={samples}
        series={{ free: "Free on the fullest disk" }}
        format={formatBytes}
        minRange={1024}
        isBinary
      />
    </div>
  );
}
