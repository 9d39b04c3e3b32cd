// Fetches checkpoints. The caller must verify them.

import { checkApplied } from "../http/problem.js";
import type { Context, Transport } from "../http/transport.js";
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
