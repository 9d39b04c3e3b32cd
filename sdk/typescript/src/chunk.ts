// Sends the operations of a writer, and verifies their outcomes.

import type { CallOptions } from "./base/async.js";
import { type ByteString, toBytes, toText } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { OutcomeUnknownError, ServerError, isRejection } from "./errors.js";
import type { Exchange } from "./http/exchange.js";
import { errorOfProblem } from "./http/problem.js";
import type { Request, Transport } from "./http/transport.js";
import {
  INHERIT_HEADER,
  type Operation,
  encodeOperation,
  hasCondition,
  isEncrypted,
} from "./operation.js";
import { type Appended, type Digest, proveAppended } from "./proven/appended.js";
import { isJustified } from "./proven/conditions.js";
import { proofFailure } from "./proven/failure.js";
import type { Prover } from "./proven/prover.js";
import { digestOf, forgiveFailover, unjustified, verifyReceipt } from "./proven/writes.js";
import { type Claim, parsePlainReceipt, parseReceipt, randomKey } from "./writes.js";

const MAX_CHUNK_OPS = 4096;
const MAX_CHUNK_BYTES = 4 << 20;

export type Outcome = Claim | ServerError;

interface Item {
  op: Operation;
  idempotencyKey: string;
  line: string;
  /** Computed in advance, because the caller may reuse the value's buffer. */
  digest?: Digest;
  mayBeApplied: boolean;
}

/** Operations that can share a request. */
export class Chunk {
  /** The operations that have no outcome yet. */
  readonly items: Item[] = [];
  /** The ledger's size before the chunk was first sent. From then on, the chunk is closed. */
  known?: bigint;
  /** The era of the pin in which `known` holds. */
  era?: number;
  /** Set during a request, and afterwards if the host has abandoned the request. */
  isSending = false;
  /** The prefix of the idempotency keys of the operations. */
  private readonly name = randomKey();
  /**
   * The keys of operations that may be rejected. Below level 7, rejections are not final, so
   * such an operation must not see a later one on its key when the request is repeated.
   */
  private readonly guarded = new Set<ByteString>();
  /** The approximate size of the request. */
  private size = 0;

  canAdd(op: Operation): boolean {
    const hasSpace =
      this.items.length < MAX_CHUNK_OPS && this.size + op.value.length <= MAX_CHUNK_BYTES;
    return hasSpace && this.known === undefined && !this.guarded.has(op.key);
  }

  add(op: Operation, verifies: boolean): void {
    const idempotencyKey = this.name + String(this.items.length);
    const line = encodeOperation(op, idempotencyKey) + "\n";
    const digest = verifies ? digestOf(op) : undefined;
    this.items.push({ op, idempotencyKey, line, digest, mayBeApplied: false });
    this.size += line.length;
    if (op.op !== "put" || hasCondition(op)) this.guarded.add(op.key);
  }
}

export class ChunkSender {
  /** Half the length of the last request that was too large for the server or a proxy. */
  private maxLength = Infinity;

  constructor(
    readonly transport: Transport,
    readonly prover?: Prover,
  ) {}

  /** Returns the outcomes of as many of a chunk's first operations as fit into a request. */
  async send(chunk: Chunk, context: CallOptions): Promise<(Outcome | OutcomeUnknownError)[]> {
    if (chunk.isSending) for (const item of chunk.items) item.mayBeApplied = true;
    chunk.isSending = true;
    try {
      return await this.sendFitting(chunk, context);
    } finally {
      chunk.isSending = false;
    }
  }

  private async sendFitting(
    chunk: Chunk,
    context: CallOptions,
  ): Promise<(Outcome | OutcomeUnknownError)[]> {
    const { prover, transport } = this;
    await prover?.trust.loadOnce(context);
    chunk.known ??= prover?.known.size ?? 0n;
    chunk.era ??= prover?.trust.era;
    let length = 0;
    const items = chunk.items.filter(
      ({ line }, i) => (length += line.length) <= this.maxLength || i === 0,
    );
    const body = items.map(({ line }) => line).join("");
    const markUncertain = () => items.forEach((item) => (item.mayBeApplied = true));
    const wasUnknown = items.map((item) => item.mayBeApplied);
    const request: Request = {
      method: "POST",
      path: "/v1/stream",
      headers: {
        "content-type": "application/x-ndjson",
        "x-scribe-rejections": "0",
        ...INHERIT_HEADER,
      },
      body: toBytes(body),
      write: { isBrief: true, onUncertain: () => wasUnknown.fill(true) },
      isProven: items.some(({ op }) => op.subject),
    };
    try {
      const outcomes = await transport.send(request, context, (exchange) => {
        markUncertain();
        return readOutcomes(exchange, items);
      });
      if (prover) await verifyOutcomes(prover, chunk, chunk.known, outcomes, context);
      // The earlier attempt of a rejected operation may still arrive.
      return outcomes.map((outcome, i) =>
        outcome instanceof ServerError && !outcome.final && wasUnknown[i]
          ? new OutcomeUnknownError(items[i].idempotencyKey, outcome)
          : outcome,
      );
    } catch (error) {
      const isUnknown = error instanceof OutcomeUnknownError;
      // Only an operation can be rejected in this way, so a response to the whole request is false.
      if (isUnknown || isRejection(error)) markUncertain();
      const [{ mayBeApplied, idempotencyKey }, cause] = [items[0], isUnknown ? error.cause : error];
      if (!(cause instanceof ServerError && cause.status === 413) || isRejection(error))
        throw mayBeApplied && !isUnknown
          ? new OutcomeUnknownError(undefined, proofFailure(error))
          : error;
      // No retry can settle an operation that is too large by itself, so it leaves the queue.
      if (items.length === 1)
        return [mayBeApplied ? new OutcomeUnknownError(idempotencyKey, cause) : cause];
      this.maxLength = body.length / 2;
      return this.sendFitting(chunk, context);
    }
  }
}

/** Reads the final outcome of every operation, or throws so that the chunk is sent again. */
async function readOutcomes(exchange: Exchange, items: Item[]): Promise<Outcome[]> {
  const lines = toText(await exchange.bytes())
    .split("\n")
    .slice(0, -1);
  const outcomes = lines.slice(0, items.length).map((line, i) => {
    const plain = parsePlainReceipt(line);
    if (plain) return plain;
    const fields = Fields.parse(line);
    if (!fields.has("status")) return parseReceipt(fields);
    const subject = `key ${JSON.stringify(toText(items[i].op.key).slice(0, 200))}: `;
    const error = errorOfProblem(fields, undefined, subject);
    if (error.status >= 500 || fields.has("resume")) throw error;
    return error;
  });
  if (outcomes.length < items.length) throw new Error("the response ended before the last receipt");
  return outcomes;
}

async function verifyOutcomes(
  prover: Prover,
  chunk: Chunk,
  known: bigint,
  outcomes: Outcome[],
  context: CallOptions,
): Promise<void> {
  const encrypted: Appended[] = [];
  for (let i = 0; i < outcomes.length; i++) {
    const [{ op, idempotencyKey, digest = digestOf(op) }, outcome] = [chunk.items[i], outcomes[i]];
    if (outcome instanceof ServerError) {
      if (isRejection(outcome) && !(await isJustified(prover, outcome, [op], known, context)))
        throw unjustified(prover);
      continue;
    }
    const pending = { idempotencyKey, known, era: chunk.era ?? 0, mayRepeat: false };
    if (!prover.known.own.canClaim(pending, outcome.seq)) {
      await forgiveFailover(prover, pending, context);
      chunk.known = known = pending.known;
    }
    verifyReceipt(prover, pending, [op], digest, outcome);
    prover.known.own.record(pending, [op.key], outcome);
    if (isEncrypted(op, outcome.encrypted)) encrypted.push({ ...outcome, op, digest });
  }
  await proveAppended(prover, encrypted, context);
}
