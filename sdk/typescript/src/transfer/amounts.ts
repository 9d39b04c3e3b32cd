// Compares a record with the entries that follow it:
// docs/reference/format/transfer.md#the-amounts-of-an-earlier-call.

import { type Addition, type Balance, applyAddition, hasCommitment } from "../balance.js";

type Bounds = Pick<Addition, "min" | "max">;

/** What an applied record claims. The adds are in the record's order. */
export interface Claimed {
  time: bigint;
  principal: string;
  /** `stated` has the bounds that this call gives the add, which can differ from the record's. */
  adds: (Addition & { key: string; ifExists: boolean; stated?: Bounds })[];
}

/** A proven entry after a record. A balance is undefined if the server has not provided it. */
export interface Following {
  key: string;
  contentType: string;
  time: bigint;
  principal: string;
  balance?: Balance;
  /** The balance of the key's preceding version, or null if it has no live one. */
  previous?: Balance | null;
}

export type Finding = "proven" | "unproven" | "contradicted";

/** Returns the entries that are bound to a record. An entry is undefined if it cannot be read. */
export function selectBound<F extends Following>(record: Claimed, entries: (F | undefined)[]): F[] {
  const bound: F[] = [];
  for (const entry of entries) {
    const isSameWrite = entry?.time === record.time && entry.principal === record.principal;
    if (!isSameWrite || !hasCommitment(entry.contentType)) break;
    bound.push(entry);
  }
  return bound;
}

/** Compares a record's adds with the entries that are bound to it. */
export function evaluateAmounts({ adds }: Claimed, bound: Following[]): Finding {
  const findings = bound.map((entry, i) => evaluateAdd(adds[i], entry));
  if (findings.includes("contradicted")) return "contradicted";
  return findings.length === adds.length && !findings.includes("unproven") ? "proven" : "unproven";
}

function evaluateAdd(add: Claimed["adds"][number], { key, balance, previous }: Following): Finding {
  if (key !== add.key) return "contradicted";
  if (balance === undefined) return "unproven";
  // The bounds need no preceding version, so a server cannot hide a breach by withholding that.
  const isAllowed =
    typeof balance === "bigint" && applyAddition(balance - add.amount, add) === balance;
  if (!isAllowed) return "contradicted";
  if (previous === undefined) return "unproven";
  if (previous === null && add.ifExists) return "contradicted";
  if (applyAddition(previous ?? 0n, add) !== balance) return "contradicted";
  // The earlier call may have had other bounds, but a proxy may also have removed this call's.
  const { min = balance, max = balance } = add.stated ?? {};
  return min <= balance && balance <= max ? "proven" : "unproven";
}
