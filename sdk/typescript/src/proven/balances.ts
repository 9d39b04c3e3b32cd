// Proves the arithmetic of adds. The ledger stores only the resulting balance, so a proxy could
// otherwise alter an amount or a bound, or invent a rejection.

import {
  BALANCE_TYPE,
  type Balance,
  MAX_BALANCE_BYTES,
  applyAddition,
  balanceOf,
  encodeRequest,
} from "../balance.js";
import { type ByteString, toByteString } from "../base/bytes.js";
import { sha256 } from "../base/sha256.js";
import { type AddRejectedError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Operation } from "../operation.js";
import { envelopeOf } from "../verify/envelope.js";
import type { LedgerRecord } from "../verify/record.js";
import { readBack } from "./inclusion.js";
import type { Using } from "./prover.js";
import { max } from "./records.js";
import { type KeyProver, selectRecord } from "./versions.js";

const WRONG_SUM = "a balance is not the preceding version plus the amount";

/**
 * Replaces each add with the put that its claimed balance implies. It checks all that needs no
 * proof: the bounds, and each sum whose operand the batch itself has written.
 */
export function settleAdds(
  writes: Operation[],
  balances: bigint[],
  idempotencyKey: ByteString,
): Operation[] {
  let next = 0;
  const settled = writes.map((op, i): Operation => {
    if (!op.addition) return op;
    const balance = balances[next++];
    const isAllowed = applyAddition(balance - op.addition.amount, op.addition) === balance;
    check(isAllowed, "the add was accepted although it violates a bound");
    const request = encodeRequest(op.addition, i, writes.length, idempotencyKey);
    return {
      ...op,
      request,
      op: "put",
      value: String(balance),
      contentType: BALANCE_TYPE,
      noSubject: true,
    };
  });

  const previous = new Map<ByteString, Operation>();
  for (const op of settled) {
    const earlier = previous.get(op.key);
    if (op.addition && earlier)
      check(
        balanceWrittenBy(earlier) === BigInt(op.value as string) - op.addition.amount,
        WRONG_SUM,
      );
    previous.set(op.key, op);
  }
  return settled;
}

/** Proves the sum of each settled add that follows a version in `preceding`, which are proven. */
export async function proveSums(
  prover: Using<"plain" | "erasures">,
  writes: Operation[],
  preceding: ReadonlyMap<ByteString, LedgerRecord | undefined>,
  context: Context,
): Promise<void> {
  const written = new Set<ByteString>();
  for (const op of writes) {
    if (op.addition && !written.has(op.key)) {
      const before = BigInt(op.value as string) - op.addition.amount;
      const proven = await readBalance(prover, preceding.get(op.key), before, context);
      check(proven === before, WRONG_SUM);
    }
    written.add(op.key);
  }
}

/** Is like `isJustified` for the last of `ops`. It corrects the rejection's balance and seq. */
export async function isAddJustified(
  prover: KeyProver & Using<"plain" | "erasures">,
  rejection: AddRejectedError,
  ops: readonly Operation[],
  since: bigint | undefined,
  context: Context,
): Promise<boolean> {
  const { key, addition } = ops[ops.length - 1];
  check(
    addition && toByteString(rejection.keyBytes) === key,
    "the rejection names an add that was not sent",
  );
  const earlier = selectEarlierWrites(ops);
  if (rejection.code === "add_to_subject")
    return earlier.some((op) => op.subject) || hasSubject(prover, key, since, context);

  // A busy key changes faster than its versions could be searched, so the rejection names one.
  const seq = since === undefined ? since : max(since - 1n, rejection.seq ?? -1n);
  const record = await selectRecord(prover, key, { seq }, context);
  const added = earlier.reduce((sum, op) => sum + (op.addition?.amount ?? 0n), 0n);
  const expected = rejection.balance === undefined ? undefined : rejection.balance - added;
  let before = await readBalance(prover, record, expected, context);
  for (const op of earlier)
    before = op.addition ? applyAddition(before, op.addition) : balanceWrittenBy(op);
  rejection.seq = record?.seq;
  rejection.balance = typeof before === "bigint" ? before : undefined;
  return applyAddition(before, addition) === rejection.code;
}

/** Returns the earlier writes to the key of the last of `ops`. */
function selectEarlierWrites(ops: readonly Operation[]): Operation[] {
  const { key } = ops[ops.length - 1];
  return ops.slice(0, -1).filter((op) => op.key === key && op.op !== "check");
}

/** Reports whether the newest put of a key has a subject now, or had one from `since` on. */
async function hasSubject(
  prover: KeyProver,
  key: ByteString,
  since: bigint | undefined,
  context: Context,
): Promise<boolean> {
  for (let seq: bigint | undefined; ;) {
    const record = await selectRecord(prover, key, { seq }, context);
    if (record && envelopeOf(record)) return true;
    if (!record || (record.op === "put" && record.seq < (since ?? Infinity))) return false;
    seq = record.seq - 1n;
  }
}

function balanceWrittenBy({ op, value }: Operation): Balance {
  return op === "delete" ? 0n : balanceOf(value);
}

/** Returns the balance of a proven version. It fetches the value unless that is `expected`. */
export async function readBalance(
  prover: Using<"plain" | "erasures">,
  record: LedgerRecord | undefined,
  expected: bigint | undefined,
  context: Context,
): Promise<Balance> {
  if (record?.op !== "put") return 0n;
  if (envelopeOf(record)) return "add_to_subject";
  if (record.size > MAX_BALANCE_BYTES) return "not_an_integer";
  const text = toByteString(String(expected ?? ""));
  if (record.valueHash === sha256(text)) return balanceOf(text);
  return balanceOf((await readBack(prover, record, context)).value ?? "");
}
