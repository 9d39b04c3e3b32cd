import { createHash, randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import {
  Client,
  ConditionFailedError,
  InvalidArgumentError,
  type WriterResult,
  checkRange,
} from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Ledger, collect } from "./harness.js";

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());

const keysOf = async (list: AsyncIterable<{ key: string }>) =>
  (await collect(list)).map(({ key }) => key);

describe.each(["verified", "plain"])("%s", (mode) => {
  const connect = () => new Client(ledger.url, mode === "verified" ? { verify: ledger.key } : {});
  const at = (name: string) => `${mode}/${name}`;

  test("an empty range, history and key are empty", async () => {
    const client = connect();
    expect(await client.get("none")).toBeNull();
    expect(await client.getMany(["none"])).toEqual([null]);
    expect(await collect(client.range({ prefix: "none" }))).toEqual([]);
    expect(await collect(client.range({ start: "b", end: "a", reverse: true }))).toEqual([]);
    expect(await collect(client.history("none"))).toEqual([]);
    expect(await collect(client.entries({ prefix: "none" }))).toEqual([]);
  });

  test.each([
    ".",
    "..",
    "a/../b",
    "./",
    "%2e",
    "a b+c?#&",
    "\ufeffé😀",
    "\0",
    "k".repeat(4096),
    new Uint8Array([255, 0]),
  ])("unusual key %# round-trips", async (key) => {
    const client = connect();
    const first = await client.put(key, "\ufeffone", {
      ifAbsent: true,
      prove: true,
      contentType: "text/é",
    });
    await expect(client.put(key, "", { ifAbsent: true })).rejects.toThrow(ConditionFailedError);
    await client.put(key, "", { ifSeq: first.seq });
    expect((await client.get(key))?.text()).toBe("");
    await client.delete(key);
    expect(await client.get(key)).toBeNull();
    for (const options of [{ seq: first.seq }, { asOf: first.seq }, { asOfTime: first.time }]) {
      const version = await client.get(key, options);
      expect([version?.text(), version?.time, version?.contentType]).toEqual([
        "\ufeffone",
        first.time,
        "text/é",
      ]);
      expect(Buffer.from(version?.keyBytes ?? [])).toEqual(Buffer.from(key));
    }
    const history = await collect(client.history(key, { pageSize: 2, limit: 3 }));
    expect(history.map((entry) => entry.value?.length)).toEqual([undefined, 0, 6]);
  });

  test("lists page, reverse, travel in time and continue from a position", async () => {
    const client = connect();
    const prefix = at("list/");
    const keys = Array.from({ length: 600 }, (_, i) => prefix + String(i).padStart(3, "0"));
    const { firstSeq, time } = await client.batch(
      keys.map((key) => ({ op: "put", key, value: key })),
      { prove: mode === "verified" },
    );
    await client.delete(keys[0]);
    const pageSize = 250;
    expect(await keysOf(client.range({ prefix, pageSize }))).toEqual(keys.slice(1));
    expect(await keysOf(client.range({ prefix, pageSize, reverse: true, asOfTime: time }))).toEqual(
      keys.toReversed(),
    );
    expect(await keysOf(client.range({ prefix, asOf: firstSeq + 1n, keysOnly: true }))).toEqual(
      keys.slice(0, 2),
    );
    const [first] = await collect(client.entries({ prefix, limit: 1 }));
    expect(
      await keysOf(client.entries({ prefix, pageSize, after: first.position, op: "put" })),
    ).toEqual(keys.slice(1));
    expect(await keysOf(client.watch({ prefix, fromTime: time, op: "delete", limit: 1 }))).toEqual([
      keys[0],
    ]);
    const lost = client.watch({ after: `${firstSeq}-0000000000000000` });
    await expect(lost.next()).rejects.toMatchObject({ code: "history_changed" });
  });

  test("repeated reads as of a future time see later writes", async () => {
    const [client, prefix, asOfTime] = [connect(), at("future/"), "2200-01-01T00:00:00Z"];
    for (const count of [1, 2]) {
      await client.put(prefix + count, "");
      expect(await keysOf(client.range({ prefix, asOfTime }))).toHaveLength(count);
    }
  });

  test("concurrent transactions see no phantoms", async () => {
    const client = connect();
    const prefix = at("seats/");
    const book = (name: string) =>
      client.transact(async (tx) => {
        if ((await collect(tx.range({ prefix }))).length < 2) tx.put(prefix + name, "");
      });
    await Promise.all(["a", "b", "c", "d", "e"].map(book));
    expect(await keysOf(client.range({ prefix }))).toHaveLength(2);
  });

  test("a transaction sees its own writes, and is applied once per key", async () => {
    const client = connect();
    const prefix = at("tx/");
    await client.batch(["b", "d"].map((name) => ({ op: "put", key: prefix + name, value: "" })));
    const once = () =>
      client.transact(
        (tx) => {
          for (const name of ["a", "b", "e"]) tx.put(prefix + name, "new");
          for (const name of ["c", "d"]) tx.delete(prefix + name);
          return keysOf(tx.range({ prefix, reverse: true }));
        },
        { idempotencyKey: prefix },
      );
    const { value, receipt } = await once();
    expect(value).toEqual(["e", "b", "a"].map((name) => prefix + name));
    expect(receipt?.count).toBe(4);
    expect(await once()).toEqual({ repeated: true, receipt: { ...receipt, replayed: true } });
  });

  test("a transaction's adds combine with its other writes and its ranges", async () => {
    const client = connect();
    const [prefix, a, b, c, d] = ["", "a", "b", "c", "d"].map((name) => at(`sums/${name}`));
    await client.put(b, " +10\n");
    const read = async (list: AsyncIterable<{ text(): string }>) =>
      (await collect(list)).map((version) => version.text());
    const { value, receipt } = await client.transact((tx) => {
      tx.put(c, "100");
      tx.delete(a);
      for (const key of [c, b, a, b, d]) tx.add(key, 1);
      tx.delete(d);
      return read(tx.range({ prefix }));
    });
    expect(value).toEqual(["1", "12", "101"]);
    expect(await read(client.range({ prefix }))).toEqual(value);
    expect(receipt?.balances).toEqual([101n, 11n, 1n, 12n]);
    const overdrawn = client.transact((tx) => {
      tx.add(a, -2, { min: 0 });
      tx.put(a, "0");
    });
    await expect(overdrawn).rejects.toMatchObject({ code: "bound_violated", key: a, balance: 1n });
  });

  test("every kind of read can be stale, and includes the client's writes", async () => {
    const [client, key, stale] = [connect(), at("stale"), true];
    const reads = [
      async () => (await client.getMany([key], { stale }))[0],
      () => client.get(key, { stale, asOfTime: "2100-01-01T00:00:00Z" }),
      () => client.get(key, { maxStalenessMs: 60_000 }),
      async () => (await collect(client.history(key, { stale })))[0],
      async () => (await collect(client.entries({ prefix: key, stale }))).at(-1),
    ];
    for (const read of reads) {
      const { seq } = await client.put(key, "v");
      expect((await read())?.seq).toBe(seq);
    }
  });

  test("await using closes a writer, also after an abort", async () => {
    const [client, controller] = [connect(), new AbortController()];
    {
      await using writer = client.writer({ signal: controller.signal, flushIntervalMs: Infinity });
      await writer.put(at("disposed"), "v");
      controller.abort();
    }
    expect((await client.get(at("disposed")))?.text()).toBe("v");
  });

  test("a swallowed failure still fails a transaction", async () => {
    const client = connect();
    const result = client.transact(async (tx) => {
      tx.put(at("swallowed"), "");
      await tx.get("").catch(() => null);
    });
    await expect(result).rejects.toThrow(InvalidArgumentError);
    expect(await client.get(at("swallowed"))).toBeNull();
  });

  test("a writer reports each outcome in order, also if its calls are not awaited", async () => {
    const client = connect();
    const results: WriterResult[] = [];
    const writer = client.writer({ onResult: (result) => results.push(result) });
    const key = at("bulk");
    await Promise.all([
      writer.delete(key),
      writer.put(key, "1"),
      writer.put(key, "2", { ifAbsent: true }),
      writer.putJson(key, 3),
      writer.flush(),
    ]);
    expect(results.map(({ error }) => error?.code)).toEqual([
      "key_not_found",
      undefined,
      "precondition_failed",
      undefined,
    ]);
    expect((await client.get(key))?.seq).toBe(results[3].seq);
  });

  test("a large value streams in both directions", async () => {
    const client = connect();
    const chunks = Array.from({ length: 40 }, () => randomBytes(65_537));
    await client.putStream(at("large"), Readable.from(chunks));
    const hash = createHash("sha256");
    await (
      await client.getStream(at("large"))
    )?.value.pipeTo(new WritableStream({ write: (chunk) => void hash.update(chunk) }));
    expect(hash.digest()).toEqual(createHash("sha256").update(Buffer.concat(chunks)).digest());
  });

  test("a failing source stores nothing", async () => {
    const client = connect();
    function* broken() {
      yield randomBytes(10);
      throw new Error("the disk failed");
    }
    await expect(client.putStream(at("broken"), Readable.from(broken()))).rejects.toThrow(
      /^the disk failed/,
    );
    expect(await client.get(at("broken"))).toBeNull();
  });

  test("a stream that an earlier call has used is not stored as an empty value", async () => {
    const client = connect();
    const source = Readable.from([Buffer.from("whole")]);
    await client.putStream(at("used"), source);
    await expect(client.putStream(at("used"), source)).rejects.toThrow("open it again");
    expect((await client.get(at("used")))?.text()).toBe("whole");
  });

  test("the caller may reuse a buffer as soon as put has returned", async () => {
    const client = connect();
    const buffer = Buffer.from("one");
    const written = client.put(at("reused"), buffer);
    buffer.write("two");
    await written;
    expect((await client.get(at("reused")))?.text()).toBe("one");
  });

  test.each(["repeat", "continue"])("a put that throws is applied once: %s", async (how) => {
    const [client, key] = [connect(), at(`thrown/${how}`)];
    const writer = client.writer({ flushIntervalMs: 1 });
    await writer.delete(key);
    await expect.poll(() => writer.pending, { timeout: 20_000 }).toBe(0);
    await expect(writer.put(key, "1")).rejects.toMatchObject({ code: "key_not_found" });
    if (how === "repeat") await writer.put(key, "1");
    for (const value of "211") await writer.put(key, value);
    await writer.close();
    let values = "";
    for await (const entry of client.history(key)) values += entry.text();
    expect([...values].sort().join("")).toBe("1112");
  });

  test("a writer's rejection names the key", async () => {
    const writer = connect().writer();
    await writer.delete(at("never"));
    await expect(writer.flush()).rejects.toThrow(`key "${at("never")}"`);
  });
});

test("a file that cannot be opened fails putStream, and not the process", async () => {
  const source = createReadStream(join(ledger.dir, "missing"));
  const closed = new Promise<void>((resolve) => source.on("close", resolve));
  // The upload starts only after the stream has emitted its error.
  const client = new Client(ledger.url, {
    fetch: (url, init) => closed.then(() => fetch(url, init)),
  });
  await expect(client.putStream("missing", source)).rejects.toThrow("ENOENT");
});

test("an endpoint may be a URL object, and values are accepted by web APIs", async () => {
  const client = new Client(new URL(ledger.url));
  await client.putJson("web", 1, { contentType: undefined });
  const version = await client.get("web");
  expect(version?.contentType).toBe("application/json");
  expect(await new Response(version?.value).text()).toBe("1");
});

test("the client's filters select what the server's do", async () => {
  const values = [
    '{"a":10.50,"s":"é","t":["eu",1],"d":"2026-03-01","p":"12.30","n":{"in":true},"a-b":1}',
    '{"a":9007199254740993,"b":9007199254740992,"s":"😀","d":"2026-03-01T01:00:00.000000001+01:00"}',
    '\ufeff {"a":"10.5","a":2,"b":"10.5","s":"\\uffff","t":[null],"d":"2026-02-30"} ',
    '{"a":null,"b":null,"s":true,"t":{"0":"eu"},"p":"1e2"}',
    '{"a":-1e-2,"b":-0.01,"p":".5"}',
    "[1,2]",
    "7",
    "{}",
    "{",
    "",
  ];
  const [plain, verifying] = [
    new Client(ledger.url),
    new Client(ledger.url, { verify: ledger.key }),
  ];
  await plain.batch(values.map((value, i) => ({ op: "put", key: `filter/${i}`, value })));
  const select = (client: Client, filter: string) =>
    keysOf(client.range({ prefix: "filter/", filter, allowIncomplete: true }));
  const valid = [
    "a == 10.5",
    "a > 9007199254740992",
    "1_0 < a",
    "a <= -.01",
    "a != null",
    "a == nil",
    "not a > 0 || s == 'é'",
    "$.a == $.b",
    "$.a >= $.b",
    's > "\\uffff"',
    "s == true",
    '"eu" in t',
    "null not in t",
    't[0] == "eu"',
    '$["a-b"] == 1',
    "n.in == true",
    "n?.x == null",
    'd > date("2026-03-01")',
    'date(d) in [date("2026-03-01 00:00:00Z")]',
    "number(p) >= 0.5 and !(number(p) == 100)",
    "a in [2, '10.5', null]",
    "a in []",
    "$ == 7",
    "$[1] == 2",
  ];
  for (const filter of valid)
    expect(await select(verifying, filter), filter).toEqual(await select(plain, filter));
  for (const filter of [
    "a",
    "a = 1",
    "s == open",
    "1 == 1",
    "a > null",
    "a == 1 AND b == 1",
    "a in [1,]",
    "date(d) == 1",
    "a == True",
    "a == 0x10",
  ]) {
    await expect(select(plain, filter), filter).rejects.toMatchObject({ status: 400 });
    await expect(select(verifying, filter), filter).rejects.toThrow(InvalidArgumentError);
  }
});

test("saved range pages verify offline only if all are present", async () => {
  await new Client(ledger.url).batch(
    ["1", "2"].map((n) => ({ op: "put", key: `saved/${n}`, value: n })),
  );
  const pages = [];
  for (let cursor: string | undefined = ""; cursor !== undefined;) {
    const page: string = await ledger.read(
      `/v1/proof/range?prefix=saved/&limit=1${cursor && "&cursor=" + cursor}`,
    );
    pages.push(Buffer.from("\ufeff" + page, "utf16le"));
    cursor = (JSON.parse(page) as { next?: string }).next;
  }
  const { entries } = await checkRange(pages, ledger.key + "\r\n", { prefix: "saved/" });
  expect(entries.map(({ key }) => key)).toEqual(["saved/1", "saved/2"]);
  await expect(checkRange([...pages, pages[0]], ledger.key, { prefix: "saved/" })).rejects.toThrow(
    "follows",
  );
  await expect(checkRange(pages[0], ledger.key, { prefix: "saved/" })).rejects.toThrow("last page");
});

test("results serialize as JSON, and a bigint survives putJson", async () => {
  const client = new Client(ledger.url, { verify: ledger.key });
  const document = { n: -(2n ** 70n) - 1n, list: [0.5, "7", null] };
  const { firstSeq } = await client.batch([
    { op: "put", key: "json/a", json: document },
    { op: "put", key: "json/b", value: new Uint8Array([255]) },
  ]);
  expect((await client.get("json/a"))?.json({ bigint: true })).toEqual(document);
  const results = [
    await collect(client.history("json/b")),
    await client.add("json/c", 5),
    await client.add("json/c", 1, { max: 5 }).catch((error: unknown) => error),
    await client.transact((tx) => tx.add("json/c", 1)),
    await client.prove("json/a", firstSeq),
    await client.evidence({ prefix: "json/a", partialPrefix: true }),
    await client.checkpoint(),
  ];
  const seq = String(firstSeq);
  expect(JSON.parse(JSON.stringify(results))).toMatchObject([
    [{ valueBase64: "/w==", batch: { firstSeq: seq, count: 2 } }],
    { balance: "5" },
    { code: "bound_violated", key: "json/c", balance: "5" },
    { receipt: { balances: ["6"] } },
    { path: { index: seq } },
    { records: [{ seq }] },
    { size: expect.any(String) },
  ]);
});

test("bad input is rejected before anything is sent", async () => {
  const client = new Client(ledger.url, { fetch: () => Promise.reject(new Error("sent")) });
  const calls = [
    ...[0.5, 2 ** 53, true, "1"].map((amount) => () => client.add("k", amount as never)),
    () => client.add("k", 1, { min: undefined }),
    () => client.put("", "v"),
    () => client.put("k", "\ud800"),
    () => client.put("k", {} as never),
    () => client.put("k", "v", { ifSeq: undefined }),
    () => client.put("k", "v", { ifUnchangedSince: undefined }),
    () => client.get("k", null as never),
    () => client.getMany("k" as never),
    () => client.batch({} as never),
    () => new Client(ledger.url, { verify: ledger.key }).checkpoint({ asOf: 1 } as never),
    () => client.put("k", "v", { ifseq: 1 } as never),
    () => client.put("k", "v", { idempotencyKey: "a\nb" }),
    () => client.putJson("k", undefined),
    () => client.putStream("..", new Blob([])),
    () => client.get("k", { seq: 2 ** 53 }),
    () => client.get("k", { asOfTime: new Date(NaN) }),
    () => client.batch([{ op: "check", key: "k" }]),
    () => client.range({ pageSize: 0 }).next(),
  ];
  for (const call of calls)
    await expect(call(), String(call)).rejects.toThrow(InvalidArgumentError);
  for (const verify of ["", [], "ledger.key"])
    expect(() => new Client(ledger.url, { verify })).toThrow("invalid verifier key");
  expect(() => new Client(ledger.url, { verify: undefined })).toThrow("verify is undefined");
});

test("a receipt that arrives before the end of its stream is rejected", async () => {
  const client = new Client(ledger.url, {
    verify: ledger.key,
    fetch: (url, init) => fetch(url, init?.method === "PUT" ? { ...init, body: "10" } : init),
  });
  async function* unfinished() {
    yield Buffer.from("10");
    await new Promise(() => undefined);
  }
  await expect(client.putStream("truncated", unfinished())).rejects.toMatchObject({
    name: "OutcomeUnknownError",
    message: expect.stringContaining("before the whole value was sent") as string,
  });
});
