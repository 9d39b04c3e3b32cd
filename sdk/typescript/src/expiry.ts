// Expires the values of tenants that have a retention.

import { change, checkName, newPost } from "./admin.js";
import type { CallOptions } from "./base/async.js";
import type { Fields } from "./base/fields.js";
import { countOf, textOf } from "./base/omitted.js";
import type { Transport } from "./http/transport.js";
import { checkOptions } from "./options.js";
import { type Sweep, mergeSweep, sumOf } from "./sweep.js";

const EXPIRY = "/v1/admin/expiry";

export interface ExpiryOptions extends CallOptions {
  /** If it is omitted, the call covers all tenants that have a retention. */
  tenant?: string;
  /** Destroys nothing, and fills in `preview`. The server reads all entries of each tenant. */
  dryRun?: boolean;
}

/** The result of `expire`, as the server reports it. */
export interface Expiry {
  tenants: TenantExpiry[];
  /** Why expiry cannot run. Only a dry run has it, because a real run throws `expiry_blocked`. */
  blocked?: string;
  /** How far expiry lags after a jump of the clock or missed runs. */
  delayDays: number;
}

export interface TenantExpiry extends Sweep {
  tenant: string;
  months: number;
  /** The number of subjects whose older values have expired in this call. */
  expired: number;
  /** Only a dry run has it. */
  preview?: ExpiryPreview;
}

/** Counts the readable values that would expire now, and those that will expire later. */
export interface ExpiryPreview {
  dueValues: number;
  /** How many of `dueValues` are their key's current version. */
  dueCurrent: number;
  laterValues: number;
  /** How many of `laterValues` are their key's current version. */
  laterCurrent: number;
}

export async function expire(transport: Transport, options: ExpiryOptions): Promise<Expiry> {
  checkOptions(options, ["signal", "tenant", "dryRun"]);
  // An unset variable must not select every tenant.
  const tenant = "tenant" in options ? checkName(options.tenant) : undefined;
  const partsByTenant = new Map<string, Fields[]>();
  let blocked: string | undefined;
  let delayDays = 0;
  let cursor: string | undefined;
  do {
    const request = newPost(EXPIRY, { tenant, dry_run: options.dryRun, cursor });
    const response = await change(transport, request, options);
    for (const part of response.objects("tenants")) {
      const name = part.string("tenant");
      const parts = partsByTenant.get(name) ?? [];
      parts.push(part);
      partsByTenant.set(name, parts);
    }
    blocked ??= textOf(response, "blocked");
    delayDays = Math.max(delayDays, countOf(response, "delay_days"));
    cursor = textOf(response, "next");
  } while (cursor);
  return { tenants: [...partsByTenant.values()].map(mergeTenantExpiry), blocked, delayDays };
}

export async function resumeExpiry(transport: Transport, options: CallOptions): Promise<void> {
  checkOptions(options, ["signal"]);
  await change(transport, { method: "POST", path: `${EXPIRY}/resume` }, options);
}

function mergeTenantExpiry(parts: Fields[]): TenantExpiry {
  const last = parts[parts.length - 1];
  const previews = parts.flatMap((part) => (part.has("preview") ? part.object("preview") : []));
  return {
    tenant: last.string("tenant"),
    months: countOf(last, "months"),
    expired: sumOf(parts, "expired"),
    ...mergeSweep(parts),
    preview: previews.length > 0 ? mergePreviews(previews) : undefined,
  };
}

function mergePreviews(previews: Fields[]): ExpiryPreview {
  return {
    dueValues: sumOf(previews, "due_values"),
    dueCurrent: sumOf(previews, "due_current"),
    laterValues: sumOf(previews, "later_values"),
    laterCurrent: sumOf(previews, "later_current"),
  };
}
