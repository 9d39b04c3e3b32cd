// Observes how often `fetch` sends the request of one attempt. A caller's `fetch` or a global
// dispatcher may retry by itself, and its last error then says nothing about its earlier requests.
//
// In Node.js, undici publishes every request on its diagnostics channels, and nodehttp.ts reports
// its own. A header identifies the attempt, because an asynchronous context does not survive
// undici's queues.

import { isBrowser, nodeProcess } from "../base/runtime.js";
import { isBadPort, isCertificateRejected, isUnsent } from "./problem.js";

export const ATTEMPT_HEADER = "x-scribe-attempt";
/** Finds that header in undici's list of names and values, or in the text of a caller's undici 5. */
const ATTEMPT_PATTERN = /x-scribe-attempt\W+([\w-]+)/i;

/** The part of `node:diagnostics_channel` that is used here. */
interface Channels {
  subscribe(name: string, listener: (message: unknown) => void): void;
}

interface UndiciEvent {
  request: { headers: unknown };
  error?: unknown;
}

/** The attempts whose `fetch` has not returned, by their ids. */
const inFlight = /* @__PURE__ */ new Map<string, Sendings>();
let isSubscribed = false;

/** The requests that `fetch` makes for one attempt. */
export class Sendings {
  private hasObserved = false;
  /** The requests that may have reached a server, and whether each was seen to be written. */
  private readonly requests = new Map<object, boolean>();

  /** `isGlobalFetch` is set unless the caller has supplied a `fetch` of its own. */
  constructor(private readonly isGlobalFetch: boolean) {}

  /** The number of requests that were seen to start, and that may have reached a server. */
  get count(): number {
    return this.requests.size;
  }

  /** Adds the attempt's id to `headers`, and observes the requests with that id during `send`. */
  async observe<T>(headers: Record<string, string>, send: () => Promise<T>): Promise<T> {
    const process = nodeProcess();
    if (!process || isBrowser()) return send();

    // An import would break the bundles for other runtimes.
    observeUndici(process.getBuiltinModule?.("node:diagnostics_channel") as Channels | undefined);
    const id = crypto.getRandomValues(new Uint32Array(2)).join("-");
    headers[ATTEMPT_HEADER] = id;
    inFlight.set(id, this);
    try {
      return await send();
    } finally {
      inFlight.delete(id);
    }
  }

  /** Reports whether the error of `fetch` and the observations show that nothing was sent. */
  showsUnsent(error: unknown): boolean {
    // Without an observation, a caller's fetch may have sent the request before this failure. A bad
    // port would have stopped that request too.
    const isComplete = this.hasObserved || this.isGlobalFetch || isBadPort(error);
    return isComplete && this.count === 0 && isUnsent(error);
  }

  recordStart(request: object): void {
    this.hasObserved = true;
    this.requests.set(request, false);
  }

  recordWrite(request: object): void {
    this.requests.set(request, true);
  }

  recordFailure(request: object, error: unknown): void {
    // With TLS 1.3, a client writes before the server has judged its certificate. Any other error
    // after the write only resembles a failure to connect, as a malformed TLS record does.
    const wasWritten = this.requests.get(request);
    const precedesSending = wasWritten ? isCertificateRejected(error) : isUnsent(error);
    if (precedesSending) this.requests.delete(request);
  }
}

/** Returns the observer of the attempt with an id, while that is in flight. */
export function findSendings(id: string | undefined): Sendings | undefined {
  return inFlight.get(id ?? "");
}

/** Subscribes to the requests of every copy of undici in the process, once. */
function observeUndici(channels: Channels | undefined): void {
  if (isSubscribed || !channels) return;
  isSubscribed = true;

  const forward = (name: string, method: "recordStart" | "recordWrite" | "recordFailure") =>
    channels.subscribe(name, (message) => {
      if (inFlight.size === 0) return;
      const { request, error } = message as UndiciEvent;
      const id = ATTEMPT_PATTERN.exec(String(request.headers))?.[1];
      findSendings(id)?.[method](request, error);
    });
  forward("undici:request:create", "recordStart");
  forward("undici:client:sendHeaders", "recordWrite");
  forward("undici:request:error", "recordFailure");
}
