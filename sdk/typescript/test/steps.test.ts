// Increases, partial captures, excesses and sweeps, against a real node.

import { randomUUID } from "node:crypto";
import {
  Client,
  type Fetch,
  HoldExceededError,
  HoldNotFoundError,
  InvalidArgumentError,
  OutcomeUnknownError,
  parseTransferRecord,
} from "scribe-ledger";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { parseRecord } from "../dist/transfer/parse.js";
import { Ledger, collect } from "./harness.js";

const failure = (call: Promise<unknown>) => call.catch((error: unknown) => error);

const ledger = new Ledger().withErasure();
let client: Client;
beforeAll(async () => {
  await ledger.start();
  const accounts = [
    { prefix: "a/", unit: "EUR", min: "0" },
    { prefix: "a/bank/", min: "none" },
  ];
  const body = JSON.stringify({ records: "t/", accounts });
  await fetch(`${ledger.url}/v1/accounts?new_book=node`, { method: "PUT", body });
  client = new Client(ledger.url, { verify: ledger.key });
});
afterAll(() => ledger.remove());

// Ann has 100, of which the hold `key` has reserved 50.
let key: string, ann: string, shop: string;
beforeEach(async () => {
  const name = randomUUID();
  [key, ann, shop] = [`t/${name}`, `a/${name}/ann`, `a/${name}/shop`];
  await client.transfer(`${key}/opening`, [
    { key: "a/bank/main", amount: -100 },
    { key: ann, amount: 100 },
  ]);
  await client.reserve(key, { key: ann, amount: -50 }, { timeoutMs: 60_000 });
});

const pay = (amount: number) => [{ key: shop, amount }];
const CALLS = {
  increase: (by: Client) => by.increase(key, "a", 20),
  part: (by: Client) => by.capture(key, pay(20), { step: "a" }),
  final: (by: Client) => by.capture(key, pay(20)),
  tooMuch: (by: Client) => by.capture(key, pay(60)),
  excess: (by: Client) => by.capture(key, pay(60), { exceed: true }),
  sweep: (by: Client) => by.sweep(`${key}/sweep`, ann, shop, { upTo: 20 }),
};

/** Returns a verifying client that has made its first write, and the paths of its requests since. */
async function connect(next: Fetch = fetch) {
  const paths: string[] = [];
  const count: Fetch = (url, init) => {
    paths.push(new URL(url).pathname);
    return next(url, init);
  };
  const counted = new Client(ledger.url, { verify: ledger.key, fetch: count });
  await counted.get(key);
  await counted.put(randomUUID(), "v");
  paths.length = 0;
  return [counted, paths] as const;
}

test.each([
  ["increase", [30n, 70n, 20n]],
  ["part", [30n, 50n, 20n, -20n]],
  ["excess", [0n, 40n, 60n]],
  ["sweep", [30n, 20n]],
] as const)("%s takes one request, and its repetition is proven", async (name, balances) => {
  const [counted, paths] = await connect();
  const first = await CALLS[name](counted);
  expect(first).toMatchObject({ outcome: "applied", proven: "current", receipt: { balances } });
  expect(paths).toEqual(["/v1/transfers"]);
  const swept = name === "sweep" ? 20n : undefined;
  expect(first.swept).toBe(swept);
  const again = { outcome: "applied_before", seq: first.seq, swept };
  expect(await CALLS[name](counted)).toEqual({ ...again, proven: "current" });
  expect(await CALLS[name](new Client(ledger.url))).toEqual(again);
});

describe.each([true, false])("verified: %s", (verifies) => {
  const newClient = () => (verifies ? client : new Client(ledger.url));

  test("a list has every kind of step", async () => {
    const results = await newClient().transferMany([
      { hold: "increase", key, step: "é", amount: 10, data: 1, subject: key },
      { hold: "increase", key, step: "large", amount: 41 },
      { hold: "capture", key, step: "part", adds: pay(25) },
      { hold: "capture", key, step: "é", adds: pay(10) },
      { key: `${key}/sweep`, sweep: { from: shop, to: "a/bank/main", upTo: 5 } },
      { hold: "capture", key, adds: pay(100), force: true },
      { hold: "capture", key, step: "part", adds: pay(25) },
      { hold: "increase", key, step: "late", amount: 1 },
      { hold: "void", key },
      { key: `${key}/empty`, sweep: { from: ann, to: shop } },
      { key: `${key}/missing`, sweep: { from: `${ann}/none`, to: shop } },
      { hold: "increase", key: `${key}/none`, step: "a", amount: 1 },
    ]);
    expect(results.map(({ outcome, reason, swept }) => [outcome, reason?.code ?? swept])).toEqual([
      ["applied", undefined],
      ["declined", "bound_violated"],
      ["applied", undefined],
      ["conflict", undefined],
      ["applied", 5n],
      ["applied", undefined],
      ["applied_before", undefined],
      ["conflict", "hold_captured"],
      ["conflict", "hold_captured"],
      ["applied", 0n],
      ["declined", "key_not_found"],
      ["unknown", undefined],
    ]);
    expect(results[0].receipt).toMatchObject({ count: 5, balances: [40n, 60n, 10n] });
    expect(results[3].existing?.key).toBe(`${key}+step/é`);
    expect(results[5].receipt?.balances).toEqual([0n, -25n, 120n]);
    expect(results[7].existing?.key).toBe(`${key}+close`);
    expect(results[11].error).toBeInstanceOf(HoldNotFoundError);
  });

  test("only force lets a step debit a frozen account", async () => {
    const by = newClient();
    await by.freezeAccount(ann);
    expect((await by.increase(key, "a", 1)).reason?.code).toBe("account_frozen");
    expect((await by.increase(key, "b", 1, { force: true })).outcome).toBe("applied");
    expect((await CALLS.sweep(by)).reason?.code).toBe("account_frozen");
    expect(await failure(CALLS.tooMuch(by))).toBeInstanceOf(HoldExceededError);
    expect(await failure(CALLS.excess(by))).toMatchObject({ code: "account_frozen" });
    expect((await by.capture(key, pay(60), { force: true })).outcome).toBe("applied");
    expect((await CALLS.tooMuch(by)).outcome).toBe("applied_before");
  });
});

test("a forced capture within its hold forces nothing", async () => {
  const { receipt } = await client.capture(key, pay(20), { force: true });
  expect(receipt?.balances).toEqual([0n, 80n, 20n]);
});

async function expectRejected(call: Promise<unknown>): Promise<void> {
  const error = await failure(call);
  expect(error).toBeInstanceOf(OutcomeUnknownError);
  expect(error).toMatchObject({ cause: { name: "VerificationError" } });
}

const ALTERATIONS = [
  ["increase", '"amount":"20"', '"amount":"21"'],
  ["increase", '"step":"a"', '"step":"b"'],
  ["increase", '"step"', '"force":true,"step"'],
  ["part", '"amount":"20"', '"amount":"21"'],
  ["part", '"step":"a"', '"step":"b"'],
  ["part", ',"step":"a"', ""],
  ["part", "/shop", "/thief"],
  ["final", '"capture"', '"capture","step":"a"'],
  ["tooMuch", '"capture"', '"capture","exceed":true'],
  ["excess", '"exceed"', '"force"'],
  ["sweep", '"up_to":"20"', '"up_to":"21"'],
  ["sweep", '"up_to":"20"', '"up_to":"19"'],
  ["sweep", ',"up_to":"20"', ""],
  ["sweep", "/shop", "/thief"],
  ["sweep", /"from":"[^"]*"/, '"from":"a/bank/main"'],
] as const;

// A proxy can hide its alteration by claiming that another call has written the record.
describe.each([false, true])("as an earlier call: %s", (hides) => {
  test.each(ALTERATIONS)("a proxy cannot alter %s: %s to %s", async (name, from, to) => {
    const [altered] = await connect(async (url, init) => {
      if (!url.includes("/v1/transfers")) return fetch(url, init);
      const body = Buffer.from(init.body as Uint8Array).toString();
      expect(body).toMatch(from);
      const response = await fetch(url, { ...init, body: body.replace(from, to) });
      const result = (await response.json()) as { outcome: string };
      expect(result.outcome).toBe("applied");
      const lie = hides && { outcome: "applied_before", record: undefined };
      return Response.json({ ...result, ...lie });
    });
    await expectRejected(CALLS[name](altered));
  });
});

interface Result {
  balances: string[];
}

/** Returns a verifying client whose results pass through `edit`. */
async function withResults(edit: (result: Result) => object): Promise<Client> {
  const [altered] = await connect(async (url, init) => {
    const response = await fetch(url, init);
    if (!url.includes("/v1/transfers")) return response;
    return Response.json(edit((await response.json()) as Result));
  });
  return altered;
}

describe.each(["increase", "part"] as const)("the tally of %s", (name) => {
  test.each([[["7"]], [[]]])("cannot be replaced with %j", async (tally) => {
    const edit = (result: Result) => ({
      ...result,
      balances: [...result.balances.slice(0, -1), ...tally],
    });
    await expectRejected(CALLS[name](await withResults(edit)));
  });
});

test("a verifying client takes the amount and the reason from the records", async () => {
  const reason = { code: "hold_expired" };
  const altered = await withResults((result) => ({ ...result, swept: "1", reason }));
  expect([(await CALLS.sweep(altered)).swept, (await CALLS.sweep(altered)).swept]).toEqual([
    20n,
    20n,
  ]);
  await client.void(key);
  expect((await CALLS.part(altered)).reason?.code).toBe("hold_voided");
});

test("records and statements name the step", async () => {
  await CALLS.increase(client);
  await client.capture(key, pay(5), { step: "b" });
  await CALLS.sweep(client);
  await CALLS.final(client);
  const entries = await collect(client.entries({ prefix: key }));
  const records = entries.flatMap((entry) => parseTransferRecord(entry) ?? []).slice(2);
  expect(records.map(({ hold, holdKey, sweep }) => [hold, holdKey, sweep])).toEqual([
    [{ action: "increase", step: "a" }, key, undefined],
    [{ action: "capture", step: "b" }, key, undefined],
    [undefined, undefined, { upTo: 20n }],
    [{ action: "capture" }, key, undefined],
  ]);
  const lines = await collect(client.statement(ann, { limit: 4 }));
  expect(lines.map(({ hold }) => hold)).toEqual(["capture", undefined, "capture", "increase"]);
});

const HELD = { a: "-5", "a+held": "5" };
const PART = { "a+held": "-5", a: "0", b: "5" };
const SWEPT = { a: "-5", b: "5" };
const DECLINED = { outcome: "declined", reason: { code: "account_frozen", key: "a" } };
test.each([
  [true, { hold: { action: "increase", step: "1" } }, HELD],
  [true, { hold: { action: "increase", step: "1" }, ...DECLINED }, HELD],
  [false, { hold: { action: "increase" } }, HELD],
  [false, { hold: { action: "increase", step: "1", timeout: "1" } }, HELD],
  [false, { hold: { action: "increase", step: "1" } }, SWEPT],
  [false, { hold: { action: "reserve", step: "1", timeout: "1" } }, HELD],
  [true, { hold: { action: "capture", step: "x".repeat(256) } }, PART],
  ...["", "data", "a/b", "a+b", "é".repeat(129), 1].map(
    (step) => [false, { hold: { action: "capture", step } }, PART] as [boolean, object, object],
  ),
  [false, { hold: { action: "capture", step: "1" }, ...DECLINED }, PART],
  [false, { hold: { action: "void", step: "1" } }, { "a+held": "-5", a: "5" }],
  [true, { sweep: {} }, { a: "0", b: "0" }],
  [true, { sweep: { up_to: "5" } }, SWEPT],
  [false, { sweep: { up_to: "4" } }, SWEPT],
  [false, { sweep: { up_to: "0" } }, { a: "0", b: "0" }],
  [false, { sweep: {} }, { a: "5", b: "-5" }],
  [false, { sweep: {} }, { a: "-5", b: "4" }],
  [false, { sweep: {} }, PART],
  [false, { sweep: {}, hold: { action: "increase", step: "1" } }, HELD],
] as [boolean, object, object][])("is a record: %s, %j with %j", (isValid, fields, amounts) => {
  const adds = Object.entries(amounts).map(([key, amount]: [string, unknown]) => ({ key, amount }));
  const text = JSON.stringify({ outcome: "applied", adds, salt: "0".repeat(32), ...fields });
  expect(parseRecord(text) !== undefined).toBe(isValid);
});

test("invalid calls send nothing", async () => {
  const mute = new Client(ledger.url, { fetch: () => expect.unreachable() });
  const ids = ["", "data", "a/b", "a+b", "x".repeat(257), "\ud800", undefined, 1] as string[];
  const calls = [
    ...ids.map((step) => mute.increase("k", step, 1)),
    ...ids.map((step) => mute.capture("k", pay(1), { step })),
    ...[0, -1, 0.5].map((amount) => mute.increase("k", "a", amount)),
    mute.increase("k".repeat(4079), "a", 1),
    mute.increase("k", "a", 1, { force: "no" as never }),
    mute.capture("k", pay(1), { step: "a", exceed: true }),
    mute.capture("k", pay(1), { step: "a", force: true }),
    mute.capture(
      "k",
      [shop, ann].map((key) => ({ key, amount: 2n ** 126n })),
    ),
    ...[0, -1, undefined].map((upTo) => mute.sweep("k", "a", "b", { upTo })),
    ...["a", "k", "b+held"].map((to) => mute.sweep("k", "a", to)),
    mute.transferMany([{ key: "k", adds: [], sweep: { from: "a", to: "b" } }]),
    mute.transferMany([{ key: "k", sweep: { from: "a", to: "b", up_to: 1 } as never }]),
  ];
  for (const error of await Promise.all(calls.map(failure)))
    expect(error).toBeInstanceOf(InvalidArgumentError);
});
