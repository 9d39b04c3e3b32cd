// A transfer's key has one outcome, for every call and every kind of access key.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  Client,
  type ClientOptions,
  ConditionFailedError,
  type Fetch,
  ForbiddenError,
  type HoldStep,
  InvalidArgumentError,
  OutcomeUnknownError,
  type Transfer,
  type TransferAdd,
  type TransferResult,
  UnavailableError,
  VerificationError,
} from "scribe-ledger";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { evaluateRecord, toApplyingBatch, toDecliningBatch } from "../dist/transfer/record.js";
import { parseFields } from "../dist/transfer/request.js";
import { Ledger, collect, jsonOnly, loadVectors, problemOf } from "./harness.js";

const ledger = new Ledger().withErasure();
const keyOf = (name: string) => readFileSync(join(ledger.dir, name), "utf8").trim();
const failure = (call: Promise<unknown>) => call.catch((error: unknown) => error);
const outcomesOf = (results: TransferResult[]) => results.map(({ outcome }) => outcome);
const repeat = <T>(count: number, item: T) => Array<T>(count).fill(item);

const LIST = "/v1/stream";
const BATCH = "/v1/batch";

let admin: Client;
beforeAll(async () => {
  await ledger.start();
  await ledger.scribe("key", "add", "admin", "--role", "admin", "--to", "admin");
  for (const args of [
    "tenant --to tenant --tenant t --manage-subjects",
    "wallet --to wallet --role writer --append-only --allow-adds",
  ])
    await ledger.scribe(...`key add ${args} --access-key-file admin`.split(" "));
  admin = new Client(ledger.url, { accessKey: keyOf("admin"), verify: ledger.key });
});
afterAll(() => ledger.remove());

type Step = (
  send: (init?: RequestInit) => Promise<Response>,
  init: RequestInit,
) => Promise<Response>;

/** Returns a fetch that passes each of the first writes to its own step. */
function scripted(...steps: Step[]): Fetch {
  return (url, init) => {
    const step = /\/v1\/(?:batch|stream)/.test(url) && steps.shift();
    if (!step) return fetch(url, init);
    return step((changes) => fetch(url, { ...init, signal: null, ...changes }), init);
  };
}

const pass: Step = (send) => send();
const loseRequest: Step = () => Promise.reject(new Error("connection lost"));
const loseResponse: Step = async (send, init) => {
  await send();
  return loseRequest(send, init);
};

function respond(status: number, problem: { code: string; op_index?: number }): Step {
  const headers = { "content-type": "application/problem+json" };
  return () => Promise.resolve(new Response(problemOf(problem.code, problem), { status, headers }));
}

/** Replaces text in a request. In a list, the replacement must have the same length. */
function alterRequest(from: string, to: string): Step {
  return (send, { body }) => {
    const text = Buffer.from(body as Uint8Array).toString("latin1");
    expect(text).toContain(from);
    return send({ body: Buffer.from(text.replace(from, to), "latin1") });
  };
}

function alterResponse(from: string, to: string): Step {
  return async (send) => {
    const response = await send();
    const text = Buffer.from(await response.arrayBuffer()).toString("latin1");
    expect(text).toContain(from);
    return new Response(Buffer.from(text.replace(from, to), "latin1"), response);
  };
}

let [serial, id, ann, shop] = [0, "", "", ""];
beforeEach(() => {
  serial++;
  [id, ann, shop] = ["t/pay", "t/änn", "t/shop"].map((name) => `${name}-${serial}`);
});

const pay = (amount: number): TransferAdd[] => [
  { key: ann, amount: -amount, min: 0 },
  { key: shop, amount },
];
const payments = (count: number, more?: Partial<Transfer>): Transfer[] =>
  Array.from({ length: count }, (_, i) => ({ key: `${id}/${i}`, adds: pay(1), ...more }));
const topUp = (amount: number, more?: Partial<Transfer>): Transfer => ({
  key: `${id}/top-up`,
  adds: [
    { key: "t/bank", amount: -amount },
    { key: ann, amount },
  ],
  ...more,
});
const balance = async (key: string) => (await admin.get(key))?.json<number>();

interface RecordVector {
  name: string;
  request: {
    adds: { key: string; amount: string; min?: string; max?: string; if_exists?: boolean }[];
    data: string;
    hold?: { action: HoldStep["action"]; timeout?: string };
  };
  is_written?: boolean;
  content_type: string;
  record: string;
  want: string;
  reason?: object;
}

function toAdds({ request }: RecordVector): TransferAdd[] {
  return request.adds.map(({ key, amount, min, max, if_exists }) => ({
    key,
    amount: BigInt(amount),
    ...(min && { min: BigInt(min) }),
    ...(max && { max: BigInt(max) }),
    ifExists: if_exists,
  }));
}

// A node stores the record of a hold only as a step of a real hold, so those vectors need no node.
const recordVectors = loadVectors<RecordVector>("transfers");
const ofHolds = recordVectors.filter((v) => v.request.hold ?? v.record.includes('"hold":{'));
const others = recordVectors.filter((v) => !ofHolds.includes(v));

test.each(ofHolds)("vector: $name", (vector) => {
  const { hold, data } = vector.request;
  const request = parseFields({ key: "t", adds: toAdds(vector), data: JSON.parse(data) });
  request.hold = hold && {
    action: hold.action,
    timeoutMs: Number(hold.timeout) * 1000 || undefined,
  };
  const value = new TextEncoder().encode(vector.record);
  const stored = { contentType: vector.content_type, value };
  const verdict = evaluateRecord(request, stored as never);
  expect(verdict.outcome).toBe(vector.want);
  const reason = verdict.outcome === "declined" ? verdict.reason : undefined;
  const shown = reason && {
    ...reason,
    key: reason.key || undefined,
    balance: reason.balance?.toString(),
  };
  expect(shown).toEqual(vector.reason);
  if (!vector.is_written) return;

  const [put] = reason ? toDecliningBatch(request, reason) : toApplyingBatch(request);
  const dropSalt = (text: string) => text.replace(/"salt":"\w+"/, "");
  expect(dropSalt(Buffer.from(put.value).toString())).toBe(dropSalt(vector.record));
});

test.each(others)("vector: $name", async (vector) => {
  const { seq } = await admin.put(id, vector.record, { contentType: vector.content_type });
  await admin.put(ann, vector.request.data);
  const data = (await admin.get(ann))?.json({ bigint: true });
  const result = await admin.transfer(id, toAdds(vector), { data });
  expect(result).toMatchObject({ outcome: vector.want, seq });
  expect(JSON.parse(JSON.stringify(result))).toEqual(
    expect.objectContaining(vector.reason ? { reason: vector.reason } : { seq: String(seq) }),
  );
  expect(result.existing?.text()).toBe(vector.want === "conflict" ? vector.record : undefined);
});

const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);

// Each row has the data of a record as another client may write it, and that of the redelivery.
test.each([
  ["the deepest data of a request", nested(1999), JSON.parse(nested(1999)), "applied_before"],
  ["deeper data than any request has", nested(9999), [], "conflict"],
  ["a huge integer", "9".repeat(5000), BigInt("9".repeat(5000)), "applied_before"],
  ["a huge exponent", "1e400", 10n ** 400n, "applied_before"],
  ["half of a surrogate pair", '{"\\ud800":"\\udc00"}', { "\ud800": "\udc00" }, "applied_before"],
])("a record with %s is still a record", async (_, stored, data: unknown, outcome) => {
  const adds = [ann, shop].map((key) => ({ key, amount: 0 }));
  const fields = { outcome: "applied", adds: adds.map(({ key }) => ({ key, amount: "0" })) };
  const value = `${JSON.stringify(fields).slice(0, -1)},"data":${stored},"salt":"${"0".repeat(32)}"}`;
  await admin.batch([
    { op: "put", key: id, value, contentType: "application/json;kind=transfer" },
    ...adds.map((add) => ({ op: "add", ...add }) as const),
  ]);
  expect((await collect(admin.statement(shop)))[0].transferKey).toBe(id);
  expect((await admin.transfer(id, adds, { data })).outcome).toBe(outcome);
});

describe.each([undefined, "ann"])(
  "a record with the deepest data and the subject %s",
  (subject) => {
    const adds = () => [ann, shop].map((key) => ({ key, amount: 0 }));
    const redeliver = (data: unknown, client = admin) =>
      client.transfer(id, adds(), { data, ...(subject && { subject }) });

    /** Writes a transfer as another client would. `unknown` is the value of an unknown field. */
    async function store(data: string, unknown = "null") {
      const listed = JSON.stringify(adds().map(({ key }) => ({ key, amount: "0" })));
      const last = subject ? '"has_subject":true' : `"data":${data}`;
      const value = `{"outcome":"applied","adds":${listed},"salt":"${"0".repeat(32)}","x":${unknown},${last}}`;
      const wrapped = {
        key: `${id}/data`,
        value: `{"data":${data}}`,
        contentType: "application/json",
      };
      await admin.batch([
        { op: "put", key: id, value, contentType: "application/json;kind=transfer" },
        ...(subject ? [{ op: "put", ...wrapped, subject } as const] : []),
        ...adds().map((add) => ({ op: "add", ...add }) as const),
      ]);
    }

    test("is a conflict for other data, and its own data is not sent", async () => {
      await store(nested(10_000));
      for (const other of [[], JSON.parse(nested(2000))])
        expect((await redeliver(other)).outcome).toBe("conflict");
      const offline = new Client(ledger.url, { fetch: () => expect.unreachable() });
      const error = await failure(redeliver(JSON.parse(nested(10_000)), offline));
      expect(error).toEqual(new InvalidArgumentError("a transfer's data is nested too deeply"));
    });

    test("is no conflict if the deep part does not count", async () => {
      const deep = nested(9999).replace("[]", String.raw`["]\"\\"]`);
      await store(`{"a":${deep},"a":1.0,"b":"[\\"","c":${nested(1999)}}`, nested(10_000));
      const data = { a: 1, b: '["', c: JSON.parse(nested(1999)) as unknown };
      expect((await redeliver(data)).outcome).toBe("applied_before");
      expect((await redeliver({ ...data, a: 2 })).outcome).toBe("conflict");
    });
  },
);

test.each([
  ["minimum", { min: 0 }, { min: "0" }],
  ["maximum", { max: -2 }, { max: "-2" }],
  ["ifExists", { ifExists: true }, { if_exists: true }],
])("an earlier call that has broken its %s has an unknown outcome", async (_, bound, recorded) => {
  const adds = [
    { key: ann, amount: "-1", ...recorded },
    { key: shop, amount: "1" },
  ];
  const value = JSON.stringify({ outcome: "applied", adds, salt: "0".repeat(32) });
  await admin.batch([
    { op: "put", key: id, value, contentType: "application/json;kind=transfer" },
    { op: "add", key: ann, amount: -1 },
    { op: "add", key: shop, amount: 1 },
  ]);
  const error = await failure(admin.transfer(id, [{ key: ann, amount: -1, ...bound }, pay(1)[1]]));
  expect(error).toBeInstanceOf(OutcomeUnknownError);
  expect((error as Error).cause).toBeInstanceOf(VerificationError);
});

test("an invalid transfer is rejected before anything is sent", async () => {
  const client = new Client(ledger.url, { fetch: () => expect.unreachable() });
  const deep: unknown = JSON.parse("[".repeat(2001) + "]".repeat(2001));
  const invalid: Partial<Transfer>[] = [
    { key: "" },
    { key: `${id}/data` },
    { key: ann },
    { key: "k".repeat(4092), subject: "ann" },
    { adds: [] },
    { adds: [{ key: ann, amount: 0 }] },
    { adds: [...pay(1), { key: shop, amount: 1 }] },
    { adds: pay(0.5) },
    { adds: [...pay(1), { key: shop, amount: 0, min: undefined }] },
    { adds: [...pay(1), { key: shop, amount: 0, ifAbsent: true } as TransferAdd] },
    { adds: [...pay(1), { key: new Uint8Array([255]), amount: 0 }] },
    { subject: undefined },
    { data: () => 1 },
    { data: deep },
  ];
  for (const change of invalid) {
    const { key, adds, ...options } = { key: id, adds: pay(1), ...change };
    await expect(client.transfer(key, adds, options)).rejects.toThrow(InvalidArgumentError);
    const many = client.transferMany([...payments(2), { key, adds, ...options }]);
    await expect(many).rejects.toThrow(/^transfer 2: /);
  }
  await expect(client.transferMany(payments(10_001))).rejects.toThrow("at most 10,000");
  expect(await client.transferMany([])).toEqual([]);
});

test("half of a surrogate pair is stored as U+FFFD, but only in a transfer", async () => {
  const data = { "\udc00": ["cut \ud83d", "😀", "\\ud83d", "\\\ud83d"] };
  await admin.transfer(id, pay(0), { data });
  const stored = { "\ufffd": ["cut \ufffd", "😀", "\\ud83d", "\\\ufffd"] };
  expect((await admin.get(id))?.json()).toMatchObject({ data: stored });
  expect((await admin.transfer(id, pay(0), { data })).outcome).toBe("applied_before");
  await admin.putJson(ann, data);
  expect((await admin.get(ann))?.json()).toEqual(data);
});

test.each([
  [2048, 2],
  [2049, 3],
])("redeliveries %i entries apart take %i state proofs", async (distance, want) => {
  const transfers = payments(2, { adds: pay(0) });
  const [{ seq: first = 0n }] = await admin.transferMany([transfers[0]]);
  const filler = { op: "put", key: "t/filler", value: "" } as const;
  for (const count of [1000, 1000, distance - 2003]) await admin.batch(repeat(count, filler));
  const [{ seq: second = 0n }] = await admin.transferMany([transfers[1]]);
  let proofs = 0;
  const count: Fetch = (url, init) => {
    if (url.includes("/v1/proof/state")) proofs++;
    return fetch(url, init);
  };
  const client = new Client(ledger.url, {
    accessKey: keyOf("admin"),
    verify: ledger.key,
    fetch: count,
  });
  const again = await client.transferMany(transfers);
  expect(again).toEqual(
    [first, second].map((seq) => ({ outcome: "applied_before", seq, proven: "current" })),
  );
  // The ledger may have appended records of its own in between.
  expect(proofs).toBe(second - first > 2048n ? 3 : want);
});

describe.each(["unverified", "admin", "tenant", "wallet"])("%s", (kind) => {
  const verifies = kind !== "unverified";
  const proven = verifies ? "current" : undefined;
  const signed = kind === "tenant" || undefined;
  /** The reads of a redelivery: its record, the entries after it, and their preceding versions. */
  const reads = verifies ? 3 : 1;
  const notABalance = kind === "wallet" ? "forbidden" : "not_an_integer";
  const connect = (fetch?: Fetch, options?: ClientOptions) =>
    new Client(ledger.url, {
      accessKey: keyOf(verifies ? kind : "admin"),
      fetch,
      ...(verifies && { verify: ledger.key }),
      ...options,
    });

  /** Returns a client that has made its first call, and a function that takes its requests since. */
  async function counting(next: Fetch = fetch, options?: ClientOptions) {
    const paths: string[] = [];
    const client = connect((url, init) => {
      paths.push(new URL(url).pathname);
      return next(url, init);
    }, options);
    await client.get(id);
    await client.put(`t/${crypto.randomUUID()}`, "v"); // The endpoint passes its check.
    paths.length = 0;
    return [client, () => paths.splice(0)] as const;
  }

  test("only the first call is told applied, and other content is a conflict", async () => {
    await admin.add(ann, 100);
    const [client, requests] = await counting();
    const first = await client.transfer(id, pay(70), { data: { order: 7n } });
    expect(requests()).toEqual([BATCH]);
    const { seq } = first;
    expect(first).toEqual({ outcome: "applied", seq, proven, signed, receipt: expect.anything() });
    expect(first.receipt).toMatchObject({ firstSeq: seq, count: 3, balances: [30n, 70n] });
    expect(first.receipt?.committed).toBe(verifies || undefined);
    expect(JSON.parse(JSON.stringify(first))).toMatchObject({
      receipt: { balances: ["30", "70"] },
    });

    const again = await client.transfer(id, pay(70), { data: { order: 7 } });
    expect(again).toEqual({ outcome: "applied_before", seq, proven, signed });
    expect(requests()).toHaveLength(1 + reads);
    const other = await client.transfer(id, pay(7), { data: { order: 7 } });
    expect(other).toMatchObject({ outcome: "conflict", seq, existing: { op: "put", proven } });
    expect(other.existing?.json()).toEqual({
      outcome: "applied",
      adds: [
        { key: ann, amount: "-70", min: "0" },
        { key: shop, amount: "70" },
      ],
      data: { order: 7 },
      salt: expect.stringMatching(/^[0-9a-f]{32}$/),
    });
    expect(await balance(ann)).toBe(30);
  });

  test("a decline outlasts a top-up", async () => {
    await admin.add(ann, 30);
    const first = await connect().transfer(id, pay(70));
    const reason = { code: "bound_violated", key: ann, balance: 30n };
    expect(first).toEqual({
      outcome: "declined",
      seq: (await admin.get(id))?.seq,
      proven,
      signed,
      reason,
    });
    await admin.add(ann, 100);
    expect(await connect().transfer(id, pay(70))).toEqual(first);
    expect(await balance(shop)).toBeUndefined();
  });

  test("a missing key and an overflow decline, but other rejections record nothing", async () => {
    const client = connect();
    const credit = [
      { key: ann, amount: -1 },
      { key: shop, amount: 1, ifExists: true },
    ];
    const missing = await client.transfer(`${id}/missing`, credit, { subject: "ann" });
    expect(missing.reason).toEqual({ code: "key_not_found", key: shop });
    const largest = 2n ** 127n - 1n;
    await admin.add(shop, largest);
    const overflow = await client.transfer(`${id}/overflow`, credit);
    expect(overflow.reason).toEqual({ code: "integer_overflow", key: shop, balance: largest });
    await admin.put(shop, "text");
    await expect(client.transfer(id, credit)).rejects.toMatchObject({ code: notABalance });
    await admin.put(`${id}/data`, "taken");
    const blocked = client.transfer(id, pay(0), { subject: "ann" });
    await expect(blocked).rejects.toThrow(ConditionFailedError);
    expect(await admin.get(id)).toBeNull();
  });

  test("one of several concurrent calls is told applied", async () => {
    await admin.add(ann, 70);
    const results = await Promise.all(repeat(4, 0).map(() => connect().transfer(id, pay(70))));
    expect(outcomesOf(results).sort()).toEqual(["applied", ...repeat(3, "applied_before")]);
  });

  test("a decline yields to a call that has applied the transfer meanwhile", async () => {
    const overtake: Step = async (send) => {
      await admin.add(ann, 70);
      await admin.transfer(id, pay(70));
      return send();
    };
    const result = await connect(scripted(pass, overtake)).transfer(id, pay(70));
    expect(result.outcome).toBe("applied_before");
  });

  test("an erasure leaves the outcome, and a redelivery creates no new subject key", async () => {
    const subject = `person-${serial}`;
    const options = { subject, data: { card: "card of Ann" } };
    await admin.add(ann, 70);
    const client = connect();
    const both = [id, `${id}/late`].map((key) => ({ key, adds: pay(70), ...options }));
    expect(outcomesOf(await client.transferMany(both))).toEqual(["applied", "declined"]);
    expect((await admin.get(id))?.text()).not.toContain(options.data.card);
    const data = await client.get(`${id}/data`);
    expect([data?.subject, data?.json()]).toEqual([subject, { data: options.data }]);
    const outcomeWith = async (content: object, amount = 70) =>
      (await client.transfer(id, pay(amount), content)).outcome;
    expect(await outcomeWith(options)).toBe("applied_before");
    expect(await outcomeWith({ ...options, data: 1 })).toBe("conflict");
    expect(await outcomeWith({ ...options, subject: "other" })).toBe("conflict");
    expect(await outcomeWith({ data: options.data })).toBe("conflict");

    const eraser = kind === "tenant" ? client : admin;
    await eraser.erase(subject);
    const [redeliverer, requests] = await counting();
    expect(outcomesOf(await redeliverer.transferMany(both))).toEqual([
      "applied_before",
      "declined",
    ]);
    expect(requests()).not.toContain(LIST);
    expect(await outcomeWith({ ...options, data: 1 })).toBe("applied_before");
    expect(await outcomeWith(options, 7)).toBe("conflict");
    expect(await eraser.describeSubject(subject)).toMatchObject({ liveKeys: 0 });
  });

  test("an erased foreign value is a conflict without an entry", async () => {
    const subject = `person-${serial}`;
    const { seq } = await admin.put(id, "secret", { subject });
    await admin.erase(subject);
    expect(await connect().transfer(id, pay(0))).toEqual({
      outcome: "conflict",
      seq,
      proven,
      signed,
    });
  });

  test("a lost response is retried, or leaves an unknown outcome without a key", async () => {
    await admin.add(ann, 140);
    const retried = await connect(scripted(loseResponse)).transfer(`${id}/retried`, pay(70));
    expect(retried.outcome).toBe("applied");
    const client = connect(scripted(loseResponse), { attempts: 1 });
    const error = await failure(client.transfer(id, pay(70)));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(error).toMatchObject({ idempotencyKey: undefined, message: /repeat the transfer$/ });
    expect((await client.transfer(id, pay(70))).outcome).toBe("applied_before");
    expect(await balance(shop)).toBe(140);
  });

  test("an altered attempt whose response is lost leaves the outcome unknown", async () => {
    const alter = alterRequest('"amount":"0"', '"amount":"1"');
    const step: Step = (send, init) => loseResponse(() => alter(send, init), init);
    await expect(connect(scripted(step)).transfer(id, pay(0))).rejects.toMatchObject({
      name: "OutcomeUnknownError",
      cause: { code: "idempotency_mismatch" },
    });
  });

  test("a decline that is not recorded is not reported", async () => {
    const client = connect(scripted(pass, respond(403, { code: "forbidden" })));
    await expect(client.transfer(id, pay(70))).rejects.toThrow(OutcomeUnknownError);
  });

  test("a false claim that the record exists gives no result", async () => {
    const lie = respond(412, { code: "precondition_failed", op_index: 0 });
    await expect(connect(scripted(lie)).transfer(id, pay(0))).rejects.toThrow(OutcomeUnknownError);
  });

  test.each([
    [256, [LIST]],
    [257, [LIST, BATCH]],
    [258, [LIST, LIST]],
  ])("%i transfers share their requests and proofs", async (count, expected) => {
    await admin.add(ann, count);
    const [client, requests] = await counting();
    const results = await client.transferMany(payments(count));
    expect(outcomesOf(results)).toEqual(repeat(count, "applied"));
    expect(requests()).toEqual(expected);
    expect(results.at(-1)?.receipt?.balances).toEqual([0n, BigInt(count)]);
    const again = await client.transferMany(payments(count));
    expect(again).toEqual(
      results.map(({ seq }) => ({ outcome: "applied_before", seq, proven, signed })),
    );
    expect(requests()).toHaveLength(expected.length * (1 + reads));
  });

  test("large transfers are divided among lists, or sent alone", async () => {
    const sizes = [400_000, 400_000, 400_000, 400_000, 1_100_000];
    const transfers = payments(5).map(({ key }, i) => ({
      key,
      adds: pay(0),
      data: "x".repeat(sizes[i]),
    }));
    const [client, requests] = await counting();
    expect(outcomesOf(await client.transferMany(transfers))).toEqual(repeat(5, "applied"));
    expect(requests()).toEqual([LIST, LIST, BATCH]);
  });

  test("each transfer of a call has its own result, also with duplicate keys", async () => {
    await admin.add(ann, 100);
    await admin.put("t/text", "text");
    const results = await connect().transferMany([
      { key: id, adds: pay(70) },
      { key: id, adds: pay(70) },
      { key: id, adds: pay(7) },
      { key: `${id}/large`, adds: pay(31) },
      { key: `${id}/large`, adds: pay(31) },
      { key: `${id}/text`, adds: [...pay(1), { key: "t/text", amount: 0 }] },
      { key: `${id}/erasable`, adds: pay(0), subject: "ann" },
      { key: `${id}/erasable`, adds: pay(0), subject: "ann" },
    ]);
    expect(outcomesOf(results).join(" ")).toBe(
      "applied applied_before conflict declined declined unknown applied applied_before",
    );
    expect(results[4]).toEqual(results[3]);
    expect(JSON.parse(JSON.stringify(results[5]))).toEqual({
      outcome: "unknown",
      error: {
        name: results[5].error?.name,
        code: notABalance,
        message: results[5].error?.message,
      },
    });
    expect(await balance(ann)).toBe(30);
  });

  test.each([
    ["a lost response", loseResponse],
    ["a lost request", loseRequest],
    ["a node that knows no lists of batches", respond(400, { code: "bad_request" })],
    ["a server error", respond(500, { code: "internal" })],
  ])("after %s, each transfer is repeated alone", async (_, step) => {
    await admin.add(ann, 3);
    const [client, requests] = await counting(scripted(step));
    const results = await client.transferMany([...payments(3), { key: id, adds: pay(9) }]);
    expect(outcomesOf(results)).toEqual(["applied", "applied", "applied", "declined"]);
    expect(requests().filter((path) => path === LIST)).toHaveLength(1);
    expect(await balance(shop)).toBe(3);
  });

  test("a rejection that is not final leaves the transfers of a lost list unknown", async () => {
    const forbid = respond(403, { code: "forbidden" });
    const client = connect(scripted(loseResponse, forbid, forbid));
    const results = await client.transferMany(payments(2, { adds: pay(0) }));
    expect(results.map(({ error }) => error)).toEqual(repeat(2, expect.any(OutcomeUnknownError)));
  });

  test("an outage does not cost every transfer its retries", async () => {
    let isDown = false;
    const down = scripted(...repeat(2000, respond(503, { code: "no_leader" })));
    const send: Fetch = (url, init) => (isDown ? down : fetch)(url, init);
    const [client, requests] = await counting(send, { attempts: 2 });
    isDown = true;
    const results = await client.transferMany(payments(1000));
    expect(outcomesOf(results)).toEqual(repeat(1000, "unknown"));
    expect(results.at(-1)?.error).toBeInstanceOf(UnavailableError);
    expect(requests().length).toBeLessThan(40);
  });

  test("a canceled call has unknown results", async () => {
    const signal = AbortSignal.abort("enough");
    const results = await connect().transferMany(payments(2), { signal });
    expect(results).toMatchObject(repeat(2, { outcome: "unknown", error: { cause: "enough" } }));
    await expect(connect().transfer(id, pay(0), { signal })).rejects.toBe("enough");
  });

  test.each([{}, { subject: "ann" }])("a list is decided in its order: %o", async (more) => {
    const [early, paid, late] = payments(3, { adds: pay(7) });
    const results = await connect().transferMany([
      early,
      topUp(10, more),
      paid,
      late,
      { ...early, adds: pay(1) },
    ]);
    expect(outcomesOf(results)).toEqual(["declined", "applied", "applied", "declined", "conflict"]);
    expect([results[0].reason?.balance, results[3].reason?.balance]).toEqual([0n, 3n]);
  });

  test.each([0, 100])("declines share their requests, with a balance of %i", async (funds) => {
    await admin.add(ann, funds);
    const [client, requests] = await counting();
    const bills = payments(200).map(({ key }, i) => ({ key, adds: pay(i % 2 ? 500 : 1) }));
    const results = await client.transferMany(bills);
    expect(outcomesOf(results)).toEqual(
      repeat(100, [funds ? "applied" : "declined", "declined"]).flat(),
    );
    expect(results[1].reason?.balance).toBe(funds ? 99n : 0n);
    expect(requests()).toHaveLength(verifies ? 3 : 2);
  });

  test("a round has at most 1,000 operations, and ends before an add to one of its records", async () => {
    const [client, requests] = await counting();
    await client.transferMany(payments(201, { adds: [...pay(0), ...pay(0)] }));
    expect(requests()).toEqual([LIST, BATCH]);
    const [declined, onRecord] = await client.transferMany([
      { key: id, adds: pay(1) },
      { key: `${id}/next`, adds: [...pay(0), { key: id, amount: 0 }] },
    ]);
    expect([declined.outcome, onRecord.error]).toMatchObject(["declined", { code: notABalance }]);
  });

  test("without the key store, only subjects and the declines that depend on them are unknown", async () => {
    const down = respond(503, { code: "key_store_unavailable" });
    const [client, requests] = await counting(scripted(down, down), { attempts: 1 });
    const results = await client.transferMany([
      topUp(10, { subject: "ann" }),
      { key: `${id}/erasable`, adds: pay(0), subject: "ann" },
      { key: `${id}/dependent`, adds: pay(7) },
      { key: `${id}/free`, adds: pay(0) },
      topUp(10),
    ]);
    expect(outcomesOf(results)).toEqual(["unknown", "unknown", "unknown", "applied", "unknown"]);
    expect(requests().filter((path) => path === BATCH)).toHaveLength(3);
    expect(await admin.getMany([`${id}/dependent`, `${id}/top-up`])).toEqual([null, null]);
  });

  test("concurrent calls share a list, and each has its own result", async () => {
    await admin.add(ann, 1);
    await admin.put("t/text", "text");
    const [client, requests] = await counting();
    const [invalid, ...results] = await Promise.all([
      failure(client.transfer(`${id}/text`, [...pay(0), { key: "t/text", amount: 0 }])),
      client.transfer(id, pay(1)),
      client.transfer(id, pay(1)),
      client.transfer(`${id}/large`, pay(2)),
    ]);
    expect(invalid).toMatchObject({ code: notABalance });
    expect(outcomesOf(results).sort()).toEqual(["applied", "applied_before", "declined"]);
    expect(requests()[0]).toBe(LIST);
  });

  test("a combined call outlasts another's cancellation, and a response that hangs", async () => {
    await admin.add(ann, 2);
    const controller = new AbortController();
    const hang: Step = async (send, { signal }) => {
      controller.abort("enough");
      await send();
      if (signal && !signal.aborted) await once(signal, "abort");
      throw new Error("aborted");
    };
    const [client] = await counting(scripted(hang));
    const canceled = failure(
      client.transfer(`${id}/canceled`, pay(0), { signal: controller.signal }),
    );
    expect((await client.transfer(id, pay(1))).outcome).toBe("applied");
    expect(await canceled).toMatchObject({ name: "OutcomeUnknownError", cause: "enough" });
    expect(await balance(ann)).toBe(1);
  });

  test.each([1, 300])(
    "a payout to %i sellers is named in statements, and can be redelivered",
    async (count) => {
      const adds = Array.from({ length: count }, (_, i) => [
        { key: ann, amount: -i },
        { key: `${shop}/${i}`, amount: i },
      ]).flat();
      const client = connect();
      await admin.batch([
        { op: "put", key: `${id}/memo`, value: "" },
        { op: "add", key: `${shop}/0`, amount: 5 },
      ]);
      const { seq } = await client.transfer(id, adds, { subject: "ann" });
      const [line, plain] = await collect(client.statement(`${shop}/0`));
      expect([line.transferKey, plain.transferKey]).toEqual([id, undefined]);
      expect([line.others.length, line.incomplete]).toEqual(count > 1 ? [0, true] : [3, false]);
      const reordered = [adds[1], adds[0], ...adds.slice(2)];
      const again = await client.transfer(id, reordered, { subject: "ann" });
      expect(again).toEqual({ outcome: "applied_before", seq, proven, signed });
    },
  );

  if (kind === "tenant") {
    test.each([{}, { subject: "ann" }])(
      "a foreign key fails only its transfer: %o",
      async (more) => {
        const transfers = [id, "other/pay"].map((key) => ({ key, adds: pay(0), ...more }));
        const [own, foreign] = await connect().transferMany(transfers);
        expect(own.outcome).toBe("applied");
        expect(foreign.error).toBeInstanceOf(ForbiddenError);
      },
    );
  }

  if (!verifies) return;

  const withoutCommitments: Step = (send, init) => {
    const headers = new Headers(init.headers);
    headers.delete("x-scribe-commit");
    return send({ headers });
  };

  test("a redelivery notices altered amounts, and marks those without commitments", async () => {
    await admin.add(ann, 9);
    const [altered, uncommitted, honest] = payments(3);
    await connect(scripted(alterRequest('"amount":"-1"', '"amount":"-2"'))).transferMany([altered]);
    await connect(scripted(withoutCommitments)).transferMany([uncommitted]);
    await connect().transferMany([honest]);
    for (const client of [connect(), connect(jsonOnly())]) {
      const results = await client.transferMany([altered, uncommitted, honest]);
      expect(outcomesOf(results)).toEqual(["unknown", "applied_before", "applied_before"]);
      expect(results[0].error?.cause).toBeInstanceOf(VerificationError);
      expect(results.map((result) => result.amountsUnproven)).toEqual([undefined, true, undefined]);
    }
  });

  test.each([
    [502, "cold_unavailable", 3],
    [409, "proof_unavailable", 1],
  ])("after %i %s, the amounts are unproven without a retry", async (status, code, want) => {
    const transfers = payments(2, { adds: pay(0) });
    await admin.transferMany(transfers);
    let failed = 0;
    const client = connect((url, init) => {
      if (!url.endsWith("?values=1")) return fetch(url, init);
      failed++;
      return respond(status, { code })(() => fetch(url, init), init);
    });
    const marked = { outcome: "applied_before", amountsUnproven: true };
    expect(await client.transferMany(transfers)).toMatchObject([marked, marked]);
    expect(failed).toBe(want);
  });

  describe.each([1, 3])("a proxy cannot alter one of %i transfers", (count) => {
    test.each([
      ["amount", alterRequest('"amount":"-1"', '"amount":"-2"')],
      ["bound", alterRequest('"min":"0"}', '"max":"9"}')],
      ["data", alterRequest('\\"order\\":7', '\\"order\\":8')],
      ["balance", alterResponse('"balances":["8"', '"balances":["7"')],
      ["commitment", withoutCommitments],
    ])("in its %s", async (part, step) => {
      await admin.add(ann, 9);
      const client = connect(scripted(step));
      const [first, ...others] = await client.transferMany(payments(count, { data: { order: 7 } }));
      expect(first.error).toBeInstanceOf(OutcomeUnknownError);
      expect(first.error?.cause).toBeInstanceOf(VerificationError);
      expect(outcomesOf(others)).toEqual(
        repeat(count - 1, part === "commitment" ? "unknown" : "applied"),
      );
    });

    test("by removing the record's condition", async () => {
      const transfers = payments(count, { adds: pay(0) });
      await admin.transferMany(transfers);
      const step = alterRequest(',"if_none_match":"*"', " ".repeat(20));
      const [first] = await connect(scripted(step)).transferMany(transfers);
      // The node forbids an append-only key the altered batch, which a list then repeats alone.
      expect(first.outcome).toBe(kind === "wallet" && count > 1 ? "applied_before" : "unknown");
    });

    test("to have it declined", async () => {
      await admin.add(ann, 9);
      const step = alterRequest('"min":"0"}', '"min":"9"}');
      const results = await connect(scripted(step)).transferMany(payments(count));
      expect(outcomesOf(results)).toEqual(repeat(count, "applied"));
    });
  });
});
