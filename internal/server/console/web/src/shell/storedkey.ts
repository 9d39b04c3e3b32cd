// Keeps the access key across reloads of one tab. If the browser denies storage, a reload signs out.

import { ENDPOINT } from "../api.js";

const ITEM = `scribe-access-key ${ENDPOINT}`;

export function loadKey(): string | undefined {
  try {
    return sessionStorage.getItem(ITEM) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Stores an access key, or forgets the stored one. */
export function storeKey(accessKey: string | undefined): void {
  try {
    if (accessKey) sessionStorage.setItem(ITEM, accessKey);
    else sessionStorage.removeItem(ITEM);
  } catch {
    // The session continues in memory.
  }
}
