import { type CallOptions, backoff, sleep } from "./base/async.js";
import { toText } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import type { Call, Calls } from "./calls.js";
import { ConditionFailedError, OutcomeUnknownError, checkArgument, hasCode } from "./errors.js";
import type { Context, Transport } from "./http/transport.js";
import { keyPath } from "./http/url.js";
import type { Operation } from "./operation.js";
import { proveEarlierAdds, proveEarlierEntries } from "./proven/earlier.js";
import { proofFailure } from "./proven/failure.js";
import type { Prover } from "./proven/prover.js";
import { PlainReader, type Reader } from "./reader.js";
import { Transaction } from "./transaction.js";
import {
  type BatchReceipt,
  type Claim,
  type WriteKey,
  parseBatchReceipt,
  resolveKey,
  toBatchReceipt,
} from "./writes.js";

const MIN_BACKOFF_MS = 2;
const MAX_BACKOFF_MS = 500;
const CONFLICTS = ["precondition_failed", "key_not_found", "value_erased"];

export interface TransactOptions extends CallOptions {
  /** Identifies the transaction: of all calls with this key, at most one appends entries. */
  idempotencyKey?: string;
  /** Limits how often the function runs. The default is 100. */
  attempts?: number;
  /**
   * Is like `prove` of a batch. For a `repeated` result, the entries and balances
   * of the earlier commit are proven to be in the ledger. If it has adds, the function runs on the
   * state before it, and the receipt is `committed` if the function makes the same adds.
   */
  prove?: boolean;
}

/**
 * The outcome of a transaction. `receipt` is undefined if it wrote nothing. If `repeated` is set,
 * an earlier call with the idempotency key was applied, so this call has no `value`.
 */
export type TransactResult<T> =
  | { repeated: false; value: T; receipt?: BatchReceipt }
  | { repeated: true; value?: undefined; receipt: BatchReceipt };

type Commit = (ops: Operation[], call: Call, context: Context) => Promise<BatchReceipt>;

/** Runs `body` until its writes commit. All attempts are one call, with one idempotency key. */
export async function transact<T>(
  transport: Transport,
  reader: Reader,
  prover: Prover | undefined,
  calls: Calls,
  commit: Commit,
  body: (tx: Transaction) => T | Promise<T>,
  options: TransactOptions,
): Promise<TransactResult<T>> {
  const { attempts = 100, signal } = options;
  checkArgument(Number.isInteger(attempts) && attempts > 0, "attempts must be 1 or more");
  // The ledger must remember a generated key too, because the caller may finish the transaction.
  const call = calls.begin(options.idempotencyKey, { isBrief: false, canRerun: true });
  const { key } = call;
  const fail = (error: unknown): never => {
    throw calls.keepUnknown(key, error);
  };
  const findEarlier = async () =>
    key.isGenerated ? undefined : lookUp(transport, key, { signal }).catch(fail);

  await resolveKey(transport, key, { signal }).catch(fail);
  let earlier = await findEarlier();
  for (let attempt = 1; !earlier; attempt++) {
    const context: Context = { signal };
    let batch: Operation[] | undefined;
    try {
      const [value, ops] = await new Transaction(reader, new PlainReader(transport), context).run(
        body,
      );
      batch = ops;
      if (ops.length > 0)
        return { repeated: false, value, receipt: await commit(ops, call, context) };
      earlier = await findEarlier();
      if (!earlier) return { repeated: false, value };
    } catch (error) {
      const isConflict =
        hasCode(error, "history_changed") ||
        // An add that requires its key has not read it, so another attempt would be no different.
        (batch && hasCode(error, ...CONFLICTS) && !batch[error.opIndex ?? 0]?.ifExists);
      if (!isConflict) {
        // The function may have seen the effect of a concurrent call with the same key. Its verdict,
        // such as "insufficient funds", would then hide that the transaction was applied.
        if (!batch || hasCode(error, "idempotency_mismatch")) earlier = await findEarlier();
        if (!earlier) fail(error);
      } else if (attempt < attempts) {
        await sleep(backoff(attempt, MIN_BACKOFF_MS, MAX_BACKOFF_MS), signal).catch(fail);
      } else {
        const message = `the transaction conflicted with other writes in ${attempts} attempts`;
        const { rejections } = error;
        fail(
          new ConditionFailedError(message, {
            status: 412,
            code: "precondition_failed",
            rejections,
          }),
        );
      }
    }
  }
  const { count, claim } = earlier;
  if (prover && options.prove) {
    try {
      const context = { signal };
      const records = await proveEarlierEntries(prover, claim, count, context);
      if (claim.balances) {
        const tx = new Transaction(reader, prover.plain, context, claim.seq);
        const writes = await findWrites(tx, body);
        const verdicts =
          writes.length === count
            ? await proveEarlierAdds(prover, writes, key.idempotencyKey, claim, records, context)
            : { committed: false };
        Object.assign(claim, verdicts);
      }
    } catch (error) {
      throw new OutcomeUnknownError(toText(key.idempotencyKey), proofFailure(error));
    }
  }
  return { repeated: true, receipt: toBatchReceipt(claim, count) };
}

/**
 * Returns the writes of `body` in the state before an earlier commit. Transactions are serializable,
 * so the earlier call has read the same values. If `body` throws, that call had another function.
 */
async function findWrites(
  tx: Transaction,
  body: (tx: Transaction) => unknown,
): Promise<Operation[]> {
  try {
    const [, ops] = await tx.run(body);
    return ops.filter((op) => op.op !== "check");
  } catch (error) {
    if (tx.hasFailed) throw error;
    return [];
  }
}

/** Returns what the write with an idempotency key has appended. No proof covers this. */
async function lookUp(
  transport: Transport,
  key: WriteKey,
  context: Context,
): Promise<{ claim: Claim; count: number } | undefined> {
  try {
    const outcome = Fields.parse(
      await transport.get(keyPath("/v1/idempotency/", key.idempotencyKey), context),
    );
    const claim = { ...parseBatchReceipt(outcome), replayed: true };
    return { claim, count: Number(outcome.uint("count")) };
  } catch (error) {
    if (hasCode(error, "idempotency_key_not_found")) return undefined;
    throw error;
  }
}
