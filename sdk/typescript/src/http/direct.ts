// Chooses between `fetch` and the cheaper `node:http`. The latter replaces only a global `fetch`
// that the program has not configured, so that no proxy, mock or tracer is bypassed. Whatever is
// not recognized counts as configured. The console's build replaces this module.

import { builtIn, isNodeJs, nodeProcess } from "../base/runtime.js";
import type { Fetch, Send } from "./fetch.js";
import { type Agent, createAgent, sendWith } from "./nodehttp.js";

/** Where undici 8 keeps its global dispatcher. Another major version can use another symbol. */
const DISPATCHER = /* @__PURE__ */ Symbol.for("undici.globalDispatcher.2");

/** The equivalents of the functions from `tlsFetch`, which build no `Response`. */
export const shortcuts = /* @__PURE__ */ new WeakMap<Fetch, Send>();

/** The connections that all clients share, by the URL's scheme. */
const agents: { http?: Agent; https?: Agent } = {};

/** The last global `fetch` and dispatcher that were examined, which a program can replace. */
let examined: { send: unknown; dispatcher: unknown; isPristine: boolean } | undefined;

/** Returns the function for the next request of a client with the option `fetch`, or without it. */
export function chooseSend(callerFetch?: Fetch): Send {
  if (callerFetch) return shortcuts.get(callerFetch) ?? callerFetch;
  return isFetchPristine() && !isUndiciTraced() ? sendDirectly : fetch;
}

/** Returns the dispatcher of the global `fetch`, without loading undici. */
export function globalDispatcher(): object | undefined {
  return (globalThis as { [DISPATCHER]?: object })[DISPATCHER];
}

const sendDirectly: Send = (url, init) => {
  const scheme = url.startsWith("https:") ? "https" : "http";
  agents[scheme] ??= createAgent(scheme);
  return sendWith(agents[scheme], url, init);
};

function isFetchPristine(): boolean {
  const send = globalThis.fetch;
  const dispatcher = globalDispatcher();
  if (!examined || examined.send !== send || examined.dispatcher !== dispatcher) {
    const isPristine = isBuiltInFetch(send) && (!dispatcher || isDefaultDispatcher(dispatcher));
    examined = { send, dispatcher, isPristine };
  }
  // undici hides a dispatcher that it cannot add to the global object.
  return examined.isPristine && Object.isExtensible(globalThis);
}

/** Recognizes the function by its source, because it may have been replaced before the SDK loads. */
function isBuiltInFetch(send: unknown): boolean {
  const isKnownVersion = isNodeJs() && nodeProcess()?.versions?.undici?.startsWith("8.");
  if (!isKnownVersion || typeof send !== "function") return false;
  return Function.prototype.toString.call(send).includes("internal/deps/undici/undici");
}

/**
 * Reports whether a dispatcher is an `Agent` without options or interceptors. undici installs one
 * when it loads, which an import of `node:http` already causes. Node.js installs another class for
 * `--use-env-proxy`, NODE_USE_ENV_PROXY and `http.setGlobalProxyFromEnv`.
 */
function isDefaultDispatcher(dispatcher: object): boolean {
  const prototype = Object.getPrototypeOf(dispatcher) as object | null;
  if (prototype?.constructor?.name !== "Agent") return false;
  const hasInterceptors =
    Reflect.get(dispatcher, "dispatch") !== Reflect.get(prototype, "dispatch");
  if (hasInterceptors) return false;

  const factory = readField(dispatcher, "factory");
  const options = readField(dispatcher, "options");
  const hasDefaultFactory = typeof factory === "function" && factory.name === "defaultFactory";
  if (!hasDefaultFactory || !options) return false;
  return Object.entries(options).every(
    ([name, value]) => value === undefined || (name === "maxOrigins" && value === Infinity),
  );
}

/** Returns a field that undici keeps under a symbol of its own. */
function readField(dispatcher: object, name: string): unknown {
  const symbol = Object.getOwnPropertySymbols(dispatcher).find((s) => s.description === name);
  return symbol && Reflect.get(dispatcher, symbol);
}

let channels: { hasSubscribers(name: string): boolean } | undefined;

/** Reports whether a tracer observes undici. sendings.ts does not subscribe to this channel. */
function isUndiciTraced(): boolean {
  channels ??= builtIn<NonNullable<typeof channels>>("node:diagnostics_channel");
  return channels.hasSubscribers("undici:request:headers");
}
