// Proves that the entries which a server claims to have appended are those that were requested.

import { isCommitmentTo } from "../balance.js";
import type { ByteString } from "../base/bytes.js";
import { type Hash, hashValue } from "../base/sha256.js";
import { check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { type Operation, isEncrypted } from "../operation.js";
import { envelopeOf } from "../verify/envelope.js";
import { type LedgerRecord, leafOf } from "../verify/record.js";
import type { Shown } from "../verify/stateproof/view.js";
import { readBack } from "./inclusion.js";
import type { Using } from "./prover.js";

/** The size and hash of a value that was sent. */
export interface Digest {
  size: number;
  hash: Hash;
}

/** A put or delete, with the entry that its receipt names. */
export interface Appended {
  op: Operation;
  digest: Digest;
  seq: bigint;
  time: bigint;
}

/** One request proves this many entries, and about this many bytes of their values. */
export const MAX_INCLUDED = 10_000;
const MAX_INCLUDED_BYTES = 6 << 20;
const MISMATCH = "the proven entry does not match the request";

/** Returns the proven records of writes. It asks for those that are not `shown` already. */
export async function proveAppended(
  prover: Using<"answers" | "plain" | "erasures">,
  writes: Appended[],
  context: Context,
  shown?: Partial<Shown>,
): Promise<LedgerRecord[]> {
  const records: LedgerRecord[] = [];
  let bytes = 0;
  for (const [i, write] of writes.entries()) {
    if (!shown?.proven?.has(write.seq) || bytes > MAX_INCLUDED_BYTES) {
      const seqs = writes.slice(i, i + MAX_INCLUDED).map(({ seq }) => seq);
      [shown, bytes] = [await prover.answers.include(seqs, context), 0];
    }
    const record = shown.proven?.get(write.seq);
    check(record, "the server withholds the proof of a written entry");
    verifyRecord(write, record);
    records.push(record);
    if (!isEncrypted(write.op, !!envelopeOf(record))) continue;
    // Only the salt of an encrypted value shows what its record commits to.
    const sent = await shown.state?.withValue(record);
    bytes += sent?.value?.length ?? 0;
    const { value, subject } = sent?.value ? sent : await readBack(prover, record, context);
    if (!value) continue; // It is proven to be erased already.
    const isSameSubject = !write.op.subject || subject?.name === write.op.subject;
    check(isSameSubject && (await hashValue(value)) === write.digest.hash, MISMATCH);
  }
  return records;
}

/** Returns the leaf hash of a write. `stored` has the fields that the server chooses. */
export function expectedLeaf(
  { op, digest, seq, time }: Appended,
  principal: ByteString,
  stored?: LedgerRecord,
): Hash {
  return leafOf({
    op: op.op === "put" ? "put" : "delete",
    seq,
    time,
    key: op.key,
    contentType: (stored ?? op).contentType,
    principal,
    size: BigInt(digest.size),
    valueHash: stored && envelopeOf(stored) ? stored.valueHash : digest.hash,
  });
}

/** Reports whether an operation is a settled add, and a record commits to its request. */
export function isCommitted({ request }: Operation, record: LedgerRecord): boolean {
  return !!request && isCommitmentTo(request, record.contentType);
}

function verifyRecord(write: Appended, record: LedgerRecord): void {
  const envelope = envelopeOf(record);
  const hasSubject = isEncrypted(write.op, !!envelope);
  if (hasSubject) {
    check(envelope, "the value was stored without its subject, and cannot be erased");
    check(envelope.contentType === write.op.contentType, MISMATCH);
  }
  const isChosen = hasSubject || isCommitted(write.op, record);
  const leaf = expectedLeaf(write, record.principal, isChosen ? record : undefined);
  check(record.leaf === leaf, MISMATCH);
}
