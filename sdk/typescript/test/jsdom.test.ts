// @vitest-environment jsdom

import { Client, UnavailableError, checkProof } from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger, collect, freePort } from "./harness.js";

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());

test("a verifying client works with the globals of jsdom", async () => {
  const bytes = new TextEncoder().encode("é");
  expect(bytes).not.toBeInstanceOf(Uint8Array);
  const client = new Client(new URL(ledger.url), { verify: Buffer.from(ledger.key) });
  const { signal } = new AbortController();
  const { proof = "" } = await client.put("k/1", bytes, { prove: true, signal });
  await checkProof(proof, ledger.key, { value: bytes });
  await client.putStream("k/2", new File(["file"], "name"));
  await client.transact((tx) => tx.add("k/3", 3));
  await client.writer().put("k/4", new Uint8Array([52]));
  await client.close();
  for (const list of [client.range({ prefix: "k/" }), client.watch({ from: 0, limit: 4 })])
    expect((await collect(list)).map((entry) => entry.text())).toEqual(["é", "file", "3", "4"]);
  expect(await new Response((await client.getStream("k/2"))?.value).text()).toBe("file");
});

test("a refused connection is not mistaken for a CORS failure", async () => {
  const client = new Client(`127.0.0.1:${await freePort()}`, { attempts: 1 });
  const error: unknown = await client.put("k", "v").catch((e: unknown) => e);
  expect(error).toBeInstanceOf(UnavailableError);
  expect(String(error)).not.toContain("cors");
});
