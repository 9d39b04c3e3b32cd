// Derives the outcome that another call has given a transfer from the stored values:
// docs/reference/format/transfer.md#what-a-client-proves.

import { type ByteString, toByteString } from "../base/bytes.js";
import { Entry, type Listed } from "../entry.js";
import { VerificationError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Prover } from "../proven/prover.js";
import type { Reader } from "../reader.js";
import type { Finding } from "./amounts.js";
import type { Failures } from "./failures.js";
import { type Settled, unwrap } from "./ledger.js";
import { type AppliedRecord, checkAmounts } from "./moved.js";
import { CLOSE_SUFFIX, type DeclineReason, firstAddSeq, isLaterStep } from "./parse.js";
import { type Verdict, findVerdict, isExactRecord, withStatedBounds } from "./record.js";
import type { TransferRequest } from "./request.js";
import { type ConflictReason, type Decided, describeSwept } from "./result.js";
import type { ClaimedResult } from "./wire.js";

/** The live versions of some keys, from one state. */
type Versions = (Listed | undefined)[];

/** A result and, if an earlier call has applied the transfer, what its record claims. */
interface Evaluated {
  result: Decided;
  applied?: AppliedRecord;
}

/** Proves the results of transfers that the node claims other calls to have decided. */
export async function proveEarlierResults(
  prover: Prover,
  reader: Reader,
  requests: TransferRequest[],
  failures: Failures,
): Promise<Settled<Decided>[]> {
  const reads = await failures.readInHalves(requests, (part, context) =>
    readVersions(reader, part.map(keysOf), context),
  );
  const evaluated = reads.map((read, i): Settled<Evaluated> => {
    try {
      return { value: evaluate(requests[i], unwrap(read)) };
    } catch (error) {
      return { error };
    }
  });

  const records = evaluated.flatMap((item) => ("value" in item && item.value.applied) || []);
  const findings = await failures.readInHalves(records, (part, context) =>
    checkAmounts(prover, part, context),
  );
  let next = 0;
  return evaluated.map((item) => {
    if ("error" in item) return item;
    const { result, applied } = item.value;
    return applied ? applyFinding(result, findings[next++]) : { value: result };
  });
}

/** Adds the existing values to conflicts, for a client that does not verify. */
export function readConflicts(
  reader: Reader,
  conflicts: ClaimedResult[],
  failures: Failures,
): Promise<Settled<Decided>[]> {
  return failures.readInHalves(conflicts, async (part, context) => {
    const keys = part.map(({ key }) => [key]);
    const versions = await readVersions(reader, keys, context);
    return versions.map(([listed], i): Decided => {
      const { claim, conflictReason: reason } = part[i];
      const { seq } = claim;
      // A foreign value may have changed since the decision.
      return listed?.record.seq === seq
        ? toConflict(new Entry(listed), reason)
        : { outcome: "conflict", seq, ...(reason && { reason }) };
    });
  });
}

/** Returns the keys of a request's `StoredValues`, in their order. They need not differ. */
function keysOf(request: TransferRequest): ByteString[] {
  const { key, recordKey, erasable } = request;
  const closingKey = isLaterStep(request) ? ((key + CLOSE_SUFFIX) as ByteString) : key;
  return [key, recordKey, closingKey, ...(erasable ? [erasable.key] : [])];
}

/** Reads groups of keys from one state. */
async function readVersions(
  reader: Reader,
  groups: ByteString[][],
  context: Context,
): Promise<Versions[]> {
  const keys = [...new Set(groups.flat())];
  const { listed } = await reader.getMany(keys, {}, context, true);
  const found = new Map(keys.map((key, i) => [key, listed[i] ?? undefined]));
  return groups.map((group) => group.map((key) => found.get(key)));
}

function evaluate(request: TransferRequest, versions: Versions): Evaluated {
  const [first, own, closing, data] = versions.map((listed) => listed && new Entry(listed));
  const verdict = findVerdict(request, { first, own, closing, data });
  check(verdict, "the server claims that the transfer is decided, but it has no record");
  checkNotHidden(request, verdict);

  const { outcome, entry, record } = verdict;
  if (outcome === "conflict") return { result: toConflict(entry, verdict.reason) };
  const recorded = describeStored(entry);
  if (outcome === "declined")
    return { result: { outcome, ...recorded, reason: record.reason as DeclineReason } };

  const stated = withStatedBounds(record.adds, verdict.adds);
  const adds = stated.map((add) => ({ ...add, key: toByteString(add.key) }));
  const { seq, time, principal } = (versions[entry === first ? 0 : 1] as Listed).record;
  const applied = { time, principal, firstSeq: firstAddSeq(record, seq), adds };
  return { result: { outcome, ...recorded, ...describeSwept(record) }, applied };
}

/**
 * Rejects a record that this call has written from an altered request, or whose decline would escape
 * its proof. A proxy could otherwise present either as the record of another call.
 */
function checkNotHidden(request: TransferRequest, { outcome, entry, record }: Verdict): void {
  if (record?.salt !== request.salt) return;
  const isExact = outcome !== "conflict" && isExactRecord(request, record, entry.value);
  check(isExact, "the record of this call does not match the request");
  check(!record.reason || record.restored, "the server withholds the proof of this call's decline");
}

/** Returns the fields of a result that describe the entry which gives its outcome. */
function describeStored({
  seq,
  proven,
  signed,
}: Entry): Pick<Decided, "seq" | "proven" | "signed"> {
  return { seq, ...(proven && { proven }), ...(signed && { signed }) };
}

function toConflict(stored: Entry, reason: ConflictReason | undefined): Decided {
  const existing = stored.value !== undefined && { existing: stored };
  return { outcome: "conflict", ...describeStored(stored), ...existing, ...(reason && { reason }) };
}

function applyFinding(result: Decided, finding: Settled<Finding>): Settled<Decided> {
  if ("error" in finding) return finding;
  switch (finding.value) {
    case "proven":
      return { value: result };
    case "unproven":
      return { value: { ...result, outcome: "applied_before", amountsUnproven: true } };
    case "contradicted": {
      const violation = `the balances after entry ${result.seq} contradict the transfer's record`;
      return { error: new VerificationError(`verification failed: ${violation}`) };
    }
  }
}
