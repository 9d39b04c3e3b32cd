// Fetches checkpoints. The caller must verify them.

import { hasCode } from "../errors.js";
import { checkApplied } from "../http/problem.js";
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
  const note = await transport.send({ path }, context, (exchange) => {
    checkApplied("current", exchange.response.headers);
    return exchange.bytes(MAX_PROOF_BYTES);
  });
  return parseCheckpoint(new TextDecoder().decode(note));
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
