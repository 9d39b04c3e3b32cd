// The responses of the operator routes, as far as the console uses them. See openapi.yaml.

export interface Member {
  node_id: number;
  http_addr: string;
  region?: string;
  role: string;
  voter: boolean;
  /** Like `lag`, it comes from the leader, and is meaningless without one. */
  healthy: boolean;
  lag: number;
  detail?: string;
  version?: string;
  liveness?: "alive" | "silent" | "unknown";
  silent_seconds?: number;
}

export interface Region {
  name: string;
  members: number;
  voters: number;
  heard: number;
  leads: boolean;
  lag?: { entries: number; bytes: number; seconds: number; at_least?: boolean };
  link?: { round_trip_seconds?: number };
}

/** /cluster/status */
export interface Status {
  node_id: number;
  cluster_id: string;
  role: string;
  /** 0 if the node knows of none. */
  leader: number;
  term: number;
  tree_size: number;
  members: Member[];
  regions?: { list: Region[] };
}

export interface Tier {
  store: string;
  usable: boolean;
  problem?: string;
  waiting: number;
  waiting_bytes: number;
  published: number;
  published_at?: string;
}

/** An upper bound in milliseconds, and a number of requests. */
export type Bucket = [bound: number, count: number];

/** /metrics */
export interface Metrics {
  node_id: number;
  uptime_seconds: number;
  tree_size: number;
  routes: Record<string, { count: number; buckets?: Bucket[] } | undefined>;
  disk?: { free_bytes: number; reserve_bytes: number };
  /** Absent if the node has no object store. */
  tier?: Tier;
}

export interface Finding {
  urgency: "notice" | "warning" | "critical";
  heading: string;
  runbook: string;
  problem: string;
  evidence: string[];
  steps: { do: string; command: string }[];
}

/** /cluster/diagnosis */
export interface Diagnosis {
  status: "ok" | Finding["urgency"];
  findings: Finding[];
}

/** Reports whether the node serves a published archive, and so has no members and no writes. */
export function isArchive(status: Status): boolean {
  return status.role === "reader";
}

/** Reports whether the node has learned the size of the published archive since it started. */
export function knowsArchiveSize(tier: Tier): boolean {
  return tier.published > 0 || tier.published_at !== undefined;
}

/** Reports whether a member responds. Without a leader, only the failure detector knows. */
export function isUp(member: Member, status: Status): boolean {
  if (member.liveness === "silent") return false;
  return member.liveness === "alive" || (status.leader !== 0 && member.healthy);
}
