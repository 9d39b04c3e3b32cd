// Sends batches as one list of writes, once, and proves its receipts and rejected adds.

import { mapConcurrently } from "../base/async.js";
import { toByteString } from "../base/bytes.js";
import { AddRejectedError, ServerError } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Operation } from "../operation.js";
import { requestProofs } from "../proven/attached.js";
import { isAddJustifiedBy } from "../proven/balances.js";
import { provePlaces } from "../proven/places.js";
import type { Prover } from "../proven/prover.js";
import { MAX_CONCURRENT_PROOFS, selectAll } from "../proven/versions.js";
import { beginWrite } from "../proven/writes.js";
import type { LedgerRecord } from "../verify/record.js";
import type { Claim } from "../writes.js";
import { type TransferBatch, isRecordTaken } from "./batch.js";
import type { Failures } from "./failures.js";
import type { Settled, TransferLedger } from "./ledger.js";
import { sendList } from "./list.js";

/** What a list has decided for a batch. If it is undefined, the batch must be sent alone. */
export type Decision = Settled<Claim> | undefined;

interface Rejection {
  batch: TransferBatch;
  error: ServerError;
  add: Operation;
  /** The number of entries at the batch's place in the list, or undefined for the current state. */
  place?: bigint;
}

/** Returns a decision for each batch. A receipt does not wait for the proof of the rejections. */
export function sendTogether(
  ledger: TransferLedger,
  batches: TransferBatch[],
  failures: Failures,
): Promise<Decision>[] {
  if (batches.length < 2) return batches.map(() => Promise.resolve(undefined));
  const sent = sendAndProveReceipts(ledger, batches, failures);
  const explained = sent.then((decisions) =>
    selectExplained(ledger, placeRejections(batches, decisions), failures),
  );
  return batches.map(async (batch, i) => {
    const decisions = await sent;
    if (!batch.rejection) return decisions[i];
    return (await explained).has(batch) ? { error: batch.rejection } : undefined;
  });
}

/** Decides the batches that get a receipt or whose record exists, and marks the rejected ones. */
async function sendAndProveReceipts(
  { transport, prover, commitAdds }: TransferLedger,
  batches: TransferBatch[],
  failures: Failures,
): Promise<Decision[]> {
  const { context } = failures;
  // From here on, a combined call that is canceled cannot withdraw its batch.
  for (const batch of batches) batch.mayBeApplied = true;
  const requested = await failures.settle(
    async () => prover && requestProofs(prover, true, true, context),
  );
  if ("error" in requested || failures.isStopped) {
    for (const batch of batches) batch.mayBeApplied = false;
    return batches.map(() => ("error" in requested ? requested : undefined));
  }
  const proofs = requested.value;
  for (const batch of batches) batch.pending = prover && beginWrite(prover, batch.key);
  const options = { proofs: proofs?.query, commitAdds };
  const sent = await failures.settle(() => sendList(transport, batches, options, context));
  if ("error" in sent) {
    for (const batch of batches) batch.mayBeApplied = false;
    return batches.map(() => sent);
  }
  const outcomes = sent.value;
  return mapConcurrently(
    [...batches.entries()],
    MAX_CONCURRENT_PROOFS,
    async ([i, batch]): Promise<Decision> => {
      const { result, mayBeApplied } = outcomes[i];
      batch.mayBeApplied = mayBeApplied;
      if (!result) return undefined;
      if (!(result instanceof ServerError)) {
        return failures.settle(() => batch.acceptReceipt(result, proofs, context));
      }
      if (batch.findRejectedAdd(result)) batch.rejection = result;
      return isRecordTaken(result) ? { error: result } : undefined;
    },
  );
}

/** Places each rejection just before the next proven receipt, or else just after the last one. */
function placeRejections(batches: TransferBatch[], decisions: Decision[]): Rejection[] {
  const placed: Rejection[] = [];
  let waiting: Rejection[] = [];
  let end: bigint | undefined;
  for (const [i, batch] of batches.entries()) {
    const add = batch.findRejectedAdd(batch.rejection);
    if (batch.rejection && add) waiting.push({ batch, error: batch.rejection, add });
    const decision = decisions[i];
    if (!decision || "error" in decision) continue;
    const { seq } = decision.value;
    placed.push(...waiting.map((rejection) => ({ ...rejection, place: seq })));
    waiting = [];
    end = seq + BigInt(batch.ops.length);
  }
  return [...placed, ...waiting.map((rejection) => ({ ...rejection, place: end }))];
}

/** Returns the batches whose rejection the client accepts. */
async function selectExplained(
  { prover }: TransferLedger,
  rejections: Rejection[],
  failures: Failures,
): Promise<Set<TransferBatch>> {
  if (!prover) return new Set(rejections.map(({ batch }) => batch));
  const verdicts = await failures.readInHalves(rejections, async (part, context) => {
    const versions = await proveAccounts(prover, part, context);
    return mapConcurrently([...part.entries()], MAX_CONCURRENT_PROOFS, ([i, rejection]) =>
      isExplainedBy(prover, rejection, versions[i], context),
    );
  });
  const explained = rejections.filter((_, i) => "value" in verdicts[i] && verdicts[i].value);
  return new Set(explained.map(({ batch }) => batch));
}

/** Returns the version of each rejected account. Either all rejections have a place, or none has. */
async function proveAccounts(
  prover: Prover,
  rejections: Rejection[],
  context: Context,
): Promise<(LedgerRecord | undefined)[]> {
  const places = rejections.flatMap(({ add, place }) =>
    place === undefined ? [] : { key: add.key, before: place },
  );
  if (places.length > 0) return provePlaces(prover, places, context);
  await prover.trust.load(context);
  const keys = rejections.map(({ add }) => add.key);
  const { result } = await selectAll(prover, keys, { values: false }, context);
  return result.selections.map(({ record }) => record);
}

async function isExplainedBy(
  prover: Prover,
  { batch: { ops }, error, add }: Rejection,
  version: LedgerRecord | undefined,
  context: Context,
): Promise<boolean> {
  if (!(error instanceof AddRejectedError)) return add.ifExists && version?.op !== "put";
  if (toByteString(error.keyBytes) !== add.key) return false;
  return isAddJustifiedBy(prover, error, ops.slice(0, ops.indexOf(add) + 1), version, context);
}
