// Proves a result that claims to be this call's:
// docs/reference/format/transfer.md#what-a-client-proves.

import { type ByteString, toByteString } from "../base/bytes.js";
import { sha256 } from "../base/sha256.js";
import { check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { JSON_TYPE, type Operation, newOperation } from "../operation.js";
import { readBalance } from "../proven/balances.js";
import type { Prover } from "../proven/prover.js";
import { type RequestedWrite, type Sent, verifyClaim } from "../proven/writes.js";
import { termsOf } from "../terms.js";
import type { LedgerRecord } from "../verify/record.js";
import { type WriteKey, toBatchReceipt } from "../writes.js";
import { isExplained } from "./decline.js";
import {
  type DeclineReason,
  RECORD_TYPE,
  type StoredRecord,
  TALLY_SUFFIX,
  isEarlyVoid,
  parseRecord,
} from "./parse.js";
import { isExactRecord, wrapData } from "./record.js";
import { type TransferRequest, sumOf } from "./request.js";
import { type Decided, describeSwept } from "./result.js";
import type { ClaimedResult } from "./wire.js";

/** Returns the idempotency key to which the adds of a request commit. */
export function toSaltKey({ salt }: TransferRequest): WriteKey {
  return { idempotencyKey: salt, isGenerated: true, isBrief: false };
}

/** Proves a result whose record has the text `value`, as the receipt of the batch that it implies. */
export async function proveOwnResult(
  prover: Prover,
  request: TransferRequest,
  { outcome, claim }: ClaimedResult,
  value: string,
  sent: Sent,
  context: Context,
): Promise<Decided> {
  const record = parseRecord(value);
  const isOwn = record?.salt === request.salt && !record.restored && record.outcome === outcome;
  check(isOwn && isExactRecord(request, record, value), "the record does not match the request");
  const { reason } = record;
  const ops = toOperations(request, record, value);
  const balanceCount = ops.filter(({ addition }) => addition).length;
  check((claim.balances?.length ?? 0) === balanceCount, "the balances do not match the record");

  const write: RequestedWrite = { ops, key: toSaltKey(request), prove: true };
  if (reason && !isEarlyVoid(record)) {
    const account = toByteString(reason.key);
    write.otherKeys = [account];
    write.checkProven = (_, preceding) =>
      proveReason(prover, record, reason, preceding.get(account), context);
  }
  const { seq, signed, repeated } = await verifyClaim(prover, write, sent, claim, context);
  // The salt is new, so no earlier write can explain missing commitments.
  check(!repeated, "the adds do not commit to the request");

  const recorded = { seq, proven: "current", ...(signed && { signed }) } as const;
  if (reason) return { outcome: "declined", ...recorded, reason };
  const receipt = toBatchReceipt(claim, ops.length);
  return { outcome: "applied", ...recorded, ...describeSwept(record), receipt };
}

/**
 * Returns the record if its key is absent, the data's entry if there is one, and any applied adds with
 * their tally.
 */
function toOperations(request: TransferRequest, record: StoredRecord, value: string): Operation[] {
  const { erasable } = request;
  const key = isEarlyVoid(record) ? request.key : request.recordKey;
  const options = { contentType: RECORD_TYPE, ifAbsent: true, noSubject: true };
  const ops = [newOperation("put", key, value, options)];
  if (erasable) {
    const dataOptions = { contentType: JSON_TYPE, subject: erasable.subject };
    ops.push(newOperation("put", erasable.key, wrapData(request.data), dataOptions));
  }
  if (record.reason) return ops;
  for (const { key, amount, min, max, ifExists } of record.adds) {
    const add = newOperation("add", toByteString(key), "", { ifExists });
    ops.push({ ...add, addition: { amount, min, max } });
  }
  if (request.hold?.step !== undefined) {
    const tally = newOperation("add", (request.key + TALLY_SUFFIX) as ByteString, "", {});
    ops.push({ ...tally, addition: { amount: request.increase ?? -sumOf(request.adds) } });
  }
  return ops;
}

/** Checks the reason of a decline against the proven version of its key before the record. */
async function proveReason(
  prover: Prover,
  record: StoredRecord,
  reason: DeclineReason,
  version: LedgerRecord | undefined,
  context: Context,
): Promise<void> {
  const live = version?.op === "put" ? version : undefined;
  const balance =
    live && (await readBalance(prover, live, guessBalance(record, reason, live), context));
  const account = { balance, terms: termsOf(live?.contentType ?? "") };
  check(isExplained(record, reason, account), "the account does not explain the decline");
}

/** Returns the balance of a version, if it follows from the reason. That saves reading its value. */
function guessBalance(
  { adds }: StoredRecord,
  reason: DeclineReason,
  { valueHash }: LedgerRecord,
): bigint | undefined {
  let guess = reason.balance ?? 0n;
  for (const add of adds.filter(({ key }) => key === reason.key)) {
    if (sha256(String(guess) as ByteString) === valueHash) return guess;
    guess -= add.amount;
  }
  return undefined;
}
