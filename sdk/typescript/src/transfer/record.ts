// Compares a request with stored values: docs/reference/format/transfer.md#the-same-content.

import { type Data, toExactText } from "../base/bytes.js";
import { type Json, isSameJson, parseJson } from "../base/json.js";
import { compare } from "../base/keyrange.js";
import { type Entry, checkReadable } from "../entry.js";
import { parseStoredJson } from "./deep.js";
import { toRecordedAdds } from "./holds.js";
import {
  HELD_SUFFIX,
  type RequestedAdd,
  type StoredRecord,
  isClosing,
  isEarlyVoid,
  isLaterStep,
  parseEntry,
} from "./parse.js";
import { type TransferRequest, sumOf } from "./request.js";
import type { ConflictReason } from "./result.js";

const ADD_FIELDS = ["key", "amount", "min", "max", "ifExists", "force"] as const;
const HOLD_FIELDS = ["action", "timeoutMs", "step"] as const;

/** The live values that decide a request. */
export interface StoredValues {
  /** Under its `key`. */
  first?: Entry;
  /** Under its `recordKey`. */
  own?: Entry;
  /** Under the key of its hold's closing. */
  closing?: Entry;
  /** Under the key of its data's entry. */
  data?: Entry;
}

/** The outcome that an earlier call has given a request, and the value that shows it. */
export type Verdict = { entry: Entry } & (
  | { outcome: "conflict"; record?: StoredRecord; reason?: ConflictReason }
  | { outcome: "declined"; record: StoredRecord }
  /** `adds` are the request's, with those that the node has chosen. */
  | { outcome: "applied_before"; record: StoredRecord; adds: RequestedAdd[] }
);

/**
 * Returns what the stored values mean for a request, or undefined if no call has decided it. It
 * throws if the data is unreadable for now.
 */
export function findVerdict(
  request: TransferRequest,
  { first, own, closing, data }: StoredValues,
): Verdict | undefined {
  if (!first) return undefined;
  const record = parseEntry(first);
  if (!record) return { outcome: "conflict", entry: first };

  const action = request.hold?.action;
  const isVoidOfDeclined = action === "void" && record.hold && record.reason;
  // An early void could not know the content of its reservation.
  const isVoidedReservation = action === "reserve" && isEarlyVoid(record);
  if (isVoidOfDeclined || isVoidedReservation) return { outcome: "declined", entry: first, record };
  if (!isLaterStep(request)) return compareContent(request, first, data);

  const opensHold = record.hold?.action === "reserve" && !record.reason;
  if (!opensHold) return { outcome: "conflict", entry: first, record };
  if (own) {
    const verdict = compareContent(request, own, data);
    // A step with an id keeps its outcome after the closing.
    if (verdict.outcome !== "conflict" || !isClosing(request)) return verdict;
  }
  return closing && toClosedVerdict(closing);
}

/** Returns the conflict that the value under the key of a hold's closing gives. */
function toClosedVerdict(entry: Entry): Verdict {
  const record = parseEntry(entry);
  const conflict = { outcome: "conflict", entry, record } as const;
  if (!record || record.reason || !isClosing(record)) return conflict;
  if (record.hold?.action === "capture")
    return { ...conflict, reason: { code: "hold_captured", key: "" } };
  const isExpiry = (record.data as { expired?: unknown } | undefined)?.expired === true;
  return { ...conflict, reason: { code: isExpiry ? "hold_expired" : "hold_voided", key: "" } };
}

/** Reports whether a record with the text `value` has exactly what a request asks for. */
export function isExactRecord(
  request: TransferRequest,
  record: StoredRecord,
  value: Data | undefined,
): boolean {
  if (!isSameKind(request, record) || record.hasSubject !== !!request.erasable) return false;
  if (!record.hasSubject && !hasData(record, value, request.data)) return false;
  if (isEarlyVoid(record)) return true;
  const expected = toExpectedAdds(request, record.adds);
  return expected !== undefined && isExactAdds(record.adds, expected);
}

/**
 * Returns the adds that the record of a request must have. The values that the node chooses come from
 * `recorded`, the adds of a record of the same kind. It returns undefined if the request forbids them.
 */
function toExpectedAdds(
  request: TransferRequest,
  recorded: RequestedAdd[],
): RequestedAdd[] | undefined {
  const { hold, sweep, increase, adds, exceed = false, force = false } = request;
  const [first, second] = recorded;
  if (sweep) {
    // The parser has compared the amount with the cap. Without a floor, a debit could overdraw.
    const { amount } = second;
    const min = amount > 0n ? first.min : undefined;
    const hasFloor = min !== undefined && min >= 0n;
    if (amount > 0n && !hasFloor) return undefined;
    return [newAdd(sweep.from, -amount, { min, ifExists: true }), newAdd(sweep.to, amount)];
  }
  if (!isLaterStep(request)) return toRecordedAdds(request);
  if (increase !== undefined)
    return [newAdd(first.key, -increase, { force }), newAdd(first.key + HELD_SUFFIX, increase)];

  const paid = sumOf(adds);
  const released = hold?.step === undefined ? -first.amount : paid;
  const rest = released - paid;
  if (released < 0n || (rest < 0n && !exceed)) return undefined;
  return [
    newAdd(first.key, -released, { min: 0n }),
    newAdd(second.key, rest, { force: force && rest < 0n }),
    ...adds,
  ];
}

function newAdd(key: string, amount: bigint, fields?: Partial<RequestedAdd>): RequestedAdd {
  return { key, amount, ifExists: false, force: false, ...fields };
}

/** Returns the value of the data's entry. No field of the data can be taken for one of a record. */
export function wrapData(data: string): string {
  return `{"data":${data}}`;
}

/** Pairs each add of a record with that of a request which has the same content. */
export function withStatedBounds(recorded: RequestedAdd[], requested: RequestedAdd[]) {
  const sorted = sortByKey(requested);
  const stated = new Map(sortByKey(recorded).map((add, i) => [add, sorted[i]]));
  return recorded.map((add) => ({ ...add, stated: stated.get(add) }));
}

/** Sorts adds by their keys. The adds to one key keep their order. */
function sortByKey(adds: RequestedAdd[]): RequestedAdd[] {
  return adds.toSorted((a, b) => compare(a.key, b.key));
}

function compareContent(
  request: TransferRequest,
  entry: Entry,
  dataEntry: Entry | undefined,
): Verdict {
  const record = parseEntry(entry);
  const adds = record && matchAdds(request, record);
  if (!adds || !hasSameData(request, record, entry, dataEntry))
    return { outcome: "conflict", entry, record };
  if (record.reason) return { outcome: "declined", entry, record };
  return { outcome: "applied_before", entry, record, adds };
}

/** Returns the adds that a request would have given a record, if that has moved the same money. */
function matchAdds(request: TransferRequest, record: StoredRecord): RequestedAdd[] | undefined {
  if (!isSameKind(request, record) || isEarlyVoid(record)) return undefined;
  // The adds of an empty sweep would also match those of the opposite direction.
  if (request.sweep && request.sweep.from !== record.adds[0].key) return undefined;
  // The permission for an excess is like a bound, and no part of the content.
  const adds = toExpectedAdds({ ...request, exceed: true }, record.adds);
  return adds && isSameMoney(record.adds, adds) ? adds : undefined;
}

/** Reports whether a request and a record have the same `hold` and `sweep`, as a record stores them. */
function isSameKind({ hold, sweep }: TransferRequest, record: StoredRecord): boolean {
  const isSameHold = HOLD_FIELDS.every((name) => hold?.[name] === record.hold?.[name]);
  return isSameHold && !sweep === !record.sweep && sweep?.upTo === record.sweep?.upTo;
}

function isExactAdds(a: RequestedAdd[], b: RequestedAdd[]): boolean {
  return (
    a.length === b.length &&
    a.every((add, i) => ADD_FIELDS.every((name) => add[name] === b[i][name]))
  );
}

function isSameMoney(a: RequestedAdd[], b: RequestedAdd[]): boolean {
  const [left, right] = [a, b].map(sortByKey);
  return (
    left.length === right.length &&
    left.every(({ key, amount }, i) => key === right[i].key && amount === right[i].amount)
  );
}

function hasSameData(
  { hold, erasable, data }: TransferRequest,
  record: StoredRecord,
  entry: Entry,
  dataEntry: Entry | undefined,
): boolean {
  // An expiry is a void with data, and must count as the same void.
  if (hold?.action === "void") return true;
  if (record.hasSubject !== !!erasable) return false;
  if (!erasable) return hasData(record, entry.value, data);
  // Data that is permanently gone cannot contradict the request.
  if (!dataEntry || dataEntry.erased || dataEntry.lost) return true;
  checkReadable(dataEntry);
  const wrapped = parseJson(wrapData(data), "last");
  return (
    dataEntry.subject === erasable.subject && isSameJson(wrapped, parseExactValue(dataEntry.value))
  );
}

/** Reports whether a record with the text `value` has the same JSON value as its data. */
function hasData(record: StoredRecord, value: Data | undefined, data: string): boolean {
  if (record.data === undefined) return data === "null";
  const fields = parseExactValue(value);
  return fields instanceof Map && isSameJson(parseJson(data, "last"), fields.get("data"));
}

/** Parses a value of any depth without rounding its numbers. It returns undefined if it is not JSON. */
function parseExactValue(value: Data | undefined): Json | undefined {
  const text = typeof value === "string" ? value : value && toExactText(value);
  try {
    return parseStoredJson(text ?? "");
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
