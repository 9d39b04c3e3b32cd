// The only parser of a transfer's record: docs/reference/format/transfer.md#the-record.

import { type Addition, balanceOf } from "../balance.js";
import { type ByteString, type Data, toByteString, toExactText, toText } from "../base/bytes.js";
import { hasRoundedInteger, parseExactly, serializable } from "../base/serialize.js";
import type { Entry } from "../entry.js";
import { checkArgument } from "../errors.js";

export const RECORD_TYPE = "application/json;kind=transfer";
export const DATA_SUFFIX = "/data";
export const HELD_SUFFIX = "+held";
export const CLOSE_SUFFIX = "+close";
export const TALLY_SUFFIX = "+steps";
const MAX_STEP_BYTES = 256;
export const MAX_TIMEOUT_MS = 100 * 365 * 24 * 60 * 60 * 1000;
const DECLINE_CODES = [
  "account_closed",
  "account_frozen",
  "bound_violated",
  "integer_overflow",
  "key_not_found",
  "voided",
] as const;
const BOUND_SOURCES = ["request", "terms", "rules"] as const;
const HOLD_ACTIONS = ["reserve", "increase", "capture", "void"] as const;
const SALT = /^[0-9a-f]{32}$/i;

/** A validated add. */
export interface RequestedAdd extends Addition {
  key: string;
  ifExists: boolean;
  force: boolean;
}

/** Why a transfer was declined. With `voided`, a hold was voided before its reservation arrived. */
export interface DeclineReason {
  code: (typeof DECLINE_CODES)[number];
  /** The key of the add that failed. It is empty with `voided`. */
  key: string;
  /** The balance before that add, if there was one. */
  balance?: bigint;
  /** With `bound_violated`: the bound that the add has broken. Records of 0.10.0 lack it. */
  bound?: bigint;
  /** Whether that bound is from the request, the account's terms or the book's rules. */
  source?: (typeof BOUND_SOURCES)[number];
}

/** Marks a record as a step of a hold. */
export interface HoldStep {
  action: (typeof HOLD_ACTIONS)[number];
  /** Only a reservation has it. It is a whole number of seconds. */
  timeoutMs?: number;
  /** The id of an increase or of a partial capture. */
  step?: string;
}

/** A valid record. An applied one has paid someone only if it has no `hold`, or if that is a capture. */
export interface TransferRecord {
  outcome: "applied" | "declined";
  /** Undefined for an ordinary transfer. */
  hold?: HoldStep;
  /** For a step of a hold, the key of its reservation. */
  holdKey?: string;
  /** Set for a sweep, whose amount is that of its second add. */
  sweep?: { upTo?: bigint };
  /** They are in the order of their entries. */
  adds: RequestedAdd[];
  /** Undefined if the transfer was applied. */
  reason?: DeclineReason;
  hasSubject: boolean;
  /** Set for a decline that `scribe reconcile` has copied. Its reason held in the lost region. */
  restored: boolean;
  /**
   * Undefined if the transfer has no data, or has a subject. An integer that a number would round
   * is a bigint.
   */
  data?: unknown;
}

/** A record with the salt of the call that has written it. Its data may have rounded numbers. */
export interface StoredRecord extends Omit<TransferRecord, "holdKey"> {
  salt: string;
}

type Members = Partial<Record<string, unknown>>;

/**
 * Returns the record of a transfer or a hold, or undefined if the entry is anything else. It throws
 * if a record was read without its value.
 */
export function parseTransferRecord(entry: Entry): TransferRecord | undefined {
  if (entry.contentType !== RECORD_TYPE || entry.subjectId) return undefined;
  // A watcher that took this for a foreign value would miss a payment.
  checkArgument(entry.value !== undefined, `entry ${entry.seq} was read without its value`);
  const stored = parseRecord(entry.value);
  if (!stored) return undefined;
  const { outcome, hold, sweep, adds, reason, hasSubject, restored } = stored;
  const keyOfHold = toHoldKey(toByteString(entry.keyBytes), hold);
  const holdKey = keyOfHold && toText(keyOfHold);
  const record = serializable({
    outcome,
    hold,
    holdKey,
    sweep,
    adds,
    reason,
    hasSubject,
    restored,
  });
  // The data is added last, because it can be too deep for `serializable`.
  return Object.assign(record, { data: toExactData(stored.data, toText(entry.value)) });
}

/**
 * Returns `data`, which JSON.parse has found in that field of the object `text`, without rounded
 * integers, unless the text is too deep for that.
 */
export function toExactData(data: unknown, text: string): unknown {
  if (data === undefined || !hasRoundedInteger(text)) return data;
  try {
    return serializable((parseExactly(text, true) as Members).data);
  } catch (error) {
    if (error instanceof SyntaxError) return data;
    throw error;
  }
}

/** Returns the record in an entry, or undefined for a foreign value. */
export function parseEntry({ contentType, subjectId, value }: Entry): StoredRecord | undefined {
  return contentType === RECORD_TYPE && !subjectId ? parseRecord(value) : undefined;
}

/** Reports whether a record declines a reservation that had not arrived when it was voided. */
export function isEarlyVoid({ reason }: TransferRecord): boolean {
  return reason?.code === "voided";
}

/** Reports whether a request or a record is a step of a hold other than its reservation. */
export function isLaterStep({ hold }: { hold?: HoldStep }): boolean {
  return hold !== undefined && hold.action !== "reserve";
}

/** Reports whether a request or a record is a final capture or a void. */
export function isClosing({ hold }: { hold?: HoldStep }): boolean {
  return isLaterStep({ hold }) && hold?.step === undefined;
}

/** Reports whether a text can be the id of an increase or of a partial capture. */
export function isStepId(id: string): boolean {
  const size = toByteString(id).length;
  const isInRange = size > 0 && size <= MAX_STEP_BYTES;
  return isInRange && id.isWellFormed() && !/[+/]/.test(id) && id !== "data";
}

/** Returns what follows the hold's key in the key of a step's record. */
export function toRecordSuffix(hold: HoldStep | undefined): string {
  if (hold?.step !== undefined) return `+step/${hold.step}`;
  return isClosing({ hold }) ? CLOSE_SUFFIX : "";
}

/** Returns the key of the hold to which the record under `key` belongs, if any. */
export function toHoldKey(key: ByteString, hold: HoldStep | undefined): ByteString | undefined {
  const suffix = toByteString(toRecordSuffix(hold));
  if (!hold || !key.endsWith(suffix)) return undefined;
  return key.slice(0, key.length - suffix.length) as ByteString;
}

/** Returns the record in a value with RECORD_TYPE and no subject, or undefined for a foreign value. */
export function parseRecord(value: Data | undefined): StoredRecord | undefined {
  const text = typeof value === "string" ? value : value && toExactText(value);
  try {
    // JSON.parse keeps the last of two fields with one name, and accepts data of any depth. It
    // rounds numbers, but those of a record are strings.
    return toRecord(JSON.parse(text ?? ""));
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

function toRecord(json: unknown): StoredRecord {
  const fields = toMembers(json);
  checkRule(Array.isArray(fields.adds));
  const adds = fields.adds.map(toAdd);
  const hasSubject = toFlag(fields.has_subject);
  const reason = isOmitted(fields.reason) ? undefined : toReason(fields.reason);
  const restored = toFlag(fields.restored);
  const salt = toString(fields.salt);
  checkRule(SALT.test(salt));
  const data = fields.data ?? undefined;
  checkRule(!hasSubject || data === undefined);
  const outcome = reason ? "declined" : "applied";
  checkRule(fields.outcome === outcome);

  const hold = isOmitted(fields.hold) ? undefined : toHold(fields.hold);
  const sweep = isOmitted(fields.sweep) ? undefined : toSweep(fields.sweep);
  checkRule(!hold || !sweep);
  const record: StoredRecord = {
    outcome,
    hold,
    sweep,
    adds,
    reason,
    hasSubject,
    restored,
    data,
    salt,
  };
  if (isEarlyVoid(record)) {
    checkRule(hold?.action === "void" && adds.length === 0);
    return record;
  }
  checkRule(!reason || adds.some((add) => add.key === reason.key));
  if (sweep) checkSweep(record);
  else if (hold?.action === "reserve" || hold?.action === "increase") checkHeldDebit(record);
  else if (hold) checkRelease(record);
  return record;
}

function checkSweep({ sweep, adds }: TransferRecord): void {
  checkRule(adds.length === 2);
  const [debit, { amount }] = adds;
  checkRule(amount >= 0n && debit.amount === -amount && amount <= (sweep?.upTo ?? amount));
}

/** Checks the adds of a reservation or of an increase. */
function checkHeldDebit({ adds }: TransferRecord): void {
  checkRule(adds.length === 2);
  const [debit, held] = adds;
  checkRule(debit.amount < 0n && held.amount === -debit.amount);
  checkRule(held.key === debit.key + HELD_SUFFIX);
  checkRule(held.min === undefined && held.max === undefined && !held.ifExists && !held.force);
}

/** Checks the outcome and the adds of a capture or of a void. */
function checkRelease({ hold, adds, reason }: TransferRecord): void {
  // A decline would use up the key under which the money can be paid or released.
  checkRule(!reason);
  checkRule(adds.length >= 2 && adds[0].key === adds[1].key + HELD_SUFFIX);
  const hasPayments = adds.length > 2;
  checkRule(hasPayments === (hold?.action === "capture"));
}

function toHold(json: unknown): HoldStep {
  const fields = toMembers(json);
  const action = HOLD_ACTIONS.find((known) => known === fields.action);
  checkRule(action);
  const seconds = toInteger(fields.timeout);
  checkRule(action === "reserve" || seconds === undefined);
  if (!isOmitted(fields.step)) {
    const step = toString(fields.step);
    checkRule(isStepId(step) && (action === "increase" || action === "capture"));
    return { action, step };
  }
  checkRule(action !== "increase");
  if (action !== "reserve") return { action };
  const timeoutMs = Number(seconds ?? 0) * 1000;
  checkRule(timeoutMs > 0 && timeoutMs <= MAX_TIMEOUT_MS);
  return { action, timeoutMs };
}

function toSweep(json: unknown): { upTo?: bigint } {
  const upTo = toInteger(toMembers(json).up_to);
  if (upTo === undefined) return {};
  checkRule(upTo > 0n);
  return { upTo };
}

function toAdd(json: unknown): RequestedAdd {
  const fields = toMembers(json);
  const [amount, min, max] = [fields.amount, fields.min, fields.max].map(toInteger);
  checkRule(amount !== undefined);
  const [ifExists, force] = [fields.if_exists, fields.force].map(toFlag);
  return { key: toString(fields.key), amount, min, max, ifExists, force };
}

/** Parses the reason of a decline, or throws a SyntaxError. */
export function toReason(json: unknown): DeclineReason {
  const fields = toMembers(json);
  const code = DECLINE_CODES.find((known) => known === fields.code);
  checkRule(code);
  const [balance, bound] = [fields.balance, fields.bound].map(toInteger);
  const sourceName = toString(fields.source ?? "");
  const source = BOUND_SOURCES.find((known) => known === sourceName);
  if (code === "voided") return { code, key: "" };
  return {
    code,
    key: toString(fields.key),
    ...(balance !== undefined && { balance }),
    ...(bound !== undefined && { bound }),
    ...(source && { source }),
  };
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
