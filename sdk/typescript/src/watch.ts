import { sleep } from "./base/async.js";
import { type ByteString, toText } from "./base/bytes.js";
import { Fields, parseUint } from "./base/fields.js";
import { serializable } from "./base/serialize.js";
import { type Listed, parseListed, positionOf } from "./entry.js";
import {
  ForkError,
  ProtocolError,
  ScribeError,
  ServerError,
  UnavailableError,
  isControlFlow,
} from "./errors.js";
import type { UnreadableValues } from "./filter/unreadable.js";
import type { Exchange } from "./http/exchange.js";
import { isTemporary } from "./http/outcome.js";
import { errorOfProblem } from "./http/problem.js";
import { type Context, type Transport, retryDelay } from "./http/transport.js";
import { type Query, withQuery } from "./http/url.js";
import { type Erasure, type WatchOptions, seqAfter } from "./options.js";
import type { FeedChecker } from "./proven/feed.js";
import { checkOrder } from "./reader.js";
import { isExpiry } from "./verify/expiry.js";

/** How long a node may be silent before it is abandoned: three heartbeats. */
const SILENCE_MS = 30_000;

export interface WatchRequest {
  prefix: ByteString;
  /** The first seq, or undefined to let the server choose. */
  from?: bigint;
  after?: string;
  query: Query;
  wholeBatches: boolean;
  checker?: FeedChecker;
  onInterrupt?: (error: unknown) => void;
  onErasure?: WatchOptions["onErasure"];
  onExpiry?: WatchOptions["onExpiry"];
  unreadable?: UnreadableValues;
}

/**
 * Yields the entries of each event once. After a node has accepted it, it outlasts any outage. If
 * the credentials are replaced, it continues after the last event with their prefixes.
 */
export async function* watch(
  transport: Transport,
  request: WatchRequest,
  context: Context,
): AsyncGenerator<Listed[]> {
  const { prefix, query, wholeBatches, checker, onInterrupt, onErasure, onExpiry } = request;
  let { from, after } = request;
  const requested = from ?? 0n;
  const adopt = (position: string | null) => {
    if (position && seqAfter(position) === from) after = position;
  };
  const { credentials } = transport;
  let opened = credentials.current();
  // The point after the last event. A node moves `from` further, past entries that `opened` cannot see.
  let delivered: { from: bigint; after?: string } | undefined;
  let cluster: string | null = null; // The one that has served the last stream.
  // A stream that resumes before these seqs reports them again.
  const lastUnreadable = { time: -1n, path: -1n };
  for (let failures = 0, eventEnd = 0n, hasBegun = false, isInCallback = false; ;) {
    if (credentials.isReplaced(opened)) {
      opened = credentials.current();
      if (delivered) {
        ({ from, after } = delivered);
        checker?.rewind(from);
      }
    }
    let exchange: Exchange | undefined;
    try {
      const path = withQuery("/v1/watch", {
        ...query,
        prefix,
        from,
        cursor: after,
        erasures: !!onErasure,
        expiries: !!onExpiry,
        whole_batches: wholeBatches,
      });
      const headers = { accept: "application/x-ndjson" };
      exchange = await transport.send({ path, headers, staysOpen: true }, context, (open) => open);
      const received = exchange.response.headers;
      const start = parseUint(received.get("x-scribe-from") ?? "");
      from ??= start;
      if (from === undefined) throw new ProtocolError("a watch lacks X-Scribe-From");
      if (wholeBatches && !hasBegun && !after && start !== undefined && start < from) {
        from = start; // The server claims that the requested seq is inside a batch.
        checker?.rewind(start);
      }
      adopt(received.get("x-scribe-position"));
      const serving = received.get("x-scribe-cluster");
      if (delivered && serving !== cluster) checker?.enterCluster(delivered.from);
      cluster = serving;
      if (!hasBegun) checker?.begin(after);
      hasBegun = true;
      delivered ??= { from, after };

      for await (const line of exchange.lines(SILENCE_MS, transport.watchdog)) {
        context.signal?.throwIfAborted();
        if (credentials.isReplaced(opened))
          throw new UnavailableError("the access key was replaced");
        if (line.length > 0) {
          const fields = Fields.parse(line);
          if (fields.has("resume")) {
            if (fields.uint("resume") > from && (!after || fields.has("position"))) {
              [from, after] = [fields.uint("resume"), undefined];
              adopt(fields.string("position", ""));
            }
            throw errorOfProblem(fields);
          }
          if (fields.has("unreadable_times") || fields.has("unreadable_paths")) {
            const cause = fields.has("unreadable_times") ? "time" : "path";
            const seqs = fields.uints("seqs").filter((seq) => seq > lastUnreadable[cause]);
            lastUnreadable[cause] = seqs.at(-1) ?? lastUnreadable[cause];
            request.unreadable?.add(cause, seqs.length);
            failures = 0;
            continue;
          }
          if (fields.has("erasure")) {
            const event = fields.object("erasure");
            let erasure = parseErasure(event);
            const isNext = erasure.seq >= from && erasure.seq >= eventEnd;
            checkOrder(isNext && seqAfter(erasure.position) === erasure.seq + 1n);
            if (checker) {
              const { unread } = exchange;
              const others = () => findSubjectIds(unread);
              erasure = await checker.verifyErasure(erasure, event.string("status"), others);
            }
            [from, after, isInCallback] = [erasure.seq + 1n, erasure.position, true];
            delivered = { from, after };
            // An expiry arrives unrequested if a replay has restored an erasure together with it.
            const callback = erasure.expired ? (onExpiry ?? onErasure) : onErasure;
            await callback?.(serializable(erasure));
            [isInCallback, failures] = [false, 0];
            continue;
          }
          const claimed = wholeBatches ? parseBatchEvent(fields) : [parseListed(fields)];
          const { record, batch } = claimed[claimed.length - 1];
          checkOrder(claimed[0].record.seq >= from && claimed[0].record.seq >= eventEnd);
          const end =
            wholeBatches && batch ? batch.firstSeq + BigInt(batch.count) : record.seq + 1n;
          const startsEarly = claimed[0].record.seq < requested;
          // Only the batch that contains the requested seq may start before it.
          checkOrder(!startsEarly || end > requested);
          const entries = checker ? await checker.verifyEvent(claimed, end, startsEarly) : claimed;
          [from, after, eventEnd] = [record.seq + 1n, positionOf(record.seq, record.leaf), end];
          // Other credentials could see more of this batch, which must not be yielded twice.
          delivered = end > from ? { from: end } : { from, after };
          yield entries;
        }
        failures = 0;
      }
      throw new UnavailableError(`${exchange.endpoint} ended the watch`);
    } catch (error) {
      exchange?.close();
      context.signal?.throwIfAborted();
      if (isControlFlow(error)) throw error;
      // The entries of the old stream may have been compared with the new key's proofs.
      const isFinal = isInCallback || error instanceof ForkError;
      if (!isFinal && credentials.isReplaced(opened)) continue;
      // Data that is corrupt on one node may be intact on another.
      const hasSpare = ++failures < transport.endpoints.length;
      // A node ends an open watch when its credentials expire.
      const mayRenew = !!exchange && transport.credentials.canChange;
      const canResume =
        error instanceof ServerError
          ? isTemporary(error) ||
            (error.status === 500 && hasSpare) ||
            (error.status === 401 && mayRenew)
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

function parseBatchEvent(event: Fields): Listed[] {
  const entries = event.objects("entries").map(parseListed);
  const { firstSeq, count } = entries.at(0)?.batch ?? {};
  const follows = ({ record, batch }: Listed, i: number) =>
    batch &&
    batch.firstSeq === firstSeq &&
    batch.count === count &&
    record.seq > entries[i].record.seq;
  checkOrder(entries.length > 0 && entries.slice(1).every(follows));
  return entries;
}

function parseErasure(event: Fields): Erasure {
  const erasedThrough = Number(event.uint("erased_through"));
  return {
    subjectId: event.string("subject_id"),
    erasedThrough,
    expired: isExpiry(erasedThrough),
    seq: event.uint("seq"),
    position: event.string("position"),
  };
}

/** Returns the subjects that unparsed events name. They only decide which proofs are fetched early. */
function findSubjectIds(events: Uint8Array = new Uint8Array()): string[] {
  return Array.from(toText(events).matchAll(/"subject_id":"([0-9a-f]{32})"/g), ([, id]) => id);
}
