// Proves the bound of a stale read: docs/reference/format/signed-time.md.

import { EMPTY, fromBase64, toText } from "../base/bytes.js";
import { InconclusiveError, StaleError, check, hasCode } from "../errors.js";
import type { Staleness } from "../http/stale.js";
import type { Context, Transport } from "../http/transport.js";
import { parseCheckpoint } from "../verify/note.js";
import { MAX_PROOF_BYTES, verifySameTree } from "./lineage.js";
import { repeatIfRetired } from "./retired.js";
import type { Trust } from "./trust.js";

const SIGNED_TIME =
  /^scribe signed time v1\norigin (.+)\nsize (.+)\nroot (.+)\ntime (\d{1,16})\n\n/;
/** How far a signed time may be ahead of the local clock. */
const MAX_AHEAD_MS = 5000;

export class SignedTimes {
  /** `signsTimes` is set if the ledger is declared or proven to sign times. */
  constructor(
    private readonly transport: Transport,
    private readonly trust: Trust,
    private signsTimes: boolean,
  ) {}

  /** Proves the bound of a stale read, once for each call. */
  async proveBound(stale: Staleness, context: Context): Promise<void> {
    const { maxMs } = stale;
    if (maxMs) stale.isProven ??= await repeatIfRetired(() => this.pinRecentTime(maxMs, context));
  }

  /**
   * Pins a checkpoint that covers a signed time within `maxMs`. It reports false for a ledger
   * without regions, which signs no times and serves the read as a linearizable one.
   */
  private async pinRecentTime(maxMs: number, context: Context): Promise<boolean> {
    const { transport, trust } = this;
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
      if (!this.signsTimes && !headers.has("x-scribe-staleness")) return false;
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
    this.signsTimes = true;
    check(tree.size <= checkpoint.size, "the checkpoint does not cover the signed time");
    await verifySameTree(transport, checkpoint, tree, context);

    const at = Number(match[4]) / 1000;
    if (began - at <= maxMs && at - Date.now() <= Math.min(maxMs, MAX_AHEAD_MS)) return true;
    throw new StaleError(
      `the signed time ${new Date(at).toJSON()} is not within ${maxMs} ms of the local time`,
    );
  }
}
