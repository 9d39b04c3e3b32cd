// The values that a filter compares, as docs/reference/queries.md defines them.

import { toByteString } from "../base/bytes.js";
import { type Json, JsonNumber } from "../base/json.js";
import { compare } from "../base/keyrange.js";
import { parseNanos } from "../base/time.js";

/** The exact number sign × 0.digits × 10^exponent. `digits` has no zeros at either end. */
interface Decimal {
  sign: number;
  digits: string;
  exponent: number;
}

/** A bigint is a time. Undefined is an array, an object or a failed conversion: it equals nothing. */
export type Value = null | boolean | string | Decimal | bigint | undefined;

export function valueOf(json: Json): Value {
  if (json instanceof JsonNumber) return toNumber(json.text);
  return typeof json === "object" && json !== null ? undefined : json;
}

export function toNumber(value: Value): Value {
  if (typeof value !== "string") return typeof value === "object" ? value : undefined;
  const match = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i.exec(value);
  if (!match) return undefined;
  const [, sign, whole, fraction = "", power = "0"] = match;
  if (Number(power) !== (Number(power) | 0)) return undefined;
  const digits = (whole + fraction).replace(/^0+/, "");
  if (!digits) return { sign: 0, digits, exponent: 0 };
  let end = digits.length;
  while (digits[end - 1] === "0") end--;
  const exponent = Number(power) + digits.length - fraction.length;
  return { sign: sign === "-" ? -1 : 1, digits: digits.slice(0, end), exponent };
}

export function toTime(value: Value): Value {
  if (value === null || typeof value === "bigint") return value;
  if (typeof value !== "string" || value.length > 64) return undefined;
  return parseNanos(
    value.length === 10 ? `${value}T00:00:00Z` : value.replace(" ", "T").replace(",", "."),
  );
}

/** Returns the order of two values, or NaN if they have none. Booleans are only equal or not. */
export function order(a: Value, b: Value): number {
  if (typeof a === "bigint" || typeof b === "bigint") [a, b] = [toTime(a), toTime(b)];
  if (typeof a === "bigint" && typeof b === "bigint") return compare(a, b);
  if (typeof a === "string" && typeof b === "string") return compare(toUtf8(a), toUtf8(b));
  if (a && b && typeof a === "object" && typeof b === "object") {
    return (
      compare(a.sign, b.sign) ||
      a.sign * (compare(a.exponent, b.exponent) || compare(a.digits, b.digits))
    );
  }
  return a === b && a !== undefined ? 0 : NaN;
}

function toUtf8(text: string): string {
  return toByteString(text.toWellFormed());
}
