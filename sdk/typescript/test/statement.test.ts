// Account statements.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  type BatchOp,
  Client,
  type Fetch,
  type StatementLine,
  type StatementOptions,
} from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { toByteString, toBytes } from "../dist/base/bytes.js";
import { otherSeqs } from "../dist/statement.js";
import { type Shown, describeTransfer, findTransfers } from "../dist/transfer/lines.js";
import { Ledger, collect, loadVectors, tampering } from "./harness.js";

const ledger = new Ledger().withErasure();
const keyOf = (name: string) => readFileSync(join(ledger.dir, name), "utf8").trim();
const connect = (name: string, fetch?: Fetch) =>
  new Client(ledger.url, { verify: ledger.key, accessKey: keyOf(name), fetch });
const add = (key: string, amount: number): BatchOp => ({ op: "add", key, amount });
const put = (key: string, value: string): BatchOp => ({ op: "put", key, value });
const MOST = 2n ** 127n - 1n;

function describeLine({ amount, balance, others, incomplete }: StatementLine): string {
  const rest = others.map((e) => ` ${e.key}:${e.erased ? "erased" : e.value ? e.text() : ""}`);
  return `${String(amount)}=${String(balance)}${rest.join("")}${incomplete ? " ..." : ""}`;
}

const read = async (client: Client, key: string, options?: StatementOptions) =>
  (await collect(client.statement(key, options))).map(describeLine);

/** The seq of the only version of `a/single`. It is below 128, so its encoding is one byte. */
let single: number;

beforeAll(async () => {
  await ledger.start();
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
  await ledger.scribe(
    ..."key add tenant --to tenant --prefix a/ --role reader --access-key-file admin".split(" "),
  );
  const admin = new Client(ledger.url, { accessKey: keyOf("admin") });
  await admin.batch([add("a/single", 1234567), put("a/why", "the rent")]);
  await admin.put("a/later", "x");
  single = Number((await admin.get("a/single"))?.seq);
  const memo = (value: string, subject: string) => ({ ...put("a/memo", value), subject });
  await admin.batch([add("a/acct", 100), memo("rent", "ann"), add("b/fee", 1)]);
  await admin.batch([add("a/acct", -30), { op: "delete", key: "a/memo" }]);
  await admin.delete("a/acct");
  await admin.put("a/acct", "closed");
  await admin.batch([put("a/acct", String(-MOST)), put("a/scan", "x".repeat(32 << 10))]);
  await admin.batch([put("a/acct", String(MOST)), ...Array<BatchOp>(100).fill(add("a/bank", 1))]);
  for (let i = 1; i <= 120; i++) await admin.batch([add("a/hot", i), memo(`${i}`, `s${i % 2}`)]);
  await admin.erase("s0");
});
afterAll(() => ledger.remove());

describe.each(["admin", "tenant"])("%s", (name) => {
  test.each([false, true])("gets amounts and batches, verified: %s", async (verifies) => {
    const client = verifies ? connect(name) : new Client(ledger.url, { accessKey: keyOf(name) });
    const want = [
      `${2n * MOST}=${MOST} ...`,
      `undefined=${-MOST} a/scan: ...`,
      "undefined=undefined",
      "-70=0",
      "-30=70 a/memo:",
      "100=100 a/memo:rent" + (name === "admin" ? " b/fee:1" : ""),
    ];
    const lines = await collect(client.statement("a/acct"));
    expect(lines.map(describeLine)).toEqual(want);
    expect(lines[5].others[0].proven).toBe(verifies ? "inclusion" : undefined);
    expect(JSON.stringify(lines[4])).toContain('"amount":"-30"');
    for (const [i, { seq }] of lines.entries()) {
      const next = await read(client, "a/acct", { before: seq, limit: 1 });
      expect(next).toEqual(want.slice(i + 1, i + 2));
    }
    const period = { fromTime: lines[4].time, toTime: lines[1].time };
    for (const before of [undefined, lines[0].seq])
      expect(await read(client, "a/acct", { ...period, before })).toEqual(want.slice(2, 5));
    expect(await read(client, "a/acct", { toTime: new Date(Date.now() + 1e7) })).toEqual(want);
    expect(await read(client, "a/none")).toEqual([]);
  });

  test("gets 100 verified lines in two requests", async () => {
    let requests = 0;
    const client = connect(name, (url, init) => (requests++, fetch(url, init)));
    const want = Array.from({ length: 120 }, (_, n) => 120 - n).map(
      (i) => `${i}=${(i * (i + 1)) / 2} a/memo:${i % 2 ? i : "erased"}`,
    );
    await client.get("a/hot");
    requests = 0;
    expect(await read(client, "a/hot", { limit: 100 })).toEqual(want.slice(0, 100));
    expect(requests).toBe(2);
    expect(await read(client, "a/hot")).toEqual(want);
  });

  test("notices an altered balance, value or batch", async () => {
    const run = (count: number) => String.fromCharCode(1, single, count);
    for (const [old, lie, error] of [
      ["1234567", "7654321", "value"],
      ["the rent", "the gift", "value"],
      [run(2), run(3), "cannot be in the batch"],
    ]) {
      const edit = (body: string) => {
        const at = body.lastIndexOf(old);
        return at < 0 ? body : body.slice(0, at) + lie + body.slice(at + lie.length);
      };
      const client = connect(name, tampering(/proof\/(state|answer)/, edit));
      await expect(read(client, "a/single")).rejects.toThrow(error);
    }
  });

  test("reports withheld values and batches", async () => {
    const withheld = connect(name, (url, init) => fetch(url.replace("?values=1", ""), init));
    expect(await read(withheld, "a/single")).toEqual(["1234567=1234567 a/why: ..."]);
    const init = { status: 409, headers: { "content-type": "application/problem+json" } };
    const declined = connect(name, async (url, request) =>
      url.endsWith("?values=1")
        ? new Response('{"code":"proof_unavailable"}', init)
        : fetch(url, request),
    );
    expect(await read(declined, "a/single")).toEqual(["1234567=1234567 ..."]);
  });
});

interface TransferVector {
  name: string;
  batch: { first_seq: number; count: number };
  line: { seq: number; key: string; amount: string | null };
  records: { seq: number; key: string; content_type: string; value: string }[];
  want: string | null;
}

test.each(loadVectors<TransferVector>("statement_transfers"))("vector: $name", async (v) => {
  const seq = BigInt(v.line.seq);
  const wanted = otherSeqs(seq, { firstSeq: BigInt(v.batch.first_seq), count: v.batch.count });
  const entries = v.records.map((r) => ({
    record: { seq: BigInt(r.seq), key: r.key, contentType: r.content_type },
    value: toBytes(r.value),
  }));
  const shown = entries.filter(({ record }) => wanted.includes(record.seq)) as Shown[];
  const amount = v.line.amount === null ? undefined : BigInt(v.line.amount);
  const line = { seq, key: toByteString(v.line.key), amount, shown };
  const [found] = await findTransfers([line], () => expect.unreachable());
  expect(found && describeTransfer(found)).toEqual(v.want ? { transferKey: v.want } : undefined);
});

describe("large payouts", () => {
  const keys = ["deleted", "wide", "replaced", "long", "last"].map((name) => `a/payouts/${name}`);
  const readNames = async (client: Client) =>
    (await collect(client.statement("a/seller"))).map((line) => line.transferKey).reverse();

  beforeAll(async () => {
    const admin = connect("admin");
    for (const key of keys) {
      const count = key.endsWith("long") ? 1 : 1200;
      const others = Array.from({ length: count }, (_, i) => ({ key: `a/s/${i}`, amount: 1 }));
      const adds = [...others, { key: "a/seller", amount: 5 }, { key: "a/x", amount: -5 - count }];
      await admin.transfer(key, adds, { data: count === 1 ? "x".repeat(32 << 10) : null });
      if (key.endsWith("deleted")) await admin.delete(key);
      if (key.endsWith("replaced")) await admin.put(key, "another value");
    }
  });

  test.each(["admin", "tenant", "unverified"])("keep their names: %s", async (name) => {
    let reads = 0;
    const counting: Fetch = (url, init) => {
      if (url.includes("/v1/get")) reads++;
      return fetch(url, init);
    };
    const client =
      name === "unverified"
        ? new Client(ledger.url, { accessKey: keyOf("admin"), fetch: counting })
        : connect(name, counting);
    expect(await readNames(client)).toEqual(keys);
    // The live records share a request. The replaced one and the deleted one each need their own.
    expect(reads).toBe(3);
  });

  test("get no name from an altered record", async () => {
    const edit = (body: string) => body.replaceAll("a/s/0", "a/s/9").replaceAll("eyJv", "eyJw");
    const names = await readNames(connect("admin", tampering(/\/v1\/get/, edit)));
    expect(names).toEqual(keys.map(() => undefined));
  });
});

test("an access key without prefixes notices an omitted entry", async () => {
  const body = new Uint8Array([1, 0, 0, 0, 0]); // a request that includes nothing
  const client = connect("admin", (url, init) =>
    fetch(url, url.endsWith("?values=1") ? { ...init, body } : init),
  );
  await expect(read(client, "a/single")).rejects.toThrow("lacks an entry");
});
