// Distinguishes an expiry from the erasure of a person, by the `erased_through` of a status.
//
// A period is a block of generations, and no key has one of its last two. An expiry ends on the
// first of those if the person was never erased, and otherwise on the second.

const PERIOD_GENERATIONS = 2 ** 20;
const EXPIRED_ONLY = PERIOD_GENERATIONS - 2;

/** Reports whether a subject's latest erasure was an expiry, which leaves newer values readable. */
export function isExpiry(erasedThrough: number): boolean {
  return erasedThrough % PERIOD_GENERATIONS >= EXPIRED_ONLY;
}

/** Reports whether the person was ever erased. An expiry does not count. */
export function wasErased(erasedThrough: number): boolean {
  return erasedThrough > 0 && erasedThrough % PERIOD_GENERATIONS !== EXPIRED_ONLY;
}
