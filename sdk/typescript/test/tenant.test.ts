// Verified calls with an access key that is limited to prefixes.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import {
  Client,
  ConditionFailedError,
  type ClientOptions,
  type Entry,
  type Fetch,
  ForbiddenError,
  type Receipt,
  RollbackError,
  StaleError,
  UnprovableError,
  checkEvidence,
} from "scribe-ledger";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { Ledger, collect, tampering } from "./harness.js";

const ledger = new Ledger().withErasure();
const keyOf = (name: string) => readFileSync(join(ledger.dir, name), "utf8").trim();
const connect = (name: string, fetch?: Fetch, options?: ClientOptions) =>
  new Client(ledger.url, { verify: ledger.key, accessKey: keyOf(name), fetch, ...options });
const keysOf = async (list: AsyncIterable<Entry>) =>
  (await collect(list)).map(({ key }) => key).join(" ");
const rotate = () =>
  ledger.scribe(..."signing rotate --overlap 0s --access-key-file admin".split(" "));

const ANSWER = "/v1/proof/answer";

/** Returns a new client, and a function that lists the requests since it was last called. */
function counting(name: string, next: Fetch = fetch, options?: ClientOptions) {
  const paths: string[] = [];
  const send: Fetch = (url, init) => (paths.push(new URL(url).pathname), next(url, init));
  return [connect(name, send, options), () => paths.splice(0)] as const;
}

let [admin, tenant]: Client[] = [];
let early: Receipt;
/** Everything that `tenant` has received. */
let received = "";

beforeAll(async () => {
  await ledger.start();
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
  for (const args of ["tenant --to tenant --prefix a/ --prefix c/", "part --to part --prefix a/"])
    await ledger.scribe(...`key add ${args} --role writer --access-key-file admin`.split(" "));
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
    { proven: "current", signed: true },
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

test("a read takes one request, and appends nothing", async () => {
  const [client, requests] = counting("tenant");
  const { size } = await admin.checkpoint();
  await client.get("a/1");
  expect(requests()).toEqual(["/v1/proof/access", ANSWER]);
  for (const read of [
    () => client.get("a/1", { asOfTime: early.time }),
    () => client.get("a/1", { stale: true }),
    () => client.getMany(["a/1", "a/2"]),
    () => client.transact((tx) => tx.get("a/1")),
    () => collect(client.range({ prefix: "a/", asOf: early.seq })),
    () => collect(client.history("a/2")),
    () => collect(client.entries({ prefix: "a/" })),
    () => collect(client.query("by-n", { eq: 3 })),
  ]) {
    await read();
    expect(requests()).toEqual([ANSWER]);
  }
  const [first] = await collect(client.watch({ from: 0, limit: 5 }));
  expect([first.signed, requests()]).toEqual([true, ["/v1/watch", ANSWER]]);
  const rest = client.entries({ after: first.position, pageSize: 1 });
  expect(await keysOf(rest)).toBe("a/2 a/1 c/1 a/2");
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
    if (!url.includes("/access?")) headers.set("authorization", `Bearer ${keyOf("part")}`);
    return fetch(url, { ...init, headers });
  });
  for (const list of [narrowed.range(), narrowed.entries(), narrowed.query("by-n")])
    await expect(collect(list)).rejects.toThrow("not cover the");
  await expect(narrowed.evidence({ index: "by-n" })).rejects.toThrow("not cover the");

  const rewriting = (from: RegExp, to: string) =>
    connect("tenant", (url, init) => fetch(url.replace(from, to), init));
  const filtered = rewriting(/watch\?/, "$&op=delete&");
  await expect(collect(filtered.watch({ from: 0, limit: 1 }))).rejects.toThrow("omits");
  await expect(rewriting(/answer$/, "none").get("a/1")).rejects.toThrow("no route for the");
});

test("only a proven limit or the caller's consent selects signed answers", async () => {
  const as =
    (name: string): Fetch =>
    (url, init) => {
      const headers = new Headers(init.headers);
      headers.set("authorization", `Bearer ${keyOf(name)}`);
      return fetch(url, { ...init, headers });
    };
  expect(await admin.get("a/1")).toMatchObject({ proven: "current", signed: false });
  await expect(connect("admin", as("part")).get("a/1")).rejects.toThrow(UnprovableError);
  const gateway = (signedAnswers: boolean) =>
    new Client(ledger.url, { verify: ledger.key, fetch: as("part"), signedAnswers });
  await expect(gateway(false).get("a/1")).rejects.toThrow("set signedAnswers");
  expect(await keysOf(gateway(true).range({ prefix: "a/" }))).toBe("a/1");
  for (const client of [gateway(true), connect("admin", as("part"), { signedAnswers: true })])
    await expect(keysOf(client.range({ prefix: "" }))).rejects.toThrow(UnprovableError);

  let name = "part";
  const changing = connect(name, fetch, { accessKey: () => keyOf(name) });
  for (name of ["part", "admin", "tenant"])
    expect((await changing.get("a/1"))?.signed).toBe(name !== "admin");
});

test("an answer that is replayed, old or behind a receipt is rejected", async () => {
  let old: string | undefined;
  const replayed = connect(
    "tenant",
    tampering(/answer$/, (body) => (old ??= body)),
  );
  await replayed.get("a/1");
  await expect(replayed.get("a/1")).rejects.toThrow("a signature is invalid");
  const ahead = connect(
    "tenant",
    tampering(/batch/, (body) => body.replace(/"first_seq":/, "$&9")),
    { proveWrites: false },
  );
  await ahead.batch([{ op: "put", key: "a/new", value: "" }]);
  await expect(ahead.get("a/1")).rejects.toThrow(RollbackError);
  vi.setSystemTime(Date.now() + 700_000);
  await expect(connect("tenant", fetch, { maxAgeMs: 600_000 }).get("a/1")).rejects.toThrow(
    StaleError,
  );
});

test("a read outlasts members that cannot sign", async () => {
  let refusals = 32;
  const headers = { "content-type": "application/problem+json" };
  const balancer: Fetch = async (url, init) =>
    url.endsWith(ANSWER) && refusals-- > 0
      ? new Response('{"code":"cannot_sign"}', { status: 409, headers })
      : fetch(url, init);
  const get = (name: string) => connect(name, balancer, { attempts: 1 }).get("a/1");
  expect((await get("tenant"))?.signed).toBe(true);
  refusals = 32;
  const down = vi.fn<Fetch>().mockRejectedValue(new Error("down"));
  const partial = new Client([ledger.url, ledger.url + "/down"], {
    verify: ledger.key,
    accessKey: keyOf("tenant"),
    attempts: 1,
    fetch: (url, init) => (url.endsWith("/down" + ANSWER) ? down : balancer)(url, init),
  });
  expect((await partial.get("a/1"))?.signed).toBe(true);
  expect(down).toHaveBeenCalledOnce();
  refusals = 33;
  const watcher = connect("tenant", balancer, { attempts: 1 });
  expect(await keysOf(watcher.watch({ from: 0, limit: 1 }))).toBe("a/1");
  refusals = Infinity;
  await expect(get("tenant")).rejects.toThrow(UnprovableError);
  const add =
    "key add near --to near --prefix a/ --neighbor-proofs --role reader --access-key-file admin";
  await ledger.scribe(...add.split(" "));
  expect(await get("near")).toMatchObject({ proven: "current", signed: false });
});

test.each(["tenant", "admin"])("a write of the %s comes with its proofs", async (name) => {
  const [[client, requests], prove, dir] = [counting(name), true, `a/${name}/`];
  await client.put(dir + "person", "1", { subject: "payer", ifAbsent: true, prove });
  await collect(client.query("by-n", { eq: 3, allowIncomplete: true }));
  // The check of the endpoint pins a checkpoint, which the first receipt must be linked to.
  const forCheck = ["/checkpoint", "/v1/proof/consistency"];
  const isOfWrite = (path: string) => !forCheck.includes(path);
  expect(requests().filter(isOfWrite)).toHaveLength(3);
  const payment = (id: number) =>
    [
      { op: "add", key: dir + "from", amount: -5 },
      { op: "add", key: dir + "to", amount: 5 },
      { op: "put", key: `${dir}${id}`, value: "paid", ifAbsent: true, subject: "payer" },
      { op: "put", key: dir + "person", value: "inherited" },
    ] as const;
  for (const [write, hasDependents] of [
    [() => client.put(dir + "plain", "", { prove }), false],
    [() => client.put(dir + "person", "inherited"), false],
    [() => client.add(dir + "from", 100, { prove }), true],
    [() => client.batch(payment(1), { prove }), true],
  ] as const) {
    expect(!!(await write()).signed).toBe(hasDependents && name === "tenant");
    expect(requests()).toHaveLength(1);
  }
  const writer = client.writer({ flushIntervalMs: Infinity });
  for (let i = 0; i < 1000; i++)
    await writer.put(`${dir}e/${i % 700}`, `${i}`, { subject: "payer" });
  await writer.close();
  expect(requests()).toEqual(["/v1/stream", ANSWER]);

  const [bare, asked] = counting(name, (url, init) => fetch(url.replace(/batch.*/, "batch"), init));
  expect((await bare.batch(payment(2), { prove })).balances).toEqual([90n, 10n]);
  expect(asked().filter(isOfWrite).slice(2)).toEqual([
    ANSWER,
    name === "admin" ? "/v1/proof/state" : ANSWER,
  ]);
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

test("a watch skips many foreign entries with a signed answer", async () => {
  const first = await tenant.put("a/w/1", "", { subject: "someone" });
  await admin.batch(
    Array.from({ length: 6200 }, (_, i) => ({ op: "put", key: `b/${i}`, value: "" })),
  );
  await tenant.put("a/w/2", "");
  const { subjectId } = await admin.erase("someone");
  await tenant.put("a/w/3", "");
  const options = { prefix: "a/w/", from: first.seq, limit: 3 };
  expect(await keysOf(tenant.watch(options))).toBe("a/w/1 a/w/2 a/w/3");
  for (const signedAnswers of [true, false]) {
    const [[client, requests], onErasure] = [counting("admin", fetch, { signedAnswers }), vi.fn()];
    expect(await keysOf(client.watch({ ...options, onErasure }))).toBe("a/w/1 a/w/2 a/w/3");
    expect(onErasure.mock.calls).toMatchObject([[{ subjectId }]]);
    const paths = requests().join();
    expect([paths.includes(ANSWER), paths.includes("/tile/")]).toEqual([
      signedAnswers,
      !signedAnswers,
    ]);
    expect(paths).not.toMatch(/changes|extract/);
  }
});

test("a receipt outlasts a rotation of the signing key", async () => {
  let rotates = true;
  const client: Client = connect("tenant", async (url, init) => {
    const response = await fetch(url, init);
    if (init.method !== "PUT" || !rotates) return response;
    rotates = false;
    await rotate();
    await client.put("a/r/2", "", { ifAbsent: true, prove: true });
    return response;
  });
  const { seq } = await client.put("a/r/1", "", { ifAbsent: true, prove: true });
  expect(await client.get("a/r/1")).toMatchObject({ seq, signed: true });
});

test("a write is proven if its own receipt reveals that its signer is retired", async () => {
  await rotate(); // A receipt now has a key chain, which makes the client ask for key changes.
  const verify = await ledger.scribe("checkpoint", "--verifier-key", "--access-key-file", "admin");
  const delay: Fetch = (url, init) =>
    fetch(url, init).finally(() => (init.method === "PUT" ? rotate() : undefined));
  const receipt = await connect("tenant", delay, { verify }).put("a/r/3", "", { prove: true });
  expect(receipt.proof).toBeDefined();
});

test.each<[string, string, (client: Client) => Promise<unknown>]>([
  ["admin", ANSWER, (client) => collect(client.watch({ from: 0, limit: 1 }))],
  ["tenant", "/v1/proof/access", (client) => client.get("a/1")],
  ["tenant", "/verify/", (client) => client.prove("a/2", early.seq)],
  ["tenant", "/v1/proof/evidence", (client) => client.evidence({ prefix: "c/" })],
  ["admin", "/v1/proof/state", (client) => client.get("a/1")],
  ["admin", "/checkpoint?", (client) => client.checkpoint()],
])("the %s asks %s again after a rotation", async (name, route, read) => {
  const routes = [route, "/key/changes"];
  const delay: Fetch = async (url, init) => {
    const response = await fetch(url, init);
    if (url.includes(routes[0]) && routes.shift()) await rotate();
    return response;
  };
  const client = connect(name, delay, { signedAnswers: route === ANSWER });
  await rotate();
  expect(await read(client)).toBeTruthy();
  expect(routes).toEqual([]);
});

test("a stale read with a maximum age asks again on an idle ledger", async () => {
  const { time } = await tenant.put("a/idle", "");
  await setTimeout(50);
  vi.setSystemTime(Date.parse(time ?? "") + 600_025);
  const [client, requests] = counting("tenant", fetch, { maxAgeMs: 600_000 });
  await client.get("a/idle", { stale: true });
  expect(requests().filter((path) => path === ANSWER)).toHaveLength(2);
});

test("verified lists agree with plain ones", async () => {
  await tenant.putJson("a/s", { n: 1 }, { subject: "listed" });
  const list = (c: Client) => collect(c.history("a/s", { filter: "n > 0", keysOnly: true }));
  for (const client of [new Client(ledger.url, { accessKey: keyOf("tenant") }), tenant]) {
    expect.soft(await list(client)).toMatchObject([{ subject: undefined }]);
    await expect(collect(client.history("b/1"))).rejects.toThrow(ForbiddenError);
  }
});

test("an erasure reports the values that it leaves", async () => {
  const { seq } = await admin.put("late/1", "", { subject: "cy" }); // before the tenant exists
  const args = "key add late --tenant late --manage-subjects --to late --access-key-file admin";
  await ledger.scribe(...args.split(" "));
  await admin.put("late/2", "", { subject: "cy" });
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  const receipt = await connect("late").erase("cy");
  expect(receipt.left).toMatchObject({ subjects: [{ count: 1, seq, key: "late/1" }] });
  expect(JSON.stringify(receipt)).toContain(`"seq":"${seq}"`);
  const onHint = vi.fn();
  await connect("late", fetch, { onHint }).erase("cy");
  expect((await admin.erase("cy")).left).toBeUndefined();
  for (const { mock } of [warn, onHint])
    expect(mock.calls).toEqual([[expect.stringContaining("leaves readable values")]]);
  warn.mockRestore();
});

test("an erasure reaches several tenants only with allPrefixes", async () => {
  for (const name of ["left", "right"]) {
    await ledger.scribe(...`tenant create ${name} --access-key-file admin`.split(" "));
    await admin.put(`${name}/1`, "", { subject: "di" });
  }
  await expect(admin.erase("di")).rejects.toThrow("all_prefixes");
  expect((await admin.erase("di", { allPrefixes: true })).left).toBeUndefined();
  for (const key of ["left/1", "right/1"]) await expect(admin.get(key)).rejects.toThrow("erased");
});
