// The calls `transfer`, `transferMany`, `reserve`, `capture` and `void`.

import type { CallOptions } from "../base/async.js";
import type { Data } from "../base/bytes.js";
import { InvalidArgumentError, checkArgument, isControlFlow } from "../errors.js";
import { checkArray, checkOptions } from "../options.js";
import { Failures } from "./failures.js";
import { type ReserveOptions, closeHold, parseClosing, parseReservation } from "./holds.js";
import type { TransferLedger } from "./ledger.js";
import {
  type Transfer,
  type TransferAdd,
  type TransferOptions,
  type TransferRequest,
  parseTransfer,
} from "./request.js";
import { type Decided, type TransferResult, toResult, toUnknown } from "./result.js";
import { Rounds, submit } from "./rounds.js";
import { Combiners, Sender } from "./sender.js";

const MAX_TRANSFERS = 10_000;

/** Runs the transfers of one client. */
export class Transfers {
  // Transfers without a subject share no request with those that depend on the key store.
  private readonly plain: Combiners;
  private readonly erasable: Combiners;

  constructor(private readonly ledger: TransferLedger) {
    this.plain = new Combiners(ledger);
    this.erasable = new Combiners(ledger);
  }

  async runOne(
    key: Data,
    adds: readonly TransferAdd[],
    options: TransferOptions,
  ): Promise<TransferResult> {
    checkOptions(options, ["data", "subject", "signal"]);
    const { signal, ...content } = options;
    const request = parseTransfer({ key, adds, ...content });
    return this.runSingle(request, signal, (sender) => submit(sender, request));
  }

  async reserve(key: Data, debit: TransferAdd, options: ReserveOptions): Promise<TransferResult> {
    checkOptions(options, ["timeoutMs", "data", "subject", "signal"]);
    const { signal, timeoutMs, ...content } = options;
    const request = parseReservation(key, debit, timeoutMs, content);
    return this.runSingle(request, signal, (sender) => submit(sender, request));
  }

  async capture(
    key: Data,
    adds: readonly TransferAdd[],
    options: TransferOptions,
  ): Promise<TransferResult> {
    checkOptions(options, ["data", "subject", "signal"]);
    const { signal, ...content } = options;
    const closing = parseClosing("capture", key, adds, content);
    return this.runSingle(closing.request, signal, (sender) => closeHold(sender, closing));
  }

  async void(key: Data, options: CallOptions): Promise<TransferResult> {
    checkOptions(options, ["signal"]);
    const closing = parseClosing("void", key, [], {});
    return this.runSingle(closing.request, options.signal, (sender) => closeHold(sender, closing));
  }

  async runMany(transfers: readonly Transfer[], options: CallOptions): Promise<TransferResult[]> {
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
    const results = await this.withSender(options.signal, undefined, (sender) =>
      new Rounds(sender).run(requests),
    );
    for (const settled of results) {
      if ("error" in settled && isControlFlow(settled.error)) throw settled.error;
    }
    return results.map((settled) =>
      "error" in settled ? toUnknown(settled.error) : toResult(settled.value),
    );
  }

  /** Runs a call that can share its requests with concurrent ones. */
  private async runSingle(
    { erasable }: TransferRequest,
    signal: AbortSignal | undefined,
    decide: (sender: Sender) => Promise<Decided>,
  ): Promise<TransferResult> {
    const combiners = erasable ? this.erasable : this.plain;
    return toResult(await this.withSender(signal, combiners, decide));
  }

  private async withSender<T>(
    signal: AbortSignal | undefined,
    combiners: Combiners | undefined,
    run: (sender: Sender) => Promise<T>,
  ): Promise<T> {
    const failures = new Failures(this.ledger.transport, signal);
    try {
      return await run(new Sender(this.ledger, failures, combiners));
    } finally {
      failures.close();
    }
  }
}
