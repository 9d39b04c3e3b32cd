// Holds and account rules, against a real node.

import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  AddRejectedError,
  Client,
  ConditionFailedError,
  type Fetch,
  HoldExceededError,
  HoldNotFoundError,
  InvalidArgumentError,
  RuleViolatedError,
  type TransferAdd,
  type TransferResult,
  parseTransferRecord,
} from "scribe-ledger";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { Ledger, REPOSITORY, collect } from "./harness.js";

interface VectorAdd {
  key: string;
  amount: string;
  min?: string;
  max?: string;
}
interface VectorCall {
  action: "reserve" | "capture" | "void" | "expire";
  adds?: VectorAdd[];
  timeout?: number;
}
type Step = [name: string, result: string, balances: number[]];
interface Vectors {
  rules: object;
  opening: VectorAdd[];
  key: string;
  balances: string[];
  calls: Record<string, VectorCall>;
  orders: Step[][];
}

const VECTORS = readFileSync(join(REPOSITORY, "sdk/testdata/holds.json"), "utf8");
const loadAs = (name: string) => JSON.parse(VECTORS.replaceAll("{n}", name)) as Vectors;
const { rules, orders } = loadAs("");
const failure = (call: Promise<unknown>) => call.catch((error: unknown) => error);

const ledger = new Ledger().withErasure();
let client: Client;
beforeAll(async () => {
  await ledger.start();
  writeFileSync(join(ledger.dir, "rules.json"), JSON.stringify(rules));
  await ledger.scribe("accounts", "set", "rules.json");
  client = new Client(ledger.url, { verify: ledger.key });
});
afterAll(() => ledger.remove());

// Ann has 100, of which a test reserves 50.
let key: string, ann: string, shop: string;
beforeEach(async () => {
  const vectors = loadAs(randomUUID());
  key = vectors.key;
  [ann, , shop] = vectors.balances;
  await client.transfer(`${key}/opening`, toAdds(vectors.opening));
});
const STEPS = {
  reserve: (by: Client, timeoutMs = 60_000) =>
    by.reserve(key, { key: ann, amount: -50, min: 0 }, { timeoutMs }),
  capture: (by: Client, options = {}) => by.capture(key, [{ key: shop, amount: 30 }], options),
  void: (by: Client) => by.void(key),
};

function toAdds(adds: VectorAdd[] = []): TransferAdd[] {
  return adds.map(({ key, amount, min, max }) => ({
    key,
    amount: BigInt(amount),
    ...(min && { min: BigInt(min) }),
    ...(max && { max: BigInt(max) }),
  }));
}

async function expire(by: Client, key: string, adds?: VectorAdd[]): Promise<string> {
  const record = { outcome: "applied", hold: { action: "void" }, adds, data: { expired: true } };
  const value = JSON.stringify({ ...record, salt: randomUUID().replaceAll("-", "") });
  const contentType = "application/json;kind=transfer";
  try {
    await by.batch([
      { op: "put", key: `${key}+close`, value, contentType, ifAbsent: true },
      ...toAdds(adds).map((add) => ({ op: "add", ...add }) as const),
    ]);
    return "applied";
  } catch (error) {
    if (error instanceof RuleViolatedError || error instanceof ConditionFailedError)
      return "rejected";
    throw error;
  }
}

function send(by: Client, key: string, call: VectorCall): Promise<TransferResult> {
  const adds = toAdds(call.adds);
  if (call.timeout) return by.reserve(key, adds[0], { timeoutMs: call.timeout * 1000 });
  return call.action === "capture" ? by.capture(key, adds) : by.void(key);
}

async function runStep(by: Client, key: string, call: VectorCall): Promise<string> {
  if (call.action === "expire") return expire(by, key, call.adds);
  try {
    const { outcome, reason, proven, amountsUnproven } = await send(by, key, call);
    expect([!!proven, amountsUnproven]).toEqual([by === client, undefined]);
    return reason ? `${outcome}:${reason.code}` : outcome;
  } catch (error) {
    if (error instanceof HoldNotFoundError) return "hold_not_found";
    if (error instanceof HoldExceededError) return "hold_exceeded";
    if (error instanceof AddRejectedError) return error.code;
    throw error;
  }
}

async function runOrder(by: Client, steps: Step[]): Promise<void> {
  const { key, opening, calls, balances } = loadAs(randomUUID());
  await by.transfer(`${key}/opening`, toAdds(opening));
  const seen: Step[] = [];
  for (const [name] of steps) {
    const result = await runStep(by, key, calls[name]);
    const entries = await by.getMany(balances);
    seen.push([name, result, entries.map((entry) => entry?.json<number>() ?? 0)]);
  }
  expect(seen).toEqual(steps);
}

test("the vectors hold for a client that does not verify", async () => {
  const plain = new Client(ledger.url);
  for (const steps of orders) await runOrder(plain, steps);
});

test("the vectors hold for concurrent calls of a verifying client", async () => {
  await Promise.all(orders.map((steps) => runOrder(client, steps)));
});

test.each([
  ["reserve", "void", false, "applied"],
  ["void", "void", false, "declined"],
  ["capture", "void", true, "conflict"],
  ["void", "capture", true, "conflict"],
  ["capture", "capture", true, "applied_before"],
] as const)(
  "a %s comes between the read and the write of a %s",
  async (first, second, isReserved, want) => {
    if (isReserved) await STEPS.reserve(client);
    const overtaken: Fetch = async (url, init) => {
      if (url.includes("/v1/batch")) await STEPS[first](client);
      return fetch(url, init);
    };
    const slow = new Client(ledger.url, { verify: ledger.key, fetch: overtaken });
    expect((await STEPS[second](slow)).outcome).toBe(want);
    expect((await client.get(`${ann}+held`))?.json() ?? 0).toBe(0);
  },
);

test("records and statements name the step", async () => {
  await STEPS.reserve(client, 1500);
  await STEPS.capture(client, { data: 1, subject: key });

  const records = (await collect(client.entries({ prefix: key }))).map(parseTransferRecord);
  expect(records.map((record) => record && (record.hold ?? "plain"))).toEqual([
    "plain",
    { action: "reserve", timeoutMs: 2000 },
    { action: "capture" },
    undefined,
  ]);
  const [bare] = await collect(client.entries({ prefix: key, keysOnly: true }));
  expect(() => parseTransferRecord(bare)).toThrow("without its value");

  const lines = await collect(client.statement(ann));
  expect(lines.map(({ amount, hold, payees }) => [amount, hold, payees])).toEqual([
    [20n, "capture", [shop]],
    [-50n, "reserve", undefined],
    [100n, undefined, undefined],
  ]);
  const [credit] = await collect(client.statement(shop));
  expect([credit.hold, credit.payees]).toEqual(["capture", undefined]);
});

test("a capture keeps its outcome after an erasure", async () => {
  const capture = async (data: number) =>
    (await STEPS.capture(client, { data, subject: key })).outcome;
  await STEPS.reserve(client);
  expect([await capture(1), await capture(1), await capture(2)]).toEqual([
    "applied",
    "applied_before",
    "conflict",
  ]);
  await client.erase(key);
  expect(await capture(2)).toBe("applied_before");
});

test("invalid calls send nothing", async () => {
  const mute = new Client(ledger.url, { fetch: () => expect.unreachable() });
  const add = (key: string, amount: number) => ({ key, amount });
  const calls = [
    ...[0, NaN, 3_153_600_000_001].map((timeoutMs) => STEPS.reserve(mute, timeoutMs)),
    ...[add("a", 0), add("a+held", -1)].map((debit) => mute.reserve("k", debit, { timeoutMs: 1 })),
    ...[[], [add("a", -1), add("b", 1)], [add("b+held", 1)]].map((adds) => mute.capture("k", adds)),
    ...["k+close", "k/data", "k".repeat(4086)].map((name) => mute.void(name)),
  ];
  for (const error of await Promise.all(calls.map(failure)))
    expect(error).toBeInstanceOf(InvalidArgumentError);
});

test("holds need a book", async () => {
  const reserved = client.reserve("x/1", { key: "x/a", amount: -1 }, { timeoutMs: 1 });
  expect(await failure(reserved)).toMatchObject({ rule: "book_required" });
  expect(await failure(client.void("x/1"))).toMatchObject({ rule: "book_required" });
  expect(await failure(client.capture("x/1", [{ key: "x/b", amount: 1 }]))).toBeInstanceOf(
    HoldNotFoundError,
  );
  expect(await collect(client.range({ prefix: "x/" }))).toEqual([]);
});

test("a broken rule is a definite rejection", async () => {
  const describe = (error: unknown) =>
    error instanceof RuleViolatedError ? [error.rule, error.key] : error;
  const pay = (bounds = {}) => [
    { key: ann, amount: -1, ...bounds },
    { key: shop, amount: 1 },
  ];
  expect(describe(await failure(client.transfer(key, pay())))).toEqual(["minimum", ann]);

  const [broken, valid] = await client.transferMany([
    { key, adds: pay() },
    { key: `${key}/2`, adds: pay({ min: 0 }) },
  ]);
  expect([describe(broken.error), valid.outcome]).toEqual([["minimum", ann], "applied"]);
  expect((await client.transfer(key, pay({ min: 0 }))).outcome).toBe("applied");

  expect(describe(await failure(client.add(ann, 1)))).toEqual(["transfers_only", ann]);
  const writer = client.writer();
  await writer.put(ann, "1");
  await writer.put("note", "1");
  expect(describe(await failure(writer.close()))).toEqual(["transfers_only", ann]);
  expect((await client.get("note"))?.text()).toBe("1");
});
