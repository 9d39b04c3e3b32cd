import { type ByteString, type Bytes, fromByteString, toExactText, toText } from "./base/bytes.js";
import type { Fields } from "./base/fields.js";
import { isSet } from "./base/omitted.js";
import { isBytes } from "./base/runtime.js";
import { hasRoundedInteger, parseExactly, serializable, toJsonFields } from "./base/serialize.js";
import { formatNanos } from "./base/time.js";
import { ErasedError, ProtocolError, ScribeError, ServerError } from "./errors.js";
import { type SubjectClaim, parseEnvelope, parseSubjectClaim } from "./verify/envelope.js";
import type { Checkpoint } from "./verify/note.js";
import { type LedgerRecord, OPS, type Op } from "./verify/record.js";

/** The content type of a value that was stored without one. */
export const ANY_BYTES = "application/octet-stream";

/**
 * What is proven about a result. `current`: it is the version that the request selects, or part of
 * a list that omits nothing. `inclusion`: only that the version is in the ledger.
 */
export type Guarantee = "current" | "inclusion";

/** The fields of a record that a list shows. */
export type Metadata = Omit<LedgerRecord, "valueHash">;

/** The entries that one batch has appended. No proof covers this. */
export interface Batch {
  firstSeq: bigint;
  count: number;
}

/** An entry as the server lists it, or as a proof shows it. */
export interface Listed {
  record: Metadata;
  value?: Bytes;
  batch?: Batch;
  proven?: Guarantee;
  signed?: boolean;
  checkpoint?: Checkpoint;
  subject?: SubjectClaim;
  /** Set if the server claims that it lacks the key that encrypts the value. */
  missing?: { lost: boolean };
  cursor?: () => string;
}

/** What a version has besides its value. */
export type Described = Pick<Listed, "proven" | "signed" | "checkpoint" | "subject" | "missing"> & {
  record: Omit<Metadata, "op" | "size" | "leaf">;
};

/** One version of a key. */
export class Version<Value = Bytes> {
  /** The key as text. Use `keyBytes` if it may not be UTF-8. */
  readonly key: string;
  readonly seq: bigint;
  /** The time of the write, in RFC 3339 with microseconds. */
  readonly time: string;
  readonly contentType: string;
  /** The name of the writer's access key. It is empty in an open ledger, and from an unverified `get`. */
  readonly principal: string;
  /** In `getMany` and a transaction's `range`, reading this throws if `erased` or `keyMissing`. */
  readonly value: Value;
  /** The name of the subject. It is known only together with the value. */
  readonly subject?: string;
  /** The ledger's id of the subject, if the value has one. */
  readonly subjectId?: string;
  /** Whether the value was erased with its subject, or has expired. */
  readonly erased: boolean;
  /** Set with `erased` if the subject's latest erasure was an expiry, and not that of the person. */
  readonly expired: boolean;
  /** Whether the value is absent because the server lacks its encryption key. It is not proven. */
  readonly keyMissing: boolean;
  /** Whether an operator has given up the missing key. It is not proven. */
  readonly lost: boolean;
  /** Undefined if the client does not verify. */
  readonly proven?: Guarantee;
  /** Whether `current` rests on a member's signature. The entry itself is proven either way. */
  readonly signed: boolean;
  readonly #key: ByteString;
  readonly #checkpoint?: Checkpoint;

  /** @internal */
  constructor(
    { record, proven, signed = false, subject, missing, checkpoint }: Described,
    value: Value,
  ) {
    this.#checkpoint = checkpoint;
    const envelope = parseEnvelope(record.contentType);
    this.#key = record.key;
    this.key = toText(record.key);
    this.seq = record.seq;
    this.time = formatNanos(record.time);
    this.contentType = toText(envelope?.contentType ?? record.contentType) || ANY_BYTES;
    this.principal = toText(record.principal);
    this.value = value;
    this.subject = subject?.name && toText(subject.name);
    this.subjectId = subject?.id ?? envelope?.subjectId;
    this.erased = subject?.erased ?? false;
    this.expired = subject?.expired ?? false;
    this.keyMissing = missing !== undefined;
    this.lost = missing?.lost ?? false;
    this.proven = proven;
    this.signed = signed;
  }

  /** A checkpoint that covers the proof of a verified read. */
  get checkpoint(): Checkpoint | undefined {
    return serializable(this.#checkpoint);
  }

  get keyBytes(): Bytes {
    return fromByteString(this.#key);
  }

  /** Returns the value as text. It throws if there is no value in memory, or if it is not UTF-8. */
  text(): string {
    checkReadable(this);
    const text = isBytes(this.value) ? toExactText(this.value) : undefined;
    if (text !== undefined) return text;
    const problem = isBytes(this.value) ? "is not UTF-8" : "is absent or was not read";
    throw new ScribeError(`the value of entry ${this.seq} ${problem}`);
  }

  /**
   * Parses the value as JSON. The type is the caller's claim, and is not checked. With `bigint`,
   * every integer becomes a bigint. Without it, an integer that a number would round is an error.
   */
  json<T = unknown>(options?: { bigint?: boolean }): T {
    const text = this.text().replace(/^\ufeff/, "");
    if (options?.bigint) return parseExactly(text) as T;

    const value = JSON.parse(text) as T;
    if (hasRoundedInteger(text)) {
      throw new ScribeError(
        `the value of entry ${this.seq} has an integer that a number cannot hold; read it with json({ bigint: true })`,
      );
    }
    return value;
  }

  /** Has the key and the value as text or, if they are not UTF-8, in `keyBase64` and `valueBase64`. */
  toJSON(): Record<string, unknown> {
    const { value, ...fields } = { ...this }; // An unreadable value is not enumerable.
    const encode = (name: string, bytes: Uint8Array) => {
      const text = toExactText(bytes);
      return text === undefined ? { [name + "Base64"]: bytes } : { [name]: text };
    };
    return toJsonFields({
      ...fields,
      ...encode("key", this.keyBytes),
      ...(isBytes(value) && encode("value", value)),
    });
  }
}

/** One entry of the ledger. It has no value if it is a delete, `erased`, `keyMissing` or `keysOnly`. */
export class Entry extends Version<Bytes | undefined> {
  readonly op: Op;
  /** The length of the value in bytes. */
  readonly size: number;
  /** The entry's hash in the ledger tree, in hex. */
  readonly leafHash: string;
  /** Undefined unless the entry is known to be part of a batch. */
  readonly batch?: Batch;
  readonly #cursor?: () => string;

  /** @internal */
  constructor(listed: Listed) {
    const { record, value } = listed;
    super(listed, record.op === "delete" ? undefined : value);
    this.op = record.op;
    this.size = Number(record.size);
    this.leafHash = record.leaf;
    this.batch = serializable(listed.batch);
    this.#cursor = listed.cursor;
  }

  /**
   * The place after this result of a query, range or history. Any client can pass it as `after` to
   * the same call, which continues in the same state of the ledger. It is safe in a URL.
   */
  get cursor(): string | undefined {
    return this.#cursor?.();
  }

  /** The place just after this entry. Pass it as `after` to continue a watch or `entries`. */
  get position(): string {
    return positionOf(this.seq, this.leafHash);
  }

  override toJSON(): Record<string, unknown> {
    return { ...super.toJSON(), position: this.position };
  }
}

/** Returns a live version. An unreadable value throws, so it is never mistaken for empty. */
export function toVersion(listed: Described & { value?: Bytes }): Version {
  const version = new Version(listed, listed.value ?? new Uint8Array());
  if (!version.erased && !version.keyMissing) return version;
  const get = () => checkReadable(version);
  return Object.defineProperty(version, "value", { enumerable: false, get });
}

export function checkReadable(version: Version<unknown> | null): void {
  if (version?.erased) throw new ErasedError(version.seq, version.subjectId ?? "", version.expired);
  if (!version?.keyMissing) return;
  const { seq, lost } = version;
  const code = lost ? "subject_key_lost" : "subject_key_missing";
  const message = `500 ${code}: the key store lacks the key of entry ${seq}`;
  throw new ServerError(message, { status: 500, code, seq });
}

export function positionOf(seq: bigint, leaf: string): string {
  return `${seq}-${leaf.slice(0, 16)}`;
}

export function parseListed(fields: Fields): Listed {
  const optional = (name: string) => (fields.has(name) ? fields.key(name) : ("" as ByteString));
  const op = OPS.find((name) => name === fields.string("op"));
  if (!op) throw new ProtocolError("an entry has an unknown op");
  const record: Metadata = {
    op,
    seq: fields.uint("seq"),
    time: fields.time("time"),
    key: fields.key("key"),
    contentType: optional("content_type"),
    principal: optional("principal"),
    size: fields.optionalUint("size") ?? 0n,
    leaf: fields.hash("leaf_hash"),
  };
  const value = fields.hasBytes("value") ? fields.bytes("value") : undefined;
  if (value && BigInt(value.length) !== record.size) {
    throw new ProtocolError(`the value of entry ${record.seq} differs from its size`);
  }
  const batch = fields.has("batch") ? parseBatch(fields.object("batch"), record.seq) : undefined;
  if (isSet(fields, "key_missing")) {
    if (value || isSet(fields, "erased"))
      throw new ProtocolError(`entry ${record.seq} cannot lack its key`);
    const subject = { id: fields.string("subject_id"), erased: false };
    return { record, batch, subject, missing: { lost: isSet(fields, "lost") } };
  }
  const subject = parseSubjectClaim(fields);
  if (value && subject?.erased) throw new ProtocolError(`erased entry ${record.seq} has a value`);
  if (subject?.erased) subject.expired = isSet(fields, "expired");
  return { record, batch, value, subject };
}

function parseBatch(fields: Fields, seq: bigint): Batch {
  const [firstSeq, count] = [fields.uint("first_seq"), fields.uint("count")];
  if (seq < firstSeq || seq >= firstSeq + count)
    throw new ProtocolError(`entry ${seq} is not part of its batch`);
  return { firstSeq, count: Number(count) };
}
