// Decides what it means that a checkpoint has another origin than the pin, and which entries are
// lost. These functions do no I/O: lineage.ts fetches the proofs that their results call for.

import type { KeyChange } from "../verify/keychange.js";
import { type Keyring, leadsTo } from "../verify/keyring.js";
import type { Checkpoint } from "../verify/note.js";
import { descends, isAcrossRestore } from "../verify/origin.js";

/** How two checkpoints with different origins are related. */
export type Relation =
  // A failover has ended the older origin at `end`, which must be a prefix of `newer`.
  | { kind: "failover"; end: Checkpoint; newer: Checkpoint }
  // A failover has kept only the first `kept` entries of `older`.
  | { kind: "lostInFailover"; older: Checkpoint; newer: Checkpoint; kept: bigint }
  // The new checkpoint is from before a restore or a failover that the pin has passed.
  | { kind: "former" }
  // The ledger may have been restored. The pin must be a prefix of the new checkpoint.
  | { kind: "restore" }
  // The new checkpoint is of another ledger.
  | { kind: "unrelated" };

export function relateOrigins(keys: Keyring, pin: Checkpoint, seen: Checkpoint): Relation {
  // A trusted key has signed where a failover ends an origin, so either one may be the older.
  const [older, newer] = leadsTo(keys, seen.origin, pin.origin) ? [seen, pin] : [pin, seen];
  const end = keys.ends.get(older.origin)?.checkpoint;
  if (end && leadsTo(keys, older.origin, newer.origin)) {
    if (older.size > end.size) return { kind: "lostInFailover", older, newer, kept: end.size };
    return { kind: "failover", end, newer };
  }

  // A restore appends a suffix to the origin, and the pin never returns to an earlier one.
  if (descends(seen.origin, pin.origin)) return { kind: "former" };
  if (descends(pin.origin, seen.origin)) return { kind: "restore" };

  // Two restores of one backup have different suffixes. Only a pin with entries can show that they
  // have the same history, because an empty tree is a prefix of any ledger.
  if (pin.size > 0n && isSibling(pin.origin, seen.origin)) return { kind: "restore" };
  return { kind: "unrelated" };
}

/**
 * Returns how many entries of the pin a restore has kept, if the changes report one that has lost
 * the others. Otherwise nothing excuses that `seen` contradicts the pin, and it is a fork.
 */
export function countKept(
  changes: readonly Pick<KeyChange, "origin" | "former">[],
  pin: Checkpoint,
  seen: Checkpoint,
): bigint | undefined {
  let kept: bigint | undefined;
  const formersOfSeen: string[] = [];
  for (const { origin, former } of changes) {
    const leadsToSeen = descends(origin, seen.origin);
    const leadsToPin = descends(origin, pin.origin);
    // A restore that both checkpoints follow, or neither, does not separate them.
    if (!former || leadsToSeen === leadsToPin) continue;
    if (kept === undefined || former.size < kept) kept = former.size;
    if (leadsToSeen) formersOfSeen.push(former.origin);
  }

  const reachesPin = formersOfSeen.some((former) => descends(former, pin.origin));
  if (!reachesPin) {
    // A ledger lists only its latest restore. An earlier one may have lost any entry.
    const hasMissedRestore = formersOfSeen.some((former) => isAcrossRestore(former, [pin.origin]));
    kept = hasMissedRestore ? 0n : undefined;
  }
  // A restore that has kept all pinned entries cannot have changed them.
  return kept !== undefined && kept < pin.size ? kept : undefined;
}

/** Reports whether two origins may come from two restores of one backup. */
function isSibling(pinned: string, seen: string): boolean {
  return pinned.includes("/") && descends(pinned.slice(0, pinned.indexOf("/")), seen);
}
