// Decides whether two checkpoints belong to one history, also across a failover or a restore.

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
import { type Keyring, leadsTo } from "../verify/keyring.js";
import { verifyPrefix } from "../verify/merkle.js";
import type { Checkpoint } from "../verify/note.js";
import { descends, isAcrossRestore } from "../verify/origin.js";

export const MAX_PROOF_BYTES = 512 << 10;

/** An unverified consistency proof between the size `since` and a checkpoint that came with it. */
export interface Hint {
  since: bigint;
  proof: Hash[];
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
        hint?.since === pin.size
          ? hint.proof
          : parseConsistency(await transport.get(path, context, MAX_PROOF_BYTES), older, newer);
    } catch (cause) {
      if (seen.size >= pin.size || !hasCode(cause, "bad_request")) throw cause;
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
  const fork = (reason: string) => new ForkError(reason, pin.note, seen.note);
  const [older, newer] = leadsTo(keys, seen.origin, pin.origin) ? [seen, pin] : [pin, seen];
  const end = leadsTo(keys, older.origin, newer.origin) && keys.ends.get(older.origin)?.checkpoint;
  if (end) {
    if (older.size > end.size) throw lostTail(older, newer, end.size, true);
    await verifySameTree(transport, end, newer, context);
    return verifySameTree(transport, pin, seen, context);
  }
  if (descends(seen.origin, pin.origin)) throw formerOrigin(seen);
  if (
    !descends(pin.origin, seen.origin) &&
    !(pin.size > 0n && isSibling(pin.origin, seen.origin))
  ) {
    throw fork(`the origin is ${seen.origin}, not ${pin.origin}`);
  }
  try {
    if (seen.size < pin.size) {
      throw fork(
        "the ledger was replaced, and pinned entries are missing; if that was intended, start with a new trust state",
      );
    }
    await verifySameTree(transport, pin, seen, context);
  } catch (error) {
    const notes = [...changes, ...keys.changes.map(({ note }) => note)];
    const kept =
      error instanceof ForkError ? await countKept(notes, pin.origin, seen.origin) : undefined;
    throw kept !== undefined && kept < pin.size ? lostTail(pin, seen, kept, false) : error;
  }
}

/** Returns how many entries two origins share, if a restore leads from `pinned` to `seen`. */
async function countKept(notes: string[], pinned: string, seen: string) {
  let kept: bigint | undefined;
  const formers: string[] = [];
  for (const note of notes) {
    const { origin = "", former } = (await parseChange(note)) ?? {};
    if (!former || descends(origin, seen) === descends(origin, pinned)) continue;
    if (kept === undefined || former.size < kept) kept = former.size;
    if (descends(origin, seen)) formers.push(former.origin);
  }
  if (formers.some((former) => descends(former, pinned))) return kept;
  // A ledger lists only its latest restore. An earlier one may have lost any entry.
  return formers.some((former) => isAcrossRestore(former, [pinned])) ? 0n : undefined;
}

function lostTail(pin: Checkpoint, seen: Checkpoint, kept: bigint, isFailover: boolean) {
  const [cause, recovery] = isFailover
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

/** Reports whether `a` is the later of two consistent checkpoints. */
export function isNewer(a: Checkpoint, b: Checkpoint): boolean {
  return (
    a.size > b.size || (a.size === b.size && a.origin !== b.origin && descends(b.origin, a.origin))
  );
}

/** Returns two checkpoints in the order of their origins, and otherwise of their sizes. */
export function inOrder(a: Checkpoint, b: Checkpoint): [Checkpoint, Checkpoint] {
  const isRelated =
    a.origin !== b.origin && (descends(a.origin, b.origin) || descends(b.origin, a.origin));
  return (isRelated ? descends(b.origin, a.origin) : isNewer(a, b)) ? [b, a] : [a, b];
}

/** Reports whether two origins may come from two restores of one backup. */
function isSibling(pinned: string, seen: string): boolean {
  return pinned.includes("/") && descends(pinned.slice(0, pinned.indexOf("/")), seen);
}
