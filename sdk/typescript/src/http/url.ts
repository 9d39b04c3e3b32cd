import { type ByteString, toByteString } from "../base/bytes.js";
import { hasTag } from "../base/runtime.js";
import { formatNanos } from "../base/time.js";
import { checkArgument } from "../errors.js";
import type { Selector } from "../verify/record.js";

/**
 * Query parameters. Strings are ByteStrings, and undefined, false and "" are omitted.
 * An array repeats its parameter, also for "".
 */
export type Query = Record<string, string | string[] | bigint | number | boolean | undefined>;

/** Validates an endpoint, and returns its URL without a trailing slash. */
export function parseEndpoint(endpoint: string | URL): string {
  const url =
    typeof endpoint === "string" || hasTag(endpoint, "URL")
      ? parseUrl(String(endpoint))
      : undefined;
  checkArgument(
    url &&
      /^https?:$/.test(url.protocol) &&
      !(url.username || url.password || url.search || url.hash),
    "invalid endpoint: expected a URL such as https://ledger.example.com:8001, without credentials or a query",
  );
  return url.origin + url.pathname.replace(/\/+$/, "");
}

/** Reports whether requests to an endpoint leave the machine unencrypted. */
export function isPlain(endpoint: string): boolean {
  const { protocol, hostname } = new URL(endpoint);
  return protocol === "http:" && !/^(?:localhost|\[::1\]|127(?:\.\d+){3})$/.test(hostname);
}

/** Reports whether `fetch` would remove a key from a path, however it is encoded. */
export function isDotSegment(key: string): boolean {
  return key === "." || key === "..";
}

export function keyPath(route: string, key: ByteString): string {
  checkArgument(!isDotSegment(key), `this call cannot use "${key}", which fetch removes from URLs`);
  return route + percentEncode(key);
}

export function withQuery(path: string, query: Query): string {
  let separator = path.includes("?") ? "&" : "?";
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined || value === false || value === "") continue;
    for (const item of [value].flat()) {
      path += `${separator}${name}=${item === true ? "1" : percentEncode(String(item))}`;
      separator = "&";
    }
  }
  return path;
}

export function timeParameter(nanos: bigint | undefined): string | undefined {
  return nanos === undefined ? undefined : formatNanos(nanos, 9);
}

export function selectorQuery({ seq, time }: Selector): Query {
  return { as_of_seq: seq, as_of_time: timeParameter(time) };
}

/** Returns text as the server will read it from a header. */
export function toHeaderValue(name: string, text: string, maxBytes: number): ByteString {
  const value = toByteString(text).replace(/^[ \t]+|[ \t]+$/g, "");
  const isValid = value.length <= maxBytes && /^[\t -~\x80-\xff]*$/.test(value);
  checkArgument(isValid, `${name} must have at most ${maxBytes} bytes and no control characters`);
  return value as ByteString;
}

function parseUrl(text: string): URL | undefined {
  try {
    return new URL(text.includes("://") ? text : `http://${text}`);
  } catch {
    return undefined;
  }
}

function percentEncode(bytes: string): string {
  return bytes.replace(/[^\w.~-]/g, (c) => "%" + c.charCodeAt(0).toString(16).padStart(2, "0"));
}
