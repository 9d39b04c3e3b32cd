// Converts between JSON and values that contain a bigint.

import { toByteString } from "./bytes.js";
import { type Json, JsonNumber, parseJson } from "./json.js";
import { isBytes } from "./runtime.js";

/** Returns the fields of a result, with each bigint as decimal text and bytes in base64. */
export function toJsonFields(result: object): Record<string, unknown> {
  const convert = (value: unknown): unknown => {
    if (typeof value === "bigint") return String(value);
    if (isBytes(value)) return btoa(toByteString(value));
    return Array.isArray(value) ? value.map(convert) : value;
  };
  return Object.fromEntries(Object.entries(result).map(([name, value]) => [name, convert(value)]));
}

function toJSON(this: object): object {
  return toJsonFields(this);
}

/** Gives a result, and the objects in it, a hidden `toJSON` method. */
export function serializable<T>(result: T): T {
  if (Array.isArray(result)) result.forEach(serializable);
  else if (typeof result === "object" && result && !isBytes(result) && !("toJSON" in result)) {
    Object.defineProperty(result, "toJSON", { value: toJSON, writable: true, configurable: true });
    Object.values(result).forEach(serializable);
  }
  return result;
}

/** Is like `JSON.parse`, but a number without a fraction or exponent becomes a bigint. */
export function parseExactly(text: string): unknown {
  const convert = (value: Json): unknown => {
    if (value instanceof JsonNumber)
      return (/[.e]/i.test(value.text) ? Number : BigInt)(value.text);
    if (value instanceof Map)
      return Object.fromEntries([...value].map(([name, member]) => [name, convert(member)]));
    return Array.isArray(value) ? value.map(convert) : value;
  };
  return convert(parseJson(text, "last"));
}

/** Is like `JSON.stringify`, but writes a bigint as a number. */
export function stringifyExactly(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    // Node.js 20 lacks JSON.rawJSON. Any error that a bigint did not cause is thrown again.
    const mark = crypto.getRandomValues(new Uint32Array(4)).join("-") + ":";
    const text = JSON.stringify(value, (_, v: unknown) => (typeof v === "bigint" ? mark + v : v));
    return text.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1");
  }
}
