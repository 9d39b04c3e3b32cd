// The claim of an evidence file: the keys and the period for which its records are complete.

import { type ByteString, EMPTY, fromByteString, toExactText } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { type KeyRange, isEmpty, rangeOf } from "../base/keyrange.js";
import { formatNanos } from "../base/time.js";
import { check } from "../errors.js";

/** The resolution of the ledger's times, in nanoseconds. */
export const MICROSECOND = 1000n;

/** Times are nanoseconds since the epoch. A verified claim has either `toTime` or `asOfTime`. */
export interface Claim {
  prefix: ByteString;
  start: ByteString;
  end: ByteString;
  history: boolean;
  values: boolean;
  fromTime?: bigint;
  toTime?: bigint;
  asOfTime?: bigint;
}

export function parseClaim(fields: Fields): Claim {
  const times = ["from_time", "to_time", "as_of_time"];
  fields.only(...withBase64("prefix", "start", "end"), "history", "values", ...times);
  const [prefix, start, end] = ["prefix", "start", "end"].map((n) => optionalBytes(fields, n));
  const [fromTime, toTime, asOfTime] = times.map((name) =>
    fields.has(name) ? exactTime(fields, name) : undefined,
  );
  const [history, values] = [fields.boolean("history"), fields.boolean("values")];
  const claim = { prefix, start, end, history, values, fromTime, toTime, asOfTime };
  check((toTime === undefined) !== (asOfTime === undefined), "the period needs exactly one end");
  check(fromTime === undefined || fromTime < (toTime ?? fromTime), "the period is invalid");
  check(!isEmpty(keysOf(claim)), "the claim's key range is empty");
  return claim;
}

export function keysOf({ prefix, start, end }: Claim): KeyRange {
  const bounds = [prefix, start, end].map(fromByteString);
  return rangeOf({ prefix: bounds[0], start: bounds[1], end: bounds[2] });
}

/** Returns the first time after the claim's period, or undefined if the period has no end. */
export function endOf({ toTime, asOfTime }: Claim): bigint | undefined {
  return asOfTime === undefined ? toTime : asOfTime + MICROSECOND;
}

/** Returns the lines that a claim contributes to the id. */
export function linesOf(claim: Claim): (string | number)[] {
  return [
    ...[claim.prefix, claim.start, claim.end].map((key) => btoa(key)),
    ...[claim.history, claim.values].map(Number),
    ...[claim.fromTime, claim.toTime, claim.asOfTime].map((time) =>
      time === undefined ? "" : formatNanos(time),
    ),
  ];
}

// Each value of an evidence file has one spelling, so that all readers of the file see the same.

export function withBase64(...names: string[]): string[] {
  return names.flatMap((name) => [name, name + "_b64"]);
}

/** Returns a field that has its `_b64` form only if it is not UTF-8. */
export function exactBytes(fields: Fields, name: string): ByteString {
  const bytes = fields.key(name);
  const isExact = fields.has(name) || toExactText(fromByteString(bytes)) === undefined;
  check(isExact, `${name}_b64 holds text`);
  return bytes;
}

/** Is like `exactBytes` for a field that is omitted if it is empty. */
export function optionalBytes(fields: Fields, name: string): ByteString {
  if (!fields.hasBytes(name)) return EMPTY;
  const bytes = exactBytes(fields, name);
  check(bytes, `${name} is empty`);
  return bytes;
}

export function exactTime(fields: Fields, name: string): bigint {
  const isExact = /^(?!0000)[\d-]{10}T[\d:]{8}\.\d{6}Z$/.test(fields.string(name));
  check(isExact, `${name} is not a time in UTC with six fractional digits`);
  return fields.time(name);
}
