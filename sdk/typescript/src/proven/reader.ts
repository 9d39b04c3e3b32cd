import { mapConcurrently, streamOf } from "../base/async.js";
import type { ByteString } from "../base/bytes.js";
import type { KeyRange } from "../base/keyrange.js";
import { Sha256 } from "../base/sha256.js";
import {
  ANY_BYTES,
  type Described,
  type Listed,
  Version,
  checkReadable,
  toVersion,
} from "../entry.js";
import { ErasedError, ForbiddenError, check, hasCode } from "../errors.js";
import type { Exchange } from "../http/exchange.js";
import type { Context } from "../http/transport.js";
import type { Search } from "../indexes.js";
import type { Feed, Listing, Reader, Snapshot, Target } from "../reader.js";
import { plainTypeOf, preambleOf } from "../verify/envelope.js";
import { rangeOfPrefix } from "../verify/extract.js";
import {
  type LedgerRecord,
  type Selector,
  isSystemRecord,
  verifyPlaintext,
  verifyValue,
} from "../verify/record.js";
import { type WatchRequest, watch } from "../watch.js";
import { proveSize } from "./changes.js";
import { returnIfErased } from "./erasures.js";
import { FeedChecker } from "./feed.js";
import { type ListQuestion, proveList } from "./lists.js";
import { type Prover, proofFailure } from "./prover.js";
import { askQuery, proveQuery } from "./queries.js";
import { MAX_CONCURRENT_PROOFS, type Selection, atMostOf, select, selectAll } from "./versions.js";

/** A proven version. Unless it is erased, it has a verified value or an unverified response. */
type Located<R> = Listed & { record: LedgerRecord; response?: R };
type List = AsyncGenerator<Listed>;

/** Reads and verifies. A proof identifies each version, and the server supplies only its value. */
export class ProvenReader implements Reader {
  constructor(private readonly prover: Prover) {}

  async get(key: ByteString, target: Target, context: Context): Promise<Version | null> {
    const version = await this.getVersion(key, target, context);
    checkReadable(version);
    return version;
  }

  async getStream(
    key: ByteString,
    target: Target,
    context: Context,
  ): ReturnType<Reader["getStream"]> {
    const opened: Exchange[] = [];
    const open = async (at: Target) => {
      const response = await this.prover.plain.openValue(key, at, context);
      if (response) opened.push(response.exchange);
      return response;
    };
    const close = () => opened.forEach((exchange) => exchange.close());
    try {
      const found = await this.run(context, () => this.locate(key, target, false, context, open));
      if (!found) return null;
      const { record, subject, response, value = new Uint8Array() } = found;
      if (subject?.erased) throw new ErasedError(record.seq, subject.id);
      const hash = new Sha256().update(preambleOf(record, subject));
      const chunks = verifyChunks(response?.exchange.chunks() ?? [value], record, hash);
      return new Version(found, streamOf(chunks, close));
    } catch (error) {
      close();
      throw error;
    }
  }

  getMany(
    keys: ByteString[],
    selector: Selector,
    context: Context,
    isOnlyRead = false,
  ): Promise<Snapshot> {
    return this.run(context, async () => {
      const wanted = { ...selector, values: keys.length > 0, wholeLedger: !isOnlyRead };
      const { selections, size, position } = await selectAll(this.prover, keys, wanted, context);
      const get = ([i, key]: [number, ByteString]) =>
        this.getListed(key, { seq: size - 1n }, context, selections[i]);
      const versions = await mapConcurrently([...keys.entries()], MAX_CONCURRENT_PROOFS, get);
      return { size, position, versions };
    });
  }

  history(key: ByteString, selector: Selector, listing: Listing, context: Context) {
    return this.list({ kind: "history", key, ...toPaging(selector, listing) }, context);
  }

  range(range: KeyRange, selector: Selector, reverse: boolean, listing: Listing, context: Context) {
    return this.list({ kind: "range", ...range, reverse, ...toPaging(selector, listing) }, context);
  }

  query(search: Search, selector: Selector, reverse: boolean, listing: Listing, context: Context) {
    const [{ prover }, paging] = [this, toPaging(selector, listing)];
    const q = {
      kind: "query",
      ...search,
      reverse,
      cursor: search.restart ?? "",
      ...paging,
    } as const;
    return this.iterate(askQuery(prover, q, context), proveQuery(prover, q, context), context);
  }

  entries(feed: Feed, listing: Listing, context: Context) {
    const keys = rangeOfPrefix(feed.prefix);
    const question = { kind: "changes", ...feed, ...keys, ...toPaging({}, listing) } as const;
    const position = feed.after === "start" ? undefined : feed.after;
    const signed = proveList(this.prover, question, true, { ...context, position });
    return this.iterate(signed, this.proveEntries(feed, listing, context), context);
  }

  async *watch(
    request: WatchRequest,
    keysOnly: boolean,
    context: Context,
  ): AsyncGenerator<Listed[]> {
    const { prover } = this;
    try {
      await prover.beginRead(context);
      await prover.access.load(context);
      // A start that the server names could skip entries.
      const from = request.from ?? (await prover.currentCheckpoint(context)).size;
      const checker = new FeedChecker(prover, request.prefix, keysOnly, from, context);
      yield* watch(prover.transport, { ...request, from, checker }, context);
    } catch (error) {
      throw proofFailure(error);
    }
  }

  /** Is like `getVersion`, but returns a version whose encryption key is missing or corrupt too. */
  private async getListed(key: ByteString, at: Selector, context: Context, known?: Selection) {
    try {
      return await this.getVersion(key, at, context, known);
    } catch (error) {
      if (!hasCode(error, "subject_key_missing", "subject_key_lost", "corrupt")) throw error;
      for await (const listed of this.history(key, at, { pageSize: 1, keysOnly: false }, context)) {
        if (listed.record.op === "put") return toVersion(listed);
        break;
      }
      throw error;
    }
  }

  /** Is like `get`, but returns an erased version too. */
  private getVersion(
    key: ByteString,
    target: Target,
    context: Context,
    known?: Selection,
  ): Promise<Version | null> {
    return this.run(context, async () => {
      const fetch = (at: Target) => this.prover.plain.fetchValue(key, at, context);
      const found = await this.locate(key, target, true, context, fetch, known);
      if (!found?.response) return found && toVersion(found);
      const { value } = found.response;
      await verifyPlaintext(found.record, value, found.subject);
      return new Version(found, value);
    });
  }

  private async *proveEntries(feed: Feed, listing: Listing, context: Context): List {
    const size = await proveSize(this.prover, {}, context);
    const checker = new FeedChecker(this.prover, feed.prefix, listing.keysOnly, feed.from, context);
    for await (const listed of this.prover.plain.entries(feed, listing, context)) {
      yield await checker.verify(listed);
    }
    await checker.skipTo(size);
  }

  /**
   * Proves the live version that a target selects, unless that is `known`, and calls `fetch` if it
   * needs the value.
   */
  private async locate<R extends Described>(
    key: ByteString,
    target: Target,
    withValue: boolean,
    context: Context,
    fetch: (target: Target) => Promise<R | null>,
    known?: Selection,
  ): Promise<Located<R> | null> {
    const { prover } = this;
    const read = (at: Target) => fetch(at).catch(returnIfErased);
    // Inclusion is all there is to prove about an exact version that exists.
    let response = target.isExact ? await read(target) : null;
    const proven = response ? "inclusion" : "current";
    let record: LedgerRecord, signed;
    if (response) {
      const { seq } = response instanceof ErasedError ? response : response.record;
      record = await prover.proveIncluded(key, seq, context);
      check(seq === target.seq && record.op === "put", "the entry is not the requested version");
    } else {
      known ??= await select(prover, key, { ...target, values: withValue }, context);
      if (known.record?.op !== "put") return null;
      ({ record, signed } = known);
      if (isSystemRecord(record) || (target.isExact && record.seq !== target.seq)) return null;
      if (known.value) return { ...known, record, proven, checkpoint: prover.trust.pin };
      response = await read({ seq: record.seq, isExact: true });
      check(response, "the server withholds the value of a proven version");
    }
    if (response instanceof ErasedError) {
      const subject = await prover.erasures.prove(record, response.subjectId, context);
      return { record, proven, signed, subject, checkpoint: prover.trust.pin };
    }
    verifyHeaders(response, record);
    const checkpoint = prover.trust.pin;
    return { record, proven, signed, checkpoint, subject: response.subject, response };
  }

  private async run<T>(context: Context, read: () => Promise<T>): Promise<T> {
    try {
      await this.prover.beginRead(context);
      return await read();
    } catch (error) {
      // The caller may not read the value at all, whether or not it could be proven.
      throw error instanceof ForbiddenError ? error : proofFailure(error);
    }
  }

  private list(question: ListQuestion, context: Context): List {
    const read = (signed: boolean) => proveList(this.prover, question, signed, context);
    return this.iterate(read(true), read(false), context);
  }

  private async *iterate(signed: List, proven: List, context: Context): List {
    const { credentials } = this.prover.transport;
    const began = credentials.current();
    try {
      await this.prover.beginRead(context);
      const list = this.prover.access.chooseList(signed, proven, context);
      for await (const listed of list)
        yield { proven: "current", checkpoint: this.prover.trust.pin, ...listed };
    } catch (error) {
      // A signed answer is denied only if the plain list is.
      const isDenied = error instanceof ForbiddenError && this.prover.access.usesAnswers;
      throw isDenied ? error : credentials.excuseIfReplaced(began, proofFailure(error));
    }
  }
}

function toPaging(selector: Selector, { pageSize, keysOnly }: Listing) {
  return { asOf: atMostOf(selector), time: selector.time, limit: pageSize, values: !keysOnly };
}

function verifyHeaders({ record: headers }: Described, record: LedgerRecord): void {
  const type = plainTypeOf(record).replace(/^[ \t]+|[ \t]+$/g, "") || ANY_BYTES;
  const isSame =
    headers.seq === record.seq &&
    headers.time === record.time &&
    (headers.contentType || ANY_BYTES) === type;
  check(isSame, "the headers of a value differ from its proven record");
}

/** Passes chunks on, but holds back the last one until the whole value is verified. */
async function* verifyChunks(
  chunks: AsyncIterable<Uint8Array> | Uint8Array[],
  record: LedgerRecord,
  hash: Sha256,
): AsyncGenerator<Uint8Array> {
  let size = 0;
  let last: Uint8Array | undefined;
  for await (const chunk of chunks) {
    if (chunk.length === 0) continue;
    check((size += chunk.length) <= record.size, "the value is longer than its record says");
    hash.update(chunk);
    if (size < record.size) yield chunk;
    else last = chunk;
  }
  verifyValue(record, size, hash.digest());
  if (last) yield last;
}
