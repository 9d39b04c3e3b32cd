import { checkArgument } from "../errors.js";
import { type ByteString, type Data, EMPTY, toByteString } from "./bytes.js";

export const MAX_KEY_BYTES = 4096;

/** Selects the keys that meet all of the bounds that are set. */
export interface Bounds {
  prefix?: Data;
  /** The first key. */
  start?: Data;
  /** The key before which the range ends. */
  end?: Data;
}

/** The keys in [start, end). An empty end is unbounded. */
export interface KeyRange {
  start: ByteString;
  end: ByteString;
}

export function toKey(data: Data): ByteString {
  const key = toByteString(data);
  checkArgument(key.length > 0 && key.length <= MAX_KEY_BYTES, "a key must have 1 to 4,096 bytes");
  return key;
}

export function rangeOf({ prefix = "", start = "", end = "" }: Bounds): KeyRange {
  const [first, from, to] = [prefix, start, end].map(toByteString);
  const last = afterPrefix(first);
  return { start: from > first ? from : first, end: !last || (to && to < last) ? to : last };
}

/** Returns the range that contains only `key`. */
export function rangeOfKey(key: ByteString): KeyRange {
  const end = key.length < MAX_KEY_BYTES ? ((key + "\0") as ByteString) : afterPrefix(key);
  return { start: key, end };
}

export function contains({ start, end }: KeyRange, key: ByteString): boolean {
  return key >= start && (!end || key < end);
}

export function isEmpty(range: KeyRange): boolean {
  return !contains(range, range.start);
}

export function compare<T extends string | bigint | number>(a: T, b: T): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Returns the first key after all keys with a prefix, or EMPTY if there is none. */
export function afterPrefix(prefix: ByteString): ByteString {
  const stem = prefix.replace(/\xff+$/, "");
  if (!stem) return EMPTY;
  return (stem.slice(0, -1) +
    String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1)) as ByteString;
}
