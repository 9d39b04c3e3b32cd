// Proves the bound of a stale read: docs/reference/format/signed-time.md.

import { EMPTY, fromBase64, toText } from "../base/bytes.js";
import { InconclusiveError, StaleError, check, hasCode } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { parseCheckpoint } from "../verify/note.js";
import { MAX_PROOF_BYTES, verifySameTree } from "./lineage.js";
import type { Trust } from "./trust.js";

const SIGNED_TIME =
  /^scribe signed time v1\norigin (.+)\nsize (.+)\nroot (.+)\ntime (\d{1,16})\n\n/;
/** How far a signed time may be ahead of the local clock. */
const MAX_AHEAD_MS = 5000;

/**
 * Pins a checkpoint that covers a signed time within `maxMs`. It reports false for a ledger
 * without regions, which signs no times and serves the read as a linearizable one.
 */
export async function pinRecentTime(
  prover: { transport: Transport; trust: Trust; signsTimes: boolean },
  maxMs: number,
  context: Context,
): Promise<boolean> {
  const { transport, trust } = prover;
  const began = Date.now();
  const { note, headers } = await transport
    .send({ path: "/checkpoint" }, { ...context, stale: { maxMs } }, async (exchange) => ({
      note: toText(await exchange.bytes(MAX_PROOF_BYTES)),
      headers: exchange.response.headers,
    }))
    .catch((error: unknown) => {
      if (!hasCode(error, "no_route")) throw error;
      return { note: "", headers: new Headers() };
    });
  const header = headers.get("x-scribe-signed-time");
  if (!header) {
    if (!prover.signsTimes && !headers.has("x-scribe-staleness")) return false;
    throw new InconclusiveError(
      "the node returned no signed time, so the age of its state is not proven; only a ledger with regions signs times",
    );
  }
  const checkpoint = parseCheckpoint(note);
  await trust.accept(checkpoint, context);

  const signed = toText(fromBase64(header) ?? EMPTY);
  const match = SIGNED_TIME.exec(signed);
  check(match, "a signed time is malformed");
  const tree = { ...parseCheckpoint(match.slice(1, 4).join("\n") + "\n"), note: signed };
  check(tree.origin === checkpoint.origin, "no trusted key signed the time");
  await trust.verifyStatement(tree, "time", context);
  prover.signsTimes = true;
  check(tree.size <= checkpoint.size, "the checkpoint does not cover the signed time");
  await verifySameTree(transport, checkpoint, tree, context);

  const at = Number(match[4]) / 1000;
  if (began - at <= maxMs && at - Date.now() <= Math.min(maxMs, MAX_AHEAD_MS)) return true;
  throw new StaleError(
    `the signed time ${new Date(at).toJSON()} is not within ${maxMs} ms of the local time`,
  );
}
