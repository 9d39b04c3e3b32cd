// A value that JSON cannot hold is rejected, instead of being stored as null or {}.

import { runInNewContext } from "node:vm";
import { Client, InvalidArgumentError } from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger } from "./harness.js";

const ledger = new Ledger();
let client: Client;
beforeAll(async () => {
  await ledger.start();
  client = new Client(ledger.url);
});
afterAll(() => ledger.remove());

const adds = [
  { key: "a", amount: -1 },
  { key: "b", amount: 1 },
];
const writes: ((value: unknown) => Promise<unknown>)[] = [
  (value) => client.putJson("lossy", value),
  (json) => client.batch([{ op: "put", key: "lossy", json }]),
  (value) => client.transact((tx) => tx.putJson("lossy", value)),
  (value) => client.writer().putJson("lossy", value),
  (data) => client.transfer("lossy", adds, { data }),
  (data) => client.transferMany([{ key: "lossy", adds, data }]),
];

const foreign = (source: string): unknown => runInNewContext(source);
const retagged = (name: string) =>
  foreign(`new (class extends ${name} { get [Symbol.toStringTag]() { return "Own"; } })()`);
const shared = { cents: 1 };

class Money {
  readonly #cents = 7;
  get cents() {
    return this.#cents;
  }
}

class Command {
  run() {
    return 7;
  }
}

test.each<[unknown, string]>([
  [NaN, "value is NaN, which JSON cannot hold; pass a finite number"],
  [{ id: 1n, lines: [0, { cents: Infinity }] }, "value.lines[1].cents is Infinity"],
  [{ a: shared, b: shared, "a b": [shared, -Infinity] }, 'value["a b"][1] is -Infinity'],
  [{ "": { "": NaN } }, 'value[""][""] is NaN'],
  [[new Number(NaN)], "value[0] is NaN"],
  [foreign("new Number(Infinity)"), "value is Infinity"],
  [{ items: new Map() }, "value.items is a Map, which JSON cannot hold; convert it with Object."],
  [new Set([1]), "value is a Set, which JSON cannot hold; convert it with [...set]"],
  [new (class extends Map {})(), "value is a Map"],
  [new Proxy(new Set(), {}), "value is a Set"],
  [foreign("({ items: new Map() })"), "value.items is a Map"],
  [retagged("Map"), "value is a Map"],
  [retagged("Set"), "value is a Set"],
  [{ total: { toJSON: () => NaN } }, "value.total is NaN"],
  [{ toJSON: () => ({ tags: new Set() }) }, "value.tags is a Set"],
  [{ cause: new Error("declined") }, "value.cause is an Error, whose message JSON would lose"],
  [Object.assign(new TypeError("declined"), { code: 7 }), "value is an Error"],
  [foreign("new Error('declined')"), "value is an Error"],
  [new DOMException("declined"), "value is an Error"],
  [{ total: Promise.resolve(7) }, "value.total is a Promise, which JSON cannot hold; await it"],
  [{ at: new Date("") }, "value.at is an invalid Date"],
  [new Date(NaN), "value is an invalid Date"],
  [[new Headers({ id: "7" })], "value[0] is of the class Headers, which JSON would store as {}"],
  [new ArrayBuffer(1), "value is of the class ArrayBuffer"],
  [new URLSearchParams("a=1"), "value is of the class URLSearchParams"],
  [new Blob(["a"]), "value is of the class Blob"],
  [/a/, "value is of the class RegExp"],
  [[1].values(), "which JSON would store as {}"],
  [new Money(), "value is of the class Money"],
  [{ total: () => 7 }, "value.total is a function"],
  [[Symbol("paid")], "value[0] is a symbol"],
])("every write rejects lossy value %#", async (value, message) => {
  for (const write of writes) {
    const error = await write(value).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect(error).toHaveProperty("message", expect.stringContaining(message));
  }
  expect(await client.get("lossy")).toBeNull();
});

class Tally extends Map<string, number> {
  toJSON() {
    return Object.fromEntries(this);
  }
}

test.each<[unknown, string]>([
  [{ gone: undefined, kept: null }, '{"kept":null}'],
  [{ at: new Date(0) }, '{"at":"1970-01-01T00:00:00.000Z"}'],
  [new Tally([["book", 2]]), '{"book":2}'],
  [{ hidden: NaN, toJSON: () => 1 }, "1"],
  [[new Number(1.5), 2n ** 64n, "NaN"], '[1.5,18446744073709551616,"NaN"]'],
  [{ [Symbol.toStringTag]: "Order", id: 7 }, '{"id":7}'],
  [[{}, [], Object.create(null), foreign("({})"), new Command()], "[{},[],{},{},{}]"],
  [Object.assign(new Money(), { currency: "EUR" }), '{"currency":"EUR"}'],
  [Object.assign(new Error("declined"), { toJSON: () => "declined" }), '"declined"'],
  [new URL("https://example.com/"), '"https://example.com/"'],
])("value %# is stored", async (value, text) => {
  await client.putJson("kept", value);
  expect((await client.get("kept"))?.text()).toBe(text);
});

test.each(["9007199254740993", "-9007199254740993", "1152921504606846976", "9".repeat(400)])(
  "json() rejects integer %#, which it would change",
  async (digits) => {
    await client.put("large", `{"a\\"":[${digits}]}`);
    const version = await client.get("large");
    expect(() => version?.json()).toThrow("bigint: true");
    expect(version?.json({ bigint: true })).toEqual({ 'a"': [BigInt(digits)] });
  },
);

test("json() rejects an integer with a fraction of zeros, which it would change", async () => {
  await client.put("large", "[-9007199254740993.00, 2.0]");
  const version = await client.get("large");
  expect(() => version?.json()).toThrow("bigint: true");
  expect(version?.json({ bigint: true })).toEqual([-9007199254740993n, 2]);
});

test.each([
  "9007199254740992.0",
  "9007199254740991",
  "9007199254740992",
  "100000000000000000000",
  "0.12345678901234567890",
  "1e300",
  '{"9007199254740993":"a\\"9007199254740993"}',
])("json() reads %s", async (text) => {
  await client.put("fitting", text);
  expect((await client.get("fitting"))?.json()).toEqual(JSON.parse(text));
});
