// Follows the pinned key through the ledger's rotations. The SDK decides which keys count.

import { KeyHistory, type Signer, receiptWithKeyChain } from "scribe-ledger";
import type { Session } from "../session.js";
import { type Pin, fetchNodeKeys, trustStore } from "./pin.js";

/** A node that does not respond must not keep a file from being checked. */
const TIMEOUT_MS = 10_000;

export const SIGNER_NAMES: Record<Signer, string> = {
  given: "the pinned key",
  successor: "a successor of the pinned key",
  retired: "a key that has been retired",
  predecessor: "a key that has been retired, according to the node",
};

export interface Keys {
  history: KeyHistory;
  /** Is false if the user may not read the node's rotations, or if that has failed. */
  knowsRotations: boolean;
  /** The key that the node presents, unless it is valid according to `history`. */
  other?: string;
}

/** Returns the keys that follow from the pin, by this browser's trust state and the node's list. */
export async function loadKeys(pin: Pin, session?: Session): Promise<Keys> {
  const [changes, presented] = await Promise.all([
    fetchKeyChanges(session),
    fetchNodeKeys(AbortSignal.timeout(TIMEOUT_MS)).catch(() => []),
  ]);

  const state = await trustStore(pin).load();
  const history = await KeyHistory.of(pin.key, { state, changes }).catch((cause: unknown) => {
    const remedy = "choose Forget to trust the ledger's current state";
    throw new Error(`the remembered checkpoint cannot be read; ${remedy}`, { cause });
  });

  const isFollowed = presented.some((key) => history.valid.includes(key));
  return { history, knowsRotations: !!changes, other: isFollowed ? undefined : presented.at(0) };
}

/** Returns the file for a receipt of erasure from the node, which an earlier key verifies too. */
export async function formatReceipt(receipt: object, session: Session): Promise<string> {
  const changes = await fetchKeyChanges(session);
  return receiptWithKeyChain(JSON.stringify(receipt, null, 2) + "\n", changes ?? []);
}

/** Returns the key changes that the node lists, or undefined if they cannot be read. */
async function fetchKeyChanges(session?: Session): Promise<string[] | undefined> {
  if (!session?.may("inspect")) return undefined;
  try {
    const { changes } = await session.request<{ changes: unknown[] }>("/checkpoint/key/changes");
    return changes.filter((change) => typeof change === "string");
  } catch {
    return undefined;
  }
}
