import {
  type Addition,
  type Amount,
  type BalanceBounds,
  stripCommitment,
  toAddition,
} from "./balance.js";
import {
  type ByteString,
  type Data,
  EMPTY,
  checkData,
  isAscii,
  toByteString,
  toExactText,
  toText,
} from "./base/bytes.js";
import { type Bounds, type KeyRange, rangeOf, toKey } from "./base/keyrange.js";
import { stringifyExactly, toJsonFields } from "./base/serialize.js";
import { checkArgument } from "./errors.js";
import { toHeaderValue } from "./http/url.js";
import {
  CONDITION,
  type Condition,
  type Seq,
  type SubjectOption,
  checkOptions,
  toSeq,
} from "./options.js";
import { isSubjectName } from "./verify/envelope.js";

/** One operation of a batch. A check writes nothing, and fails the batch unless it holds. */
export type BatchOp =
  | ({ op: "put"; key: Data; value: Data; contentType?: string } & Condition & SubjectOption)
  | ({ op: "put"; key: Data; json: unknown } & Condition & SubjectOption)
  | ({ op: "add"; key: Data; amount: Amount } & Condition & BalanceBounds)
  | ({ op: "delete" | "check"; key: Data } & Condition)
  | ({ op: "check"; ifUnchangedSince: Seq } & Bounds);

/** A validated operation. */
export interface Operation {
  op: "put" | "add" | "delete" | "check";
  key: ByteString;
  /** Replaces the key in a check of a range. */
  range?: KeyRange;
  addition?: Addition;
  /** What the record of an add may commit to. `settleAdds` sets it. */
  request?: ByteString;
  value: Data;
  contentType: ByteString;
  subject?: ByteString;
  noSubject: boolean;
  ifSeq?: bigint;
  /** The caller has seen that the version `ifSeq` is erased. */
  isErased?: boolean;
  ifAbsent: boolean;
  ifExists: boolean;
  ifUnchangedSince?: bigint;
}

export const JSON_TYPE = "application/json";

const FIELDS = {
  put: ["op", "key", "value", "json", "contentType", "subject", "noSubject", ...CONDITION],
  add: ["op", "key", "amount", "min", "max", ...CONDITION],
  delete: ["op", "key", ...CONDITION],
  check: ["op", "key", "prefix", "start", "end", ...CONDITION],
};

export function newOperation(
  op: Operation["op"],
  key: ByteString,
  value: Data,
  options: Condition & SubjectOption & { contentType?: string },
): Operation {
  const { contentType, ifAbsent = false, ifExists = false, noSubject = false } = options;
  const erasedSeq = /^(\d{1,20})-erased$/.exec(String(options.ifSeq))?.[1];
  const ifSeq = toSeq(erasedSeq ? BigInt(erasedSeq) : (options.ifSeq as Seq | undefined));
  const ifUnchangedSince = toSeq(options.ifUnchangedSince);
  checkData(value);
  // `ifSeq: found?.seq` must not turn into an unconditional write when nothing was found.
  const count =
    Number(ifSeq !== undefined) +
    Number(ifAbsent) +
    Number(ifExists) +
    Number(ifUnchangedSince !== undefined);
  checkArgument(
    count > 0 || !("ifSeq" in options),
    "ifSeq is undefined; for a key that must not exist, set ifAbsent",
  );
  checkArgument(count > 0 || !("ifUnchangedSince" in options), "ifUnchangedSince is undefined");
  checkArgument(count <= 1, "set only one of ifSeq, ifAbsent, ifExists and ifUnchangedSince");
  checkArgument(count > 0 || op !== "check", "a check needs a condition");
  // An unset variable must not store a value that can never be erased.
  const subject = "subject" in options ? toByteString(checkSubject(options.subject)) : undefined;
  checkArgument(!subject || !noSubject, "set either subject or noSubject");
  const maxTypeBytes = subject ? 114 : 255;
  // A copy of a balance must not look committed.
  const type = contentType
    ? toHeaderValue("contentType", stripCommitment(contentType), maxTypeBytes)
    : EMPTY;
  return {
    op,
    key,
    value,
    contentType: type,
    subject,
    noSubject,
    ifSeq,
    isErased: !!erasedSeq,
    ifAbsent,
    ifExists,
    ifUnchangedSince,
  };
}

export function newAdd(key: Data, amount: Amount, options: Condition & BalanceBounds): Operation {
  return { ...newOperation("add", toKey(key), "", options), addition: toAddition(amount, options) };
}

/** Returns a valid name. The error does not quote the name, because it may be logged. */
export function checkSubject(name: unknown): string {
  checkArgument(
    typeof name === "string" && isSubjectName(name),
    "a subject must be text of 1 to 255 bytes, without control characters or spaces at its ends",
  );
  return name;
}

export function parseOperation(op: BatchOp): Operation {
  checkArgument(Object.hasOwn(FIELDS, op.op), 'op must be "put", "add", "delete" or "check"');
  checkOptions(op, FIELDS[op.op]);
  if (!("key" in op)) {
    checkArgument(
      "ifUnchangedSince" in op && (op.op as string) === "check",
      "an operation needs a key, or must check a range with ifUnchangedSince",
    );
    return { ...newOperation("check", EMPTY, "", op), range: rangeOf(op) };
  }
  checkArgument(
    !("prefix" in op || "start" in op || "end" in op),
    "a check has either a key or a range",
  );
  if (op.op === "add") return newAdd(op.key, op.amount, op);
  if (op.op !== "put") return newOperation(op.op, toKey(op.key), "", op);
  if (!("json" in op)) return newOperation("put", toKey(op.key), op.value, op);
  checkArgument(!("value" in op), "a put has either value or json");
  return newOperation("put", toKey(op.key), stringify(op.json), withJsonType(op));
}

export function stringify(value: unknown): string {
  const text = stringifyExactly(value);
  checkArgument(text !== undefined, "the value has no JSON form");
  return text;
}

/** Sets the content type of JSON, unless the options have another. */
export function withJsonType<T extends object>(options: T & { contentType?: string }): T {
  return { ...options, contentType: options.contentType ?? JSON_TYPE };
}

/** Declares that the client can check a put that has inherited the subject of its key. */
export const INHERIT_HEADER = { "x-scribe-inherit-subject": "1" };

/** Reports whether a put has a subject, given whether the server claims that it is encrypted. */
export function isEncrypted(op: Operation, isClaimed = false): boolean {
  return !!op.subject || (isClaimed && op.op === "put" && !op.noSubject);
}

export function hasCondition(op: Operation): boolean {
  return op.ifAbsent || op.ifExists || op.ifSeq !== undefined || op.ifUnchangedSince !== undefined;
}

/** Encodes an operation for a batch, or as a line of a stream. */
export function encodeOperation(op: Operation, idempotencyKey?: string): string {
  let json = `{"op":"${op.op}"`;
  json += op.range
    ? encodeKey("start", op.range.start) + encodeKey("end", op.range.end)
    : encodeKey("key", op.key);
  if (op.op === "put") json += encodeValue(op.value);
  if (op.addition) json += "," + JSON.stringify(toJsonFields(op.addition)).slice(1, -1);
  if (op.contentType) json += `,"content_type":${JSON.stringify(toText(op.contentType))}`;
  if (op.subject) json += `,"subject":${JSON.stringify(toText(op.subject))}`;
  if (op.noSubject) json += `,"no_subject":true`;
  if (op.isErased) json += `,"if_match":"${op.ifSeq}-erased"`;
  else if (op.ifSeq !== undefined) json += `,"if_match":${op.ifSeq}`;
  if (op.ifExists) json += `,"if_match":"*"`;
  if (op.ifAbsent) json += `,"if_none_match":"*"`;
  if (op.ifUnchangedSince !== undefined) json += `,"if_unchanged_since":${op.ifUnchangedSince}`;
  if (idempotencyKey) json += `,"idempotency_key":"${idempotencyKey}"`;
  return json + "}";
}

export function conditionHeaders(op: Operation): Record<string, string> {
  if (op.isErased) return { "if-match": `"${op.ifSeq}-erased"` };
  if (op.ifSeq !== undefined) return { "if-match": `"${op.ifSeq}"` };
  if (op.ifUnchangedSince !== undefined)
    return { "x-scribe-if-unchanged-since": String(op.ifUnchangedSince) };
  if (op.ifExists) return { "if-match": "*" };
  return op.ifAbsent ? { "if-none-match": "*" } : {};
}

function encodeKey(name: string, key: ByteString): string {
  return isAscii(key) ? `,"${name}":${JSON.stringify(key)}` : `,"${name}_b64":"${btoa(key)}"`;
}

/** Encodes equal bytes equally, so that a retry is recognized whether it has text or an array. */
function encodeValue(value: Data): string {
  const text = typeof value === "string" ? value : toExactText(value);
  const json = text === undefined ? undefined : JSON.stringify(text);
  if (json && text !== undefined && json.length <= (text.length * 4) / 3 + 32)
    return `,"value":${json}`;
  return `,"value_b64":"${btoa(toByteString(value))}"`;
}
