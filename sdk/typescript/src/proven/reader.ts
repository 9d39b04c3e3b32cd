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
import type { ReverseHistory } from "../history.js";
import type { Exchange } from "../http/exchange.js";
import type { Context } from "../http/transport.js";
import type { Search } from "../indexes.js";
import type { Feed, Listing, Reader, Snapshot, Target } from "../reader.js";
import { type SubjectClaim, plainTypeOf, preambleOf } from "../verify/envelope.js";
import {
  type LedgerRecord,
  type Selector,
  isSystemRecord,
  verifyPlaintext,
  verifyValue,
} from "../verify/record.js";
import { type WatchRequest, watch } from "../watch.js";
import { proveChanges } from "./changes.js";
import { closeTime } from "./checkpoints.js";
import { continueAtEnd, continueFeed } from "./continuation.js";
import { Declined, type Obtained, ProofDriver, requestOf } from "./driver.js";
import { returnIfErased } from "./erasures.js";
import { failProof, proofFailure } from "./failure.js";
import { FeedChecker } from "./feed.js";
import { proveNewestFirst, proveOldestFirst } from "./hints.js";
import { proveIncluded } from "./inclusion.js";
import { proveEntries, proveList, toPaging } from "./lists.js";
import type { Prover } from "./prover.js";
import { proveQuery } from "./queries.js";
import { MAX_CONCURRENT_PROOFS, type Selection, keyAttempts, selectAll } from "./versions.js";

/** A proven version. Unless it is erased, it has a verified value or an unverified response. */
type Located<R> = Listed & { record: LedgerRecord; response?: R };
/** A selection, with its subject if the value is proven erased. */
type Marked = Selection & { erasedSubject?: SubjectClaim };
/** A selection, with the unverified response for its value if that was fetched before the proof. */
type Fetched<R> = Marked & { response?: R | ErasedError };
/** Requests a value, and returns null if the server reports that it has none. */
type FetchValue<R> = (target: Target) => Promise<R | null>;
type List = AsyncGenerator<Listed>;

/** A proof omits a value of this size even if it is readable. */
const LARGE_VALUE_BYTES = 32 << 10;

/** Reads and verifies. A proof identifies each version, and the server supplies only its value. */
export class ProvenReader implements Reader {
  constructor(private readonly prover: Prover) {}

  async get(key: ByteString, target: Target, context: Context): Promise<Version | null> {
    const listed = await this.getVersion(key, target, context);
    const version = listed && toVersion(listed);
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
      const found = await this.run(context, async () => {
        const selected = await this.select(key, target, { values: false }, open, context);
        return this.locate(selected, target, open, context);
      });
      if (!found) return null;
      const { record, subject, response, value = new Uint8Array() } = found;
      if (subject?.erased) throw new ErasedError(record.seq, subject.id, subject.expired);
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
      const obtained = await selectAll(this.prover, keys, wanted, context);
      const { selections, size, position } = obtained.result;
      const marked = await this.markErased(selections, context);
      let markedAgain: Promise<Marked[]> | undefined;
      const get = async ([i, key]: [number, ByteString]) => {
        const result = ((await markedAgain) ?? marked)[i];
        const found = await this.getListed(key, { seq: size - 1n }, context, {
          ...obtained,
          result,
        });
        if (found?.subject?.erased && !result.erasedSubject) {
          // The pin preceded this erasure, and its receipt has advanced the pin.
          markedAgain ??= this.markErased(selections, context);
          await markedAgain;
        }
        return found;
      };
      const listed = await mapConcurrently([...keys.entries()], MAX_CONCURRENT_PROOFS, get);
      return { size, position, listed };
    });
  }

  history(key: ByteString, selector: Selector, listing: Listing, context: Context): List {
    const open = () => proveNewestFirst(this, this.prover, key, selector, listing, context);
    return this.iterate(open, listing, context);
  }

  oldestFirst(history: ReverseHistory, listing: Listing, context: Context): List {
    return proveOldestFirst(this, this.prover, history, listing, context);
  }

  range(range: KeyRange, selector: Selector, reverse: boolean, listing: Listing, context: Context) {
    const question = { kind: "range", ...range, reverse, ...toPaging(selector, listing) } as const;
    return this.iterate(() => proveList(this.prover, question, context), listing, context);
  }

  query(search: Search, selector: Selector, reverse: boolean, listing: Listing, context: Context) {
    const q = {
      kind: "query",
      ...search,
      reverse,
      cursor: search.restart ?? "",
      ...toPaging(selector, listing),
    } as const;
    return this.iterate(() => proveQuery(this.prover, q, context), listing, context);
  }

  entries(feed: Feed, listing: Listing, context: Context) {
    return this.iterate(() => proveEntries(this.prover, feed, listing, context), listing, context);
  }

  async *watch(
    request: WatchRequest & Pick<Feed, "withSegments">,
    listing: Listing,
    context: Context,
  ): AsyncGenerator<Listed[]> {
    const { prover } = this;
    try {
      await this.beginRead(context);
      await prover.access.load(context);
      // A start that the server names could skip entries, or precede the client's own writes.
      let { from } = request;
      let continued = continueFeed(request.after);
      if (from === undefined) {
        const end = await prover.known.currentCheckpoint(context);
        from = end.size;
        continued = continueAtEnd(end);
      }
      const { prefix } = request;
      const read = request.withSegments ? "records" : "changes";
      // A watch can outlast the reason for which a proof was declined, so each page starts afresh.
      const provePage = (from: bigint, to: bigint) => {
        const driver = new ProofDriver(prover.access, context);
        return proveChanges(prover, driver, { read, prefix, from, to }, context);
      };
      const checking = { ...context, continued };
      const checker = new FeedChecker(prover, provePage, { prefix, from }, listing, checking);
      yield* watch(prover.transport, { ...request, from, checker }, context);
    } catch (error) {
      throw proofFailure(error);
    }
  }

  /** Is like `getVersion`, but returns a version whose encryption key is missing or corrupt too. */
  private async getListed(
    key: ByteString,
    at: Selector,
    context: Context,
    known: Obtained<Marked>,
  ) {
    try {
      return await this.getVersion(key, at, context, known);
    } catch (error) {
      if (!hasCode(error, "subject_key_missing", "subject_key_lost", "corrupt")) throw error;
      for await (const listed of this.history(key, at, { pageSize: 1, keysOnly: false }, context)) {
        if (listed.record.op === "put") return listed;
        break;
      }
      throw error;
    }
  }

  /** Is like `get`, but returns an erased version too. `known` is a selection that is proven. */
  private getVersion(
    key: ByteString,
    target: Target,
    context: Context,
    known?: Obtained<Marked>,
  ): Promise<Listed | null> {
    const read = async () => {
      const fetch = (at: Target) => this.prover.plain.fetchValue(key, at, context);
      const selected = known ?? (await this.selectWithValue(key, target, fetch, context));
      const found = await this.locate(selected, target, fetch, context);
      if (!found?.response) return found;
      const { value } = found.response;
      await verifyPlaintext(found.record, value, found.subject);
      return { ...found, value };
    };
    // The read that has proven the selection has loaded the trust state, and converts the errors.
    return known ? read() : this.run(context, read);
  }

  /** Is like `select`, and also proves the erasure of a value that the proof has omitted. */
  private async selectWithValue<R extends Described>(
    key: ByteString,
    target: Target,
    fetch: FetchValue<R>,
    context: Context,
  ): Promise<Obtained<Fetched<R>>> {
    const selected = await this.select(key, target, { values: true }, fetch, context);
    const { record, response } = selected.result;
    if (!record || response || record.size >= LARGE_VALUE_BYTES) return selected;
    const [result] = await this.markErased([selected.result], context);
    return { ...selected, result };
  }

  /** Sets `erasedSubject` in each selection that lacks its value because that is proven erased. */
  private async markErased(selections: Selection[], context: Context): Promise<Marked[]> {
    const omitted = selections.flatMap(({ record, value }) => (record && !value ? record : []));
    const erased = await this.prover.erasures.findErased(omitted, context);
    return selections.map((selection) => {
      const erasedSubject = selection.record && erased.get(selection.record.seq);
      return erasedSubject ? { ...selection, erasedSubject } : selection;
    });
  }

  /** Proves the version that a target selects, with the proof that `chooseProof` picks. */
  private select<R extends Described>(
    key: ByteString,
    target: Target,
    { values }: { values: boolean },
    fetch: FetchValue<R>,
    context: Context,
  ): Promise<Obtained<Fetched<R>>> {
    const { prover } = this;
    const driver = new ProofDriver(prover.access, context);
    return driver.obtain<Fetched<R>>(requestOf("key", target), {
      async inclusion() {
        const response = await fetch(target).catch(returnIfErased);
        if (!response) return new Declined();
        const { seq } = response instanceof ErasedError ? response : response.record;
        const record = await proveIncluded(prover, key, seq, context);
        check(seq === target.seq && record.op === "put", "the entry is not the requested version");
        return { record, response };
      },
      ...keyAttempts(prover, key, { ...target, values }, context),
    });
  }

  /** Returns the selected version if it is live, and calls `fetch` if it still needs the value. */
  private async locate<R extends Described>(
    { result, guarantee }: Obtained<Fetched<R>>,
    target: Target,
    fetch: FetchValue<R>,
    context: Context,
  ): Promise<Located<R> | null> {
    const { trust, erasures } = this.prover;
    const { record, value } = result;
    if (record?.op !== "put") return null;
    let response: R | ErasedError | null | undefined = result.response;
    if (!response) {
      // The selection can be one of the ledger's own records or, if the exact version does not
      // exist, an earlier one.
      if (isSystemRecord(record) || (target.isExact && record.seq !== target.seq)) return null;
      if (value) {
        return { record, value, subject: result.subject, checkpoint: trust.pin, ...guarantee };
      }
      if (result.erasedSubject) {
        return { record, subject: result.erasedSubject, checkpoint: trust.pin, ...guarantee };
      }
      response = await fetch({ seq: record.seq, isExact: true }).catch(returnIfErased);
      check(response, "the server withholds the value of a proven version");
    }
    if (response instanceof ErasedError) {
      const subject = await erasures.prove(record, response, context);
      return { record, subject, checkpoint: trust.pin, ...guarantee };
    }
    verifyHeaders(response, record);
    return { record, response, subject: response.subject, checkpoint: trust.pin, ...guarantee };
  }

  /** Loads the trust state, and proves the bound of a stale read. */
  private async beginRead(context: Context): Promise<void> {
    await this.prover.trust.load(context);
    if (context.stale) await this.prover.times.proveBound(context.stale, context);
  }

  private async run<T>(context: Context, read: () => Promise<T>): Promise<T> {
    try {
      await this.beginRead(context);
      return await read();
    } catch (error) {
      // The caller may not read the value at all, whether or not it could be proven.
      throw error instanceof ForbiddenError ? error : proofFailure(error);
    }
  }

  /** Yields a list, which it opens once the choice of a proof can depend on a signed time. */
  private async *iterate(open: () => List, listing: Listing, context: Context): List {
    const { transport, trust } = this.prover;
    const began = transport.credentials.current();
    try {
      await this.beginRead(context).catch(failProof);
      await closeTime(transport, listing.toTime, context);
      for await (const listed of open()) yield { checkpoint: trust.pin, ...listed };
    } catch (error) {
      // The driver has converted the error if only the proof is forbidden.
      if (error instanceof ForbiddenError) throw error;
      throw transport.credentials.excuseIfReplaced(began, proofFailure(error));
    }
  }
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
