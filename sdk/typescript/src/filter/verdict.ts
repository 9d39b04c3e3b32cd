// The result of a test is uncertain if it rests on a time or a path that the filter could not read.
// Verdicts are ordered so that "and" is their minimum and "or" is their maximum.

import { readTime } from "./time.js";
import { type Value, order } from "./value.js";

export type Verdict = number;

export type Cause = "time" | "path";

export const MISMATCH = 0;
const PATH_MISMATCH = 1;
const TIME_MISMATCH = 2;
const TIME_MATCH = 3; // Only under a negation.
const PATH_MATCH = 4; // Only under a negation, or in a comparison with null.
export const MATCH = 5;

export function isMatch(verdict: Verdict): boolean {
  return verdict >= TIME_MATCH;
}

/** Returns the reason why a verdict is uncertain, if it is. */
export function causeOf(verdict: Verdict): Cause | undefined {
  if (verdict === MISMATCH || verdict === MATCH) return undefined;
  return verdict === TIME_MISMATCH || verdict === TIME_MATCH ? "time" : "path";
}

/** Returns an uncertain verdict that selects the same values. */
export function withUnreadablePath(verdict: Verdict): Verdict {
  return Math.min(Math.max(verdict, PATH_MISMATCH), PATH_MATCH);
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
    if (arePresent && (a === undefined || b === undefined)) return TIME_MISMATCH;
  }
  return holds(order(a, b)) ? MATCH : MISMATCH;
}
