// The only parser of a transfer's record: docs/reference/format/transfer.md#the-record.

import { balanceOf } from "../balance.js";
import { toExactText } from "../base/bytes.js";
import type { RequestedAdd } from "./request.js";

export const RECORD_TYPE = "application/json;kind=transfer";
const DECLINE_CODES = ["bound_violated", "integer_overflow", "key_not_found"] as const;
const SALT = /^[0-9a-f]{32}$/i;

/** Why a transfer was declined. */
export interface DeclineReason {
  code: (typeof DECLINE_CODES)[number];
  /** The key of the add that failed. */
  key: string;
  /** The balance before that add, if there was one. */
  balance?: bigint;
}

/** A valid record. */
export interface TransferRecord {
  /** They are in the order of their entries. */
  adds: RequestedAdd[];
  /** Undefined if the transfer was applied. */
  reason?: DeclineReason;
  hasSubject: boolean;
}

type Members = Partial<Record<string, unknown>>;

/** Returns the record in a value with RECORD_TYPE and no subject, or undefined for a foreign value. */
export function parseRecord(value: Uint8Array | undefined): TransferRecord | undefined {
  try {
    // JSON.parse keeps the last of two fields with one name, and accepts data of any depth. It
    // rounds numbers, but those of a record are strings.
    return toRecord(JSON.parse((value && toExactText(value)) ?? ""));
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Returns the seq at which the first add belongs, if the record is the entry `recordSeq`. */
export function firstAddSeq({ hasSubject }: TransferRecord, recordSeq: bigint): bigint {
  // With a subject, the data has an entry of its own.
  return recordSeq + (hasSubject ? 2n : 1n);
}

function toRecord(json: unknown): TransferRecord {
  const fields = toMembers(json);
  checkRule(Array.isArray(fields.adds));
  const adds = fields.adds.map(toAdd);
  const hasSubject = toFlag(fields.has_subject);
  const reason = isOmitted(fields.reason) ? undefined : toReason(fields.reason);
  checkRule(SALT.test(toString(fields.salt)));
  checkRule(!hasSubject || isOmitted(fields.data));
  checkRule(fields.outcome === (reason ? "declined" : "applied"));
  checkRule(!reason || adds.some((add) => add.key === reason.key));
  return { adds, reason, hasSubject };
}

function toAdd(json: unknown): RequestedAdd {
  const fields = toMembers(json);
  const [amount, min, max] = [fields.amount, fields.min, fields.max].map(toInteger);
  checkRule(amount !== undefined);
  return { key: toString(fields.key), amount, min, max, ifExists: toFlag(fields.if_exists) };
}

function toReason(json: unknown): DeclineReason {
  const fields = toMembers(json);
  const code = DECLINE_CODES.find((known) => known === fields.code);
  checkRule(code);
  const balance = toInteger(fields.balance);
  return { code, key: toString(fields.key), ...(balance !== undefined && { balance }) };
}

function toMembers(json: unknown): Members {
  checkRule(typeof json === "object" && json !== null && !Array.isArray(json));
  return json;
}

/** Half of a surrogate pair counts as U+FFFD, which is how other languages read it. */
function toString(json: unknown): string {
  checkRule(typeof json === "string");
  return json.toWellFormed();
}

function toFlag(json: unknown): boolean {
  const flag = json ?? false;
  checkRule(typeof flag === "boolean");
  return flag;
}

/** A number must be a 128-bit integer in its shortest form. */
function toInteger(json: unknown): bigint | undefined {
  if (isOmitted(json)) return undefined;
  const integer = balanceOf(toString(json));
  checkRule(typeof integer === "bigint" && integer.toString() === json);
  return integer;
}

function isOmitted(json: unknown): boolean {
  return json === undefined || json === null;
}

function checkRule(holds: unknown): asserts holds {
  if (!holds) throw new SyntaxError("the value is not a transfer's record");
}
