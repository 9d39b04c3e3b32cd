// Sends the operations of a writer, and verifies their outcomes.

import type { CallOptions } from "./base/async.js";
import { type ByteString, toBytes, toText } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import {
  OutcomeUnknownError,
  ProtocolError,
  ServerError,
  UnprovenWriteError,
  check,
  forgottenOutcome,
  isRejection,
} from "./errors.js";
import type { Exchange } from "./http/exchange.js";
import { type Attempt, decide } from "./http/outcome.js";
import { errorOfProblem } from "./http/problem.js";
import { type Instant, endOfRetention, readClocks } from "./http/resend.js";
import type { Request, Transport } from "./http/transport.js";
import {
  INHERIT_HEADER,
  type Operation,
  encodeOperation,
  hasCondition,
  isEncrypted,
} from "./operation.js";
import { type Appended, type Digest, proveAppended } from "./proven/appended.js";
import { chooseForConditions } from "./proven/attached.js";
import { holds, isJustified } from "./proven/conditions.js";
import { proofFailure } from "./proven/failure.js";
import { provePlaces } from "./proven/places.js";
import type { Prover } from "./proven/prover.js";
import { isMissingProof } from "./proven/unproven.js";
import { digestOf, forgiveFailover, unjustified, verifyReceipt } from "./proven/writes.js";
import { type Claim, parsePlainReceipt, parseReceipt, randomKey } from "./writes.js";

const MAX_CHUNK_OPS = 4096;
const MAX_CHUNK_BYTES = 4 << 20;
const NDJSON_TYPE = "application/x-ndjson";

export type Outcome = Claim | ServerError;

interface Item {
  op: Operation;
  idempotencyKey: string;
  line: string;
  /** Computed in advance, because the caller may reuse the value's buffer. */
  digest?: Digest;
  /** When the first attempt that may have applied the operation was sent. */
  uncertainSince?: Instant;
}

/** Operations that can share a request. */
export class Chunk {
  /** The operations that have no outcome yet. */
  readonly items: Item[] = [];
  /** The ledger's size before the chunk was first sent. From then on, the chunk is closed. */
  known?: bigint;
  /** The era of the pin in which `known` holds. */
  era?: number;
  /** When the request in flight began. It stays set if the host abandons the request. */
  sendingSince?: Instant;
  /** False while all operations come from the writer's own requests, and so must cause none. */
  needsRequest = false;
  /** The prefix of the idempotency keys of the operations. */
  private readonly name = randomKey();
  /**
   * The keys of operations that may be rejected. A failover can lose a rejection, so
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
    this.items.push({ op, idempotencyKey, line, digest });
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
    if (chunk.sendingSince) markUncertain(chunk.items, chunk.sendingSince);
    chunk.sendingSince = readClocks();
    try {
      return await this.sendFitting(chunk, context);
    } finally {
      chunk.sendingSince = undefined;
    }
  }

  private async sendFitting(
    chunk: Chunk,
    context: CallOptions,
  ): Promise<(Outcome | OutcomeUnknownError)[]> {
    const { prover, transport } = this;
    await prover?.trust.loadOnce(context);
    if (prover?.provesWrites) await transport.clearFirstEndpoint(context);
    chunk.known ??= prover?.known.size ?? 0n;
    chunk.era ??= prover?.trust.era;

    const items = selectRequest(chunk.items, this.maxLength);
    const body = items.map(({ line }) => line).join("");
    const { uncertainSince } = items[0];
    const attempts = new StreamAttempts(items);
    const request: Request = {
      method: "POST",
      path: "/v1/stream",
      headers: { "content-type": NDJSON_TYPE, "x-scribe-rejections": "0", ...INHERIT_HEADER },
      body: toBytes(body),
      write: {
        isBrief: true,
        isStream: true,
        isGenerated: true,
        statesAge: true,
        wasUncertain: !!uncertainSince,
        uncertainSince,
        onSend: (sentAt) => attempts.begin(sentAt),
        onFailure: (attempt) => attempts.fail(attempt),
      },
      isProven: !!prover?.provesWrites || items.some(({ op }) => op.subject),
    };

    let isAnswered = false;
    try {
      const outcomes = await transport.send(request, context, (exchange) =>
        attempts.read(exchange),
      );
      isAnswered = true;
      const missing =
        prover && (await verifyOutcomes(prover, chunk, chunk.known, outcomes, context));
      return outcomes.map((outcome, i) =>
        missing?.has(outcome)
          ? attempts.giveUp(items[i], outcome, missing.get(outcome), transport.retention())
          : attempts.judge(items[i], outcome),
      );
    } catch (error) {
      // Results that are not verified are only claims. So is a rejection of the whole request,
      // because only an operation can be rejected in that way.
      if (isAnswered || isRejection(error)) attempts.doubtLatest();

      const isUnknown = error instanceof OutcomeUnknownError;
      const cause = isUnknown ? error.cause : error;
      const uncertain = items.filter((item) => item.uncertainSince);
      if (isUnknown && error.isForgotten && uncertain.length > 0)
        return uncertain.map(({ idempotencyKey }) => forgottenOutcome(idempotencyKey, cause));

      const mayBeApplied = uncertain.length > 0;
      if (!(cause instanceof ServerError && cause.status === 413) || isRejection(error))
        throw mayBeApplied && !isUnknown
          ? new OutcomeUnknownError(undefined, proofFailure(error))
          : error;
      // No retry can settle an operation that is too large by itself, so it leaves the queue.
      if (items.length === 1)
        return [mayBeApplied ? new OutcomeUnknownError(items[0].idempotencyKey, cause) : cause];
      this.maxLength = body.length / 2;
      return this.sendFitting(chunk, context);
    }
  }
}

/**
 * Returns the first operations that can share a request. A request has one age, with which the
 * ledger might reject an operation that was never sent.
 */
function selectRequest(items: Item[], maxLength: number): Item[] {
  const [first] = items;
  let length = first.line.length;
  let count = 1;
  for (; count < items.length; count++) {
    const { line, uncertainSince } = items[count];
    length += line.length;
    if (length > maxLength || uncertainSince !== first.uncertainSince) break;
  }
  return items.slice(0, count);
}

function markUncertain(items: Item[], sentAt: Instant | undefined): void {
  for (const item of items) item.uncertainSince ??= sentAt;
}

/** Follows the attempts of one request, and marks the operations that they may have applied. */
class StreamAttempts {
  private sentAt?: Instant;
  /** The operations that the latest attempt may have reached. */
  private reached: Item[];
  private wasRepeated = false;

  constructor(private readonly items: Item[]) {
    this.reached = items;
  }

  begin(sentAt: Instant): void {
    this.sentAt = sentAt;
    this.reached = this.items;
  }

  fail(attempt: Attempt): void {
    const { outcome } = decide({ ...attempt, isStream: true, isKeyGenerated: true });
    if (outcome !== "not_applied") markUncertain(this.reached, this.sentAt);
  }

  /** Assumes that the latest attempt has applied every operation. */
  doubtLatest(): void {
    markUncertain(this.items, this.sentAt);
  }

  /** Reads the final outcome of every operation, or throws so that the request is sent again. */
  async read(exchange: Exchange): Promise<Outcome[]> {
    const { items } = this;
    this.wasRepeated = exchange.wasRepeated;
    const lines = toText(await exchange.bytes())
      .split("\n")
      .slice(0, -1);

    const outcomes = lines.slice(0, items.length).map((line, i) => {
      const plain = parsePlainReceipt(line);
      if (plain) return plain;
      const fields = Fields.parse(line);
      if (!fields.has("status")) return parseReceipt(fields);

      // A gateway's own error can have the status 200 and the members of an error line.
      if (!exchange.response.headers.get("content-type")?.startsWith(NDJSON_TYPE))
        throw new ProtocolError("the response is not a stream of results");
      const subject = `key ${JSON.stringify(toText(items[i].op.key).slice(0, 200))}: `;
      const error = errorOfProblem(fields, undefined, subject);
      const isEnd = fields.has("resume");
      if (isEnd) this.noteEnd(exchange, i, error);
      if (isEnd || (error.status >= 500 && !error.isForgotten)) throw error;
      return error;
    });
    if (outcomes.length < items.length)
      throw new Error("the response ended before the last receipt");
    return outcomes;
  }

  /** Returns an operation's outcome, which is unknown if an earlier attempt may still arrive. */
  judge({ idempotencyKey, uncertainSince }: Item, result: Outcome): Outcome | OutcomeUnknownError {
    if (!(result instanceof ServerError)) return result;

    const { outcome } = decide({
      response: result,
      earlierMayBeApplied: !!uncertainSince,
      wasRepeated: this.wasRepeated,
      isKeyGenerated: true,
    });
    if (outcome === "forgotten") return forgottenOutcome(idempotencyKey, result);
    return outcome === "unknown" ? new OutcomeUnknownError(idempotencyKey, result) : result;
  }

  /** Returns the error of an operation whose outcome lacks its proof. */
  giveUp(item: Item, outcome: Outcome, cause: unknown, retention: string): OutcomeUnknownError {
    const Class = outcome instanceof ServerError ? OutcomeUnknownError : UnprovenWriteError;
    const error = new Class(item.idempotencyKey, proofFailure(cause));
    const sentAt = item.uncertainSince ?? this.sentAt;
    if (sentAt) error.repeatUntil = new Date(endOfRetention({ sentAt, retention }));
    return error;
  }

  /** Notes that the node has ended the stream after `count` results, and applied no others. */
  private noteEnd(exchange: Exchange, count: number, error: ServerError): void {
    const { outcome } = decide({ response: error, wasRepeated: this.wasRepeated });
    if (outcome !== "not_applied") return;

    this.reached = this.items.slice(0, count);
    exchange.hasAppliedNothing = count === 0;
  }
}

/** Verifies the outcomes. Returns those whose proof is missing, each with the cause. */
async function verifyOutcomes(
  prover: Prover,
  chunk: Chunk,
  known: bigint,
  outcomes: Outcome[],
  context: CallOptions,
): Promise<Map<Outcome, unknown>> {
  const written: Written[] = [];
  const rejected: [Operation, ServerError][] = [];
  for (let i = 0; i < outcomes.length; i++) {
    const [{ op, idempotencyKey, digest = digestOf(op) }, outcome] = [chunk.items[i], outcomes[i]];
    if (outcome instanceof ServerError) {
      if (isRejection(outcome)) rejected.push([op, outcome]);
      continue;
    }
    const pending = { idempotencyKey, known, era: chunk.era ?? 0, mayRepeat: false };
    if (!prover.known.own.canClaim(pending, outcome.seq)) {
      await forgiveFailover(prover, pending, context);
      chunk.known = known = pending.known;
    }
    verifyReceipt(prover, pending, [op], digest, outcome);
    prover.known.own.record(pending, [op.key], outcome);
    if (prover.provesWrites || isEncrypted(op, outcome.encrypted))
      written.push({ op, digest, seq: outcome.seq, time: outcome.time, claim: outcome });
  }

  const missing = new Map<Outcome, unknown>();
  let failure: { cause: unknown } | undefined;
  const prove = async (subjects: Outcome[], step: () => Promise<unknown>) => {
    try {
      // After one missing proof, each further step would spend its own retries in vain.
      if (!failure) await step();
    } catch (cause) {
      // Any other error keeps the operations queued.
      if (!prover.provesWrites || !isMissingProof(cause, context)) throw cause;
      failure = { cause };
    }
    if (failure) for (const outcome of subjects) missing.set(outcome, failure.cause);
  };

  const claims = written.map(({ claim }) => claim);
  await prove(claims, () => proveWritten(prover, written, context));
  for (const [op, rejection] of rejected) {
    await prove([rejection], async () => {
      if (!(await isJustified(prover, rejection, [op], known, context))) throw unjustified(prover);
    });
  }
  return missing;
}

interface Written extends Appended {
  claim: Claim;
}

/** Proves the entries of a request together and, unless the client has opted out, their conditions. */
async function proveWritten(prover: Prover, written: Written[], context: CallOptions) {
  const records = await proveAppended(prover, written, context);
  if (!prover.provesWrites) return;

  const areSame = written.every(({ claim }, i) => claim.entry?.leaf === records[i].leaf);
  check(areSame, "the receipt is that of another entry");

  const conditional = written.filter(({ op }) => hasCondition(op));
  if (conditional.length > 0) {
    await prover.access.load(context);
    const places = conditional.map(({ op, seq }) => ({ key: op.key, before: seq }));
    const preceding = await provePlaces(prover, places, context);
    const allHold = conditional.every(({ op }, i) => holds(op, preceding[i]));
    check(allHold, "the write was accepted although a condition did not hold");

    const isSigned = !!chooseForConditions(prover.access)?.guarantee.signed;
    for (const { claim } of conditional) claim.signed = isSigned;
  }
  for (const { claim } of written) claim.proven = true;
}
