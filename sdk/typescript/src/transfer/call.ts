// The calls `transfer`, `transferMany` and `sweep`, and those of holds:
// docs/reference/format/transfer.md#lists-in-the-clients.

import type { Amount } from "../balance.js";
import type { CallOptions } from "../base/async.js";
import type { Data } from "../base/bytes.js";
import {
  InvalidArgumentError,
  OutcomeUnknownError,
  ServerError,
  UnprovenWriteError,
  VerificationError,
  checkArgument,
  isControlFlow,
} from "../errors.js";
import { isTemporary } from "../http/outcome.js";
import { checkArray, checkOptions } from "../options.js";
import { repeatUntilProven } from "../proven/unproven.js";
import { Combiner } from "./combiner.js";
import { Failures } from "./failures.js";
import {
  type CaptureOptions,
  type HoldCall,
  type IncreaseOptions,
  type ReserveOptions,
  type VoidOptions,
  parseHoldCall,
  toRecordedAdds,
} from "./holds.js";
import { type Settled, type TransferLedger, unwrap } from "./ledger.js";
import {
  type Transfer,
  type TransferAdd,
  type TransferOptions,
  type TransferRequest,
  parseTransfer,
} from "./request.js";
import { type Decided, type TransferResult, toResult, toUnknown } from "./result.js";
import { Submission, sendTransfers, verifyResults } from "./send.js";
import { type SweepCall, type SweepOptions, parseSweepCall } from "./sweeps.js";
import { toLists, toUndecidedKey } from "./wire.js";

const MAX_TRANSFERS = 10_000;

type Result = Settled<Decided>;

/** Runs the transfers of one client. */
export class Transfers {
  // Transfers without a subject share no request with those that depend on the key store.
  private readonly plain = new Combiner(this.share.bind(this));
  private readonly erasable = new Combiner(this.share.bind(this));

  constructor(private readonly ledger: TransferLedger) {}

  async runOne(
    key: Data,
    adds: readonly TransferAdd[],
    options: TransferOptions,
  ): Promise<TransferResult> {
    checkOptions(options, ["data", "subject", "signal"]);
    const { signal, ...content } = options;
    return this.runSingle(parseTransfer({ key, adds, ...content }), signal);
  }

  async reserve(key: Data, debit: TransferAdd, options: ReserveOptions): Promise<TransferResult> {
    checkOptions(options, ["timeoutMs", "data", "subject", "signal"]);
    const { signal, ...content } = options;
    return this.runSingle(parseHoldCall({ hold: "reserve", key, debit, ...content }), signal);
  }

  async increase(
    key: Data,
    step: string,
    amount: Amount,
    options: IncreaseOptions,
  ): Promise<TransferResult> {
    checkOptions(options, ["force", "data", "subject", "signal"]);
    const { signal, ...content } = options;
    return this.runSingle(
      parseHoldCall({ hold: "increase", key, step, amount, ...content }),
      signal,
    );
  }

  async capture(
    key: Data,
    adds: readonly TransferAdd[],
    options: CaptureOptions,
  ): Promise<TransferResult> {
    checkOptions(options, ["step", "exceed", "force", "data", "subject", "signal"]);
    const { signal, ...content } = options;
    return this.runSingle(parseHoldCall({ hold: "capture", key, adds, ...content }), signal);
  }

  async void(key: Data, options: VoidOptions): Promise<TransferResult> {
    checkOptions(options, ["data", "signal"]);
    const { signal, data } = options;
    return this.runSingle(parseHoldCall({ hold: "void", key, data }), signal);
  }

  async sweep(key: Data, from: Data, to: Data, options: SweepOptions): Promise<TransferResult> {
    checkOptions(options, ["upTo", "data", "subject", "signal"]);
    const { signal, upTo, ...content } = options;
    const sweep = { from, to, ...("upTo" in options && { upTo }) };
    return this.runSingle(parseSweepCall({ key, sweep, ...content }), signal);
  }

  async runMany(
    transfers: readonly (Transfer | HoldCall | SweepCall)[],
    options: CallOptions,
  ): Promise<TransferResult[]> {
    checkOptions(options, ["signal"]);
    checkArray("transfers", transfers);
    checkArgument(transfers.length <= MAX_TRANSFERS, "a call can have at most 10,000 transfers");
    const submissions = Array.from(transfers, parseListed);

    const results: TransferResult[] = [];
    const undecided = new Set<string>();
    const failures = new Failures(this.ledger.transport, options.signal);
    try {
      for (const list of toLists(submissions)) {
        const settled = await this.decide(list, undecided, failures);
        for (const [i, result] of settled.entries()) {
          if ("value" in result) {
            results.push(toResult(result.value));
            continue;
          }
          const error = list[i].toError(result.error);
          if (isControlFlow(error)) throw error;
          results.push(toUnknown(error));
          markUndecided(undecided, list[i].request);
        }
      }
    } finally {
      failures.close();
    }
    return results;
  }

  /** Runs a call that can share its request with concurrent ones. */
  private async runSingle(
    request: TransferRequest,
    signal: AbortSignal | undefined,
  ): Promise<TransferResult> {
    const submission = new Submission(request);
    const combiner = request.erasable ? this.erasable : this.plain;
    const sendAlone = async () => {
      const failures = new Failures(this.ledger.transport, signal);
      const [result] = await this.decide([submission], undefined, failures).finally(failures.close);
      return result;
    };
    try {
      return toResult(unwrap(await combiner.run(submission, sendAlone, signal)));
    } catch (error) {
      throw submission.toError(error);
    }
  }

  /**
   * Decides the transfers of one request, and repeats those whose proof is missing. With `undecided`,
   * the request is a list, and its response adds to that set. It returns failures, and never throws.
   */
  private async decide(
    submissions: Submission[],
    undecided: Set<string> | undefined,
    failures: Failures,
  ): Promise<Result[]> {
    const { ledger } = this;
    const { context } = failures;
    if (failures.isStopped) return submissions.map(() => ({ error: context.signal?.reason }));

    const fields = undecided && (undecided.size > 0 ? { undecided: [...undecided] } : {});
    const results = new Map<Submission, Result>();
    const listOpen = () => submissions.filter((submission) => !results.has(submission));
    const attempt = async () => {
      const open = listOpen();
      const received = await sendTransfers(ledger, open, fields, context);
      for (const key of received.undecided) undecided?.add(key);
      const verified = await Promise.all(verifyResults(ledger, open, received, failures));
      for (const [i, result] of verified.entries()) {
        if (!isUnproven(result)) results.set(open[i], result);
      }
      const unproven = verified.find(isUnproven);
      if (unproven) throw unproven.error;
    };

    try {
      await repeatUntilProven(ledger.transport, attempt, context);
    } catch (error) {
      failures.stop(error instanceof OutcomeUnknownError ? error.cause : error);
      for (const submission of listOpen()) results.set(submission, { error });
    }
    return submissions.map((submission) => results.get(submission) as Result);
  }

  /** Sends the transfers of concurrent calls in lists, once. A call without a result continues alone. */
  private share(submissions: Submission[], signal: AbortSignal): Promise<Result | undefined>[] {
    const { ledger } = this;
    const { transport } = ledger;
    // The signal ends with the group, so nothing remains to be closed.
    const failures = new Failures(transport, signal);
    const oneAttempt = { signal, endpoint: transport.chooseWriteEndpoint() };
    return toLists(submissions).flatMap((list) => {
      if (list.length === 1) return Promise.resolve(undefined);
      // The calls have no order, so a rejected one need not keep another from being declined.
      const verified = sendTransfers(ledger, list, { skip_rejected: true }, oneAttempt).then(
        (received) => verifyResults(ledger, list, received, failures),
      );
      return list.map(async (_, i) => {
        const result = await (await verified)[i];
        return "value" in result || isOwnFailure(result.error) ? result : undefined;
      });
    });
  }
}

function parseListed(transfer: Transfer | HoldCall | SweepCall, index: number): Submission {
  try {
    if ("hold" in Object(transfer)) return new Submission(parseHoldCall(transfer as HoldCall));
    if ("sweep" in Object(transfer)) return new Submission(parseSweepCall(transfer as SweepCall));
    return new Submission(parseTransfer(transfer as Transfer));
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    throw new InvalidArgumentError(`transfer ${index}: ${error.message}`);
  }
}

/** Keeps later transfers from being declined for money that a repetition of this one may bring. */
function markUndecided(undecided: Set<string>, request: TransferRequest): void {
  undecided.add(toUndecidedKey(request.key));
  for (const { key } of toRecordedAdds(request)) undecided.add(key);
  if (request.sweep) undecided.add(request.sweep.from).add(request.sweep.to);
}

function isUnproven(result: Result): result is { error: UnprovenWriteError } {
  return "error" in result && result.error instanceof UnprovenWriteError;
}

/** Reports whether a failure in a shared request is final, because no other call can have caused it. */
function isOwnFailure(error: unknown): boolean {
  if (error instanceof ServerError)
    return error.status < 500 && !isTemporary(error) && error.code !== "earlier_undecided";
  const cause = error instanceof OutcomeUnknownError ? error.cause : error;
  return cause instanceof VerificationError;
}
