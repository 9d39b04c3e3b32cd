// How restores relate the origins of one ledger.

import { toByteString } from "../base/bytes.js";

/** The bytes of an origin that are kept when a restore appends `/<8 digits>` to it. */
const ORIGIN_STEM_BYTES = 246;
const RESTORE_SUFFIXES = /(\/[0-9a-f]{8}){1,28}$/;

export function descends(first: string, origin: string): boolean {
  const stem = toByteString(first).slice(0, ORIGIN_STEM_BYTES);
  return origin === first || toByteString(origin).startsWith(stem + "/");
}

/** Reports whether an origin has the form that a restore or a failover gives it. */
export function isSuccessor(origin: string): boolean {
  return /[^]\/[0-9a-f]{8}$/.test(origin);
}

/** Reports whether `origin` is not among the trusted ones, but belongs to the ledger of one. */
export function isAcrossRestore(origin: string, trusted: readonly string[]): boolean {
  const leadsTo = (from: string, to: string) => descends(from.replace(RESTORE_SUFFIXES, ""), to);
  const isRelated = (other: string) => leadsTo(origin, other) || leadsTo(other, origin);
  return !trusted.includes(origin) && trusted.some(isRelated);
}
