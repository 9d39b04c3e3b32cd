// A closing and an expiry both walk a tenant's entries, and report the result in several parts.

import type { Fields } from "./base/fields.js";
import { countOf, isSet, stringsOf } from "./base/omitted.js";
import { type Remains, parseRemains } from "./remains.js";

/** What a closing or an expiry has left readable. */
export interface Sweep {
  /** Whether the whole tenant is on legal hold. */
  tenantHold: boolean;
  /** The ids of the subjects that a legal hold keeps readable. */
  held: string[];
  /** The ids of subjects with readable values that are not the tenant's. */
  otherSubjects: string[];
  /** The number of examined puts without a subject, which remain readable. */
  unencrypted: number;
  /** What stays readable besides values. */
  remains?: Remains;
}

export function mergeSweep(parts: Fields[]): Sweep {
  return {
    tenantHold: parts.some((part) => isSet(part, "tenant_hold")),
    held: unionOf(parts, "held"),
    otherSubjects: unionOf(parts, "other_subjects"),
    unencrypted: sumOf(parts, "unencrypted"),
    remains: parts.map(parseRemains).findLast(Boolean),
  };
}

export function sumOf(parts: Fields[], name: string): number {
  return parts.reduce((sum, part) => sum + countOf(part, name), 0);
}

function unionOf(parts: Fields[], name: string): string[] {
  return [...new Set(parts.flatMap((part) => stringsOf(part, name)))].sort();
}
