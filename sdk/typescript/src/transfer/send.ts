// Sends one request of transfers, and verifies its results.

import { mapConcurrently } from "../base/async.js";
import { Fields } from "../base/fields.js";
import { HoldExceededError, HoldNotFoundError, ServerError, hasCode } from "../errors.js";
import { decide } from "../http/outcome.js";
import type { Context, Request } from "../http/transport.js";
import { withQuery } from "../http/url.js";
import { JSON_TYPE } from "../operation.js";
import { type AttachedProofs, requestProofs } from "../proven/attached.js";
import type { PendingWrite } from "../proven/ownwrites.js";
import { MAX_CONCURRENT_PROOFS } from "../proven/versions.js";
import { beginWrite } from "../proven/writes.js";
import { toBatchReceipt } from "../writes.js";
import type { Failures } from "./failures.js";
import type { Settled, TransferLedger } from "./ledger.js";
import { proveOwnResult, toSaltKey } from "./own.js";
import type { TransferRequest } from "./request.js";
import { type Decided, toOutcomeUnknown } from "./result.js";
import { proveEarlierResults, readConflicts } from "./stored.js";
import {
  type ClaimedResult,
  type ListFields,
  type ListResponse,
  countEntries,
  encodeList,
  encodeRequest,
  parseListResponse,
  parseSingleResponse,
} from "./wire.js";

/** One transfer of one call, which can be sent in several requests. */
export class Submission {
  readonly encoded: Uint8Array;
  /** The number of requests that may have made the transfer, including those in flight. */
  openRequests = 0;
  /** What a verifying client knew before it first sent the transfer. */
  pending?: PendingWrite;

  constructor(readonly request: TransferRequest) {
    this.encoded = encodeRequest(request);
  }

  /** Returns the caller's error. It reports an unknown outcome if the transfer may have been made. */
  toError(failure: unknown): unknown {
    // The salt is new, so a mismatch means that an altered attempt has made a transfer.
    const mayBeMade = this.openRequests > 0 || hasCode(failure, "idempotency_mismatch");
    if (mayBeMade) return toOutcomeUnknown(failure);
    const options = { cause: failure };
    if (hasCode(failure, "hold_not_found")) return new HoldNotFoundError(failure.message, options);
    if (hasCode(failure, "hold_exceeded")) return new HoldExceededError(failure.message, options);
    return failure;
  }
}

/** A response, and the proofs that its request has asked for. */
export interface Received extends ListResponse {
  proofs?: AttachedProofs;
}

/**
 * Sends transfers as a list with `fields`, or else a single transfer, whose problem then fails the
 * request. The request is retried like any write, unless the context names an endpoint.
 */
export async function sendTransfers(
  { transport, prover }: TransferLedger,
  submissions: readonly Submission[],
  fields: ListFields | undefined,
  context: Context,
): Promise<Received> {
  // From here on, a call that shares the request and is canceled cannot withdraw its transfer.
  for (const submission of submissions) submission.openRequests++;
  const attempts = { mayHaveArrived: false };
  try {
    // The proofs are not bound to the endpoint of a shared request.
    const { signal } = context;
    if (prover) await transport.clearFirstEndpoint({ signal });
    const proofs = prover && (await requestProofs(prover, true, true, { signal }));
    for (const submission of submissions)
      submission.pending ??= prover && beginWrite(prover, toSaltKey(submission.request));

    const [first] = submissions;
    const request: Request = {
      method: "POST",
      path: withQuery("/v1/transfers", proofs?.query ?? {}),
      headers: { "content-type": JSON_TYPE },
      body: fields ? encodeList(submissions, fields) : first.encoded,
      // The record rejects a resend however late it is, so the request needs no idempotency key.
      write: {
        isBrief: false,
        onFailure: (_, { outcome }) => (attempts.mayHaveArrived ||= outcome !== "not_applied"),
      },
      isProven: !!prover,
    };
    const response = await transport.send(request, context, async (exchange) => {
      const document = Fields.parse(await exchange.bytes());
      attempts.mayHaveArrived ||= exchange.wasRepeated;
      return fields
        ? parseListResponse(document, submissions)
        : parseSingleResponse(document, first.request);
    });

    // A problem says nothing about an earlier attempt, whose command can still be applied.
    for (const [i, result] of response.results.entries()) {
      const isRejected =
        result instanceof ServerError && decide({ response: result }).outcome === "not_applied";
      if (isRejected && !attempts.mayHaveArrived) submissions[i].openRequests--;
    }
    return { ...response, proofs };
  } catch (error) {
    if (!attempts.mayHaveArrived) for (const submission of submissions) submission.openRequests--;
    throw error;
  }
}

/**
 * Returns the result of each transfer in a response. One that needs no further read does not wait for
 * the reads of the others. `Submission.toError` turns a failure into the caller's error.
 */
export function verifyResults(
  { prover, reader }: TransferLedger,
  submissions: readonly Submission[],
  { results, proofs }: Received,
  failures: Failures,
): Promise<Settled<Decided>>[] {
  const immediate: Item[] = [];
  const withReads: Item[] = [];
  const settled = results.map((claimed, i): Promise<Settled<Decided>> => {
    if (claimed instanceof ServerError) return Promise.resolve({ error: claimed });
    const needsReads = prover ? claimed.record === undefined : claimed.outcome === "conflict";
    const group = needsReads ? withReads : immediate;
    return new Promise((deliver) => group.push({ submission: submissions[i], claimed, deliver }));
  });

  const accept = async ({ submission: { request, pending }, claimed }: Item) => {
    if (!prover || !proofs || !pending) return takeResult(request, claimed);
    const { record = "" } = claimed;
    return proveOwnResult(prover, request, claimed, record, { pending, proofs }, failures.context);
  };
  const read = () => {
    if (!prover) {
      const conflicts = withReads.map(({ claimed }) => claimed);
      return readConflicts(reader, conflicts, failures);
    }
    const requests = withReads.map(({ submission }) => submission.request);
    return proveEarlierResults(prover, reader, requests, failures);
  };
  // Neither step throws, because both return their failures.
  void mapConcurrently(immediate, MAX_CONCURRENT_PROOFS, async (item) =>
    item.deliver(await failures.settle(() => accept(item))),
  )
    .then(read)
    .then((found) => withReads.forEach(({ deliver }, i) => deliver(found[i])));
  return settled;
}

/** A transfer whose claimed outcome awaits its verification. */
interface Item {
  submission: Submission;
  claimed: ClaimedResult;
  deliver: (result: Settled<Decided>) => void;
}

/** Returns the node's result, unless it is a conflict, for a client that does not verify. */
function takeResult(request: TransferRequest, claimed: ClaimedResult): Decided {
  const { outcome, claim, reason, swept } = claimed;
  const { seq } = claim;
  if (reason) return { outcome: "declined", seq, reason };
  const moved = { seq, ...(swept !== undefined && { swept }) };
  if (outcome !== "applied") return { outcome: "applied_before", ...moved };
  return { outcome, ...moved, receipt: toBatchReceipt(claim, countEntries(request)) };
}
