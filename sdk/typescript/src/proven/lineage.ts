// Verifies that two checkpoints belong to one history, also across a failover or a restore.

import type { Hash } from "../base/sha256.js";
import {
  ForkError,
  InconclusiveError,
  LostTailError,
  RollbackError,
  VerificationError,
  hasCode,
} from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { withQuery } from "../http/url.js";
import { parseConsistency } from "../verify/inclusion.js";
import { parseChange } from "../verify/keychange.js";
import type { Keyring } from "../verify/keyring.js";
import { verifyPrefix } from "../verify/merkle.js";
import type { Checkpoint } from "../verify/note.js";
import { countKept, relateOrigins } from "./origins.js";

export const MAX_PROOF_BYTES = 512 << 10;

/** An unverified consistency proof between the size `since` and a checkpoint that came with it. */
export interface Hint {
  since: bigint;
  proof: Hash[];
  /** Set if the checkpoint came with the receipt of a write. */
  isOfWrite?: boolean;
}

/** Reports whether a hint has a proof for this pin. */
export function canLink(hint: Hint | undefined, pin: Checkpoint): boolean {
  return hint?.since === pin.size && hint.proof.length > 0;
}

/** Verifies that the smaller of two checkpoints is a prefix of the larger, whatever their origins. */
export async function verifySameTree(
  transport: Transport,
  pin: Checkpoint,
  seen: Checkpoint,
  context: Context,
  hint?: Hint,
): Promise<void> {
  const [older, newer] = pin.size <= seen.size ? [pin, seen] : [seen, pin];
  let proof: Hash[] = [];
  if (older.size > 0n && older.size < newer.size) {
    const path = withQuery("/v1/proof/consistency", { from: older.size, to: newer.size });
    try {
      proof =
        hint && canLink(hint, pin)
          ? hint.proof
          : parseConsistency(await transport.get(path, context, MAX_PROOF_BYTES), older, newer);
    } catch (cause) {
      // A server rejects the request if it has fewer entries than the pin.
      const lacksPinned = seen.size < pin.size && hasCode(cause, "bad_request");
      if (!lacksPinned) throw cause;
      const sizes = `it shows ${seen.size} entries, but the pinned checkpoint has ${pin.size}`;
      throw new RollbackError(`the server is behind, or was rolled back: ${sizes}`, { cause });
    }
  }
  try {
    verifyPrefix(older, newer, proof);
  } catch (error) {
    if (!(error instanceof VerificationError)) throw error;
    throw new ForkError(
      `${pin.size} and ${seen.size} entries: ${error.message}`,
      pin.note,
      seen.note,
    );
  }
}

/** Is like `verifySameTree` for checkpoints with different origins. */
export async function verifyAcrossOrigins(
  transport: Transport,
  keys: Keyring,
  changes: readonly string[],
  pin: Checkpoint,
  seen: Checkpoint,
  context: Context,
): Promise<void> {
  const relation = relateOrigins(keys, pin, seen);
  switch (relation.kind) {
    case "failover":
      await verifySameTree(transport, relation.end, relation.newer, context);
      return verifySameTree(transport, pin, seen, context);
    case "lostInFailover":
      throw lostTail(relation.older, relation.newer, relation.kept, "failover");
    case "former":
      throw formerOrigin(seen);
    case "restore": {
      const notes = [...changes, ...keys.changes.map(({ note }) => note)];
      return verifyRestore(transport, notes, pin, seen, context);
    }
    case "unrelated":
      throw new ForkError(`the origin is ${seen.origin}, not ${pin.origin}`, pin.note, seen.note);
  }
}

/** Verifies that a restore has kept the pinned entries. Key changes can excuse that it has not. */
async function verifyRestore(
  transport: Transport,
  notes: readonly string[],
  pin: Checkpoint,
  seen: Checkpoint,
  context: Context,
): Promise<void> {
  try {
    if (seen.size < pin.size) {
      const reason =
        "the ledger was replaced, and pinned entries are missing; if that was intended, start with a new trust state";
      throw new ForkError(reason, pin.note, seen.note);
    }
    await verifySameTree(transport, pin, seen, context);
  } catch (error) {
    if (!(error instanceof ForkError)) throw error;
    const parsed = await Promise.all(notes.map(parseChange));
    const changes = parsed.filter((change) => change !== undefined);
    const kept = countKept(changes, pin, seen);
    throw kept === undefined ? error : lostTail(pin, seen, kept, "restore");
  }
}

function lostTail(pin: Checkpoint, seen: Checkpoint, kept: bigint, event: "failover" | "restore") {
  const [cause, recovery] =
    event === "failover"
      ? ["has failed over and has lost", "ask the operator to recover them with scribe reconcile"]
      : ["was restored and has lost some or all of the", "write them again if you need them"];
  const loss = { firstSeq: kept, lastSeq: pin.size - 1n };
  return new LostTailError(
    `the ledger ${cause} entries ${kept} to ${loss.lastSeq} of ${pin.origin}, which the pinned checkpoint covers; ${recovery}, and accept the loss with acceptLoss()`,
    loss,
    pin.note,
    seen.note,
  );
}

export function formerOrigin({ origin }: Checkpoint): InconclusiveError {
  return new InconclusiveError(
    `the origin ${origin} predates a failover or restore; use a member of the new cluster`,
  );
}
