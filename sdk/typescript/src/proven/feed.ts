import { type ByteString, EMPTY } from "../base/bytes.js";
import { type Listed, positionOf } from "../entry.js";
import { check } from "../errors.js";
import type { Context, Continuation } from "../http/transport.js";
import { type Erasure, seqAfter } from "../options.js";
import { verifyStatus } from "../verify/erasure.js";
import { isExpiry, wasErased } from "../verify/expiry.js";
import { type LedgerRecord, isClientRecord, isSystemRecord } from "../verify/record.js";
import type { Changes } from "./changes.js";
import type { ProofGuarantee } from "./choice.js";
import { type AnchorProver, proveAnchor } from "./continuation.js";
import type { Obtained } from "./driver.js";
import { type RestOfPage, subjectsOf } from "./erasures.js";
import { type NeededValues, verifyListed } from "./listvalues.js";
import type { Using } from "./prover.js";

export type FeedProver = AnchorProver & Using<"erasures">;

/** Verifies entries that arrive in seq order, and that none is omitted. A step can be repeated. */
export class FeedChecker {
  /** The proven records below `end` that have not been passed yet, in reverse order. */
  private ahead: LedgerRecord[] = [];
  /** The guarantee of the page that `ahead` comes from. */
  private guarantee?: ProofGuarantee;
  /** The origin under which that page is proven. */
  private origin?: string;
  /** The last record that has left `ahead`. */
  private passed?: LedgerRecord;
  /**
   * The position of the last entry that the caller has. A watch can outlast a restore, so it must
   * prove that position again under each new origin.
   */
  private reached?: Continuation;
  private readonly prefix: ByteString;
  private end: bigint;
  private mayPinLostEntries = false;

  /** `provePage` returns the next page of a ledger that has at least `to` entries. */
  constructor(
    private readonly prover: FeedProver,
    private readonly provePage: (from: bigint, to: bigint) => Promise<Obtained<Changes>>,
    start: { prefix: ByteString; from: bigint },
    private readonly needed: NeededValues,
    private readonly context: Context,
  ) {
    this.prefix = start.prefix;
    this.end = start.from;
    this.reached = context.continued;
  }

  /** Verifies that an entry is the next one with the prefix. */
  async verify(listed: Listed): Promise<Listed> {
    const record = await this.seek(listed.record.seq);
    check(record && this.isSelected(record), "an entry does not have the requested prefix");
    const isNeeded = (r: LedgerRecord) => this.isSelected(r) && !this.needed.isExcluded?.(r);
    const rest = () => subjectsOf(this.ahead.filter(isNeeded).reverse());
    const proven = await verifyListed(this.prover, listed, record, this.needed, this.context, rest);
    this.passed = this.ahead.pop();
    this.markReached(record);
    return { ...proven, ...this.guarantee, checkpoint: this.prover.trust.pin };
  }

  /**
   * Verifies that the entries of an event are all the next ones below `end`. With `startsEarly`, only
   * the claimed batch justifies some of them, so all its proven records must have one time.
   */
  async verifyEvent(entries: Listed[], end: bigint, startsEarly: boolean): Promise<Listed[]> {
    const { reached } = this;
    const start = this.ahead.at(-1)?.seq ?? this.end;
    try {
      const verified: Listed[] = [];
      for (const listed of entries) {
        if (await this.isProvable(listed)) verified.push(await this.verify(listed));
      }
      await this.skipTo(end);
      // Times never decrease, so the first and the last record decide.
      const hasOneTime = verified.length === 0 || verified[0].record.time === this.passed?.time;
      check(!startsEarly || hasOneTime, "the entries of an event cannot be one batch");
      return verified;
    } catch (error) {
      this.rewind(start);
      this.reached = reached;
      throw error;
    }
  }

  /**
   * Notes the position that the first response of a watch reports for its start, if any. It replaces
   * only the placeholder of a watch that starts at the end of the ledger. Nobody can predict the entry
   * that a restore puts there, so a false or missing position only makes the watch fail under a new
   * origin.
   */
  begin(reported: string | undefined): void {
    const { reached } = this;
    if (reached?.origin && reported && seqAfter(reported) === seqAfter(reached.anchor)) {
      this.reached = { ...reached, anchor: reported };
    }
  }

  /** Continues at an earlier seq. */
  rewind(seq: bigint): void {
    [this.ahead, this.end] = [[], seq];
  }

  /** Continues at a seq in another cluster, which may have lost the entries that are proven. */
  enterCluster(seq: bigint): void {
    this.mayPinLostEntries = true;
    this.rewind(seq);
  }

  /** Returns the erasure that an entry proves with this status. */
  async verifyErasure(claimed: Erasure, status: string, rest: RestOfPage): Promise<Erasure> {
    const { seq } = claimed;
    const record = await this.seek(seq);
    if (!record) {
      // A signed answer has no statuses, so the subject's newest status proves the erasure.
      const receipt = await this.prover.erasures.proveStatus(
        claimed.subjectId,
        { suffices: (proven) => seq <= proven.seq, isEarlier: (proven) => proven.seq < seq },
        rest,
        this.context,
      );
      const isCovered = claimed.erasedThrough > 0 && claimed.erasedThrough <= receipt.erasedThrough;
      check(isCovered && seq <= receipt.seq, "the receipt does not cover the erasure");
      // The receipt may be that of a later expiry, which still shows that the person was erased.
      check(
        claimed.expired || wasErased(receipt.erasedThrough),
        "the receipt shows only an expiry",
      );
      return claimed;
    }
    const { subjectId, erasedThrough } = verifyStatus(record, status);
    check(erasedThrough > 0, "the status erases nothing");
    this.markReached(record);
    const expired = isExpiry(erasedThrough);
    return { subjectId, erasedThrough, expired, seq, position: positionOf(seq, record.leaf) };
  }

  /**
   * Verifies that no entry before `seq` has been omitted, other than system entries. It proves the
   * records below `reach`.
   */
  async skipTo(seq: bigint, reach = seq): Promise<void> {
    for (;;) {
      for (let r = this.ahead.at(-1); r && r.seq < seq; r = this.ahead.at(-1)) {
        check(isSystemRecord(r) || !this.isSelected(r), "the list omits an entry");
        this.passed = this.ahead.pop();
      }
      if (this.end >= reach) return;
      if (this.mayPinLostEntries) await this.prover.trust.refresh(this.context);
      this.mayPinLostEntries = false;
      const { result, guarantee } = await this.provePage(this.end, reach);
      const origin = this.prover.trust.pin?.origin;
      await proveAnchor(this.prover, this.reached, this.context);
      this.origin = origin;
      this.ahead = result.records.reverse();
      this.end = result.end;
      this.guarantee = guarantee;
    }
  }

  private markReached({ seq, leaf }: LedgerRecord): void {
    this.reached = { size: 0n, anchor: positionOf(seq, leaf), origin: this.origin };
  }

  /** Reports whether an entry's page can have it. A signed answer has only puts and deletes. */
  private async isProvable({ record }: Listed): Promise<boolean> {
    if (isClientRecord(record)) return true;
    await this.seek(record.seq);
    return !this.guarantee?.signed;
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
