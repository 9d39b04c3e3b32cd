// Proves the statuses of many subjects in one request, and remembers them.

import { toBytes } from "../base/bytes.js";
import { RecentMap } from "../base/recent.js";
import { ServerError, check } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { type Erasure, verifyEntry, verifyStatus } from "../verify/erasure.js";
import { parseProof } from "../verify/inclusion.js";
import type { Checkpoint } from "../verify/note.js";
import { MAX_PAGE_BYTES } from "./records.js";
import type { Trust } from "./trust.js";

export const MAX_SUBJECTS_PER_REQUEST = 1000;
/** The subjects of the largest page must fit. */
const REMEMBERED = 16_384;
/** How long a server that blocks the route is not asked again. */
const NO_ROUTE_MS = 60_000;

/** What is proven about the erasures of a subject. */
export interface ProvenStatus {
  erasedThrough: number;
  /** The seq of the status. */
  seq: bigint;
  /** The server has shown no newer status among this many entries. */
  size: bigint;
}

const NONE: ProvenStatus = { erasedThrough: 0, seq: -1n, size: 0n };

export class Statuses {
  /** By history and subject, because a failover may lose an erasure. */
  private readonly proven = new RecentMap<string, ProvenStatus>(REMEMBERED);
  private lacksRouteUntil = 0;

  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
  ) {}

  /** Whether the server is believed to prove many statuses in one request. */
  get hasRoute(): boolean {
    return Date.now() >= this.lacksRouteUntil;
  }

  /** Returns the remembered status of a subject, or one that erases nothing. */
  get(subjectId: string): ProvenStatus {
    return this.proven.get(`${this.trust.history} ${subjectId}`) ?? NONE;
  }

  /** Remembers and returns the status in a receipt whose checkpoint has been accepted. */
  addReceipt({ subjectId, erasedThrough, record, checkpoint }: Erasure): ProvenStatus {
    const status = { erasedThrough, seq: record.seq, size: checkpoint.size };
    if (checkpoint.origin === this.trust.pin?.origin) this.set(subjectId, status);
    return status;
  }

  /** Returns the distinct subjects whose remembered statuses are older than the pin. */
  selectOutdated(subjectIds: string[]): string[] {
    return [...new Set(subjectIds)].filter((id) => this.get(id).size < this.trust.size);
  }

  /** Brings statuses up to the pin, if the server can. It throws if a proof is invalid. */
  async update(subjectIds: string[], context: Context): Promise<void> {
    const { history, size } = this.trust;
    const outdated = this.selectOutdated(subjectIds);
    while (outdated.length > 0 && this.hasRoute) {
      const ids = outdated.splice(0, MAX_SUBJECTS_PER_REQUEST);
      const pin = await this.trust.cover(size, context);
      const body = await this.fetch(ids, pin, context);
      if (!body || history !== this.trust.history) return;
      const shown = verifyStatuses(body, new Set(ids), pin);
      for (const id of ids) this.set(id, shown.get(id) ?? { ...NONE, size: pin.size });
    }
  }

  private set(subjectId: string, status: ProvenStatus): void {
    // Concurrent reads can finish in any order.
    if (status.size < this.get(subjectId).size) return;
    this.proven.set(`${this.trust.history} ${subjectId}`, status);
  }

  /** Returns undefined if the server declines. Receipts then give the same guarantee. */
  private async fetch(ids: string[], pin: Checkpoint, context: Context) {
    const request = {
      method: "POST" as const,
      path: "/v1/proof/erasure",
      headers: { "content-type": "application/json" },
      body: toBytes(`{"subject_ids":${JSON.stringify(ids)},"size":${pin.size}}`),
    };
    try {
      return await this.transport.send(request, context, (open) => open.bytes(MAX_PAGE_BYTES));
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      if ([404, 405].includes(error.status)) this.lacksRouteUntil = Date.now() + NO_ROUTE_MS;
      return undefined;
    }
  }
}

function verifyStatuses(body: Uint8Array, requested: Set<string>, pin: Checkpoint) {
  const statuses = new Map<string, ProvenStatus>();
  for (const proof of parseProof(body).objects("erasures")) {
    const record = verifyEntry(proof, pin, "status");
    const { subjectId, erasedThrough } = verifyStatus(record, proof.string("status"));
    check(requested.has(subjectId), "the status is that of another subject");
    statuses.set(subjectId, { erasedThrough, seq: record.seq, size: pin.size });
  }
  return statuses;
}
