// Checks of the calls that only this SDK has. The shared scenario "misled" has the others.

import { Client, type Fetch, checkEvidence, checkLatest } from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger } from "./harness.js";

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());

test("prove rejects a claim that the kind of the entry rules out", async () => {
  const client = new Client(ledger.url, { verify: ledger.key });
  const [put, deleted] = [await client.put("gone", "v"), await client.delete("gone")];
  await expect(client.prove("gone", put.seq, { erased: true })).rejects.toThrow("has no subject");
  await expect(client.prove("gone", deleted.seq, { value: "" })).rejects.toThrow("is a delete");
});

test("the proof of a key that no URL can name must have the requested version", async () => {
  let first: Response | undefined;
  const replaying: Fetch = async (url, init) => {
    if (!url.includes("/v1/proof/answer")) return fetch(url, init);
    first ??= await fetch(url, init);
    return first.clone();
  };
  const client = new Client(ledger.url, { verify: ledger.key, fetch: replaying });
  const [older, newer] = [await client.put(".", "1"), await client.put(".", "2")];
  expect((await client.get(".", { seq: older.seq }))?.text()).toBe("1");
  await expect(client.get(".", { seq: newer.seq })).rejects.toThrow("not a version of");
});

test("a consistency proof is not ignored for lack of the older checkpoint", async () => {
  const client = new Client(ledger.url);
  for (const value of ["1", "2"]) await client.put("k", value);
  const proof = await ledger.read("/v1/proof/latest/k?since=1");
  await expect(checkLatest(proof, ledger.key, { key: "k" })).rejects.toThrow("without since");
});

test("an oversized evidence file is not decoded", async () => {
  const file = new Uint8Array((256 << 20) + 1);
  await expect(checkEvidence(file, ledger.key)).rejects.toThrow("larger than 256 MiB");
});
