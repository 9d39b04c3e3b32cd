// Fetches an auditor's confirmation of a result or an evidence file.

import { backoff, sleep } from "../base/async.js";
import { decodeFile, toBytes } from "../base/bytes.js";
import type { Version } from "../entry.js";
import {
  ForkError,
  RollbackError,
  UnavailableError,
  UnprovableError,
  check,
  checkArgument,
  hasCode,
} from "../errors.js";
import type { Evidence } from "../evidence/evidence.js";
import { explainMissingRoute } from "../http/problem.js";
import type { Context, Transport } from "../http/transport.js";
import { type Confirmation, anchorsOf, findConfirmation, verifyAudit } from "../verify/audit.js";
import { parseProof } from "../verify/inclusion.js";
import { parseCheckpoint } from "../verify/note.js";
import { verifySameTree } from "./lineage.js";
import { MAX_PAGE_BYTES } from "./records.js";

/** A verified version or entry, or anything else with a verified checkpoint. */
export type Auditable = Partial<Pick<Version, "checkpoint" | "proven" | "signed">>;

/** What an auditor has confirmed about a result. */
export interface Audited {
  /** Whether its entries are in the audited ledger. */
  entries: boolean;
  /** Whether it is also complete and current. That is never true of a signed answer. */
  complete: boolean;
  /** The auditor's newest confirmation, if there is one. */
  newest?: Confirmation;
}

export async function checkAudited(
  transport: Transport,
  { checkpoint, proven, signed }: Auditable,
  auditor: string,
  context: Context,
): Promise<Audited> {
  checkArgument(checkpoint, "audited requires the result of a verified read, or a checkpoint");
  const body = await transport
    .get("/v1/audits", context, MAX_PAGE_BYTES)
    .catch(explainMissingRoute);
  const audits = parseProof(body).objects("audits");
  const own = audits.find((audit) => audit.string("auditor") === auditor);
  const newest = await findConfirmation(own && parseCheckpoint(own.string("checkpoint")), auditor);
  if (!newest) return { entries: false, complete: false };
  let entries = checkpoint.size <= newest.checkpoint.size;
  try {
    await verifySameTree(transport, checkpoint, newest.checkpoint, context);
  } catch (error) {
    const isOther = error instanceof ForkError || error instanceof RollbackError;
    if (!isOther || checkpoint.origin === newest.checkpoint.origin) throw error;
    entries = false; // A restore or a failover has lost the result.
  }
  return { entries, complete: entries && proven === "current" && !signed, newest };
}

/** Waits until the auditor has confirmed a file, and adds the confirmation to it. */
export async function addConfirmation(
  transport: Transport,
  file: Evidence,
  auditor: string,
  timeoutMs: number,
  context: Context,
): Promise<Evidence> {
  if (!file.totals)
    throw new UnprovableError("an auditor confirms only a file with an extract; ask a member");
  const [anchors, deadline] = [anchorsOf(parseProof(file.json)), performance.now() + timeoutMs];
  const seqs = anchors.map(({ seq }) => seq).join();
  const body = toBytes(`{"auditor":${JSON.stringify(auditor)},"seqs":[${seqs}]}`);
  const headers = { "content-type": "application/json" };
  const request = { method: "POST", path: "/v1/proof/audit", headers, body } as const;
  let audit;
  for (let polls = 0; !audit; polls++) {
    try {
      audit = await transport.send(request, context, (exchange) => exchange.bytes(MAX_PAGE_BYTES));
    } catch (cause) {
      if (!hasCode(cause, "not_audited")) return explainMissingRoute(cause);
      const left = deadline - performance.now();
      const message = `no confirmation within auditTimeoutMs: ${cause.message}`;
      if (left <= 0) throw new UnavailableError(message, { cause });
      await sleep(Math.min(left, backoff(polls, 100, 1000)), context.signal);
    }
  }
  const checkpoint = verifyAudit(parseProof(audit), anchors, file.checkpoint.origin);
  const confirmed = await findConfirmation(checkpoint, auditor);
  check(confirmed, "the auditor has not signed the audit");
  const json = `${file.json.trimEnd().slice(0, -1)},\n"audit":${decodeFile(audit).trim()}}\n`;
  return { ...file, json, confirmed };
}
