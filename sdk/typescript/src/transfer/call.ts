// The steps of a transfer: docs/reference/format/transfer.md#the-call. The transfers of one call
// take each step together, so that they share its requests.

import type { CallOptions } from "../base/async.js";
import type { Data } from "../base/bytes.js";
import type { Entry } from "../entry.js";
import {
  AddRejectedError,
  ConditionFailedError,
  InvalidArgumentError,
  OutcomeUnknownError,
  ScribeError,
  VerificationError,
  checkArgument,
  hasCode,
} from "../errors.js";
import type { Operation } from "../operation.js";
import { checkArray, checkOptions } from "../options.js";
import { type Claim, toBatchReceipt } from "../writes.js";
import { type DeclineReason, evaluateRecord, toApplyingBatch, toDecliningBatch } from "./record.js";
import {
  type Transfer,
  type TransferAdd,
  type TransferOptions,
  type TransferRequest,
  parseTransfer,
} from "./request.js";
import { type TransferResult, toResult, toUnknown } from "./result.js";
import { Sender, type Settled, type TransferLedger, isRecordTaken } from "./sender.js";

export type { TransferLedger };

const MAX_TRANSFERS = 10_000;

export async function transferOne(
  ledger: TransferLedger,
  key: Data,
  adds: readonly TransferAdd[],
  options: TransferOptions,
): Promise<TransferResult> {
  checkOptions(options, ["data", "subject", "signal"]);
  const { signal, ...content } = options;
  const [settled] = await runSteps(ledger, [parseTransfer({ key, adds, ...content })], signal);
  if ("error" in settled) throw settled.error;
  return settled.value;
}

export async function transferMany(
  ledger: TransferLedger,
  transfers: readonly Transfer[],
  options: CallOptions,
): Promise<TransferResult[]> {
  checkOptions(options, ["signal"]);
  checkArray("transfers", transfers);
  checkArgument(transfers.length <= MAX_TRANSFERS, "a call can have at most 10,000 transfers");
  const requests = Array.from(transfers, (transfer, i) => {
    try {
      return parseTransfer(transfer);
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      throw new InvalidArgumentError(`transfer ${i}: ${error.message}`);
    }
  });
  const results = await runSteps(ledger, requests, options.signal);
  return results.map((settled) => ("error" in settled ? toUnknown(settled.error) : settled.value));
}

async function runSteps(
  ledger: TransferLedger,
  requests: TransferRequest[],
  signal: AbortSignal | undefined,
): Promise<Settled<TransferResult>[]> {
  const sender = new Sender(ledger, signal);
  try {
    return await new Steps(sender, !!ledger.prover).run(requests);
  } finally {
    sender.close();
  }
}

interface Decline {
  request: TransferRequest;
  reason: DeclineReason;
}

/** Each step either settles a transfer, or leaves it for a later step. */
class Steps {
  private readonly results = new Map<TransferRequest, Settled<TransferResult>>();
  /** The transfers for step 3. */
  private readonly declines: Decline[] = [];
  /** The transfers for step 4. */
  private readonly taken: TransferRequest[] = [];
  private readonly proven: Pick<TransferResult, "proven">;

  constructor(
    private readonly sender: Sender,
    isProven: boolean,
  ) {
    this.proven = isProven ? { proven: "current" } : {};
  }

  async run(requests: TransferRequest[]): Promise<Settled<TransferResult>[]> {
    await this.findRedeliveries(requests.filter((request) => request.erasable));
    await this.apply(requests.filter((request) => !this.results.has(request)));
    await this.recordDeclines();
    await this.readTaken();
    return requests.map((request) => this.results.get(request) as Settled<TransferResult>);
  }

  /** Step 1 keeps a redelivery from sending erased data again. */
  private async findRedeliveries(requests: TransferRequest[]): Promise<void> {
    const reads = await this.sender.read(requests.map(keysOf));
    for (const [i, request] of requests.entries()) {
      const read = reads[i];
      if ("error" in read) {
        this.results.set(request, read);
        continue;
      }
      const [record, data] = read.value;
      if (record) this.evaluate(request, record, data);
    }
  }

  /** Step 2. */
  private async apply(requests: TransferRequest[]): Promise<void> {
    const batches = requests.map(toApplyingBatch);
    const writes = await this.sender.write(batches);
    for (const [i, request] of requests.entries()) {
      const write = writes[i];
      if ("value" in write) {
        this.acceptReceipt(request, write.value, batches[i]);
        continue;
      }
      const { error } = write;
      const reason = toReason(error, request, batches[i]);
      // The idempotency key is new, so a mismatch means that an altered attempt was applied.
      const isUnknown =
        error instanceof OutcomeUnknownError || hasCode(error, "idempotency_mismatch");
      if (isRecordTaken(error)) this.taken.push(request);
      else if (reason) this.declines.push({ request, reason });
      else if (isUnknown) this.leaveUnknown(request, error);
      else this.results.set(request, { error });
    }
  }

  private acceptReceipt(request: TransferRequest, claim: Claim, ops: Operation[]): void {
    if (claim.repeated) {
      // The idempotency key is new, so no earlier write can explain the missing commitments.
      const message = "verification failed: the adds do not commit to the request";
      this.leaveUnknown(request, new VerificationError(message));
      return;
    }
    const receipt = toBatchReceipt(claim, ops.length);
    const value = toResult({ outcome: "applied", seq: claim.seq, ...this.proven, receipt });
    this.results.set(request, { value });
  }

  /** Step 3. */
  private async recordDeclines(): Promise<void> {
    const batches = this.declines.map(({ request, reason }) => toDecliningBatch(request, reason));
    const writes = await this.sender.write(batches);
    for (const [i, { request, reason }] of this.declines.entries()) {
      const write = writes[i];
      if ("value" in write) {
        const { seq } = write.value;
        const value = toResult({ outcome: "declined", seq, ...this.proven, reason });
        this.results.set(request, { value });
      } else if (isRecordTaken(write.error)) {
        // Another call has decided meanwhile.
        this.taken.push(request);
      } else {
        this.leaveUnknown(request, write.error);
      }
    }
  }

  /** Step 4. */
  private async readTaken(): Promise<void> {
    const reads = await this.sender.read(this.taken.map(keysOf));
    for (const [i, request] of this.taken.entries()) {
      const read = reads[i];
      if ("error" in read) {
        this.leaveUnknown(request, read.error);
        continue;
      }
      const [record, data] = read.value;
      if (record) {
        this.evaluate(request, record, data);
        continue;
      }
      // Either the record was deleted meanwhile, or the rejection was false.
      const message = "the server claims that the transfer's record exists, but it does not";
      this.leaveUnknown(request, new ScribeError(message));
    }
  }

  private evaluate(request: TransferRequest, record: Entry, data: Entry | undefined): void {
    let verdict;
    try {
      verdict = evaluateRecord(request, record, data);
    } catch (error) {
      this.leaveUnknown(request, error);
      return;
    }
    const hasExisting = verdict.outcome === "conflict" && record.value !== undefined;
    const existing = hasExisting ? { existing: record } : {};
    const value = toResult({ ...verdict, seq: record.seq, ...this.proven, ...existing });
    this.results.set(request, { value });
  }

  /** The error has no idempotency key, because the record's key identifies the transfer. */
  private leaveUnknown(request: TransferRequest, failure: unknown): void {
    const cause = failure instanceof OutcomeUnknownError ? failure.cause : failure;
    const error = new OutcomeUnknownError(undefined, cause, "repeat the transfer");
    this.results.set(request, { error });
  }
}

/** Returns the key of a transfer's record and, if it has a subject, that of its data. */
function keysOf({ key, erasable }: TransferRequest) {
  return erasable ? [key, erasable.key] : [key];
}

/** Returns why an error of step 2 declines the transfer, or undefined if it does not. */
function toReason(
  error: unknown,
  { adds }: TransferRequest,
  ops: Operation[],
): DeclineReason | undefined {
  const isAboutKey = error instanceof AddRejectedError || error instanceof ConditionFailedError;
  if (!isAboutKey || error.opIndex === undefined) return undefined;
  const index = error.opIndex - (ops.length - adds.length);
  if (index < 0 || index >= adds.length) return undefined;
  const { key, ifExists } = adds[index];
  if (!(error instanceof AddRejectedError)) {
    const isMissing = ifExists && error.code === "precondition_failed";
    return isMissing ? { code: "key_not_found", key } : undefined;
  }
  const { code, balance } = error;
  if (code !== "bound_violated" && code !== "integer_overflow") return undefined;
  return { code, key, ...(balance !== undefined && { balance }) };
}
