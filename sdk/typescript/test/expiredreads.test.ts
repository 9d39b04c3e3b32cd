// What reads cost, and what they report, when many values have expired.

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import {
  Client,
  type Fetch,
  type IndexCoverage,
  VerificationError,
  type Version,
  checkEvidence,
} from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Ledger, collect, tampering } from "./harness.js";

type Read = (client: Client) => Promise<(Version<unknown> | null)[]>;

const COUNT = 40;
const EXPIRED_THROUGH = 10 * 2 ** 20 - 2;
const PAGE_ROUTE = /\/v1\/proof\/erasure$/;
const ROLES = ["admin", "tenant"];
const prefix = "acme/";
const keys = Array.from({ length: COUNT }, (_, i) => `${prefix}${100 + i}`);
const areExpired = keys.map((_, i) => i % 2 === 0);

const ledger = new Ledger().withErasure();
const accessKeys: Record<string, string> = {};
const earlierCosts = new Map<string, number>();
let admin: Client;
let asOf: bigint;

const READS: Record<string, Read> = {
  getMany: (c) => c.getMany(keys),
  pastGetMany: (c) => c.getMany(keys, { asOf }),
  range: (c) => collect(c.range({ prefix })),
  pastRange: (c) => collect(c.range({ prefix, asOf })),
  keysOnly: (c) => collect(c.range({ prefix, keysOnly: true })),
  entries: (c) => collect(c.entries({ prefix })),
  query: (c) => collect(c.query("early")),
  keysOnlyQuery: (c) => collect(c.query("early", { keysOnly: true })),
  pastQuery: (c) => collect(c.query("early", { asOf })),
  watch: (c) => collect(c.watch({ prefix, from: 0, limit: COUNT })),
  evidence: async (c) => (await c.evidence({ prefix })).records,
};

function connect(role: string, send: Fetch = fetch): Client {
  return new Client(ledger.url, { verify: ledger.key, accessKey: accessKeys[role], fetch: send });
}

/** Runs a read with a new client, and returns its results and its requests. */
async function trace(role: string, read: Read) {
  const urls: string[] = [];
  const client = connect(role, (url, init) => {
    urls.push(url);
    return fetch(url, init);
  });
  return { results: await read(client), urls };
}

async function coverageOf(client: Client, index: string): Promise<IndexCoverage | undefined> {
  let coverage: IndexCoverage | undefined;
  await collect(client.query(index, { eq: "paid", onCoverage: (found) => (coverage = found) }));
  return coverage;
}

beforeAll(async () => {
  await ledger.start();
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
  accessKeys.admin = readFileSync(join(ledger.dir, "admin"), "utf8").trim();
  admin = connect("admin");
  await admin.createTenant("acme");
  accessKeys.tenant = await admin.issueAccessKey("acme", { tenant: "acme" });
  await admin.addIndex("early", { prefix, fields: ["action"], clear: ["action"] });
  for (const key of keys) {
    asOf = (await admin.putJson(key, { action: "paid" }, { subject: key })).seq;
  }
  for (const role of ROLES) {
    for (const [name, read] of Object.entries(READS)) {
      earlierCosts.set(role + name, (await trace(role, read)).urls.length);
    }
  }
  for (const version of await admin.getMany(keys.filter((_, i) => areExpired[i]))) {
    const response = await fetch(`${ledger.url}/v1/admin/subjects/replay`, {
      method: "POST",
      headers: { authorization: `Bearer ${accessKeys.admin}`, "content-type": "application/json" },
      body: JSON.stringify({ subject_id: version?.subjectId, erased_through: EXPIRED_THROUGH }),
    });
    expect(response.status, await response.text()).toBe(200);
  }
});
afterAll(() => ledger.remove());

describe.each(ROLES)("with the access key of the %s", (role) => {
  test.each(Object.keys(READS))("%s takes at most twice its earlier requests", async (name) => {
    const { results, urls } = await trace(role, READS[name]);
    expect(results.map((version) => version?.expired)).toEqual(areExpired);
    expect(urls.length, urls.join(" ")).toBeLessThanOrEqual(
      2 * (earlierCosts.get(role + name) ?? 0),
    );
  });

  test("nothing is fetched for a value outside the period", async () => {
    const fromTime = (await admin.get(keys[COUNT - 1]))?.time;
    const { results, urls } = await trace(role, (c) => collect(c.query("early", { fromTime })));
    expect(results).toHaveLength(1);
    expect(urls.filter((url) => /erasure|\/kv\//.test(url))).toEqual([]);
  });

  test("a watch needs no receipts for its expiries", async () => {
    const controller = new AbortController();
    let count = 0;
    const onExpiry = () => {
      count++;
      if (count === COUNT / 2) controller.abort();
    };
    const options = { prefix, from: asOf + 1n, onExpiry, signal: controller.signal };
    const client = connect(
      role,
      tampering(/proof\/erasure\//, () => ""),
    );
    await expect(collect(client.watch(options))).rejects.toMatchObject({ name: "AbortError" });
  });

  test("a forged status is a violation", async () => {
    const forge = (body: string) => body.replaceAll(`${EXPIRED_THROUGH}`, `${EXPIRED_THROUGH + 1}`);
    await expect(READS.query(connect(role, tampering(PAGE_ROUTE, forge)))).rejects.toThrow(
      VerificationError,
    );
  });

  test("a query without values marks expiries if the node lacks the route", async () => {
    const client = connect(role, async (url, init) =>
      PAGE_ROUTE.test(url) ? Response.json({}, { status: 404 }) : fetch(url, init),
    );
    expect((await READS.keysOnlyQuery(client)).map((entry) => entry?.expired)).toEqual(areExpired);
  });

  test.each([200, 404])("receipts replace an empty response with status %d", async (status) => {
    const client = connect(role, async (url, init) =>
      PAGE_ROUTE.test(url) ? Response.json({ erasures: [] }, { status }) : fetch(url, init),
    );
    expect((await READS.range(client)).map((version) => version?.expired)).toEqual(areExpired);
  });
});

describe("an index that is added after the expiry", () => {
  beforeAll(async () => {
    await admin.addIndex("late", { prefix, fields: ["action"], clear: ["action"] });
    await admin.addIndex("opaque", { prefix, fields: ["action"] });
  });

  test.each(ROLES)("tells the %s that only erased documents are uncovered", async (role) => {
    const client = connect(role);
    const coverage = { complete: false, uncovered: COUNT / 2, onlyErased: true };
    expect(await coverageOf(client, "late")).toMatchObject(coverage);
    const { claim, json } = await client.evidence({ index: "late", eq: "paid" });
    expect(claim).toMatchObject({ coverage });
    expect((await checkEvidence(json, ledger.key)).claim).toEqual(claim);
  });

  test.each(ROLES)("lets no proxy tell the %s so", async (role) => {
    const client = connect(role, async (url, init) => {
      const response = await fetch(url, init);
      const headers = new Headers(response.headers);
      headers.set("x-scribe-list", `erased=1&only_erased=1&${headers.get("x-scribe-list") ?? ""}`);
      return new Response(response.body, { status: response.status, headers });
    });
    expect(await coverageOf(client, "opaque")).toMatchObject({
      complete: false,
      onlyErased: false,
    });
    const { claim } = await client.evidence({ index: "opaque", eq: "paid", allowIncomplete: true });
    expect(claim.coverage.onlyErased).toBeUndefined();
  });
});

describe("after the remaining encryption keys have disappeared", () => {
  beforeAll(async () => {
    rmSync(join(ledger.dir, "data", "subject-keys", "subjects"), { recursive: true });
    await admin.putJson(`${prefix}plain`, { action: "sent" });
  });

  // The larger page lacks too many values for a state proof.
  test.each([
    ["sweep", 10],
    ["loss", 100],
  ])("a query marks their results after a %s", async (route, pageSize) => {
    const headers = { authorization: `Bearer ${accessKeys.admin}` };
    await fetch(`${ledger.url}/v1/admin/keystore/${route}`, { method: "POST", headers });
    const missing = { keyMissing: true, lost: route === "loss" };
    for (const role of ROLES) {
      const results = await collect(connect(role).query("early", { pageSize }));
      expect(results.pop()?.json()).toEqual({ action: "sent" });
      expect(results).toMatchObject(areExpired.map((expired) => (expired ? { expired } : missing)));
    }
  });
});
