// The calls `transfer` and `transferMany`.

import type { CallOptions } from "../base/async.js";
import type { Data } from "../base/bytes.js";
import { InvalidArgumentError, checkArgument, isControlFlow } from "../errors.js";
import { checkArray, checkOptions } from "../options.js";
import { Failures } from "./failures.js";
import type { Settled, TransferLedger } from "./ledger.js";
import {
  type Transfer,
  type TransferAdd,
  type TransferOptions,
  type TransferRequest,
  parseTransfer,
} from "./request.js";
import { type Decided, type TransferResult, toResult, toUnknown } from "./result.js";
import { Rounds } from "./rounds.js";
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
    const combiners = request.erasable ? this.erasable : this.plain;
    const [settled] = await this.run([request], signal, combiners);
    if ("error" in settled) throw settled.error;
    return toResult(settled.value);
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
    const results = await this.run(requests, options.signal);
    for (const settled of results) {
      if ("error" in settled && isControlFlow(settled.error)) throw settled.error;
    }
    return results.map((settled) =>
      "error" in settled ? toUnknown(settled.error) : toResult(settled.value),
    );
  }

  private async run(
    requests: TransferRequest[],
    signal: AbortSignal | undefined,
    combiners?: Combiners,
  ): Promise<Settled<Decided>[]> {
    const failures = new Failures(this.ledger.transport, signal);
    try {
      return await new Rounds(new Sender(this.ledger, failures, combiners)).run(requests);
    } finally {
      failures.close();
    }
  }
}
