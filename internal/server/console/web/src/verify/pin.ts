// The verifier key that this browser trusts for the node's address. It is public, so unlike an
// access key it is kept in localStorage, together with the SDK's trust state.

import { useEffect, useState } from "preact/hooks";
import { type TrustStore, fingerprint, setEd25519Fallback, trustStorage } from "scribe-ledger";
import { ENDPOINT, fetchWithKey } from "../api.js";
import { type Loaded, useLoad } from "../load.js";

/** A key that was pinned, and how. */
export interface Pin {
  key: string;
  /** False if the node supplied the key on first use. */
  isFromUser: boolean;
  since: string;
}

const PIN_ITEM = `scribe.pin ${ENDPOINT}`;

setEd25519Fallback(async (...input) => (await import("./ed25519.js")).verifySignature(...input));

/** Is false if the browser blocks storage. The pin then lasts until the page is reloaded. */
export const isPinLasting = canStore();

const storage = isPinLasting ? localStorage : memoryStorage();

/**
 * Returns the pin, and follows changes that other tabs make. After a change or a `reload`, it has no
 * value for a moment, so that nothing which the earlier key has verified stays on the page.
 */
export function usePin(): Loaded<Pin> {
  const [changes, setChanges] = useState(0);
  const reload = () => setChanges((n) => n + 1);
  useEffect(() => {
    const follow = ({ key }: StorageEvent) => {
      const isCleared = key === null;
      if (isCleared || key === PIN_ITEM) reload();
    };
    addEventListener("storage", follow);
    return () => removeEventListener("storage", follow);
  }, []);
  return { ...useLoad(ensurePin, [changes]), reload };
}

function loadPin(): Pin | undefined {
  const text = storage.getItem(PIN_ITEM);
  if (text === null) return undefined;
  try {
    const pin = JSON.parse(text) as Pin;
    fingerprint(pin.key);
    return pin;
  } catch {
    throw new Error("the pinned key in this browser is corrupt; replace it on the Verify page");
  }
}

/** Returns the pin. On first use, it pins the key that the node presents. */
async function ensurePin(signal: AbortSignal): Promise<Pin> {
  const pin = loadPin();
  if (pin) return pin;
  const [key] = await fetchNodeKeys(signal);
  return loadPin() ?? savePin(key, false);
}

/** Pins a key, and throws if it is invalid. A ledger's remembered checkpoint remains in force. */
export function savePin(text: string, isFromUser: boolean): Pin {
  const key = text.trim();
  fingerprint(key);
  const pin = { key, isFromUser, since: new Date().toISOString() };
  storage.setItem(PIN_ITEM, JSON.stringify(pin));
  return pin;
}

/** Forgets the key and the checkpoint. */
export function forgetPin(pin: Pin): void {
  storage.removeItem(trustItem(pin));
  storage.removeItem(PIN_ITEM);
}

export function trustStore(pin: Pin): TrustStore {
  return trustStorage(storage, trustItem(pin));
}

/** Returns the keys that the node claims to sign with, newest first. It needs no credentials. */
export async function fetchNodeKeys(signal: AbortSignal): Promise<string[]> {
  const response = await fetchWithKey()(`${ENDPOINT}/checkpoint/key`, { signal });
  if (!response.ok) throw new Error(`the node has no verifier key yet (status ${response.status})`);
  return (await response.text()).trim().split("\n");
}

function trustItem({ key }: Pin): string {
  return `scribe.trust ${key.split("+")[0]}`;
}

function canStore(): boolean {
  try {
    localStorage.getItem(PIN_ITEM);
    return true;
  } catch {
    return false;
  }
}

function memoryStorage(): Pick<Storage, "getItem" | "setItem" | "removeItem"> {
  const items = new Map<string, string>();
  return {
    getItem: (name) => items.get(name) ?? null,
    setItem: (name, value) => items.set(name, value),
    removeItem: (name) => items.delete(name),
  };
}
