// Decides what a running client takes over from a key file or a trust store that has changed. These
// functions do no I/O: signers.ts and trust.ts gather their facts and act on them.

import type { Checkpoint } from "../verify/note.js";
import { descends, isAcrossRestore } from "../verify/origin.js";

/** The origin of a pin, and the origins up to which the user has accepted a loss. */
export interface Lineage {
  origin: string;
  accepted: readonly string[];
}

/**
 * Decides whether an accepted loss separates the client's pin from that of its store. With
 * "compare" there is none, so the two pins must be consistent.
 */
export function judgeStoredPin(own: Lineage, stored: Lineage): "adopt" | "replace" | "compare" {
  if (hasAcceptedMore(stored, own)) return "adopt";
  // Someone may have put back a state from before a loss that the client knows to be accepted.
  const wasLeft = descends(stored.origin, own.origin) || own.accepted.includes(stored.origin);
  return wasLeft && hasAcceptedMore(own, stored) ? "replace" : "compare";
}

/** Reports whether only `later` has accepted a loss that lies between the two origins. */
function hasAcceptedMore(later: Lineage, earlier: Lineage): boolean {
  return later.accepted.some(
    (origin) =>
      !earlier.accepted.includes(origin) &&
      descends(origin, later.origin) &&
      !descends(origin, earlier.origin) &&
      isAcrossRestore(origin, [earlier.origin]),
  );
}

/** Reports whether a store has an earlier pin than it had, so that its keys are outdated. */
export function isPutBack(found: Checkpoint, saved: Checkpoint): boolean {
  if (found.origin === saved.origin) return found.size < saved.size;
  return descends(found.origin, saved.origin);
}

/** What the client knows about a key in a file that it has reread. */
export interface RereadKey {
  origin: string;
  hasSignedPin: boolean;
  /** The key has signed one of the client's pins, and is no longer trusted. */
  wasReplaced: boolean;
}

/** Reports whether the ledger has left a key behind. */
export function isRetired(key: RereadKey, pinnedOrigin: string): boolean {
  // The operator can undo a mistaken replacement, until the pin has moved on.
  if (key.hasSignedPin) return false;
  const isOfFormerOrigin = key.origin !== pinnedOrigin && descends(key.origin, pinnedOrigin);
  return isOfFormerOrigin || key.wasReplaced;
}
