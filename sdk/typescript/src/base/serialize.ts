// Converts between JSON and values that contain a bigint.

import { InvalidArgumentError } from "../errors.js";
import { toByteString } from "./bytes.js";
import { type Json, JsonNumber, isSameJson, parseJson } from "./json.js";
import { hasTag, isBuiltIn, isBytes, isDate } from "./runtime.js";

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

/**
 * Is like `JSON.parse`, but a number without a fraction or exponent becomes a bigint. So does one
 * such as `9007199254740993.0`, which a number would round. With `onlyRounded`, an integer that
 * fits a number stays one.
 */
export function parseExactly(text: string, onlyRounded = false): unknown {
  const convert = (value: Json): unknown => {
    if (value instanceof JsonNumber) {
      const isBigint = (!onlyRounded && !/[.e]/i.test(value.text)) || isRoundedInteger(value.text);
      return isBigint ? BigInt(value.text.split(".")[0]) : Number(value.text);
    }
    if (value instanceof Map)
      return Object.fromEntries([...value].map(([name, member]) => [name, convert(member)]));
    return Array.isArray(value) ? value.map(convert) : value;
  };
  return convert(parseJson(text, "last"));
}

/** Reports whether `JSON.parse` changes an integer in valid JSON. */
export function hasRoundedInteger(text: string): boolean {
  if (!/\d{16}/.test(text)) return false; // A number holds every shorter integer.
  let isInString = false;
  for (const [token] of text.matchAll(/\\.|"|\d[\d.eE+-]*/g)) {
    if (token === '"') isInString = !isInString;
    else if (!isInString && isRoundedInteger(token)) return true;
  }
  return false;
}

/** Reports whether a JSON number is an integer, perhaps followed by `.0`, that a number would round. */
function isRoundedInteger(text: string): boolean {
  const digits = /^-?(\d{16,})(\.0+)?$/.exec(text)?.[1];
  return digits !== undefined && !fitsNumber(digits);
}

/** Reports whether an integer is unchanged both as a number, and when that is written as JSON again. */
function fitsNumber(digits: string): boolean {
  const number = Number(digits);
  if (!Number.isFinite(number) || BigInt(number) !== BigInt(digits)) return false;
  return isSameJson(new JsonNumber(digits), new JsonNumber(String(number)));
}

/**
 * Is like `JSON.stringify`, but writes a bigint as a number. It throws an InvalidArgumentError for
 * a value whose content `JSON.stringify` would silently lose.
 */
export function stringifyExactly(root: unknown): string | undefined {
  const places = new Map<object, Place>();
  // Some supported browsers lack JSON.rawJSON, so a bigint is first a string with this mark.
  let mark: string | undefined;
  // The replacer gets each value after its `toJSON` method, if it has one.
  const text = JSON.stringify(root, function (this: object, name, value: unknown) {
    const isInvalidDate = value === null && isInvalidDateAt(this, name);
    const loss = isInvalidDate ? INVALID_DATE : describeLoss(value, name);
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

const INVALID_DATE = "an invalid Date, which JSON cannot hold; pass a valid one or null";

/** Reports whether a member is an invalid Date, whose `toJSON` method hides that. */
function isInvalidDateAt(holder: object, name: string): boolean {
  const member = (holder as Record<string, unknown>)[name];
  return isDate(member) && Number.isNaN(member.getTime());
}

/** Returns what JSON cannot hold about the value of the member `name`, and the remedy. */
function describeLoss(value: unknown, name: string): string | undefined {
  // The result of a `toJSON` method can be a copy that includes the method.
  if (typeof value === "function" && name !== "toJSON")
    return "a function, which JSON cannot hold; call it, or leave it out";
  if (typeof value === "symbol") return "a symbol, which JSON cannot hold; pass a string";
  const isNumber = typeof value === "number" || isBuiltIn(value, Number, Number.prototype.valueOf);
  if (isNumber && !Number.isFinite(Number(value)))
    return `${Number(value)}, which JSON cannot hold; pass a finite number, a string or null`;
  if (isNumber || typeof value !== "object" || value === null) return undefined;
  if (isBuiltIn(value, Map, Map.prototype.keys))
    return "a Map, which JSON cannot hold; convert it with Object.fromEntries(map)";
  if (isBuiltIn(value, Set, Set.prototype.keys))
    return "a Set, which JSON cannot hold; convert it with [...set]";
  if (value instanceof Error || hasTag(value, "Error"))
    return "an Error, whose message JSON would lose; pass its fields, such as error.message";
  if (hasTag(value, "Promise") || value instanceof Promise)
    return "a Promise, which JSON cannot hold; await it";
  if (hasOnlyHiddenState(value))
    return `of the class ${classOf(value)}, which JSON would store as {}; convert it to an object or a string`;
  return undefined;
}

/** The classes whose objects JSON can hold although they have no members. */
const PLAIN_TAGS = ["Array", "String", "Boolean"];

/**
 * Reports whether an object has no members for JSON, but is likely to have content elsewhere. That
 * holds for built-in objects such as Headers, and for a class whose getters read private fields.
 */
function hasOnlyHiddenState(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (isRootPrototype(prototype) || Object.keys(value).length > 0) return false;

  const isEmptyTypedArray = ArrayBuffer.isView(value) && !hasTag(value, "DataView");
  if (isEmptyTypedArray || PLAIN_TAGS.some((tag) => hasTag(value, tag))) return false;
  return !hasTag(value, "Object") || hasGetter(prototype);
}

/** Reports whether a prototype is that of a plain object, in any realm. */
function isRootPrototype(prototype: object | null): boolean {
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function hasGetter(prototype: object | null): boolean {
  if (isRootPrototype(prototype)) return false;
  const members = Object.values(Object.getOwnPropertyDescriptors(prototype));
  return (
    members.some((member) => "get" in member) ||
    hasGetter(Object.getPrototypeOf(prototype) as object)
  );
}

function classOf(value: object): string {
  const name = (value as { constructor?: { name?: string } }).constructor?.name ?? "";
  return name || Object.prototype.toString.call(value).slice("[object ".length, -1);
}

/** Returns a path such as `value.items[2]`. The holder of the root is not in `places`. */
function pathOf({ holder, name }: Place, places: Map<object, Place>): string {
  const outer = places.get(holder);
  if (!outer) return "value";
  const parent = pathOf(outer, places);
  if (Array.isArray(holder)) return `${parent}[${name}]`;
  return /^[a-z_$][\w$]*$/i.test(name) ? `${parent}.${name}` : `${parent}[${JSON.stringify(name)}]`;
}
