// The bodies of POST /v1/transfers: docs/reference/format/transfer.md#the-request.

import { parseBalance } from "../balance.js";
import { type ByteString, concat, toBytes, toData, toText } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { ProtocolError, type ServerError } from "../errors.js";
import { errorOfProblem } from "../http/problem.js";
import { type Claim, parseProofs } from "../writes.js";
import {
  CLOSE_SUFFIX,
  type DeclineReason,
  type RequestedAdd,
  isLaterStep,
  toReason,
} from "./parse.js";
import type { TransferRequest } from "./request.js";
import { CONFLICT_CODES, type ConflictReason } from "./result.js";

const MAX_TRANSFERS = 256;
/** The most entries that a response proves. */
const MAX_ENTRIES = 1000;
const MAX_BYTES = 1 << 20;
const OUTCOMES = ["applied", "applied_before", "declined", "conflict"] as const;
const COMMA = /* @__PURE__ */ Uint8Array.of(44);

/** A request with the result of `encodeRequest`. */
export interface Encoded {
  readonly request: TransferRequest;
  readonly encoded: Uint8Array;
}

/** The fields of a list besides its transfers. */
export interface ListFields {
  undecided?: string[];
  skip_rejected?: boolean;
}

/** What the node claims about a transfer that has an outcome. */
export interface ClaimedResult {
  outcome: (typeof OUTCOMES)[number];
  /** The key of the entry that gives the outcome. */
  key: ByteString;
  claim: Claim;
  reason?: DeclineReason;
  conflictReason?: ConflictReason;
  swept?: bigint;
  /** The exact value of the record, if the client has asked for proofs and this call has written it. */
  record?: string;
}

export interface ListResponse {
  results: (ClaimedResult | ServerError)[];
  undecided: string[];
}

export function encodeRequest(request: TransferRequest): Uint8Array {
  const { adds, sweep, data, erasable, salt } = request;
  const key = toData(request.key);
  const fields = JSON.stringify({
    ...(typeof key === "string" ? { key } : { key_b64: btoa(request.key) }),
    adds: adds.length > 0 ? adds.map(encodeAdd) : undefined,
    hold: encodeHold(request),
    sweep: sweep && { from: sweep.from, to: sweep.to, up_to: sweep.upTo?.toString() },
    subject: erasable?.subject,
    salt,
  });
  return toBytes(data === "null" ? fields : `${fields.slice(0, -1)},"data":${data}}`);
}

export function encodeList(transfers: readonly Encoded[], fields: ListFields): Uint8Array {
  const listed = transfers.flatMap(({ encoded }) => [COMMA, encoded]).slice(1);
  const start = JSON.stringify({ ...fields, transfers: [] }).slice(0, -"]}".length);
  return concat([toBytes(start), ...listed, toBytes("]}")]);
}

/** Divides transfers into lists, in order. A transfer that exceeds a list is alone in its own. */
export function toLists<T extends Encoded>(transfers: readonly T[]): T[][] {
  const lists: T[][] = [];
  let [size, entries] = [0, 0];
  for (const transfer of transfers) {
    const last = lists.at(-1);
    const count = countEntries(transfer.request);
    size += transfer.encoded.length;
    entries += count;
    if (last && last.length < MAX_TRANSFERS && size <= MAX_BYTES && entries <= MAX_ENTRIES) {
      last.push(transfer);
    } else {
      lists.push([transfer]);
      [size, entries] = [transfer.encoded.length, count];
    }
  }
  return lists;
}

/** Returns the number of entries that a request appends if it is applied. */
export function countEntries(request: TransferRequest): number {
  const { hold, sweep, erasable, adds } = request;
  const addsOfNode = sweep || isLaterStep(request) ? 2 : hold ? 1 : 0;
  const tallies = hold?.step === undefined ? 0 : 1;
  return (erasable ? 2 : 1) + addsOfNode + adds.length + tallies;
}

/** Returns the form in which `undecided` names a key. A run of invalid UTF-8 is one U+FFFD. */
export function toUndecidedKey(key: ByteString): string {
  const data = toData(key);
  return typeof data === "string" ? data : toText(key).replace(/\ufffd+/g, "\ufffd");
}

export function parseSingleResponse(fields: Fields, request: TransferRequest): ListResponse {
  return { results: [parseResult(fields, request, parseProofs(fields))], undecided: [] };
}

export function parseListResponse(fields: Fields, transfers: readonly Encoded[]): ListResponse {
  const proofs = parseProofs(fields);
  const listed = fields.objects("results");
  if (listed.length !== transfers.length)
    throw new ProtocolError("the response does not have one result for each transfer");
  const results = listed.map((result, i) =>
    result.has("problem")
      ? errorOfProblem(result.object("problem"))
      : parseResult(result, transfers[i].request, proofs),
  );
  return { results, undecided: fields.has("undecided") ? fields.strings("undecided") : [] };
}

function encodeHold({ hold, increase, exceed, force }: TransferRequest) {
  if (!hold) return undefined;
  return {
    action: hold.action,
    timeout: hold.timeoutMs && hold.timeoutMs / 1000,
    step: hold.step,
    amount: increase?.toString(),
    exceed: (exceed && !force) || undefined,
    force: force || undefined,
  };
}

function encodeAdd({ key, amount, min, max, ifExists, force }: RequestedAdd) {
  return {
    key,
    amount: amount.toString(),
    min: min?.toString(),
    max: max?.toString(),
    if_exists: ifExists || undefined,
    force: force || undefined,
  };
}

function parseResult(
  fields: Fields,
  request: TransferRequest,
  proofs: Pick<Claim, "answer" | "state">,
): ClaimedResult {
  const outcome = OUTCOMES.find((known) => known === fields.string("outcome"));
  if (!outcome) throw new ProtocolError("the response has an unknown outcome of a transfer");
  const named = fields.key("key");
  const isOfHold = named === request.recordKey || named === request.key + CLOSE_SUFFIX;
  const hasSwept = request.sweep && (outcome === "applied" || outcome === "applied_before");
  const balances = outcome === "applied" ? fields.strings("balances").map(parseBalance) : undefined;
  return {
    outcome,
    key: isOfHold ? named : request.key,
    claim: { seq: fields.uint("seq"), time: fields.time("time"), balances, ...proofs },
    reason: outcome === "declined" ? parseReason(fields.object("reason")) : undefined,
    conflictReason: outcome === "conflict" ? parseConflictReason(fields) : undefined,
    swept: hasSwept ? parseBalance(fields.string("swept")) : undefined,
    record: fields.has("record") ? fields.string("record") : undefined,
  };
}

function parseConflictReason(result: Fields): ConflictReason | undefined {
  const name = result.has("reason") && result.object("reason").string("code");
  const code = CONFLICT_CODES.find((known) => known === name);
  return code && { code, key: "" };
}

function parseReason({ members }: Fields): DeclineReason {
  try {
    return toReason(Object.fromEntries(members));
  } catch {
    throw new ProtocolError("the response has an invalid reason of a decline");
  }
}
