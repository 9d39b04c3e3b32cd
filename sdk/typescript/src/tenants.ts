// Creates, lists and closes tenants, and issues and revokes their access keys.

import type { CallOptions } from "./base/async.js";
import { toByteString, toBytes } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { sha256 } from "./base/sha256.js";
import { type Time, formatNanos, toNanos } from "./base/time.js";
import { OutcomeUnknownError, checkArgument, hasCode } from "./errors.js";
import type { Request, Transport } from "./http/transport.js";
import { keyPath, withQuery } from "./http/url.js";
import { JSON_TYPE } from "./operation.js";
import { checkArray, checkOptions } from "./options.js";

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
}

/** What `closeTenant` has erased, and what remains readable, as the server reports it. */
export interface TenantClosure {
  /** Set if no subject has readable values under the tenant's prefixes. */
  complete: boolean;
  /** The number of subjects that this call has erased. */
  erased: number;
  /** How many of those await the destruction of their keys. */
  pending: number;
  /** The ids of the subjects that a legal hold keeps readable. */
  held: string[];
  /** The ids of subjects with readable values that are not the tenant's. */
  otherSubjects: string[];
  /** The number of puts without a subject, which no erasure affects. */
  unencrypted: number;
}

export interface TenantOptions extends CallOptions {
  /** The default is the tenant's name and a slash. */
  prefixes?: readonly string[];
}

export interface AccessKeyOptions extends CallOptions {
  tenant: string;
  /** The default is "writer". */
  role?: "reader" | "writer" | "auditor";
  /** The default is all prefixes of the tenant. */
  prefixes?: readonly string[];
  expires?: Time;
  /** Limits a writer to keys that were never written. */
  appendOnly?: boolean;
  /** Lets an append-only access key also add to balances. */
  allowAdds?: boolean;
  /** Lets the access key describe, hold, release and erase the tenant's subjects. */
  manageSubjects?: boolean;
}

export async function createTenant(transport: Transport, name: string, options: TenantOptions) {
  checkOptions(options, ["signal", "prefixes"]);
  const { prefixes } = options;
  if (prefixes !== undefined) checkArray("prefixes", prefixes);
  const request = newPost(TENANTS, { name: checkName(name), prefixes });
  return parseTenant(await change(transport, request, options));
}

export async function getTenant(transport: Transport, name: string, options: CallOptions) {
  checkOptions(options, ["signal"]);
  return parseTenant(Fields.parse(await transport.get(pathOf(TENANTS, name), options)));
}

export async function* listTenants(transport: Transport, options: CallOptions) {
  checkOptions(options, ["signal"]);
  let cursor = "";
  do {
    const page = Fields.parse(await transport.get(withCursor(TENANTS, cursor), options));
    yield* page.objects("tenants").map(parseTenant);
    cursor = page.string("next", "");
  } while (cursor);
}

export async function closeTenant(
  transport: Transport,
  name: string,
  options: CallOptions,
): Promise<TenantClosure> {
  checkOptions(options, ["signal"]);
  const parts: Fields[] = [];
  let cursor = "";
  do {
    const path = withCursor(`${pathOf(TENANTS, name)}/close`, cursor);
    const part = await change(transport, { method: "POST", path }, options);
    parts.push(part);
    cursor = part.string("next", "");
  } while (cursor);
  const sum = (name: string) => parts.reduce((n, part) => n + Number(part.uint(name)), 0);
  const unite = (name: string) => [...new Set(parts.flatMap((part) => part.strings(name)))].sort();
  const [held, otherSubjects] = [unite("held"), unite("other_subjects")];
  return {
    complete: held.length + otherSubjects.length === 0,
    erased: sum("erased"),
    pending: sum("pending"),
    held,
    otherSubjects,
    unencrypted: sum("unencrypted"),
  };
}

export async function issueAccessKey(
  transport: Transport,
  name: string,
  options: AccessKeyOptions,
): Promise<string> {
  checkOptions(options, ["signal", "tenant", ...RIGHTS]);
  const { tenant, role = "writer", prefixes, expires, signal } = options;
  if (prefixes !== undefined) checkArray("prefixes", prefixes);
  const secret = crypto.getRandomValues(new Uint8Array(32));
  const request = newPost(KEYS, {
    name: checkName(name),
    tenant: checkName(tenant),
    role,
    prefixes,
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

/** Sends a request that is safe to retry. */
async function change(
  transport: Transport,
  request: Request,
  { signal }: CallOptions,
  remedy = "repeat the call",
): Promise<Fields> {
  try {
    const write = { ...request, write: { isBrief: false } };
    return Fields.parse(await transport.send(write, { signal }, (exchange) => exchange.bytes()));
  } catch (error) {
    if (!(error instanceof OutcomeUnknownError)) throw error;
    throw new OutcomeUnknownError(undefined, error.cause, remedy);
  }
}

function newPost(path: string, members: object): Request {
  const headers = { "content-type": JSON_TYPE };
  return { method: "POST", path, headers, body: toBytes(JSON.stringify(members)) };
}

function checkName(name: string): string {
  const isValid = typeof name === "string" && name !== "";
  checkArgument(isValid, "the name of a tenant or an access key must be text that is not empty");
  return name;
}

function pathOf(route: string, name: string): string {
  return keyPath(`${route}/`, toByteString(checkName(name)));
}

function withCursor(path: string, cursor: string): string {
  return withQuery(path, { cursor: toByteString(cursor) });
}

function parseTenant(fields: Fields): Tenant {
  return {
    name: fields.string("name"),
    prefixes: fields.strings("prefixes"),
    closed: fields.boolean("closed"),
    createdBy: fields.string("created_by", "") || undefined,
    keys: fields.strings("keys"),
  };
}
