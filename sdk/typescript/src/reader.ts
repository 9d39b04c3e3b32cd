import { type ByteString, type Bytes, fromBase64, toBytes } from "./base/bytes.js";
import { Fields, parseUint } from "./base/fields.js";
import { type KeyRange, contains, isEmpty, rangeOfKey } from "./base/keyrange.js";
import { isSet } from "./base/omitted.js";
import { parseNanos } from "./base/time.js";
import {
  type Described,
  type Listed,
  Version,
  checkReadable,
  parseListed,
  toVersion,
} from "./entry.js";
import { ErasedError, ProtocolError, hasCode, isNotFound } from "./errors.js";
import { type HistoryReader, type ReverseHistory, type Versions, beginReverse } from "./history.js";
import type { Exchange } from "./http/exchange.js";
import { type Context, MAX_PROBLEM_BYTES, type Request, type Transport } from "./http/transport.js";
import { type Query, isDotSegment, keyPath, selectorQuery, withQuery } from "./http/url.js";
import { type Search, parseCoverage, searchQuery } from "./indexes.js";
import type { Listing } from "./listoptions.js";
import { isSubjectId } from "./verify/envelope.js";
import { type Selector, isSelected } from "./verify/record.js";
import { streamOf } from "./base/async.js";

/** Selects one version. If `isExact` is set, it must have exactly the seq. */
export interface Target extends Selector {
  isExact?: boolean;
}

export type { Listing };

/** Where a list in seq order starts, and which keys it has. */
export interface Feed {
  prefix: ByteString;
  from: bigint;
  after?: string;
  /** Indicates that the caller wants the ledger's segment records. */
  withSegments?: boolean;
}

/** Values from one state of the ledger, which has `size` entries. */
export interface Snapshot {
  size: bigint;
  position?: string;
  listed: (Listed | null)[];
}

export function versionsOf({ listed }: Snapshot): (Version | null)[] {
  return listed.map((entry) => entry && toVersion(entry));
}

/** The reads of a client, which either trusts the server or verifies. */
export interface Reader extends HistoryReader {
  get(key: ByteString, target: Target, context: Context): Promise<Version | null>;
  getStream(
    key: ByteString,
    target: Target,
    context: Context,
  ): Promise<Version<ReadableStream<Uint8Array>> | null>;
  /** With `isOnlyRead`, the state need only be current for these keys. */
  getMany(
    keys: ByteString[],
    selector: Selector,
    context: Context,
    isOnlyRead?: boolean,
  ): Promise<Snapshot>;
  oldestFirst(history: ReverseHistory, listing: Listing, context: Context): AsyncIterable<Listed>;
  range(
    range: KeyRange,
    selector: Selector,
    reverse: boolean,
    listing: Listing,
    context: Context,
  ): AsyncIterable<Listed>;
  query(
    search: Search,
    selector: Selector,
    reverse: boolean,
    listing: Listing,
    context: Context,
  ): AsyncIterable<Listed>;
  entries(feed: Feed, listing: Listing, context: Context): AsyncIterable<Listed>;
}

const MAX_KEYS_PER_REQUEST = 1000;
const GONE = 410;

/** Reads without verifying. It still rejects a list that is out of order, which may never end. */
export class PlainReader implements Reader {
  constructor(readonly transport: Transport) {}

  async get(key: ByteString, target: Target, context: Context): Promise<Version | null> {
    const found = await this.fetchValue(key, target, context);
    return found && new Version(found, found.value);
  }

  async fetchValue(
    key: ByteString,
    target: Target,
    context: Context,
  ): Promise<(Described & { value: Bytes }) | null> {
    if (isDotSegment(key)) {
      const listing = { pageSize: 1, keysOnly: false };
      for await (const { record, value, subject, missing } of this.range(
        rangeOfKey(key),
        target,
        false,
        listing,
        context,
      )) {
        if (target.isExact && record.seq !== target.seq) continue;
        if (subject?.erased) throw new ErasedError(record.seq, subject.id, subject.expired);
        if (missing) checkReadable(toVersion({ record, subject, missing }));
        if (value) return { record, value, subject };
      }
      return null;
    }
    const read = async (exchange: Exchange) => {
      await checkNotErased(exchange);
      return { ...parseHeaders(key, exchange), value: await exchange.bytes() };
    };
    return this.transport.send(valueRequest(key, target), context, read).catch(nullIfNotFound);
  }

  async getStream(
    key: ByteString,
    target: Target,
    context: Context,
  ): ReturnType<Reader["getStream"]> {
    const found = await this.openValue(key, target, context);
    return (
      found &&
      new Version(
        found,
        streamOf(found.exchange.chunks(), () => found.exchange.close()),
      )
    );
  }

  /** Returns the open exchange of a value, which the caller must read or close. */
  openValue(
    key: ByteString,
    target: Target,
    context: Context,
  ): Promise<(Described & { exchange: Exchange }) | null> {
    const read = async (exchange: Exchange) => {
      await checkNotErased(exchange);
      exchange.pause();
      return { ...parseHeaders(key, exchange), exchange };
    };
    return this.transport
      .send({ ...valueRequest(key, target), staysOpen: true }, context, read)
      .catch(nullIfNotFound);
  }

  async getMany(keys: ByteString[], selector: Selector, context: Context): Promise<Snapshot> {
    const { size, position, listed } = await this.fetchMany(keys, selector, context);
    while (listed.length < keys.length) {
      if (size === 0n) return { size, position, listed: keys.map(() => null) };
      const rest = keys.slice(listed.length, listed.length + MAX_KEYS_PER_REQUEST);
      const part = await this.fetchMany(rest, { seq: size - 1n }, { ...context, position });
      if (part.size !== size) throw new ProtocolError("the keys were read from different states");
      listed.push(...part.listed);
    }
    return { size, position, listed };
  }

  async *history(
    key: ByteString,
    selector: Selector,
    listing: Listing,
    context: Context,
  ): AsyncGenerator<Listed> {
    if (isDotSegment(key)) {
      const versions: Listed[] = [];
      for await (const listed of this.scanHistory({ key, from: 0n, selector }, listing, context)) {
        versions.push(listed);
      }
      return yield* versions.reverse();
    }
    const query = { ...selectorQuery(selector), values: !listing.keysOnly };
    listing = { ...listing, pageSize: listing.needed ?? listing.pageSize };
    let previous: bigint | undefined;
    try {
      for await (const listed of this.list(keyPath("/v1/history/", key), query, listing, context)) {
        const { record } = listed;
        checkOrder(record.key === key && (previous === undefined || record.seq < previous));
        previous = record.seq;
        yield listed;
      }
    } catch (error) {
      if (previous !== undefined || !hasCode(error, "key_not_found")) throw error;
    }
  }

  async *oldestFirst(
    history: ReverseHistory,
    listing: Listing,
    context: Context,
  ): AsyncGenerator<Listed> {
    const rest = await beginReverse(this, history, listing, context);
    if (rest) yield* this.listAscending(rest, listing, rest.context);
  }

  /** Lists the versions of a key from a seq on, oldest first. */
  async *listAscending(
    { key, from, selector }: Versions,
    listing: Listing,
    context: Context,
  ): AsyncGenerator<Listed> {
    if (isDotSegment(key))
      return yield* this.scanHistory({ key, from, selector }, listing, context);
    const query = {
      ...selectorQuery(selector),
      values: !listing.keysOnly,
      reverse: true,
      cursor: `${from}`,
    };
    for await (const listed of this.list(keyPath("/v1/history/", key), query, listing, context)) {
      const { record } = listed;
      checkOrder(record.key === key && record.seq >= from && isSelected(record, selector));
      from = record.seq + 1n;
      yield listed;
    }
  }

  async *range(
    range: KeyRange,
    selector: Selector,
    reverse: boolean,
    listing: Listing,
    context: Context,
  ): AsyncGenerator<Listed> {
    if (isEmpty(range)) return;
    const { start, end } = range;
    const query = { start, end, reverse, ...selectorQuery(selector), keys_only: listing.keysOnly };
    let previous: ByteString | undefined;
    for await (const listed of this.list("/v1/range", query, listing, context)) {
      const { key } = listed.record;
      checkOrder(
        contains(range, key) && (!previous || (reverse ? key < previous : key > previous)),
      );
      previous = key;
      yield listed;
    }
  }

  query(
    search: Search,
    selector: Selector,
    reverse: boolean,
    listing: Listing,
    context: Context,
  ): AsyncGenerator<Listed> {
    const options = { reverse, ...selectorQuery(selector), keys_only: listing.keysOnly };
    let reported: string | undefined;
    const report = (headers: Exchange["response"]["headers"]) => {
      const header = headers.get("x-scribe-uncovered") ?? "";
      if (reported !== undefined && (!header || header === reported)) return;
      reported = header;
      search.onCoverage?.(parseCoverage(header));
    };
    return this.list(
      `/v1/index/${search.index}`,
      { ...searchQuery(search), ...options, cursor: search.restart },
      listing,
      context,
      report,
    );
  }

  async *entries(
    { prefix, from, after }: Feed,
    listing: Listing,
    context: Context,
  ): AsyncGenerator<Listed> {
    const query = { prefix, from, cursor: after, keys_only: listing.keysOnly };
    for await (const listed of this.list("/v1/entries", query, listing, context)) {
      checkOrder(listed.record.seq >= from);
      from = listed.record.seq + 1n;
      yield listed;
    }
  }

  /** Lists the versions of a key that cannot be part of a URL's path, oldest first. */
  private async *scanHistory(
    { key, from, selector }: Versions,
    listing: Listing,
    context: Context,
  ) {
    for await (const listed of this.entries({ prefix: key, from }, listing, context)) {
      if (!isSelected(listed.record, selector)) break;
      if (listed.record.key === key) yield listed;
    }
  }

  private async *list(
    path: string,
    query: Query,
    listing: Listing,
    context: Context,
    onPage?: (headers: Exchange["response"]["headers"]) => void,
  ): AsyncGenerator<Listed> {
    query = { ...query, ...listing.query, limit: listing.pageSize };
    for (;;) {
      const { body, headers } = await this.transport.send(
        { path: withQuery(path, query), isCompared: true },
        context,
        async (exchange) => ({
          body: await exchange.bytes(),
          headers: exchange.response.headers,
        }),
      );
      const page = Fields.parse(body);
      onPage?.(headers);
      listing.unreadable?.addPage(headers);
      context.trail?.beginPage(query.cursor as string | undefined);
      for (const fields of page.objects("entries")) {
        context.signal?.throwIfAborted();
        yield parseListed(fields);
      }
      const next = page.string("next", "");
      if (!next) return;
      // A position is the better cursor, because it also identifies the ledger's history.
      const isInSeqOrder = path === "/v1/entries" || path.startsWith("/v1/history/");
      const cursor = (isInSeqOrder && headers.get("x-scribe-position")) || next;
      checkOrder(cursor !== query.cursor);
      query.cursor = cursor;
    }
  }

  /** Reads as many of the first keys as one response covers. */
  async fetchMany(keys: ByteString[], selector: Selector, context: Context): Promise<Snapshot> {
    keys = keys.slice(0, MAX_KEYS_PER_REQUEST);
    const request = {
      method: "POST" as const,
      path: withQuery("/v1/get", selectorQuery(selector)),
      headers: { "content-type": "application/json" },
      body: toBytes(JSON.stringify({ keys_b64: keys.map((key) => btoa(key)) })),
      isCompared: true,
    };
    const page = Fields.parse(
      await this.transport.send(request, context, (exchange) => exchange.bytes()),
    );
    const entries = page.objectsOrNulls("entries").map((fields, i) => {
      if (!fields) return null;
      const listed = parseListed(fields);
      checkOrder(
        listed.record.key === keys[i] && (listed.value ?? listed.missing ?? listed.subject?.erased),
      );
      return listed;
    });
    checkOrder(entries.length <= keys.length && (entries.length > 0 || keys.length === 0));
    const size = (page.optionalUint("as_of_seq") ?? -1n) + 1n;
    return { size, position: page.string("position", "") || undefined, listed: entries };
  }
}

export function checkOrder(holds: unknown): asserts holds {
  if (!holds)
    throw new ProtocolError(
      "the server listed entries that are out of order or were not requested",
    );
}

function valueRequest(key: ByteString, target: Target): Request {
  const path = withQuery(
    keyPath("/v1/kv/", key),
    target.isExact ? { seq: target.seq } : selectorQuery(target),
  );
  return { path, readsStatus: GONE, isCompared: true };
}

/** Throws an ErasedError if the response to a read reports an erasure. */
async function checkNotErased(exchange: Exchange): Promise<void> {
  const { headers, status } = exchange.response;
  if (status !== GONE) return;
  const seq = parseUint(headers.get("x-scribe-seq") ?? "");
  const id = headers.get("x-scribe-subject-id");
  if (seq === undefined || !id || !isSubjectId(id)) {
    throw new ProtocolError("a response with status 410 names no erased entry; check the proxy");
  }
  throw new ErasedError(seq, id, claimsExpiry(await exchange.bytes(MAX_PROBLEM_BYTES)));
}

function claimsExpiry(problem: Bytes): boolean {
  try {
    return isSet(Fields.parse(problem), "expired");
  } catch {
    // A proxy has replaced the body, but the headers still report the erasure.
    return false;
  }
}

/** Parses the headers of a value. */
function parseHeaders(key: ByteString, { response: { headers } }: Exchange): Described {
  const seq = parseUint(headers.get("x-scribe-seq") ?? "");
  const id = headers.get("x-scribe-subject-id");
  const time = parseNanos(headers.get("x-scribe-time") ?? "");
  if (seq === undefined || time === undefined) {
    throw new ProtocolError(
      "a value lacks X-Scribe-Seq or X-Scribe-Time; is the endpoint a ledger?",
    );
  }
  const contentType = (headers.get("content-type") ?? "") as ByteString;
  const record = { key, seq, time, contentType, principal: "" as ByteString };
  if (id === null) return { record };
  const name = (headers.get("x-scribe-subject") ?? undefined) as ByteString | undefined;
  const salt = fromBase64(headers.get("x-scribe-salt") ?? "");
  return { record, subject: { id, erased: false, name, salt } };
}

function nullIfNotFound(error: unknown): null {
  if (isNotFound(error)) return null;
  throw error;
}
