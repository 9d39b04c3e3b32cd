// The encoding of state proofs and their requests: docs/reference/format/state-proof.md.

import { type ByteString, fromByteString, toByteString, toHex, toText } from "../../base/bytes.js";
import type { KeyRange } from "../../base/keyrange.js";
import type { Hash } from "../../base/sha256.js";
import type { Batch } from "../../entry.js";
import { check } from "../../errors.js";
import { type Checkpoint, parseCheckpoint } from "../note.js";

export const MEDIA_TYPE = "application/vnd.scribe.state-proof";

const VERSION = 1;
const MAX_LIMIT = 10_000;
const MAX_UINT = 2n ** 53n - 1n;
/** Limits the lists whose items can take far more memory than their encoding. */
const MAX_SMALL_ITEMS = 1 << 18;
const MALFORMED = "the state proof is malformed";

export interface RangeRequest extends KeyRange {
  reverse?: boolean;
}

export interface StateRequest {
  values: boolean;
  /** Without it, the checkpoint need only cover the newest version of each requested key. */
  wholeLedger?: boolean;
  /** The number of entries in the state, at least 1. The default is the checkpoint's size. */
  asOf?: bigint;
  keys?: readonly ByteString[];
  ranges?: (RangeRequest & { limit: number })[];
  histories?: { key: ByteString; limit: number }[];
}

/** A state proof as it is sent. Nothing in it is verified. */
export interface StateProof {
  checkpoint: Checkpoint;
  consistency: Hash[];
  position: string;
  size: bigint;
  /** The parts cover the entries below it. */
  sorted: bigint;
  entries: { record: ByteString; descriptor?: ByteString }[];
  hashes: Hash[];
  parts: Part[];
  spans: KeyRange[];
  values: Map<bigint, ClaimedValue>;
  /** In ascending order. */
  batches: Batch[];
}

/** What a proof shows of one segment or in-memory tree. */
export interface Part {
  recordSeq: bigint;
  /** Records by ascending ordinal. */
  leaves: Map<bigint, ByteString>;
  hashes: Hash[];
  /** Filter blocks by ascending index. */
  blocks: Map<bigint, ByteString>;
  filter?: { seq: bigint; hashes: Hash[] };
}

export interface ClaimedValue {
  name: ByteString;
  salt?: ByteString;
  data: Uint8Array;
}

export function encodeView(pinSize: bigint, seqs: Iterable<bigint>): ByteString {
  return (uint(pinSize) + runs(seqs)) as ByteString;
}

/** Encodes ascending seqs. */
export function runs(seqs: Iterable<bigint>): string {
  const runs: { gap: bigint; length: number }[] = [];
  let end = 0n;
  for (const seq of seqs) {
    if (runs.length > 0 && seq === end) runs[runs.length - 1].length++;
    else runs.push({ gap: seq - end, length: 1 });
    end = seq + 1n;
  }
  return list(runs, (run) => uint(run.gap) + uint(run.length));
}

export function encodeRequest(request: StateRequest, atLeast: bigint, view: ByteString) {
  const { values, wholeLedger, asOf = 0n, keys = [], ranges = [], histories = [] } = request;
  const limit = (item: { limit: number }) => uint(Math.min(item.limit, MAX_LIMIT));
  const fields = [
    String.fromCharCode(VERSION, (values ? 1 : 0) | (wholeLedger ? 2 : 0)),
    uint(atLeast) + uint(asOf) + bytes(view),
    list(keys, bytes),
    list(ranges, (r) => uint(r.reverse ? 1 : 0) + bytes(r.start) + bytes(r.end) + limit(r)),
    list(histories, (history) => bytes(history.key) + limit(history)),
  ];
  return fromByteString(fields.join("") as ByteString);
}

/** Encodes a number. One beyond the format's range becomes its largest. */
export function uint(value: bigint | number): string {
  let [n, out] = [value > MAX_UINT ? MAX_UINT : BigInt(value), ""];
  for (; n >= 128n; n >>= 7n) out += String.fromCharCode(Number(n & 127n) | 128);
  return out + String.fromCharCode(Number(n));
}

export function bytes(field: string): string {
  return uint(field.length) + field;
}

export function list<T>(items: readonly T[], encode: (item: T) => string): string {
  return uint(items.length) + items.map(encode).join("");
}

export function decodeProof(body: Uint8Array): StateProof {
  const d = new Decoder(body);
  check(d.take(1)[0] === VERSION, MALFORMED);
  let end = 0n;
  const proof: StateProof = {
    checkpoint: parseCheckpoint(toText(d.bytes())),
    consistency: d.hashes(),
    position: d.bytes(),
    size: d.uint(),
    sorted: d.uint(),
    entries: d.list(() => {
      const record = d.bytes();
      return { record, descriptor: record[1] === "\x03" ? d.bytes(56) : undefined };
    }),
    hashes: d.hashes(),
    parts: d.list(() => decodePart(d)),
    spans: d.list(() => ({ start: d.bytes(), end: d.bytes() })),
    values: d.steps(() => {
      const name = d.bytes();
      return { name, salt: name ? d.bytes(32) : undefined, data: d.take(d.number()) };
    }),
    batches: d.list(() => {
      const [firstSeq, count] = [end + d.uint(), d.number()];
      end = firstSeq + BigInt(count);
      return { firstSeq, count };
    }),
  };
  check(end <= MAX_UINT && d.remaining === 0, MALFORMED);
  return proof;
}

function decodePart(d: Decoder): Part {
  const recordSeq = d.uint();
  const leaves = d.steps(() => d.bytes(), 48);
  const hashes = d.hashes();
  const blocks = d.steps(() => d.bytes(64), 64);
  const filter = blocks.size > 0 ? { seq: d.uint(), hashes: d.hashes() } : undefined;
  return { recordSeq, leaves, hashes, blocks, filter };
}

/** Reads the types of the format, and throws at the first one that is malformed. */
export class Decoder {
  private at = 0;

  constructor(private readonly data: Uint8Array) {}

  get remaining(): number {
    return this.data.length - this.at;
  }

  /** Returns the next bytes without copying them. */
  take(length: number): Uint8Array {
    check(length <= this.remaining, MALFORMED);
    return this.data.subarray(this.at, (this.at += length));
  }

  number(): number {
    for (let n = 0, i = 0; ; i++) {
      check(i < 8 && this.remaining > 0, MALFORMED);
      const byte = this.data[this.at++];
      n += (byte & 127) * 128 ** i;
      if (byte >= 128) continue;
      check(Number.isSafeInteger(n) && (byte > 0 || i === 0), MALFORMED);
      return n;
    }
  }

  uint(): bigint {
    return BigInt(this.number());
  }

  bytes(length = this.number()): ByteString {
    return toByteString(this.take(length));
  }

  /** Reads a list. If its items have no known minimum size, their number is limited. */
  list<T>(read: () => T, minBytes?: number): T[] {
    const length = this.number();
    check(length <= (minBytes ? this.remaining / minBytes : MAX_SMALL_ITEMS), MALFORMED);
    const items: T[] = [];
    while (items.length < length) items.push(read());
    return items;
  }

  hashes(): Hash[] {
    return this.list(() => toHex(this.bytes(32)), 32);
  }

  /** Reads a list whose items each follow a step. */
  steps<T>(read: () => T, minBytes?: number): Map<bigint, T> {
    let n = -1n;
    const items = this.list<[bigint, T]>(() => [(n += this.uint() + 1n), read()], minBytes);
    check(n <= MAX_UINT, MALFORMED);
    return new Map(items);
  }
}
