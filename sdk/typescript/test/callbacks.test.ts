// The user's callbacks never run under a mutex, so they can use the client as a logger would.

import { Client, type Fetch } from "scribe-ledger";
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
