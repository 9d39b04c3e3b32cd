import type { Amount } from "./balance.js";
import type { CallOptions } from "./base/async.js";
import { type Data, toByteString, toBytes } from "./base/bytes.js";
import { Closable } from "./base/closable.js";
import { requireEd25519 } from "./base/ed25519.js";
import { rangeOf, toKey } from "./base/keyrange.js";
import { isBlob, isBytes } from "./base/runtime.js";
import { serializable } from "./base/serialize.js";
import { type Call, Calls } from "./calls.js";
import { withCursors } from "./cursor.js";
import { Entry, type Version } from "./entry.js";
import { type Loss, checkArgument } from "./errors.js";
import type { Evidence, EvidenceClaim, IndexClaim } from "./evidence/evidence.js";
import { addKeyChain } from "./evidence/keychain.js";
import { requestEvidence, requestIndexEvidence } from "./evidence/request.js";
import { type Expiry, type ExpiryOptions, expire, resumeExpiry } from "./expiry.js";
import { type Filtering, selectEntries, selectEvents } from "./filter/selection.js";
import { parseAccessKey } from "./http/credentials.js";
import { type Context, Transport } from "./http/transport.js";
import { type Source, ValueUpload } from "./http/upload.js";
import { isDotSegment } from "./http/url.js";
import {
  type Index,
  addIndex,
  dropIndex,
  listIndexes,
  noteCoverage,
  rebuildIndex,
  toSearch,
} from "./indexes.js";
import { type OpenHold, type OpenHoldsOptions, readOpenHolds } from "./openholds.js";
import {
  type BatchOp,
  type Operation,
  newAdd,
  newOperation,
  parseOperation,
  stringify,
  withJsonType,
} from "./operation.js";
import {
  type AddOptions,
  type AsOfOptions,
  type ClientOptions,
  type DeleteOptions,
  type EntriesOptions,
  type CloseTenantOptions,
  type EraseOptions,
  type EvidenceOptions,
  type GetOptions,
  type HistoryOptions,
  type IndexEvidenceOptions,
  type IndexOptions,
  KNOWN,
  type ProveOptions,
  type PutOptions,
  type QueryOptions,
  type RangeOptions,
  type ReadOptions,
  type RebuildOptions,
  type Seq,
  type UncoveredOptions,
  VERIFYING,
  type WatchOptions,
  type WriteOptions,
  checkArray,
  checkOptions,
  toFirstSeq,
  toSelector,
  toSeq,
} from "./options.js";
import { requireNoPlaintext } from "./plaintexterror.js";
import { type PostedLine, readPostedStatement } from "./posted.js";
import { type Auditable, type Audited, addConfirmation, checkAudited } from "./proven/audits.js";
import { type Inclusion, proveInclusion } from "./proven/inclusion.js";
import { proveListed } from "./proven/pageinclusion.js";
import { type Prover, newProver } from "./proven/prover.js";
import { requireReached } from "./proven/reached.js";
import { ProvenReader } from "./proven/reader.js";
import { repeatIfRetired } from "./proven/retired.js";
import { type CheckedWrite, sendChecked } from "./proven/writes.js";
import { PlainReader, type Reader, type Target, versionsOf } from "./reader.js";
import { type SubjectRecordsOptions, type SubjectSearchOptions, readRecords } from "./records.js";
import {
  type Source as StatementSource,
  type StatementLine,
  type StatementOptions,
  readStatement,
} from "./statement.js";
import {
  type ErasureReceipt,
  type ListedSubject,
  type Subject,
  type SubjectListOptions,
  type SubjectStatus,
  Subjects,
} from "./subjects.js";
import {
  type AccessKeyOptions,
  type RetentionOptions,
  type Tenant,
  type TenantClosure,
  type TenantOptions,
  closeTenant,
  createTenant,
  getTenant,
  issueAccessKey,
  listTenants,
  revokeAccessKey,
  setRetention,
  setTenantHold,
} from "./tenants.js";
import type { TermsChange } from "./terms.js";
import {
  type LimitOptions,
  type TermsOptions,
  type TermsReceipt,
  TermsWrite,
  parseTermsChange,
} from "./termswrite.js";
import { type TransactOptions, type TransactResult, transact } from "./transact.js";
import type { Transaction } from "./transaction.js";
import { Transfers } from "./transfer/call.js";
import type {
  CaptureOptions,
  HoldCall,
  IncreaseOptions,
  ReserveOptions,
  VoidOptions,
} from "./transfer/holds.js";
import type { Transfer, TransferAdd, TransferOptions } from "./transfer/request.js";
import type { TransferResult } from "./transfer/result.js";
import type { SweepCall, SweepOptions } from "./transfer/sweeps.js";
import { flushWriters } from "./unflushed.js";
import { type Unit, readUnit } from "./unit.js";
import { parseAuditor } from "./verify/audit.js";
import { type Checkpoint, parseVerifiers } from "./verify/note.js";
import { watch } from "./watch.js";
import { Writer, type WriterOptions } from "./writer.js";
import {
  type AddReceipt,
  type BatchReceipt,
  type Claim,
  type Receipt,
  checkKey,
  countWrites,
  prepareBatch,
  prepareOne,
  toAddReceipt,
  toBatchReceipt,
  toReceipt,
} from "./writes.js";

/**
 * A client of one ledger. It is safe for concurrent use, and needs closing only for its writers.
 * With the option `verify`, every call checks its result against a signed checkpoint.
 */
export class Client extends Closable {
  readonly #transport: Transport;
  readonly #prover?: Prover;
  readonly #reader: Reader;
  readonly #calls = new Calls();
  readonly #commitAdds: boolean;
  #lazyTransfers?: Transfers;

  /** Takes the URLs of one or more nodes, and sends nothing yet. */
  constructor(endpoints: string | URL | readonly (string | URL)[], options: ClientOptions = {}) {
    super();
    checkOptions(options, KNOWN.client);
    const { verify, trust, maxAgeMs, fetch } = options;
    const verifies = verify !== undefined || trust !== undefined;
    this.#transport = new Transport([endpoints].flat(), options, verifies);
    this.#commitAdds = verifies || !!options.commitAdds;
    if (!verifies) {
      // An unset environment variable must not turn verification off.
      checkArgument(!("verify" in options), "verify is undefined; pass a verifier key, or omit it");
      for (const name of VERIFYING)
        checkArgument(options[name] === undefined, `${name} requires the option verify`);
      this.#reader = new PlainReader(this.#transport);
      return;
    }
    requireEd25519();
    checkArgument(
      maxAgeMs === undefined || (maxAgeMs > 0 && maxAgeMs < Infinity),
      "maxAgeMs must be positive",
    );
    checkArgument(
      trust === undefined || typeof trust.update === "function",
      "trust must be a store, such as trustFile(path)",
    );
    checkArgument(
      !("policy" in options) || options.policy,
      "policy is empty; pass one, or omit it",
    );
    const { answerLog, answerSample = 1 } = options;
    const isLog = answerLog === undefined || typeof answerLog === "function";
    checkArgument(isLog, "answerLog must be a function, such as answerFile(path)");
    checkArgument(answerSample > 0 && answerSample <= 1, "answerSample must be in (0, 1]");
    const identity = () => ({
      accessKey:
        this.#transport.credentials.current().accessKey ??
        (fetch?.accessKey && parseAccessKey(fetch.accessKey)),
      certificateName: fetch?.certificateName,
    });
    const given = typeof verify === "function" ? verify() : verify;
    const verifiers = verify === undefined ? [] : parseVerifiers(given ?? []);
    this.#prover = newProver(this.#transport, verifiers, identity, options);
    this.#reader = new ProvenReader(this.#prover);
  }

  /** After a read: whether absences and empty lists, which have no `signed`, rest on a signature. */
  get usesSignedAnswers(): boolean {
    return this.#prover?.access.usesAnswers ?? false;
  }

  /** Returns the live version of a key, or null if it has none. It may throw an ErasedError. */
  async get(key: Data, options: GetOptions = {}): Promise<Version | null> {
    const [name, target, context] = [toKey(key), toTarget(options), this.#readContext(options)];
    return this.#getReached(target, context, () => this.#reader.get(name, target, context));
  }

  /**
   * Is like `get`, but the value is a stream, which must be read or canceled. With `verify`, a
   * false value fails the stream before its last chunk, so use nothing until the stream has ended.
   */
  async getStream(
    key: Data,
    options: GetOptions = {},
  ): Promise<Version<ReadableStream<Uint8Array>> | null> {
    const [name, target, context] = [toKey(key), toTarget(options), this.#readContext(options)];
    return this.#getReached(target, context, () => this.#reader.getStream(name, target, context));
  }

  /** Reads several keys from one state of the ledger. Erased versions have `erased` set. */
  async getMany(
    keys: readonly Data[],
    options: AsOfOptions & ReadOptions = {},
  ): Promise<(Version | null)[]> {
    checkOptions(options, KNOWN.getMany);
    checkArray("keys", keys);
    const context = this.#readContext(options);
    const selector = toSelector(options);
    const names = keys.map(toKey);
    const read = () => this.#reader.getMany(names, selector, context, true);
    return versionsOf(await this.#getReached(selector, context, read));
  }

  /** Lists the puts and deletes of a key, newest first unless `reverse` is set. */
  async *history(key: Data, options: HistoryOptions = {}): AsyncGenerator<Entry, void> {
    checkOptions(options, KNOWN.history);
    const order = options.reverse ? "oldestFirst" : "newestFirst";
    yield* selectEntries(options, order, this.#filtering, (listing) => {
      const [selector, context] = [toSelector(options), this.#readContext(options)];
      const list = withCursors(this.#reader, options).history(
        toKey(key),
        selector,
        listing,
        context,
      );
      return this.#listReached(selector.seq, options, list);
    });
  }

  /**
   * Lists the changes of a balance, newest first. A verifying client proves the lines and their
   * amounts, and that the other entries exist. The extent of a batch is not proven.
   */
  async *statement(key: Data, options: StatementOptions = {}): AsyncGenerator<StatementLine, void> {
    checkOptions(options, KNOWN.statement);
    const context = this.#readContext(options);
    for await (const line of readStatement(this.#statementSource, toKey(key), options, context)) {
      options.signal?.throwIfAborted();
      yield line;
    }
  }

  /**
   * Lists what was posted to an account, newest first: one line for each transfer or capture, and
   * none for money that is only held. `limit` counts these lines. A verifying client proves the
   * amounts. A server can hide a line's transfer or data, but cannot change them.
   */
  async *postedStatement(
    account: Data,
    options: StatementOptions = {},
  ): AsyncGenerator<PostedLine, void> {
    checkOptions(options, KNOWN.statement);
    const [key, context] = [toKey(account), this.#readContext(options)];
    for await (const line of readPostedStatement(this.#statementSource, key, options, context)) {
      options.signal?.throwIfAborted();
      yield line;
    }
  }

  /**
   * Returns the holds of an account that have money left, newest first. It reads back to the oldest
   * of them, and throws if the access key may not read their records.
   */
  async openHolds(account: Data, options: OpenHoldsOptions = {}): Promise<OpenHold[]> {
    checkOptions(options, ["before", "signal"]);
    return readOpenHolds(
      this.#statementSource,
      toKey(account),
      options,
      this.#readContext(options),
    );
  }

  /** Returns the unit and the scale that a book gives an account. The result is not verified. */
  async unit(account: Data, options: CallOptions = {}): Promise<Unit> {
    checkOptions(options, ["signal"]);
    return readUnit(this.#transport, toKey(account), { signal: options.signal });
  }

  /** Lists live keys in order, all from one state of the ledger. */
  async *range(options: RangeOptions = {}): AsyncGenerator<Entry, void> {
    checkOptions(options, KNOWN.range);
    const { reverse = false } = options;
    yield* selectEntries(options, "byKey", this.#filtering, (listing) => {
      const [selector, context] = [toSelector(options), this.#readContext(options)];
      const lists = withCursors(this.#reader, options);
      const list = lists.range(rangeOf(options), selector, reverse, listing, context);
      return this.#listReached(selector.seq, options, list);
    });
  }

  /** Lists the documents that an index selects, ordered by their fields, from one state. */
  async *query(index: string, options: QueryOptions = {}): AsyncGenerator<Entry, void> {
    checkOptions(options, KNOWN.query);
    const { reverse = false } = options;
    const terms = toSearch(index, options);
    yield* selectEntries(options, "byKey", this.#filtering, (listing, omissions) => {
      const [selector, context] = [toSelector(options), this.#readContext(options)];
      const onCoverage = options.onCoverage ?? noteCoverage(this.#transport, index, omissions);
      const lists = withCursors(this.#reader, options);
      const list = lists.query({ ...terms, onCoverage }, selector, reverse, listing, context);
      return this.#listReached(selector.seq, options, list);
    });
  }

  /**
   * Lists the documents that may match a query, but that the index cannot evaluate. Erased ones have
   * `erased` set. The list is not verified.
   */
  async *uncovered(index: string, options: UncoveredOptions = {}): AsyncGenerator<Entry, void> {
    checkOptions(options, KNOWN.uncovered);
    const [reader, context] = [new PlainReader(this.#transport), { signal: options.signal }];
    yield* selectEntries(options, "byKey", { isLocal: false }, (listing) => {
      const paging = { ...listing, query: { uncovered: true } };
      return reader.query(toSearch(index, options), toSelector(options), false, paging, context);
    });
  }

  /** Lists the puts and deletes of the ledger in seq order. */
  async *entries(options: EntriesOptions = {}): AsyncGenerator<Entry, void> {
    checkOptions(options, KNOWN.entries);
    const { prefix = "", after } = options;
    const feed = {
      prefix: toByteString(prefix),
      from: toFirstSeq(options) ?? 0n,
      after,
      withSegments: options.op === "segment",
    };
    const prover = this.#prover;
    if (prover && options.inclusionOnly) {
      const [reader, context] = [new PlainReader(this.#transport), this.#readContext(options)];
      return yield* selectEntries(options, "oldestFirst", { isLocal: false }, (listing) =>
        proveListed(prover, reader.entries(feed, listing, context), listing, context),
      );
    }

    yield* selectEntries(options, "oldestFirst", this.#filtering, (listing) => {
      const list = this.#reader.entries(feed, listing, this.#readContext(options));
      return this.#listReached(feed.from > 0n ? feed.from - 1n : undefined, options, list);
    });
  }

  /**
   * Yields each entry once as it commits, and resumes by itself after a failure. Without `from`,
   * `after` or `fromTime`, it starts with the first entry after the iteration has connected.
   */
  async *watch(options: WatchOptions = {}): AsyncGenerator<Entry, void> {
    for await (const [entry] of this.#watch(options, false)) yield entry;
  }

  /**
   * Is like `watch`, but yields the selected entries of a batch together, and any other entry alone.
   * If `from` is inside a batch, it starts with that whole batch, and yields no other entry below
   * `from`. `limit` counts arrays.
   */
  watchBatches(options: WatchOptions = {}): AsyncGenerator<Entry[], void> {
    return this.#watch(options, true);
  }

  /**
   * Lists the versions that are encrypted for a person, oldest first, including erased ones. A name
   * requires the admin role or a tenant's access key. A verifying client proves each entry, but that
   * the list is complete is the server's claim.
   */
  async *subjectRecords(
    subject: Subject,
    options: SubjectRecordsOptions = {},
  ): AsyncGenerator<Entry, void> {
    checkOptions(options, ["signal", "onSkip", "tenant", "keysOnly"]);
    for await (const listed of readRecords(this.#transport, this.#prover, subject, options))
      yield new Entry(listed);
  }

  /**
   * Yields the puts that have no subject, of the keys that ever had this one. No erasure affects them.
   * It omits the values. Which keys the subject has is the server's claim.
   */
  async *plaintextVersions(
    subjectId: string,
    options: SubjectSearchOptions = {},
  ): AsyncGenerator<Entry, void> {
    checkOptions(options, ["signal", "onSkip"]);
    const search = { ...options, keysOnly: true, plaintextKeys: true };
    const seen = new Set<string>();
    const listing = { signal: options.signal, keysOnly: true };
    for await (const listed of readRecords(this.#transport, undefined, { id: subjectId }, search)) {
      if (seen.has(listed.record.key)) continue;
      seen.add(listed.record.key);
      for await (const version of this.history(new Entry(listed).keyBytes, listing))
        if (version.op === "put" && !version.subjectId) yield version;
    }
  }

  /** Appends a version of a key. */
  async put(key: Data, value: Data, options: PutOptions = {}): Promise<Receipt> {
    checkOptions(options, KNOWN.put);
    // The value is hashed and sent later, when the caller may have reused its buffer.
    const copy = isBytes(value) ? new Uint8Array(value) : value;
    return this.#writeOne(newOperation("put", toKey(key), copy, options), options);
  }

  /** Appends a value as JSON, in which a bigint is a number, with the type `application/json`. */
  async putJson(key: Data, value: unknown, options: PutOptions = {}): Promise<Receipt> {
    return this.put(key, stringify(value), withJsonType(options));
  }

  /** Is like `put` for a large value. A stream serves only one call, even if that fails. */
  async putStream(key: Data, source: Source, options: PutOptions = {}): Promise<Receipt> {
    checkOptions(options, KNOWN.put);
    const contentType = options.contentType ?? (isBlob(source) ? source.type : undefined);
    const op = newOperation("put", toKey(key), "", { ...options, contentType });
    const call = this.#calls.begin(options.idempotencyKey);
    const upload = await ValueUpload.create(source, this.#verifies);
    try {
      return await this.#writeOne(op, options, call, upload);
    } finally {
      upload.close();
    }
  }

  /** Appends a tombstone. It throws a ServerError with `key_not_found` if the key is not live. */
  async delete(key: Data, options: DeleteOptions = {}): Promise<Receipt> {
    checkOptions(options, KNOWN.delete);
    return this.#writeOne(newOperation("delete", toKey(key), "", options), options);
  }

  /**
   * Adds to the decimal integer in a key, which counts as 0 if it is absent. It throws an
   * AddRejectedError if the result would pass a bound.
   */
  async add(key: Data, amount: Amount, options: AddOptions = {}): Promise<AddReceipt> {
    checkOptions(options, KNOWN.add);
    const { idempotencyKey, prove, signal } = options;
    const ops = [newAdd(key, amount, options)];
    const receipt = await this.#writeBatch(
      ops,
      this.#calls.begin(idempotencyKey),
      { signal },
      prove,
    );
    return toAddReceipt(receipt);
  }

  /** Applies all operations or none. Conditions see the state before the batch. */
  async batch(ops: readonly BatchOp[], options: WriteOptions = {}): Promise<BatchReceipt> {
    checkOptions(options, KNOWN.batch);
    checkArray("ops", ops);
    const { idempotencyKey, prove, signal } = options;
    const call = this.#calls.begin(idempotencyKey);
    return this.#writeBatch(ops.map(parseOperation), call, { signal }, prove);
  }

  /**
   * Moves amounts that sum to 0 between balances, and records the outcome under `key`. Every call
   * with that key gets the same outcome, and at most one is told "applied". A decline and a conflict
   * are results. After an error, repeat the call. A verifying client proves the result.
   * Concurrent calls share their requests, but have no order.
   */
  transfer(
    key: Data,
    adds: readonly TransferAdd[],
    options: TransferOptions = {},
  ): Promise<TransferResult> {
    return this.#transfers.runOne(key, adds, options);
  }

  /**
   * Decides up to 10,000 transfers, sweeps and steps of holds in order, in few requests, and returns
   * one result for each. It throws only if one is invalid, and then sends none. Repeat those whose
   * outcome is "unknown".
   */
  transferMany(
    transfers: readonly (Transfer | HoldCall | SweepCall)[],
    options: CallOptions = {},
  ): Promise<TransferResult[]> {
    return this.#transfers.runMany(transfers, options);
  }

  /**
   * Is like `transfer`, but moves what `from` has above its minimum, or above 0 if that is greater,
   * and at most `upTo`. The result has that amount as `swept`. A sweep of an empty account moves 0,
   * and uses up its key.
   */
  sweep(key: Data, from: Data, to: Data, options: SweepOptions = {}): Promise<TransferResult> {
    return this.#transfers.sweep(key, from, to, options);
  }

  /**
   * Holds the amount of a debit, so that its account cannot spend it. This is a transfer from the
   * account to its key followed by `+held`, and needs account rules. If `void` came first, the
   * result is "declined".
   */
  reserve(key: Data, debit: TransferAdd, options: ReserveOptions): Promise<TransferResult> {
    return this.#transfers.reserve(key, debit, options);
  }

  /**
   * Adds a positive amount to the hold that was reserved under `key`, once for each `step`. It can be
   * declined like a reservation, and is a "conflict" if the hold is closed. It throws a
   * HoldNotFoundError if the reservation has not arrived.
   */
  increase(
    key: Data,
    step: string,
    amount: Amount,
    options: IncreaseOptions = {},
  ): Promise<TransferResult> {
    return this.#transfers.increase(key, step, amount, options);
  }

  /**
   * Pays `adds` from the hold that was reserved under `key`. Without `step`, it also closes the hold,
   * and returns the rest to its payer. The result is "conflict" if the hold was declined or is closed,
   * or if the capture was made with other content. A capture is never declined: HoldNotFoundError,
   * HoldExceededError and the rejection of an add append nothing, and leave the hold as it is.
   */
  capture(
    key: Data,
    adds: readonly TransferAdd[],
    options: CaptureOptions = {},
  ): Promise<TransferResult> {
    return this.#transfers.capture(key, adds, options);
  }

  /**
   * Returns what is left of the hold under `key` to its payer. The result is "conflict" after a final
   * capture. It is "declined" if the reservation was declined or has not arrived; then no reservation
   * under `key` will ever hold money.
   */
  void(key: Data, options: VoidOptions = {}): Promise<TransferResult> {
    return this.#transfers.void(key, options);
  }

  /**
   * Gives an account its own minimum or maximum, and keeps its other terms. The calls that change
   * terms need a book that the node decides, and an admin or an access key in its `terms_by`. A
   * verifying client proves their results.
   */
  limitAccount(key: Data, options: LimitOptions): Promise<TermsReceipt> {
    return this.#changeTerms(key, options);
  }

  /** Makes an account decline debits, except forced ones. Money that is held can still be captured. */
  freezeAccount(key: Data, options: TermsOptions = {}): Promise<TermsReceipt> {
    return this.#changeTerms(key, options, { state: "frozen" });
  }

  /** Ends a freeze. It throws an AddRejectedError with `account_closed` for a closed account. */
  unfreezeAccount(key: Data, options: TermsOptions = {}): Promise<TermsReceipt> {
    return this.#changeTerms(key, options, { state: "open" });
  }

  /** Makes an account decline debits and credits. Its balance and its held amount must be 0. */
  closeAccount(key: Data, options: TermsOptions = {}): Promise<TermsReceipt> {
    return this.#changeTerms(key, options, { state: "closed" });
  }

  /** Opens an account that is closed or frozen. */
  reopenAccount(key: Data, options: TermsOptions = {}): Promise<TermsReceipt> {
    return this.#changeTerms(key, options, { state: "open", reopen: true });
  }

  /**
   * Runs `body` as a serializable transaction, and appends its writes as one batch. After a
   * conflict it runs `body` again, which must therefore have no other effects.
   */
  async transact<T>(
    body: (tx: Transaction) => T | Promise<T>,
    options: TransactOptions = {},
  ): Promise<TransactResult<T>> {
    checkOptions(options, KNOWN.transact);
    const prove = this.#shouldProve(options.prove);
    checkArgument(this.#verifies || !prove, "a transaction with prove requires the option verify");
    return transact(
      this.#transport,
      this.#reader,
      this.#prover,
      this.#calls,
      (ops, call, context) => this.#writeBatch(ops, call, context, prove),
      body,
      { ...options, prove },
    );
  }

  /** Returns a writer for bulk loads. */
  writer(options: WriterOptions = {}): Writer {
    checkOptions(options, KNOWN.writer);
    return new Writer(this.#transport, this.#prover, options);
  }

  /** Flushes the client's writers, and ends its search for the leader. The client remains usable. */
  close(): Promise<void> {
    return flushWriters(this.#transport).finally(() => {
      this.#transport.watchdog.endSearch();
      this.#prover?.log.finish();
    });
  }

  /** Adds an index over fields of JSON values. It succeeds if the same index exists already. */
  async addIndex(name: string, options: IndexOptions): Promise<Index> {
    checkOptions(options, KNOWN.addIndex);
    return addIndex(this.#transport, name, options);
  }

  /** Makes an index account for every document. It keeps answering meanwhile. */
  async rebuildIndex(name: string, options: RebuildOptions = {}): Promise<Index> {
    checkOptions(options, KNOWN.rebuildIndex);
    return rebuildIndex(this.#transport, name, options);
  }

  /** Lists the indexes. The list is not verified. */
  async indexes(options: CallOptions = {}): Promise<Index[]> {
    checkOptions(options, KNOWN.indexes);
    return listIndexes(this.#transport, { signal: options.signal });
  }

  /** Drops an index. Its rows remain in the ledger. */
  async dropIndex(name: string, options: CallOptions = {}): Promise<void> {
    checkOptions(options, KNOWN.dropIndex);
    await dropIndex(this.#transport, name, { signal: options.signal });
  }

  /**
   * Destroys the keys of a subject, so that nobody can read its values again. After a failure, call
   * it again. Without `verify`, the receipt is checked against the key that the server names.
   * If it is not `complete`, the values are erased, and the cluster destroys the keys later.
   * The keys of entries and the index fields in clear stay readable, as `remains` reports.
   *
   * If the subject's keys have versions without a subject, or the search for those fails, it erases
   * the subject and throws a `PlaintextError` with the receipt, unless `acceptPlaintext` is set.
   */
  async erase(subject: Subject, options: EraseOptions = {}): Promise<ErasureReceipt> {
    checkOptions(options, KNOWN.erase);
    const { allPrefixes = false, acceptPlaintext, signal } = options;
    const erase = () => this.#subjects.erase(subject, allPrefixes, { signal });
    const receipt = await repeatIfRetired(erase);
    if (receipt.plaintext && !acceptPlaintext) requireNoPlaintext(receipt.plaintext, { receipt });
    return receipt;
  }

  /**
   * Returns the receipt of an earlier erasure, which does not have the subject's name. Throws a
   * `NotErasedError` if it shows only an expiry or a pending erasure.
   */
  async erasureReceipt(subjectId: string, options: CallOptions = {}): Promise<ErasureReceipt> {
    return repeatIfRetired(() => this.#subjects.fetchReceipt(subjectId, toContext(options)));
  }

  /** Places a legal hold, which blocks erasure and expiry. The result is not verified. */
  async hold(subject: Subject, options: CallOptions = {}): Promise<SubjectStatus> {
    return this.#subjects.setHold(subject, true, toContext(options));
  }

  /** Releases a legal hold. The result is not verified. */
  async release(subject: Subject, options: CallOptions = {}): Promise<SubjectStatus> {
    return this.#subjects.setHold(subject, false, toContext(options));
  }

  /** Lists the subjects that were erased, have expired values or were held. It is not verified. */
  subjects(options: SubjectListOptions = {}): AsyncGenerator<ListedSubject, void> {
    return this.#subjects.list(options);
  }

  /**
   * Returns a subject's status, and its number of encryption keys. Under its tenant's legal hold,
   * both `hold` and `tenantHold` are set. The result is not verified.
   */
  async describeSubject(
    subject: Subject,
    options: CallOptions = {},
  ): Promise<SubjectStatus & { liveKeys: number; tenantHold: boolean }> {
    return this.#subjects.describe(subject, toContext(options));
  }

  /**
   * Creates a tenant, which owns its prefixes permanently. A name that is taken throws a
   * ServerError. The calls about tenants need the role admin or provisioner, and their results are
   * not verified.
   */
  createTenant(name: string, options: TenantOptions = {}): Promise<Tenant> {
    return createTenant(this.#transport, name, options);
  }

  /**
   * Returns a tenant, or throws a ServerError with `tenant_not_found`. A tenant's own access key
   * may call it too, to read the retention.
   */
  tenant(name: string, options: CallOptions = {}): Promise<Tenant> {
    return getTenant(this.#transport, name, options);
  }

  /** Lists the tenants by name. A provisioner sees only those that it created. */
  tenants(options: CallOptions = {}): AsyncGenerator<Tenant, void> {
    return listTenants(this.#transport, options);
  }

  /**
   * Revokes a tenant's access keys, erases its subjects, and reports what remains readable. This
   * cannot be undone. Call it again after a failure, or once a legal hold is released.
   *
   * If a key that has had a subject also has versions without one, or the search for those fails, it
   * closes the tenant and throws a `PlaintextError`, unless `acceptPlaintext` is set.
   */
  async closeTenant(name: string, options: CloseTenantOptions = {}): Promise<TenantClosure> {
    const closure = await closeTenant(this.#transport, name, options);
    if (!options.acceptPlaintext) requireNoPlaintext(closure.plaintext, { closure });
    return closure;
  }

  /** Places a legal hold on all present and future subjects of a tenant. It needs an admin. */
  holdTenant(name: string, options: CallOptions = {}): Promise<Tenant> {
    return setTenantHold(this.#transport, name, "hold", options);
  }

  /** Releases a tenant's legal hold, but not those of its subjects. It needs an admin. */
  releaseTenant(name: string, options: CallOptions = {}): Promise<Tenant> {
    return setTenantHold(this.#transport, name, "release", options);
  }

  /**
   * Sets the months after which `expire` makes a tenant's values unreadable, including current
   * versions. 0 removes the retention. Without `shorten`, fewer months than before throw a
   * ServerError with `confirmation_required`. It needs an admin.
   */
  setRetention(name: string, months: number, options: RetentionOptions = {}): Promise<Tenant> {
    return setRetention(this.#transport, name, months, options);
  }

  /**
   * Destroys the keys of the values that have outlived their tenant's retention, and reports what
   * remains readable. Call it daily, and again after a failure, as an admin or an expirer. It throws
   * a ServerError with `expiry_blocked` if expiry cannot run, for example while it is paused.
   */
  expire(options: ExpiryOptions = {}): Promise<Expiry> {
    return expire(this.#transport, options);
  }

  /**
   * Resumes expiry after a restore, a recovery or a failover. First replay the legal holds and
   * check each retention, because the latest changes may be lost. It needs an admin.
   */
  resumeExpiry(options: CallOptions = {}): Promise<void> {
    return resumeExpiry(this.#transport, options);
  }

  /**
   * Creates an access key, and returns its secret, of which the ledger receives only the hash.
   * After an OutcomeUnknownError, revoke the access key and issue it again.
   */
  issueAccessKey(name: string, options: AccessKeyOptions): Promise<string> {
    return issueAccessKey(this.#transport, name, options);
  }

  /** Revokes an access key, or throws a ServerError with `access_key_not_found`. */
  revokeAccessKey(name: string, options: CallOptions = {}): Promise<void> {
    return revokeAccessKey(this.#transport, name, options);
  }

  /** Returns a verified checkpoint of everything that is committed. It requires `verify`. */
  async checkpoint(options: CallOptions = {}): Promise<Checkpoint> {
    checkOptions(options, KNOWN.checkpoint);
    const { signal } = options;
    checkArgument(this.#prover, "checkpoint requires the option verify");
    await this.#prover.trust.load({ signal });
    return serializable({ ...(await this.#prover.known.currentCheckpoint({ signal })) });
  }

  /**
   * Continues after a `LostTailError`, and returns the lost entries, or null if there are none. It
   * replaces the pin, also in the trust store, and keeps the keys. It accepts no fork. After a
   * restore, the client needs the ledger's new key.
   */
  async acceptLoss(options: CallOptions = {}): Promise<Loss | null> {
    checkOptions(options, KNOWN.checkpoint);
    checkArgument(this.#prover, "acceptLoss requires the option verify");
    return this.#prover.trust.acceptLoss({ signal: options.signal }).then(serializable);
  }

  /** Returns the evidence of an index's query. */
  evidence(options: IndexEvidenceOptions): Promise<Evidence<IndexClaim>>;
  /**
   * Returns records with proof that none is altered or missing, as a file that others can check.
   * Without `verify`, the evidence is checked against the key that the server names.
   */
  evidence(options?: EvidenceOptions): Promise<Evidence<EvidenceClaim>>;
  async evidence(options: EvidenceOptions | IndexEvidenceOptions = {}): Promise<Evidence> {
    checkOptions(options, [...new Set([...KNOWN.evidence, ...KNOWN.indexEvidence])]);
    checkOptions(options, "index" in options ? KNOWN.indexEvidence : KNOWN.evidence);
    const [{ auditTimeoutMs: ms = 600_000 }, context] = [options, { signal: options.signal }];
    const auditor = options.auditor === undefined ? "" : parseAuditor(options.auditor);
    checkArgument(ms > 0, "auditTimeoutMs must be positive");
    checkArgument(!(auditor && options.neighbors), "set only one of auditor and neighbors");
    const { credentials } = this.#transport;
    const began = credentials.current();
    let file = await repeatIfRetired<Evidence>(() =>
      "index" in options
        ? requestIndexEvidence(this.#transport, this.#prover, this.#reader, options)
        : requestEvidence(this.#transport, this.#prover, options),
    ).catch((error: unknown) => {
      throw credentials.excuseIfReplaced(began, error);
    });
    file = await addKeyChain(this.#transport, file, context);
    if (auditor) file = await addConfirmation(this.#transport, file, auditor, ms, context);
    return serializable(file);
  }

  /** Reports whether the auditor with a public key has confirmed a result. It does not wait. */
  async audited(result: Auditable, auditor: Data, options: CallOptions = {}): Promise<Audited> {
    const [key, context] = [parseAuditor(auditor), toContext(options)];
    return checkAudited(this.#transport, result, key, context).then(serializable);
  }

  /**
   * Proves that the put or delete with this seq is in the ledger and, if `value` is set, that it has
   * that value. It requires `verify`, but no right to see other keys. It reads only a value that
   * has a subject, for its salt.
   */
  async prove(key: Data, seq: Seq, options: ProveOptions = {}): Promise<Inclusion> {
    checkOptions(options, KNOWN.prove);
    checkArgument(this.#prover, "prove requires the option verify");
    const value = options.value === undefined ? undefined : toBytes(options.value);
    const { erased, signal } = options;
    checkArgument(!(value && erased), "set only one of value and erased");
    return proveInclusion(this.#prover, toKey(key), toSeq(seq), { value, erased }, { signal }).then(
      serializable,
    );
  }

  /** Calls `read`. A verifying client also requires the seq that `target` names, if any. */
  async #getReached<T>(target: Target, context: Context, read: () => Promise<T>): Promise<T> {
    const { seq, isExact } = target;
    if (!this.#prover || seq === undefined || seq < this.#prover.known.size) return read();

    // The proof of an exact version also shows that the ledger has its seq, unlike an absence.
    const found = isExact ? await read() : undefined;
    if (found) return found;

    await requireReached(this.#prover, seq, context);
    return read();
  }

  /** Is like `#getReached` for a list. A cursor or a position fixes the state, and has its own checks. */
  #listReached<T>(
    seq: bigint | undefined,
    options: ReadOptions & { after?: string },
    list: AsyncIterable<T>,
  ): AsyncIterable<T> {
    const [prover, context] = [this.#prover, this.#readContext(options)];
    if (!prover || seq === undefined || options.after !== undefined) return list;
    return (async function* () {
      await requireReached(prover, seq, context);
      yield* list;
    })();
  }

  get #filtering(): Filtering {
    return { isLocal: this.#verifies, onHint: this.#transport.onHint };
  }

  get #verifies(): boolean {
    return this.#prover !== undefined;
  }

  get #transfers(): Transfers {
    this.#lazyTransfers ??= new Transfers({
      transport: this.#transport,
      reader: this.#reader,
      prover: this.#prover,
    });
    return this.#lazyTransfers;
  }

  get #statementSource(): StatementSource {
    return { transport: this.#transport, reader: this.#reader, prover: this.#prover };
  }

  get #subjects(): Subjects {
    return new Subjects(this.#transport, this.#prover);
  }

  #readContext({
    signal,
    maxStalenessMs: maxMs,
    stale = maxMs !== undefined,
  }: ReadOptions): Context {
    checkArgument(
      maxMs === undefined || (stale && Number.isSafeInteger(maxMs) && maxMs > 0),
      "maxStalenessMs must be a positive integer, and applies only to a stale read",
    );
    const prover = this.#prover;
    return stale
      ? { signal, stale: { maxMs, minSize: prover && (() => prover.known.size) } }
      : { signal };
  }

  async *#watch(options: WatchOptions, wholeBatches: boolean): AsyncGenerator<Entry[], void> {
    checkOptions(options, KNOWN.watch);
    const { prefix = "", after, fromTime, onInterrupt, onErasure, onExpiry, signal } = options;
    const from = toFirstSeq(options) ?? (this.#verifies && fromTime !== undefined ? 0n : undefined);
    yield* selectEvents(options, this.#filtering, (listing) => {
      const { query, keysOnly, unreadable } = listing;
      const request = {
        prefix: toByteString(prefix),
        from,
        after,
        wholeBatches,
        withSegments: options.op === "segment",
        onInterrupt,
        onErasure,
        onExpiry,
        unreadable,
        query: { ...query, keys_only: keysOnly },
      };
      return this.#reader instanceof ProvenReader
        ? this.#reader.watch(request, listing, { signal })
        : watch(this.#transport, request, { signal });
    });
  }

  #shouldProve(isRequested?: boolean): boolean {
    return !!isRequested || !!this.#prover?.provesWrites;
  }

  async #writeOne(
    op: Operation,
    options: WriteOptions,
    call = this.#calls.begin(options.idempotencyKey),
    upload?: ValueUpload,
  ): Promise<Receipt> {
    const { signal } = options;
    const prove = this.#shouldProve(options.prove);
    const { key } = call;
    const send =
      isDotSegment(op.key) && !upload
        ? prepareBatch(this.#transport, [op], key, { signal })
        : prepareOne(this.#transport, op, key, prove, { signal }, upload);
    return toReceipt(await this.#send(call, { ops: [op], key, prove, upload, send }, { signal }));
  }

  async #writeBatch(
    ops: Operation[],
    call: Call,
    context: Context,
    isRequested?: boolean,
  ): Promise<BatchReceipt> {
    const prove = this.#shouldProve(isRequested);
    checkArgument(
      this.#verifies || !prove,
      "an add or a batch with prove requires the option verify",
    );
    const { key } = call;
    const send = prepareBatch(this.#transport, ops, key, context, this.#commitAdds);
    const claim = await this.#send(call, { ops, key, prove, send }, context);
    return toBatchReceipt(claim, countWrites(ops));
  }

  /** Changes an account's state, or without `state` the bounds that the options name. */
  async #changeTerms(key: Data, options: LimitOptions, state?: TermsChange): Promise<TermsReceipt> {
    const change = parseTermsChange(options, state);
    const context = { signal: options.signal };
    const call = this.#calls.begin(options.idempotencyKey);
    const write = new TermsWrite(this.#transport, toKey(key), change, call.key, context);
    return write.toReceipt(await this.#send(call, write, context));
  }

  async #send(call: Call, write: CheckedWrite, context: Context): Promise<Claim> {
    try {
      return await this.#calls.run(call, write.send, async (send) => {
        const { key } = call;
        if (key.untrimmed || key.isUntrimmed) await checkKey(this.#transport, key, context);
        return this.#prover ? sendChecked(this.#prover, { ...write, send }, context) : send();
      });
    } catch (error) {
      // The calls that share a signal share its reason, which cannot have the key of each.
      const isShared = error === context.signal?.reason;
      if (!isShared) this.#calls.attachKey(error, call, this.#transport.retention());
      throw error;
    }
  }
}

function toContext(options: CallOptions): Context {
  checkOptions(options, KNOWN.subjects);
  return { signal: options.signal };
}

function toTarget(options: GetOptions): Target {
  checkOptions(options, KNOWN.get);
  const selector = toSelector(options);
  if (options.seq === undefined) return selector;
  checkArgument(
    (selector.seq ?? selector.time) === undefined,
    "set only one of seq, asOf and asOfTime",
  );
  return { seq: toSeq(options.seq), isExact: true };
}
