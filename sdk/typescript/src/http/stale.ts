import { parseUint } from "../base/fields.js";
import { RollbackError, VerificationError, hasCode, isNotFound } from "../errors.js";
import type { Exchange } from "./exchange.js";
import type { Reply } from "./fetch.js";
import { withQuery } from "./url.js";

/** Lets any member serve the requests of a call from its own state. */
export interface Staleness {
  maxMs?: number;
  /** For a verified read: returns how many entries a member must have to serve a request. */
  minSize?: () => bigint;
  /** Set if the pin covers a signed time within `maxMs`. */
  isProven?: boolean;
}

/** The part of `Transport` that a stale read uses. */
interface Sender<Request, Context> {
  send<T>(
    request: Request,
    context: Context,
    read: (exchange: Exchange) => T | Promise<T>,
  ): Promise<T>;
}

const LAGS = Symbol("lags");

export function linearizable<Context extends { stale?: Staleness }>(context: Context): Context {
  return { ...context, stale: undefined };
}

/** Returns the number of entries that a server which may lag says it has. */
function reportedSize({ headers }: Reply): bigint | undefined {
  const applied = parseUint(headers.get("x-scribe-applied") ?? "");
  return applied === undefined ? undefined : applied + 1n;
}

/** Reports whether an archive reader has served a linearizable read. A node states no size then. */
export function isFromArchive(path: string, response: Reply): boolean {
  return !path.includes("consistency=") && reportedSize(response) !== undefined;
}

/**
 * Rejects the response to a linearizable read if its server lacks needed entries. Only an archive
 * reader can. Its true response may contradict what another server has proven, and so must not reach
 * that comparison.
 */
export function checkNotBehind(response: Reply, needed: bigint): void {
  const size = reportedSize(response);
  const describesState = response.ok || [404, 410].includes(response.status);
  if (!describesState || size === undefined || size >= needed) return;
  throw new RollbackError(
    `the server is behind: an archive reader with ${size} entries has served a part of the call, which needs ${needed}`,
  );
}

/**
 * Sends a request as a stale read. In a verified read, it repeats the request as a linearizable one
 * if the member lacks entries that the client knows.
 */
export async function sendStale<
  Request extends { path: string },
  Context extends { stale?: Staleness },
  T,
>(
  transport: Sender<Request, Context>,
  request: Request,
  context: Context,
  read: (exchange: Exchange) => T | Promise<T>,
): Promise<T> {
  const [maxMs, minSize] = [context.stale?.maxMs, context.stale?.minSize?.()];
  const path = withQuery(request.path, {
    consistency: "stale",
    max_staleness: maxMs && `${maxMs}ms`,
  });
  try {
    const result = await transport.send<T | typeof LAGS>(
      { ...request, path, isCompared: false },
      linearizable(context),
      (exchange) => {
        const size = reportedSize(exchange.response);
        if (size === undefined || size >= (minSize ?? 0n)) return read(exchange);
        exchange.close();
        return LAGS;
      },
    );
    if (result !== LAGS) return result;
  } catch (error) {
    // The transport reports "not found" from a proof route as a withheld proof.
    const cause = error instanceof VerificationError ? error.cause : error;
    const mayLag =
      isNotFound(cause) || hasCode(cause, "no_route", "bad_request", "subject_not_found");
    if (minSize === undefined || !mayLag) throw error;
  }
  return transport.send(request, linearizable(context), read);
}
