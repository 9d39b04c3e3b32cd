// Measures the first view of the console with an empty cache. Run it with `make bench-console`.

import { Client } from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger, open } from "../test/harness.js";

const KEYS = Number(process.env.KEYS ?? 100_000);
const ROUNDS = 5;

const ledger = new Ledger();

beforeAll(async () => {
  const writer = new Client((await ledger.start()).url).writer();
  for (let i = 0; i < KEYS; i++) {
    await writer.put(`customers/${i % 1000}/${String(i).padStart(8, "0")}`, `{"amount":${i}}`);
  }
  await writer.flush();
});
afterAll(() => ledger.remove());

/** Opens a page in a new profile, and returns the time and the bytes until it shows `text`. */
async function measure(name: string, text: string) {
  const page = await open(`${ledger.url}/livez`);
  await page.addInitScript((text) => {
    const check = () => {
      if (!document.querySelector("main")?.textContent.includes(text))
        return requestAnimationFrame(check);
      performance.mark("shown");
    };
    check();
  }, text);
  await page.goto(`${ledger.url}/ui#/${name}`);
  await page.waitForFunction(() => performance.getEntriesByName("shown").length > 0);
  const result = await page.evaluate(() => {
    const transfers = performance
      .getEntries()
      .filter((e) => e instanceof PerformanceResourceTiming);
    return {
      ms: performance.getEntriesByName("shown")[0].startTime,
      bytes: transfers.reduce((sum, { transferSize }) => sum + transferSize, 0),
    };
  });
  await page.close();
  return result;
}

test.each([
  ["overview", "Uptime"],
  ["browse", "customers/"],
  ["storage", "Cold tier"],
])("the first view of %s takes under 1 s and 200 KB", async (name, text) => {
  const rounds = [];
  for (let i = 0; i < ROUNDS; i++) rounds.push(await measure(name, text));
  const times = rounds.map(({ ms }) => Math.round(ms)).sort((a, b) => a - b);
  const median = times[Math.floor(ROUNDS / 2)];
  const kilobytes = Math.max(...rounds.map(({ bytes }) => bytes)) / 1000;
  console.log(
    `${name} with ${KEYS} keys: ${median} ms (${times[0]} to ${times.at(-1)}), ${kilobytes.toFixed(0)} KB`,
  );
  expect(median).toBeLessThan(1000);
  expect(kilobytes).toBeLessThan(200);
});
