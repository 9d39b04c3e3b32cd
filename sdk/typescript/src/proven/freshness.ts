// Keeps a server from passing off an old state as the current one.

import { formatNanos, nowNanos } from "../base/time.js";
import { StaleError, check, hasCode } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Checkpoint } from "../verify/note.js";
import type { LedgerRecord } from "../verify/record.js";
import type { Access } from "./access.js";
import type { KnownEntries } from "./known.js";
import { MAX_RUN, type RecordReader, max, min } from "./records.js";
import type { Trust } from "./trust.js";

/** A verified proof about the first `asOf` entries, whose checkpoint has been accepted. */
export interface Covering {
  checkpoint: Checkpoint;
  asOf: bigint;
  /** The consecutive entries from `asOf` on that are already proven. */
  following?: LedgerRecord[];
}

/** A proof together with the entries that follow it. Both cover the first `size` entries. */
export interface Extended<T> {
  proof: T;
  later: LedgerRecord[];
  size: bigint;
}

/** Extends proofs to the entries that the client knows, and enforces `maxAgeMs`. */
export class Freshness {
  /** The newest entry whose time is proven. */
  private newest?: LedgerRecord;

  constructor(
    private readonly trust: Pick<Trust, "size" | "cover">,
    private readonly known: KnownEntries,
    private readonly records: RecordReader,
    private readonly access: Pick<Access, "scope">,
    readonly maxAgeMs?: number,
  ) {}

  /**
   * Obtains a proof that covers everything that the client knows, or the first `atMost` entries.
   * The server chooses where a proof's segments end, and could hide a version after that. The
   * entries up to the checkpoint are therefore read as well. Having them sorted instead would add
   * an entry to the ledger for every read.
   *
   * A caller that cannot apply later entries passes `changes`. All known entries are then read,
   * also after `atMost`, and the proof is requested again if one of them changes it.
   */
  async proveCurrent<T extends Covering>(
    fetch: (atLeast?: bigint) => Promise<T>,
    atMost: bigint | undefined,
    context: Context,
    changes?: (record: LedgerRecord, proof: T) => boolean,
  ): Promise<Extended<T>> {
    const [known, reach] = [this.known.size, changes ? undefined : atMost];
    let atLeast: bigint | undefined;
    if (min(known, reach) > this.trust.size) {
      // Only a receipt shows these entries, so the server may not have a checkpoint for them yet.
      atLeast = min(known, reach);
    }
    let proof: T;
    try {
      proof = await fetch(atLeast);
    } catch (error) {
      if (!hasCode(error, "bad_request") || known <= this.trust.size) throw error;
      // The ledger has fewer entries than a receipt implies, which only a failover justifies.
      await this.known.currentCheckpoint(context);
      proof = await fetch();
    }
    const target = min(max(min(known, this.known.size), proof.checkpoint.size), reach);
    let later: LedgerRecord[] | undefined = (proof.following ?? []).filter((r) => r.seq < target);
    if (later.length < target - proof.asOf) later = await this.readGap(proof.asOf, target, context);
    if (!later || later.some((record) => changes?.(record, proof))) {
      later = [];
      proof = await fetch(target).catch(async (error: unknown) => {
        // The ledger lacks entries that are known to exist. Its checkpoint exposes a rollback.
        if (hasCode(error, "bad_request")) await this.known.currentCheckpoint(context);
        throw error;
      });
      check(proof.asOf >= target, "the proof covers fewer entries than are known to exist");
    }
    const size = min(max(proof.asOf, target), atMost);
    // Later entries cannot change a result as of an earlier seq, so it has no age.
    if (size !== atMost) await this.checkAge(size, context);
    return { proof, later, size };
  }

  /** Rejects the state of the first `size` entries if its newest entry is older than `maxAgeMs`. */
  async checkAge(size: bigint, context: Context): Promise<void> {
    if (this.isRecent(this.newest && this.newest.seq < size ? this.newest.time : undefined)) return;
    const last = size > 0n ? await this.readGap(size - 1n, size, context) : undefined;
    this.checkTime(last?.[0].time);
  }

  /** Reports whether the proven time of a state satisfies `maxAgeMs`. */
  isRecent(time: bigint | undefined): boolean {
    if (this.maxAgeMs === undefined) return true;
    return time !== undefined && Math.abs(Number(time - nowNanos())) <= this.maxAgeMs * 1e6;
  }

  checkTime(time: bigint | undefined): void {
    if (this.isRecent(time)) return;
    const newest =
      time !== undefined
        ? `its newest proven entry is from ${formatNanos(time)}`
        : "no recent entry is proven";
    throw new StaleError(
      `the ledger's state is not within ${this.maxAgeMs} ms of the local time: ${newest}`,
    );
  }

  rememberTime(record: LedgerRecord | undefined): void {
    if (record && record.seq >= (this.newest?.seq ?? 0n)) this.newest = record;
  }

  /** Returns proven records, or undefined if they are too many or the caller may not read them. */
  private async readGap(from: bigint, to: bigint, context: Context) {
    if (to - from > MAX_RUN || this.access.scope.hasPrefixes) return undefined;
    try {
      const tree = await this.trust.cover(to, context);
      const records = await this.records.read(from, to, tree, context);
      this.rememberTime(records.at(-1));
      return records;
    } catch (error) {
      if (!hasCode(error, "forbidden", "no_route")) throw error;
      return undefined;
    }
  }
}
