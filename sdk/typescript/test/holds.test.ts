// Holds and account rules, against a real node.

import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import {
  AddRejectedError,
  Client,
  type Fetch,
  type HoldCall,
  HoldExceededError,
  HoldNotFoundError,
  InvalidArgumentError,
  OutcomeUnknownError,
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
  action: "reserve" | "increase" | "capture" | "void" | "expire" | "sweep";
  adds?: VectorAdd[];
  timeout?: number;
  step?: string;
  amount?: string;
  exceed?: boolean;
  force?: boolean;
  from?: string;
  to?: string;
  up_to?: string;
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

const readVectors = (file: string) => readFileSync(join(REPOSITORY, "sdk/testdata", file), "utf8");
const FILES = ["holds.json", "sweeps.json"];
const TEXTS = new Map(FILES.map((file) => [file, readVectors(file)]));
const loadAs = (name: string, file = "holds.json") =>
  JSON.parse(TEXTS.get(file)?.replaceAll("{n}", name) ?? "") as Vectors;
const failure = (call: Promise<unknown>) => call.catch((error: unknown) => error);

const ledger = new Ledger().withErasure();
let client: Client;
beforeAll(async () => {
  await ledger.start();
  const body = JSON.stringify(loadAs("").rules);
  await fetch(`${ledger.url}/v1/accounts?new_book=node`, { method: "PUT", body });
  const old = {
    records: "old/transfers/",
    accounts: [{ prefix: "old/a/", unit: "EUR", min: "0" }],
  };
  await fetch(`${ledger.url}/v1/accounts`, { method: "PUT", body: JSON.stringify(old) });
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
    by.reserve(key, { key: ann, amount: -50 }, { timeoutMs }),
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

/** Expires a hold as `scribe holds expire` does. With `waits`, it waits for the deadline. */
async function expire(key: string, waits: boolean): Promise<string> {
  for (;;) {
    const body = JSON.stringify({ key, hold: { action: "expire" } });
    const response = await fetch(`${ledger.url}/v1/transfers`, { method: "POST", body });
    const { outcome, reason, code } = (await response.json()) as {
      outcome?: string;
      reason?: { code: string };
      code: string;
    };
    if (code !== "hold_not_due" || !waits)
      return reason ? `${outcome}:${reason.code}` : (outcome ?? code);
    await setTimeout(100);
  }
}

function send(by: Client, key: string, call: VectorCall): Promise<TransferResult> {
  const { step, exceed, force, timeout = 0, amount = "", from = "", to = "", up_to: upTo } = call;
  const adds = toAdds(call.adds);
  switch (call.action) {
    case "reserve":
      return by.reserve(key, adds[0], { timeoutMs: timeout * 1000 });
    case "increase":
      return by.increase(key, step ?? "", BigInt(amount), { force });
    case "capture":
      return by.capture(key, adds, { ...(step && { step }), exceed, force });
    case "sweep":
      return by.sweep(key, from, to, upTo ? { upTo: BigInt(upTo) } : {});
    default:
      return by.void(key);
  }
}

async function runStep(by: Client, key: string, call: VectorCall, want: string): Promise<string> {
  if (call.action === "expire") return expire(key, want === "applied");
  try {
    const { outcome, reason, swept, proven, amountsUnproven } = await send(by, key, call);
    // The earlier capture of the vectors breaks the maximum that this one states.
    const breaksBound = outcome === "applied_before" && !!call.adds?.some(({ max }) => max);
    const verifies = by === client;
    expect([!!proven, !!amountsUnproven]).toEqual([verifies, verifies && breaksBound]);
    const detail = reason?.code ?? swept;
    return detail === undefined ? outcome : `${outcome}:${detail}`;
  } catch (error) {
    if (error instanceof HoldNotFoundError) return "hold_not_found";
    if (error instanceof HoldExceededError) return "hold_exceeded";
    if (error instanceof AddRejectedError) return error.code;
    throw error;
  }
}

async function runOrder(by: Client, file: string, steps: Step[]): Promise<void> {
  const { key, opening, calls, balances } = loadAs(randomUUID(), file);
  await by.transfer(`${key}/opening`, toAdds(opening));
  const seen: Step[] = [];
  for (const [name, want] of steps) {
    const result = await runStep(by, key, calls[name], want);
    const entries = await by.getMany(balances);
    seen.push([name, result, entries.map((entry) => entry?.json<number>() ?? 0)]);
  }
  expect(seen).toEqual(steps);
}

test.each(FILES)("%s holds for a client that does not verify", async (file) => {
  const plain = new Client(ledger.url);
  for (const steps of loadAs("", file).orders) await runOrder(plain, file, steps);
});

test.each(FILES)("%s holds for concurrent calls of a verifying client", async (file) => {
  await Promise.all(loadAs("", file).orders.map((steps) => runOrder(client, file, steps)));
});

test.each([
  ["reserve", "void", false, "applied"],
  ["void", "void", false, "declined"],
  ["capture", "void", true, "conflict"],
  ["void", "capture", true, "conflict"],
  ["capture", "capture", true, "applied_before"],
] as const)("a %s overtakes a %s", async (first, second, isReserved, want) => {
  if (isReserved) await STEPS.reserve(client);
  const overtaken: Fetch = async (url, init) => {
    if (url.includes("/v1/transfers")) await STEPS[first](client);
    return fetch(url, init);
  };
  const slow = new Client(ledger.url, { verify: ledger.key, fetch: overtaken });
  expect((await STEPS[second](slow)).outcome).toBe(want);
  expect((await client.get(`${ann}+held`))?.json() ?? 0).toBe(0);
});

/** Returns a verifying client that has made its first call, and the paths of its requests since. */
async function counting(next: Fetch = fetch) {
  const paths: string[] = [];
  const count: Fetch = (url, init) => {
    paths.push(new URL(url).pathname);
    return next(url, init);
  };
  const counted = new Client(ledger.url, { verify: ledger.key, fetch: count });
  await counted.get(key);
  await counted.put(randomUUID(), "v", { prove: true });
  paths.length = 0;
  return [counted, paths] as const;
}

test.each([
  ["capture", true, "applied"],
  ["void", true, "applied"],
  ["void", false, "declined"],
  ["reserve", false, "applied"],
] as const)("a %s takes one request (reserved: %s)", async (step, isReserved, outcome) => {
  if (isReserved) await STEPS.reserve(client);
  const [counted, paths] = await counting();
  expect(await STEPS[step](counted)).toMatchObject({ outcome, proven: "current" });
  expect(paths).toEqual(["/v1/transfers"]);
});

test("a list mixes transfers and steps of holds, in one request", async () => {
  const reserve = (key: string, amount: number): HoldCall => ({
    hold: "reserve",
    key,
    debit: { key: ann, amount: -amount },
    timeoutMs: 60_000,
  });
  const adds = (amount: number) => [{ key: shop, amount }];
  const [counted, paths] = await counting();
  const results = await counted.transferMany([
    reserve(key, 80),
    reserve(`${key}/2`, 21),
    { hold: "capture", key, adds: adds(30), data: 1, subject: key },
    { key: `${key}/3`, adds: [{ key: ann, amount: -20 }, ...adds(20)] },
    reserve(`${key}/4`, 50),
    { hold: "void", key: `${key}/4`, data: { by: "ann" } },
    { hold: "void", key: `${key}/5` },
    reserve(`${key}/6`, 10),
    { hold: "capture", key: `${key}/6`, adds: adds(11) },
    { hold: "capture", key: `${key}/7`, adds: adds(1) },
  ]);
  expect(results.map(({ outcome }) => outcome).join(" ")).toBe(
    "applied declined applied applied applied applied declined applied unknown unknown",
  );
  expect(paths).toEqual(["/v1/transfers"]);
  expect(results[2].receipt).toMatchObject({ count: 5, balances: [0n, 70n, 30n] });
  expect(results[8].error).toBeInstanceOf(HoldExceededError);
  expect(results[9].error).toBeInstanceOf(HoldNotFoundError);
});

test.each([true, false])(
  "a void stores its data, which is not compared (%s)",
  async (isReserved) => {
    if (isReserved) await STEPS.reserve(client);
    const data = { by: "ann", id: 2n ** 60n + 1n, count: 2 };
    const first = await client.void(key, { data });
    const [entry] = await collect(client.entries({ from: first.seq, limit: 1 }));
    expect(parseTransferRecord(entry)?.data).toEqual(data);
    expect(JSON.stringify(parseTransferRecord(entry))).toContain(`"id":"${data.id}"`);
    const again = await client.void(key, { data: 2 });
    expect([again.outcome, again.seq]).toEqual([
      isReserved ? "applied_before" : "declined",
      first.seq,
    ]);
  },
);

test.each([
  ["capture", '"amount":"30"', '"amount":"31"'],
  ["capture", /"adds":.*"capture"/, '"hold":{"action":"void"'],
  ["void", '"salt"', '"data":1,"salt"'],
  ["reserve", '"timeout":60', '"timeout":61'],
] as const)("a proxy cannot alter a %s: %s", async (step, from, to) => {
  if (step !== "reserve") await STEPS.reserve(client);
  const [altered] = await counting((url, init) => {
    if (!url.includes("/v1/transfers")) return fetch(url, init);
    const body = Buffer.from(init.body as Uint8Array).toString();
    return fetch(url, { ...init, body: body.replace(from, to) });
  });
  const error = await failure(STEPS[step](altered));
  expect(error).toBeInstanceOf(OutcomeUnknownError);
  expect(error).toMatchObject({ cause: { name: "VerificationError" } });
});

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
    mute.capture("k", [add("k+close", 1)]),
    mute.void("k", { subject: "ann" } as never),
    mute.transferMany([{ hold: "void", key: "k", adds: [] } as HoldCall]),
    mute.transferMany([{ hold: "expire", key: "k" } as never]),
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
  // The node does not decide this book, so each debit must state its minimum.
  const [id, payer] = ["old/transfers/1", "old/a/ann"];
  const pay = (bounds = {}) => [
    { key: payer, amount: -1, ...bounds },
    { key: "old/a/shop", amount: 1 },
  ];
  expect(describe(await failure(client.transfer(id, pay())))).toEqual(["minimum", payer]);

  const [broken, valid] = await client.transferMany([
    { key: id, adds: pay() },
    { key: `${id}/2`, adds: [payer, payer].map((key) => ({ key, amount: 0 })) },
  ]);
  expect([describe(broken.error), valid.outcome]).toEqual([["minimum", payer], "applied"]);
  const { reason } = await client.transfer(id, pay({ min: 0 }));
  expect(reason).toMatchObject({ code: "bound_violated", bound: 0n, source: "request" });
  expect(await failure(client.freezeAccount(payer))).toMatchObject({ rule: "decided_by" });

  expect(describe(await failure(client.add(ann, 1)))).toEqual(["transfers_only", ann]);
  const writer = client.writer();
  await writer.put(ann, "1");
  await writer.put("note", "1");
  expect(describe(await failure(writer.close()))).toEqual(["transfers_only", ann]);
  expect((await client.get("note"))?.text()).toBe("1");
});
