// Compares a record with the entries that follow it:
// docs/reference/format/transfer.md#the-amounts-of-an-earlier-call.

import { type Balance, hasCommitment } from "../balance.js";

/** What an applied record claims. The adds are in the record's order. */
export interface Claimed {
  time: bigint;
  principal: string;
  adds: { key: string; amount: bigint }[];
}

/** A proven entry after a record. A balance is undefined if the server has not provided it. */
export interface Following {
  key: string;
  contentType: string;
  time: bigint;
  principal: string;
  balance?: Balance;
  /** The balance of the key's preceding version. */
  previous?: Balance;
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
  let matches = 0;
  for (const [i, { key, balance, previous }] of bound.entries()) {
    if (key !== adds[i].key) return "contradicted";
    if (typeof balance !== "bigint" || typeof previous !== "bigint") continue;
    if (balance - previous !== adds[i].amount) return "contradicted";
    matches++;
  }
  return matches === adds.length ? "proven" : "unproven";
}
