// Measures evidence for 10,000 records against one node on this machine. Run it with `make bench`.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";
import { Client, evidenceHtml } from "scribe-ledger";
import { onTestFinished, test } from "vitest";
import { launchOptions } from "../test/chromium.js";
import { Ledger } from "../test/harness.js";

const RECORDS = 10_000;

test("evidence for 10,000 records", async () => {
  const ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  const client = new Client(ledger.url, { verify: ledger.key });
  const writer = client.writer();
  for (let i = 0; i < RECORDS; i++) {
    await writer.put(`customers/42/${i}`, JSON.stringify({ cents: i, note: "n".repeat(80) }));
  }
  await writer.flush();

  let start = performance.now();
  const html = evidenceHtml(await client.evidence({ prefix: "customers/42/", history: true }));
  const madeMs = performance.now() - start;
  const path = join(ledger.dir, "evidence.html");
  writeFileSync(path, html);

  const browser = await chromium.launch(launchOptions());
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("Performance.enable", { timeDomain: "threadTicks" });
  start = performance.now();
  await page.goto(pathToFileURL(path).href);
  await page.locator(".result", { hasText: "10,000 records" }).waitFor();
  await page.evaluate(() => new Promise((r) => requestAnimationFrame(() => setTimeout(r))));
  const shownMs = performance.now() - start;
  const { metrics } = await devtools.send("Performance.getMetrics");
  const cpuMs = 1000 * (metrics.find(({ name }) => name === "TaskDuration")?.value ?? NaN);

  const [made, shown, size] = [
    madeMs.toFixed(0),
    shownMs.toFixed(0),
    (html.length / 1e6).toFixed(1),
  ];
  console.log(
    `evidence of ${size} MB: made in ${made} ms, checked and shown in ${shown} ms (${cpuMs.toFixed(0)} of the page's CPU); target: 5000 ms each`,
  );
});
