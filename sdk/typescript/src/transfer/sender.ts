// Sends the batches and reads of one call of `transfer` or `transferMany`.

import { mapConcurrently, onAbort } from "../base/async.js";
import type { ByteString } from "../base/bytes.js";
import { type Call, Calls } from "../calls.js";
import { Entry } from "../entry.js";
import {
  ConditionFailedError,
  ForbiddenError,
  ForkError,
  InconclusiveError,
  OutcomeUnknownError,
  ServerError,
  TrustStoreError,
  UnauthenticatedError,
  UnavailableError,
  UnprovableError,
  hasCode,
  messageOf,
} from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import type { Operation } from "../operation.js";
import { requestProofs } from "../proven/attached.js";
import type { Prover } from "../proven/prover.js";
import { type CheckedWrite, beginWrite, sendChecked } from "../proven/writes.js";
import type { Reader } from "../reader.js";
import { type Claim, type Send, prepareBatch } from "../writes.js";
import { type Batch, type List, type ListedOutcome, sendList, toLists } from "./list.js";

/** Limits the requests in flight for batches and reads that cannot share one. */
const MAX_CONCURRENT = 8;

/** The parts of a client that transfers use. */
export interface TransferLedger {
  transport: Transport;
  reader: Reader;
  prover?: Prover;
  commitAdds: boolean;
}

/** The result of one batch or read, which fails independently of the others. */
export type Settled<T> = { value: T } | { error: unknown };

type CalledBatch = Batch & { call: Call };

/** What the list in which a batch was first sent has left for its call. */
type FromList = Partial<ListedOutcome> & Pick<CheckedWrite, "pending" | "proofs">;

/** Reports whether a batch was rejected because its first key, that of the record, exists. */
export function isRecordTaken(error: unknown): boolean {
  return error instanceof ConditionFailedError && error.opIndex === 0;
}

/** After a failure that concerns the whole cluster, it sends no more requests. It must be closed. */
export class Sender {
  /** The client's own would forget its callers' idempotency keys in favor of these random ones. */
  private readonly calls = new Calls();
  private readonly controller = new AbortController();
  private readonly context: Context = { signal: this.controller.signal };
  readonly close: () => void;

  constructor(
    private readonly ledger: TransferLedger,
    signal: AbortSignal | undefined,
  ) {
    this.close = onAbort(signal, () => this.controller.abort(signal?.reason));
  }

  /**
   * Sends independent batches, each with its own idempotency key. A verifying client proves each
   * result, except one for which `isRecordTaken` holds. The caller proves that by reading the record.
   */
  async write(batches: Operation[][]): Promise<Settled<Claim>[]> {
    const called = batches.map((ops) => {
      const call = this.calls.begin(undefined);
      return { ops, call, key: call.key };
    });
    const results: Settled<Claim>[] = [];
    for (const list of toLists(this.ledger.transport, called)) {
      const shared = await this.settle(() => this.share(list));
      const finish = async ([i, batch]: [number, CalledBatch]) =>
        "error" in shared ? shared : this.settle(() => this.finish(batch, shared.value[i]));
      results.push(...(await mapConcurrently([...list.batches.entries()], MAX_CONCURRENT, finish)));
    }
    return results;
  }

  /** Returns the live versions of several groups of keys. Those of one group are from one state. */
  async read(groups: ByteString[][]): Promise<Settled<(Entry | undefined)[]>[]> {
    if (groups.length === 0) return [];
    const all = await this.settle(() => this.getEntries([...new Set(groups.flat())]));
    // One key, such as one outside the access key's prefixes, must not fail the other transfers.
    const mayBeAboutOneKey = "error" in all && groups.length > 1 && isAboutKey(all.error);
    return mapConcurrently(groups, MAX_CONCURRENT, async (keys) => {
      const read = mayBeAboutOneKey ? await this.settle(() => this.getEntries(keys)) : all;
      return "error" in read ? read : { value: keys.map((key) => read.value.get(key)) };
    });
  }

  private async getEntries(keys: ByteString[]): Promise<Map<ByteString, Entry | undefined>> {
    const { listed } = await this.ledger.reader.getMany(keys, {}, this.context, true);
    return new Map(listed.map((entry, i) => [keys[i], entry ? new Entry(entry) : undefined]));
  }

  /** Sends a list, unless it has only one batch. */
  private async share(list: List<CalledBatch>): Promise<FromList[]> {
    if (list.batches.length === 1) return [{}];
    const { transport, prover, commitAdds } = this.ledger;
    this.controller.signal.throwIfAborted();
    const proofs = prover && (await requestProofs(prover, true, true, this.context));
    const pending = list.batches.map(({ key }) => prover && beginWrite(prover, key));
    const options = { proofs: proofs?.query, commitAdds };
    const outcomes = await sendList(transport, list, options, this.context);
    return outcomes.map((outcome, i) => ({
      ...outcome,
      pending: pending[i],
      proofs: outcome.result && proofs,
    }));
  }

  /** Runs a batch like any other, except that a list may have given its first response already. */
  private async finish({ ops, call, key }: CalledBatch, listed: FromList): Promise<Claim> {
    const { transport, prover, commitAdds } = this.ledger;
    const { pending, proofs, mayBeApplied: wasUncertain } = listed;
    let unused = listed.result;
    let isSent = false as boolean;
    const sendNext: Send = async (query, tracking) => {
      isSent = true;
      const result = unused;
      unused = undefined;
      if (result instanceof ServerError) throw result;
      if (result) return result;
      const sendAlone = prepareBatch(transport, ops, key, this.context, commitAdds);
      return sendAlone(query, { ...tracking, wasUncertain });
    };
    const write = { ops, key, prove: true, pending, proofs, isProvenByCaller: isRecordTaken };
    try {
      return await this.calls.run(call, sendNext, (send) =>
        prover ? sendChecked(prover, { ...write, send }, this.context) : send(),
      );
    } catch (error) {
      // A failure before the next attempt says nothing about the attempt in the list.
      const isSettled = isSent || !wasUncertain || error instanceof OutcomeUnknownError;
      throw isSettled ? error : new OutcomeUnknownError(key.idempotencyKey, error);
    }
  }

  private async settle<T>(step: () => Promise<T>): Promise<Settled<T>> {
    try {
      return { value: await step() };
    } catch (error) {
      const cause = error instanceof OutcomeUnknownError ? error.cause : error;
      if (isAboutCluster(cause)) {
        const message = `another transfer of the call has failed: ${messageOf(cause)}`;
        this.controller.abort(new UnavailableError(message, { cause }));
      }
      return { error };
    }
  }
}

/** Reports whether every further request would fail too, possibly after all of its retries. */
function isAboutCluster(error: unknown): boolean {
  const classes = [
    UnavailableError,
    UnauthenticatedError,
    ForkError,
    InconclusiveError,
    TrustStoreError,
  ];
  const cause = error instanceof UnprovableError ? error.cause : error;
  return classes.some((Class) => error instanceof Class) || hasCode(cause, "cannot_sign");
}

/** Reports whether a read of several keys may have failed because of only one of them. */
function isAboutKey(error: unknown): boolean {
  const cause = error instanceof UnprovableError ? error.cause : error;
  return cause instanceof ForbiddenError || hasCode(cause, "corrupt");
}
