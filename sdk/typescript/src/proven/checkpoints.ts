// Fetches checkpoints. The caller must verify them.

import { RollbackError, hasCode } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { timeParameter, withQuery } from "../http/url.js";
import { type Checkpoint, parseCheckpoint } from "../verify/note.js";
import { MAX_PROOF_BYTES } from "./lineage.js";

/** The checkpoint of everything that is committed. */
export const CURRENT = "/checkpoint?current=1";
/** The checkpoint with the newest cosignatures of witnesses. */
export const PUBLISHED = "/checkpoint";

export async function fetchCheckpoint(
  transport: Transport,
  path: typeof CURRENT | typeof PUBLISHED,
  context: Context,
): Promise<Checkpoint> {
  const note = await transport.send({ path }, context, (open) => open.bytes(MAX_PROOF_BYTES));
  return parseCheckpoint(new TextDecoder().decode(note));
}

/**
 * Throws unless a signed size covers the entries that a response has shown. That is no violation,
 * because the signature may come from another server, which lags.
 */
export function checkCovered(signed: bigint, shown: bigint): void {
  if (signed >= shown) return;
  throw new RollbackError(`the server is behind: no signed checkpoint covers entry ${shown - 1n}`);
}

/**
 * Resolves once every write at or before a past time is committed. A read that selects entries by
 * time itself must call it first, because its other requests do not name the time. A stale read
 * does not wait.
 */
export async function closeTime(
  transport: Transport,
  time: bigint | undefined,
  context: Context,
): Promise<void> {
  if (time === undefined || context.stale) return;
  const path = withQuery(PUBLISHED, { as_of_time: timeParameter(time) });
  try {
    await transport.send({ path }, context, (exchange) => exchange.bytes(MAX_PROOF_BYTES));
  } catch (error) {
    // With that code, the node has waited, but the ledger has not signed anything yet.
    if (!hasCode(error, "no_route")) throw error;
  }
}
