// One batch of a transfer, which may be sent in a list first, and then alone.

import { Calls } from "../calls.js";
import {
  AddRejectedError,
  ConditionFailedError,
  OutcomeUnknownError,
  ServerError,
} from "../errors.js";
import { decide } from "../http/outcome.js";
import type { Context } from "../http/transport.js";
import type { Operation } from "../operation.js";
import type { AttachedProofs } from "../proven/attached.js";
import type { PendingWrite } from "../proven/ownwrites.js";
import { sendChecked } from "../proven/writes.js";
import { type Claim, type Send, prepareBatch, toWriteKey } from "../writes.js";
import type { TransferLedger } from "./ledger.js";
import { encodeWrite } from "./list.js";

/** Reports whether a batch was rejected because its first key, that of the record, exists. */
export function isRecordTaken(error: unknown): boolean {
  return error instanceof ConditionFailedError && error.opIndex === 0;
}

export class TransferBatch {
  readonly key = toWriteKey(undefined);
  /** What the client knew before it sent the batch in a list. */
  pending?: PendingWrite;
  /** Whether a list may have applied the batch. */
  mayBeApplied = false;
  /** Set if the server claims that it has rejected an add of the batch in a list. */
  rejection?: ServerError;
  #encoded?: Uint8Array;

  constructor(
    private readonly ledger: TransferLedger,
    readonly ops: Operation[],
  ) {}

  /** The batch as a write of a list. */
  get encoded(): Uint8Array {
    this.#encoded ??= encodeWrite(this.ops, this.key, this.ledger.transport.retention());
    return this.#encoded;
  }

  /** Returns the add that an error rejects, if there is one. */
  findRejectedAdd(error: unknown): Operation | undefined {
    const isAboutKey = error instanceof AddRejectedError || error instanceof ConditionFailedError;
    if (!isAboutKey || error.opIndex === undefined) return undefined;
    const op = this.ops.at(error.opIndex);
    return op?.addition ? op : undefined;
  }

  /** Returns the receipt from a list, once a verifying client has proven it. */
  acceptReceipt(
    claim: Claim,
    proofs: AttachedProofs | undefined,
    context: Context,
  ): Promise<Claim> {
    return this.prove(() => Promise.resolve(claim), context, proofs);
  }

  /**
   * Sends the batch with retries. A verifying client proves the result, except one for which
   * `isRecordTaken` holds. The caller proves that by reading the record.
   */
  async sendAlone(context: Context): Promise<Claim> {
    const { ledger, ops, key, mayBeApplied: wasUncertain } = this;
    // The ledger has cancelled further attempts with the idempotency key of a rejected batch.
    if (this.rejection) return new TransferBatch(ledger, ops).sendAlone(context);
    const sendBatch = prepareBatch(ledger.transport, ops, key, context, ledger.commitAdds);
    // The transfer's record rejects a resend however late it is.
    const send: Send = (query, tracking) =>
      sendBatch(query, {
        ...tracking,
        wasUncertain: wasUncertain || tracking?.wasUncertain,
        statesAge: false,
      });
    // The client's own would forget its callers' idempotency keys in favor of these random ones.
    const calls = new Calls();
    const call = { key, began: performance.now(), rejections: 0, earlier: undefined };
    return calls.run(call, send, (counted) => this.prove(counted, context));
  }

  /** Converts a failure to an unknown outcome, unless it rules out that a list has applied the batch. */
  keepUnknown(error: unknown, { signal }: Context): unknown {
    if (!this.mayBeApplied || error instanceof OutcomeUnknownError) return error;

    // The reason of an abort can be the rejection of another call.
    const isResponse = error instanceof ServerError && error !== signal?.reason;
    const isSettled =
      isResponse &&
      decide({ response: error, earlierMayBeApplied: true }).outcome === "not_applied";
    return isSettled ? error : new OutcomeUnknownError(this.key.idempotencyKey, error);
  }

  private prove(send: Send, context: Context, proofs?: AttachedProofs): Promise<Claim> {
    const { ledger, ops, key, pending } = this;
    if (!ledger.prover) return send();
    const write = { ops, key, prove: true, pending, proofs, send, isProvenByCaller: isRecordTaken };
    // A list is sent only once.
    const resend = proofs && (() => this.sendAlone(context));
    return sendChecked(ledger.prover, { ...write, resend }, context);
  }
}
