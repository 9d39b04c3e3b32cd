// Compares a request with stored values: docs/reference/format/transfer.md#the-same-content.

import { type Data, toExactText } from "../base/bytes.js";
import { type Json, isSameJson, parseJson } from "../base/json.js";
import { compare } from "../base/keyrange.js";
import { type Entry, checkReadable } from "../entry.js";
import { parseStoredJson } from "./deep.js";
import { toClosingAdds, toRecordedAdds } from "./holds.js";
import { type RequestedAdd, type StoredRecord, isEarlyVoid, parseEntry } from "./parse.js";
import { type TransferRequest, isClosing, sumOf } from "./request.js";

const ADD_FIELDS = ["key", "amount", "min", "max", "ifExists", "force"] as const;

/** The live values under the `key`, the `recordKey` and the data's key of a request. */
export interface StoredValues {
  first?: Entry;
  closing?: Entry;
  data?: Entry;
}

/** The outcome that an earlier call has given a request, and the value that shows it. */
export type Verdict = { entry: Entry } & (
  | { outcome: "conflict"; record?: StoredRecord }
  | { outcome: "declined"; record: StoredRecord }
  /** `adds` are the request's, with those that its hold implies. */
  | { outcome: "applied_before"; record: StoredRecord; adds: RequestedAdd[] }
);

/**
 * Returns what the stored values mean for a request, or undefined if no call has decided it. It
 * throws if the data is unreadable for now.
 */
export function findVerdict(
  request: TransferRequest,
  { first, closing, data }: StoredValues,
): Verdict | undefined {
  if (!first) return undefined;
  const record = parseEntry(first);
  if (!record) return { outcome: "conflict", entry: first };

  const action = request.hold?.action;
  const isVoidOfDeclined = action === "void" && record.hold && record.reason;
  // An early void could not know the content of its reservation.
  const isVoidedReservation = action === "reserve" && isEarlyVoid(record);
  if (isVoidOfDeclined || isVoidedReservation) return { outcome: "declined", entry: first, record };
  if (!isClosing(request))
    return compareContent(request, toRecordedAdds(request), first, record, data);

  const opensHold = record.hold?.action === "reserve" && !record.reason;
  if (!opensHold) return { outcome: "conflict", entry: first, record };
  if (!closing) return undefined;
  const adds = toClosingAdds(record.adds, request.adds);
  const exceedsHold = adds[1].amount < 0n;
  const closed = parseEntry(closing);
  if (!closed || exceedsHold) return { outcome: "conflict", entry: closing, record: closed };
  return compareContent(request, adds, closing, closed, data);
}

/** Reports whether a record with the text `value` has exactly what a request asks for. */
export function isExactRecord(
  request: TransferRequest,
  record: StoredRecord,
  value: Data | undefined,
): boolean {
  if (!hasSameHold(request, record) || record.hasSubject !== !!request.erasable) return false;
  if (!record.hasSubject && !hasData(record, value, request.data)) return false;
  if (!isClosing(request)) return isExactAdds(record.adds, toRecordedAdds(request));
  if (isEarlyVoid(record)) return true;
  const [, rest, ...payments] = record.adds;
  return isExactAdds(payments, request.adds) && sumOf(record.adds) === 0n && rest.amount >= 0n;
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
  adds: RequestedAdd[],
  entry: Entry,
  record: StoredRecord,
  dataEntry: Entry | undefined,
): Verdict {
  const isSame =
    hasSameHold(request, record) &&
    isSameMoney(record.adds, adds) &&
    hasSameData(request, record, entry, dataEntry);
  if (!isSame) return { outcome: "conflict", entry, record };
  if (record.reason) return { outcome: "declined", entry, record };
  return { outcome: "applied_before", entry, record, adds };
}

function hasSameHold({ hold }: TransferRequest, record: StoredRecord): boolean {
  return hold?.action === record.hold?.action && hold?.timeoutMs === record.hold?.timeoutMs;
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
