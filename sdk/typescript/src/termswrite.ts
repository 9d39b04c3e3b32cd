// Changes an account's terms: docs/reference/format/accounts.md#change-the-terms.

import { type Amount, hasCommitment, parseBalance, toInteger } from "./balance.js";
import { type ByteString, toBytes } from "./base/bytes.js";
import type { Fields } from "./base/fields.js";
import { serializable, toJsonFields } from "./base/serialize.js";
import { ProtocolError, check, checkArgument } from "./errors.js";
import type { Context, Request, Transport } from "./http/transport.js";
import { keyPath } from "./http/url.js";
import { JSON_TYPE, type Operation, newOperation } from "./operation.js";
import { type WriteOptions, checkOptions } from "./options.js";
import type { CheckedWrite, Preceding } from "./proven/writes.js";
import {
  type AccountTerms,
  type TermsChange,
  applyTermsChange,
  isSameTerms,
  termsOf,
} from "./terms.js";
import type { LedgerRecord } from "./verify/record.js";
import {
  type Claim,
  type Receipt,
  type Send,
  type WriteKey,
  prepare,
  toReceipt,
} from "./writes.js";

const BOUNDS = ["min", "max"] as const;
const STATES = ["open", "frozen", "closed"] as const;

export type TermsOptions = Pick<WriteOptions, "idempotencyKey" | "signal">;

/** An omitted bound stays as it is. "none" lifts the book's bound, and "rules" returns to it. */
export interface LimitOptions extends TermsOptions {
  min?: Amount | "none" | "rules";
  max?: Amount | "none" | "rules";
}

/** The entry that has changed an account's terms. */
export interface TermsReceipt extends Omit<Receipt, "proof"> {
  balance: bigint;
  /** All terms of the account after the change. */
  terms: AccountTerms;
}

/** Validates the options of a call. It returns `state`, or else the change of bounds that they name. */
export function parseTermsChange(options: LimitOptions, state?: TermsChange): TermsChange {
  checkOptions(options, ["idempotencyKey", "signal", ...(state ? [] : BOUNDS)]);
  if (state) return state;
  const [min, max] = BOUNDS.map((name) => {
    const bound = options[name];
    if (bound === "none" || bound === "rules") return bound;
    // An unset variable must not leave an account without its new limit.
    return name in options ? toInteger(name, bound) : undefined;
  });
  checkArgument((min ?? max) !== undefined, "set min, max or both");
  const isEmpty = typeof min === "bigint" && typeof max === "bigint" && min > max;
  checkArgument(!isEmpty, "min must not exceed max");
  return { min, max };
}

/** One change of terms. The ledger appends it as an add of 0, and a verifying client proves that. */
export class TermsWrite implements CheckedWrite {
  readonly ops: Operation[];
  readonly prove = true;
  readonly send: Send;
  /** The terms that the latest response claims. */
  private claimed: AccountTerms = { state: "open" };

  constructor(
    transport: Transport,
    private readonly account: ByteString,
    private readonly change: TermsChange,
    readonly key: WriteKey,
    context: Context,
  ) {
    const add = newOperation("add", account, "", { ifExists: change.state !== undefined });
    this.ops = [{ ...add, addition: { amount: 0n } }];
    const request: Request = {
      method: "PATCH",
      path: keyPath("/v1/terms/", account),
      headers: { "content-type": JSON_TYPE },
      body: toBytes(JSON.stringify(toJsonFields(change))),
      write: key,
    };
    this.send = prepare(transport, request, context, (fields) => {
      this.claimed = parseTerms(fields.object("terms"));
      const balances = [parseBalance(fields.string("balance"))];
      return { seq: fields.uint("seq"), time: fields.time("time"), balances };
    });
  }

  /** The commitment does not cover the change, so only the terms show that it was not altered. */
  readonly checkProven = ([{ contentType }]: LedgerRecord[], preceding: Preceding): void => {
    check(hasCommitment(contentType), "the change of terms does not commit to the request");
    const previous = preceding.get(this.account);
    const before = termsOf(previous?.op === "put" ? previous.contentType : "");
    const after = termsOf(contentType);
    const isRequested = isSameTerms(after, applyTermsChange(before, this.change));
    check(isRequested, "the account's terms are not the preceding ones with the requested change");
    check(isSameTerms(after, this.claimed), "the response has other terms than its entry");
  };

  toReceipt(claim: Claim): TermsReceipt {
    const [balance] = claim.balances ?? [];
    return serializable({ ...toReceipt(claim), balance, terms: this.claimed });
  }
}

function parseTerms(fields: Fields): AccountTerms {
  const state = STATES.find((known) => known === fields.string("state"));
  if (!state) throw new ProtocolError("the response has an unknown state of an account");
  const terms: AccountTerms = { state };
  for (const name of BOUNDS.filter((name) => fields.has(name))) {
    const text = fields.string(name);
    terms[name] = text === "none" ? text : parseBalance(text);
  }
  return terms;
}
