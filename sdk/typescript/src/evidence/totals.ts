// Adds up JSON fields in exact decimal arithmetic.

import { type Item, WHOLE_VALUE, erasureOf, fieldOf, numberIn, parseValue } from "./fields.js";

/** Bounds the digits and the exponent of a number, because 1e999999999 would never be added. */
const MAX_DIGITS = 400;

/** Returns the sum at a path, the number of its terms, and how many records each cause has omitted. */
export function addUp(items: Item[], path: string) {
  // The sum is units / 10^scale.
  let [units, scale, added] = [0n, 0, 0];
  const omitted = new Map<string, number>();
  for (const item of items) {
    const term = termOf(item, path);
    if (typeof term === "string") {
      omitted.set(term, (omitted.get(term) ?? 0) + 1);
      continue;
    }
    const finer = Math.max(scale, term.scale);
    units = units * 10n ** BigInt(finer - scale) + term.units * 10n ** BigInt(finer - term.scale);
    [scale, added] = [finer, added + 1];
  }
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, "0");
  const whole = digits.slice(0, digits.length - scale);
  const sum = (units < 0n ? "-" : "") + whole + (scale > 0 ? "." + digits.slice(-scale) : "");
  return { sum, added, omitted };
}

/** Returns the number that a record adds, or the reason why it adds none. */
function termOf(item: Item, path: string): { units: bigint; scale: number } | string {
  if (item.record.op === "delete") return "deleted";
  const erasure = erasureOf(item);
  if (erasure) return erasure;
  if (!item.value) return "whose value is not in this file";
  const isWhole = path === WHOLE_VALUE;
  if (!isWhole && item.json === undefined) return "without readable JSON fields";
  const field = isWhole ? parseValue(item) : fieldOf(item, path);
  if (!isWhole && field === undefined) return "without this field";
  const text = numberIn(field);
  if (text === undefined) return "where it is not a number";
  const [mantissa, exponent = "0"] = text.split(/e/i);
  const [whole, fraction = ""] = mantissa.split(".");
  if (Math.max(mantissa.length, Math.abs(+exponent)) > MAX_DIGITS) return "with too many digits";
  return { units: BigInt(whole + fraction), scale: fraction.length - +exponent };
}
