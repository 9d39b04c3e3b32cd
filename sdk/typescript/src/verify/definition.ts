// Index definitions and the keys of their rows, as docs/reference/format/index.md specifies them.

import { type ByteString, toByteString } from "../base/bytes.js";
import { Fields } from "../base/fields.js";
import { afterPrefix } from "../base/keyrange.js";
import { parseNanos } from "../base/time.js";
import { VerificationError, check } from "../errors.js";
import { toNumber } from "../filter/value.js";
import { ByteReader, SYSTEM_ROOT, type LedgerRecord, isIndexRecord } from "./record.js";

export const FIELD_TYPES = ["text", "number", "time"] as const;

/** An indexed field. `path` has member names or array indexes, separated by dots. */
export interface IndexField {
  path: string;
  type: (typeof FIELD_TYPES)[number];
}

export interface Definition {
  id: bigint;
  name: string;
  prefix: ByteString;
  fields: IndexField[];
  isReady: boolean;
}

/** `eq` has the values of the leading fields. Unless empty, `from` and `to` bound the next. */
export interface Terms {
  eq: string[];
  from: string;
  to: string;
}

/** The keys of rows in [start, end). It is empty unless `start` is less than `end`. */
export interface Span {
  start: ByteString;
  end: ByteString;
}

/** States that the version `seq` of the document `key` has certain field values. */
export interface IndexRow {
  /** The row's key without its header. It orders the rows of an index and its supplement. */
  position: ByteString;
  /** The prefix of `position` that all rows with these values and this document share. */
  group: string;
  /** Empty in the marker of a document whose key is too long for a row. */
  key: ByteString;
  seq: bigint;
  /** Whether the version has other rows in the index. */
  hasSiblings: boolean;
  isEncrypted: boolean;
}

/** States whether the answer to a query may omit documents. */
export interface IndexCoverage {
  /** Whether the answer has every matching document. */
  complete: boolean;
  /**
   * The number of documents that may match, but that the index cannot evaluate: they are encrypted
   * or not JSON, or a queried field has another type or is too long.
   */
  uncovered: number;
  /** If false, there may be more. That is always so for an index without a supplement. */
  exact: boolean;
  /** The number of uncovered documents that are erased, if there are any. It is not proven. */
  erased?: number;
  /**
   * Whether every uncovered document is expired or erased, so that no readable one is omitted. A
   * verifying client sets it only if a member has signed or recorded that, which an audit checks.
   */
  onlyErased?: boolean;
}

export function toCoverage(uncovered = 0, exact = false): IndexCoverage {
  return { complete: exact && uncovered === 0, uncovered, exact };
}

const ROWS = SYSTEM_ROOT + "\x02";
const SUPPLEMENTS = ROWS + "\0\0\0\0";
const DECLARATIONS = SUPPLEMENTS + "\0\0\0\0";
// In a supplement, a tuple can end with a symbol in place of a value. Symbols sort before values.
const [ABSENT, MARKER, LEAST_VALUE] = ["\0\0\0", "\0\0\x01", "\0\x01"];
const [SIBLINGS, ENCRYPTED] = [1, 2];
const TRAILER_BYTES = 9;
const MAX_VALUE_BYTES = 512;
const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d{1,9})?$/i;
const TIME =
  /^(?!0000)(\d{4}-\d\d-\d\d)(?:[T ](\d\d:[0-5]\d:[0-5]\d(?:\.\d{1,9})?(?:Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)))?$/i;

/* eslint-disable no-control-regex -- These match bytes. */
const ENCODED = {
  text: /^[^]*?\0\x01/,
  number: /^(?:\x02|\x03[^]{2}[^\0]*\0|\x01[^]{2}[^\xff]*\xff)/,
  time: /^[^]{8}/,
};
/* eslint-enable no-control-regex */

export function isIndexName(name: string): boolean {
  return /^[a-zA-Z\d][\w.-]{0,63}$/.test(name);
}

export function definitionKey(name: string): ByteString {
  return `${SYSTEM_ROOT}\0${name}` as ByteString;
}

export function parseDefinition(text: string): Definition {
  const json = Fields.parse(text, VerificationError);
  json.only("id", "name", "prefix_b64", "fields", "ready");
  const fields = json.objects("fields").map((field) => {
    const type = FIELD_TYPES.find((name) => name === field.string("type"));
    check(type, "a field of the index has an unknown type");
    return { path: field.only("path", "type").string("path"), type };
  });
  const [id, name, isReady] = [json.uint("id"), json.string("name"), json.boolean("ready")];
  const prefix = json.base64("prefix_b64");
  const members = { id: Number(id), name, prefix_b64: btoa(prefix), fields, ready: isReady };
  const isValid = id < 1n << 32n && isIndexName(name) && fields.length > 0;
  check(isValid && JSON.stringify(members) === text, "the index's definition is malformed");
  return { id, name, prefix, fields, isReady };
}

/** Returns the rows that a query selects. */
export function spanOf({ id, fields }: Definition, { eq, from, to }: Terms): Span {
  check(eq.length + (from || to ? 1 : 0) <= fields.length, "the query has too many values");
  const encode = (text: string, i: number) => {
    const { path, type } = fields[i];
    const encoded = { text: encodeText, number: encodeNumber, time: encodeTime }[type](text);
    check(encoded, `a value of the query is not valid for the ${type} field ${path}`);
    return encoded;
  };
  const prefix = (ROWS + bigEndian(id, 4) + eq.map(encode).join("")) as ByteString;
  const bound = (text: string) => (prefix + encode(text, eq.length)) as ByteString;
  return { start: from ? bound(from) : prefix, end: to ? bound(to) : afterPrefix(prefix) };
}

/** Returns the keys that a span selects in a supplement, and those of the uncovered documents. */
export function reachOf(definition: Definition, clear: number, terms: Terms, span: Span) {
  const ordinary = ROWS + bigEndian(definition.id, 4);
  const header = SUPPLEMENTS + bigEndian(definition.id, 4) + String.fromCharCode(clear);
  const place = (key: ByteString) =>
    key.startsWith(ordinary)
      ? header + key.slice(ordinary.length)
      : afterPrefix(header as ByteString);
  const prefixOf = (count: number) =>
    place(spanOf(definition, { eq: terms.eq.slice(0, count), from: "", to: "" }).start);
  const symbols = (count: number, first: string) =>
    ({ start: prefixOf(count) + first, end: prefixOf(count) + LEAST_VALUE }) as Span;
  const uncovered = terms.eq.map((_, count) => symbols(count, MARKER));
  let start = place(span.start);
  const isBounded = terms.from + terms.to !== "";
  if (isBounded || terms.eq.length === 0) {
    const last = symbols(terms.eq.length, isBounded ? MARKER : ABSENT);
    uncovered.push(last);
    if (start < last.end) start = last.end;
  }
  return { selected: { start, end: place(span.end) } as Span, uncovered };
}

export function declarationKey({ id }: Definition): ByteString {
  return `${DECLARATIONS}${bigEndian(id, 4)}\0` as ByteString;
}

/** Returns the number of clear fields of the supplement that a record declares. */
export function parseDeclaration(record?: LedgerRecord): number {
  const isPut = record?.op === "put" && isIndexRecord(record);
  const match = isPut && /^scribe\/supplement;clear=([0-8])$/.exec(record.contentType);
  check(match, "the index has no supplement");
  return Number(match[1]);
}

/** Reports whether a record is a row of any index or supplement. */
export function isRow(record: LedgerRecord): boolean {
  return (
    isIndexRecord(record) && record.key.startsWith(ROWS) && !record.key.startsWith(DECLARATIONS)
  );
}

/** Returns the row that a record states, or undefined if it is not a row of this index. */
export function parseRow({ id, fields }: Definition, record: LedgerRecord): IndexRow | undefined {
  const inSupplement = record.key.startsWith(SUPPLEMENTS);
  const header = (inSupplement ? SUPPLEMENTS : ROWS) + bigEndian(id, 4);
  if (!isIndexRecord(record) || record.op !== "put" || !record.key.startsWith(header))
    return undefined;
  const position = record.key.slice(header.length + Number(inSupplement)) as ByteString;
  const group = position.slice(0, -TRAILER_BYTES);
  let rest = group;
  for (const { type } of fields) {
    if (inSupplement && (rest.startsWith(ABSENT) || rest.startsWith(MARKER))) {
      rest = rest.slice(MARKER.length);
      break;
    }
    const value = ENCODED[type].exec(rest);
    if (!value) return undefined;
    rest = rest.slice(value[0].length);
  }
  const key = rest.slice(0, -2).replaceAll("\0\xff", "\0") as ByteString;
  const trailer = new ByteReader(position.slice(-TRAILER_BYTES) as ByteString);
  const [seq, flag] = [trailer.uint64(), trailer.uint(1)];
  const hasKey = key || (inSupplement && group.startsWith(MARKER));
  if (!hasKey || terminate(key) !== rest || flag > (inSupplement ? ENCRYPTED : SIBLINGS))
    return undefined;
  return {
    position,
    group,
    key,
    seq,
    hasSiblings: flag === SIBLINGS,
    isEncrypted: flag === ENCRYPTED,
  };
}

// Each encoding sorts like its values. An encoder returns undefined if the text is invalid.

function encodeText(text: string): string | undefined {
  const bytes = toByteString(text);
  return bytes.length <= MAX_VALUE_BYTES ? terminate(bytes) : undefined;
}

function terminate(bytes: ByteString): string {
  return bytes.replaceAll("\0", "\0\xff") + "\0\x01";
}

function encodeNumber(text: string): string | undefined {
  const number = NUMBER.test(text) && toNumber(text);
  if (!number || typeof number !== "object") return undefined;
  const { sign, digits, exponent } = number;
  if (sign === 0) return "\x02";
  if (digits.length > MAX_VALUE_BYTES || exponent < -0x8000 || exponent > 0x7fff) return undefined;
  const magnitude = bigEndian(BigInt(exponent + 0x8000), 2) + digits + "\0";
  if (sign > 0) return "\x03" + magnitude;
  return "\x01" + magnitude.replace(/[^]/g, (c) => String.fromCharCode(255 - c.charCodeAt(0)));
}

function encodeTime(text: string): string | undefined {
  const [, date, clock = "00:00:00Z"] = TIME.exec(text) ?? [];
  const nanos = parseNanos(`${date}T${clock}`);
  // The sum is positive, so the division rounds down.
  return nanos === undefined ? undefined : bigEndian((nanos + (1000n << 63n)) / 1000n, 8);
}

function bigEndian(n: bigint, length: number): string {
  let bytes = "";
  for (; bytes.length < length; n >>= 8n) bytes = String.fromCharCode(Number(n & 255n)) + bytes;
  return bytes;
}
