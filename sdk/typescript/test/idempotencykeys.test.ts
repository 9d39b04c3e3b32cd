import { Client, type Fetch } from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger, loadVectors } from "./harness.js";

interface Row {
  given: string;
  key: string | null;
  looks_up: boolean;
}

const ROWS = loadVectors<Row>("idempotency_keys");

// The second ledger has no write under a trimmed key.
const [ledger, other] = [new Ledger(), new Ledger()];
beforeAll(() => Promise.all([ledger.start(), other.start()]));
afterAll(() => Promise.all([ledger.remove(), other.remove()]));

test.each(ROWS)("the idempotency key $given", async ({ given, key, looks_up }) => {
  let hasLookedUp = false;
  const watching: Fetch = (url, init) => {
    hasLookedUp ||= url.includes("/v1/idempotency/");
    return fetch(url, init);
  };
  const client = new Client(ledger.url, { verify: ledger.key, fetch: watching });
  const add = (idempotencyKey: string) =>
    client.add(`n/${given}`, 1, { idempotencyKey, prove: true });
  if (key === null) {
    await expect(add(given)).rejects.toThrow("idempotencyKey must");
    return;
  }
  for (const spelling of [given, key, given])
    expect(await add(spelling)).toMatchObject({ balance: 1n, committed: true });
  expect(hasLookedUp).toBe(looks_up);
});

test.each(ROWS.filter((row) => row.looks_up))(
  "a write under the untrimmed key $given is not applied again",
  async ({ given }) => {
    const response = await fetch(`${other.url}/v1/stream`, {
      method: "POST",
      headers: { "content-type": "application/x-ndjson" },
      body: JSON.stringify({ op: "put", key: "k", value: "1", idempotency_key: given }) + "\n",
    });
    const { seq } = (await response.json()) as { seq: number };
    const [client, options] = [new Client(other.url), { idempotencyKey: given }];
    const mismatch = { code: "idempotency_mismatch" };
    await expect(client.put("k", "1", options)).rejects.toMatchObject(mismatch);
    await expect(client.add("k", 1, options)).rejects.toMatchObject(mismatch);
    const result = await client.transact((tx) => {
      tx.put("k", "2");
    }, options);
    expect(result).toMatchObject({ repeated: true, receipt: { firstSeq: BigInt(seq) } });
  },
);
