// The user's callbacks never run under a mutex, so they can use the client as a logger would.

import { Client, type Fetch, type Writer } from "scribe-ledger";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { Mutex } from "../dist/base/async.js";
import { Ledger, collect } from "./harness.js";

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());
afterEach(() => vi.restoreAllMocks());

/** Returns a function that counts the tasks that are running under any mutex. */
function countHolders(): () => number {
  let holders = 0;
  const run = Reflect.get(Mutex.prototype, "run");
  vi.spyOn(Mutex.prototype, "run").mockImplementation(function (this: Mutex, task, signal) {
    const counted = () => {
      holders++;
      return task().finally(() => holders--);
    };
    return run.call(this, counted, signal);
  });
  return () => holders;
}

const hinting: Fetch = async (url, init) => {
  const response = await fetch(url, init);
  const headers = new Headers(response.headers);
  headers.set("x-scribe-hint", "advice");
  return new Response(response.body, { status: response.status, headers });
};

test("no callback runs under a mutex", async () => {
  const holders = countHolders();
  const hints: number[] = [];
  const results: number[] = [];
  const onHint = () => void hints.push(holders());
  const fetch = vi.fn(hinting);
  const client = new Client(ledger.url, { verify: ledger.key, fetch, onHint });

  const writer = client.writer({ onResult: () => void results.push(holders()) });
  await writer.put("a", "1");
  await writer.put("a", "2", { ifAbsent: true });
  await writer.close();
  await client.transact(async (tx) => tx.put("b", String(await tx.get("absent"))));

  expect(results).toEqual([0, 0]);
  expect(hints).toEqual(fetch.mock.calls.map(() => 0));
});

test("a callback can write to its own writer", async () => {
  const client = new Client(ledger.url);
  const writer = client.writer({
    flushIntervalMs: Infinity,
    onResult: ({ key }) => {
      if (key === "log/event") void writer.put("log/result", key);
    },
  });
  await writer.put("log/event", "");
  await writer.flush();
  await client.close();

  const entries = await collect(client.range({ prefix: "log/" }));
  expect(entries.map(({ key }) => key)).toEqual(["log/event", "log/result"]);
});

/** Returns a writer whose requests await `hook` first, and a mock that has seen those requests. */
function hookedWriter(hook: (writer: Writer) => Promise<unknown>, flushIntervalMs = Infinity) {
  const hooked = vi.fn<Fetch>(async (url, init) => {
    await hook(writer);
    return fetch(url, init);
  });
  const writer: Writer = new Client(ledger.url, { fetch: hooked }).writer({ flushIntervalMs });
  return { writer, hooked };
}

test("a write from the writer's own request waits for the next request, and causes none", async () => {
  let count = 0;
  const { writer, hooked } = hookedWriter((own) => own.put(`own/request${++count}`, ""));
  await writer.put("own/first", "");
  await writer.flush();
  await writer.flush();
  expect(hooked).toHaveBeenCalledTimes(1);

  await writer.put("own/second", "");
  await writer.close();
  expect(hooked).toHaveBeenCalledTimes(2);
  const entries = await collect(new Client(ledger.url).range({ prefix: "own/" }));
  expect(entries.map(({ key }) => key)).toEqual(["own/first", "own/request1", "own/second"]);
});

test("a request can write to its full writer", async () => {
  const value = "x".repeat(3 << 20);
  const { writer } = hookedWriter((own) => own.put("full/request", value));
  await writer.put("full/1", value);
  await writer.put("full/2", value);
  await writer.close();
  expect(await new Client(ledger.url).get("full/2")).toBeDefined();
});

test("a flush from the writer's own request fails", async () => {
  const errors: unknown[] = [];
  const { writer } = hookedWriter((own) => own.flush().catch((error) => errors.push(error)));
  await writer.put("flushed", "");
  await writer.close();
  expect(String(errors)).toContain("from within");
});

test("a write under another mutex does not wait for a request that needs that mutex", async () => {
  const mutex = new Mutex();
  const value = "x".repeat(3 << 20);
  const { writer } = hookedWriter(() => mutex.waitForTasks());
  await mutex.run(async () => {
    for (const key of ["held/1", "held/2", "held/3"]) await writer.put(key, value);
  });
  await writer.close();
  expect(writer.pending).toBe(0);
});
