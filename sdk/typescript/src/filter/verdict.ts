// The result of a test is uncertain if it rests on a time that a date comparison could not read.
// Verdicts are ordered so that "and" is their minimum and "or" is their maximum.

import { readTime } from "./time.js";
import { type Value, order } from "./value.js";

export type Verdict = number;

export const MISMATCH = 0;
const UNCERTAIN_MISMATCH = 1;
export const MATCH = 3; // The verdict 2 is the negation of UNCERTAIN_MISMATCH.

export function isMatch(verdict: Verdict): boolean {
  return verdict > UNCERTAIN_MISMATCH;
}

export function isUncertain(verdict: Verdict): boolean {
  return verdict > MISMATCH && verdict < MATCH;
}

export function testAll<T>(items: T[], test: (item: T) => Verdict): Verdict {
  return MATCH - testAny(items, (item) => MATCH - test(item));
}

export function testAny<T>(items: T[], test: (item: T) => Verdict): Verdict {
  let verdict = MISMATCH;
  for (let i = 0; i < items.length && verdict !== MATCH; i++)
    verdict = Math.max(verdict, test(items[i]));
  return verdict;
}

/** Compares two values. `holds` gets their order, and by default requires that they are equal. */
export function relate(
  a: Value,
  b: Value,
  areTimes: boolean,
  holds = (sign: number): boolean => sign === 0,
): Verdict {
  if (areTimes) {
    [a, b] = [readTime(a), readTime(b)];
    const arePresent = a !== null && b !== null;
    if (arePresent && (a === undefined || b === undefined)) return UNCERTAIN_MISMATCH;
  }
  return holds(order(a, b)) ? MATCH : MISMATCH;
}
