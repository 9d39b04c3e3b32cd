import { type CallOptions, Mutex, sleep } from "./base/async.js";
import { type ByteString, type Data, toBytes, toText } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { toKey } from "./base/keyrange.js";
import { OutcomeUnknownError, ServerError, checkArgument, isRejection } from "./errors.js";
import type { Exchange } from "./http/exchange.js";
import { errorOfProblem } from "./http/problem.js";
import type { Request, Transport } from "./http/transport.js";
import {
  INHERIT_HEADER,
  type Operation,
  encodeOperation,
  hasCondition,
  isEncrypted,
  newOperation,
  stringify,
  withJsonType,
} from "./operation.js";
import { type Condition, type SubjectOption, checkOptions } from "./options.js";
import { type Appended, type Digest, proveAppended } from "./proven/appended.js";
import { isJustified } from "./proven/conditions.js";
import { type Prover, proofFailure } from "./proven/prover.js";
import { digestOf, forgiveFailover, unjustified, verifyReceipt } from "./proven/writes.js";
import { type Claim, parsePlainReceipt, parseReceipt, randomKey } from "./writes.js";

const MAX_CHUNK_OPS = 4096;
const MAX_CHUNK_BYTES = 4 << 20;
/** In base64 and with its key, a value of this size fits into a line of a stream. */
const MAX_VALUE_BYTES = 47 << 20;

/** The outcome of one operation: its seq, or the reason why the ledger appended nothing. */
export type WriterResult =
  | { key: string; seq: bigint; error?: undefined }
  | { key: string; seq?: undefined; error: ServerError };

export interface WriterOptions extends CallOptions {
  /** Receives the outcome of every operation, in order. Without it, a rejection is thrown. */
  onResult?: (result: WriterResult) => void;
}

type WriterPutOptions = Omit<Condition, "ifUnchangedSince"> & SubjectOption;

/** The operations of one request. */
class Chunk {
  /** The prefix of the idempotency keys of the operations. */
  readonly name = randomKey();
  readonly ops: Operation[] = [];
  readonly digests: Digest[] = [];
  /**
   * The keys of operations that may be rejected. The ledger does not remember rejections, so such
   * an operation must not see a later one on its key when the request is repeated.
   */
  readonly guarded = new Set<ByteString>();
  readonly lines: string[] = [];
  /** The approximate size of the request. */
  size = 0;
  /** The ledger's size before the chunk was first sent. From then on, the chunk is closed. */
  known?: bigint;
  mayBeApplied = false;

  canAdd(op: Operation): boolean {
    const hasSpace =
      this.ops.length < MAX_CHUNK_OPS && this.size + op.value.length <= MAX_CHUNK_BYTES;
    return hasSpace && this.known === undefined && !this.guarded.has(op.key);
  }
}

/**
 * Writes many operations in few requests. Each succeeds or fails independently, and they are
 * applied once, in order. Await each call, which bounds memory, and finish with `flush`.
 *
 * If a request fails, a later call throws. All operations that have no outcome stay queued,
 * including that of this call, and `flush` sends them again.
 */
export class Writer {
  readonly #chunks: Chunk[] = [];
  readonly #mutex = new Mutex();
  readonly #transport: Transport;
  readonly #prover?: Prover;
  readonly #options: WriterOptions;
  #background?: Promise<void>;
  /** Errors of background requests that no call has thrown yet. */
  readonly #failures: unknown[] = [];

  /** @internal */
  constructor(transport: Transport, prover: Prover | undefined, options: WriterOptions) {
    this.#transport = transport;
    this.#prover = prover;
    this.#options = options;
  }

  async put(
    key: Data,
    value: Data,
    options: WriterPutOptions & { contentType?: string } = {},
  ): Promise<void> {
    checkOptions(options, PUT_OPTIONS);
    if (this.#add(newOperation("put", toKey(key), value, options))) await this.#sendClosed();
  }

  async putJson(key: Data, value: unknown, options: WriterPutOptions = {}): Promise<void> {
    await this.put(key, stringify(value), withJsonType(options));
  }

  async delete(key: Data, options: Pick<Condition, "ifSeq"> = {}): Promise<void> {
    checkOptions(options, ["ifSeq"]);
    if (this.#add(newOperation("delete", toKey(key), "", options))) await this.#sendClosed();
  }

  /** Resolves once every operation is durable or rejected. */
  async flush(): Promise<void> {
    await this.#awaitBackground();
    await this.#drain(0);
    await this.#awaitBackground(); // A concurrent call may have sent some of the operations.
  }

  /** Queues an operation, and reports whether that has closed an earlier chunk. */
  #add(op: Operation): boolean {
    const isSmall =
      op.value.length <= MAX_VALUE_BYTES / 3 || toBytes(op.value).length <= MAX_VALUE_BYTES;
    checkArgument(isSmall, "a writer accepts values of up to 47 MiB; use putStream");
    let chunk = this.#chunks.at(-1);
    if (!chunk?.canAdd(op)) this.#chunks.push((chunk = new Chunk()));
    const line = encodeOperation(op, chunk.name + String(chunk.ops.length));
    chunk.lines.push(line);
    chunk.size += line.length;
    chunk.ops.push(op);
    if (this.#prover) chunk.digests.push(digestOf(op));
    if (op.op !== "put" || hasCondition(op)) chunk.guarded.add(op.key);
    return chunk.ops.length === 1 && this.#chunks.length > 1;
  }

  /** Starts to send the closed chunks, so that the server works while the next one is filled. */
  async #sendClosed(): Promise<void> {
    await this.#awaitBackground();
    this.#background = this.#drain(1).catch((error: unknown) => void this.#failures.push(error));
    await sleep(0); // A loop of calls would otherwise keep the request from leaving.
  }

  async #awaitBackground(): Promise<void> {
    await this.#background;
    if (this.#failures.length > 0) throw this.#failures.shift();
  }

  #drain(keep: number): Promise<void> {
    return this.#mutex.run(async () => {
      while (this.#chunks.length > keep) {
        const [chunk] = this.#chunks;
        const outcomes = await this.#send(chunk);
        this.#chunks.shift();
        this.#report(chunk, outcomes);
      }
    });
  }

  async #send(chunk: Chunk): Promise<(Claim | ServerError)[]> {
    const context = { signal: this.#options.signal };
    await this.#prover?.trust.load(context);
    chunk.known ??= this.#prover?.knownSize ?? 0n;
    const request: Request = {
      method: "POST",
      path: "/v1/stream",
      headers: { "content-type": "application/x-ndjson", ...INHERIT_HEADER },
      body: toBytes(chunk.lines.join("\n") + "\n"),
      write: { isBrief: true },
    };
    try {
      const outcomes = await this.#transport.send(request, context, (exchange) =>
        readOutcomes(exchange, chunk),
      );
      if (this.#prover) await verifyOutcomes(this.#prover, chunk, chunk.known, outcomes, context);
      return outcomes;
    } catch (error) {
      const isUnknown = error instanceof OutcomeUnknownError;
      // Only an operation can be rejected in this way, so a response to the whole request is false.
      chunk.mayBeApplied ||= isUnknown || isRejection(error);
      throw chunk.mayBeApplied && !isUnknown
        ? new OutcomeUnknownError(undefined, proofFailure(error))
        : error;
    }
  }

  /** Reports every outcome, and then throws the first error. */
  #report({ ops }: Chunk, outcomes: (Claim | ServerError)[]): void {
    const { onResult } = this.#options;
    const errors: unknown[] = onResult
      ? []
      : outcomes.filter((outcome) => outcome instanceof ServerError);
    for (let i = 0; onResult && i < outcomes.length; i++) {
      const [key, outcome] = [toText(ops[i].key), outcomes[i]];
      try {
        onResult(
          outcome instanceof ServerError ? { key, error: outcome } : { key, seq: outcome.seq },
        );
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }
}

const PUT_OPTIONS = ["contentType", "subject", "noSubject", "ifSeq", "ifAbsent"];

/** Reads the final outcome of every operation, or throws so that the chunk is sent again. */
async function readOutcomes(exchange: Exchange, chunk: Chunk): Promise<(Claim | ServerError)[]> {
  chunk.mayBeApplied = true;
  const lines = toText(await exchange.bytes())
    .split("\n")
    .slice(0, -1);
  const outcomes = lines.slice(0, chunk.ops.length).map((line, i) => {
    const plain = parsePlainReceipt(line);
    if (plain) return plain;
    const fields = Fields.parse(line);
    if (!fields.has("status")) return parseReceipt(fields);
    const subject = `key ${JSON.stringify(toText(chunk.ops[i].key).slice(0, 200))}: `;
    const error = errorOfProblem(fields, undefined, subject);
    if (error.status >= 500 || fields.has("resume")) throw error;
    return error;
  });
  if (outcomes.length < chunk.ops.length)
    throw new Error("the response ended before the last receipt");
  return outcomes;
}

async function verifyOutcomes(
  prover: Prover,
  chunk: Chunk,
  known: bigint,
  outcomes: (Claim | ServerError)[],
  context: CallOptions,
): Promise<void> {
  const encrypted: Appended[] = [];
  for (let i = 0; i < outcomes.length; i++) {
    const [op, outcome] = [chunk.ops[i], outcomes[i]];
    if (outcome instanceof ServerError) {
      if (isRejection(outcome) && !(await isJustified(prover, outcome, [op], known, context)))
        throw unjustified();
      continue;
    }
    const pending = { idempotencyKey: chunk.name + String(i), known, mayRepeat: false };
    if (!prover.own.canClaim(pending, outcome.seq)) {
      await forgiveFailover(prover, pending, context);
      chunk.known = known = pending.known;
    }
    verifyReceipt(prover, pending, [op], chunk.digests[i], outcome);
    prover.own.record(pending, [op.key], outcome);
    if (isEncrypted(op, outcome.encrypted))
      encrypted.push({ ...outcome, op, digest: chunk.digests[i], encrypted: true });
  }
  await proveAppended(prover, encrypted, context);
}
