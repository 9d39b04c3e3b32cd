// Converts between JSON and values that contain a bigint.

import { InvalidArgumentError } from "../errors.js";
import { toByteString } from "./bytes.js";
import { type Json, JsonNumber, parseJson } from "./json.js";
import { isBuiltIn, isBytes } from "./runtime.js";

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

/**
 * Is like `JSON.stringify`, but writes a bigint as a number. It throws an InvalidArgumentError for
 * a value that `JSON.stringify` would silently replace with `null` or `{}`.
 */
export function stringifyExactly(root: unknown): string | undefined {
  const places = new Map<object, Place>();
  // Node.js 20 lacks JSON.rawJSON, so a bigint is first written as a string with this mark.
  let mark: string | undefined;
  // The replacer gets each value after its `toJSON` method, if it has one.
  const text = JSON.stringify(root, function (this: object, name, value: unknown) {
    const loss = describeLoss(value);
    if (loss)
      throw new InvalidArgumentError(`${pathOf({ holder: this, name }, places)} is ${loss}`);
    if (typeof value === "object" && value !== null) places.set(value, { holder: this, name });
    if (typeof value !== "bigint") return value;
    mark ??= crypto.getRandomValues(new Uint32Array(4)).join("-") + ":";
    return mark + value;
  });
  return mark ? text.replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1") : text;
}

/** Where a value is in an object or array. */
interface Place {
  holder: object;
  name: string;
}

/** Returns what JSON cannot hold about a value, and the remedy. */
function describeLoss(value: unknown): string | undefined {
  const isNumber = typeof value === "number" || isBuiltIn(value, Number, Number.prototype.valueOf);
  if (isNumber && !Number.isFinite(Number(value)))
    return `${Number(value)}, which JSON cannot hold; pass a finite number, a string or null`;
  if (isBuiltIn(value, Map, Map.prototype.keys))
    return "a Map, which JSON cannot hold; convert it with Object.fromEntries(map)";
  if (isBuiltIn(value, Set, Set.prototype.keys))
    return "a Set, which JSON cannot hold; convert it with [...set]";
  return undefined;
}

/** Returns a path such as `value.items[2]`. The holder of the root is not in `places`. */
function pathOf({ holder, name }: Place, places: Map<object, Place>): string {
  const outer = places.get(holder);
  if (!outer) return "value";
  const parent = pathOf(outer, places);
  if (Array.isArray(holder)) return `${parent}[${name}]`;
  return /^[a-z_$][\w$]*$/i.test(name) ? `${parent}.${name}` : `${parent}[${JSON.stringify(name)}]`;
}
