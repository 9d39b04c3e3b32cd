// Measures the live tail under a steady load. RATE (writes per second) and DURATION (seconds) change it.

import { setTimeout } from "node:timers/promises";
import { Client } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { Ledger, open } from "../test/harness.js";

const RATE = Number(process.env.RATE ?? 5000);
const SECONDS = Number(process.env.DURATION ?? 60);
const BATCHES_PER_SECOND = 50;
const SAMPLES = 6;

/** What the page records about itself, in milliseconds. */
interface Probe {
  longTasks: number[];
  /** From each key press to the next frame. */
  inputs: number[];
}
declare const probe: Probe;

test("live tail", async () => {
  const ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  const page = await open(`${ledger.url}/ui#/browse?view=live`);
  await page.getByRole("status").getByText("Live").waitFor();
  await page.getByLabel("Prefix").focus();
  await page.evaluate(() => {
    const probe: Probe = { longTasks: [], inputs: [] };
    Object.assign(window, { probe });
    new PerformanceObserver((list) =>
      probe.longTasks.push(...list.getEntries().map(({ duration }) => duration)),
    ).observe({ type: "longtask" });
    addEventListener("keydown", ({ timeStamp }) =>
      requestAnimationFrame(() => probe.inputs.push(performance.now() - timeStamp)),
    );
  });
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("Performance.enable", { timeDomain: "threadTicks" });
  const readMetric = async (name: string) =>
    (await devtools.send("Performance.getMetrics")).metrics.find((m) => m.name === name)?.value ??
    0;

  const start = performance.now();
  const elapsed = () => (performance.now() - start) / 1000;
  const writing = write(new Client(ledger.url), elapsed);
  const rows = [];
  for (let sample = 1; sample <= SAMPLES; sample++) {
    const [since, busy] = [elapsed(), await readMetric("TaskDuration")];
    for (let i = 0; elapsed() < (sample * SECONDS) / SAMPLES; i++) {
      await page.keyboard.press(i % 2 ? "Backspace" : "a");
      await setTimeout(100);
    }
    const share = ((await readMetric("TaskDuration")) - busy) / (elapsed() - since);
    const { longTasks, inputs } = await page.evaluate(() => ({ ...probe }));
    await devtools.send("HeapProfiler.collectGarbage");
    rows.push({
      second: Math.round(elapsed()),
      "heap MiB": Number(((await readMetric("JSHeapUsedSize")) / 2 ** 20).toFixed(1)),
      received: parseInt((await page.locator(".tally").innerText()).replaceAll(",", "")),
      "DOM nodes": await readMetric("Nodes"),
      "main thread %": Math.round(100 * share),
      "input p50 ms": percentile(inputs, 0.5),
      "input p99 ms": percentile(inputs, 0.99),
      "long tasks": longTasks.length,
      "longest ms": percentile(longTasks, 1),
    });
    await page.evaluate(() => Object.assign(probe, { longTasks: [], inputs: [] }));
  }
  const written = await writing;
  console.table(rows);
  const tally = await page.locator(".tally").innerText();
  console.log(`${written} writes, ${Math.round(written / SECONDS)} a second; ${tally}`);
  expect(tally).not.toContain("fell behind");
});

/** Writes at RATE for SECONDS, and returns the number of writes. */
async function write(client: Client, elapsed: () => number): Promise<number> {
  let count = 0;
  while (elapsed() < SECONDS) {
    const due = Math.min(Math.floor(elapsed() * RATE) - count, 10_000);
    const ops = Array.from({ length: due }, () => ({
      op: "put" as const,
      key: `sensors/${count++ % 1000}`,
      json: { reading: count, unit: "kWh" },
    }));
    if (ops.length > 0) await client.batch(ops);
    await setTimeout(1000 / BATCHES_PER_SECOND);
  }
  return count;
}

function percentile(values: number[], share: number): number {
  return Math.round(values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1] ?? 0);
}
