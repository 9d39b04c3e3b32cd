// Proves the entries that an earlier call has appended under a transaction's idempotency key.

import { BALANCE_TYPE, hasCommitment } from "../balance.js";
import { type ByteString, toByteString } from "../base/bytes.js";
import { sha256 } from "../base/sha256.js";
import { VerificationError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Operation } from "../operation.js";
import type { LedgerRecord } from "../verify/record.js";
import type { Claim } from "../writes.js";
import { MAX_INCLUDED, isCommitted, proveAppended } from "./appended.js";
import { chooseForConditions } from "./attached.js";
import { proveSums, settleAdds } from "./balances.js";
import type { Prover } from "./prover.js";
import { selectAll } from "./versions.js";
import { checkPrincipal, digestOf } from "./writes.js";

/**
 * Returns the proven records of the `count` entries that a lookup of the key has claimed. It checks
 * that they can be one batch of this client, and that they have the claimed balances.
 */
export async function proveEarlierEntries(
  prover: Prover,
  { seq: first, time, balances = [] }: Claim,
  count: number,
  context: Context,
): Promise<LedgerRecord[]> {
  check(count > 0 && count <= MAX_INCLUDED, "a transaction cannot have that many entries");
  const seqs = Array.from({ length: count }, (_, i) => first + BigInt(i));
  await prover.trust.load(context);
  const shown = await prover.answers.include(seqs, context);
  const records = seqs.map((seq) => {
    const record = shown.proven.get(seq);
    check(record, "the server withholds the proof of a written entry");
    check(record.time === time, "an entry does not belong to the transaction");
    checkPrincipal(prover, record.principal);
    return record;
  });

  // A put can copy a balance, so the claim may list only some of these.
  const stored = records.filter((r) => r.contentType.startsWith(BALANCE_TYPE));
  const hashes = stored.map((r) => r.valueHash);
  let next = 0;
  for (const balance of balances) {
    next = hashes.indexOf(sha256(toByteString(String(balance))), next) + 1;
    check(next > 0, "a balance is not that of its entry");
  }
  return records;
}

/**
 * Proves that the entries of a claim commit to exactly the adds among `writes`, and that its
 * balances follow from those. `writes` must have one operation for each of the proven `records`.
 * The earlier call may have had another function, so other adds are not an error.
 */
export async function proveEarlierAdds(
  prover: Prover,
  writes: Operation[],
  idempotencyKey: ByteString,
  claim: Claim,
  records: LedgerRecord[],
  context: Context,
): Promise<Pick<Claim, "committed" | "signed">> {
  const { seq: first, time, balances = [] } = claim;
  const settled = trySettling(writes, balances, idempotencyKey);
  if (!settled) return { committed: false };
  const appended = settled.map((op, i) => ({
    op,
    digest: digestOf(op),
    seq: first + BigInt(i),
    time,
  }));
  const isExpected = (op: Operation, i: number) => {
    const record = records[i];
    if (op.addition) return record.key === op.key && isCommitted(op, record);
    // A put can have another value in each run, such as a time, but must not hide a further add.
    return !hasCommitment(record.contentType);
  };
  if (!settled.every(isExpected)) return { committed: false };

  const adds = appended.filter(({ op }) => op.addition);
  const proven = new Map(records.map((record) => [record.seq, record]));
  await proveAppended(prover, adds, context, { proven });
  const keys = [...new Set(adds.map(({ op }) => op.key))];
  const { result } = await selectAll(prover, keys, { seq: first - 1n, values: false }, context);
  const preceding = new Map(keys.map((key, i) => [key, result.selections[i].record]));
  await proveSums(prover, settled, preceding, context);
  return { committed: true, signed: !!chooseForConditions(prover.access)?.guarantee.signed };
}

/** Returns undefined if the balances cannot be those of these adds. */
function trySettling(writes: Operation[], balances: bigint[], idempotencyKey: ByteString) {
  if (writes.filter((op) => op.addition).length !== balances.length) return undefined;
  try {
    return settleAdds(writes, balances, idempotencyKey);
  } catch (error) {
    if (error instanceof VerificationError) return undefined;
    throw error;
  }
}
