// Keys are bytes. These functions compare them, and carry them through links.

import type { Params } from "../router.js";
import { decodeText, fromBase64, toBase64 } from "./formats.js";

export type Key = Uint8Array;

const SLASH = 0x2f;

export function encodeText(text: string): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(text);
}

export function isSameKey(a: Key, b: Key): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}

/** Returns the folder directly under `prefix` that contains `key`, with its slash. */
export function folderOf(key: Key, prefix: Key): Key | undefined {
  const at = key.indexOf(SLASH, prefix.length);
  return at < 0 ? undefined : key.subarray(0, at + 1);
}

/** Returns the start of `key` up to its last slash. */
export function parentOf(key: Key): Key {
  return key.subarray(0, key.lastIndexOf(SLASH) + 1);
}

/** Returns each folder on the way to `key`, and then `key` itself unless it is the last folder. */
export function pathTo(key: Key): Key[] {
  const ends = [...key.keys()].filter((i) => key[i] === SLASH || i === key.length - 1);
  return ends.map((i) => key.subarray(0, i + 1));
}

/** Returns the first possible key after `key`. */
export function afterKey(key: Key): Key {
  return Uint8Array.of(...key, 0);
}

/** Returns the first possible key after all keys in a folder. */
export function afterFolder(folder: Key): Key {
  return folder.with(-1, SLASH + 1);
}

/** Returns the route parameter for a key: `name`, or `name_b64` if the key is not UTF-8. */
export function keyParam(name: string, key: Key | undefined): Params {
  const text = key && decodeText(key);
  return { [name]: text, [`${name}_b64`]: key && text === undefined ? toBase64(key) : undefined };
}

/** Reads what `keyParam` wrote. A missing key is empty. */
export function parseKeyParam(params: URLSearchParams, name: string): Key {
  const encoded = params.get(`${name}_b64`);
  if (encoded === null) return encodeText(params.get(name) ?? "");
  try {
    return fromBase64(encoded);
  } catch {
    throw new Error(`invalid link: ${name}_b64 is not base64`);
  }
}
