// An account's terms, which end the content type of its balance:
// docs/reference/format/accounts.md#terms.

import { BALANCE_TYPE, isInRange, stripCommitment } from "./balance.js";
import { serializable } from "./base/serialize.js";
import type { Entry } from "./entry.js";

const BOUND = String.raw`(none|0|-?[1-9]\d{0,38})`;
const TERMS = /* @__PURE__ */ new RegExp(
  `^(?:;min=${BOUND})?(?:;max=${BOUND})?(?:;state=(frozen|closed))?$`,
);

/** An account's own bounds and its state. */
export interface AccountTerms {
  /** Replaces the book's minimum, which applies if this is undefined. "none" lifts it. */
  min?: bigint | "none";
  /** Is like `min` for the maximum. */
  max?: bigint | "none";
  /** A frozen account declines debits, and a closed one also credits. */
  state: "open" | "frozen" | "closed";
}

/** Replaces the terms that it names. The bound "rules" returns to the book's. */
export interface TermsChange {
  min?: bigint | "none" | "rules";
  max?: bigint | "none" | "rules";
  state?: AccountTerms["state"];
  /** Lets `state` change a closed account. */
  reopen?: boolean;
}

/** Returns the terms of the account whose balance was read. Any other value is open, without bounds. */
export function parseAccountTerms(entry: Pick<Entry, "contentType" | "subjectId">): AccountTerms {
  return serializable(termsOf(entry.subjectId ? "" : entry.contentType));
}

/** Returns the terms in a stored content type. */
export function termsOf(contentType: string): AccountTerms {
  const type = stripCommitment(contentType);
  const match = type.startsWith(BALANCE_TYPE) && TERMS.exec(type.slice(BALANCE_TYPE.length));
  if (!match) return { state: "open" };
  const texts: (string | undefined)[] = match.slice(1);
  const [min, max] = texts.slice(0, 2).map((text) => (text === "none" ? text : toNumber(text)));
  const isValid = [min, max].every((bound) => typeof bound !== "bigint" || isInRange(bound));
  if (!isValid) return { state: "open" };
  return toTerms(min, max, (texts[2] ?? "open") as AccountTerms["state"]);
}

/** Returns the terms after a change, or undefined if it would reopen the account without `reopen`. */
export function applyTermsChange(
  terms: AccountTerms,
  change: TermsChange,
): AccountTerms | undefined {
  const { min = terms.min, max = terms.max, state = terms.state } = change;
  const wouldReopen = terms.state === "closed" && state !== "closed";
  if (wouldReopen && !change.reopen) return undefined;
  return toTerms(min, max, state);
}

/** Reports whether two accounts have the same bounds and state. */
export function isSameTerms(a: AccountTerms, b: AccountTerms | undefined): boolean {
  return a.state === b?.state && a.min === b.min && a.max === b.max;
}

function toTerms(
  min: TermsChange["min"],
  max: TermsChange["max"],
  state: AccountTerms["state"],
): AccountTerms {
  return {
    ...(min !== undefined && min !== "rules" && { min }),
    ...(max !== undefined && max !== "rules" && { max }),
    state,
  };
}

function toNumber(text: string | undefined): bigint | undefined {
  return text === undefined ? undefined : BigInt(text);
}
