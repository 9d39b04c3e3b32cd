// Tracks the writers that have unfinished work, and flushes them when the program ends.

import { isBrowser, nodeProcess } from "./base/runtime.js";
import { messageOf } from "./errors.js";
import type { Transport } from "./http/transport.js";

/** The part of a writer that is needed to flush it. */
interface Writer {
  readonly pending: number;
  flush(): Promise<void>;
  startFlush(): void;
}

const writers = /* @__PURE__ */ new Map<Writer, Transport>();
let isListening = false;

export function trackWriter(writer: Writer, transport: Transport): void {
  writers.set(writer, transport);
  if (nodeProcess()?._exiting) warn(writer, 'a listener of "exit" cannot send requests');
  if (isListening) return;
  isListening = true;
  nodeProcess()?.on("beforeExit", () => {
    for (const writer of writers.keys()) writer.flush().catch((error) => warn(writer, error));
  });
  nodeProcess()?.on("exit", () => {
    for (const writer of writers.keys()) warn(writer, "await close() before the process exits");
  });
  // This is the last event that a page reliably receives.
  if (isBrowser())
    addEventListener("visibilitychange", () => writers.forEach((_, writer) => writer.startFlush()));
}

export function untrackWriter(writer: Writer): void {
  writers.delete(writer);
}

/** Flushes all writers of a client, and then throws the first error. */
export async function flushWriters(transport: Transport): Promise<void> {
  const own = [...writers.keys()].filter((writer) => writers.get(writer) === transport);
  for (const result of await Promise.allSettled(own.map((writer) => writer.flush())))
    if (result.status === "rejected") throw result.reason;
}

function warn(writer: Writer, reason: unknown): void {
  untrackWriter(writer);
  console.error(
    `scribe-ledger: a writer failed at exit, with ${writer.pending} operations unconfirmed: ${messageOf(reason)}`,
  );
}
