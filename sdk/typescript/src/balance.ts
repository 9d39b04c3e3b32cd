// The arithmetic of an atomic add.

import { type ByteString, type Data, fromBase64, toByteString, toHex } from "./base/bytes.js";
import { sha256 } from "./base/sha256.js";
import { type AddRejectionCode, ProtocolError, checkArgument } from "./errors.js";

/** A signed 128-bit integer. A number must be a safe integer. */
export type Amount = bigint | number;

/** The inclusive bounds of the balance after an add. */
export interface BalanceBounds {
  min?: Amount;
  max?: Amount;
}

/** The validated arguments of an add. */
export interface Addition {
  amount: bigint;
  min?: bigint;
  max?: bigint;
}

/** A balance, or the reason why there is none. */
export type Balance = bigint | AddRejectionCode;

export const BALANCE_TYPE = "application/json;kind=balance" as ByteString;
export const MAX_BALANCE_BYTES = 64;
const COMMITTED_TYPE = /^application\/json;kind=balance;request=([\w-]{43})(?:;|$)/;

export function toAddition(amount: Amount, bounds: BalanceBounds): Addition {
  // An unset variable must not remove a bound.
  const [min, max] = (["min", "max"] as const).map((name) =>
    name in bounds ? toInteger(name, bounds[name]) : undefined,
  );
  checkArgument(min === undefined || max === undefined || min <= max, "min must not exceed max");
  return { amount: toInteger("amount", amount), min, max };
}

/** Returns the balance that a stored value represents. */
export function balanceOf(value: Data): Balance {
  const text = value.length <= MAX_BALANCE_BYTES ? toByteString(value) : "";
  if (!/^[ \t\r\n]*[+-]?\d+[ \t\r\n]*$/.test(text)) return "not_an_integer";
  return isInRange(BigInt(text)) ? BigInt(text) : "integer_overflow";
}

/** Parses a balance in a response. */
export function parseBalance(text: string): bigint {
  const balance = balanceOf(text);
  if (typeof balance !== "bigint") throw new ProtocolError("a balance is not a 128-bit integer");
  return balance;
}

export function applyAddition(before: Balance, { amount, min, max }: Addition): Balance {
  if (typeof before !== "bigint") return before;
  const sum = before + amount;
  if (!isInRange(sum)) return "integer_overflow";
  return sum < (min ?? sum) || sum > (max ?? sum) ? "bound_violated" : sum;
}

/** Returns what the record of an add commits to, if it is entry `index` of a batch of `count`. */
export function encodeRequest(
  { amount, min, max }: Addition,
  index: number,
  count: number,
  idempotencyKey: ByteString,
): ByteString {
  return [index, count, amount, min ?? "", max ?? "", idempotencyKey].join("\n") as ByteString;
}

/** Reports whether a content type commits to a result of `encodeRequest`. */
export function isCommitmentTo(request: ByteString, contentType: string): boolean {
  const text = COMMITTED_TYPE.exec(contentType)?.[1];
  const bytes = text && fromBase64(text.replaceAll("-", "+").replaceAll("_", "/") + "=");
  if (!bytes) return false;
  const hash = sha256(`scribe add v1\n${bytes.slice(0, 16)}${request}` as ByteString);
  return hash.startsWith(toHex(bytes.slice(16)));
}

/** Removes a balance's commitment, which only an add can store. It keeps the account's terms. */
export function stripCommitment(contentType: string): string {
  return hasCommitment(contentType) ? contentType.replace(/;request=[^;]*/, "") : contentType;
}

/** Reports whether a content type is that of a balance which commits to any request. */
export function hasCommitment(contentType: string): boolean {
  return contentType.startsWith(`${BALANCE_TYPE};request=`);
}

export function toInteger(name: string, n: Amount | undefined): bigint {
  checkArgument(
    n !== undefined && (typeof n === "bigint" ? isInRange(n) : Number.isSafeInteger(n)),
    `${name} must be a signed 128-bit bigint, or a safe integer`,
  );
  return BigInt(n);
}

export function isInRange(n: bigint): boolean {
  return BigInt.asIntN(128, n) === n;
}
