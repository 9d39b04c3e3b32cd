// Validates a sweep: docs/reference/format/transfer.md#sweeps.

import { type Amount, toInteger } from "../balance.js";
import { type Data, toByteString } from "../base/bytes.js";
import { checkArgument } from "../errors.js";
import { checkOptions } from "../options.js";
import { HELD_SUFFIX } from "./parse.js";
import {
  type Transfer,
  type TransferOptions,
  type TransferRequest,
  parseAccount,
  parseFields,
} from "./request.js";

export interface SweepOptions extends TransferOptions {
  /** The most that the sweep moves. It is positive. */
  upTo?: Amount;
}

/** A sweep in `transferMany`. */
export interface SweepCall extends Omit<Transfer, "adds"> {
  sweep: { from: Data; to: Data; upTo?: Amount };
}

export function parseSweepCall(call: SweepCall): TransferRequest {
  checkOptions(call, ["key", "sweep", "data", "subject"]);
  const { sweep } = call;
  checkOptions(sweep, ["from", "to", "upTo"]);
  const request = parseFields({ ...call, adds: [] });

  const [from, to] = [sweep.from, sweep.to].map(parseAccount);
  checkArgument(from !== to, "the two accounts of a sweep must differ");
  for (const account of [from, to]) {
    checkArgument(
      !account.endsWith(HELD_SUFFIX),
      `a sweep's account must not end in ${HELD_SUFFIX}`,
    );
    checkArgument(
      toByteString(account) !== request.key,
      "a sweep's key must differ from its accounts",
    );
  }

  // An unset variable must not remove the cap.
  const upTo = "upTo" in sweep ? toInteger("upTo", sweep.upTo) : undefined;
  checkArgument(upTo === undefined || upTo > 0n, `upTo must be positive, but is ${upTo}`);
  return { ...request, sweep: { from, to, upTo } };
}
