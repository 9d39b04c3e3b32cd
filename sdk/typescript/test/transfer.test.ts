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
import { findVerdict } from "../dist/transfer/record.js";
import { parseFields } from "../dist/transfer/request.js";
import { Ledger, collect, jsonOnly, loadVectors, problemOf } from "./harness.js";

const ledger = new Ledger().withErasure();
const keyOf = (name: string) => readFileSync(join(ledger.dir, name), "utf8").trim();
const failure = (call: Promise<unknown>) => call.catch((error: unknown) => error);
const outcomesOf = (results: TransferResult[]) => results.map(({ outcome }) => outcome);
const repeat = <T>(count: number, item: T) => Array<T>(count).fill(item);

const ROUTE = "/v1/transfers";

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

/** Returns a fetch that passes each of the first requests of transfers to its own step. */
function scripted(...steps: Step[]): Fetch {
  return (url, init) => {
    const step = url.includes(ROUTE) && steps.shift();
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

function respond(status: number, problem: { code: string }): Step {
  const headers = { "content-type": "application/problem+json" };
  return () => Promise.resolve(new Response(problemOf(problem.code, problem), { status, headers }));
}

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

interface Listed {
  results?: Record<string, unknown>[];
}

/** Passes the first result of a response to `edit`. */
function editResult(edit: (result: Record<string, unknown>) => void, step = pass): Step {
  return async (send, init) => {
    const body = (await (await step(send, init)).json()) as Listed & Record<string, unknown>;
    edit(body.results?.[0] ?? body);
    return Response.json(body);
  };
}

/** Replaces the result of the first transfer of a list with a problem. */
function withProblem(status: number, code: string): Step {
  return editResult((result) => (result.problem = JSON.parse(problemOf(code, { status }))));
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
    adds: {
      key: string;
      amount: string;
      min?: string;
      max?: string;
      if_exists?: boolean;
      force?: boolean;
    }[];
    data: string;
    hold?: { action: HoldStep["action"]; timeout?: string };
  };
  content_type: string;
  record: string;
  want: string;
  reason?: object;
}

function toAdds({ request }: RecordVector): TransferAdd[] {
  return request.adds.map(({ key, amount, min, max, if_exists, force }) => ({
    key,
    amount: BigInt(amount),
    ...(min && { min: BigInt(min) }),
    ...(max && { max: BigInt(max) }),
    ifExists: if_exists,
    force,
  }));
}

// Holds and force need a real book, so those vectors run without a node.
const recordVectors = loadVectors<RecordVector>("transfers");
const needsBook = ({ request, record }: RecordVector) =>
  !!request.hold || record.includes('"hold":{') || request.adds.some((add) => add.force);
const ofBooks = recordVectors.filter(needsBook);
const others = recordVectors.filter((v) => !ofBooks.includes(v));

test.each(ofBooks)("vector: $name", (vector) => {
  const { hold, data } = vector.request;
  const step = hold && { action: hold.action, timeoutMs: Number(hold.timeout) * 1000 || undefined };
  // The vector has all adds of the record, and a request only those that its caller gives.
  const all = toAdds(vector);
  const closesHold = !!step && step.action !== "reserve" && all.length > 0;
  const adds = closesHold ? all.slice(2) : all.slice(0, step && 1);
  const request = parseFields({ key: "t", adds, data: JSON.parse(data) }, step);
  const toEntry = (text: string, contentType = "application/json;kind=transfer") =>
    ({ contentType, value: new TextEncoder().encode(text) }) as never;
  const stored = toEntry(vector.record, vector.content_type);
  const reserved = closesHold && [
    { key: all[1].key, amount: String(all[0].amount) },
    { key: all[0].key, amount: String(-all[0].amount) },
  ];
  const reservation = { outcome: "applied", hold: { action: "reserve", timeout: "1" } };
  const first = JSON.stringify({ ...reservation, adds: reserved, salt: "0".repeat(32) });
  const values = closesHold
    ? { first: toEntry(first), own: stored, closing: stored }
    : { first: stored };

  const verdict = findVerdict(request, values);
  expect(verdict?.outcome).toBe(vector.want);
  const reason = verdict?.outcome === "declined" ? verdict.record.reason : undefined;
  const shown = reason && {
    ...reason,
    key: reason.key || undefined,
    balance: reason.balance?.toString(),
    bound: reason.bound?.toString(),
  };
  expect(shown).toEqual(vector.reason);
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
    { adds: [...pay(1), { key: shop, amount: 0, force: true }] },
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
  const reads = verifies ? 3 : 0;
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
    expect(requests()).toEqual([ROUTE]);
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

  test("a decline takes one request, and outlasts a top-up", async () => {
    await admin.add(ann, 30);
    const [client, requests] = await counting();
    const first = await client.transfer(id, pay(70));
    expect(requests()).toEqual([ROUTE]);
    const reason = { code: "bound_violated", key: ann, balance: 30n, bound: 0n, source: "request" };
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

  test("a redelivery may state other bounds", async () => {
    await admin.add(ann, 100);
    const client = connect();
    await client.transfer(id, pay(70));
    const again = (min: number) =>
      client.transfer(id, [{ key: ann, amount: -70, min }, pay(70)[1]]);
    const results = [await again(30), await again(31)];
    expect(outcomesOf(results)).toEqual(repeat(2, "applied_before"));
    expect(results.map((r) => r.amountsUnproven)).toEqual([undefined, verifies || undefined]);
  });

  test("a record's key need not be UTF-8", async () => {
    const key = new Uint8Array([...Buffer.from(id), 255]);
    const results = await connect().transferMany(
      [1, 1, 2].map((data) => ({ key, adds: pay(0), data })),
    );
    expect(outcomesOf(results)).toEqual(["applied", "applied_before", "conflict"]);
    expect(results[2].existing?.keyBytes).toEqual(key);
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
    const redeliverer = connect();
    expect(outcomesOf(await redeliverer.transferMany(both))).toEqual([
      "applied_before",
      "declined",
    ]);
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

  test("a salt that an altered attempt has used leaves the outcome unknown", async () => {
    const client = connect(scripted(respond(422, { code: "idempotency_mismatch" })));
    await expect(client.transfer(id, pay(0))).rejects.toThrow(OutcomeUnknownError);
  });

  test("a rejection is certain only if no earlier attempt can have arrived", async () => {
    const forbid = respond(403, { code: "forbidden" });
    const busy = respond(503, { code: "no_leader" });
    const errorAfter = (first: Step) =>
      failure(connect(scripted(first, forbid)).transfer(id, pay(0)));
    expect(await errorAfter(busy)).toBeInstanceOf(ForbiddenError);
    expect(await errorAfter(loseRequest)).toBeInstanceOf(OutcomeUnknownError);

    const listedAfter = async (first: Step, status: number, code: string) => {
      const client = connect(scripted(first, withProblem(status, code)));
      const [{ error }, other] = await client.transferMany(payments(2, { adds: pay(0) }));
      expect(other.outcome).toMatch(/^applied/);
      return error;
    };
    expect(await listedAfter(busy, 403, "forbidden")).toBeInstanceOf(ForbiddenError);
    expect(await listedAfter(loseRequest, 403, "forbidden")).toBeInstanceOf(OutcomeUnknownError);
    expect(await listedAfter(busy, 504, "outcome_unknown")).toBeInstanceOf(OutcomeUnknownError);
  });

  test.each([
    [256, [ROUTE]],
    [257, [ROUTE, ROUTE]],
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

  test("large transfers are divided among lists", async () => {
    const sizes = [400_000, 400_000, 400_000, 400_000, 1_100_000];
    const transfers = payments(5).map(({ key }, i) => ({
      key,
      adds: pay(0),
      data: "x".repeat(sizes[i]),
    }));
    const [client, requests] = await counting();
    expect(outcomesOf(await client.transferMany(transfers))).toEqual(repeat(5, "applied"));
    expect(requests()).toEqual(repeat(3, ROUTE));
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
  ])("after %s, the list is repeated with the same salts", async (_, step) => {
    await admin.add(ann, 3);
    const [client, requests] = await counting(scripted(step));
    const results = await client.transferMany([...payments(3), { key: id, adds: pay(9) }]);
    expect(outcomesOf(results)).toEqual(["applied", "applied", "applied", "declined"]);
    expect(requests().filter((path) => path === ROUTE)).toHaveLength(2);
    expect(await balance(shop)).toBe(3);
  });

  test("after a request has failed, the later transfers are certainly not made", async () => {
    const [client, requests] = await counting(
      scripted(loseResponse, respond(403, { code: "forbidden" })),
    );
    const results = await client.transferMany(payments(257, { adds: pay(0) }));
    expect(results.map(({ error }) => error?.name)).toEqual([
      ...repeat(256, "OutcomeUnknownError"),
      "UnavailableError",
    ]);
    expect(requests()).toEqual([ROUTE, ROUTE]);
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
    expect(requests()).toEqual([ROUTE, ROUTE]);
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
    expect(requests()).toEqual([ROUTE]);
  });

  test.each([
    [200, 1],
    [201, 2],
  ])("%i transfers of five entries take %i requests", async (count, want) => {
    const [client, requests] = await counting();
    await client.transferMany(payments(count, { adds: [...pay(0), ...pay(0)] }));
    expect(requests()).toEqual(repeat(want, ROUTE));
  });

  test.each([0, 255])("an unknown top-up prevents a decline, %i transfers later", async (gap) => {
    await admin.put(`${id}/top-up/data`, "taken");
    const others = payments(gap, { adds: [shop, shop].map((key) => ({ key, amount: 0 })) });
    const results = await connect().transferMany([
      topUp(10, { subject: "ann" }),
      ...others,
      { key: `${id}/dependent`, adds: pay(7) },
      { key: `${id}/free`, adds: pay(0) },
      topUp(10),
    ]);
    const undecided = { error: { code: "earlier_undecided" } };
    expect(results.slice(-3)).toMatchObject([undecided, { outcome: "applied" }, undecided]);
    expect(await admin.getMany([`${id}/dependent`, `${id}/top-up`])).toEqual([null, null]);
  });

  test.each([
    ["the request fails", respond(400, { code: "bad_request" }), 3],
    ["the response is lost", loseResponse, 3],
    ["its problem is earlier_undecided", withProblem(409, "earlier_undecided"), 2],
    ["its problem is an outage", withProblem(503, "key_store_unavailable"), 2],
  ])("a combined call is sent again alone if %s", async (_, step, want) => {
    const [client, requests] = await counting(scripted(step));
    const results = await Promise.all(payments(2).map(({ key }) => client.transfer(key, pay(0))));
    expect(outcomesOf(results)).toEqual(["applied", "applied"]);
    expect(requests().filter((path) => path === ROUTE)).toHaveLength(want);
  });

  test("the rejection of a combined call is not certain after a lost list", async () => {
    const forbid = respond(403, { code: "forbidden" });
    const [client] = await counting(scripted(loseResponse, forbid, forbid));
    const errors = await Promise.all(
      payments(2).map(({ key }) => failure(client.transfer(key, pay(0)))),
    );
    expect(errors).toEqual(repeat(2, expect.any(OutcomeUnknownError)));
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
    expect(requests().filter((path) => path === ROUTE)).toHaveLength(1);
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

  test("a redelivery notices altered amounts, and marks those without commitments", async () => {
    await admin.add(ann, 9);
    const [altered, uncommitted, honest] = payments(3);
    const adds = [
      { key: ann, amount: "-1" },
      { key: shop, amount: "1" },
    ];
    const value = JSON.stringify({ outcome: "applied", adds, salt: "0".repeat(32) });
    const store = (by: Client, { key }: Transfer, amount: number) =>
      by.batch([
        { op: "put", key, value, contentType: "application/json;kind=transfer" },
        ...pay(amount).map((add) => ({ op: "add", ...add }) as const),
      ]);
    await store(admin, altered, 2);
    await store(new Client(ledger.url, { accessKey: keyOf("admin") }), uncommitted, 1);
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

  test("a result whose proofs are missing is sent again, and stays this call's", async () => {
    const withoutProofs: Step = async (send) => {
      const body = (await (await send()).json()) as object;
      return Response.json({ ...body, answer: undefined, state: undefined });
    };
    const next = scripted(withoutProofs);
    let sent = 0;
    const [client] = await counting((url, init) => {
      if (url.includes(ROUTE)) sent++;
      const isDown = sent === 1 && url.includes("/v1/proof/");
      return isDown ? respond(500, { code: "internal" })(() => fetch(url), init) : next(url, init);
    });
    const results = await client.transferMany([topUp(1), ...payments(2)]);
    expect([outcomesOf(results), sent]).toEqual([["applied", "applied", "declined"], 2]);
  });

  const raiseMinimum = alterRequest('"min":"0"}', '"min":"9"}');
  const hideRecord = (result: Record<string, unknown>) => delete result.record;
  const restoreMinimum = (result: Record<string, unknown>) =>
    (result.record = String(result.record).replace('"min":"9"', '"min":"0"'));
  const alterAmounts: Step = (send, init) =>
    alterRequest('"amount":"-1"', '"amount":"-2"')(
      (changed) => alterRequest('"amount":"1"', '"amount":"2"')(send, { ...init, ...changed }),
      init,
    );
  const precedeWith =
    (step: Step): Step =>
    (send, init) =>
      step(send, init).then(() => send());
  const inventDecline = (result: Record<string, unknown>) => {
    const reason = { code: "bound_violated", key: ann, balance: "9", bound: "9", source: "rules" };
    const record = JSON.parse(String(result.record)) as object;
    const declined = { outcome: "declined", reason };
    Object.assign(result, { ...declined, record: JSON.stringify({ ...record, ...declined }) });
  };
  const claimUnsent: Step = async (send, { body }) => {
    const sent = JSON.parse(Buffer.from(body as Uint8Array).toString()) as {
      transfers?: { key: string }[];
      key: string;
    };
    (sent.transfers?.[0] ?? sent).key += "/elsewhere";
    return editResult(hideRecord)(() => send({ body: JSON.stringify(sent) }), {});
  };

  describe.each(["alone", "in a list"])("a proxy cannot falsify a transfer %s", (form) => {
    test.each([
      ["other amounts", alterAmounts],
      ["other amounts as another call's", editResult(hideRecord, alterAmounts)],
      ["no minimum", alterRequest(',"min":"0"', "")],
      ["no minimum as another call's", editResult(hideRecord, alterRequest(',"min":"0"', ""))],
      ["other data", alterRequest('"order":7', '"order":8')],
      ["an altered attempt before the true one", precedeWith(alterAmounts)],
      ["a subject", alterRequest('"salt"', '"subject":"ann","salt"')],
      ["another balance", alterResponse('"balances":["8"', '"balances":["7"')],
      ["a missing balance", alterResponse('"balances":["8",', '"balances":[')],
      ["a provoked decline", raiseMinimum],
      ["a provoked decline with the request's record", editResult(restoreMinimum, raiseMinimum)],
      ["a provoked decline as another call's", editResult(hideRecord, raiseMinimum)],
      ["an invented decline", editResult(inventDecline)],
      ["an outcome without any record", claimUnsent],
    ])("with %s", async (_, step) => {
      await admin.add(ann, 9);
      const client = connect(scripted(step));
      const transfers = payments(3, { data: { order: 7 } });
      const [{ key, adds, data }] = transfers;
      const [{ error }, ...others] =
        form === "alone"
          ? [{ error: await failure(client.transfer(key, adds, { data })) }]
          : await client.transferMany(transfers);
      expect(error).toBeInstanceOf(OutcomeUnknownError);
      expect((error as Error).cause).toBeInstanceOf(VerificationError);
      expect(others).toMatchObject(repeat(form === "alone" ? 0 : 2, { outcome: "applied" }));
    });
  });

  test("this call's decline does not pass as another's", async () => {
    const error = await failure(connect(scripted(editResult(hideRecord))).transfer(id, pay(1)));
    expect(error).toMatchObject({ cause: { message: expect.stringContaining("withholds") } });
  });

  test.each([
    ["5", "declined"],
    ["4", "unknown"],
  ])("a stored decline with the balance %s is %s if the account has 5", async (claimed, want) => {
    await admin.add(ann, 5);
    // Outside a book, any writer can store a record. The proxy does so, with this call's salt.
    const storeDecline: Step = async (_, { body }) => {
      const text = Buffer.from(body as Uint8Array).toString();
      const [{ adds, salt }] = (JSON.parse(text) as { transfers: Record<string, unknown>[] })
        .transfers;
      const reason = {
        code: "bound_violated",
        key: ann,
        balance: claimed,
        bound: "0",
        source: "request",
      };
      const record = JSON.stringify({ outcome: "declined", reason, adds, salt });
      const options = { contentType: "application/json;kind=transfer", ifAbsent: true };
      const { seq, time } = await connect().put(id, record, options);
      const result = { key: id, outcome: "declined", seq: Number(seq), time, reason, record };
      return Response.json({ results: [result] });
    };
    const [result] = await connect(scripted(storeDecline)).transferMany([
      { key: id, adds: pay(7) },
    ]);
    expect(result.outcome).toBe(want);
    if (result.error) expect(result.error.message).toContain("does not explain the decline");
  });
});
