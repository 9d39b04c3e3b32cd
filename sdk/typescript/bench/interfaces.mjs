// The TypeScript driver of the interfaces benchmark in bench/features. Each line of standard input is a
// job, and the script prints a line when it has made that job's calls. It is JavaScript because
// stripping types would count towards the start of the process.

import { createInterface } from "node:readline";
import { Client } from "scribe-ledger";

const DEBIT = { key: "shop/accounts/payer", amount: -1 };
const CREDIT = { key: "shop/accounts/payee", amount: 1 };
const ADDS = [DEBIT, CREDIT];

const { BENCH_URL, BENCH_VERIFIERS, BENCH_ACCESS_KEY, BENCH_STATE_FILE } = process.env;
const ledger = new Client(BENCH_URL, {
  verify: BENCH_VERIFIERS,
  accessKey: BENCH_ACCESS_KEY,
  ...(BENCH_STATE_FILE && {
    trust: (await import("scribe-ledger/node")).trustFile(BENCH_STATE_FILE),
  }),
});

/**
 * Each function makes one call, and reports whether it has the expected result.
 *
 * @type {Record<string, (key: string, size: number, value: Uint8Array) => Promise<boolean>>}
 */
const calls = {
  get: async (key) => Boolean(await ledger.get(key)),
  put: async (key, _, value) => Boolean((await ledger.put(key, value, { prove: true })).proof),
  async range(start, limit) {
    const entries = await Array.fromAsync(ledger.range({ start, end: "shop/p", limit }));
    return entries.length === limit;
  },
  async query(eq, size) {
    const entries = await Array.fromAsync(ledger.query("by-customer", { eq }));
    return entries.length === size;
  },
  async statement(account, limit) {
    const lines = await Array.fromAsync(ledger.postedStatement(account, { limit }));
    return lines.length === limit;
  },
  async hold(key) {
    const reserved = await ledger.reserve(key, DEBIT, { timeoutMs: 3_600_000 });
    const captured = await ledger.capture(key, [CREDIT]);
    return reserved.outcome === "applied" && captured.outcome === "applied";
  },
  async transfer(key, size) {
    if (size === 1) return (await ledger.transfer(key, ADDS)).outcome === "applied";

    const transfers = Array.from({ length: size }, (_, i) => ({ key: `${key}-${i}`, adds: ADDS }));
    const results = await ledger.transferMany(transfers);
    return results.every((result) => result.outcome === "applied");
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const { call, keys, size } = JSON.parse(line);
  const value = Buffer.alloc(size, "v");
  for (const key of keys) {
    const isExpected = await calls[call](key, size, value);
    if (!isExpected) throw new Error(`a call of ${call} has an unexpected result`);
  }
  console.log("done");
}
