// Sends a request with `node:http` or `node:https`, for `tlsFetch` and in place of the global
// `fetch`. Like that, it reports to sendings.ts whether a server may have received the request.

import type { ClientRequest, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { chunksOf, onAbort } from "../base/async.js";
import { builtIn, isBytes } from "../base/runtime.js";
import { NodeReply } from "./nodereply.js";
import { ATTEMPT_HEADER, findSendings } from "./sendings.js";

type Http = typeof import("node:http");

/** A pool of connections, with the module of its scheme. */
export interface Agent {
  module: Pick<Http, "request">;
  pool: InstanceType<Http["Agent"]>;
  /** It is taken early, because a test's fake timers would stop the requests. */
  nextTurn: () => Promise<void>;
}

/** An idle connection is closed before a node would close it, which could race with a request. */
const IDLE_MS = 4000;
/** As in `fetch`. It precedes the attempt's timeout, which would leave a write's outcome unknown. */
const CONNECT_MS = 10_000;

/** What `fetch` sends in the mode "no-store", which keeps a proxy from responding from its cache. */
const DEFAULT_HEADERS = {
  accept: "*/*",
  "accept-encoding": "gzip",
  "cache-control": "no-cache",
  pragma: "no-cache",
};

export function createAgent(scheme: "http" | "https", options?: object): Agent {
  const module = builtIn<Http>(`node:${scheme}`);
  const pool = new module.Agent({ keepAlive: true, timeout: IDLE_MS, ...options });
  const { setImmediate } = builtIn<typeof import("node:timers")>("node:timers");
  return { module, pool, nextTurn: () => new Promise((resolve) => setImmediate(resolve)) };
}

/**
 * Sends a request once, and follows no redirect. `init.headers` must be a plain object. The process
 * can exit while it awaits the response to a request of low priority.
 */
export async function sendWith(agent: Agent, url: string, init: RequestInit): Promise<NodeReply> {
  const { method, body, signal } = init;
  const headers: Record<string, string> = { ...DEFAULT_HEADERS, ...(init.headers as object) };
  // Node.js would send the body of a DELETE without its length.
  if (isBytes(body)) headers["content-length"] = String(body.length);

  const sendings = findSendings(headers[ATTEMPT_HEADER]);
  if (sendings) await dropClosedConnections(agent);
  signal?.throwIfAborted();

  const { protocol, hostname, port, pathname, search } = new URL(url);
  const outgoing = agent.module.request({
    agent: agent.pool,
    protocol,
    hostname: hostname.startsWith("[") ? hostname.slice(1, -1) : hostname,
    port,
    path: pathname + search,
    method,
    headers,
    joinDuplicateHeaders: true,
  });
  if (init.priority === "low") outgoing.once("socket", (socket) => socket.unref());
  sendings?.recordStart(outgoing);
  onConnected(outgoing, () => sendings?.recordWrite(outgoing));

  return new Promise((resolve, reject) => {
    let incoming: IncomingMessage | undefined;
    const unsubscribe = onAbort(signal ?? undefined, () => {
      const reason = signal?.reason as Error;
      reject(reason);
      // Otherwise a body without a length would end normally when its connection closes.
      incoming?.destroy(new Error("the request was aborted", { cause: reason }));
      outgoing.destroy();
    });

    outgoing.on("response", (message) => {
      incoming = message;
      message.on("end", () => void destroyIfUnfinished(agent, outgoing));
      resolve(new NodeReply(url, message));
    });
    outgoing.on("error", (cause) => {
      const error = explainBrokenStream(cause, outgoing.socket as TLSSocket | null);
      sendings?.recordFailure(outgoing, error);
      reject(error);
      if (incoming && !incoming.complete) incoming.destroy(error);
    });
    outgoing.on("close", () => {
      unsubscribe();
      // Node.js emits no error after a response with status 101.
      if (!incoming) reject(new Error("the connection was closed without a response"));
    });

    writeBody(outgoing, body);
  });
}

/**
 * Closes the idle connections that their servers have closed. A write on one of them would have an
 * unknown outcome, although a new connection either succeeds or shows that nothing was sent.
 */
async function dropClosedConnections({ pool, nextTurn }: Agent): Promise<void> {
  // The event loop polls the sockets between two turns, but not always before the first.
  await nextTurn();
  await nextTurn();

  for (const sockets of Object.values(pool.freeSockets))
    for (const socket of sockets ?? []) if (socket.readableEnded) socket.destroy();
}

/** Ends a request that has its response. A server that has responded early may never read the rest. */
async function destroyIfUnfinished({ nextTurn }: Agent, outgoing: ClientRequest): Promise<void> {
  // A TLS socket reports a complete write only in the next turn, which the response can precede.
  if (!outgoing.writableFinished) await nextTurn();
  if (!outgoing.writableFinished) outgoing.destroy();
}

/** Calls `callback` once the request can reach the server, and limits the wait for that. */
function onConnected(outgoing: ClientRequest, callback: () => void): void {
  if (outgoing.reusedSocket) return callback();

  const timer = setTimeout(() => {
    const error = new Error(`no connection within ${CONNECT_MS} ms`);
    outgoing.destroy(Object.assign(error, { code: "ETIMEDOUT", syscall: "connect" }));
  }, CONNECT_MS);
  timer.unref?.(); // The socket decides whether the process waits.
  const finish = () => {
    clearTimeout(timer);
    callback();
  };

  outgoing.once("close", () => clearTimeout(timer));
  // A mock's socket may never report a connection.
  outgoing.once("response", finish);
  outgoing.once("socket", (socket: Socket | TLSSocket) => {
    // A proxy's tunnel is connected before the request gets it.
    if (!socket.connecting) finish();
    else socket.once("encrypted" in socket ? "secureConnect" : "connect", finish);
  });
}

function writeBody(outgoing: ClientRequest, body: RequestInit["body"]): void {
  const stream = body as ReadableStream<Uint8Array> | undefined;
  if (!stream?.getReader) {
    outgoing.end(body);
    return;
  }

  // A failure destroys the request, so that the server does not take the body for complete.
  const { Readable, pipeline } = builtIn<typeof import("node:stream")>("node:stream");
  pipeline(Readable.from(chunksOf(stream), { objectMode: false }), outgoing, () => undefined);
}

/**
 * Hides the code of a malformed TLS record that has arrived after the handshake. That code would
 * suggest a failed handshake, although the server may have received the request.
 */
function explainBrokenStream(error: NodeJS.ErrnoException, socket: TLSSocket | null): Error {
  const isMalformed = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/.test(
    error.code ?? "",
  );
  return isMalformed && socket?.authorized
    ? new Error(`the TLS stream is broken: ${error.message.trim()}`)
    : error;
}
