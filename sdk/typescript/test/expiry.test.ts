// Sign-ups, the holds and retentions of tenants, and expired values.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  Client,
  type ClientOptions,
  type Erasure,
  type Fetch,
  ForbiddenError,
  InvalidArgumentError,
  type Version,
  checkEvidence,
  evidenceHtml,
} from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Ledger, collect } from "./harness.js";

/** The expiry of a period that is later than any which these tests open. */
const EXPIRED_THROUGH = 10 * 2 ** 20 - 2;

const ledger = new Ledger().withErasure();
let adminKey: string;
let admin: Client;

beforeAll(async () => {
  await ledger.start();
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
  adminKey = readFileSync(join(ledger.dir, "admin"), "utf8").trim();
  admin = connect();
});
afterAll(() => ledger.remove());

function connect(options: ClientOptions = {}): Client {
  return new Client(ledger.url, { verify: ledger.key, accessKey: adminKey, ...options });
}

/** Writes a document for a person, and returns the id of the subject. */
async function write(key: string, subject: string): Promise<string> {
  await admin.putJson(key, { key }, { subject });
  return (await admin.get(key))?.subjectId ?? "";
}

/** Replays an expiry, which a retention would take a month to reach. */
async function expireSubject(id: string): Promise<void> {
  const response = await fetch(`${ledger.url}/v1/admin/subjects/replay`, {
    method: "POST",
    headers: { authorization: `Bearer ${adminKey}`, "content-type": "application/json" },
    body: JSON.stringify({ subject_id: id, erased_through: EXPIRED_THROUGH }),
  });
  expect(response.status, await response.text()).toBe(200);
}

function stateOf(version: Version<unknown> | null): string {
  if (!version?.erased) return version?.expired === false ? "readable" : "invalid";
  return version.expired ? "expired" : "erased";
}

test("ifAbsent rejects a taken name, except in its own retry", async () => {
  let requests = 0;
  const loseFirst: Fetch = async (url, init) => {
    const response = await fetch(url, init);
    requests++;
    if (requests === 1) throw new TypeError("lost");
    return response;
  };
  const lossy = connect({ fetch: loseFirst });
  expect(await lossy.createTenant("taken", { ifAbsent: true })).toMatchObject({ existed: false });
  expect(requests).toBe(2);
  await expect(lossy.createTenant("taken", { ifAbsent: true })).rejects.toThrow("tenant_exists");
});

test("a backend's access key writes only to open tenants", async () => {
  const backend = connect({ accessKey: await admin.issueAccessKey("app", { openTenants: true }) });
  await expect(backend.put("open/early", "a")).rejects.toThrow(ForbiddenError);
  await admin.createTenant("open");
  await backend.put("open/1", "a");
  await admin.closeTenant("open");
  await expect(backend.put("open/late", "a")).rejects.toThrow(ForbiddenError);
});

test("a tenant's hold blocks erasure and closing", async () => {
  await admin.createTenant("held");
  const { subjectId } = await admin.erase({ id: await write("held/0", "bob") });
  expect(await admin.holdTenant("held")).toMatchObject({ hold: true });
  const id = await write("held/1", "ann");
  expect(await admin.describeSubject({ id })).toMatchObject({ hold: true, tenantHold: true });
  const holds = await collect(admin.subjects({ held: true }));
  expect(holds).toMatchObject([{ marker: "tenant", tenant: "held" }]);
  expect(await collect(admin.subjects())).toContainEqual(expect.objectContaining({ subjectId }));
  await expect(admin.erase({ id })).rejects.toThrow("legal_hold");
  const closure = await admin.closeTenant("held");
  expect(closure).toMatchObject({ complete: false, tenantHold: true, held: [id] });
  expect(await admin.releaseTenant("held")).toMatchObject({ hold: false });
  expect(await admin.closeTenant("held")).toMatchObject({ complete: true, erased: 1 });
});

test("a sign-up sets a retention once, and the tenant can read it", async () => {
  const tenant = "signed-up";
  await expect(admin.createTenant(tenant, { months: NaN })).rejects.toThrow(InvalidArgumentError);
  await admin.createTenant(tenant, { months: 13 });
  const shorter = { months: 1, existOk: true };
  await expect(admin.createTenant(tenant, shorter)).rejects.toThrow("tenant_conflict");
  const own = connect({ accessKey: await admin.issueAccessKey(tenant, { tenant }) });
  expect((await own.tenant(tenant)).retention?.months).toBe(13);
  await admin.setRetention(tenant, 0);
});

test("shortening a retention needs confirmation", async () => {
  await admin.createTenant("short");
  await admin.setRetention("short", 13);
  await expect(admin.setRetention("short", NaN)).rejects.toThrow(InvalidArgumentError);
  await expect(admin.setRetention("short", 6)).rejects.toThrow("confirmation_required");
  const { retention } = await admin.setRetention("short", 6, { shorten: true });
  expect(retention).toMatchObject({ months: 13, nextMonths: 6, paused: false, overdue: false });
  expect(Date.parse(retention?.nextAt ?? "")).toBeGreaterThan(Date.now());
  await admin.resumeExpiry();
  expect((await admin.setRetention("short", 0)).retention).toBeUndefined();
  expect(await admin.expire()).toEqual({ tenants: [], delayDays: 0 });
});

test("an expiry, an erasure and a closing report what remains", async () => {
  const tenant = "kept";
  await admin.createTenant(tenant);
  await admin.addIndex(tenant, { prefix: "kept/", fields: ["key"], clear: ["key"] });
  await admin.setRetention(tenant, 13);
  await write("kept/1", "ann");
  const id = await write("kept/1", "ann");
  await admin.put("kept/plain", "a");

  const expirer = connect({ accessKey: await admin.issueAccessKey("daily", { role: "expirer" }) });
  const preview = { dueValues: 0, dueCurrent: 0, laterValues: 2, laterCurrent: 1 };
  const dry = await expirer.expire({ tenant, dryRun: true });
  expect(dry.tenants).toMatchObject([{ months: 13, unencrypted: 1, preview }]);
  const [report] = (await expirer.expire()).tenants;
  expect(report).toMatchObject({ tenant, expired: 0, preview: undefined });
  await expect(expirer.tenant(tenant)).rejects.toThrow(ForbiddenError);
  await expect(expirer.expire({ tenant: undefined })).rejects.toThrow(InvalidArgumentError);

  for (const { remains } of [report, await admin.erase({ id }), await admin.closeTenant(tenant)]) {
    expect(remains?.clearFields).toEqual({ kept: ["key"] });
    expect(remains?.summary).toContain("kept");
  }
});

test("an expiry adds up its parts", async () => {
  const counts = { due_values: 4, due_current: 3, later_values: 2, later_current: 1 };
  const part = { tenant: "a", months: 13, expired: 2, unencrypted: 3, preview: counts };
  const other = { tenant: "b", months: 1, tenant_hold: true };
  const responses: Record<string, object> = {
    '{"dry_run":true}': { tenants: [{ ...part, held: ["y"] }], blocked: "paused", next: "1" },
    '{"dry_run":true,"cursor":"1"}': {
      tenants: [{ ...part, held: ["x", "y"] }, other],
      delay_days: 40,
    },
  };
  const respond: Fetch = async (_, { body }) =>
    Response.json(responses[await new Response(body).text()]);
  const preview = { dueValues: 8, dueCurrent: 6, laterValues: 4, laterCurrent: 2 };
  expect(await connect({ fetch: respond }).expire({ dryRun: true })).toMatchObject({
    tenants: [
      { tenant: "a", months: 13, expired: 4, held: ["x", "y"], unencrypted: 6, preview },
      { tenant: "b", months: 1, expired: 0, held: [], tenantHold: true },
    ],
    blocked: "paused",
    delayDays: 40,
  });
});

test("a status that advances during a read is no violation", async () => {
  const id = await write("racing", "racer");
  await admin.erase({ id });
  const expireBeforeReceipt: Fetch = async (url, init) => {
    if (url.endsWith("/v1/proof/erasure")) return new Response(null, { status: 404 });
    if (url.includes("/v1/proof/erasure/")) await expireSubject(id);
    return fetch(url, init);
  };
  const entries = await collect(
    connect({ fetch: expireBeforeReceipt }).range({ prefix: "racing" }),
  );
  expect(entries.map(stateOf)).toEqual(["expired"]);
  await expect(admin.erasureReceipt(id)).rejects.toMatchObject({
    name: "NotErasedError",
    receipt: { expired: true, wasErased: true },
  });
});

test("a statement shows an expired value", async () => {
  const key = "balance";
  const id = await write("note", "carol");
  await admin.batch([
    { op: "add", key, amount: 1 },
    { op: "put", key: "note", value: "a" },
  ]);
  await expireSubject(id);
  const [line] = await collect(admin.statement(key));
  expect(line.others.map(stateOf)).toEqual(["expired"]);
});

describe.each(["unverified", "verified", "limited"])("a client that is %s", (tenant) => {
  let reader: Client;

  beforeAll(async () => {
    await admin.createTenant(tenant);
    const accessKey =
      tenant === "limited" ? await admin.issueAccessKey(tenant, { tenant }) : adminKey;
    reader =
      tenant === "unverified" ? new Client(ledger.url, { accessKey }) : connect({ accessKey });
  });

  test("distinguishes expired values from erased ones", async () => {
    const prefix = `${tenant}/read/`;
    const keys = ["1", "2", "3"].map((name) => prefix + name);
    await admin.addIndex(tenant, { prefix, fields: ["key"], clear: ["key"] });
    const id = await write(keys[0], "ann");
    await expireSubject(id);
    await admin.erase({ id: await write(keys[1], "bob") });
    await write(keys[2], "ann");

    const evidence = await reader.evidence({ prefix });
    const lists = {
      range: await collect(reader.range({ prefix })),
      keysOnly: await collect(reader.range({ prefix, keysOnly: true })),
      getMany: await reader.getMany(keys),
      query: await collect(reader.query(tenant)),
      watch: await collect(reader.watch({ prefix, from: 0, limit: 3 })),
      evidence: evidence.records,
      page: (await checkEvidence(evidenceHtml(evidence), ledger.key)).records,
      indexEvidence: (await reader.evidence({ index: tenant })).records,
    };
    for (const [name, list] of Object.entries(lists)) {
      expect(list.map(stateOf), name).toEqual(["expired", "erased", "readable"]);
    }
    await expect(reader.get(keys[0])).rejects.toMatchObject({ code: "erased", expired: true });
    await expect(reader.getStream(keys[0])).rejects.toThrow("has expired");
    const expiry = { expired: true, wasErased: false };
    expect(await admin.describeSubject({ id })).toMatchObject(expiry);
    await expect(reader.erasureReceipt(id)).rejects.toMatchObject({ receipt: expiry });

    // The reader remembers the receipt of the expiry, which this erasure supersedes.
    expect(await admin.erase({ id })).toMatchObject({ expired: false, wasErased: true });
    await expect(reader.get(keys[0])).rejects.toMatchObject({ code: "erased", expired: false });
  });

  test("watches expiries only on request", async () => {
    const prefix = `${tenant}/watch/`;
    const from = (await admin.checkpoint()).size;
    const id = await write(prefix + "1", "dan");
    await expireSubject(id);
    await write(prefix + "2", "dan");
    await admin.erase({ id });
    await admin.put(prefix + "3", "a");
    for (const callback of ["onErasure", "onExpiry"]) {
      const events: Erasure[] = [];
      const receive = (event: Erasure) => void events.push(event);
      await collect(reader.watch({ prefix, from, limit: 3, [callback]: receive }));
      expect(events).toMatchObject([{ subjectId: id, expired: callback === "onExpiry" }]);
    }
  });
});
