// Takes the results of transfers from their records: steps 1 and 4 of
// docs/reference/format/transfer.md#the-call.

import { type ByteString, toByteString } from "../base/bytes.js";
import { Entry, type Listed } from "../entry.js";
import { VerificationError } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Reader } from "../reader.js";
import type { Finding } from "./amounts.js";
import type { Settled } from "./ledger.js";
import { type AppliedRecord, checkAmounts } from "./moved.js";
import { type TransferRecord, firstAddSeq } from "./parse.js";
import { evaluateRecord } from "./record.js";
import { type TransferRequest, keysOf } from "./request.js";
import { type Decided, toOutcomeUnknown } from "./result.js";
import type { Sender } from "./sender.js";

/** The live versions of some keys, from one state. */
export type Versions = (Listed | undefined)[];

/** Returns the result of each transfer, or undefined for one that has no record. */
export async function readResults(
  sender: Sender,
  requests: TransferRequest[],
): Promise<(Settled<Decided> | undefined)[]> {
  const reads = await sender.read(readVersions, sender.ledger.reader, requests.map(keysOf));
  return evaluateReads(sender, requests, reads);
}

/** Is like `readResults`, for a caller that has already read the `keysOf` each request. */
export async function evaluateReads(
  sender: Sender,
  requests: TransferRequest[],
  reads: Settled<Versions>[],
): Promise<(Settled<Decided> | undefined)[]> {
  const { prover } = sender.ledger;
  const applied: { index: number; result: Decided; record: AppliedRecord }[] = [];
  const results: (Settled<Decided> | undefined)[] = [];
  for (const [index, read] of reads.entries()) {
    if ("error" in read) {
      results.push(read);
      continue;
    }
    const [record, data] = read.value;
    const evaluated = record && evaluate(requests[index], record, data);
    if (!evaluated || "error" in evaluated) {
      results.push(evaluated);
      continue;
    }
    const { result, claimed } = evaluated.value;
    results.push({ value: result });
    if (claimed) applied.push({ index, result, record: claimed });
  }
  if (!prover) return results;

  const findings = await sender.read(
    checkAmounts,
    prover,
    applied.map(({ record }) => record),
  );
  for (const [i, { index, result }] of applied.entries()) {
    results[index] = applyFinding(result, findings[i]);
  }
  return results;
}

/** Reads groups of keys from one state. */
export async function readVersions(
  reader: Reader,
  groups: ByteString[][],
  context: Context,
): Promise<Versions[]> {
  const keys = [...new Set(groups.flat())];
  const { listed } = await reader.getMany(keys, {}, context, true);
  const found = new Map(keys.map((key, i) => [key, listed[i] ?? undefined]));
  return groups.map((group) => group.map((key) => found.get(key)));
}

/** Returns the fields of a result that describe the entry under the transfer's key. */
export function describeStored({
  seq,
  proven,
  signed,
}: Entry): Pick<Decided, "seq" | "proven" | "signed"> {
  return { seq, ...(proven && { proven }), ...(signed && { signed }) };
}

export function toConflict(stored: Entry): Decided {
  const existing = stored.value !== undefined && { existing: stored };
  return { outcome: "conflict", ...describeStored(stored), ...existing };
}

/** Returns the result of a transfer and, if an earlier call has applied it, what its record claims. */
function evaluate(
  request: TransferRequest,
  listed: Listed,
  data: Listed | undefined,
): Settled<{ result: Decided; claimed?: AppliedRecord }> {
  const record = new Entry(listed);
  let verdict;
  try {
    verdict = evaluateRecord(request, record, data && new Entry(data));
  } catch (error) {
    return toOutcomeUnknown(error);
  }
  if (verdict.outcome === "conflict") return { value: { result: toConflict(record) } };
  const recorded = describeStored(record);
  if (verdict.outcome !== "applied_before")
    return { value: { result: { ...verdict, ...recorded } } };
  const claimed = toApplied(verdict.record, listed);
  return { value: { result: { outcome: verdict.outcome, ...recorded }, claimed } };
}

function toApplied(record: TransferRecord, listed: Listed): AppliedRecord {
  const { seq, time, principal } = listed.record;
  const adds = record.adds.map((add) => ({ ...add, key: toByteString(add.key) }));
  return { time, principal, firstSeq: firstAddSeq(record, seq), adds };
}

function applyFinding(result: Decided, finding: Settled<Finding>): Settled<Decided> {
  if ("error" in finding) return toOutcomeUnknown(finding.error);
  switch (finding.value) {
    case "proven":
      return { value: result };
    case "unproven":
      return { value: { ...result, outcome: "applied_before", amountsUnproven: true } };
    case "contradicted": {
      const violation = `the balances after entry ${result.seq} contradict the transfer's record`;
      return toOutcomeUnknown(new VerificationError(`verification failed: ${violation}`));
    }
  }
}
