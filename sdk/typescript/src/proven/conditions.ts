// Proves that the conditions of a write held, or that they justify its rejection. A record does not
// contain its condition, so a proxy could otherwise remove or invent one unnoticed.

import { type ByteString, EMPTY } from "../base/bytes.js";
import { AddRejectedError, type ServerError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Operation } from "../operation.js";
import { covers } from "../verify/extract.js";
import { type LedgerRecord, isVersionIn } from "../verify/record.js";
import { isAddJustified } from "./balances.js";
import { proveChanges } from "./changes.js";
import { ProofDriver } from "./driver.js";
import type { Using } from "./prover.js";
import { min } from "./records.js";
import { type KeyProver, selectRecord } from "./versions.js";

/** Proves the conditions of `ops` among the first `size` entries, given their keys' versions. */
export async function proveConditions(
  prover: Using<"access" | "answers" | "trust" | "records">,
  ops: readonly Operation[],
  size: bigint,
  preceding: ReadonlyMap<ByteString, LedgerRecord | undefined>,
  context: Context,
): Promise<void> {
  const ranges = ops.filter((op) => op.range);
  const since = ranges.reduce((seq, op) => min(seq, op.ifUnchangedSince), size);
  const isChanged = await hasChange(prover, ranges, since, size, context);
  check(!isChanged, "the batch was accepted although a checked range had changed");
  const allHold = ops.every((op) => op.range ?? holds(op, preceding.get(op.key)));
  check(allHold, "the write was accepted although a condition did not hold");
}

/**
 * Reports whether a proven state justifies the rejection of a write. That is the current
 * state or, if `since` is set, one that the key has had since the ledger had that many entries.
 */
export async function isJustified(
  prover: KeyProver & Using<"plain" | "erasures">,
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
    const isChanged = await hasChange(prover, [op], seq, seq + 1n, context);
    check(isChanged, "the named entry did not change the checked range");
    return true;
  }
  for (let seq: bigint | undefined; ;) {
    const record = await selectRecord(prover, op.key, { seq }, context);
    const needsVersion = op.op === "delete" || op.ifExists;
    if (isCondition ? !holds(op, record) : needsVersion && record?.op !== "put") {
      rejection.seq = record?.seq;
      return true;
    }
    if (since === undefined || !record || record.seq < since) return false;
    seq = record.seq - 1n;
  }
}

/** Reports whether the condition of an operation holds for the newest version of its key. */
export function holds(op: Operation, newest?: LedgerRecord): boolean {
  const { ifSeq, ifAbsent, ifExists, ifUnchangedSince } = op;
  if (ifExists) return newest?.op === "put";
  if (ifSeq !== undefined) return newest?.op === "put" && newest.seq === ifSeq;
  if (ifUnchangedSince !== undefined) return !newest || newest.seq < ifUnchangedSince;
  return !ifAbsent || newest?.op !== "put";
}

/** Reports whether an entry from `from` up to `to` violates one of the range checks. */
async function hasChange(
  prover: Using<"access" | "answers" | "trust" | "records">,
  checks: Operation[],
  from: bigint,
  to: bigint,
  context: Context,
): Promise<boolean> {
  const violates = (record: LedgerRecord) =>
    checks.some(
      ({ range, ifUnchangedSince = 0n }) =>
        range && record.seq >= ifUnchangedSince && isVersionIn(record, range),
    );
  let prefix = checks.at(0)?.range?.start ?? EMPTY;
  for (const { range } of checks)
    while (range && prefix && !covers([prefix], range)) prefix = prefix.slice(0, -1) as ByteString;
  const driver = new ProofDriver(prover.access, context);
  while (from < to) {
    const page = await proveChanges(prover, driver, { read: "changes", prefix, from, to }, context);
    const { records, end } = page.result;
    if (records.some((record) => record.seq < to && violates(record))) return true;
    from = end;
  }
  return false;
}
