// Sends batches as a binary list of writes: docs/reference/format/lists.md#writes.

import { type ByteString, concat, fromByteString, toText } from "../base/bytes.js";
import { Fields } from "../base/fields.js";
import {
  OutcomeUnknownError,
  ProtocolError,
  type ServerError,
  isControlFlow,
  isRejection,
} from "../errors.js";
import type { Exchange } from "../http/exchange.js";
import { decide } from "../http/outcome.js";
import { errorOfProblem } from "../http/problem.js";
import type { Context, Request, Transport } from "../http/transport.js";
import { type Query, withQuery } from "../http/url.js";
import { JSON_TYPE, type Operation } from "../operation.js";
import { MAX_PAGE_BYTES } from "../proven/records.js";
import { Decoder, bytes, uint } from "../verify/stateproof/codec.js";
import { type Claim, type WriteKey, encodeBatch, parseBatchClaim } from "../writes.js";

const MEDIA_TYPE = "application/vnd.scribe.writes";
export const MAX_WRITES = 256;
const MAX_OPS = 1000;
const MAX_BYTES = 1 << 20;
const BATCH_KIND = "\x02";
const CREATED = 201;

/** A batch without checks. */
export interface Batch {
  ops: readonly Operation[];
  /** The result of `encodeWrite`. */
  encoded: Uint8Array;
}

/** What a list has done with a batch. Without `result`, the batch must be sent alone. */
export interface ListedOutcome {
  result?: Claim | ServerError;
  mayBeApplied: boolean;
}

/**
 * Divides batches into lists, in order. A batch that exceeds a list is alone in its own. A list also
 * ends before an add to a key that the list puts, because a declined transfer writes that key later.
 */
export function* toLists<B extends Batch>(batches: B[]): Generator<B[]> {
  if (batches.length === 1) {
    yield batches; // It is sent alone, so it need not be encoded for a list.
    return;
  }
  let list: B[] = [];
  let size = 0;
  let opCount = 0;
  const putKeys = new Set<ByteString>();
  for (const batch of batches) {
    const { ops, encoded } = batch;
    const isFull =
      list.length === MAX_WRITES ||
      size + encoded.length > MAX_BYTES ||
      opCount + ops.length > MAX_OPS;
    const addsToPut = ops.some((op) => op.addition && putKeys.has(op.key));
    if ((isFull || addsToPut) && list.length > 0) {
      yield list;
      list = [];
      size = 0;
      opCount = 0;
      putKeys.clear();
    }
    list.push(batch);
    size += encoded.length;
    opCount += ops.length;
    for (const op of ops) {
      if (op.op === "put") putKeys.add(op.key);
    }
  }
  if (list.length > 0) yield list;
}

export function encodeWrite(
  ops: readonly Operation[],
  key: WriteKey,
  retention: string,
): Uint8Array {
  const body = encodeBatch(ops);
  const inheritsSubject = "1";
  const headers = [key.idempotencyKey, retention, JSON_TYPE, "", "", "", "", "", inheritsSubject];
  return concat([
    fromByteString((BATCH_KIND + bytes("") + uint(body.length)) as ByteString),
    body,
    fromByteString(headers.map(bytes).join("") as ByteString),
  ]);
}

/** Sends a list once, and returns an outcome for each batch. It throws only control flow. */
export async function sendList(
  transport: Transport,
  batches: Batch[],
  { proofs, commitAdds }: { proofs?: Query; commitAdds: boolean },
  { signal }: Context,
): Promise<ListedOutcome[]> {
  const request: Request = {
    method: "POST",
    path: withQuery("/v1/stream", proofs ?? {}),
    headers: { "content-type": MEDIA_TYPE, ...(commitAdds && { "x-scribe-commit": "1" }) },
    body: concat(batches.map(({ encoded }) => encoded)),
    write: { isBrief: false, isStream: true, rejections: 0 },
    isProven: !!proofs || batches.some(({ ops }) => ops.some((op) => op.subject)),
  };
  const oneAttempt = { signal, endpoint: transport.endpoints.indexOf(transport.current) };
  try {
    return await transport.send(request, oneAttempt, (exchange) =>
      readOutcomes(exchange, batches, !!proofs),
    );
  } catch (error) {
    if (isControlFlow(error)) throw error;
    // Only a batch can be rejected in this way, so such a response to the whole list is false.
    const mayBeApplied = error instanceof OutcomeUnknownError || isRejection(error);
    return batches.map(() => ({ mayBeApplied }));
  }
}

async function readOutcomes(
  exchange: Exchange,
  batches: Batch[],
  hasProofs: boolean,
): Promise<ListedOutcome[]> {
  if (exchange.response.headers.get("content-type") !== MEDIA_TYPE)
    throw new ProtocolError("the response is not a list of results");
  const decoder = new Decoder(await exchange.bytes(MAX_PAGE_BYTES));
  const proofs = hasProofs ? readProofs(decoder) : {};
  const outcomes = batches.map(({ ops }): ListedOutcome => {
    const { status, seq, document } = readResult(decoder);
    if (status === CREATED)
      return { result: { ...parseBatchClaim(document, ops), ...proofs }, mayBeApplied: true };
    const error = errorOfProblem(document, { status, seq });
    const { outcome } = decide({ response: error, wasRepeated: exchange.wasRepeated });
    const mayBeApplied = outcome !== "not_applied";
    // Any other problem may be temporary, or caused by another write of the list.
    return { result: isRejection(error) && !mayBeApplied ? error : undefined, mayBeApplied };
  });
  if (decoder.remaining > 0) throw new ProtocolError("the list has more results than writes");
  return outcomes;
}

function readProofs(decoder: Decoder): Pick<Claim, "answer" | "state"> {
  const answer = decoder.take(decoder.number());
  const state = decoder.take(decoder.number());
  decoder.list(() => decoder.bytes()); // Only puts and deletes have portable proofs.
  return {
    answer: answer.length > 0 ? answer : undefined,
    state: state.length > 0 ? state : undefined,
  };
}

/** Reads the receipt of a batch or a problem, which have the same layout. */
function readResult(decoder: Decoder) {
  const status = decoder.number();
  const isProblem = status >= 400 && status <= 599;
  if (status !== CREATED && !isProblem)
    throw new ProtocolError("the list has a result that is not one of a batch");
  const seq = decoder.uint();
  const [hasSeq] = decoder.take(1);
  decoder.bytes(); // The subject id belongs to errors that are not final.
  const document = Fields.parse(toText(decoder.bytes()));
  return { status, seq: hasSeq ? seq : undefined, document };
}
