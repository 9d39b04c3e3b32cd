// Follows the pinned key through the ledger's rotations. The SDK decides which keys count.

import { KeyHistory, type Signer, receiptWithKeyChain } from "scribe-ledger";
import { ENDPOINT, fetchWithKey } from "../api.js";
import { type Pin, trustStore } from "./pin.js";

/** A node that does not respond must not keep a file from being checked. */
const TIMEOUT_MS = 10_000;

export const SIGNER_NAMES: Record<Signer, string> = {
  given: "the pinned key",
  successor: "a successor of the pinned key",
  retired: "a key that has been retired",
  predecessor: "a key that has been retired, according to the node",
};

/** Returns the keys that follow from the pin, by this browser's trust state and the node's list. */
export async function loadKeyHistory(pin: Pin): Promise<KeyHistory> {
  const changes = await fetchKeyChanges();
  const state = await trustStore(pin).load();
  return KeyHistory.of(pin.key, { state, changes }).catch((cause: unknown) => {
    const remedy = "choose Forget to trust the ledger's current state";
    throw new Error(`the remembered checkpoint cannot be read; ${remedy}`, { cause });
  });
}

/** Returns the file for a receipt of erasure from the node, which an earlier key verifies too. */
export async function formatReceipt(receipt: object): Promise<string> {
  return receiptWithKeyChain(JSON.stringify(receipt, null, 2) + "\n", await fetchKeyChanges());
}

/** Returns the key changes that the node lists, or none if that fails. It needs no credentials. */
async function fetchKeyChanges(): Promise<string[]> {
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetchWithKey()(`${ENDPOINT}/checkpoint/key/changes`, { signal });
    const { changes } = (await response.json()) as { changes: unknown[] };
    return changes.filter((change) => typeof change === "string");
  } catch {
    return [];
  }
}
