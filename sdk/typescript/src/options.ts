import type { BalanceBounds } from "./balance.js";
import type { CallOptions } from "./base/async.js";
import { parseUint } from "./base/fields.js";
import type { Bounds } from "./base/keyrange.js";
import type { Data } from "./base/bytes.js";
import { type Time, toNanos } from "./base/time.js";
import { checkArgument } from "./errors.js";
import type { TransportOptions } from "./http/transport.js";
import type { TrustStore } from "./proven/store.js";
import type { IndexCoverage, IndexField } from "./verify/definition.js";
import type { VerifierKeySource, VerifierKeys } from "./verify/note.js";
import type { Op, Selector } from "./verify/record.js";

/** A seq. Results are always a bigint, and a number is accepted if it is exact. */
export type Seq = bigint | number;

export interface ClientOptions extends TransportOptions {
  /**
   * The ledger's verifier key, or a source such as `verifierKeyFile(path)`. With it, the client
   * returns only what it has verified.
   */
  verify?: VerifierKeys | VerifierKeySource;
  /** Keeps the newest checkpoint and the key changes for later clients. Once it has keys, `verify` is optional. */
  trust?: TrustStore;
  /** Rejects a state whose newest entry is older than this. It requires `verify`. */
  maxAgeMs?: number;
  /** The content of a witness policy file, which every checkpoint must meet. It requires `verify`. */
  policy?: Data;
  /** Declares that the ledger has regions, so that `maxStalenessMs` must always be proven. */
  requireSignedTime?: boolean;
  /** Accepts signed answers with an access key that has no prefixes, or that a gateway adds. */
  signedAnswers?: boolean;
  /** Stores a signed answer as a line for an audit, such as `answerFile(path)`. Calls wait for it. */
  answerLog?: (line: string) => unknown;
  /** The fraction of the answers that `answerLog` receives, chosen at random. The default is 1. */
  answerSample?: number;
  /**
   * With `verify`, every write waits for its proof. If this is false, a receipt is only the server's
   * claim, unless the call has `prove`.
   */
  proveWrites?: boolean;
  /** Makes the record of each add commit to its request, as `verify` always does. */
  commitAdds?: boolean;
}

export interface ReadOptions extends CallOptions {
  /** Reads the state of the responding member, even if that lags or has no quorum. */
  stale?: boolean;
  /** Limits how far that state may lag. It implies `stale`. */
  maxStalenessMs?: number;
}

/** Selects an earlier state of the ledger. Set at most one of the two. */
export interface AsOfOptions extends CallOptions {
  /** The state just after the entry with this seq. */
  asOf?: Seq;
  /** The state at this time. */
  asOfTime?: Time;
}

export interface GetOptions extends AsOfOptions, ReadOptions {
  /** Exactly the version with this seq. */
  seq?: Seq;
}

export interface CloseTenantOptions extends CallOptions {
  /** Accepts the versions in plaintext that the call leaves. Otherwise it throws a PlaintextError. */
  acceptPlaintext?: boolean;
}

export interface EraseOptions extends CallOptions {
  /** Accepts the versions in plaintext that the call leaves. Otherwise it throws a PlaintextError. */
  acceptPlaintext?: boolean;
  /**
   * States that the subject is one person everywhere. Otherwise the erasure fails with
   * `subject_ambiguous` if its values are under the prefixes of several writers or tenants.
   */
  allPrefixes?: boolean;
}

export interface ProveOptions extends CallOptions {
  /** The value that the version must have. */
  value?: Data;
  /** Proves that the value is erased. It excludes `value`. */
  erased?: boolean;
}

/** Selects the entries that meet all conditions. */
export interface FilterOptions extends CallOptions {
  /** An expression over JSON values, such as `amount > 10 and "eu" in tags`. */
  filter?: string;
  op?: Op;
  /** The earliest time of writing. */
  fromTime?: Time;
  /** The time of writing before which the list ends. A watch does not support it. */
  toTime?: Time;
  /** Omits the values. */
  keysOnly?: boolean;
  /** Ends the iteration after this many entries. */
  limit?: number;
}

export interface ListOptions extends FilterOptions, ReadOptions {
  /** The number of entries per request, up to 10,000. The default is 1,000. */
  pageSize?: number;
  /**
   * Accepts a list although its filter or index could not evaluate some documents. Otherwise
   * the list throws an IncompleteError after its last entry.
   */
  allowIncomplete?: boolean;
}

export interface CursorOption {
  /**
   * The `cursor` of a result of the same call. It may come from an untrusted source. If a restore has
   * lost the cursor's state, the list throws a ServerError with `history_changed`. With `verify`, a
   * proof of an older state throws an InconclusiveError.
   */
  after?: string;
}

export interface HistoryOptions extends ListOptions, AsOfOptions, CursorOption {
  /** Lists oldest first. */
  reverse?: boolean;
}

export interface RangeOptions extends ListOptions, AsOfOptions, Bounds, CursorOption {
  /** Lists in descending key order. */
  reverse?: boolean;
}

export interface IndexOptions extends RebuildOptions {
  /** The prefix of the keys to index. The default is all keys. */
  prefix?: Data;
  /** Each is an object, or text such as `"customer.id"` or `"date:time"`. The default type is text. */
  fields: readonly (string | IndexField)[];
}

export interface RebuildOptions extends CallOptions {
  /**
   * The leading fields that are also indexed for encrypted values. Their values are stored
   * unencrypted, and outlive an erasure.
   */
  clear?: readonly string[];
  /** Waits until the existing documents are indexed. The default is true. */
  wait?: boolean;
}

/** The value of an indexed field. Pass a number as text if it has more digits than a `number`. */
export type IndexValue = string | number | bigint | boolean | Date;

/** Selects documents by their indexed fields. */
export interface IndexTerms {
  /** The value of the index's first field, or those of its leading fields. */
  eq?: IndexValue | readonly IndexValue[];
  /** The lowest value of the next field. */
  from?: IndexValue;
  /** The value of the next field before which the query ends. */
  to?: IndexValue;
  /** Selects every matching put, even if it has been replaced or deleted. */
  history?: boolean;
}

export interface QueryOptions
  extends Omit<ListOptions, "op">, AsOfOptions, IndexTerms, CursorOption {
  /** Lists in descending order of the fields. */
  reverse?: boolean;
  /** Learns, before the first result, whether the answer may omit documents, and accepts that. */
  onCoverage?: (coverage: IndexCoverage) => void;
}

export interface UncoveredOptions
  extends AsOfOptions, IndexTerms, Pick<ListOptions, "keysOnly" | "limit" | "pageSize"> {}

/** Selects entries in seq order, except system entries. Segment records need `op: "segment"`. */
export interface FeedOptions {
  prefix?: Data;
  /** The first seq. */
  from?: Seq;
  /**
   * The `position` of the last entry that the caller has. Unlike `from`, it detects a restore, with a
   * ServerError with `history_changed`. A verifying client proves that the ledger has the position.
   */
  after?: string;
}

export interface EntriesOptions extends ListOptions, FeedOptions {
  /**
   * Lets the server select the entries, and proves only that each is in the ledger. That is much
   * cheaper if they are few among many. An archive reader causes an `UnprovableError`.
   */
  inclusionOnly?: boolean;
}

export interface WatchOptions extends Omit<FilterOptions, "toTime">, FeedOptions {
  /** Called with the reason whenever the watch has to reconnect. */
  onInterrupt?: (error: unknown) => void;
  /** Receives each erasure, in order with the entries. Its error ends the watch. */
  onErasure?: (erasure: Erasure) => void | Promise<void>;
  /** Is like `onErasure`, but receives each expiry. */
  onExpiry?: (expiry: Erasure) => void | Promise<void>;
}

/** Tells a watcher to drop the values with this `subjectId` that it has received so far. */
export interface Erasure {
  subjectId: string;
  erasedThrough: number;
  /** Set for an expiry, which covers only older values. Read them again to learn which remain. */
  expired: boolean;
  /** The entry that records the erasure. */
  seq: bigint;
  /** A watch can resume after it. */
  position: string;
}

/** Selects the form of an evidence file. */
export interface EvidenceForm {
  /** The paths of up to 16 JSON fields that the page adds up, such as `amount.cents`. */
  totals?: readonly string[];
  /** Selects the form that an archive can make. It reveals neighboring keys, and has no totals. */
  neighbors?: boolean;
  /** Waits for the confirmation of the auditor with this public key, and adds it to the file. */
  auditor?: Data;
  /** Limits that wait. The default is 10 minutes. */
  auditTimeoutMs?: number;
}

/** Selects the keys and the period of evidence. A period without an end ends now. */
export interface EvidenceOptions extends CallOptions, Bounds, EvidenceForm {
  /**
   * Confirms a selection that would fail with `unsafe_prefix`: all keys, or a prefix without a final
   * separator, such as "customers/4", which also selects "customers/42/".
   */
  partialPrefix?: boolean;
  /** Selects all puts and deletes of the period, instead of the newest version of each live key. */
  history?: boolean;
  /** Includes the values, and not only their hashes. The default is true. */
  values?: boolean;
  /** The last time in the period. It excludes `fromTime` and `toTime`. */
  asOfTime?: Time;
  /** The first time in the period. */
  fromTime?: Time;
  /** The first time after the period. */
  toTime?: Time;
}

/** Selects the query of evidence. */
export interface IndexEvidenceOptions extends AsOfOptions, IndexTerms, EvidenceForm {
  index: string;
  /** Accepts an answer although the index could not evaluate some documents. */
  allowIncomplete?: boolean;
  /** Includes the values, and not only their hashes. The default is true. */
  values?: boolean;
}

/** A condition on a key. Set at most one. */
export interface Condition {
  /** The key is live at exactly this version. For an erased value, pass `ErasedError.etag`. */
  ifSeq?: Seq | `${bigint}-erased`;
  /** The key has no live version. */
  ifAbsent?: boolean;
  /** The key has a live version. */
  ifExists?: boolean;
  /** The key has no version or tombstone at or after this seq. */
  ifUnchangedSince?: Seq;
}

export interface WriteOptions extends CallOptions {
  /** Identifies the write, which is applied once however often it is sent. It has 1 to 64 bytes. */
  idempotencyKey?: string;
  /** Asks for a proof although the client has `proveWrites: false`, or no `verify`. */
  prove?: boolean;
}

export interface DeleteOptions extends WriteOptions, Condition {}

export interface AddOptions extends WriteOptions, Condition, BalanceBounds {}

export interface SubjectOption {
  /**
   * Encrypts the value under this subject's key, so that `erase` can make it unreadable. By default,
   * the value inherits the subject of its key.
   */
  subject?: string;
  /** Stores the value unencrypted, even if its key has a subject. It cannot be erased. */
  noSubject?: boolean;
}

export interface PutOptions extends DeleteOptions, SubjectOption {
  contentType?: string;
}

export function toSeq(seq: Seq): bigint;
export function toSeq(seq: Seq | undefined): bigint | undefined;
export function toSeq(seq: Seq | undefined): bigint | undefined {
  if (seq === undefined) return undefined;
  const isExact = typeof seq === "bigint" || Number.isSafeInteger(seq);
  const parsed = isExact ? parseUint(String(seq)) : undefined;
  checkArgument(parsed !== undefined, "a seq must be an unsigned 64-bit bigint, or a safe integer");
  return parsed;
}

export function toSelector({ asOf, asOfTime }: AsOfOptions): Selector {
  checkArgument(asOf === undefined || asOfTime === undefined, "set only one of asOf and asOfTime");
  return { seq: toSeq(asOf), time: asOfTime === undefined ? undefined : toNanos(asOfTime) };
}

/** Returns the seq of the entry that follows a position. */
export function seqAfter(position: string): bigint | undefined {
  if (position === "start") return 0n;
  const seq = parseUint(/^(\d+)-[0-9a-f]{16}$/.exec(position)?.[1] ?? "");
  return seq === undefined ? undefined : seq + 1n;
}

/** Returns the first seq of a feed, or undefined if the options name none. */
export function toFirstSeq({ from, after }: FeedOptions): bigint | undefined {
  if (after === undefined) return toSeq(from);
  const seq = seqAfter(after);
  checkArgument(seq !== undefined, 'after must be the position of an entry, or "start"');
  return seq;
}

/** Rejects a misspelled option, which would otherwise drop a condition or verification silently. */
export function checkOptions(options: object, known: readonly string[]): void {
  checkArgument(
    typeof options === "object" && (options as unknown) !== null,
    "options must be an object",
  );
  for (const name in options) {
    if (!known.includes(name))
      checkArgument(false, `unknown option ${name}; expected ${known.join(", ")}`);
  }
}

export function checkArray(name: string, items: unknown): void {
  checkArgument(Array.isArray(items), `${name} must be an array`);
}

export const CONDITION = ["ifSeq", "ifAbsent", "ifExists", "ifUnchangedSince"];
const WRITE = ["signal", "idempotencyKey", "prove"];
const AS_OF = ["asOf", "asOfTime"];
const STALE = ["stale", "maxStalenessMs"];
export const VERIFYING = [
  "maxAgeMs",
  "policy",
  "requireSignedTime",
  "signedAnswers",
  "answerLog",
  "answerSample",
] as const;
const FORM = ["totals", "neighbors", "auditor", "auditTimeoutMs"];
const BOUNDS = ["prefix", "start", "end"];
const FILTER = ["signal", "filter", "op", "fromTime", "keysOnly", "limit"];
const LIST = [...FILTER, ...STALE, "toTime", "pageSize", "allowIncomplete"];
const PAGED = [...AS_OF, "reverse", "after"];
const TERMS = ["eq", "from", "to", "history"];
const FEED = ["prefix", "from", "after"];

/** The options of each call. */
export const KNOWN = {
  client: [
    "verify",
    "trust",
    ...VERIFYING,
    "proveWrites",
    "commitAdds",
    "accessKey",
    "userAgent",
    "attempts",
    "timeoutMs",
    "fetch",
    "onHint",
  ],
  get: ["signal", "seq", ...AS_OF, ...STALE],
  getMany: ["signal", ...AS_OF, ...STALE],
  history: [...LIST, ...PAGED],
  statement: ["signal", "before", "fromTime", "toTime", "limit"],
  range: [...LIST, ...PAGED, ...BOUNDS],
  query: [...LIST.filter((name) => name !== "op"), ...PAGED, ...TERMS, "onCoverage"],
  uncovered: ["signal", ...AS_OF, ...TERMS, "keysOnly", "limit", "pageSize"],
  entries: [...LIST, ...FEED, "inclusionOnly"],
  watch: [...FILTER, ...FEED, "onInterrupt", "onErasure", "onExpiry"],
  put: [...WRITE, ...CONDITION, "contentType", "subject", "noSubject"],
  delete: [...WRITE, ...CONDITION],
  add: [...WRITE, ...CONDITION, "min", "max"],
  batch: WRITE,
  transact: [...WRITE, "attempts"],
  checkpoint: ["signal"],
  prove: ["signal", "value", "erased"],
  evidence: [
    "signal",
    ...FORM,
    ...BOUNDS,
    "partialPrefix",
    "history",
    "values",
    "asOfTime",
    "fromTime",
    "toTime",
  ],
  indexEvidence: ["signal", ...FORM, "index", ...TERMS, ...AS_OF, "values", "allowIncomplete"],
  addIndex: ["signal", "prefix", "fields", "clear", "wait"],
  rebuildIndex: ["signal", "clear", "wait"],
  indexes: ["signal"],
  dropIndex: ["signal"],
  subjects: ["signal"],
  erase: ["signal", "allPrefixes", "acceptPlaintext"],
  writer: ["signal", "onResult", "flushIntervalMs"],
};
