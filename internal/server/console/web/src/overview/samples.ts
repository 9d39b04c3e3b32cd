import type { Bucket, Metrics } from "../cluster.js";

/** The time that the charts show. Older samples are dropped. */
export const WINDOW_SECONDS = 300;
/** Readings further apart than this are not compared, for example after the tab was hidden. */
const MAX_GAP_SECONDS = 15;

const WRITE_ROUTES = ["kv_put", "kv_delete", "batch"];
const READ_ROUTES = [
  "kv_get",
  "get_many",
  "state_proof",
  "history",
  "range",
  "entries",
  "verify",
  "latest_proof",
  "range_proof",
];

/** The metrics of all members that responded, at a Unix time in seconds. */
export interface Reading {
  time: number;
  nodes: Metrics[];
}

/** The activity since the previous reading. Latencies are in seconds, and absent while idle. */
export interface Sample {
  time: number;
  writes?: number;
  reads?: number;
  writeP50?: number;
  writeP99?: number;
  readP50?: number;
  readP99?: number;
  /** The free bytes of the fullest disk. */
  free?: number;
}

export interface History {
  last?: Reading;
  samples: Sample[];
}

export function addReading({ last, samples }: History, reading: Reading): History {
  const { time, nodes } = reading;
  const kept = samples.filter(
    (sample) => time - WINDOW_SECONDS < sample.time && sample.time < time,
  );
  const disks = nodes.flatMap((node) => node.disk?.free_bytes ?? []);
  const sample: Sample = { time, free: disks.length > 0 ? Math.min(...disks) : undefined };
  if (last && time - last.time <= MAX_GAP_SECONDS) Object.assign(sample, compare(last, reading));
  else if (last && last.time + 1 < time && kept.length > 0) kept.push({ time: last.time + 1 });
  return { last: reading, samples: [...kept, sample] };
}

function compare(earlier: Reading, later: Reading): Partial<Sample> {
  // A member that has restarted counts from zero again.
  const pairs = later.nodes.flatMap((now) => {
    const before = earlier.nodes.find((node) => node.node_id === now.node_id);
    const seconds = now.uptime_seconds - (before?.uptime_seconds ?? Infinity);
    return before && seconds > 0 ? [{ before, now, seconds }] : [];
  });
  if (pairs.length === 0) return {};

  // Members that catch up grow faster than the ledger does.
  const newest = pairs.reduce((a, b) => (b.before.tree_size > a.before.tree_size ? b : a));
  const countReads = (node: Metrics) => sum(READ_ROUTES.map((r) => node.routes[r]?.count ?? 0));
  const latencies = (routes: string[]) => {
    const counts = new Map<number, number>();
    const add = (node: Metrics, sign: number) => {
      for (const [bound, n] of routes.flatMap((route) => node.routes[route]?.buckets ?? [])) {
        counts.set(bound, (counts.get(bound) ?? 0) + sign * n);
      }
    };
    for (const { before, now } of pairs) {
      add(now, 1);
      add(before, -1);
    }
    return [...counts].sort(([a], [b]) => a - b);
  };
  const [writes, reads] = [latencies(WRITE_ROUTES), latencies(READ_ROUTES)];
  return {
    writes: Math.max(newest.now.tree_size - newest.before.tree_size, 0) / newest.seconds,
    reads: sum(pairs.map((p) => (countReads(p.now) - countReads(p.before)) / p.seconds)),
    writeP50: quantile(writes, 0.5),
    writeP99: quantile(writes, 0.99),
    readP50: quantile(reads, 0.5),
    readP99: quantile(reads, 0.99),
  };
}

/** Returns the upper bound, in seconds, of the bucket that holds a quantile. */
function quantile(buckets: Bucket[], q: number): number | undefined {
  let remaining = q * sum(buckets.map(([, count]) => count));
  if (remaining <= 0) return undefined;
  const bucket = buckets.find(([, count]) => (remaining -= count) <= 0);
  return bucket && bucket[0] / 1000;
}

function sum(values: number[]): number {
  return values.reduce((a, b) => a + b, 0);
}
