// Cursors of histories, ranges and queries: docs/reference/format/cursor.md.

import { type ByteString, EMPTY, fromBase64, fromHex, toByteString, toHex } from "./base/bytes.js";
import { parseUint } from "./base/fields.js";
import { type KeyRange, contains, rangeOfKey } from "./base/keyrange.js";
import { sha256 } from "./base/sha256.js";
import { type Listed, positionOf } from "./entry.js";
import { UnprovableError, checkArgument } from "./errors.js";
import type { Context, ListObserver, ProvenIndex } from "./http/transport.js";
import type { Search } from "./indexes.js";
import { type CursorOption, type HistoryOptions, type QueryOptions, seqAfter } from "./options.js";
import { type Listing, PlainReader, type Reader } from "./reader.js";
import type { IndexCoverage } from "./verify/definition.js";
import { ByteReader, type Selector } from "./verify/record.js";

/** The place after the result `seq` of a list of the ledger's first `size` entries. */
export interface Cursor {
  size: bigint;
  seq: bigint;
  /** A position that identifies the history of those entries. */
  anchor: string;
  /** A range's last key, or where a query can restart to reach the result. */
  place: ByteString;
}

const INVALID = "after is not a cursor of this list; repeat the call that returned it";
const [HEAD_BYTES, CHECK_BYTES] = [33, 8];
/** The first byte of a query's place: the cursor of an unverified page, or the bound of a proof. */
const [PAGE, ROW] = ["\x01", "\x02"];
const MIN_REPLAY_PAGE = 100;

const uint64 = (n: bigint) => fromHex(n.toString(16).padStart(16, "0"));

/** `terms` identify the list. */
export function encodeCursor(terms: string[], { size, seq, anchor, place }: Cursor): string {
  const [last, tag] = anchor.split("-");
  const body = "\x01" + [size, seq, BigInt(last)].map(uint64).join("") + fromHex(tag) + place;
  const hashed = terms.map((term) => uint64(BigInt(term.length)) + term).join("") + body;
  const text = btoa(body + fromHex(sha256(hashed as ByteString)).slice(0, CHECK_BYTES));
  return text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

export function decodeCursor(terms: string[], text: string): Cursor {
  checkArgument(typeof text === "string", INVALID);
  const padded = text.replaceAll("-", "+").replaceAll("_", "/") + "=".repeat(-text.length & 3);
  const data = fromBase64(padded) ?? EMPTY;
  checkArgument(data.length >= HEAD_BYTES + CHECK_BYTES, INVALID);
  const head = new ByteReader(data.slice(1) as ByteString);
  const [size, seq, last] = [head.uint64(), head.uint64(), head.uint64()];
  const anchor = positionOf(last, toHex(data.slice(HEAD_BYTES - 8, HEAD_BYTES)));
  const cursor = { size, seq, anchor, place: data.slice(HEAD_BYTES, -CHECK_BYTES) as ByteString };
  const isValid = seq < size && (size | last) < 1n << 63n && encodeCursor(terms, cursor) === text;
  checkArgument(isValid, INVALID);
  return cursor;
}

const orderOf = (reverse: boolean) => (reverse ? "reverse" : "forward");

export const termsOf = {
  history: (key: ByteString, reverse: boolean) => ["history", orderOf(reverse), key],
  range: ({ start, end }: KeyRange, reverse: boolean) => ["range", orderOf(reverse), start, end],
  query: ({ index, history, from, to, eq }: Search, reverse: boolean) =>
    [history ? "versions" : "query", orderOf(reverse), index, from, to, ...eq].map(toByteString),
};

/** Follows the requests and pages of one list, and issues the cursors of its results. */
export class Trail implements ListObserver {
  /** The fields of the last X-Scribe-List. */
  private facts = new URLSearchParams();
  private size?: bigint;
  private anchor?: string;
  private place = "";
  private mayRepeat = false;
  /** That of the query's proven pages so far. */
  index?: ProvenIndex;
  readonly after?: Cursor;
  readonly selector: Selector;
  readonly context: Context;

  constructor(
    private readonly terms: string[],
    { after }: CursorOption,
    private readonly asked: Selector,
    context: Context,
  ) {
    if (after !== undefined) this.after = decodeCursor(terms, after);
    const { size, anchor } = this.after ?? {};
    checkArgument(!size || size - 1n <= (asked.seq ?? size), INVALID);
    [this.size, this.anchor] = [size, anchor];
    this.selector = size ? { seq: size - 1n } : asked;
    const continued = this.after && { size: this.after.size, anchor: this.after.anchor };
    this.context = { ...context, position: anchor, continued, trail: this };
  }

  observe(header: string | null): void {
    if (header) this.facts = new URLSearchParams(header);
  }

  /**
   * Notes the index and the supplement that a page of a query covers. The first page's coverage holds
   * only for pages with the same ones.
   */
  checkIndex(covered: ProvenIndex): void {
    const { id, supplement } = this.index ?? covered;
    if (covered.id !== id)
      throw new UnprovableError("the index was replaced during the query; repeat it");
    if (supplement !== 0 && covered.supplement !== supplement)
      throw new UnprovableError("the index was rebuilt during the query; repeat it");
    this.index = covered;
  }

  /** Notes a page of an unverified list, and the server's cursor that has selected it. */
  beginPage(cursor?: string): void {
    this.size ??= parseUint(this.facts.get("size") ?? "");
    this.place = cursor ? PAGE + cursor : "";
  }

  /**
   * Notes a verified page, and the bound that has selected it. A later page can repeat a version with
   * several rows, so a query must restart no later than the first page that has one.
   */
  beginProvenPage(size: bigint, bound?: string, mayRepeat = !this.facts.has("distinct")): void {
    this.size = size;
    if (!this.mayRepeat) this.place = bound ? ROW + bound : "";
    this.mayRepeat ||= mayRepeat;
  }

  /** Reports whether the server claims, unsigned, that all uncovered documents are erased. */
  claimsOnlyErased(): boolean {
    return this.facts.has("only_erased");
  }

  /** Adds what the server claims about erasures. A verified list takes only the count from it. */
  withErased(coverage: IndexCoverage, isVerified: boolean): IndexCoverage {
    const erased = Number(parseUint(this.facts.get("erased") ?? "") ?? 0n);
    if (erased === 0 || coverage.uncovered === 0) return coverage;
    const onlyErased = isVerified ? !!coverage.onlyErased : this.claimsOnlyErased();
    return { ...coverage, erased, onlyErased };
  }

  /** Fixes the state of a history, which ends with its newest version. */
  endAt({ record: { seq, leaf } }: Listed): void {
    this.size ??= seq + 1n;
    this.anchor ??= positionOf(seq, leaf);
  }

  /** Gives a result its cursor. */
  mark(listed: Listed, place = this.place): Listed {
    const { seq, leaf, time } = listed.record;
    checkArgument(!this.after || time <= (this.asked.time ?? time), INVALID);
    const end = this.facts.get("end") ?? "";
    this.anchor ??= seqAfter(end) ? end : positionOf(seq, leaf);
    const { terms, size, anchor } = this;
    if (!size) return listed;
    const cursor = { size, seq, anchor, place: place as ByteString };
    return { ...listed, cursor: () => encodeCursor(terms, cursor) };
  }
}

type Lists = Pick<Reader, "history" | "range" | "query">;

/** Returns lists that start after `options.after`, and whose results have cursors. */
export function withCursors(reader: Reader, options: HistoryOptions & QueryOptions): Lists {
  return {
    async *history(key, selector, listing, context) {
      const { reverse = false } = options;
      const trail = new Trail(termsOf.history(key, reverse), options, selector, context);
      const { after } = trail;
      if (after?.seq === 0n && !reverse) return;
      const at = after && !reverse ? { seq: after.seq - 1n } : trail.selector;
      const onNewest = (newest: Listed) => trail.endAt(newest);
      const from = after ? after.seq + 1n : 0n;
      const versions = reverse
        ? reader.oldestFirst({ key, from, selector: at, onNewest }, listing, trail.context)
        : reader.history(key, at, listing, trail.context);
      for await (const listed of versions) {
        trail.endAt(listed);
        yield trail.mark(listed, "");
      }
    },

    async *range(range, selector, reverse, listing, context) {
      const trail = new Trail(termsOf.range(range, reverse), options, selector, context);
      const last = trail.after?.place;
      if (last !== undefined) {
        checkArgument(last && contains(range, last), INVALID);
        range = reverse ? { ...range, end: last } : { ...range, start: rangeOfKey(last).end };
        if (!reverse && !range.start) return;
      }
      for await (const listed of reader.range(
        range,
        trail.selector,
        reverse,
        listing,
        trail.context,
      ))
        yield trail.mark(listed, listed.record.key);
    },

    async *query(search, selector, reverse, listing, context) {
      const begin = () => new Trail(termsOf.query(search, reverse), options, selector, context);
      const trail = begin();
      const isVerified = !(reader instanceof PlainReader);
      const read = (from: Trail, paging: Listing, restart?: string) => {
        const report = (found: IndexCoverage) =>
          search.onCoverage?.(from.withErased(found, isVerified));
        const terms = { ...search, restart, onCoverage: restart ? undefined : report };
        return reader.query(terms, from.selector, reverse, paging, from.context);
      };
      let last = trail.after?.seq;
      const place = trail.after?.place ?? "";
      const restart = place.startsWith(isVerified ? ROW : PAGE) ? place.slice(1) : "";
      // Only the first page counts the uncovered documents.
      if (restart) {
        const first = begin();
        // The two reads prove the anchor only once.
        first.context.continued = trail.context.continued;
        await read(first, { pageSize: 1, keysOnly: true })[Symbol.asyncIterator]().next();
        trail.index = first.index;
      }
      if (trail.after) listing = widen(listing, options, restart ? MIN_REPLAY_PAGE : undefined);
      for await (const listed of read(trail, listing, restart)) {
        if (last === undefined) yield trail.mark(listed);
        else if (listed.record.seq === last) last = undefined;
      }
      checkArgument(last === undefined, INVALID);
    },
  };
}

/** Enlarges the default pages of a list that reads more entries than it returns. */
function widen(listing: Listing, { pageSize }: QueryOptions, least = 1000): Listing {
  return { ...listing, pageSize: pageSize ?? Math.max(listing.pageSize, least) };
}
