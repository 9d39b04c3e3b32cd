// Verified lists. The records come from proofs, and the server's lists supply only the values.

import { type ByteString, EMPTY, toText } from "../base/bytes.js";
import { type KeyRange, isEmpty } from "../base/keyrange.js";
import { type Listed, positionOf } from "../entry.js";
import { UnprovableError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { withQuery } from "../http/url.js";
import type { Erasure } from "../options.js";
import type { Listing } from "../reader.js";
import { envelopeOf, plainTypeOf, verifySubjectId } from "../verify/envelope.js";
import { verifyStatus } from "../verify/erasure.js";
import { type RangeClaim, keepNewest, verifyRange } from "../verify/range.js";
import {
  type LedgerRecord,
  type Selector,
  isSystemRecord,
  isSelected,
  isVersionIn,
  verifyPlaintext,
} from "../verify/record.js";
import { LIMITED, unprovableAbsence } from "./access.js";
import { MAX_PAGE_BYTES, type Prover } from "./prover.js";
import { MAX_RUN, min } from "./records.js";
import { proveVersions } from "./versions.js";

/** Limits the values that a reversed range holds while it waits for their proof. */
const MAX_HELD_BYTES = 16 << 20;

/** Compares a listed entry with its proven record, and returns the two combined. */
export async function verifyListed(
  prover: Prover,
  listed: Listed,
  record: LedgerRecord,
  keysOnly: boolean,
  context: Context,
): Promise<Listed> {
  const { record: claimed, value, subject, missing } = listed;
  const fields = ["seq", "time", "op", "key", "size", "principal", "leaf"] as const;
  // JSON replaces invalid UTF-8 in a content type.
  const isSame =
    fields.every((name) => claimed[name] === record[name]) &&
    toText(claimed.contentType) === toText(plainTypeOf(record));
  check(isSame, "a listed entry differs from its proven record");
  if (subject?.erased) {
    return { record, subject: await prover.erasures.prove(record, subject.id, context) };
  }
  const envelope = verifySubjectId(record, subject);
  if (missing) return { record, subject, missing };
  if (value) await verifyPlaintext(record, value, subject);
  else if (!keysOnly && (record.size > 0n || envelope)) {
    throw new UnprovableError(
      `entry ${record.seq} came without its value; set keysOnly if the access key may not read values`,
    );
  }
  return keysOnly ? { record } : { record, value: value ?? new Uint8Array(), subject };
}

export async function* proveHistory(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  const pages = proveVersions(prover, key, selector, listing.pageSize, context);
  let page = await prover.access.unlessLimited(() => pages.next(), context);
  if (page === LIMITED) return yield* includedVersions(prover, key, selector, listing, context);
  for (; !page.done; page = await pages.next()) {
    const records = page.value;
    if (records.some(isSystemRecord)) return;
    const list = (part: Listing) =>
      prover.plain.history(key, { seq: records[0].seq }, part, context);
    yield* withValues(prover, records, list, listing.keysOnly, context);
  }
}

export async function* proveRange(
  prover: Prover,
  range: KeyRange,
  selector: Selector,
  reverse: boolean,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  if (isEmpty(range)) return;
  let atMost = selector.seq === undefined ? undefined : selector.seq + 1n;
  if (reverse || selector.time !== undefined) atMost = await proveSize(prover, selector, context);
  if (atMost === 0n) return;
  if (reverse && atMost) return yield* proveBackward(prover, range, atMost, listing, context);
  for await (const { live, size } of proveLive(prover, range, atMost, listing.pageSize, context)) {
    if (live.length === 0) continue;
    const rest = { start: live[0].key, end: range.end };
    const list = (part: Listing) =>
      prover.plain.range(rest, { seq: size - 1n }, false, part, context);
    yield* withValues(prover, live, list, listing.keysOnly, context);
  }
}

/** Returns the number of entries in the state that a selector chooses. The pin covers them. */
export async function proveSize(
  prover: Prover,
  { seq, time }: Selector,
  context: Context,
): Promise<bigint> {
  if (seq !== undefined && seq < prover.trust.size) return seq + 1n;
  const pin = await prover.currentCheckpoint(context);
  if (seq !== undefined && seq < pin.size) return seq + 1n;
  const size = time === undefined ? pin.size : await prover.records.countUntil(time, pin, context);
  if (size === pin.size) await prover.checkAge(size, context);
  return size;
}

/** Verifies entries that arrive in seq order. It reads every record, so none can be omitted. */
export class FeedChecker {
  /** The proven records from `next` on, in reverse order. */
  private ahead: LedgerRecord[] = [];

  constructor(
    private readonly prover: Prover,
    private readonly prefix: ByteString,
    private readonly keysOnly: boolean,
    private next: bigint,
    private readonly context: Context,
  ) {}

  /** Verifies that an entry is the next one with the prefix. */
  async verify(listed: Listed): Promise<Listed> {
    const record = await this.seek(listed.record.seq);
    check(this.isSelected(record), "an entry does not have the requested prefix");
    const proven = await verifyListed(this.prover, listed, record, this.keysOnly, this.context);
    this.advance();
    return proven;
  }

  /** Returns the erasure that an entry proves with this status. */
  async verifyErasure(seq: bigint, status: string): Promise<Erasure> {
    const record = await this.seek(seq);
    const { subjectId, erasedThrough } = verifyStatus(record, status);
    check(erasedThrough > 0, "the status erases nothing");
    this.advance();
    return {
      subjectId,
      erasedThrough,
      seq: record.seq,
      position: positionOf(record.seq, record.leaf),
    };
  }

  private async seek(seq: bigint): Promise<LedgerRecord> {
    await this.prover.trust.cover(seq + 1n, this.context);
    await this.skipTo(seq);
    return this.ahead.at(-1) ?? this.readAhead();
  }

  /** Verifies that no entry before `seq` has been omitted, other than system entries. */
  async skipTo(seq: bigint): Promise<void> {
    for (; this.next < seq; this.advance()) {
      const record = this.ahead.at(-1) ?? (await this.readAhead());
      check(isSystemRecord(record) || !this.isSelected(record), "the list omits an entry");
    }
  }

  private isSelected(record: LedgerRecord): boolean {
    return this.prefix === EMPTY || (record.op !== "segment" && record.key.startsWith(this.prefix));
  }

  private advance(): void {
    this.ahead.pop();
    this.next++;
  }

  private async readAhead(): Promise<LedgerRecord> {
    const { prover, next, context } = this;
    const tree = await prover.trust.cover(next + 1n, context);
    const records = await prover.records.read(
      next,
      min(next - (next % MAX_RUN) + MAX_RUN, tree.size),
      tree,
      context,
    );
    this.ahead = records.toReversed();
    return records[0];
  }
}

/** Yields the live keys of a range in pages, all as of the first `size` entries. */
async function* proveLive(
  prover: Prover,
  range: KeyRange,
  atMost: bigint | undefined,
  limit: number,
  context: Context,
): AsyncGenerator<{ live: LedgerRecord[]; size: bigint }> {
  if (isEmpty(range)) return;
  const query = { ...range, limit, compact: true, as_of_seq: atMost && atMost - 1n };
  const fetch = async (claim: RangeClaim, atLeast?: bigint, cursor?: string) => {
    const path = withQuery("/v1/proof/range", { ...query, as_of: atLeast, cursor });
    const page = verifyRange(await prover.transport.get(path, context, MAX_PAGE_BYTES), claim);
    await prover.trust.accept(page.checkpoint, context);
    return page;
  };
  const { proof, later, size } = await prover.proveCurrent(
    (atLeast) => fetch({ ...range, atMost }, atLeast),
    atMost,
    context,
  );
  for (let page = proof; ;) {
    const versions = [...page.records, ...later.filter((record) => isVersionIn(record, page))];
    yield { live: keepNewest(versions).filter((record) => record.op === "put"), size };
    if (!page.next) return;
    page = await fetch({ start: page.end, end: range.end, asOf: page.asOf }, undefined, page.next);
  }
}

/** Range proofs only run forward, so each page of a reversed list is proven after it is read. */
async function* proveBackward(
  prover: Prover,
  range: KeyRange,
  size: bigint,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  const verifyPage = async (page: Listed[], part: KeyRange) => {
    const proven: Listed[] = [];
    for await (const { live } of proveLive(prover, part, size, listing.pageSize, context)) {
      for (const record of live) {
        const listed = page.pop();
        check(listed, "the list omits a key");
        proven.push(await verifyListed(prover, listed, record, listing.keysOnly, context));
      }
    }
    check(page.length === 0, "the list has a key that is proven to have no value");
    return proven.reverse();
  };
  const page: Listed[] = [];
  let [held, end] = [0, range.end];
  for await (const listed of prover.plain.range(
    range,
    { seq: size - 1n },
    true,
    listing,
    context,
  )) {
    held += listed.value?.length ?? 0;
    if (page.push(listed) < listing.pageSize && held < MAX_HELD_BYTES) continue;
    yield* await verifyPage(page, { start: listed.record.key, end });
    [held, end] = [0, listed.record.key];
  }
  yield* await verifyPage(page, { start: range.start, end });
}

/** Yields the versions that the server lists, and proves only that each is in the ledger. */
async function* includedVersions(
  prover: Prover,
  key: ByteString,
  selector: Selector,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  let isFirst = true;
  const checkNotLost = prover.own.expect(key, selector);
  for await (const listed of prover.plain.history(key, selector, listing, context)) {
    const record = await prover.proveIncluded(key, listed.record.seq, context);
    check(isSelected(record, selector), "a listed version is newer than requested");
    if (isFirst) {
      checkNotLost(record);
      await prover.checkAge(undefined, context);
    }
    isFirst = false;
    yield {
      ...(await verifyListed(prover, listed, record, listing.keysOnly, context)),
      proven: "inclusion",
    };
  }
  if (isFirst) throw unprovableAbsence();
}

/** Yields proven records with the values from a list that must begin with the same entries. */
async function* withValues(
  prover: Prover,
  records: LedgerRecord[],
  list: (listing: Listing) => AsyncIterable<Listed>,
  keysOnly: boolean,
  context: Context,
): AsyncGenerator<Listed> {
  // Only the list says which of the encrypted values are erased.
  if (keysOnly && !records.some(envelopeOf)) {
    yield* records.map((record) => ({ record }));
    return;
  }
  let count = 0;
  for await (const listed of list({ pageSize: Math.min(records.length, 10_000), keysOnly })) {
    yield await verifyListed(prover, listed, records[count], keysOnly, context);
    if (++count === records.length) break;
  }
  check(count === records.length, "the list omits an entry");
}
