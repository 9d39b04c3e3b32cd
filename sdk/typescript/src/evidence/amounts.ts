// Finds the balances among the records, and the amounts by which they changed.

import { BALANCE_TYPE, balanceOf, hasCommitment } from "../balance.js";
import type { Claim } from "../verify/claim.js";
import type { Item } from "./fields.js";

/**
 * Adds the balances to records. Only the history of a key range proves which version precedes
 * another, and only if it has no start does it prove that none does.
 */
export function withAmounts(items: Item[], claim?: Claim): Item[] {
  const newest = new Map<string, bigint | undefined>();
  const initial = claim?.fromTime === undefined ? 0n : undefined;
  return items.map((item) => {
    const { key, op, contentType } = item.record;
    const parsed = op === "delete" ? 0n : item.value && balanceOf(item.value);
    const balance = typeof parsed === "bigint" ? parsed : undefined;
    const before = newest.has(key) ? newest.get(key) : initial;
    newest.set(key, balance);
    const isBalance = contentType === BALANCE_TYPE || hasCommitment(contentType);
    if (balance === undefined || !isBalance) return item;
    const isProven = claim?.history && before !== undefined;
    return { ...item, balance, amount: isProven ? balance - before : undefined };
  });
}
