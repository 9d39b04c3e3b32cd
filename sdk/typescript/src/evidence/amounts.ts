// Finds the balances among the records, and the amounts by which they changed.

import { BALANCE_TYPE, balanceOf } from "../balance.js";
import type { ByteString } from "../base/bytes.js";
import type { Claim } from "../verify/claim.js";
import type { Item } from "./fields.js";

/** Removes the commitment from the content type of a balance, and the terms that follow it. */
export function withoutCommitment(contentType: ByteString): ByteString {
  return contentType.startsWith(`${BALANCE_TYPE};request=`) ? BALANCE_TYPE : contentType;
}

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
    if (balance === undefined || withoutCommitment(contentType) !== BALANCE_TYPE) return item;
    const isProven = claim?.history && before !== undefined;
    return { ...item, balance, amount: isProven ? balance - before : undefined };
  });
}
