// Proves that the conditions of a write held, or that they justify its rejection. A record does not
// contain its condition, so a proxy could otherwise remove or invent one unnoticed.

import { EMPTY } from "../base/bytes.js";
import { AddRejectedError, type ServerError, check, hasCode } from "../errors.js";
import type { Context } from "../http/transport.js";
import { type Operation, hasCondition } from "../operation.js";
import { type LedgerRecord, isVersionIn } from "../verify/record.js";
import { LIMITED } from "./access.js";
import { isAddJustified } from "./balances.js";
import { proveChanges } from "./changes.js";
import type { Prover } from "./prover.js";
import { min } from "./records.js";
import { select, selectEach } from "./versions.js";

/** Proves the conditions of `ops` among the first `size` entries, as far as the access key allows. */
export async function proveConditions(
  prover: Prover,
  ops: readonly Operation[],
  size: bigint,
  context: Context,
): Promise<void> {
  const ranges = ops.filter((op) => op.range);
  const since = ranges.reduce((seq, op) => min(seq, op.ifUnchangedSince), size);
  const isChanged = await hasChange(prover, ranges, since, size, context);
  check(isChanged !== true, "the batch was accepted although a checked range had changed");
  const guarded = ops.filter((op) => !op.range && hasCondition(op));
  const states = await selectEach(
    prover,
    guarded.map((op) => op.key),
    size,
    context,
  );
  const allHold = states === LIMITED || guarded.every((op, i) => holds(op, states[i].record));
  check(allHold, "the write was accepted although a condition did not hold");
}

/**
 * Reports whether a proven state justifies the rejection of a write. That is the current
 * state or, if `since` is set, one that the key has had since the ledger had that many entries.
 */
export async function isJustified(
  prover: Prover,
  rejection: ServerError,
  ops: readonly Operation[],
  since: bigint | undefined,
  context: Context,
): Promise<boolean> {
  const op = ops.at(rejection.opIndex ?? 0);
  check(op, "the rejection names an operation that was not sent");
  if (rejection instanceof AddRejectedError)
    return isAddJustified(prover, rejection, ops.slice(0, ops.indexOf(op) + 1), since, context);
  const isCondition = rejection.code === "precondition_failed";
  if (op.range) {
    const { seq } = rejection;
    check(isCondition && seq !== undefined, "the rejection of a range check names no entry");
    check(
      (await hasChange(prover, [op], seq, seq + 1n, context)) !== false,
      "the named entry did not change the checked range",
    );
    return true;
  }
  for (let seq: bigint | undefined; ;) {
    const state = await select(prover, op.key, { seq }, false, context);
    if (state === LIMITED) return true;
    const { record } = state;
    if (isCondition ? !holds(op, record) : op.op === "delete" && record?.op !== "put") {
      rejection.seq = record?.seq;
      return true;
    }
    if (since === undefined || !record || record.seq < since) return false;
    seq = record.seq - 1n;
  }
}

function holds({ ifSeq, ifAbsent, ifUnchangedSince }: Operation, newest?: LedgerRecord): boolean {
  if (ifSeq !== undefined) return newest?.op === "put" && newest.seq === ifSeq;
  if (ifUnchangedSince !== undefined) return !newest || newest.seq < ifUnchangedSince;
  return !ifAbsent || newest?.op !== "put";
}

/** Reports whether an entry from `from` up to `to` violates one of the range checks. */
async function hasChange(
  prover: Prover,
  checks: Operation[],
  from: bigint,
  to: bigint,
  context: Context,
): Promise<boolean | typeof LIMITED> {
  const violates = (record: LedgerRecord) =>
    checks.some(
      ({ range, ifUnchangedSince = 0n }) =>
        range && record.seq >= ifUnchangedSince && isVersionIn(record, range),
    );
  try {
    while (from < to) {
      const { records, end } = await proveChanges(prover, EMPTY, from, to, context);
      if (records.some((record) => record.seq < to && violates(record))) return true;
      from = end;
    }
    return false;
  } catch (error) {
    if (hasCode(error, "forbidden") && !(await prover.access.requiresExtracts(context)))
      return LIMITED;
    throw error;
  }
}
