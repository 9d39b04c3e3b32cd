// Sends the batches and reads of one call of `transfer` or `transferMany`.

import { OutcomeUnknownError, isControlFlow } from "../errors.js";
import type { Claim } from "../writes.js";
import type { TransferBatch } from "./batch.js";
import { Combiner } from "./combiner.js";
import { Failures } from "./failures.js";
import type { Settled, SharedRead, TransferLedger } from "./ledger.js";
import { toLists } from "./list.js";
import { type Decision, sendTogether } from "./together.js";

/** Combines each kind of request among concurrent calls of one client. */
export class Combiners {
  readonly writes: Combiner<TransferBatch, Settled<Claim>>;
  /** The combiner of each `SharedRead`. */
  private readonly reads = new Map<unknown, unknown>();

  constructor(ledger: TransferLedger) {
    this.writes = new Combiner((batches, signal) => {
      // The signal ends with the group, so nothing remains to be closed.
      const failures = new Failures(ledger.transport, signal);
      const lists = [...toLists(batches)];
      const decisions = lists.flatMap((list) => sendTogether(ledger, list, failures));
      return decisions.map((decision) => decision.then(dropControlFlow));
    });
  }

  /** Returns the combiner of a read, which must always have the same source. */
  forRead<S, T, R>(read: SharedRead<S, T, R>, source: S): Combiner<T, R> {
    if (this.reads.has(read)) return this.reads.get(read) as Combiner<T, R>;
    const combiner = new Combiner<T, R>((items, signal) => {
      const results = read(source, items, { signal });
      return items.map(async (_, i) => (await results)[i]);
    });
    this.reads.set(read, combiner);
    return combiner;
  }
}

/** Leaves a batch to its own call if a framework has interrupted the call that sent the list. */
function dropControlFlow(decision: Decision): Decision {
  if (!decision || "value" in decision) return decision;
  const { error } = decision;
  const cause = error instanceof OutcomeUnknownError ? error.cause : error;
  return isControlFlow(cause) ? undefined : decision;
}

/** Its methods return failures instead of throwing them. */
export class Sender {
  /** Only a call with a single transfer has `combiners`. */
  constructor(
    readonly ledger: TransferLedger,
    private readonly failures: Failures,
    private readonly combiners?: Combiners,
  ) {}

  /** Returns why a batch must not be sent, if it needs a key store that has failed. */
  findObstacle({ ops }: TransferBatch): Error | undefined {
    return ops.some((op) => op.subject) ? this.failures.keyStoreError : undefined;
  }

  /** Sends batches as one list, once. A single batch is left to `writeOne`. */
  writeList(batches: TransferBatch[]): Promise<Decision[]> {
    return Promise.all(sendTogether(this.ledger, batches, this.failures));
  }

  /** Sends a batch as a single call does. */
  async writeOne(batch: TransferBatch): Promise<Settled<Claim>> {
    const obstacle = this.findObstacle(batch);
    const settled = obstacle
      ? { error: obstacle }
      : await this.failures.settle(() => this.send(batch));
    return "error" in settled
      ? { error: batch.keepUnknown(settled.error, this.failures.context) }
      : settled;
  }

  /** Runs a read for all items together. One item's failure is its own. */
  read<S, T, R>(read: SharedRead<S, T, R>, source: S, items: T[]): Promise<Settled<R>[]> {
    return this.failures.readInHalves(items, async (part, context) => {
      if (!this.combiners) return read(source, part, context);
      const readAlone = async () => (await read(source, part, context))[0];
      return [await this.combiners.forRead(read, source).run(part[0], readAlone, context.signal)];
    });
  }

  private async send(batch: TransferBatch): Promise<Claim> {
    const { context } = this.failures;
    context.signal?.throwIfAborted();
    if (!this.combiners) return batch.sendAlone(context);
    const sendAlone = async () => ({ value: await batch.sendAlone(context) });
    const settled = await this.combiners.writes.run(batch, sendAlone, context.signal);
    if ("error" in settled) throw settled.error;
    return settled.value;
  }
}
