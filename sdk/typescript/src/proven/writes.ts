import { type ByteString, toByteString, toBytes, toText } from "../base/bytes.js";
import { type Hash, hashValue, sha256 } from "../base/sha256.js";
import {
  OutcomeUnknownError,
  type ServerError,
  VerificationError,
  check,
  hasCode,
  isNotFound,
} from "../errors.js";
import type { Context } from "../http/transport.js";
import type { ValueUpload } from "../http/upload.js";
import type { Operation } from "../operation.js";
import { envelopeOf } from "../verify/envelope.js";
import { verifyPortable } from "../verify/inclusion.js";
import { type LedgerRecord, leafOf } from "../verify/record.js";
import type { Claim, WriteKey } from "../writes.js";
import { isJustified, proveConditions } from "./conditions.js";
import { readBack } from "./inclusion.js";
import type { PendingWrite } from "./ownwrites.js";
import { type Prover, proofFailure } from "./prover.js";
import { MAX_RUN, min } from "./records.js";

/** The size and hash of a value that was sent. */
export interface Digest {
  size: number;
  hash: Hash;
}

export interface CheckedWrite {
  ops: readonly Operation[];
  key: WriteKey;
  prove: boolean;
  upload?: ValueUpload;
  send: () => Promise<Claim>;
}

/** Reports whether an error is a statement about a key, which must be proven like a read. */
export function isRejection(error: unknown): error is ServerError {
  return isNotFound(error) || hasCode(error, "precondition_failed");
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
  const digests =
    writes.length === 1 ? [await digestOfOne(writes[0])] : prove ? writes.map(digestOf) : [];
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
      claim = await send();
    } catch (error) {
      if (!isRejection(error)) throw error instanceof OutcomeUnknownError ? unknown(error) : error;
      if (upload && !upload.canRepeat()) since ??= pending.known;
      try {
        if (!(await isJustified(prover, error, ops, since, context))) {
          if (since === undefined) continue;
          throw unjustified();
        }
      } catch (failure) {
        throw failure instanceof VerificationError ? unknown(failure) : proofFailure(failure);
      }
      throw error;
    }
  }

  try {
    if (upload) {
      check(upload.sent, "the receipt arrived before the whole value was sent");
      digests[0] = { size: upload.sent.size, hash: upload.sent.digest() };
    }
    if (writes.length === 0)
      check(claim.seq >= pending.known, "the checks were evaluated on an old state");
    else if (!prover.own.canClaim(pending, claim.seq))
      await forgiveFailover(prover, pending, context);
    verifyReceipt(prover, pending, ops, digests[0], claim);
    if (prove) {
      await proveEntries(prover, writes, digests, claim, claim.seq >= pending.known, context);
      await proveConditions(prover, ops, claim.seq, context);
    }
  } catch (error) {
    throw unknown(error);
  }
  if (writes.length > 0)
    prover.own.record(
      pending,
      writes.map((op) => op.key),
      claim.seq,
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
    // The leaf of an encrypted value cannot be predicted, but it is not that of the plaintext.
    const isPlain = entry.leaf === expectedLeaf(ops[0], digest, seq, time, entry.principal);
    const isSame = entry.size === BigInt(digest.size) && isPlain === !ops[0].subject;
    check(isSame, "the receipt does not match the request");
    own.checkPrincipal(entry.principal);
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

/** Proves that the entries from the receipt's seq on are those that were requested. */
async function proveEntries(
  prover: Prover,
  writes: Operation[],
  digests: Digest[],
  claim: Claim,
  isNew: boolean,
  context: Context,
): Promise<void> {
  const end = claim.seq + BigInt(writes.length);
  let records: LedgerRecord[] = [];
  if (claim.proof) {
    const { record, checkpoint } = verifyPortable(claim.proof);
    await prover.trust.accept(checkpoint, context);
    records = [record];
  }
  const tree = await prover.trust.cover(end, context);
  let canReadBundles = true;
  for (const [i, op] of writes.entries()) {
    const seq = claim.seq + BigInt(i);
    if (records.length === 0 && canReadBundles) {
      try {
        records = await prover.records.read(seq, min(seq + MAX_RUN, end), tree, context);
      } catch (error) {
        if (!hasCode(error, "forbidden")) throw error;
        canReadBundles = false;
      }
    }
    const record = records.shift() ?? (await prover.proveIncluded(op.key, seq, context));
    const { leaf, principal } = record;
    const stored = op.subject
      ? await proveEncrypted(prover, op, digests[i], record, context)
      : undefined;
    check(
      leaf === expectedLeaf(op, digests[i], seq, claim.time, principal, stored),
      "the proven entry does not match the request",
    );
    prover.own.checkPrincipal(principal);
    if (isNew && prover.access.identity.secretHash) prover.own.principal = principal;
  }
}

/** Proves that a record encrypts the value of a put for its subject, and returns the record. */
async function proveEncrypted(
  prover: Prover,
  op: Operation,
  digest: Digest,
  record: LedgerRecord,
  context: Context,
): Promise<LedgerRecord> {
  const envelope = envelopeOf(record);
  check(envelope, "the value was stored without its subject, and cannot be erased");
  const { value, subject } = await readBack(prover, record, context);
  const isSame =
    !value || (subject?.name === op.subject && (await hashValue(value)) === digest.hash);
  check(
    isSame && envelope.contentType === op.contentType,
    "the proven entry does not match the request",
  );
  return record;
}

/** `encrypted` supplies the fields that the server chooses for a value with a subject. */
function expectedLeaf(
  { op, key, contentType }: Operation,
  digest: Digest,
  seq: bigint,
  time: bigint,
  principal: ByteString,
  encrypted?: LedgerRecord,
): Hash {
  const [size, valueHash] = [BigInt(digest.size), encrypted?.valueHash ?? digest.hash];
  return leafOf({
    op: op === "put" ? op : "delete",
    seq,
    time,
    key,
    contentType: encrypted?.contentType ?? contentType,
    principal,
    size,
    valueHash,
  });
}

async function digestOfOne({ value }: Operation): Promise<Digest> {
  const bytes = toBytes(value);
  return { size: bytes.length, hash: await hashValue(bytes) };
}
