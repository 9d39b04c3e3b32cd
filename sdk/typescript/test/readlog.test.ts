// A node that cannot write its read log is unavailable for reads, and still takes proven writes.

import { mkdirSync, readFileSync, rmSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import { Client, UnavailableError } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { Ledger, collect } from "./harness.js";

const WAIT = { timeout: 60_000 };

test.each([false, true])("an unwritable read log, with signedAnswers %s", async (signedAnswers) => {
  const ledger = new Ledger();
  onTestFinished(() => ledger.remove());
  const log = join(ledger.dir, "reads.log");
  ledger.env.SCRIBE_ACCESS_READ_LOG_FILE = log;
  await ledger.start();
  const client = new Client(ledger.url, { verify: ledger.key, signedAnswers, attempts: 1 });
  const read = () => client.get("k").catch((error: unknown) => error);
  const adds = [
    { key: "a", amount: -5 },
    { key: "b", amount: 5 },
  ];
  const pay = async () => (await client.transferMany([{ key: "payments/1", adds }]))[0].outcome;
  const { seq } = await client.put("k", "v");

  rmSync(log);
  mkdirSync(log);
  await expect.poll(read, WAIT).toBeInstanceOf(UnavailableError);
  await expect(collect(client.range({ prefix: "k" }))).rejects.toBeInstanceOf(UnavailableError);
  expect(await pay()).toBe("applied");
  expect(await pay()).toBe("unknown");

  rmdirSync(log);
  await expect.poll(read, WAIT).not.toBeInstanceOf(Error);
  expect(await pay()).toBe("applied_before");
  expect(readFileSync(log, "utf8")).toContain(`"seqs":[[${seq},${seq}]]`);
});
