// Manages tenants, and issues and revokes their access keys.

import { change, checkName, fetchPages, newPost } from "./admin.js";
import type { CallOptions } from "./base/async.js";
import { toByteString } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { countOf, isSet, textOf } from "./base/omitted.js";
import { sha256 } from "./base/sha256.js";
import { type Time, formatNanos, toNanos } from "./base/time.js";
import { OutcomeUnknownError, checkArgument, hasCode } from "./errors.js";
import type { Transport } from "./http/transport.js";
import { keyPath, withQuery } from "./http/url.js";
import { type CloseTenantOptions, checkArray, checkOptions } from "./options.js";
import { type Plaintext, mergePlaintext, plaintextPartOf } from "./plaintext.js";
import { type Sweep, mergeSweep, sumOf } from "./sweep.js";
import { randomKey } from "./writes.js";

const TENANTS = "/v1/admin/tenants";
const KEYS = "/v1/admin/keys";
const BASE32 = "abcdefghijklmnopqrstuvwxyz234567";
const RIGHTS = ["role", "prefixes", "expires", "appendOnly", "allowAdds", "manageSubjects"];

/** A tenant, as the server describes it. */
export interface Tenant {
  name: string;
  prefixes: string[];
  closed: boolean;
  /** The name of the access key that created the tenant, if that is recorded. */
  createdBy?: string;
  /** The names of its access keys. */
  keys: string[];
  /** Set by `createTenant` if the tenant was there already. */
  existed: boolean;
  /** A legal hold blocks erasures, expiry, and the destruction of keys by closing. */
  hold: boolean;
  retention?: Retention;
}

/** How long a tenant's values stay readable. The times are in RFC 3339. */
export interface Retention {
  months: number;
  /** When the tenant got a retention. Earlier values age from then. */
  since: string;
  /** A shorter retention, which takes effect at `nextAt`. */
  nextMonths?: number;
  nextAt?: string;
  /** Expiry has finished with the values that were written before this time. */
  expiredBefore?: string;
  /** Whether expiry waits for `resumeExpiry`, after a restore, a recovery or a failover. */
  paused: boolean;
  overdue: boolean;
}

/** What `closeTenant` has erased, and what remains readable, as the server reports it. */
export interface TenantClosure extends Sweep {
  /** Set if no subject has readable values under the tenant's prefixes. See also `remains`. */
  complete: boolean;
  /** The number of subjects that this call has erased. */
  erased: number;
  /** How many of those await the destruction of their keys. */
  pending: number;
  /** Those of the `unencrypted` puts whose keys have had a subject. */
  plaintext: Plaintext;
}

export interface TenantOptions extends CallOptions {
  /** The default is the tenant's name and a slash. */
  prefixes?: readonly string[];
  /** Confirms a prefix without a final separator, which would fail with `unsafe_prefix`. */
  partialPrefix?: boolean;
  /** Reports `tenant_exists` however the name is taken, and never `tenant_conflict`. */
  ifAbsent?: boolean;
  /** Succeeds, with `existed`, if this access key has already created the tenant. Not for a sign-up. */
  existOk?: boolean;
  /** The retention of the new tenant. Only an admin can change it later, with `setRetention`. */
  months?: number;
}

export interface RetentionOptions extends CallOptions {
  /** Confirms fewer months than the tenant has now. They take effect after seven days. */
  shorten?: boolean;
}

export interface AccessKeyOptions extends CallOptions {
  /** It is required, except with `openTenants` or the role "expirer". */
  tenant?: string;
  /** The default is "writer". An "expirer" can only call `expire`. */
  role?: "reader" | "writer" | "auditor" | "expirer";
  /** Makes a writer for a backend, which can write only under the prefixes of open tenants. */
  openTenants?: boolean;
  /** The default is all prefixes of the tenant. */
  prefixes?: readonly string[];
  /** Confirms a prefix without a final separator, which would fail with `unsafe_prefix`. */
  partialPrefix?: boolean;
  expires?: Time;
  /** Limits a writer to keys that were never written. */
  appendOnly?: boolean;
  /** Lets an append-only access key also add to balances. */
  allowAdds?: boolean;
  /** Lets the access key describe, hold, release and erase the tenant's subjects. */
  manageSubjects?: boolean;
}

export async function createTenant(transport: Transport, name: string, options: TenantOptions) {
  checkOptions(options, ["signal", "prefixes", "partialPrefix", "ifAbsent", "existOk", "months"]);
  const { prefixes, months = 0 } = options;
  checkArgument(Number.isInteger(months), "months must be an integer");
  if (prefixes !== undefined) checkArray("prefixes", prefixes);
  const request = newPost(TENANTS, {
    name: checkName(name),
    prefixes,
    partial_prefix: options.partialPrefix || undefined,
    months: months || undefined,
    if_absent: options.ifAbsent || undefined,
    exist_ok: options.existOk || undefined,
    creation_id: randomKey(), // lets the server recognize a retry of this call
  });
  return parseTenant(await change(transport, request, options));
}

export async function getTenant(transport: Transport, name: string, options: CallOptions) {
  checkOptions(options, ["signal"]);
  return parseTenant(Fields.parse(await transport.get(pathOf(TENANTS, name), options)));
}

export async function* listTenants(transport: Transport, options: CallOptions) {
  checkOptions(options, ["signal"]);
  for await (const page of fetchPages(transport, TENANTS, {}, options)) {
    yield* page.objects("tenants").map(parseTenant);
  }
}

export async function setTenantHold(
  transport: Transport,
  name: string,
  action: "hold" | "release",
  options: CallOptions,
): Promise<Tenant> {
  checkOptions(options, ["signal"]);
  const path = `${pathOf(TENANTS, name)}/${action}`;
  return parseTenant(await change(transport, { method: "POST", path }, options));
}

export async function setRetention(
  transport: Transport,
  name: string,
  months: number,
  options: RetentionOptions,
): Promise<Tenant> {
  checkOptions(options, ["signal", "shorten"]);
  checkArgument(Number.isInteger(months), "months must be an integer");
  const request = newPost(`${pathOf(TENANTS, name)}/retention`, {
    months,
    shorten: options.shorten,
  });
  return parseTenant(await change(transport, request, options));
}

export async function closeTenant(
  transport: Transport,
  name: string,
  options: CloseTenantOptions,
): Promise<TenantClosure> {
  checkOptions(options, ["signal", "acceptPlaintext"]);
  const parts: Fields[] = [];
  let cursor = "";
  do {
    const path = withQuery(`${pathOf(TENANTS, name)}/close`, { cursor: toByteString(cursor) });
    const part = await change(transport, { method: "POST", path }, options);
    parts.push(part);
    cursor = part.string("next", "");
  } while (cursor);
  const sweep = mergeSweep(parts);
  return {
    complete: sweep.held.length + sweep.otherSubjects.length === 0,
    erased: sumOf(parts, "erased"),
    pending: sumOf(parts, "pending"),
    plaintext: mergePlaintext(parts.map(plaintextPartOf)),
    ...sweep,
  };
}

export async function issueAccessKey(
  transport: Transport,
  name: string,
  options: AccessKeyOptions,
): Promise<string> {
  checkOptions(options, ["signal", "tenant", "openTenants", "partialPrefix", ...RIGHTS]);
  const { tenant, role = "writer", prefixes, expires, signal } = options;
  if (prefixes !== undefined) checkArray("prefixes", prefixes);
  // An unset variable must not create an access key for the whole ledger.
  const spansTenants = options.openTenants === true || role === "expirer";
  const secret = crypto.getRandomValues(new Uint8Array(32));
  const request = newPost(KEYS, {
    name: checkName(name),
    tenant: spansTenants ? tenant : checkName(tenant),
    open_tenants: options.openTenants ? true : undefined,
    role,
    prefixes,
    partial_prefix: options.partialPrefix || undefined,
    expires: expires === undefined ? undefined : formatNanos(toNanos(expires)),
    append_only: options.appendOnly,
    allow_adds: options.allowAdds,
    manage_subjects: options.manageSubjects,
    secret_sha256: sha256(secret),
  });
  await change(transport, request, { signal }, "revoke the access key and issue it again");
  const bits = Array.from(secret, (byte) => byte.toString(2).padStart(8, "0")).join("");
  return "scribe_" + bits.padEnd(260, "0").replace(/.{5}/g, (digit) => BASE32[parseInt(digit, 2)]);
}

export async function revokeAccessKey(transport: Transport, name: string, options: CallOptions) {
  checkOptions(options, ["signal"]);
  try {
    await change(transport, { method: "DELETE", path: pathOf(KEYS, name) }, options);
  } catch (error) {
    // If the access key is gone, an earlier attempt has revoked it.
    const isRevoked =
      error instanceof OutcomeUnknownError && hasCode(error.cause, "access_key_not_found");
    if (!isRevoked) throw error;
  }
}

function pathOf(route: string, name: string): string {
  return keyPath(`${route}/`, toByteString(checkName(name)));
}

function parseTenant(fields: Fields): Tenant {
  return {
    name: fields.string("name"),
    prefixes: fields.strings("prefixes"),
    closed: fields.boolean("closed"),
    createdBy: textOf(fields, "created_by"),
    keys: fields.strings("keys"),
    existed: isSet(fields, "existed"),
    hold: isSet(fields, "hold"),
    retention: fields.has("retention") ? parseRetention(fields.object("retention")) : undefined,
  };
}

function parseRetention(fields: Fields): Retention {
  return {
    months: Number(fields.uint("months")),
    since: fields.string("since"),
    nextMonths: countOf(fields, "next_months") || undefined,
    nextAt: textOf(fields, "next_at"),
    expiredBefore: textOf(fields, "expired_before"),
    paused: isSet(fields, "paused"),
    overdue: isSet(fields, "overdue"),
  };
}
