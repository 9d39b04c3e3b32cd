// Tracks the mutexes that the running code holds, so that a function of the user's, such as
// `fetch`, is not made to wait for its own caller.

import { nodeProcess } from "./runtime.js";

interface Hold {
  mutex: object;
  /** A timer or a promise can outlive the task that it has inherited the hold from. */
  hasEnded: boolean;
}

interface Storage {
  run<T>(holds: Hold[], task: () => T): T;
  getStore(): Hold[] | undefined;
}

/** Browsers have no asynchronous context. */
const storage = /* @__PURE__ */ createStorage();

function createStorage(): Storage | undefined {
  const hooks = nodeProcess()?.getBuiltinModule?.("node:async_hooks") as
    { AsyncLocalStorage: new () => Storage } | undefined;
  return hooks && new hooks.AsyncLocalStorage();
}

function listHolds(): Hold[] {
  return storage?.getStore()?.filter((hold) => !hold.hasEnded) ?? [];
}

/** Runs a task that holds `mutex`. */
export async function runHolding<T>(mutex: object, task: () => Promise<T>): Promise<T> {
  const hold = { mutex, hasEnded: false };
  try {
    return await (storage ? storage.run([...listHolds(), hold], task) : task());
  } finally {
    hold.hasEnded = true;
  }
}

/** Reports whether the caller is known to be part of a task that holds `mutex`, or else any mutex. */
export function isHolding(mutex?: object): boolean {
  return listHolds().some((hold) => !mutex || hold.mutex === mutex);
}
