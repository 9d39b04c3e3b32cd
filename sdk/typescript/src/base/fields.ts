import { ProtocolError, messageOf } from "../errors.js";
import {
  type ByteString,
  type Bytes,
  type Data,
  fromBase64,
  fromByteString,
  toByteString,
  toBytes,
  toExactText,
} from "./bytes.js";
import { type Json, JsonNumber, type JsonObject, parseJson } from "./json.js";
import { type Hash, isHash } from "./sha256.js";
import { parseNanos } from "./time.js";

type ErrorClass = new (message: string) => Error;

/** Parses an unsigned 64-bit integer in canonical decimal form, or returns undefined. */
export function parseUint(text: string): bigint | undefined {
  if (!/^(?:0|[1-9]\d{0,19})$/.test(text)) return undefined;
  const n = BigInt(text);
  return n <= 0xffff_ffff_ffff_ffffn ? n : undefined;
}

const asString = (v?: Json) => (typeof v === "string" ? v : undefined);
const asUint = (v?: Json) => (v instanceof JsonNumber ? parseUint(v.text) : undefined);
const asHash = (v?: Json) => (typeof v === "string" && isHash(v) ? v : undefined);
const asBase64 = (v?: Json) => (typeof v === "string" ? fromBase64(v) : undefined);

/** Typed access to a JSON object. Each getter throws if its field is missing or invalid. */
export class Fields {
  private constructor(
    readonly members: JsonObject,
    private readonly Failure: ErrorClass,
  ) {}

  /** Parses a document. It and all getters throw errors of the class `Failure`. */
  static parse(document: Data, Failure: ErrorClass = ProtocolError): Fields {
    let root: Json;
    try {
      root = parseJson(typeof document === "string" ? document : (toExactText(document) ?? ""));
    } catch (error) {
      throw new Failure(`malformed document: ${messageOf(error)}`);
    }
    if (!(root instanceof Map)) throw new Failure("malformed document: not a JSON object");
    return new Fields(root, Failure);
  }

  /** Rejects null, and any field that is not named. */
  only(...names: string[]): this {
    for (const [name, value] of this.members) {
      if (value === null || !names.includes(name)) this.fail(name, "is unexpected");
    }
    return this;
  }

  has(name: string): boolean {
    return (this.members.get(name) ?? null) !== null;
  }

  /** Reports whether the field is present as text or in its `_b64` form. */
  hasBytes(name: string): boolean {
    return this.has(name) || this.has(name + "_b64");
  }

  string(name: string, fallback?: string): string {
    return this.one(name, (v) => asString(v ?? fallback));
  }

  boolean(name: string): boolean {
    return this.one(name, (v) => (typeof v === "boolean" ? v : undefined));
  }

  uint(name: string): bigint {
    return this.one(name, asUint);
  }

  optionalUint(name: string): bigint | undefined {
    return this.has(name) ? this.uint(name) : undefined;
  }

  hash(name: string): Hash {
    return this.one(name, asHash);
  }

  base64(name: string): ByteString {
    return this.one(name, asBase64);
  }

  /** Returns an RFC 3339 time as nanoseconds since the epoch. */
  time(name: string): bigint {
    return parseNanos(this.string(name)) ?? this.fail(name);
  }

  /** Returns a field that is sent either as text or in its `_b64` form. */
  key(name: string): ByteString {
    return this.isText(name) ? toByteString(this.string(name)) : this.base64(name + "_b64");
  }

  /** Is like `key`, but returns an array. */
  bytes(name: string): Bytes {
    return this.isText(name) ? toBytes(this.string(name)) : fromByteString(this.key(name));
  }

  object(name: string): Fields {
    return this.one(name, (v) => this.asObject(v));
  }

  strings(name: string): string[] {
    return this.list(name, asString);
  }

  uints(name: string): bigint[] {
    return this.list(name, asUint);
  }

  hashes(name: string): Hash[] {
    return this.list(name, asHash);
  }

  hashLists(name: string): Hash[][] {
    return this.list(name, (v) =>
      Array.isArray(v) && v.every(asHash) ? (v as Hash[]) : undefined,
    );
  }

  base64s(name: string): ByteString[] {
    return this.list(name, asBase64);
  }

  objects(name: string): Fields[] {
    return this.list(name, (v) => this.asObject(v));
  }

  objectsOrNulls(name: string): (Fields | null)[] {
    return this.list(name, (v) => (v === null ? null : this.asObject(v)));
  }

  private isText(name: string): boolean {
    if (!this.has(name)) return false;
    if (this.has(name + "_b64") || !this.string(name).isWellFormed()) this.fail(name);
    return true;
  }

  private asObject(value?: Json): Fields | undefined {
    return value instanceof Map ? new Fields(value, this.Failure) : undefined;
  }

  private one<T>(name: string, convert: (value?: Json) => T | undefined): T {
    return convert(this.members.get(name)) ?? this.fail(name);
  }

  private list<T>(name: string, convert: (value: Json) => T | undefined): T[] {
    const items = this.one(name, (v) => (Array.isArray(v) ? v.map(convert) : undefined));
    return items.includes(undefined) ? this.fail(name) : (items as T[]);
  }

  private fail(name: string, problem = "is missing or invalid"): never {
    throw new this.Failure(`malformed document: ${JSON.stringify(name.slice(0, 40))} ${problem}`);
  }
}
