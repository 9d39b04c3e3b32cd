import { parseBalance } from "./balance.js";
import {
  type ByteString,
  EMPTY,
  fromByteString,
  toBytes,
  toHex,
  toByteString,
  toText,
} from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { serializable } from "./base/serialize.js";
import type { Hash } from "./base/sha256.js";
import { formatNanos, parseNanos } from "./base/time.js";
import { ProtocolError, ServerError, checkArgument, hasCode } from "./errors.js";
import type { Context, Request, Tracking, Transport, Upload } from "./http/transport.js";
import { type Query, keyPath, toHeaderValue, withQuery } from "./http/url.js";
import {
  INHERIT_HEADER,
  JSON_TYPE,
  type Operation,
  conditionHeaders,
  encodeOperation,
} from "./operation.js";

const MAX_KEY_BYTES = 64;
const MAX_RECEIPT_BYTES = 64 << 20;
const PLAIN_RECEIPT =
  /^\{"seq":(\d{1,15}),"time":"([^"]+)","leaf_hash":"([0-9a-f]{64})","key":"[^"\\]*","size":(\d{1,15})(?:,"principal":"([\w.@-]+)")?\}$/;

/** The result of a put or delete. */
export interface Receipt {
  seq: bigint;
  /** The time of the write, in RFC 3339 with microseconds. */
  time: string;
  /** If proven: the entry's portable proof, which `checkProof` verifies offline. */
  proof?: string;
  /** If proven: set if the conditions or the preceding balances rest on a signed answer. */
  signed?: boolean;
  /**
   * Set if the server claims that an earlier request with the idempotency key has applied the
   * write. That can be an attempt of this call. No proof covers the claim.
   */
  replayed?: boolean;
}

/** The result of an add. */
export interface AddReceipt extends Omit<Receipt, "proof">, Verdicts {
  balance: bigint;
}

/** The result of a batch, which has appended `count` entries starting at `firstSeq`. */
export interface BatchReceipt extends Pick<Receipt, "signed" | "replayed"> {
  /** For a batch of only checks, the number of entries at which they held. */
  firstSeq: bigint;
  count: number;
  /** The time of the entries, if there are any. */
  time?: string;
  /** The result of each add in order, if there are any. */
  balances?: bigint[];
  /** For proven adds: whether the record of every add commits to this request. */
  committed?: boolean;
  /** Set if they do not although the cluster supports it, so an earlier write has appended them. */
  repeated?: boolean;
}

/** What the client adds to a claim, once it has verified it. */
type Verdicts = Pick<BatchReceipt, "signed" | "committed" | "repeated">;

/** What the server claims about a write. Only the receipt of a single write has `entry`. */
export interface Claim extends Verdicts, Pick<Receipt, "replayed"> {
  seq: bigint;
  time: bigint;
  balances?: bigint[];
  entry?: { size: bigint; principal: ByteString; leaf: Hash };
  /** Set if the value of a single write has a subject, which it may have inherited. */
  encrypted?: boolean;
  proof?: string;
  /** Set by a writer that has proven the claim. */
  proven?: boolean;
  /** Links the checkpoint of `proof` to the client's pin. */
  consistency?: Hash[];
  answer?: Uint8Array;
  state?: Uint8Array;
}

/** Sends a write. `proofs` has the parameters with which a verifying client requests them. */
export type Send = (proofs?: Query, tracking?: Tracking) => Promise<Claim>;

export interface WriteKey {
  idempotencyKey: ByteString;
  isGenerated: boolean;
  /** Set if the ledger needs to remember the key only as long as the retries last. */
  isBrief: boolean;
  /** Set for a transaction, whose conflicts must not cancel a concurrent call with the key. */
  canRerun?: boolean;
  /** The caller's spelling with its white space, until `resolveKey` has looked it up. */
  untrimmed?: ByteString;
  /** Set if `idempotencyKey` has white space, with which the ledger remembers it. */
  isUntrimmed?: boolean;
}

export function randomKey(): ByteString {
  return toHex(toByteString(crypto.getRandomValues(new Uint8Array(16)))) as ByteString;
}

export function toWriteKey(key: string | undefined): WriteKey {
  if (key === undefined) return { idempotencyKey: randomKey(), isGenerated: true, isBrief: true };
  const idempotencyKey = toHeaderValue("idempotencyKey", key, MAX_KEY_BYTES);
  checkArgument(idempotencyKey, "idempotencyKey must not be empty");
  const given = toByteString(key);
  const canBeStored = given !== idempotencyKey && given.length <= MAX_KEY_BYTES;
  const untrimmed = canBeStored ? given : undefined;
  return { idempotencyKey, isGenerated: false, isBrief: false, untrimmed };
}

/**
 * Gives a key its untrimmed spelling, if the ledger remembers a write under that spelling. See
 * docs/reference/retries.md#white-space.
 */
export async function resolveKey(
  transport: Transport,
  key: WriteKey,
  context: Context,
): Promise<void> {
  if (!key.untrimmed) return;
  try {
    await transport.get(keyPath("/v1/idempotency/", key.untrimmed), context);
    key.idempotencyKey = key.untrimmed;
    key.isUntrimmed = true;
  } catch (error) {
    if (!hasCode(error, "idempotency_key_not_found")) throw error;
  }
  key.untrimmed = undefined;
}

/** Stops a write that the ledger would apply again, because a header trims its key. */
export async function checkKey(transport: Transport, key: WriteKey, context: Context) {
  await resolveKey(transport, key, context);
  if (!key.isUntrimmed) return;
  const message =
    `422 idempotency_mismatch: a write was applied under the idempotency key ` +
    `${JSON.stringify(toText(key.idempotencyKey))} with its white space, so this request was not sent`;
  throw serializable(new ServerError(message, { status: 422, code: "idempotency_mismatch" }));
}

export function countWrites(ops: readonly Operation[]): number {
  return ops.filter((op) => op.op !== "check").length;
}

export function parseReceipt(fields: Fields): Claim {
  const principal = fields.has("principal") ? fields.key("principal") : EMPTY;
  return {
    seq: fields.uint("seq"),
    time: fields.time("time"),
    entry: { size: fields.optionalUint("size") ?? 0n, principal, leaf: fields.hash("leaf_hash") },
    encrypted: fields.has("encrypted") && fields.boolean("encrypted"),
    proof: fields.has("proof") ? fields.string("proof") : undefined,
  };
}

/** Parses the usual form of a receipt several times faster, or returns undefined for any other. */
export function parsePlainReceipt(line: string): Claim | undefined {
  const match = PLAIN_RECEIPT.exec(line);
  const time = match && parseNanos(match[2]);
  if (!match || !time) return undefined;
  const principal = (match[5] ?? EMPTY) as ByteString;
  return {
    seq: BigInt(Number(match[1])),
    time,
    entry: { size: BigInt(Number(match[4])), principal, leaf: match[3] },
  };
}

export function toReceipt({ seq, time, proof, signed, replayed }: Claim): Receipt {
  const proven = { ...(proof && { proof }), ...(signed && { signed }) };
  return serializable({ seq, time: formatNanos(time), ...proven, ...(replayed && { replayed }) });
}

export function parseBatchReceipt(fields: Fields): Claim {
  const balances = fields.has("balances")
    ? fields.strings("balances").map(parseBalance)
    : undefined;
  return { seq: fields.uint("first_seq"), time: fields.time("time"), balances };
}

export function toBatchReceipt(claim: Claim, count: number): BatchReceipt {
  const { seq, time, balances, replayed } = claim;
  return serializable({
    firstSeq: seq,
    count,
    time: count > 0 ? formatNanos(time) : undefined,
    ...(balances && { balances }),
    ...toVerdicts(claim),
    ...(replayed && { replayed }),
  });
}

export function toAddReceipt(receipt: BatchReceipt): AddReceipt {
  const { firstSeq: seq, time = "", balances = [], replayed } = receipt;
  return serializable({
    seq,
    time,
    balance: balances[0],
    ...toVerdicts(receipt),
    ...(replayed && { replayed }),
  });
}

/** Returns the fields that verification has set. */
function toVerdicts({ signed, committed, repeated }: Verdicts): Verdicts {
  return {
    ...(signed && { signed }),
    ...(committed !== undefined && { committed }),
    ...(repeated && { repeated }),
  };
}

/** Returns a function that sends a put or delete, always with the same body. */
export function prepareOne(
  transport: Transport,
  op: Operation,
  write: WriteKey,
  prove: boolean,
  context: Context,
  upload?: Upload,
): Send {
  const isPut = op.op === "put";
  // A server or proxy that ignored the header would store the plaintext, but not on this route.
  const route = op.subject ? "/v1/erasable/" : "/v1/kv/";
  const request: Request = {
    method: isPut ? "PUT" : "DELETE",
    path: withQuery(keyPath(route, op.key), { wait: prove && "checkpoint" }),
    headers: {
      ...conditionHeaders(op),
      ...(op.contentType && { "content-type": op.contentType }),
      ...(op.subject && { "x-scribe-subject": op.subject }),
      ...(op.noSubject && { "x-scribe-no-subject": "1" }),
      ...INHERIT_HEADER,
    },
    body: isPut && !upload ? toBytes(op.value) : undefined,
    upload,
    write,
    isProven: !!op.subject,
  };
  return prepare(transport, request, context, (fields) => {
    const claim = parseReceipt(fields);
    return prove ? claim : { ...claim, proof: undefined };
  });
}

/** Is like `prepareOne` for a batch. */
export function prepareBatch(
  transport: Transport,
  ops: readonly Operation[],
  write: WriteKey,
  context: Context,
  commitAdds = false,
): Send {
  const request: Request = {
    method: "POST",
    path: "/v1/batch",
    headers: {
      "content-type": JSON_TYPE,
      ...INHERIT_HEADER,
      ...(commitAdds && { "x-scribe-commit": "1" }),
      ...(write.canRerun && { "x-scribe-rerun": "1" }),
    },
    body: encodeBatch(ops),
    write: countWrites(ops) > 0 ? write : undefined,
    isProven: ops.some((op) => op.subject),
  };
  return prepare(transport, request, context, (fields) => parseBatchClaim(fields, ops));
}

function encodeBatch(ops: readonly Operation[]): Uint8Array {
  return toBytes(`{"ops":[${ops.map((op) => encodeOperation(op)).join()}]}`);
}

/** Parses the receipt of a batch, and throws unless it fits the operations. */
function parseBatchClaim(fields: Fields, ops: readonly Operation[]): Claim {
  const count = BigInt(countWrites(ops));
  if (fields.uint("count") !== count)
    throw new ProtocolError("the receipt does not match the batch");
  if (count === 0n) return { seq: fields.uint("tree_size"), time: 0n };
  const claim = parseBatchReceipt(fields);
  const adds = ops.filter((op) => op.addition).length;
  if (adds > 0 && claim.balances?.length !== adds)
    throw new ProtocolError("the receipt does not have one balance for each add");
  return { ...claim, balances: adds > 0 ? claim.balances : undefined };
}

/** Returns a function that sends the request of a write, and parses its receipt with `parse`. */
export function prepare(
  transport: Transport,
  request: Request,
  context: Context,
  parse: (fields: Fields) => Claim,
): Send {
  return (proofs = {}, tracking) => {
    const path = withQuery(request.path, proofs);
    const write = request.write && { ...request.write, statesAge: true, ...tracking };
    const wantsProof = proofs.prove !== undefined && proofs.prove !== "encrypted";
    const isProven = wantsProof || request.isProven;
    return transport.send({ ...request, path, write, isProven }, context, async (exchange) => {
      const fields = Fields.parse(await exchange.bytes(MAX_RECEIPT_BYTES));
      const consistency = fields.has("consistency") ? fields.hashes("consistency") : [];
      const replayed = exchange.response.headers.get("x-scribe-replayed") === "1";
      return { ...parse(fields), ...parseProofs(fields), consistency, replayed };
    });
  };
}

/** Returns the proofs that came with one or more receipts. */
export function parseProofs(fields: Fields): Pick<Claim, "answer" | "state"> {
  const [answer, state] = ["answer", "state"].map((name) =>
    fields.has(name) ? fromByteString(fields.base64(name)) : undefined,
  );
  return { answer, state };
}
