// Rejects a verified read of a seq that the ledger has not reached.

import { InconclusiveError, hasCode } from "../errors.js";
import { linearizable } from "../http/stale.js";
import type { Context } from "../http/transport.js";
import { PUBLISHED, fetchCheckpoint } from "./checkpoints.js";
import { failProof } from "./failure.js";
import type { Using } from "./prover.js";
import { repeatIfRetired } from "./retired.js";

type Prover = Using<"transport" | "trust" | "known">;

export function notReached(size: bigint): InconclusiveError {
  return new InconclusiveError(
    `the ledger has not reached the requested seq: it has ${size} entries; correct the seq, or retry once the server has caught up`,
  );
}

/**
 * Throws an InconclusiveError unless the ledger has entry `seq`.
 *
 * A proof as of a later seq than the ledger has is valid, but describes an earlier state. Every proof
 * must cover the pin and the client's own writes, so a read that follows this check cannot do that.
 */
export async function requireReached(prover: Prover, seq: bigint, context: Context): Promise<void> {
  await repeatIfRetired(() => pinCovering(prover, seq, context)).catch(failProof);
}

async function pinCovering({ transport, trust, known }: Prover, seq: bigint, context: Context) {
  await trust.load(context);
  if (seq < known.size) return;

  // The published checkpoint usually suffices. It needs no member that can sign, and for a stale
  // read no leader.
  try {
    await trust.accept(await fetchCheckpoint(transport, PUBLISHED, context), context);
  } catch (error) {
    if (!hasCode(error, "no_route")) throw error; // A new ledger has not signed anything yet.
  }
  if (seq < known.size) return;

  const { size } = await known.currentCheckpoint(linearizable(context));
  if (seq >= size) throw notReached(size);
}
