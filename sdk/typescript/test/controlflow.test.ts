// The errors with which a framework's fetch interrupts a page. ../frameworks tests Next.js itself.

import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { Client, type Fetch, OutcomeUnknownError } from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { Ledger, collect } from "./harness.js";

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());

const DYNAMIC = Object.assign(new Error("not static"), { digest: "DYNAMIC_SERVER_USAGE" });
const adds = [
  { key: "a", amount: -1 },
  { key: "b", amount: 1 },
];

const CALLS: Record<string, (client: Client) => Promise<unknown>> = {
  get: (client) => client.get("k"),
  getMany: (client) => client.getMany(["k", "l"]),
  history: (client) => collect(client.history("k")),
  watch: (client) => collect(client.watch()),
  put: (client) => client.put("k", "v"),
  putStream: (client) => client.putStream("k", new Blob(["v"])),
  transact: (client) => client.transact((tx) => tx.get("k")),
  transfer: (client) => client.transfer("t", adds),
  transferMany: (client) => client.transferMany(["t", "u"].map((key) => ({ key, adds }))),
  writer: async (client) => {
    const writer = client.writer();
    await writer.put("k", "v");
    await writer.close();
  },
};

const prerendering = new AsyncLocalStorage<boolean>();
const frameworkFetch: Fetch = (url, init) =>
  prerendering.getStore() ? Promise.reject(DYNAMIC) : fetch(url, init);

describe.each([false, true])("verify: %s", (verifies) => {
  const connect = (fetch: Fetch) =>
    new Client(ledger.url, { fetch, ...(verifies && { verify: ledger.key }) });

  test.each(Object.keys(CALLS))("%s passes the error on without a retry", async (name) => {
    const send = vi.fn<Fetch>().mockRejectedValue(DYNAMIC);
    await expect(CALLS[name](connect(send))).rejects.toBe(DYNAMIC);
    expect(send).toHaveBeenCalledOnce();
  });

  test("a combined transfer does not get the error of another", async () => {
    const client = connect(frameworkFetch);
    const pay = () => client.transfer(randomUUID(), adds);
    const results = await Promise.allSettled([prerendering.run(true, pay), pay()]);
    expect(results).toMatchObject([{ reason: DYNAMIC }, { value: { outcome: "applied" } }]);
  });
});

test.each([
  { digest: "HANGING_PROMISE_REJECTION" },
  { digest: "NEXT_REDIRECT;replace;/login;307;" },
  { code: "NEXT_STATIC_GEN_BAILOUT" },
  { $$typeof: Symbol.for("react.postpone") },
])("%o is control flow", async (fields) => {
  const error = Object.assign(new Error("redirect"), fields);
  const send = vi.fn<Fetch>().mockRejectedValue(error);
  await expect(CALLS.putStream(new Client(ledger.url, { fetch: send }))).rejects.toBe(error);
  expect(send).toHaveBeenCalledOnce();
});

test("control flow does not hide an attempt that may have been applied", async () => {
  const send = vi.fn<Fetch>().mockRejectedValue(DYNAMIC);
  send.mockRejectedValueOnce(new TypeError("fetch failed"));
  const client = new Client(ledger.url, { fetch: send });
  await expect(client.put("k", "v")).rejects.toThrow(OutcomeUnknownError);
});

test("a writer does not give the error of a background flush to another caller", async () => {
  const send = vi.fn(frameworkFetch);
  const client = new Client(ledger.url, { fetch: send, attempts: 1 });
  const writer = client.writer({ flushIntervalMs: 1 });
  await prerendering.run(true, () => writer.put("log", "first"));
  await vi.waitUntil(() => send.mock.calls.length > 0, 60_000);
  await writer.put("log", "second");
  await writer.close();
  const versions = await collect(client.history("log"));
  expect(versions.map((entry) => entry.text())).toEqual(["second", "first"]);
});
