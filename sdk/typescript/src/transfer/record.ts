// Writes and reads the record of a transfer: docs/reference/format/transfer.md#the-record.

import { balanceOf } from "../balance.js";
import { toExactText } from "../base/bytes.js";
import { type Json, type JsonObject, isSameJson, parseJson } from "../base/json.js";
import { compare, toKey } from "../base/keyrange.js";
import { type Entry, type Listed, checkReadable } from "../entry.js";
import { JSON_TYPE, type Operation, newOperation } from "../operation.js";
import { randomKey } from "../writes.js";
import type { Claimed } from "./amounts.js";
import type { RequestedAdd, TransferRequest } from "./request.js";

export const RECORD_TYPE = "application/json;kind=transfer";
const DECLINE_CODES = ["bound_violated", "integer_overflow", "key_not_found"] as const;

/** Why a transfer was declined. */
export interface DeclineReason {
  code: (typeof DECLINE_CODES)[number];
  /** The key of the add that failed. */
  key: string;
  /** The balance before that add, if there was one. */
  balance?: bigint;
}

/** What a stored value means for a request. */
export type Verdict =
  | { outcome: "applied_before" }
  | { outcome: "declined"; reason: DeclineReason }
  | { outcome: "conflict" };

const CONFLICT: Verdict = { outcome: "conflict" };

/** Returns the batch that applies a transfer. The record is first, and the adds are last. */
export function toApplyingBatch(request: TransferRequest): Operation[] {
  const adds = request.adds.map(({ key, ifExists, ...addition }) => ({
    ...newOperation("add", toKey(key), "", { ifExists }),
    addition,
  }));
  return [...toPuts(request), ...adds];
}

/** Returns the batch that records a decline. The record is first. */
export function toDecliningBatch(request: TransferRequest, reason: DeclineReason): Operation[] {
  return toPuts(request, reason);
}

function toPuts({ key, adds, data, erasable }: TransferRequest, reason?: DeclineReason) {
  const fields = JSON.stringify({
    outcome: reason ? "declined" : "applied",
    adds: adds.map(encodeAdd),
    reason: reason && { code: reason.code, key: reason.key, balance: reason.balance?.toString() },
    has_subject: erasable && true,
    salt: randomKey(),
  });
  const hasData = !erasable && data !== "null";
  const value = hasData ? `${fields.slice(0, -1)},"data":${data}}` : fields;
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
  if (stored.contentType !== RECORD_TYPE || stored.subjectId) return CONFLICT;
  const record = parseValue(stored);
  if (!(record instanceof Map)) return CONFLICT;
  const verdict = parseOutcome(record, request);
  const isSame =
    verdict &&
    hasSalt(record) &&
    hasSameAdds(record, request) &&
    hasSameData(record, request, dataEntry);
  return isSame ? verdict : CONFLICT;
}

/** Returns the adds of a record that matches a request, whose own order may differ. */
export function parseAdds(stored: Listed): Claimed["adds"] {
  const adds = (parseValue(stored) as JsonObject).get("adds") as JsonObject[];
  return adds.map((add) => ({
    key: toKey(keyOf(add)),
    amount: BigInt(add.get("amount") as string),
  }));
}

/** Returns undefined if the value is not JSON. */
function parseValue({ value }: Pick<Listed, "value">): Json | undefined {
  try {
    return parseJson((value && toExactText(value)) ?? "", "last");
  } catch {
    return undefined;
  }
}

/** Returns undefined if the outcome or the reason breaks the rules of the format. */
function parseOutcome(record: JsonObject, { adds }: TransferRequest): Verdict | undefined {
  const outcome = record.get("outcome");
  const reason = record.get("reason") ?? null;
  if (outcome === "applied" && reason === null) return { outcome: "applied_before" };
  if (outcome !== "declined" || !(reason instanceof Map)) return undefined;
  const code = DECLINE_CODES.find((known) => known === reason.get("code"));
  const key = adds.find((add) => add.key === reason.get("key"))?.key;
  if (!code || !key) return undefined;
  const text = reason.get("balance") ?? null;
  if (text === null) return { outcome, reason: { code, key } };
  const balance = typeof text === "string" && balanceOf(text);
  if (typeof balance !== "bigint" || balance.toString() !== text) return undefined;
  return { outcome, reason: { code, key, balance } };
}

function hasSalt(record: JsonObject): boolean {
  const salt = record.get("salt");
  return typeof salt === "string" && /^[0-9a-f]{32}$/i.test(salt);
}

function hasSameAdds(record: JsonObject, request: TransferRequest): boolean {
  const stored = record.get("adds");
  if (!Array.isArray(stored) || stored.length !== request.adds.length) return false;
  const objects = stored.filter((add) => add instanceof Map);
  if (objects.length !== stored.length) return false;
  // The sort is stable, so the adds to one key keep their order.
  objects.sort((a, b) => compare(keyOf(a), keyOf(b)));
  const requested = request.adds.toSorted((a, b) => compare(a.key, b.key));
  return requested.every((add, i) => isSameAdd(add, objects[i]));
}

function keyOf(add: JsonObject): string {
  const key = add.get("key");
  return typeof key === "string" ? key : "";
}

/** Numbers have one form in a record, so their texts can be compared. */
function isSameAdd(add: RequestedAdd, stored: JsonObject): boolean {
  const wanted = encodeAdd(add);
  const names = ["key", "amount", "min", "max"] as const;
  const isSameField = (name: (typeof names)[number]) =>
    (stored.get(name) ?? undefined) === wanted[name];
  return names.every(isSameField) && (stored.get("if_exists") ?? false) === add.ifExists;
}

function hasSameData(record: JsonObject, request: TransferRequest, dataEntry?: Entry): boolean {
  const { erasable } = request;
  if ((record.get("has_subject") ?? false) !== !!erasable) return false;
  const data = parseJson(erasable ? wrapData(request.data) : request.data, "last");
  const recorded = record.get("data") ?? null;
  if (!erasable) return isSameJson(data, recorded);
  if (recorded !== null) return false;
  // Data that is permanently gone cannot contradict the request.
  if (!dataEntry || dataEntry.erased || dataEntry.lost) return true;
  checkReadable(dataEntry);
  return dataEntry.subject === erasable.subject && isSameJson(data, parseValue(dataEntry));
}
