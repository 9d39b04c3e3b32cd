import { toByteString, toBytes, toText } from "../base/bytes.js";
import { hashValue, sha256 } from "../base/sha256.js";
import {
  InconclusiveError,
  OutcomeUnknownError,
  VerificationError,
  check,
  isRejection,
} from "../errors.js";
import type { Context } from "../http/transport.js";
import type { ValueUpload } from "../http/upload.js";
import { type Operation, isEncrypted } from "../operation.js";
import { envelopeOf } from "../verify/envelope.js";
import { verifyPortable } from "../verify/inclusion.js";
import { parseCheckpoint } from "../verify/note.js";
import type { Claim, Send, WriteKey } from "../writes.js";
import { type Digest, expectedLeaf, proveAppended } from "./appended.js";
import { proveSums, settleAdds } from "./balances.js";
import { isJustified, proveConditions } from "./conditions.js";
import type { PendingWrite } from "./ownwrites.js";
import { type Prover, proofFailure } from "./prover.js";
import { min } from "./records.js";

export interface CheckedWrite {
  ops: readonly Operation[];
  key: WriteKey;
  prove: boolean;
  upload?: ValueUpload;
  send: Send;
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
export async function sendChecked(
  prover: Prover,
  write: CheckedWrite,
  context: Context,
): Promise<Claim> {
  const { ops, key, prove, upload, send } = write;
  const writes = ops.filter((op) => op.op !== "check");
  const isProven = prove || writes.some((op) => op.subject);
  const digests =
    writes.length === 1 ? [await digestOfOne(writes[0])] : isProven ? writes.map(digestOf) : [];
  await prover.trust.load(context);
  const pending = prover.own.begin(key.idempotencyKey, prover.knownSize, !key.isGenerated);
  const unknown = (cause: unknown) => {
    prover.own.markUnsettled(pending);
    if (cause instanceof OutcomeUnknownError) return cause;
    return writes.length > 0
      ? new OutcomeUnknownError(toText(key.idempotencyKey), proofFailure(cause))
      : proofFailure(cause);
  };

  // If the current state allows a rejected write, it is sent once more. The client then knows a
  // recent checkpoint, and a state since that checkpoint must justify a second rejection.
  let claim: Claim | undefined;
  for (let since: bigint | undefined; !claim; since = prover.knownSize) {
    try {
      claim = await send(prover.trust.size);
    } catch (error) {
      if (!isRejection(error)) throw error instanceof OutcomeUnknownError ? unknown(error) : error;
      if (upload && !upload.canRepeat()) since ??= pending.known;
      try {
        if (!(await isJustified(prover, error, ops, since, context))) {
          if (since === undefined) continue;
          throw unjustified();
        }
      } catch (failure) {
        const isVerdict =
          failure instanceof VerificationError || failure instanceof InconclusiveError;
        throw isVerdict ? unknown(failure) : proofFailure(failure);
      }
      throw error;
    }
  }

  try {
    const settled = claim.balances ? settleAdds(writes, claim.balances) : writes;
    for (const i of digests.keys()) if (settled[i].addition) digests[i] = digestOf(settled[i]);
    if (upload) {
      check(upload.sent, "the receipt arrived before the whole value was sent");
      digests[0] = { size: upload.sent.size, hash: upload.sent.digest() };
    }
    if (writes.length === 0)
      check(claim.seq >= pending.known, "the checks were evaluated on an old state");
    else if (!prover.own.canClaim(pending, claim.seq))
      await forgiveFailover(prover, pending, context);
    else if (claim.seq < pending.known && !prover.own.hasReceipt(claim.seq))
      await proveRepeated(
        prover,
        settled[0],
        digests.at(0) ?? digestOf(settled[0]),
        claim.seq,
        context,
      );
    verifyReceipt(prover, pending, ops, digests[0], claim);
    if (isProven || (writes.length === 1 && isEncrypted(writes[0], claim.encrypted)))
      await proveEntries(
        prover,
        settled,
        prove,
        digests,
        claim,
        claim.seq >= pending.known,
        context,
      );
    if (prove) {
      await proveConditions(prover, ops, claim.seq, context);
      if (claim.balances) await proveSums(prover, settled, claim.seq, context);
    }
  } catch (error) {
    throw unknown(error);
  }
  if (writes.length > 0)
    prover.own.record(
      pending,
      writes.map((op) => op.key),
      claim,
    );
  return claim;
}

/** Verifies that a receipt is new and, if it has a leaf hash, that it matches the request. */
export function verifyReceipt(
  prover: Prover,
  pending: PendingWrite,
  ops: readonly Operation[],
  digest: Digest,
  claim: Claim,
): void {
  const { seq, time, entry } = claim;
  const { own } = prover;
  if (entry) {
    // The leaf of an encrypted value cannot be predicted, so its entry is proven instead.
    const leaf = isEncrypted(ops[0], claim.encrypted)
      ? entry.leaf
      : expectedLeaf({ op: ops[0], digest, seq, time }, entry.principal);
    const isSame = entry.size === BigInt(digest.size) && entry.leaf === leaf;
    check(isSame, "the receipt does not match the request");
    prover.checkPrincipal(entry.principal);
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
  prover: Prover,
  pending: PendingWrite,
  context: Context,
): Promise<void> {
  const { own, trust } = prover;
  const pinned = trust.size;
  await trust.refresh(context);
  if (prover.own !== own) pending.known = min(pending.known, pinned);
}

export function unjustified(): VerificationError {
  return new VerificationError(
    "verification failed: the server rejected the write, but the key's proven state allows it",
  );
}

/** Proves that an earlier entry is the requested one. Ciphertext cannot be predicted. */
async function proveRepeated(
  prover: Prover,
  op: Operation,
  digest: Digest,
  seq: bigint,
  context: Context,
): Promise<void> {
  const record = await prover.proveIncluded(op.key, seq, context);
  const isSame = record.op === op.op && (envelopeOf(record) ?? record.valueHash === digest.hash);
  check(isSame, "the repeated entry does not match the request");
}

/** Proves the entries of a write: all of them with `prove`, and otherwise the encrypted ones. */
async function proveEntries(
  prover: Prover,
  ops: Operation[],
  prove: boolean,
  digests: Digest[],
  claim: Claim,
  isNew: boolean,
  context: Context,
): Promise<void> {
  const { seq, time, proof, hint } = claim;
  const writes = ops.flatMap((op, i) => {
    const encrypted = isEncrypted(op, claim.encrypted);
    return prove || encrypted
      ? { op, digest: digests[i], seq: seq + BigInt(i), time, encrypted }
      : [];
  });
  const first = proof ? verifyPortable(proof) : undefined;
  const checkpoint = claim.checkpoint ? parseCheckpoint(claim.checkpoint) : first?.checkpoint;
  if (checkpoint) await prover.trust.accept(checkpoint, context, hint);
  if (prove) await prover.trust.cover(seq + BigInt(writes.length), context);
  check(!first || first.record.seq === seq, "the proof in the receipt is that of another entry");
  const records = await proveAppended(prover, writes, context, first?.record);
  for (const { principal } of records) {
    prover.checkPrincipal(principal);
    if (isNew && prover.access.identity().accessKey) prover.own.principal = principal;
  }
}

async function digestOfOne({ value }: Operation): Promise<Digest> {
  const bytes = toBytes(value);
  return { size: bytes.length, hash: await hashValue(bytes) };
}
