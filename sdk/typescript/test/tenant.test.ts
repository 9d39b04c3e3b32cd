// Verified calls with an access key that is limited to prefixes.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  Client,
  ConditionFailedError,
  type Entry,
  type Fetch,
  ForbiddenError,
  type Receipt,
  StaleError,
  UnprovableError,
  checkEvidence,
} from "scribe-ledger";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { Ledger, collect, tampering } from "./harness.js";

const ledger = new Ledger().withErasure();
const keyOf = (name: string) => readFileSync(join(ledger.dir, name), "utf8").trim();
const connect = (name: string, fetch?: Fetch, maxAgeMs?: number) =>
  new Client(ledger.url, { verify: ledger.key, accessKey: keyOf(name), fetch, maxAgeMs });
const keysOf = async (list: AsyncIterable<Entry>) =>
  (await collect(list)).map(({ key }) => key).join(" ");

let [admin, tenant]: Client[] = [];
let early: Receipt;
/** Everything that `tenant` has received. */
let received = "";

beforeAll(async () => {
  await ledger.start();
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
  for (const args of ["tenant --to tenant --prefix a/ --prefix c/", "part --to part --prefix a/"])
    await ledger.scribe(...`key add ${args} --role writer --key-from admin`.split(" "));
  admin = connect("admin");
  tenant = connect(
    "tenant",
    tampering(/^(?!.*watch)/, (body) => ((received += body), body)),
  );
  await admin.addIndex("by-n", { fields: ["n:number"] });
  await tenant.putJson("a/1", { n: 1 });
  early = await tenant.putJson("a/2", { n: 2 });
  await admin.putJson("b/foreign", { n: 2 });
  await tenant.putJson("a/1", { n: [3, 5] });
  await tenant.putJson("c/1", { n: 4, large: "x".repeat(40_000) });
  await tenant.delete("a/2");
});
afterEach(() => {
  vi.useRealTimers();
  expect(received).not.toContain("b/foreign");
});
afterAll(() => ledger.remove());

test("reads are current, also as of a seq or a time", async () => {
  expect(await tenant.getMany(["a/2", "c/1", "c/2"])).toMatchObject([
    null,
    { proven: "current" },
    null,
  ]);
  expect(await keysOf(tenant.history("a/1", { pageSize: 1 }))).toBe("a/1 a/1");
  expect(await keysOf(tenant.range({ reverse: true, pageSize: 1 }))).toBe("c/1 a/1");
  expect(await keysOf(tenant.entries())).toBe("a/1 a/2 a/1 c/1 a/2");
  for (const moment of [{ asOf: early.seq }, { asOfTime: early.time }]) {
    expect((await tenant.get("a/1", moment))?.json()).toEqual({ n: 1 });
    expect(await keysOf(tenant.range(moment))).toBe("a/1 a/2");
  }
  expect(await tenant.get("a/1", { asOfTime: new Date(1) })).toBeNull();
  expect(await keysOf(tenant.range({ asOfTime: "2200-01-01T00:00:00Z" }))).toBe("a/1 c/1");
  await expect(tenant.get("b/1")).rejects.toThrow(ForbiddenError);
});

test("a repeated read appends nothing", async () => {
  await tenant.get("a/1");
  const { size } = await admin.checkpoint();
  await Promise.all([tenant.get("a/1"), tenant.getMany(["a/2"]), collect(tenant.range())]);
  expect((await admin.checkpoint()).size).toBe(size);
});

test("queries and evidence cover the tenant's documents", async () => {
  for (const reverse of [false, true])
    expect(await keysOf(connect("tenant").query("by-n", { pageSize: 1, reverse }))).toBe("a/1 c/1");
  expect(await keysOf(tenant.query("by-n", { asOfTime: early.time, reverse: true }))).toBe(
    "a/2 a/1",
  );
  expect((await collect(tenant.query("by-n", { eq: 4 })))[0].json()).toMatchObject({ n: 4 });
  await expect(keysOf(tenant.query("by-n", { eq: "x" }))).rejects.toMatchObject({ status: 400 });
  const { json } = await tenant.evidence({ index: "by-n", eq: 2, history: true, totals: ["n"] });
  expect(await checkEvidence(json, ledger.key)).toMatchObject({
    claim: { limitedTo: ["a/", "c/"] },
    records: [{ key: "a/2" }],
    totals: ["n"],
  });
  expect((await tenant.evidence({ prefix: "a/", history: true })).records).toHaveLength(4);
});

test("a proxy cannot narrow the scope, hide an entry or force a weaker proof", async () => {
  const narrowed = connect("tenant", (url, init) => {
    const headers = new Headers(init.headers);
    if (!url.endsWith("/access")) headers.set("authorization", `Bearer ${keyOf("part")}`);
    return fetch(url, { ...init, headers });
  });
  for (const list of [narrowed.range(), narrowed.entries(), narrowed.query("by-n")])
    await expect(collect(list)).rejects.toThrow("not cover the");
  await expect(narrowed.evidence({ index: "by-n" })).rejects.toThrow("not cover the");

  const rewriting = (from: RegExp, to: string) =>
    connect("tenant", (url, init) => fetch(url.replace(from, to), init));
  await expect(collect(rewriting(/entries\?/, "$&op=put&").entries())).rejects.toThrow("omits");
  await expect(collect(rewriting(/from=0/, `from=${early.seq}`).entries())).rejects.toThrow(
    "other entries",
  );
  await expect(collect(rewriting(/eq=4/, "eq=9").query("by-n", { eq: 4 }))).rejects.toThrow(
    "another query",
  );
  for (const year of [2001, 2201]) {
    const shifted = rewriting(/time=\d+/, `time=${year}`);
    await expect(shifted.get("a/1", { asOfTime: early.time })).rejects.toThrow("precede the time");
  }
  await expect(rewriting(/extract$/, "none").get("a/1")).rejects.toThrow(UnprovableError);
});

test("an old extract is rejected", async () => {
  let old: string | undefined;
  const client = connect(
    "tenant",
    tampering(/extract$/, (body) => (old ??= body)),
    600_000,
  );
  await client.get("a/1");
  vi.setSystemTime(Date.now() + 700_000);
  await expect(client.get("a/1")).rejects.toThrow(StaleError);
  await client.put("a/new", "");
  await expect(client.get("a/1")).rejects.toThrow("fewer entries");
});

test("transactions and conditions are proven", async () => {
  let attempts = 0;
  await tenant.transact(async (tx) => {
    const { length } = await collect(tx.range({ prefix: "a/t/" }));
    if (attempts++ === 0) await admin.put("a/t/1", "");
    if (!(await tx.get("a/count"))) tx.putJson("a/count", length);
  });
  expect([attempts, (await tenant.get("a/count"))?.json()]).toEqual([2, 1]);
  const ops = ["a/x", "c/x"].map((key) => ({ op: "put" as const, key, value: "", ifAbsent: true }));
  await tenant.batch(ops, { prove: true });
  await expect(tenant.batch(ops)).rejects.toThrow(ConditionFailedError);
  const unconditional = connect("tenant", (url, init) => {
    const headers = new Headers(init.headers);
    headers.delete("if-none-match");
    return fetch(url, { ...init, headers });
  });
  await expect(unconditional.put("a/x", "", { ifAbsent: true, prove: true })).rejects.toThrow(
    "did not hold",
  );
});

test("a watch skips many foreign entries with an extract", async () => {
  const first = await tenant.put("a/w/1", "", { subject: "someone" });
  await admin.batch(
    Array.from({ length: 6200 }, (_, i) => ({ op: "put", key: `b/${i}`, value: "" })),
  );
  await tenant.put("a/w/2", "");
  const { subjectId } = await admin.erase("someone");
  await tenant.put("a/w/3", "");
  const options = { prefix: "a/w/", from: first.seq, limit: 3 };
  expect(await keysOf(tenant.watch(options))).toBe("a/w/1 a/w/2 a/w/3");
  for (const route of ["changes", "none"]) {
    const spy = vi.fn<Fetch>((url, init) =>
      fetch(url.replace("proof/changes", `proof/${route}`), init),
    );
    const onErasure = vi.fn();
    expect(await keysOf(connect("admin", spy).watch({ ...options, onErasure }))).toBe(
      "a/w/1 a/w/2 a/w/3",
    );
    expect(onErasure.mock.calls).toMatchObject([[{ subjectId }]]);
    const bundles = spy.mock.calls.filter(([url]) => url.includes("/tile/entries"));
    expect(bundles.length <= 8).toBe(route === "changes");
  }
});
