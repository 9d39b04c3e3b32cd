import { type ByteString, concat, fromByteString, toHex } from "../base/bytes.js";
import { type KeyRange, MAX_KEY_BYTES, contains } from "../base/keyrange.js";
import { EMPTY_HASH, type Hash, hashValue, startHash } from "../base/sha256.js";
import { check } from "../errors.js";
import { type SubjectClaim, envelopeOf, preambleOf } from "./envelope.js";
import { leafHash } from "./merkle.js";

/** The operation of an entry. A `segment` is the ledger's own record of a sorted tree. */
export type Op = "put" | "delete" | "segment";

export const OPS: readonly Op[] = ["put", "delete", "segment"];

/** The prefix of the keys of all system entries: those of indexes, and the status of subjects. */
export const SYSTEM_ROOT = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";

/** What the ledger commits to for one entry. */
export interface LedgerRecord {
  op: Op;
  seq: bigint;
  /** Nanoseconds since the epoch, in whole microseconds. */
  time: bigint;
  key: ByteString;
  contentType: ByteString;
  principal: ByteString;
  size: bigint;
  valueHash: Hash;
  leaf: Hash;
}

/** Selects the versions at or before a seq or a time, or all versions if neither is set. */
export interface Selector {
  seq?: bigint;
  time?: bigint;
}

/** Reads big-endian fields. Past the end, it yields zeros and `remaining` becomes negative. */
export class ByteReader {
  private at = 0;

  constructor(private readonly data: ByteString) {}

  get remaining(): number {
    return this.data.length - this.at;
  }

  bytes(length: number): ByteString {
    return this.data.slice(this.at, (this.at += length)) as ByteString;
  }

  uint(length: 1 | 2 | 4): number {
    let n = 0;
    for (let i = 0; i < length; i++) n = n * 256 + (this.data.charCodeAt(this.at++) || 0);
    return n;
  }

  uint64(): bigint {
    return (BigInt(this.uint(4)) << 32n) | BigInt(this.uint(4));
  }

  hash(): Hash {
    return toHex(this.bytes(32));
  }
}

export function parseRecord(data: ByteString): LedgerRecord {
  const reader = new ByteReader(data);
  check(reader.uint(1) === 1, "a record has an unknown format version");
  const r: LedgerRecord = {
    op: OPS[reader.uint(1) - 1],
    seq: reader.uint64(),
    time: BigInt.asIntN(64, reader.uint64()) * 1000n,
    key: reader.bytes(reader.uint(2)),
    contentType: reader.bytes(reader.uint(1)),
    principal: reader.bytes(reader.uint(1)),
    size: reader.uint64(),
    valueHash: reader.hash(),
    leaf: leafHash(data),
  };
  check(reader.remaining === 0, "a record is truncated or has trailing bytes");
  check(OPS.includes(r.op), "a record has an unknown op");
  check(r.key.length > 0 && r.key.length <= MAX_KEY_BYTES, "a record's key has an invalid length");
  check(/[^0]/.test(r.valueHash), "a record has no value hash");
  check(r.size > 0n || r.valueHash === EMPTY_HASH, "an empty value has the wrong hash");
  check(r.op !== "delete" || r.size === 0n, "a delete has a value");
  const isBare = r.size === 56n && !r.contentType && !r.principal;
  check(r.op !== "segment" || (isBare && isSegmentId(r.key)), "a segment record is malformed");
  return r;
}

/** Returns the leaf hash of the record with these fields. */
export function leafOf(r: Omit<LedgerRecord, "leaf">): Hash {
  const op = OPS.indexOf(r.op) + 1;
  const hasher = startHash().byte(0).byte(1).byte(op).uint64(r.seq);
  hasher.uint64(r.time / 1000n).byte(r.key.length >> 8);
  hasher.byte(r.key.length).update(r.key);
  hasher.byte(r.contentType.length).update(r.contentType);
  hasher.byte(r.principal.length).update(r.principal);
  return hasher.uint64(r.size).hash(r.valueHash).digest();
}

/** Verifies the size and hash of a value. If it is encrypted, the hash covers `preambleOf` too. */
export function verifyValue(record: LedgerRecord, size: number, hash: Hash): void {
  check(BigInt(size) === record.size, "the value's length differs from its record");
  const expected = envelopeOf(record)?.commitment ?? record.valueHash;
  check(hash === expected, "the value's hash differs from its record");
}

/** Verifies a value and, if it is encrypted, the name of its subject. */
export async function verifyPlaintext(
  record: LedgerRecord,
  value: Uint8Array,
  subject?: SubjectClaim,
): Promise<void> {
  verifyValue(record, value.length, await hashPlaintext(record, value, subject));
}

export function hashPlaintext(record: LedgerRecord, value: Uint8Array, subject?: SubjectClaim) {
  const preamble = preambleOf(record, subject);
  return hashValue(preamble ? concat([fromByteString(preamble), value]) : value);
}

export function isVersionOf(record: LedgerRecord, key: ByteString): boolean {
  return record.op !== "segment" && record.key === key;
}

/** Reports whether the ledger wrote an entry for itself. Such entries sort after all keys of clients. */
export function isSystemRecord({
  key,
  principal,
}: Pick<LedgerRecord, "key" | "principal">): boolean {
  return (principal === ":index" || principal === ":erasure") && key.startsWith(SYSTEM_ROOT);
}

export function isIndexRecord(record: LedgerRecord): boolean {
  return record.principal === ":index" && isSystemRecord(record);
}

/** Reports whether an entry is a put or delete other than a system entry. */
export function isClientRecord(record: Pick<LedgerRecord, "op" | "key" | "principal">): boolean {
  return record.op !== "segment" && !isSystemRecord(record);
}

export function isVersionIn(record: LedgerRecord, range: KeyRange): boolean {
  return isClientRecord(record) && contains(range, record.key);
}

/** Reports whether `record` sorts before all versions of `key` in a segment tree. */
export function isBefore(record: LedgerRecord, key: ByteString): boolean {
  return record.op === "segment" || record.key < key;
}

export function isSelected(
  record: Pick<LedgerRecord, "seq" | "time">,
  { seq, time }: Selector,
): boolean {
  return record.seq <= (seq ?? record.seq) && record.time <= (time ?? record.time);
}

export function isSegmentId(key: string): boolean {
  return /^[0-9a-f]{16}-[0-9a-f]{16}$/.test(key) && key.slice(0, 16) <= key.slice(17);
}
