import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import {
  type AddressInfo,
  type Socket,
  connect as connectTo,
  createServer as createRelay,
} from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import {
  Client,
  type Fetch,
  ForkError,
  InconclusiveError,
  LostTailError,
  OutcomeUnknownError,
  RollbackError,
  StaleError,
  TrustStoreError,
  UnavailableError,
  VerificationError,
  checkProof,
} from "scribe-ledger";
import { tlsFetch, trustFile } from "scribe-ledger/node";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Ledger, collect, jsonOnly, tampering } from "./harness.js";

let ledger: Ledger;
beforeEach(() => void (ledger = new Ledger()));
afterEach(() => ledger.remove());

const path = (name: string) => join(ledger.dir, name);
const connect = () =>
  new Client(ledger.url, { verify: ledger.key, trust: trustFile(path("trust")) });

test("running clients notice a rollback behind the checkpoint of their shared file", async () => {
  await ledger.start();
  const [writer, idle, busy] = [connect(), connect(), connect()];
  await writer.put("stock", "1", { prove: true });
  await idle.get("stock");
  await writer.put("stock", "2", { prove: true });
  await busy.get("stock");
  await ledger.kill();
  cpSync(path("data"), path("old"), { recursive: true });
  await ledger.start();
  await writer.put("stock", "3", { prove: true });
  await ledger.kill();
  rmSync(path("data"), { recursive: true });
  renameSync(path("old"), path("data"));
  await ledger.start();
  for (const client of [busy, idle, writer]) {
    await expect(client.get("stock")).rejects.toThrow(RollbackError);
    await expect(client.getMany(["stock"])).rejects.toThrow(RollbackError);
    await expect(collect(client.range())).rejects.toThrow(RollbackError);
  }
});

test("the trust file is shared with scribe, and exposes a rollback and a fork", async () => {
  await ledger.start();
  await connect().put("a", "1", { prove: true });
  const running = new Client(ledger.url, { verify: ledger.key });
  await running.get("a");
  await running.checkpoint();
  await ledger.kill();
  cpSync(path("data"), path("old"), { recursive: true });
  await ledger.start();
  writeFileSync(path("key"), ledger.key);
  await Promise.all(["b", "c", "d"].map((key) => connect().put(key, "1", { prove: true })));
  await ledger.scribe(
    "verify",
    "d",
    "--verifier-key",
    "key",
    "--state",
    "trust",
    "--save",
    "proof",
  );
  expect(
    (await checkProof(readFileSync(path("proof")), ledger.key, { key: "d", value: "1" })).entry.op,
  ).toBe("put");
  for (const expected of [{ key: "c" }, { seq: 0 }, { value: "2" }]) {
    await expect(checkProof(readFileSync(path("proof")), ledger.key, expected)).rejects.toThrow(
      VerificationError,
    );
  }
  expect((await connect().get("d"))?.proven).toBe("current");
  await running.get("d");

  await ledger.kill();
  rmSync(path("data"), { recursive: true });
  renameSync(path("old"), path("data"));
  await ledger.start();
  const saved = readFileSync(path("trust"), "utf8");
  await expect(connect().get("a")).rejects.toThrow(RollbackError);
  // This client has accepted the old checkpoint before.
  await expect(running.checkpoint()).rejects.toThrow(RollbackError);
  await expect(running.get("a")).rejects.toThrow(RollbackError);
  await new Client(ledger.url).batch(
    Array.from({ length: 20 }, () => ({ op: "put", key: "x", value: "" })),
  );
  await expect(connect().get("a")).rejects.toThrow(ForkError);
  expect(readFileSync(path("trust"), "utf8")).toBe(saved);

  writeFileSync(path("trust"), "");
  await expect(connect().get("a")).rejects.toThrow(TrustStoreError);
});

/** Returns clients that have each seen another one change their trust file. The first uses `send`. */
async function startWorkers(send: Fetch = fetch): Promise<Client[]> {
  const first = new Client(ledger.url, {
    verify: ledger.key,
    trust: trustFile(path("trust")),
    fetch: send,
  });
  const workers = [first, connect(), connect()];
  for (const worker of [...workers, ...workers, ...workers]) await pay(worker);
  return workers;
}

const pay = (client: Client) => client.add("a", 1, { prove: true });

test.each<[string, (nodes: Buffer) => Uint8Array]>([
  ["intact", (nodes) => nodes],
  ["empty", () => new Uint8Array()],
  ["torn", (nodes) => Buffer.concat([nodes, Buffer.alloc(1)])],
  ["full", (nodes) => Buffer.concat([Buffer.alloc(48 << 15), nodes])],
  ["forged", (nodes) => nodes.map((byte, i) => (i % 48 < 16 ? byte : 0))],
])("workers link their pins if the shared hashes are %s", async (kind, edit) => {
  await ledger.start();
  const hashes = path("trust.hashes");
  let links = 0;
  const overtakers: Client[] = [];
  const workers = await startWorkers(async (url, init) => {
    if (url.includes("/v1/proof/consistency")) links++;
    const [before, after] = overtakers.splice(0);
    if (before) await pay(before);
    const response = await fetch(url, init);
    if (after) await pay(after);
    if (before) writeFileSync(hashes, edit(readFileSync(hashes)));
    return response;
  });
  links = 0;
  for (let i = 0; i < 6; i++) {
    overtakers.push(...workers.slice(1, 2 + (i % 2)));
    await pay(workers[0]);
  }
  expect(links === 0).toBe(kind === "intact");
  expect(readFileSync(hashes).length % 48).toBe(0);
  expect(readFileSync(hashes).length).toBeLessThan(1 << 20);
});

test("shared hashes hide neither a rollback nor a fork", async () => {
  await ledger.start();
  const [reader, writer, ahead] = await startWorkers();
  await ledger.kill();
  cpSync(path("data"), path("old"), { recursive: true });
  await ledger.start();
  for (let i = 0; i < 9; i++) await pay(ahead);
  await ledger.kill();
  rmSync(path("data"), { recursive: true });
  renameSync(path("old"), path("data"));
  await ledger.start();
  await expect(reader.get("a")).rejects.toThrow(RollbackError);
  await expect(pay(writer)).rejects.toMatchObject({ cause: expect.any(RollbackError) });
  for (let i = 0; i < 20; i++) await new Client(ledger.url).put("x", "");
  await expect(reader.get("a")).rejects.toThrow(ForkError);
});

test("the trust file of a replaced ledger names the remedy", async () => {
  await ledger.start();
  await connect().put("a", "1", { prove: true });
  await ledger.kill();
  rmSync(path("data"), { recursive: true });
  await ledger.start();
  await expect(connect().checkpoint()).rejects.toThrow(/replaced.*a new trust state/);
});

test("the loss of a restore is named, and can be accepted", async () => {
  await ledger.start();
  await connect().put("a", "1", { prove: true });
  await ledger.scribe("backup", "backup");
  await Promise.all(Array.from({ length: 9 }, () => connect().put("b", "lost")));
  const [{ size }, old] = [await connect().checkpoint(), connect()];
  // Its view has the entries that will be lost.
  const viewer = new Client(ledger.url, { trust: trustFile(path("trust")) });
  await viewer.get("b");
  await ledger.kill();
  rmSync(path("data"), { recursive: true });
  await ledger.scribe("restore", "backup", "data");
  await ledger.start();
  await expect(old.acceptLoss()).rejects.toThrow(InconclusiveError);

  const clients = [connect(), connect()];
  for (const client of clients) await expect(client.get("a")).rejects.toThrow(LostTailError);
  const write = clients[0].put("c", "1", { idempotencyKey: "new" });
  await expect(write).rejects.toThrow(/was restored and has lost/);
  expect((await clients[0].acceptLoss())?.lastSeq).toBe(size - 1n);
  await clients[1].acceptLoss();
  for (const client of clients) expect((await client.get("a"))?.proven).toBe("current");
  expect(await connect().acceptLoss()).toBeNull();
  await Promise.all(Array.from({ length: 9 }, () => connect().put("d", "new")));
  await viewer.acceptLoss();
  expect(await viewer.getMany(["b", "d"])).toMatchObject([null, { proven: "current" }]);
});

test("a client that has missed two restores reports a loss", async () => {
  const restore = async (backup: string) => {
    await ledger.kill();
    rmSync(path("data"), { recursive: true });
    await ledger.scribe("restore", backup, "data");
    await ledger.start();
  };
  await ledger.start();
  await connect().put("a", "1", { prove: true });
  await ledger.scribe("backup", "first");
  await connect().put("b", "lost", { prove: true });
  const { size } = await connect().checkpoint();
  await restore("first");
  await ledger.scribe("backup", "second");
  await restore("second");

  await expect(connect().get("a")).rejects.toThrow(LostTailError);
  expect(await connect().acceptLoss()).toEqual({ firstSeq: 0n, lastSeq: size - 1n });
});

test.runIf(process.platform === "linux")("an update waits for flock", async () => {
  const holder = spawn("flock", [path("trust.lock"), "-c", "echo locked; cat"]);
  await once(holder.stdout, "data");
  const store = trustFile(path("trust"));
  await expect(store.update(() => "early", AbortSignal.timeout(200))).rejects.toThrow("aborted");
  expect(existsSync(path("trust"))).toBe(false);
  holder.stdin.end();
  const increment = () => store.update((state) => String(Number(Buffer.from(state ?? "0")) + 1));
  await Promise.all(Array.from({ length: 10 }, increment));
  expect(readFileSync(path("trust"), "utf8")).toBe("10");
});

test("false values, omissions, receipts and old states are rejected", async () => {
  await ledger.start();
  const honest = new Client(ledger.url, { verify: ledger.key });
  await honest.put("a", "x".repeat(200_000));
  await honest.put("b", "x");
  const lying = (pattern: RegExp, edit: (body: string) => string) =>
    new Client(ledger.url, { verify: ledger.key, fetch: jsonOnly(tampering(pattern, edit)) });

  const altering = lying(/\/v1\/kv\//, (body) => "y" + body.slice(1));
  await expect(altering.get("a")).rejects.toThrow(VerificationError);
  let received = 0;
  const sink = new WritableStream<Uint8Array>({
    write: (chunk) => void (received += chunk.length),
  });
  await expect((await altering.getStream("a"))?.value.pipeTo(sink)).rejects.toThrow(
    VerificationError,
  );
  expect(received).toBeLessThan(200_000);

  const omitting = lying(/\/v1\/(range|entries|history)/, (body) =>
    body.replace(/,?\{[^{]*"key":"b"[^}]*\}/, "").replace("[,", "["),
  );
  for (const list of [
    omitting.range(),
    omitting.range({ reverse: true }),
    omitting.entries({ prefix: "b" }),
    omitting.history("b"),
  ]) {
    await expect(collect(list)).rejects.toThrow(VerificationError);
  }

  const renumbering = lying(/\/v1\/kv\//, (body) => body.replace('"seq":', '"seq":1'));
  await expect(renumbering.put("c", "x")).rejects.toMatchObject({
    name: "OutcomeUnknownError",
    cause: { name: "VerificationError" },
  });
  await expect(
    new Client(ledger.url, { verify: ledger.key, maxAgeMs: 0.001 }).get("a"),
  ).rejects.toThrow(StaleError);
});

test("a client certificate with prefixes gets signed answers over a private CA", async () => {
  for (const args of [["ca"], ["node", "node1", "127.0.0.1"], ["client", "orders"]])
    await ledger.scribe("certs", ...args);
  const pem = (name: string) => readFileSync(path(`certs/${name}.pem`));
  const fetch = (ledger.fetch = tlsFetch({
    ca: pem("ca"),
    cert: pem("orders"),
    key: pem("orders-key"),
  }));
  ledger.flags = [
    "--tls-cert-file",
    path("certs/node1.pem"),
    "--tls-key-file",
    path("certs/node1-key.pem"),
    "--tls-client-ca-file",
    path("certs/ca.pem"),
  ];
  await ledger.start();
  const tls = [
    "--ca-file",
    "certs/ca.pem",
    "--cert-file",
    "certs/orders.pem",
    "--cert-key-file",
    "certs/orders-key.pem",
  ];
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin.key", ...tls);
  await ledger.scribe(
    "key",
    "add",
    "orders",
    "--role",
    "writer",
    "--prefix",
    "orders/",
    "--certificate",
    "--access-key-file",
    "admin.key",
    ...tls,
  );

  const client = new Client(ledger.url, { verify: ledger.key, fetch, maxAgeMs: 600_000 });
  await client.putStream("orders/1", new Blob(["book"]), { prove: true });
  expect(await client.get("orders/1")).toMatchObject({ principal: "orders", proven: "current" });
  expect(await collect(client.range())).toMatchObject([{ proven: "current" }]);
  expect(await client.get("orders/2")).toBeNull();
  await expect(new Client(ledger.url).put("orders/1", "")).rejects.toThrow(UnavailableError);
});

test("a write has an unknown outcome if the TLS stream breaks after it", async () => {
  for (const args of [["ca"], ["node", "node1", "127.0.0.1"]])
    await ledger.scribe("certs", ...args);
  const pem = (name: string) => readFileSync(path(`certs/${name}.pem`));
  let plain: Socket | undefined;
  const server = createServer({ cert: pem("node1"), key: pem("node1-key") }, () => {
    plain?.write("HTTP/1.1 504 Gateway Timeout\r\n\r\n");
  });
  const relay = createRelay((socket) => {
    const upstream = connectTo((server.address() as AddressInfo).port, "127.0.0.1");
    plain = socket;
    pipeline(socket, upstream, socket, () => undefined);
  });
  await Promise.all([server, relay].map((s) => once(s.listen(0, "127.0.0.1"), "listening")));
  try {
    const url = `https://127.0.0.1:${(relay.address() as AddressInfo).port}`;
    const client = new Client(url, { fetch: tlsFetch({ ca: pem("ca") }) });
    await expect(client.put("a", "1")).rejects.toThrow(OutcomeUnknownError);
  } finally {
    relay.close();
    server.close();
  }
});

test("a response from before a rotation is stale", async () => {
  await ledger.start();
  let delayed: string | undefined = undefined;
  const fetch = jsonOnly(tampering(/\/proof\/latest\//, (body) => delayed ?? body));
  const client = new Client(ledger.url, { verify: ledger.key, fetch });
  await client.put("a", "1", { prove: true });
  const before = await ledger.read("/v1/proof/latest/a?value=1");
  await ledger.scribe("signing", "rotate", "--overlap", "0s");
  await client.put("b", "2", { prove: true });
  delayed = Buffer.from(before).toString("latin1");
  await expect(client.get("a")).rejects.toThrow(StaleError);
  delayed = undefined;
  expect((await client.get("a"))?.proven).toBe("current");
});

test("a bounded stale read needs a recent, signed time", async () => {
  ledger.flags = ["--region", "eu"];
  await ledger.start();
  await connect().put("a", "1", { prove: true });
  const get = (edit: (note: string) => string) => {
    const send: Fetch = async (url, init) => {
      const response = await fetch(url, init);
      const [headers, name] = [new Headers(response.headers), "x-scribe-signed-time"];
      headers.set(name, btoa(edit(atob(headers.get(name) ?? ""))));
      return new Response(response.body, { status: response.status, headers });
    };
    const options = { verify: ledger.key, fetch: send, requireSignedTime: true };
    return new Client(ledger.url, options).get("a", { maxStalenessMs: 600_000 });
  };
  await expect.poll(async () => (await get(String))?.text(), { timeout: 60_000 }).toBe("1");
  await expect(get(() => "")).rejects.toThrow(InconclusiveError);
  await expect(get((note) => note.replace("time 1", "time 2"))).rejects.toThrow(VerificationError);
  const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() + 3_600_000);
  await expect(get(String).finally(() => clock.mockRestore())).rejects.toThrow(StaleError);
});
