import type { Amount, BalanceBounds } from "./balance.js";
import { Mutex } from "./base/async.js";
import { type ByteString, type Data, EMPTY, toBytes } from "./base/bytes.js";
import {
  type Bounds,
  type KeyRange,
  compare,
  contains,
  isEmpty,
  rangeOf,
  rangeOfKey,
  toKey,
} from "./base/keyrange.js";
import { type Listed, type Version, checkReadable, toVersion } from "./entry.js";
import { ProtocolError, ScribeError } from "./errors.js";
import type { Context } from "./http/transport.js";
import { type Operation, newAdd, newOperation, stringify, withJsonType } from "./operation.js";
import { type SubjectOption, checkOptions } from "./options.js";
import { type PlainReader, type Reader, versionsOf } from "./reader.js";
import { type Change, WriteSet, applyChange } from "./writeset.js";

const PAGE_SIZE = 1000;

/**
 * One attempt of a transaction. It reads from one state of the ledger, and buffers its writes
 * until the end. Reads see the buffered writes, which have the seq -1, and no meaningful time or
 * `subjectId`. A failed call fails the transaction, even if the function catches the error.
 */
export class Transaction {
  readonly #reader: Reader;
  readonly #plain: PlainReader;
  readonly #context: Context;
  readonly #mutex: Mutex;
  readonly #reads = new Map<ByteString, Version | null>();
  readonly #ranges: KeyRange[] = [];
  readonly #writes = new WriteSet();
  /** The choice of the last put of each key that made one. Later puts inherit it. */
  readonly #subjects = new Map<ByteString, SubjectOption>();
  /** The number of entries in the state, which the first read selects. */
  #size?: bigint;
  #failure?: { error: unknown };
  #hasEnded = false;

  /**
   * @internal The first read sets `context.position`, which the commit must require.
   * With `size`, the transaction reads that earlier state instead, and must not be committed.
   */
  constructor(reader: Reader, plain: PlainReader, context: Context, size?: bigint) {
    this.#size = size;
    this.#reader = reader;
    this.#plain = plain;
    this.#mutex = new Mutex(plain.transport.notifier);
    this.#context = context;
  }

  /**
   * Returns the live version of a key, or null. The commit checks that it has not changed. An
   * ErasedError does not fail the transaction.
   */
  async get(key: Data): Promise<Version | null> {
    const [version] = await this.getMany([key]);
    checkReadable(version);
    return version;
  }

  async getMany(keys: readonly Data[]): Promise<(Version | null)[]> {
    const wanted = this.#guard(() => keys.map(toKey));
    const changes = wanted.map((key): Change => this.#writes.changes.get(key) ?? { key });
    await this.#read(wanted.filter((_, i) => !changes[i].write));
    return changes.map((change) => applyChange(change, this.#reads.get(change.key) ?? null));
  }

  /** Lists live keys. The commit checks that the part which was read has not changed. */
  async *range(options: Bounds & { reverse?: boolean } = {}): AsyncGenerator<Version, void> {
    this.#guard(() => checkOptions(options, ["prefix", "start", "end", "reverse"]));
    const whole = this.#guard(() => rangeOf(options));
    if (isEmpty(whole)) return;
    const { reverse = false } = options;
    const order = (a: ByteString, b: ByteString) => (reverse ? compare(b, a) : compare(a, b));
    const own = [...this.#writes.changes.values()].filter((op) => contains(whole, op.key));
    own.sort((a, b) => order(b.key, a.key));
    const seen = { ...whole };
    this.#ranges.push(seen);
    const reach = (key: ByteString) =>
      Object.assign(seen, reverse ? { start: key } : { end: rangeOfKey(key).end });

    /** Yields the buffered changes up to a stored key, and reports whether that has one. */
    function* ownUpTo(stored?: Listed): Generator<Version, boolean> {
      const key = stored?.record.key;
      for (let op = own.at(-1); op && (!key || order(op.key, key) <= 0); op = own.at(-1)) {
        own.pop();
        reach(op.key);
        const version = applyChange(op, stored && op.key === key ? toVersion(stored) : null);
        if (version) yield version;
        if (op.key === key) return true;
      }
      return false;
    }

    try {
      const size = await this.#read([], true);
      const listing = { pageSize: PAGE_SIZE, keysOnly: false };
      const stored = size
        ? this.#reader.range(whole, { seq: size - 1n }, reverse, listing, this.#context)
        : [];
      for await (const listed of stored) {
        if (yield* ownUpTo(listed)) continue;
        reach(listed.record.key);
        yield toVersion(listed);
      }
    } catch (error) {
      this.#fail(error);
    }
    yield* ownUpTo();
    Object.assign(seen, whole);
  }

  put(key: Data, value: Data, options: SubjectOption & { contentType?: string } = {}): void {
    this.#guard(() => {
      checkOptions(options, ["contentType", "subject", "noSubject"]);
      const name = toKey(key);
      const inherits = !("subject" in options) && !options.noSubject;
      const choice = inherits ? this.#subjects.get(name) : undefined;
      const all = { ...options, ...choice };
      this.#writes.record(newOperation("put", name, new Uint8Array(toBytes(value)), all));
      if (all.subject !== undefined) this.#subjects.set(name, { subject: all.subject });
      else if (all.noSubject) this.#subjects.set(name, { noSubject: true });
    });
  }

  putJson(key: Data, value: unknown, options: SubjectOption = {}): void {
    this.put(
      key,
      this.#guard(() => stringify(value)),
      withJsonType(options),
    );
  }

  /**
   * Adds to a balance at the commit, which also checks the bounds. It reads nothing, so it causes
   * no conflict. A later read of the key includes the amount, and a put or delete replaces it.
   * Both read the balance to check the bounds, and so can conflict. With `ifExists`, an absent key
   * ends the transaction with a ConditionFailedError.
   */
  add(key: Data, amount: Amount, options: BalanceBounds & { ifExists?: boolean } = {}): void {
    this.#guard(() => {
      checkOptions(options, ["min", "max", "ifExists"]);
      this.#writes.record(newAdd(key, amount, options));
    });
  }

  /** Removes a key. If it has no live version, the transaction appends nothing for it. */
  delete(key: Data): void {
    const op = this.#guard(() => newOperation("delete", toKey(key), "", {}));
    this.#writes.record(op);
  }

  /** @internal Reports whether a call of the transaction has failed. */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** @internal Calls `body`, and returns its result with the batch that commits the transaction. */
  async run<T>(body: (tx: Transaction) => T | Promise<T>): Promise<[T, Operation[]]> {
    try {
      const result = await body(this);
      // This also waits for reads that are still in flight.
      await this.#read(this.#writes.keysToRead(this.#ranges));
      return [result, this.#buildBatch()];
    } catch (error) {
      throw this.#failure ? this.#failure.error : error;
    } finally {
      this.#hasEnded = true;
    }
  }

  #buildBatch(): Operation[] {
    const ops = this.#writes.toBatch(this.#reads);
    if (ops.length === 0) return []; // The reads alone are consistent.
    const unchanged = { ifUnchangedSince: this.#size ?? 0n };
    const checks = this.#ranges.map((range) => ({
      ...newOperation("check", EMPTY, "", unchanged),
      range,
    }));
    return [...ops, ...checks];
  }

  /** Reads the keys that have not been read yet, and returns the size of the state. */
  #read(keys: ByteString[], needsState = false): Promise<bigint | undefined> {
    return this.#mutex.run(async () => {
      const unread = this.#guard(() => [...new Set(keys)].filter((key) => !this.#reads.has(key)));
      if (unread.length === 0 && (!needsState || this.#size !== undefined)) return this.#size;
      try {
        const versions = await this.#fetch(unread);
        unread.forEach((key, i) => this.#reads.set(key, versions[i]));
      } catch (error) {
        this.#fail(error);
      }
      return this.#size;
    });
  }

  async #fetch(keys: ByteString[]): Promise<(Version | null)[]> {
    const context = this.#context;
    if (this.#size === 0n) return keys.map(() => null);
    if (this.#size)
      return versionsOf(await this.#reader.getMany(keys, { seq: this.#size - 1n }, context));
    const snapshot = await this.#reader.getMany(keys, {}, context);
    const { size } = snapshot;
    if (size > 0n) {
      context.position =
        snapshot.position ?? (await this.#plain.getMany([], { seq: size - 1n }, context)).position;
      if (!context.position) {
        throw new ProtocolError("the server reports no position for a transaction's reads");
      }
    }
    this.#size = size;
    return versionsOf(snapshot);
  }

  /** Runs one step, unless the transaction has failed or ended. */
  #guard<T>(step: () => T): T {
    if (this.#hasEnded)
      throw new ScribeError("the transaction has ended; await every read in its function");
    if (this.#failure) throw this.#failure.error;
    try {
      return step();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): never {
    this.#failure ??= { error };
    throw error;
  }
}
