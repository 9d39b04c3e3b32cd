// Validates a transfer: docs/reference/format/transfer.md#the-request.

import { type Amount, type BalanceBounds, toAddition } from "../balance.js";
import type { CallOptions } from "../base/async.js";
import { type ByteString, type Data, toByteString, toData } from "../base/bytes.js";
import { parseJson } from "../base/json.js";
import { toKey } from "../base/keyrange.js";
import { InvalidArgumentError, checkArgument } from "../errors.js";
import { checkSubject, stringify } from "../operation.js";
import { checkArray, checkOptions } from "../options.js";
import { randomKey } from "../writes.js";
import { DATA_SUFFIX, type HoldStep, type RequestedAdd, toRecordSuffix } from "./parse.js";

const TOO_DEEP = "a transfer's data is nested too deeply";
/** Matches a JSON escape of a backslash, of a surrogate pair or, in its group, of half a pair. */
const ESCAPE = /\\\\|\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)/gi;

/** A debit, which has a negative amount, or a credit. */
export interface TransferAdd extends BalanceBounds {
  key: Data;
  amount: Amount;
  /** Declines the transfer if the key has no live version, instead of counting it as 0. */
  ifExists?: boolean;
  /**
   * Lets a debit ignore a freeze and the account's minimum, but not `min`. The book's `force_by`
   * must name the access key, unless that is an admin's.
   */
  force?: boolean;
}

/** One transfer of `transferMany`. */
export interface Transfer {
  /** The key of the transfer's record, which identifies the transfer. */
  key: Data;
  /** At least two, whose amounts sum to 0. */
  adds: readonly TransferAdd[];
  /** Any JSON value. A call with the same key and other data is a conflict. */
  data?: unknown;
  /** Encrypts the data, so that it can be erased. The outcome and the amounts remain. */
  subject?: string;
}

export type TransferOptions = Pick<Transfer, "data" | "subject"> & CallOptions;

/** A validated transfer, sweep or step of a hold. */
export interface TransferRequest {
  /** For a step of a hold, the key of its reservation. */
  key: ByteString;
  /** The key of the record, unless the request becomes an early void. */
  recordKey: ByteString;
  /** A reservation's debit, a capture's payments, or all adds of a transfer. */
  adds: RequestedAdd[];
  hold?: HoldStep;
  /** The amount of an increase. */
  increase?: bigint;
  /** Whether the rest of a final capture may be negative. */
  exceed?: boolean;
  /** Whether the debit of an increase, or a negative rest, is forced. */
  force?: boolean;
  sweep?: { from: string; to: string; upTo?: bigint };
  /** The data as JSON. */
  data: string;
  /** The subject, and the key of the entry that has the data. */
  erasable?: { subject: string; key: ByteString };
  /** Identifies the call in all of its attempts. */
  salt: ByteString;
}

export function parseTransfer(transfer: Transfer): TransferRequest {
  checkOptions(transfer, ["key", "adds", "data", "subject"]);
  const request = parseFields(transfer);
  checkArgument(request.adds.length >= 2, "a transfer needs at least two adds");
  const sum = sumOf(request.adds);
  checkArgument(sum === 0n, `the amounts of a transfer must sum to 0, but sum to ${sum}`);
  return request;
}

export function sumOf(adds: RequestedAdd[]): bigint {
  return adds.reduce((total, add) => total + add.amount, 0n);
}

/** Validates everything but the number and the sum of the adds, which depend on the hold. */
export function parseFields(transfer: Transfer, hold?: HoldStep): TransferRequest {
  const key = toKey(transfer.key);
  checkArgument(!key.endsWith(DATA_SUFFIX), `a transfer's key must not end in ${DATA_SUFFIX}`);
  const recordKey = (key + toByteString(toRecordSuffix(hold))) as ByteString;
  checkArray("adds", transfer.adds);
  const adds = Array.from(transfer.adds, parseAdd);
  const isAccount = adds.some((add) => [key, recordKey].includes(toKey(add.key)));
  checkArgument(!isAccount, "a transfer's key must differ from the keys of its adds");
  const data = encodeData(transfer.data);
  const request = { key, recordKey, adds, hold, data, salt: randomKey() };
  // An unset variable must not store data that can never be erased.
  if (!("subject" in transfer)) return request;
  const subject = checkSubject(transfer.subject);
  const dataKey = toKey(toData((recordKey + DATA_SUFFIX) as ByteString));
  return { ...request, erasable: { subject, key: dataKey } };
}

function encodeData(data: unknown): string {
  let text;
  try {
    text = stringify(data ?? null);
  } catch (error) {
    throw isStackOverflow(error) ? new InvalidArgumentError(TOO_DEEP) : error;
  }
  // SQL engines reject JSON that has half of a surrogate pair.
  text = text.replace(ESCAPE, (escape, half) => (half ? "\ufffd" : escape));
  try {
    // A redelivery must be able to parse the record, in which the data is one level deeper.
    parseJson(`[${text}]`, "last");
  } catch {
    throw new InvalidArgumentError(TOO_DEEP);
  }
  return text;
}

/** Reports whether the engine has thrown `error` for too deep a recursion. Firefox has its own name. */
function isStackOverflow(error: unknown): boolean {
  const { name, message = "" } = (error ?? {}) as Partial<Error>;
  return name === "InternalError" || (name === "RangeError" && message.includes("call stack"));
}

export function parseAdd(add: TransferAdd): RequestedAdd {
  checkOptions(add, ["key", "amount", "min", "max", "ifExists", "force"]);
  const key = parseAccount(add.key);
  const addition = toAddition(add.amount, add);
  const force = parseFlag("force", add.force);
  checkArgument(!force || addition.amount < 0n, "only a debit can be forced");
  return { key, ...addition, ifExists: !!add.ifExists, force };
}

export function parseAccount(account: Data): string {
  const key = toData(toKey(account));
  checkArgument(typeof key === "string", "the key of a transfer's add must be valid UTF-8");
  return key;
}

export function parseFlag(name: string, flag: unknown = false): boolean {
  checkArgument(typeof flag === "boolean", `${name} must be true or false`);
  return flag;
}
