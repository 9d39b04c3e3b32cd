// Periods that end before they start.

import { Client } from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Ledger, collect, loadVectors } from "./harness.js";

const { periods } = loadVectors("times") as unknown as {
  periods: { from: string; to: string; reject: boolean }[];
};
const ledger = new Ledger();

beforeAll(async () => {
  await ledger.start();
  await new Client(ledger.url, { verify: ledger.key }).put("a", "1");
});
afterAll(() => ledger.remove());

describe.each([true, false])("verified: %s", (isVerified) => {
  test.each(periods)("from $from to $to", async ({ from, to, reject }) => {
    const client = new Client(ledger.url, isVerified ? { verify: ledger.key } : {});
    const period = { fromTime: from, toTime: to };
    const reads: (() => AsyncIterable<unknown>)[] = [
      () => client.range({ prefix: "a", ...period }),
      () => client.history("a", period),
      () => client.statement("a", period),
    ];
    for (const read of reads) {
      const result = (async () => collect(read()))();
      if (reject) await expect(result).rejects.toThrow("ends before it starts");
      else expect(await result).toEqual([]);
    }
  });
});
