// Checks the reason of a decline against its account:
// docs/reference/format/transfer.md#what-a-client-proves.

import { type Balance, isInRange } from "../balance.js";
import type { AccountTerms } from "../terms.js";
import {
  type DeclineReason,
  HELD_SUFFIX,
  type RequestedAdd,
  type TransferRecord,
} from "./parse.js";

/** The version of an account before a record. */
export interface Account {
  /** Undefined if the account has no live version. */
  balance?: Balance;
  terms: AccountTerms;
}

/** Reports whether the version of the reason's key before a record explains that reason. */
export function isExplained(
  { adds, hold }: Pick<TransferRecord, "adds" | "hold">,
  reason: DeclineReason,
  account: Account,
): boolean {
  const { code, key } = reason;
  const own = adds.filter((add) => add.key === key);
  // The caller gets the whole reason, so it must have no field that is not proven.
  if (code !== "bound_violated" && (reason.bound ?? reason.source) !== undefined) return false;
  if (code === "key_not_found") {
    const isMissing = account.balance === undefined && reason.balance === undefined;
    return isMissing && own.some((add) => add.ifExists);
  }

  const isExempt = hold !== undefined && key.endsWith(HELD_SUFFIX);
  let balance = account.balance ?? 0n;
  for (const add of own) {
    if (typeof balance !== "bigint" || !isInRange(balance)) return false;
    const sum: bigint = balance + add.amount;
    if (balance === reason.balance && failsFor(reason, add, sum, account.terms, isExempt))
      return true;
    balance = sum;
  }
  return false;
}

/** Reports whether an add with the result `sum` fails for a reason. Held money is exempt from limits. */
function failsFor(
  { code, bound, source }: DeclineReason,
  { amount, min, max, force }: RequestedAdd,
  sum: bigint,
  terms: AccountTerms,
  isExempt: boolean,
): boolean {
  const isLimitedDebit = amount < 0n && !force && !isExempt;
  const isLimitedCredit = amount > 0n && !isExempt;
  if (code === "account_closed") return terms.state === "closed" && amount !== 0n && !isExempt;
  if (code === "account_frozen") return terms.state === "frozen" && isLimitedDebit;
  if (code === "integer_overflow") return !isInRange(sum);
  if (bound === undefined || !source) return false;
  if (source === "request") return (bound === min && sum < bound) || (bound === max && sum > bound);

  // A bound of the terms, even "none", replaces that of the rules. Only the audit proves the latter.
  const ownBound = source === "terms" ? bound : undefined;
  if (isLimitedDebit) return terms.min === ownBound && sum < bound;
  return isLimitedCredit && terms.max === ownBound && sum > bound;
}
