// An account's terms, and the declines that they cause.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  AddRejectedError,
  Client,
  type Fetch,
  ForbiddenError,
  InvalidArgumentError,
  OutcomeUnknownError,
  type TransferAdd,
  parseAccountTerms,
} from "scribe-ledger";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { balanceOf } from "../dist/balance.js";
import { type AccountTerms, applyTermsChange, termsOf } from "../dist/terms.js";
import { isExplained } from "../dist/transfer/decline.js";
import { parseRecord } from "../dist/transfer/parse.js";
import { Ledger, collect, loadVectors, problemOf } from "./harness.js";

type Texts = Partial<Record<string, string | boolean>>;
const vectors = loadVectors("terms") as unknown as {
  content_types: { content_type: string; want: Texts }[];
  changes: { terms: Texts; change: Texts; want: Texts | null }[];
};

/** Converts the bounds of terms or of a change. */
function withBigints(texts: Texts): AccountTerms {
  const convert = (text: unknown) => (/^-?\d+$/.test(String(text)) ? BigInt(String(text)) : text);
  const fields = Object.entries(texts).map(([name, text]) => [name, convert(text)]);
  return Object.fromEntries(fields) as AccountTerms;
}

test.each(vectors.content_types)("vector: $content_type", ({ content_type, want }) => {
  expect(parseAccountTerms({ contentType: content_type })).toEqual(withBigints(want));
});

test.each(vectors.changes)("vector: $terms with $change", ({ terms, change, want }) => {
  const after = applyTermsChange(withBigints(terms), withBigints(change));
  expect(after ?? null).toEqual(want && withBigints(want));
});

interface DeclineVector {
  name: string;
  record: string;
  previous: { value: string; content_type: string } | null;
  is_explained: boolean;
}

test.each(loadVectors<DeclineVector>("declines"))("vector: $name", (vector) => {
  const { previous } = vector;
  const record = parseRecord(vector.record);
  const balance = previous ? balanceOf(previous.value) : undefined;
  const account = { balance, terms: termsOf(previous?.content_type ?? "") };
  expect(record?.reason && isExplained(record, record.reason, account)).toBe(vector.is_explained);
});

test("an invalid change sends nothing", async () => {
  const mute = new Client("127.0.0.1:1", { fetch: () => expect.unreachable() });
  const limits = [{}, { min: undefined, max: 1 }, { min: 2, max: 1 }, { min: 0.5 }, { min: "0" }];
  for (const options of limits)
    await expect(mute.limitAccount("a", options as never)).rejects.toThrow(InvalidArgumentError);
  await expect(mute.freezeAccount("a", { min: 0 } as never)).rejects.toThrow(InvalidArgumentError);
});

describe.each(["unverified", "admin", "tenant"])("%s", (kind) => {
  const ledger = new Ledger();
  const keyOf = (name: string) => readFileSync(join(ledger.dir, name), "utf8").trim();
  const failure = (call: Promise<unknown>) => call.catch((error: unknown) => error);
  const verifies = kind !== "unverified";
  const connect = (fetch?: Fetch, name = verifies ? kind : "admin") =>
    new Client(ledger.url, {
      accessKey: keyOf(name),
      fetch,
      ...(verifies && { verify: ledger.key }),
    });

  let client: Client;
  const paths: string[] = [];
  beforeAll(async () => {
    await ledger.start();
    await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
    for (const name of ["tenant", "clerk"])
      await ledger.scribe(
        ...`key add ${name} --to ${name} --tenant t --access-key-file admin`.split(" "),
      );
    const accounts = [
      { prefix: "t/a/", unit: "EUR", min: "0" },
      { prefix: "t/a/bank/", min: "none" },
    ];
    const book = { records: "t/pay/", terms_by: ["tenant"], force_by: ["tenant"], accounts };
    const response = await fetch(`${ledger.url}/v1/accounts?new_book=node`, {
      method: "PUT",
      headers: { authorization: `Bearer ${keyOf("admin")}` },
      body: JSON.stringify(book),
    });
    expect(response.ok, await response.text()).toBe(true);
    client = connect((url, init) => {
      paths.push(new URL(url).pathname);
      return fetch(url, init);
    });
  });
  afterAll(() => ledger.remove());

  let [serial, ann] = [0, ""];
  const pay = (amount: number, more?: Partial<TransferAdd>, by = client) =>
    by.transfer(`t/pay/${++serial}`, [
      { key: ann, amount: -amount, ...more },
      { key: "t/a/bank/main", amount },
    ]);
  beforeEach(async () => {
    ann = `t/a/änn-${++serial}`;
    await pay(-30);
    paths.length = 0;
  });

  test("a limit replaces the book's bound, and each call takes one request", async () => {
    const declined = { code: "bound_violated", key: ann, balance: 30n };
    expect((await pay(31)).reason).toEqual({ ...declined, bound: 0n, source: "rules" });
    const receipt = await client.limitAccount(ann, { min: -50, max: 40n });
    expect((await pay(81)).reason).toEqual({ ...declined, bound: -50n, source: "terms" });
    expect((await pay(-11)).reason).toEqual({ ...declined, bound: 40n, source: "terms" });
    expect((await pay(80)).receipt?.balances?.[0]).toBe(-50n);
    expect(paths).toHaveLength(5);

    const terms = { min: -50n, max: 40n, state: "open" };
    const [paid, limited] = await collect(client.history(ann));
    const signed = kind === "tenant" || undefined;
    expect(receipt).toEqual({ seq: limited.seq, time: limited.time, balance: 30n, terms, signed });
    expect(JSON.stringify(receipt)).toContain('"min":"-50"');
    expect(parseAccountTerms(paid)).toEqual(terms);
    const lifted = await client.limitAccount(ann, { min: "none", max: "rules" });
    expect(lifted.terms).toEqual({ min: "none", state: "open" });
  });

  test("a freeze declines debits that are not forced, but not the capture of a hold", async () => {
    const hold = `t/pay/hold-${serial}`;
    await client.reserve(hold, { key: ann, amount: -10 }, { timeoutMs: 60_000 });
    await client.freezeAccount(ann);
    expect((await client.limitAccount(ann, { min: 1 })).terms).toEqual({
      min: 1n,
      state: "frozen",
    });
    expect((await pay(1)).reason).toEqual({ code: "account_frozen", key: ann, balance: 20n });
    const captured = await client.capture(hold, [{ key: "t/a/bank/main", amount: 4 }]);
    expect(captured.outcome).toBe("applied");
    expect((await pay(100, { force: true })).receipt?.balances?.[0]).toBe(-74n);
    expect(await client.unfreezeAccount(ann)).toMatchObject({ terms: { state: "open" } });

    const clerk = connect(undefined, "clerk");
    expect(await failure(pay(1, { force: true }, clerk))).toBeInstanceOf(ForbiddenError);
    expect(await failure(clerk.freezeAccount(ann))).toBeInstanceOf(ForbiddenError);
  });

  test("only an empty account is closed, and only reopening opens it", async () => {
    expect(await failure(client.closeAccount(ann))).toMatchObject({ rule: "terms" });
    await pay(30);
    expect(await client.closeAccount(ann)).toMatchObject({
      balance: 0n,
      terms: { state: "closed" },
    });
    expect((await pay(-1)).reason?.code).toBe("account_closed");
    const error = await failure(client.unfreezeAccount(ann));
    expect(error).toBeInstanceOf(AddRejectedError);
    expect(error).toMatchObject({ code: "account_closed" });
    await client.reopenAccount(ann);
    expect((await pay(-1)).outcome).toBe("applied");
    expect(await failure(client.freezeAccount(`${ann}x`))).toMatchObject({ code: "key_not_found" });
  });

  test("a repeated change returns its receipt, and changes nothing", async () => {
    const options = { idempotencyKey: `freeze-${serial}` };
    const { seq } = await client.freezeAccount(ann, options);
    await client.unfreezeAccount(ann);
    expect(await connect().freezeAccount(ann, options)).toMatchObject({ seq, replayed: true });
    expect((await pay(1)).outcome).toBe("applied");
  });

  test("statements, redeliveries, evidence and copies work with terms", async () => {
    await client.limitAccount(ann, { min: -5 });
    const adds = [
      { key: ann, amount: -35 },
      { key: "t/a/bank/main", amount: 35 },
    ];
    const key = `t/pay/again-${serial}`;
    await client.transfer(key, adds);
    const again = await client.transfer(key, adds);
    expect([again.outcome, again.amountsUnproven]).toEqual(["applied_before", undefined]);
    const [line] = await collect(client.statement(ann));
    expect([line.amount, line.transferKey]).toEqual([-35n, key]);
    expect((await client.add(ann, 0)).balance).toBe(-5n);
    const { balances } = await connect(undefined, "admin").evidence({
      start: ann,
      end: `${ann}!`,
      history: true,
    });
    expect(balances.map(({ amount }) => amount)).toEqual([30n, 0n, -35n, 0n]);

    const { contentType = "", value = "" } = (await client.get(ann)) ?? {};
    await client.put(`t/copy-${serial}`, value, { contentType });
    const copy = await client.get(`t/copy-${serial}`);
    expect(copy?.contentType).toBe("application/json;kind=balance;min=-5");
  });

  if (!verifies) return;

  const answer = (from: string, to: string) => async (response: Promise<Response>) =>
    new Response((await (await response).text()).replace(from, to));
  const notFound = () => {
    const headers = { "content-type": "application/problem+json" };
    return Promise.resolve(new Response(problemOf("key_not_found"), { status: 404, headers }));
  };

  test.each<[string, string, (send: () => Promise<Response>) => Promise<Response>]>([
    ["drops the freeze", '{"state":"open"}', (send) => answer('"open"', '"frozen"')(send())],
    ["adds a limit", '{"state":"frozen","min":"none"}', (send) => send()],
    [
      "invents a limit",
      '{"state":"frozen"}',
      (send) => answer('"state"', '"min":"1","state"')(send()),
    ],
    ["alters the balance", '{"state":"frozen"}', (send) => answer('"30"', '"31"')(send())],
    ["denies the account", "", notFound],
  ])("a proxy that %s is noticed", async (_, body, respond) => {
    const proxy: Fetch = (url, init) =>
      init.method === "PATCH" ? respond(() => fetch(url, { ...init, body })) : fetch(url, init);
    const error = await failure(connect(proxy).freezeAccount(ann));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(error).toMatchObject({ cause: { name: "VerificationError" } });
  });

  test("a proxy cannot make a freeze reopen an account", async () => {
    await pay(30);
    await client.closeAccount(ann);
    const body = '{"state":"frozen","reopen":true}';
    const proxy: Fetch = (url, init) =>
      fetch(url, init.method === "PATCH" ? { ...init, body } : init);
    expect(await failure(connect(proxy).freezeAccount(ann))).toBeInstanceOf(OutcomeUnknownError);
  });
});
