import { sleep } from "./base/async.js";
import type { ByteString } from "./base/bytes.js";
import { Fields, parseUint } from "./base/fields.js";
import { type Listed, parseListed, positionOf } from "./entry.js";
import { ProtocolError, ScribeError, ServerError, UnavailableError } from "./errors.js";
import type { Exchange } from "./http/exchange.js";
import { checkApplied, errorOfProblem, isTemporary } from "./http/problem.js";
import { type Context, type Transport, retryDelay } from "./http/transport.js";
import { type Query, withQuery } from "./http/url.js";
import { type Erasure, type WatchOptions, seqAfter } from "./options.js";
import { checkOrder } from "./reader.js";

/** How long a node may be silent before it is abandoned: three heartbeats. */
const SILENCE_MS = 30_000;

export interface WatchRequest {
  prefix: ByteString;
  /** The first seq, or undefined to let the server choose. */
  from?: bigint;
  after?: string;
  query: Query;
  /** Verifies an entry. After a temporary failure, it is called again with the same entry. */
  verify?: (listed: Listed) => Promise<Listed>;
  /** Is like `verify` for the erasure that an entry records with this status. */
  verifyErasure?: (claimed: Erasure, status: string) => Promise<Erasure>;
  onInterrupt?: (error: unknown) => void;
  onErasure?: WatchOptions["onErasure"];
}

/** Yields each entry once. Once a node has accepted the watch, it outlasts any outage. */
export async function* watch(
  transport: Transport,
  request: WatchRequest,
  context: Context,
): AsyncGenerator<Listed> {
  const { prefix, query, verify, verifyErasure, onInterrupt, onErasure } = request;
  let { from, after } = request;
  const adopt = (position: string | null) => {
    if (position && seqAfter(position) === from) after = position;
  };
  for (let failures = 0, hasBegun = false, isInCallback = false; ;) {
    let exchange: Exchange | undefined;
    try {
      const path = withQuery("/v1/watch", {
        ...query,
        prefix,
        from,
        cursor: after,
        erasures: !!onErasure,
      });
      const headers = { accept: "application/x-ndjson" };
      exchange = await transport.send({ path, headers, staysOpen: true }, context, (open) => open);
      const received = exchange.response.headers;
      checkApplied("filter", received);
      checkApplied("erasures", received);
      from ??= parseUint(received.get("x-scribe-from") ?? "");
      if (from === undefined) throw new ProtocolError("a watch lacks X-Scribe-From");
      adopt(received.get("x-scribe-position"));
      hasBegun = true;

      for await (const line of exchange.lines(SILENCE_MS)) {
        context.signal?.throwIfAborted();
        if (line.length > 0) {
          const fields = Fields.parse(line);
          if (fields.has("resume")) {
            if (fields.uint("resume") > from && (!after || fields.has("position"))) {
              [from, after] = [fields.uint("resume"), undefined];
              adopt(fields.string("position", ""));
            }
            throw errorOfProblem(fields);
          }
          if (onErasure && fields.has("erasure")) {
            const event = fields.object("erasure");
            let erasure = parseErasure(event);
            checkOrder(erasure.seq >= from && seqAfter(erasure.position) === erasure.seq + 1n);
            if (verifyErasure) erasure = await verifyErasure(erasure, event.string("status"));
            [from, after, isInCallback] = [erasure.seq + 1n, erasure.position, true];
            await onErasure(erasure);
            [isInCallback, failures] = [false, 0];
            continue;
          }
          const claimed = parseListed(fields);
          checkOrder(claimed.record.seq >= from);
          const listed = verify ? await verify(claimed) : claimed;
          const { seq, leaf } = listed.record;
          [from, after] = [seq + 1n, positionOf(seq, leaf)];
          yield listed;
        }
        failures = 0;
      }
      throw new UnavailableError(`${exchange.endpoint} ended the watch`);
    } catch (error) {
      exchange?.close();
      context.signal?.throwIfAborted();
      // Data that is corrupt on one node may be intact on another.
      const hasSpare = ++failures < transport.endpoints.length;
      const canResume =
        error instanceof ServerError
          ? isTemporary(error) || (error.status === 500 && hasSpare)
          : error instanceof UnavailableError || !(error instanceof ScribeError);
      if (!hasBegun || isInCallback || !canResume) throw error;
      if (exchange) transport.avoid(exchange.endpoint);
      onInterrupt?.(error);
      await sleep(retryDelay(failures), context.signal);
    } finally {
      exchange?.close();
    }
  }
}

function parseErasure(event: Fields): Erasure {
  return {
    subjectId: event.string("subject_id"),
    erasedThrough: Number(event.uint("erased_through")),
    seq: event.uint("seq"),
    position: event.string("position"),
  };
}
