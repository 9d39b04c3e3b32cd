// Decides a list of transfers in its order: docs/reference/format/transfer.md#lists. A single call
// is a list of one.

import { type ByteString, toText } from "../base/bytes.js";
import {
  AddRejectedError,
  OutcomeUnknownError,
  ScribeError,
  VerificationError,
  hasCode,
} from "../errors.js";
import { type Claim, toBatchReceipt } from "../writes.js";
import { TransferBatch, isRecordTaken } from "./batch.js";
import { type Settled, unwrap } from "./ledger.js";
import { MAX_WRITES, toLists } from "./list.js";
import type { DeclineReason } from "./parse.js";
import { toApplyingBatch, toDecliningBatch } from "./record.js";
import { type TransferRequest, findOwnDecline, isClosing } from "./request.js";
import { type Decided, toOutcomeUnknown } from "./result.js";
import type { Sender } from "./sender.js";
import { readResults } from "./stored.js";

/** A transfer, and how far it has come. */
interface Item {
  readonly request: TransferRequest;
  /** Its position in the list. */
  readonly index: number;
  /** The later transfers with the same key, which are never sent. */
  readonly repetitions: Item[];
  /** Set if its record exists, and has yet to be read. */
  isTaken?: boolean;
  /** Set if an add was rejected for a reason that declines the transfer. */
  reason?: DeclineReason;
  result?: Settled<Decided>;
}

/** A transfer with the batch that applies or declines it. */
interface Write {
  item: Item;
  batch: TransferBatch;
}

/** Decides a single transfer, or throws its error. */
export async function submit(sender: Sender, request: TransferRequest): Promise<Decided> {
  const [settled] = await new Rounds(sender).run([request]);
  return unwrap(settled);
}

/** Runs one list. */
export class Rounds {
  /** For each account, the position of the first unknown transfer with an add to it. */
  private readonly firstUnknown = new Map<string, number>();

  constructor(private readonly sender: Sender) {}

  async run(requests: TransferRequest[]): Promise<Settled<Decided>[]> {
    const items = requests.map((request, index): Item => ({ request, index, repetitions: [] }));
    const firsts = new Map<ByteString, Item>();
    for (const item of items) {
      const first = firsts.get(item.request.key);
      if (first) first.repetitions.push(item);
      else firsts.set(item.request.key, item);
    }
    const distinct = [...firsts.values()];
    const batches = distinct.map(
      ({ request }) => new TransferBatch(this.sender.ledger, toApplyingBatch(request)),
    );
    let start = 0;
    for (const list of toLists(batches)) {
      await this.runRound(list.map((batch, i) => ({ item: distinct[start + i], batch })));
      start += list.length;
    }
    await this.readRepetitions(items.filter(({ result }) => !result));
    return items.map(({ result }) => result as Settled<Decided>);
  }

  private async runRound(writes: Write[]): Promise<void> {
    const items = writes.map(({ item }) => item);
    await this.findRedeliveries(items.filter(({ request }) => request.erasable));
    await this.apply(writes.filter(({ item }) => !item.result));
    await this.readTaken(items);
    await this.recordDeclines(items);
    await this.readTaken(items);
  }

  /** Keeps a redelivery from sending erased data again. */
  private async findRedeliveries(items: Item[]): Promise<void> {
    const results = await readResults(
      this.sender,
      items.map(({ request }) => request),
    );
    for (const [i, result] of results.entries()) {
      if (result) this.finish(items[i], result);
    }
  }

  /** Sends the applying batches as a list, and then each unsettled one alone. */
  private async apply(writes: Write[]): Promise<void> {
    const sent: Write[] = [];
    for (const write of writes) {
      const error = this.sender.findObstacle(write.batch);
      if (error) this.finish(write.item, { error });
      else sent.push(write);
    }
    const decisions = await this.sender.writeList(sent.map(({ batch }) => batch));
    const unsettled: Write[] = [];
    const unsettledAccounts = new Set<ByteString>();
    for (const [i, write] of sent.entries()) {
      const { batch } = write;
      const rejected = batch.findRejectedAdd(batch.rejection);
      const isPremature = rejected !== undefined && unsettledAccounts.has(rejected.key);
      const decision = decisions[i];
      if (decision && !isPremature) {
        this.acceptApplying(write, decision);
        continue;
      }
      unsettled.push(write);
      for (const op of batch.ops) unsettledAccounts.add(op.key);
    }
    for (const write of unsettled) {
      this.acceptApplying(write, await this.sender.writeOne(write.batch));
    }
  }

  private acceptApplying({ item, batch }: Write, written: Settled<Claim>): void {
    if ("value" in written) {
      this.finish(item, this.toWritten(item.request, written.value, batch));
      return;
    }
    const { error } = written;
    item.isTaken = isRecordTaken(error);
    item.reason = isClosing(item.request) ? undefined : toReason(error, batch);
    if (item.isTaken || item.reason) return;
    // The idempotency key is new, so a mismatch means that an altered attempt was applied.
    const isUnknown =
      error instanceof OutcomeUnknownError || hasCode(error, "idempotency_mismatch");
    this.finish(item, isUnknown ? toOutcomeUnknown(error) : written);
  }

  private toWritten(
    request: TransferRequest,
    claim: Claim,
    { ops }: TransferBatch,
  ): Settled<Decided> {
    if (claim.repeated) {
      // The idempotency key is new, so no earlier write can explain the missing commitments.
      const message = "verification failed: the adds do not commit to the request";
      return toOutcomeUnknown(new VerificationError(message));
    }
    const reason = findOwnDecline(request);
    if (reason) return { value: { outcome: "declined", ...this.describeRecord(claim), reason } };
    const receipt = toBatchReceipt(claim, ops.length);
    return { value: { outcome: "applied", ...this.describeRecord(claim), receipt } };
  }

  /** Sends the declining batches as a list, and then each undecided one alone. */
  private async recordDeclines(items: Item[]): Promise<void> {
    const sent: (Write & { reason: DeclineReason })[] = [];
    for (const item of items) {
      const { request, reason } = item;
      if (!reason) continue;
      const batch = new TransferBatch(this.sender.ledger, toDecliningBatch(request, reason));
      const error = this.findEarlierUnknown(item, reason) ?? this.sender.findObstacle(batch);
      if (error) this.finish(item, toOutcomeUnknown(error));
      else sent.push({ item, batch, reason });
    }
    const decisions = await this.sender.writeList(sent.map(({ batch }) => batch));
    for (const [i, { item, batch, reason }] of sent.entries()) {
      let written = decisions[i];
      if (!written) {
        const error = this.findEarlierUnknown(item, reason);
        written = error ? { error } : await this.sender.writeOne(batch);
      }
      if ("value" in written) {
        const record = this.describeRecord(written.value);
        this.finish(item, { value: { outcome: "declined", ...record, reason } });
      } else if (isRecordTaken(written.error)) {
        // Another call has decided meanwhile.
        item.isTaken = true;
      } else {
        this.finish(item, toOutcomeUnknown(written.error));
      }
    }
  }

  /** Returns why a transfer must not be declined, if its missing money may still arrive. */
  private findEarlierUnknown({ index }: Item, { key }: DeclineReason): Error | undefined {
    const earlier = this.firstUnknown.get(key);
    if (earlier === undefined || earlier > index) return undefined;
    return new ScribeError(
      `the add to ${JSON.stringify(key)} depends on transfer ${earlier}, whose outcome is unknown`,
    );
  }

  private async readTaken(items: Item[]): Promise<void> {
    const taken = items.filter(({ isTaken, result }) => isTaken && !result);
    const results = await readResults(
      this.sender,
      taken.map(({ request }) => request),
    );
    for (const [i, item] of taken.entries()) {
      // Without a record, either that was deleted meanwhile, or the rejection was false.
      const message = "the server claims that the transfer's record exists, but it does not";
      const result = results[i] ?? { error: new ScribeError(message) };
      this.finish(item, "error" in result ? toOutcomeUnknown(result.error) : result);
    }
  }

  private async readRepetitions(items: Item[]): Promise<void> {
    for (const item of items) item.isTaken = true;
    for (let start = 0; start < items.length; start += MAX_WRITES) {
      await this.readTaken(items.slice(start, start + MAX_WRITES));
    }
  }

  private describeRecord({ seq, signed }: Claim): Pick<Decided, "seq" | "proven" | "signed"> {
    if (!this.sender.ledger.prover) return { seq };
    return { seq, proven: "current", ...(signed && { signed }) };
  }

  private finish(item: Item, result: Settled<Decided>): void {
    item.result = result;
    if ("value" in result) return;
    for (const { key } of item.request.adds) {
      this.firstUnknown.set(key, Math.min(item.index, this.firstUnknown.get(key) ?? Infinity));
    }
    for (const repetition of item.repetitions) this.finish(repetition, result);
  }
}

/** Returns why the error of an applying batch declines the transfer, or undefined if it does not. */
function toReason(error: unknown, batch: TransferBatch): DeclineReason | undefined {
  const add = batch.findRejectedAdd(error);
  if (!add) return undefined;
  const key = toText(add.key);
  if (!(error instanceof AddRejectedError)) {
    const isMissing = add.ifExists && hasCode(error, "precondition_failed");
    return isMissing ? { code: "key_not_found", key } : undefined;
  }
  const { code, balance } = error;
  if (code !== "bound_violated" && code !== "integer_overflow") return undefined;
  return { code, key, ...(balance !== undefined && { balance }) };
}
