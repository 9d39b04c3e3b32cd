import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { call } from "./cluster.js";
import { Ledger, open } from "./harness.js";
import { go, seeText } from "./sample.js";

const archived = (page: Page) => page.locator(".stats .card", { hasText: "Archived" });
const coldTier = (page: Page) => page.locator("section", { hasText: "Object store" });

/** Starts a ledger whose archive has one entry. */
async function start(): Promise<Ledger> {
  const ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  await call(ledger, "POST /v1/batch", { ops: [{ op: "put", key: "a", value: "1" }] });
  await call(ledger, "POST /v1/admin/seal");
  await call(ledger, "POST /v1/admin/tier");
  return ledger;
}

/** Puts a file in the place of the object store's folder. */
function breakStore(ledger: Ledger): void {
  const folder = join(ledger.dir, "data/cold");
  renameSync(folder, join(ledger.dir, "away"));
  writeFileSync(folder, "");
}

test("a node that has not read the archive since its start reports no size", async () => {
  const ledger = await start();
  await ledger.kill();
  breakStore(ledger);
  await ledger.start();

  const page = await open(`${ledger.url}/ui`);
  await archived(page).getByText("Not known yet").waitFor();
  await go(page, "storage");
  await coldTier(page).getByText("Not known yet").waitFor();
  expect(await ledger.scribe("tier", "status")).toContain("archive   not known yet");
});

test("a store whose uploads fail is not shown as healthy", async () => {
  const ledger = await start();
  const page = await open(`${ledger.url}/ui#/storage`);
  await coldTier(page).getByText("1 entry").waitFor();
  const healthy = await coldTier(page).locator(".badge").innerText();

  breakStore(ledger);
  await call(ledger, "POST /v1/batch", { ops: [{ op: "put", key: "b", value: "2" }] });
  await call(ledger, "POST /v1/admin/seal");
  await expect(ledger.scribe("tier")).rejects.toThrow();
  expect(await ledger.scribe("tier", "status")).toMatch(/^problem /m);

  await page.reload();
  expect(await coldTier(page).locator(".badge").innerText()).not.toBe(healthy);
  await go(page, "overview");
  await seeText(page, "the cold tier has a problem");
});
