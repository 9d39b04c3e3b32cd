import { type ByteString, toByteString, toBytes, toText } from "../base/bytes.js";
import { hashValue, sha256 } from "../base/sha256.js";
import {
  InconclusiveError,
  OutcomeUnknownError,
  UnprovenWriteError,
  VerificationError,
  check,
  isRejection,
} from "../errors.js";
import type { Context } from "../http/transport.js";
import type { ValueUpload } from "../http/upload.js";
import { type Operation, hasCondition, isEncrypted } from "../operation.js";
import { envelopeOf } from "../verify/envelope.js";
import { verifyPortable } from "../verify/inclusion.js";
import type { LedgerRecord } from "../verify/record.js";
import { type Claim, type Send, type WriteKey, countWrites } from "../writes.js";
import { type Digest, expectedLeaf, isCommitted, proveAppended } from "./appended.js";
import { type AttachedProofs, chooseForConditions, requestProofs } from "./attached.js";
import { proveSums, settleAdds } from "./balances.js";
import { isJustified, proveConditions } from "./conditions.js";
import { proofFailure } from "./failure.js";
import { fetchInclusion, proveIncluded } from "./inclusion.js";
import type { PendingWrite } from "./ownwrites.js";
import type { Prover, Using } from "./prover.js";
import { max, min } from "./records.js";
import { ignoreIfRetired } from "./retired.js";
import { isMissingProof, repeatUntilProven } from "./unproven.js";
import { type KeyProver, selectAll } from "./versions.js";

/** The proven version of each key before a write. */
export type Preceding = ReadonlyMap<ByteString, LedgerRecord | undefined>;

/** What a receipt is compared with. */
export interface RequestedWrite {
  ops: readonly Operation[];
  key: WriteKey;
  prove: boolean;
  upload?: ValueUpload;
  /** The keys without an operation whose preceding versions `checkProven` needs. */
  otherKeys?: readonly ByteString[];
  /** Makes the caller's own checks of a proven write, given its entries. */
  checkProven?: (records: LedgerRecord[], preceding: Preceding) => void | Promise<void>;
}

export interface CheckedWrite extends RequestedWrite {
  send: Send;
}

/** What the client knew before it first sent a write, and the proofs that it has requested. */
export interface Sent {
  pending: PendingWrite;
  proofs: AttachedProofs;
}

export function digestOf({ value }: Operation): Digest {
  const bytes =
    typeof value === "string" && value.length < 256 ? toByteString(value) : toBytes(value);
  return { size: bytes.length, hash: sha256(bytes) };
}

/**
 * Sends a write and verifies the response. If that fails, the outcome is unknown, because only the
 * server has claimed that the write was applied or rejected.
 */
export function sendChecked(prover: Prover, write: CheckedWrite, context: Context): Promise<Claim> {
  const { upload } = write;
  let claim: Claim | undefined;
  const send: Send = async (proofs) => {
    // If the value cannot be sent twice, only the proof of its receipt is requested again.
    if (!claim || !upload || upload.canRepeat()) claim = await write.send(proofs);
    return claim;
  };
  const attempt = () => sendAndVerify(prover, { ...write, send }, context);
  return repeatUntilProven(prover.transport, attempt, context);
}

async function sendAndVerify(
  prover: Prover,
  write: CheckedWrite,
  context: Context,
): Promise<Claim> {
  const { ops, key, prove, upload, send } = write;
  const digests = await digestWrites(write);
  // A batch of only checks is a read.
  if (countWrites(ops) === 0) await prover.trust.load(context);
  if (prove) await prover.transport.clearFirstEndpoint(context);
  const hasDependentKeys = prove && dependentKeys(write).length > 0;
  const proofs = await requestProofs(prover, prove, hasDependentKeys, context);
  const pending = beginWrite(prover, key);
  const unknown = (cause: unknown) => toUnknown(prover, write, pending, cause);

  // If the current state allows a rejected write, it is sent once more. The client then knows a
  // recent checkpoint, and a state since that checkpoint must justify a second rejection.
  let claim: Claim | undefined;
  for (let since: bigint | undefined; !claim; since = prover.known.size) {
    try {
      claim = await send(proofs.query);
    } catch (error) {
      if (!isRejection(error)) throw error instanceof OutcomeUnknownError ? unknown(error) : error;
      if (upload && !upload.canRepeat()) since ??= pending.known;
      try {
        await prover.trust.load(context);
        if (!(await isJustified(prover, error, ops, since, context))) {
          if (since === undefined) continue;
          throw unjustified(prover);
        }
      } catch (failure) {
        const isVerdict =
          failure instanceof VerificationError || failure instanceof InconclusiveError;
        throw isVerdict ? unknown(failure) : proofFailure(failure);
      }
      throw error;
    }
  }
  return verifyClaim(prover, write, { pending, proofs }, claim, context, digests);
}

/** Verifies the receipt of a write, and adds its verdicts. If that fails, the outcome is unknown. */
export async function verifyClaim(
  prover: Prover,
  write: RequestedWrite,
  { pending, proofs }: Sent,
  claim: Claim,
  context: Context,
  digests?: Digest[],
): Promise<Claim> {
  const { ops, key, prove, upload } = write;
  const writes = ops.filter((op) => op.op !== "check");
  const keys = prove ? dependentKeys(write) : [];
  digests ??= await digestWrites(write);
  try {
    const settled = claim.balances
      ? settleAdds(writes, claim.balances, key.idempotencyKey)
      : writes;
    for (const i of digests.keys()) if (settled[i].addition) digests[i] = digestOf(settled[i]);
    if (upload) {
      check(upload.sent, "the receipt arrived before the whole value was sent");
      digests[0] = upload.sent;
    }
    forgetLostEntries(prover, pending);
    if (writes.length === 0) {
      if (claim.seq < pending.known) await forgiveFailover(prover, pending, context);
      check(claim.seq >= pending.known, "the checks were evaluated on an old state");
    } else if (!prover.known.own.canClaim(pending, claim.seq))
      await forgiveFailover(prover, pending, context);
    else if (claim.seq < pending.known && !prover.known.own.hasReceipt(claim.seq))
      await proveRepeated(
        prover,
        settled[0],
        digests.at(0) ?? digestOf(settled[0]),
        claim.seq,
        context,
      );
    verifyReceipt(prover, pending, ops, digests[0], claim);
    if (needsEntries(write) || (writes.length === 1 && isEncrypted(writes[0], claim.encrypted))) {
      const { seq, time, encrypted } = claim;
      const shown = await proofs.acceptEntries(claim);
      const appended = settled
        .map((op, i) => ({ op, digest: digests[i], seq: seq + BigInt(i), time }))
        .filter(({ op }) => prove || isEncrypted(op, encrypted));
      const lacksPortable = prove && claim.entry && !claim.proof;
      const portable = lacksPortable
        ? await fetchPortable(prover, claim, writes[0].key, context)
        : await acceptPortable(prover, claim, proofs.query.since, context);
      const known = shown ?? (portable && { proven: new Map([[seq, portable]]) });
      const records = await proveAppended(prover, appended, context, known);
      if (prove && claim.balances) {
        claim.committed = settled.every((op, i) => !op.addition || isCommitted(op, records[i]));
        // This request asked for commitments, so an earlier one has appended records without them.
        claim.repeated = !claim.committed;
      }
      for (const { principal, leaf } of records) {
        check(leaf === (portable?.leaf ?? leaf), "the receipt has the proof of another entry");
        checkPrincipal(prover, principal);
        const isNew = seq >= pending.known && !claim.repeated;
        if (isNew && prover.access.identity().accessKey) prover.known.own.principal = principal;
      }
      if (prove) {
        await prover.trust.cover(seq, context);
        const preceding = await provePreceding(prover, keys, claim, proofs, context);
        await proveConditions(prover, ops, seq, preceding, context);
        await proveSums(prover, settled, preceding, context);
        await write.checkProven?.(records, preceding);
        // Each condition has the first choice, or a fallback that is at least as strong.
        const hasConditions = keys.length > 0 || ops.some((op) => op.range);
        claim.signed = hasConditions && !!chooseForConditions(prover.access)?.guarantee.signed;
      }
    }
  } catch (error) {
    const isUnproven = prove && isMissingProof(error, context);
    const Class = isUnproven ? UnprovenWriteError : OutcomeUnknownError;
    throw toUnknown(prover, write, pending, error, Class);
  }
  const written = writes.map((op) => op.key);
  if (written.length > 0) prover.known.own.record(pending, written, claim);
  else prover.known.own.size = max(prover.known.own.size, claim.seq);
  return claim;
}

/** Notes that a write is unsettled, and returns the error of its call. */
function toUnknown(
  prover: Using<"known" | "trust">,
  { ops, key }: RequestedWrite,
  pending: PendingWrite,
  cause: unknown,
  Class = OutcomeUnknownError,
): unknown {
  forgetLostEntries(prover, pending);
  prover.known.own.markUnsettled(pending);
  if (cause instanceof OutcomeUnknownError) return cause;
  return countWrites(ops) > 0
    ? new Class(toText(key.idempotencyKey), proofFailure(cause))
    : proofFailure(cause);
}

/** Reports whether the client proves entries of a write, whatever its receipt says. */
function needsEntries({ ops, prove }: RequestedWrite): boolean {
  return prove || ops.some((op) => op.subject);
}

/** Returns the digests of a write's values, if its verification needs them. */
async function digestWrites(write: RequestedWrite): Promise<Digest[]> {
  const writes = write.ops.filter((op) => op.op !== "check");
  if (writes.length === 1) return [await digestOfOne(writes[0])];
  return needsEntries(write) ? writes.map(digestOf) : [];
}

/** Notes what the client knows before it first sends a write. The trust state must be loaded. */
export function beginWrite(
  { known, trust }: Using<"known" | "trust">,
  key: WriteKey,
): PendingWrite {
  return known.own.begin(key.idempotencyKey, known.size, trust.era, !key.isGenerated);
}

/** Returns the keys whose preceding versions decide the result of a write. */
function dependentKeys({ ops, otherKeys = [] }: RequestedWrite): ByteString[] {
  const dependent = ops.filter((op) => !op.range && (op.addition ?? hasCondition(op)));
  return [...new Set([...dependent.map((op) => op.key), ...otherKeys])];
}

/** Checks that an entry names the access key as its writer, once a proof has shown that name. */
export function checkPrincipal(
  { known, transport }: Using<"known" | "transport">,
  name: ByteString,
): void {
  const isExpected = name === (known.own.principal ?? name) || transport.credentials.hasKeyChanged;
  check(isExpected, "the entry names another writer than the access key");
}

/** Verifies that a receipt is new and, if it has a leaf hash, that it matches the request. */
export function verifyReceipt(
  prover: Using<"known" | "transport">,
  pending: PendingWrite,
  ops: readonly Operation[],
  digest: Digest,
  claim: Claim,
): void {
  const { seq, time, entry } = claim;
  const { own } = prover.known;
  if (entry) {
    // The leaf of an encrypted value cannot be predicted, so its entry is proven instead.
    const leaf = isEncrypted(ops[0], claim.encrypted)
      ? entry.leaf
      : expectedLeaf({ op: ops[0], digest, seq, time }, entry.principal);
    const isSame = entry.size === BigInt(digest.size) && entry.leaf === leaf;
    check(isSame, "the receipt does not match the request");
    checkPrincipal(prover, entry.principal);
  }
  check(
    ops.every(({ ifSeq }) => ifSeq === undefined || ifSeq < seq),
    "the receipt precedes the version that it replaces",
  );
  const isRead = ops.every((op) => op.op === "check");
  check(
    isRead || own.canClaim(pending, seq),
    "the receipt names an entry that existed before the write",
  );
}

/** Forgets what a write knew from earlier receipts, if a failover has voided them. */
export async function forgiveFailover(
  { known, trust }: Using<"known" | "trust">,
  pending: PendingWrite,
  context: Context,
): Promise<void> {
  const { own } = known;
  const pinned = trust.size;
  await trust.refresh(context);
  if (known.own !== own) pending.known = min(pending.known, pinned);
  forgetLostEntries({ trust }, pending);
}

/** Forgets what a write knew, if the client has taken over an accepted loss since. */
function forgetLostEntries({ trust }: Using<"trust">, pending: PendingWrite): void {
  if (pending.era !== trust.era) pending.known = 0n;
}

/** Returns the error for a rejection that the key's proven state does not justify. */
export function unjustified({ transport }: Using<"transport">): Error {
  if (transport.hasUsedArchive) {
    // Only a member rejects writes, and the proven state may be older than the member's.
    return new InconclusiveError(
      "the server rejected the write, and an archive reader that may lag has served the key's state; send writes only to members",
    );
  }
  return new VerificationError(
    "verification failed: the server rejected the write, but the key's proven state allows it",
  );
}

/** Proves that an earlier entry is the requested one. Ciphertext cannot be predicted. */
async function proveRepeated(
  prover: Using<"transport" | "trust" | "freshness" | "answers">,
  op: Operation,
  digest: Digest,
  seq: bigint,
  context: Context,
): Promise<void> {
  const record = await proveIncluded(prover, op.key, seq, context);
  // An earlier add can have left the same balance, but it commits to another request.
  const hasType = record.contentType === op.contentType || isCommitted(op, record);
  const hasContent = hasType && record.valueHash === digest.hash;
  const isCiphertext = !op.addition && !!envelopeOf(record);
  check(
    record.op === op.op && (hasContent || isCiphertext),
    "the repeated entry does not match the request",
  );
}

/** Returns the record in the portable proof of a receipt, if it has one. */
async function acceptPortable(
  prover: Using<"transport" | "trust" | "freshness">,
  claim: Claim,
  since: bigint,
  context: Context,
) {
  const { proof, consistency = [] } = claim;
  if (!proof) return undefined;
  const included = verifyPortable(proof);
  try {
    await prover.trust.acceptProof({ ...included, consistency }, since, context, true);
  } catch (error) {
    ignoreIfRetired(error);
    return fetchPortable(prover, claim, included.record.key, context);
  }
  return included.record;
}

/** Gives a receipt a new portable proof, and returns its record. */
async function fetchPortable(
  prover: Using<"transport" | "trust" | "freshness">,
  claim: Claim,
  key: ByteString,
  context: Context,
) {
  const included = await fetchInclusion(prover, key, claim.seq, context);
  claim.proof = await prover.trust.chains.formatProof(included, context);
  return included.record;
}

/** Returns the newest version of each key before a write. It asks unless the receipt proves them. */
async function provePreceding(
  prover: KeyProver,
  keys: ByteString[],
  claim: Claim,
  proofs: AttachedProofs,
  context: Context,
) {
  const { seq } = claim;
  if (keys.length === 0 || seq === 0n) return new Map<ByteString, undefined>();
  const wanted = { seq: seq - 1n, values: false };
  let records = await proofs.findPreceding(claim, keys);
  if (!records) {
    const { result } = await selectAll(prover, keys, wanted, context);
    records = result.selections.map((selection) => selection.record);
  }
  keys.forEach((key, i) => prover.known.own.expect(key, wanted)(records[i]));
  return new Map(keys.map((key, i) => [key, records[i]]));
}

async function digestOfOne({ value }: Operation): Promise<Digest> {
  const bytes = toBytes(value);
  return { size: bytes.length, hash: await hashValue(bytes) };
}
