// Finds the balances in the history of a key, and the amounts by which they changed.

import type { Unit } from "scribe-ledger";
import { formatAmount } from "../ui/amount.js";
import { decodeText } from "./formats.js";
import type { Row } from "./rows.js";

const BALANCE_TYPE = "application/json;kind=balance";

/** Reports whether a content type has a commitment, which only an add can write. */
function hasCommitment(contentType: string): boolean {
  return contentType.startsWith(`${BALANCE_TYPE};request=`);
}

/** Removes the commitment from the content type of a balance. It keeps the account's terms. */
export function withoutCommitment(contentType: string): string {
  return hasCommitment(contentType) ? contentType.replace(/;request=[^;]*/, "") : contentType;
}

export function isBalance({ contentType }: Pick<Row, "contentType">): boolean {
  return contentType === BALANCE_TYPE || hasCommitment(contentType);
}

/** Returns the content type for a put, which must not make its version look like an add. */
export function toDirectType(contentType: string): string {
  return isBalance({ contentType: contentType.trim() }) ? "application/json" : contentType;
}

/** Reports whether a version looks like an add, but lacks the commitment that no put can have. */
export function isUncommitted({ contentType }: Row): boolean {
  return contentType === BALANCE_TYPE;
}

/** Returns the balance that a version leaves for the next add. An absent key counts as 0. */
export function balanceAfter(row: Row | undefined): bigint | undefined {
  if (row?.op !== "put") return 0n;
  const text = (row.value && decodeText(row.value)) ?? "";
  return /^[ \t\r\n]*[+-]?\d+[ \t\r\n]*$/.test(text) ? BigInt(text) : undefined;
}

/**
 * Describes a version of a balance, in one or two parts. Only an add has an amount. `isComplete` indicates that
 * `preceding`, if any, is known to precede the version.
 */
export function describeChange(
  row: Row,
  preceding: Row | undefined,
  isComplete: boolean,
  unit: Unit,
) {
  const [balance, before] = [balanceAfter(row), balanceAfter(preceding)];
  if (row.op !== "put" || balance === undefined) return undefined;
  const after = `Balance ${formatAmount(balance, unit)}`;
  if (!isBalance(row) || !isComplete || before === undefined) return [after];
  const sign = balance < before ? "" : "+";
  return [`Amount ${sign}${formatAmount(balance - before, unit)}`, after];
}
