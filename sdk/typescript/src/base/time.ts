import { checkArgument } from "../errors.js";
import { isDate } from "./runtime.js";

/** A Date, or RFC 3339 text, which can be more precise. */
export type Time = Date | string;

const RFC_3339 = /^(\d{4}-\d\d-\d\d)T(\d\d:\d\d:\d\d)(?:\.(\d+))?(Z|[+-]\d\d:\d\d)$/i;

// The entries of a batch or bulk write share their time, and parsing it would dominate their cost.
let last: { text: string; nanos?: bigint } = { text: "" };

/** Parses RFC 3339 text to nanoseconds since the epoch, or returns undefined. */
export function parseNanos(text: string): bigint | undefined {
  if (last.text !== text) last = { text, nanos: parseRfc3339(text) };
  return last.nanos;
}

function parseRfc3339(text: string): bigint | undefined {
  const match = RFC_3339.exec(text);
  if (!match) return undefined;
  const [, date, clock, fraction = "", zone] = match;
  const millis = Date.parse(`${date}T${clock}${zone.toUpperCase()}`);
  // Date.parse accepts 24:00 and February 30.
  const day = new Date(`${date}T${clock}Z`).getUTCDate();
  if (Number.isNaN(millis) || day !== Number(date.slice(8))) return undefined;
  return BigInt(millis) * 1_000_000n + BigInt(fraction.slice(0, 9).padEnd(9, "0"));
}

/** Converts the ends of a period. A reversed one would suggest that nothing has happened. */
export function toPeriod(options: { fromTime?: Time; toTime?: Time }): (bigint | undefined)[] {
  const [from, to] = [options.fromTime, options.toTime].map((time) =>
    time === undefined ? time : toNanos(time),
  );
  checkArgument(
    from === undefined || to === undefined || from <= to,
    "the period ends before it starts; swap fromTime and toTime",
  );
  return [from, to];
}

/** Converts an argument to nanoseconds since the epoch. */
export function toNanos(time: Time): bigint {
  const nanos = parseNanos(isDate(time) ? time.toJSON() : time);
  checkArgument(nanos !== undefined, "a time must be a Date or text like 2026-03-01T10:00:00Z");
  return nanos;
}

// The entries of a page often share their second, and formatting a Date is slow.
let lastSecond: { nanos?: bigint; text: string } = { text: "" };

/** Formats nanoseconds since the epoch in UTC, by default with microseconds as the API does. */
export function formatNanos(nanos: bigint, digits = 6): string {
  const fraction = ((nanos % 1_000_000_000n) + 1_000_000_000n) % 1_000_000_000n;
  const whole = nanos - fraction;
  if (lastSecond.nanos !== whole) {
    const text = new Date(Number(whole / 1_000_000n)).toISOString().slice(0, -4);
    lastSecond = { nanos: whole, text };
  }
  return `${lastSecond.text}${fraction.toString().padStart(9, "0").slice(0, digits)}Z`;
}

export function nowNanos(): bigint {
  return BigInt(Date.now()) * 1_000_000n;
}
