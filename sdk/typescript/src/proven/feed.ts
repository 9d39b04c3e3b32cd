import { type ByteString, EMPTY } from "../base/bytes.js";
import { type Listed, positionOf } from "../entry.js";
import { check } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Erasure } from "../options.js";
import { verifyStatus } from "../verify/erasure.js";
import { type LedgerRecord, isClientRecord, isSystemRecord } from "../verify/record.js";
import { proveChanges } from "./changes.js";
import { verifyListed } from "./lists.js";
import type { Prover } from "./prover.js";

/** Verifies entries that arrive in seq order, and that none is omitted. A step can be repeated. */
export class FeedChecker {
  /** The proven records below `end` that have not been passed yet, in reverse order. */
  private ahead: LedgerRecord[] = [];
  private signed = false;

  constructor(
    private readonly prover: Prover,
    private readonly prefix: ByteString,
    private readonly keysOnly: boolean,
    private end: bigint,
    private readonly context: Context,
  ) {}

  /** Verifies that an entry is the next one with the prefix. */
  async verify(listed: Listed): Promise<Listed> {
    const record = await this.seek(listed.record.seq);
    check(record && this.isSelected(record), "an entry does not have the requested prefix");
    const proven = await verifyListed(this.prover, listed, record, this.keysOnly, this.context);
    this.ahead.pop();
    return { ...proven, signed: this.signed, checkpoint: this.prover.trust.pin };
  }

  /** Verifies that the entries of an event are all the next ones below `end`. */
  async verifyEvent(entries: Listed[], end: bigint): Promise<Listed[]> {
    const start = this.ahead.at(-1)?.seq ?? this.end;
    try {
      const verified: Listed[] = [];
      for (const listed of entries)
        if (isClientRecord(listed.record) || !this.prover.access.usesAnswers)
          verified.push({ proven: "current", ...(await this.verify(listed)) });
      await this.skipTo(end);
      return verified;
    } catch (error) {
      this.rewind(start);
      throw error;
    }
  }

  /** Continues at an earlier seq. */
  rewind(seq: bigint): void {
    [this.ahead, this.end] = [[], seq];
  }

  /** Returns the erasure that an entry proves with this status. */
  async verifyErasure(claimed: Erasure, status: string): Promise<Erasure> {
    const { seq } = claimed;
    const record = await this.seek(seq);
    if (!record) {
      // A signed answer has no statuses, so the subject's receipt proves the erasure.
      const receipt = await this.prover.erasures.proveReceipt(claimed.subjectId, this.context);
      const isCovered = claimed.erasedThrough > 0 && claimed.erasedThrough <= receipt.erasedThrough;
      check(isCovered && seq <= receipt.record.seq, "the receipt does not cover the erasure");
      return claimed;
    }
    const { subjectId, erasedThrough } = verifyStatus(record, status);
    check(erasedThrough > 0, "the status erases nothing");
    return { subjectId, erasedThrough, seq, position: positionOf(seq, record.leaf) };
  }

  /**
   * Verifies that no entry before `seq` has been omitted, other than system entries. It proves the
   * records below `reach`.
   */
  async skipTo(seq: bigint, reach = seq): Promise<void> {
    for (;;) {
      for (let r; (r = this.ahead.at(-1)) && r.seq < seq; this.ahead.pop())
        check(isSystemRecord(r) || !this.isSelected(r), "the list omits an entry");
      if (this.end >= reach) return;
      const page = await proveChanges(this.prover, this.prefix, this.end, reach, this.context);
      [this.ahead, this.end, this.signed] = [page.records.reverse(), page.end, page.signed];
    }
  }

  private async seek(seq: bigint): Promise<LedgerRecord | undefined> {
    await this.skipTo(seq, seq + 1n);
    const record = this.ahead.at(-1);
    return record?.seq === seq ? record : undefined;
  }

  private isSelected(record: LedgerRecord): boolean {
    return this.prefix === EMPTY || (record.op !== "segment" && record.key.startsWith(this.prefix));
  }
}
