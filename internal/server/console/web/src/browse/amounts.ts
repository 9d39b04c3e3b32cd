// Finds the balances in the history of a key, and the amounts by which they changed.

import { decodeText } from "./formats.js";
import type { Row } from "./rows.js";

const BALANCE_TYPE = "application/json;kind=balance";

/** Removes the commitment from the content type of a balance. Only an add can write one. */
export function withoutCommitment(contentType: string): string {
  return contentType.startsWith(`${BALANCE_TYPE};request=`) ? BALANCE_TYPE : contentType;
}

export function isBalance({ contentType }: Row): boolean {
  return withoutCommitment(contentType) === BALANCE_TYPE;
}

/** Returns the balance that a version leaves for the next add. An absent key counts as 0. */
function balanceAfter(row: Row | undefined): bigint | undefined {
  if (row?.op !== "put") return 0n;
  const text = (row.value && decodeText(row.value)) ?? "";
  return /^[ \t\r\n]*[+-]?\d+[ \t\r\n]*$/.test(text) ? BigInt(text) : undefined;
}

/** Describes a balance. `isComplete` indicates that `preceding`, if any, is known to precede it. */
export function describeChange(row: Row, preceding: Row | undefined, isComplete: boolean) {
  const [balance, before] = [balanceAfter(row), balanceAfter(preceding)];
  if (!isBalance(row) || balance === undefined) return undefined;
  if (!isComplete || before === undefined) return `Balance ${balance}`;
  return `Amount ${balance < before ? "" : "+"}${balance - before} · Balance ${balance}`;
}
