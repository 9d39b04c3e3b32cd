// Proves the adds that an earlier call has appended under a transaction's idempotency key.

import { hasCommitment } from "../balance.js";
import type { ByteString } from "../base/bytes.js";
import { VerificationError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Operation } from "../operation.js";
import type { Claim } from "../writes.js";
import { isCommitted, proveAppended } from "./appended.js";
import { chooseForConditions } from "./attached.js";
import { proveSums, settleAdds } from "./balances.js";
import type { Prover } from "./prover.js";
import { selectAll } from "./versions.js";
import { digestOf } from "./writes.js";

/**
 * Proves that the entries of a claim commit to exactly the adds among `writes`, and that its
 * balances follow from those. `writes` must have as many operations as the claim has entries.
 * The earlier call may have had another function, so other adds are not an error.
 */
export async function proveEarlierAdds(
  prover: Prover,
  writes: Operation[],
  idempotencyKey: ByteString,
  claim: Claim,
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
  await prover.trust.load(context);
  const shown = await prover.answers.include(
    appended.map(({ seq }) => seq),
    context,
  );
  const isExpected = ({ op, seq }: (typeof appended)[number]) => {
    const record = shown.proven.get(seq);
    check(record, "the server withholds the proof of a written entry");
    if (op.addition) return record.key === op.key && isCommitted(op, record);
    // A put can have another value in each run, such as a time, but must not hide a further add.
    return !hasCommitment(record.contentType);
  };
  if (!appended.every(isExpected)) return { committed: false };

  const adds = appended.filter(({ op }) => op.addition);
  await proveAppended(prover, adds, context, shown);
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
