// Writes the record of a transfer, and compares a stored one with a request:
// docs/reference/format/transfer.md#the-record.

import { toExactText } from "../base/bytes.js";
import { type Json, isSameJson, parseJson } from "../base/json.js";
import { compare, toKey } from "../base/keyrange.js";
import { type Entry, checkReadable } from "../entry.js";
import { JSON_TYPE, type Operation, newOperation } from "../operation.js";
import { randomKey } from "../writes.js";
import { parseStoredJson } from "./deep.js";
import {
  type DeclineReason,
  RECORD_TYPE,
  type HoldStep,
  type RequestedAdd,
  type TransferRecord,
  isEarlyVoid,
  parseEntry,
} from "./parse.js";
import { type TransferRequest, findOwnDecline } from "./request.js";

/** What a stored value means for a request. */
export type Verdict =
  | { outcome: "applied_before"; record: TransferRecord }
  | { outcome: "declined"; reason: DeclineReason }
  | { outcome: "conflict" };

const CONFLICT: Verdict = { outcome: "conflict" };

/** Returns the batch that applies a transfer. The record is first, and the adds are last. */
export function toApplyingBatch(request: TransferRequest): Operation[] {
  const adds = request.adds.map(({ key, ifExists, ...addition }) => ({
    ...newOperation("add", toKey(key), "", { ifExists }),
    addition,
  }));
  return [...toPuts(request, findOwnDecline(request)), ...adds];
}

/** Returns the batch that records a decline. The record is first. */
export function toDecliningBatch(request: TransferRequest, reason: DeclineReason): Operation[] {
  return toPuts(request, reason);
}

function toPuts({ key, adds, hold, data, erasable }: TransferRequest, reason?: DeclineReason) {
  const fields = JSON.stringify({
    outcome: reason ? "declined" : "applied",
    hold: hold && encodeHold(hold),
    adds: adds.map(encodeAdd),
    reason: reason && {
      code: reason.code,
      key: reason.key || undefined,
      balance: reason.balance?.toString(),
    },
    has_subject: erasable && true,
  });
  const hasData = !erasable && data !== "null";
  const dataField = hasData ? `,"data":${data}` : "";
  const value = `${fields.slice(0, -1)}${dataField},"salt":"${randomKey()}"}`;
  const options = { contentType: RECORD_TYPE, ifAbsent: true, noSubject: true };
  const record = newOperation("put", key, value, options);
  if (!erasable) return [record];
  const dataOptions = { contentType: JSON_TYPE, ifAbsent: true, subject: erasable.subject };
  return [record, newOperation("put", erasable.key, wrapData(data), dataOptions)];
}

/** The wrapper keeps a field of the data from being taken for a field of a record. */
function wrapData(data: string): string {
  return `{"data":${data}}`;
}

function encodeHold({ action, timeoutMs }: HoldStep) {
  return { action, timeout: timeoutMs && String(timeoutMs / 1000) };
}

function encodeAdd({ key, amount, min, max, ifExists }: RequestedAdd) {
  return {
    key,
    amount: amount.toString(),
    min: min?.toString(),
    max: max?.toString(),
    if_exists: ifExists || undefined,
  };
}

/**
 * Compares a request with the value under its key. `dataEntry` is the live version of the data's
 * key, if the request has a subject. It throws if that is unreadable for now.
 */
export function evaluateRecord(
  request: TransferRequest,
  stored: Entry,
  dataEntry?: Entry,
): Verdict {
  const record = parseEntry(stored);
  if (!record) return CONFLICT;

  const action = request.hold?.action;
  const isVoidedReservation = action === "reserve" && isEarlyVoid(record);
  const hasSameTerms =
    action === record.hold?.action &&
    request.hold?.timeoutMs === record.hold?.timeoutMs &&
    hasSameAdds(record, request);
  // An expiry is a void with data, and must count as the same void.
  const isSameData = () =>
    action === "void" ||
    (record.hasSubject === !!request.erasable && hasSameData(request, stored, dataEntry));
  const isSame = isVoidedReservation || (hasSameTerms && isSameData());
  if (!isSame) return CONFLICT;
  const { reason } = record;
  return reason ? { outcome: "declined", reason } : { outcome: "applied_before", record };
}

function hasSameAdds(record: TransferRecord, request: TransferRequest): boolean {
  // The sort is stable, so the adds to one key keep their order.
  const [stored, requested] = [record, request].map(({ adds }) =>
    adds.toSorted((a, b) => compare(a.key, b.key)),
  );
  const names = ["key", "amount", "min", "max", "ifExists"] as const;
  return (
    stored.length === requested.length &&
    requested.every((add, i) => names.every((name) => add[name] === stored[i][name]))
  );
}

function hasSameData(request: TransferRequest, stored: Entry, dataEntry?: Entry): boolean {
  const { erasable } = request;
  const data = parseJson(erasable ? wrapData(request.data) : request.data, "last");
  if (!erasable) {
    const fields = parseExactValue(stored);
    return fields instanceof Map && isSameJson(data, fields.get("data") ?? null);
  }
  // Data that is permanently gone cannot contradict the request.
  if (!dataEntry || dataEntry.erased || dataEntry.lost) return true;
  checkReadable(dataEntry);
  return dataEntry.subject === erasable.subject && isSameJson(data, parseExactValue(dataEntry));
}

/** Parses a value of any depth without rounding its numbers. It returns undefined if it is not JSON. */
function parseExactValue({ value }: Entry): Json | undefined {
  try {
    return parseStoredJson((value && toExactText(value)) ?? "");
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
