import type { Data } from "../base/bytes.js";
import { TrustStoreError } from "../errors.js";

/** Holds the trust state of one ledger. Several clients can share a store. */
export interface TrustStore {
  /** Names the store in errors. */
  readonly name: string;
  /** Returns the state, or undefined if none has been saved. */
  load(): Promise<Data | undefined>;
  /**
   * Calls `change` with the state, and saves its result unless that is undefined. No other update
   * may run in between.
   */
  update(
    change: (state: Data | undefined) => string | undefined,
    signal?: AbortSignal,
  ): Promise<void>;
  /** @internal */
  readonly hashes?: HashLog;
}

/** The size of a subtree's position and hash in a `HashLog`. */
export const HASH_NODE_BYTES = 48;

/** Holds the hashes that the clients of a store share. It may drop any of them. */
export interface HashLog {
  append(nodes: Uint8Array): Promise<void>;
  readRecent(): Promise<Uint8Array>;
}

/**
 * Returns a store for browsers that keeps the state in one item, and excludes other tabs. A page on
 * plain HTTP has no locks: if two tabs save at the same instant, the older checkpoint may remain.
 */
export function trustStorage(
  storage: { getItem(name: string): string | null; setItem(name: string, value: string): void },
  name = "scribe-ledger.trust",
): TrustStore {
  const load = () => storage.getItem(name) ?? undefined;
  return {
    name,
    load: () => Promise.resolve().then(load),
    async update(change, signal) {
      const { locks, userAgent } = (globalThis.navigator as Partial<Navigator> | undefined) ?? {};
      // Processes of Node.js can share a storage, but each has its own Web Locks.
      const hasSharedLocks = locks && !userAgent?.startsWith("Node.js/");
      const save = () => {
        const next = change(load());
        if (next !== undefined) storage.setItem(name, next);
      };
      if (hasSharedLocks) await locks.request(name, { signal }, save);
      else if ((globalThis.isSecureContext as boolean | undefined) === false) save();
      else
        throw new TrustStoreError("a browser's Web Locks are missing; in Node.js, use trustFile");
    },
  };
}
