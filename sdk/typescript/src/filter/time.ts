// The times that a filter reads, which sdk/testdata/times.json checks. An index reads fewer.

import { parseNanos } from "../base/time.js";
import { type Value, toTime } from "./value.js";

const TIME =
  /^(\d{4}-\d\d-\d\d|\d{8})(?:[Tt ](\d\d?:|\d\d)(\d\d)(?::?(\d\d)(?:[.,](\d+))?)? ?(?:[Zz]|UTC|GMT|([+-])([01]\d|2[0-4])(?::?([0-5]\d|60)(?::?([0-5]\d))?)?(?: (?:[A-Z]{3,5}|[+-]\d\d|[+-]\d{4})(?: m=[+-][\d.]{1,24})?)?)(?:\[[\w!/+:=.-]{1,64}\]){0,2})?$/;

/** Is like `toTime`, but also reads the forms of ISO 8601 that are not RFC 3339. */
export function readTime(value: Value): Value {
  const time = toTime(value);
  const match = time === undefined && typeof value === "string" && TIME.exec(value);
  if (!match) return time;
  const [, date, hour = "00", minute = "00", second = "00", fraction = "0", sign, ...offset] =
    match;
  const day = date.replace(/^(\d{4})(\d\d)/, "$1-$2-");
  const clock = `${hour.replace(":", "").padStart(2, "0")}:${minute}:${second}.${fraction}`;
  const local = parseNanos(`${day}T${clock}Z`);
  if (local === undefined) return undefined;
  const seconds = offset.reduce((sum, part = "0") => sum * 60 + Number(part), 0);
  return local + BigInt(sign === "-" ? seconds : -seconds) * 1_000_000_000n;
}
