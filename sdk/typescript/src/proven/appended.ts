// Proves that the entries which a server claims to have appended are those that were requested.

import type { ByteString } from "../base/bytes.js";
import { type Hash, hashValue } from "../base/sha256.js";
import type { Listed } from "../entry.js";
import { check, hasCode } from "../errors.js";
import type { Context } from "../http/transport.js";
import { type Operation, isEncrypted } from "../operation.js";
import { envelopeOf } from "../verify/envelope.js";
import { type LedgerRecord, leafOf } from "../verify/record.js";
import { readBack } from "./inclusion.js";
import { verifyListed } from "./lists.js";
import type { Prover } from "./prover.js";
import { MAX_RUN, max, min } from "./records.js";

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
  /** Set if the write is known to have a subject. */
  encrypted?: boolean;
}

const MISMATCH = "the proven entry does not match the request";

/** Returns the proven records of writes. `first` is that of the first write, if it is known. */
export async function proveAppended(
  prover: Prover,
  writes: Appended[],
  context: Context,
  first?: LedgerRecord,
): Promise<LedgerRecord[]> {
  const end = writes.reduce((end, { seq }) => max(end, seq + 1n), 0n);
  const records: LedgerRecord[] = [];
  let [run, readsBundles] = [first ? [first] : [], writes.length > 1 || !writes[0]?.encrypted];
  for (const write of writes) {
    const { op, seq } = write;
    const find = () =>
      run.length > 0 && seq >= run[0].seq ? run.at(Number(seq - run[0].seq)) : undefined;
    if (!find() && readsBundles) {
      try {
        const tree = await prover.trust.cover(end, context);
        run = await prover.records.read(seq, min(seq + MAX_RUN, end), tree, context);
      } catch (error) {
        if (!hasCode(error, "forbidden")) throw error;
        readsBundles = false;
      }
    }
    const record = find() ?? (await prover.proveIncluded(op.key, seq, context));
    verifyRecord(write, record);
    records.push(record);
  }
  const encrypted = writes.flatMap((write, i) =>
    isEncrypted(write.op, !!envelopeOf(records[i])) ? { ...write, record: records[i] } : [],
  );
  await provePlaintexts(prover, encrypted, end, context);
  return records;
}

/** Returns the leaf hash of a write. `encrypted` has the fields that the server chooses. */
export function expectedLeaf(
  { op, digest, seq, time }: Appended,
  principal: ByteString,
  encrypted?: LedgerRecord,
): Hash {
  return leafOf({
    op: op.op === "put" ? "put" : "delete",
    seq,
    time,
    key: op.key,
    contentType: (encrypted ?? op).contentType,
    principal,
    size: BigInt(digest.size),
    valueHash: encrypted?.valueHash ?? digest.hash,
  });
}

function verifyRecord(write: Appended, record: LedgerRecord): void {
  const envelope = envelopeOf(record);
  const hasSubject = isEncrypted(write.op, !!envelope);
  if (hasSubject) {
    check(envelope, "the value was stored without its subject, and cannot be erased");
    check(envelope.contentType === write.op.contentType, MISMATCH);
  }
  const leaf = expectedLeaf(write, record.principal, hasSubject ? record : undefined);
  check(record.leaf === leaf, MISMATCH);
}

/** Reads encrypted values back, because only their salts show what their records commit to. */
async function provePlaintexts(
  prover: Prover,
  writes: (Appended & { record: LedgerRecord })[],
  end: bigint,
  context: Context,
): Promise<void> {
  let page: (Listed | null)[] = [];
  for (const [i, { op, digest, record }] of writes.entries()) {
    if (page.length === 0 && i + 1 < writes.length) {
      const keys = writes.slice(i).map(({ op }) => op.key);
      page = (await prover.plain.fetchMany(keys, { seq: end - 1n }, context)).listed;
    }
    const listed = page.shift();
    const { value, subject } = await (listed?.record.seq === record.seq && !listed.missing
      ? verifyListed(prover, listed, record, false, context)
      : readBack(prover, record, context));
    if (!value) continue; // It is proven to be erased already.
    const isSameSubject = !op.subject || subject?.name === op.subject;
    check(isSameSubject && (await hashValue(value)) === digest.hash, MISMATCH);
  }
}
