// Posted statements, open holds and units, against a real node.

import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  Client,
  type Fetch,
  ForbiddenError,
  InconclusiveError,
  type PostedLine,
  type StatementOptions,
  VerificationError,
} from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Ledger, REPOSITORY, collect, tampering } from "./harness.js";

const ledger = new Ledger().withErasure();
const keyOf = (name: string) => readFileSync(join(ledger.dir, name), "utf8").trim();

/** Connects with an access key. The name "unverified" is the admin without a verifier key. */
function connect(name: string, fetch?: Fetch): Client {
  if (name === "unverified") return new Client(ledger.url, { accessKey: keyOf("admin"), fetch });
  return new Client(ledger.url, { verify: ledger.key, accessKey: keyOf(name), fetch });
}

async function send(line: string, body: object): Promise<unknown> {
  const [method, path] = line.split(" ");
  const headers = { authorization: `Bearer ${keyOf("admin")}` };
  const response = await fetch(ledger.url + path, { method, headers, body: JSON.stringify(body) });
  const result: unknown = await response.json();
  expect(response.ok, JSON.stringify(result)).toBe(true);
  return result;
}

const read = (client: Client, key: string, options?: StatementOptions) =>
  collect(client.postedStatement(key, options));
const toRow = (line: PostedLine) => [
  line.amount,
  line.balance,
  line.transfer,
  line.hold,
  line.accounts,
  line.dataUnavailable ? "unavailable" : line.data,
];
const move = (from: string, to: string, amount: number) => [
  { key: from, amount: -amount },
  { key: to, amount },
];
const sumOf = (lines: PostedLine[]) => lines.reduce((sum, { amount = 0n }) => sum + amount, 0n);

const [ANN, BUSY, SHOP, FEES, BANK] = ["ann/eur", "busy", "shop", "fees", "bank/main"].map(
  (name) => `b/a/${name}`,
);
const LARGE = 2n ** 60n + 1n;
const timeoutMs = 60_000;

const ANNS_LINES = [
  [-40n, 8160n, "b/t/secret+close", "b/t/secret", [SHOP], "a secret"],
  [-100n, 8200n, "b/t/erased+close", "b/t/erased", [SHOP], "unavailable"],
  [-1200n, 8300n, "b/t/order+close", "b/t/order", [SHOP, FEES], "the rest"],
  [-500n, 9500n, "b/t/order+step/1", "b/t/order", [SHOP], { order: LARGE }],
  [10_000n, 10_000n, "b/t/salary", undefined, [BANK], "the salary"],
];

beforeAll(async () => {
  await ledger.start();
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
  for (const [name, prefix] of Object.entries({ tenant: "b/", narrow: "b/a/ann/" })) {
    const line = `key add ${name} --to ${name} --prefix ${prefix} --role reader`;
    await ledger.scribe(...line.split(" "), "--access-key-file", "admin");
  }
  const accounts = [
    { prefix: "b/a/", unit: "EUR", scale: 2, min: "0" },
    { prefix: "b/a/bank/", min: "none" },
    { prefix: "b/points/", unit: "PT" },
    { prefix: "b/yen/", unit: "JPY", scale: 0 },
  ];
  await send("PUT /v1/accounts?new_book=node", { records: "b/t/", accounts });

  const admin = connect("unverified");
  const reserve = (key: string, amount: number, content = {}) =>
    admin.reserve(`b/t/${key}`, { key: ANN, amount: -amount }, { timeoutMs, ...content });
  await admin.transfer("b/t/salary", move(BANK, ANN, 10_000), { data: "the salary" });
  await reserve("hotel", 300, { data: "a hotel" });
  await reserve("order", 1500, { data: { order: LARGE } });
  await admin.increase("b/t/order", "more", 500);
  await admin.capture("b/t/order", [{ key: SHOP, amount: 500 }], { step: "1" });
  const payments = [
    { key: SHOP, amount: 1150 },
    { key: FEES, amount: 50 },
  ];
  await admin.capture("b/t/order", payments, { data: "the rest" });
  await reserve("voided", 70);
  await admin.void("b/t/voided");
  await admin.limitAccount(ANN, { min: -5 });
  for (const [name, amount] of Object.entries({ erased: 100, secret: 40 })) {
    await reserve(name, 100, { data: `a ${name}`, subject: name });
    await admin.capture(`b/t/${name}`, [{ key: SHOP, amount }]);
  }
  await reserve("taxi", 20, { data: "a taxi", subject: "erased" });
  await admin.increase("b/t/hotel", "night", 50);
  await admin.erase("erased");

  // Each round adds five versions, so a page of 100 can end inside the transfer with three adds.
  const rounds = Array.from({ length: 50 }, (_, i) => [
    {
      key: `b/t/in/${i}`,
      adds: [...move(BANK, BUSY, 7), ...move(BUSY, FEES, 1), ...move(BANK, BUSY, 2)],
    },
    {
      hold: "reserve" as const,
      key: `b/t/card/${i}`,
      debit: { key: BUSY, amount: -5 },
      timeoutMs,
      data: i,
    },
    {
      hold: "capture" as const,
      key: `b/t/card/${i}`,
      adds: [{ key: SHOP, amount: 3 }],
      ...(i % 10 === 0 && { step: "1" }),
    },
  ]);
  const last = { key: "b/t/last", adds: [...move(BANK, BUSY, 1), ...move(BANK, BUSY, 1)] };
  await admin.transferMany([...rounds.flat(), last]);
});
afterAll(() => ledger.remove());

describe.each(["admin", "tenant", "unverified"])("%s", (name) => {
  test("gets one line for each posting, also if its description is erased", async () => {
    const client = connect(name);
    const lines = await read(client, ANN);
    expect(lines.map(toRow)).toEqual(ANNS_LINES);
    expect(lines[0].writer).toBe("admin");
    expect(JSON.stringify(lines[3])).toContain(`"amount":"-500"`);
    for (const [i, { seq }] of lines.entries())
      expect(await read(client, ANN, { before: seq, limit: 1 })).toEqual(lines.slice(i + 1, i + 2));
    const period = { fromTime: lines[3].time, toTime: lines[0].time };
    expect(await read(client, ANN, period)).toEqual(lines.slice(1, 4));
    expect(await read(client, ANN, { limit: 0 })).toEqual([]);
    expect(await read(client, "b/a/none")).toEqual([]);

    const credits = await read(client, FEES);
    expect(toRow(credits[credits.length - 1]).slice(4)).toEqual([[ANN], "the rest"]);
  });

  test("gets the lines of an account whose version is the ledger's last entry", async () => {
    const key = `b/last/${name}`;
    await connect("admin").batch([{ op: "put", key, value: "x" }]);
    await connect("unverified").put(key, "4");
    await connect("unverified").add(key, 3);
    const lines = await read(connect(name), key);
    expect(lines.map(({ amount, balance }) => [amount, balance])).toEqual([
      [3n, 7n],
      [undefined, 4n],
      [undefined, undefined],
    ]);
  });

  test("gets the same lines in pages of any size", async () => {
    const client = connect(name);
    const all = await read(client, BUSY);
    expect(all.map(({ amount }) => amount)).toEqual([
      2n,
      ...Array<bigint[]>(50).fill([-3n, 8n]).flat(),
    ]);
    expect([sumOf(all), all[0].balance]).toEqual([252n, 252n]);
    for (const limit of [19, 41]) {
      const paged: PostedLine[] = [];
      for (let count = -1; count < paged.length;) {
        count = paged.length;
        paged.push(...(await read(client, BUSY, { limit, before: paged.at(-1)?.seq })));
      }
      expect(paged).toEqual(all);
    }
  });

  test("gets 50 of the account's entries in three requests", async () => {
    let requests = 0;
    const client = connect(name, (url, init) => (requests++, fetch(url, init)));
    await client.get(BUSY);
    // These 21 lines have 52 entries of the busy account.
    for (const [key, limit] of [
      [BUSY, 21],
      [SHOP, 50],
    ] as const) {
      requests = 0;
      const lines = await read(client, key, { limit });
      expect([lines.length, requests]).toEqual([limit, 3]);
    }
    const [, { seq: before }] = await read(client, BUSY, { limit: 2 });
    requests = 0;
    const next = await read(client, BUSY, { limit: 20, before });
    expect([next.length, next[1].data, requests]).toEqual([20, 48, 3]);
  });

  test("gets the open holds", async () => {
    const client = connect(name);
    const holds = await client.openHolds(ANN);
    expect(holds).toMatchObject([
      { key: "b/t/taxi", amount: 20n, dataUnavailable: true },
      { key: "b/t/hotel", amount: 350n, data: "a hotel", dataUnavailable: false },
    ]);
    expect(Date.parse(holds[1].deadline) - Date.parse(holds[1].time)).toBe(timeoutMs);
    expect(await client.openHolds(ANN, { before: holds[0].seq })).toMatchObject([{ amount: 300n }]);
    expect(await client.openHolds(ANN, { before: holds[1].seq })).toEqual([]);
    expect(await client.openHolds(SHOP)).toEqual([]);
    const partial = (await client.openHolds(BUSY)).map(({ data, amount }) => [data, amount]);
    expect(partial).toEqual([40, 30, 20, 10, 0].map((i) => [i, 2n]));
  });
});

test("an access key for one account gets its amounts and its unit, and no description", async () => {
  const narrow = connect("narrow");
  const amounts = ANNS_LINES.map((row) => [
    ...row.slice(0, 2),
    undefined,
    undefined,
    [],
    undefined,
  ]);
  expect((await read(narrow, ANN)).map(toRow)).toEqual(amounts);
  await expect(narrow.openHolds(ANN)).rejects.toThrow(InconclusiveError);
  expect(await narrow.unit(ANN)).toEqual({ name: "EUR", scale: 2 });
  await expect(narrow.unit(SHOP)).rejects.toThrow(ForbiddenError);
});

test("a unit has only what the book states", async () => {
  const client = connect("tenant");
  const units = await Promise.all(["b/points/1", "b/yen/1", "b/x"].map((key) => client.unit(key)));
  expect(units).toEqual([{ name: "PT" }, { name: "JPY", scale: 0 }, {}]);
});

test("a withheld reservation leaves its capture's line intact", async () => {
  const client = connect("admin", (url, init) => fetch(url.replace("&reservations=1", ""), init));
  // Unlike a payer's page, that of a payee has no reservation among its own batches.
  const [line] = await read(client, SHOP, { limit: 1 });
  expect(toRow(line)).toEqual([
    3n,
    1940n,
    "b/t/card/49+close",
    "b/t/card/49",
    [BUSY],
    "unavailable",
  ]);
});

test("a capture gets the data of a reservation that is too large for a proof", async () => {
  const [admin, data] = [connect("admin"), "x".repeat(32 << 10)];
  await admin.reserve("b/t/large", { key: BANK, amount: -1 }, { timeoutMs, data });
  await admin.capture("b/t/large", [{ key: "b/a/printer", amount: 1 }]);
  expect(await read(admin, "b/a/printer")).toMatchObject([{ amount: 1n, data }]);
});

describe.each(["admin", "tenant"])("%s notices", (name) => {
  test.each([
    ["7790", "9790"],
    ["370", "170"],
    ["a secret", "a public"],
    ["the rest", "the best"],
  ])("the value %s as %s", async (old, lie) => {
    let lies = 0;
    const edit = (body: string) => body.replaceAll(old, () => (lies++, lie));
    const client = connect(name, tampering(/proof\/(state|answer)/, edit));
    await expect(read(client, ANN)).rejects.toThrow(VerificationError);
    expect(lies).toBeGreaterThan(0);
  });

  test("an altered hold", async () => {
    const edit = (body: string) => body.replaceAll("a hotel", "a motel");
    const client = connect(name, tampering(/proof\/(state|answer)/, edit));
    await expect(client.openHolds(ANN)).rejects.toThrow(VerificationError);
  });
});

interface Vectors {
  rules: object;
  scenarios: {
    name: string;
    writes: { account?: string; terms?: object }[];
    views: { account: string; lines: object[]; holds: object[] }[];
  }[];
}

describe("vectors", () => {
  const text = readFileSync(join(REPOSITORY, "sdk/testdata/posted.json"), "utf8");
  const loadAs = (name: string) => JSON.parse(text.replaceAll("{n}", name)) as Vectors;
  const { rules, scenarios } = loadAs("");
  beforeAll(() => send("PUT /v1/accounts", rules).then(() => undefined));

  test.each(scenarios.map(({ name }, i) => [name, i] as const))("%s", async (_, i) => {
    const { writes, views } = loadAs(randomUUID()).scenarios[i];
    for (const write of writes) {
      if (write.terms) await send(`PATCH /v1/terms/${write.account}`, write.terms);
      else expect(await send("POST /v1/transfers", write)).toMatchObject({ outcome: "applied" });
    }
    for (const client of ["admin", "unverified"].map((name) => connect(name))) {
      for (const view of views) {
        const lines = await read(client, view.account);
        expect(
          lines.map(({ amount, balance, transfer, hold, accounts, data, dataUnavailable }) => ({
            amount: amount?.toString(),
            balance: balance?.toString(),
            transfer,
            hold,
            accounts: accounts.length > 0 ? accounts : undefined,
            data,
            data_unavailable: dataUnavailable || undefined,
          })),
        ).toEqual(view.lines);
        for (const [n, { seq }] of lines.entries()) {
          const next = await read(client, view.account, { before: seq, limit: 1 });
          expect(next).toEqual(lines.slice(n + 1, n + 2));
        }
        const holds = await client.openHolds(view.account);
        expect(
          holds.map(({ key, amount, time, deadline, data, dataUnavailable }) => ({
            key,
            amount: amount.toString(),
            timeout: (Date.parse(deadline) - Date.parse(time)) / 1000,
            data,
            data_unavailable: dataUnavailable || undefined,
          })),
        ).toEqual(view.holds);
      }
    }
  });
});
