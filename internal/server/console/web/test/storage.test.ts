import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Segment, toBlocks } from "../src/storage/segments.js";
import { call } from "./cluster.js";
import { Ledger, checkView, open } from "./harness.js";

test("segments are sealed, tiered and drawn where they are", async () => {
  const ledger = new Ledger();
  ledger.env = { SCRIBE_STORAGE_COMPACT_FAN_IN: "0", SCRIBE_TIER_POLICY_FETCH_READS: "0" };
  await ledger.start();
  onTestFinished(() => ledger.remove());
  const page = await open(`${ledger.url}/ui#/storage`);
  await page.getByRole("link", { name: "Seal now on the Admin page" }).click();

  const write = (prefix: string, count: number) => {
    const ops = Array.from({ length: count }, (_, i) => ({
      op: "put",
      key: `${prefix}${i}`,
      value: `${i}`,
    }));
    return call(ledger, "POST /v1/batch", { ops });
  };
  const confirm = (name: string) => page.getByRole("dialog").getByRole("button", { name }).click();
  await write("<b>\u202eold/", 500);
  await page.getByRole("button", { name: "Seal…" }).press("Enter");
  await page.keyboard.press("Escape");
  expect(await call(ledger, "GET /v1/segments")).toEqual({ segments: [] });
  await page.keyboard.press("Enter"); // The focus has returned to the button.
  await confirm("Seal");
  await page.getByText("Sealed through seq").waitFor();
  await page.getByRole("button", { name: "Tier…" }).click();
  await page.getByLabel("Then remove the local copies").check();
  await confirm("Tier");
  await page.getByText(/Uploaded 1 segment .* removed 1 local file/).waitFor();

  await write("uploaded/", 300);
  await call(ledger, "POST /v1/admin/seal");
  await call(ledger, "POST /v1/admin/tier");
  await write("sealed/", 200);
  await call(ledger, "POST /v1/admin/seal");
  await write("new/", 100);

  await page.getByRole("link", { name: "Storage" }).click();
  const rows = page.getByRole("table", { name: "Segments" }).locator("tbody tr");
  const places = () => rows.locator("td:nth-child(2)").allInnerTexts();
  await expect.poll(places).toEqual(["Local", "Local and cold", "Cold"]);
  expect(await rows.last().textContent()).toContain("<b>\\u{202e}old/0");
  await checkView(page, "storage");

  await page.getByRole("option", { name: /local and cold/ }).click();
  await expect.poll(places).toEqual(["Local and cold"]);
  await page.keyboard.press("ArrowLeft");
  await expect.poll(places).toEqual(["Cold"]);
  await page.getByRole("button", { name: "Show all" }).click();
  await expect.poll(places).toHaveLength(3);

  const archive = new Ledger();
  archive.flags = ["--read-only", "--bucket", join(ledger.dir, "data/cold")];
  onTestFinished(() => archive.remove());
  const reader = await open(`${(await archive.start()).url}/ui`);
  await reader.getByText("A read-only archive of cluster").waitFor();
  await reader.getByRole("status").getByText("Healthy").waitFor();
  await reader.getByRole("link", { name: "Storage" }).click();
  await reader.getByText("Cold 2 segments").waitFor();
  await reader.close();

  await page.route("**/v1/segments", (route) =>
    route.fulfill({ json: { segments: manySegments() } }),
  );
  await page.reload();
  await page.getByRole("button", { name: "Next" }).click();
  await page.getByText("21 to 40 of 5,000").waitFor();
  await checkView(page, "storage-many");
});

test("thousands of segments become few blocks, and none is lost", () => {
  const segments = manySegments();
  const blocks = toBlocks(segments);
  expect(blocks.length).toBeLessThanOrEqual(80);
  expect(blocks.flatMap((block) => block.segments)).toEqual(segments);
});

function manySegments(): Segment[] {
  let next = 0;
  return Array.from({ length: 5000 }, (_, i) => {
    const entries = i % 700 === 0 ? 5_000_000 : 20_000;
    const tier = i < 3000 || i % 3 === 0 ? "cold" : i < 4500 ? "both" : "local";
    const [first_seq, last_seq] = [next, (next += entries) - 1];
    return {
      id: `${i}`,
      first_seq,
      last_seq,
      entries,
      bytes: entries * 200,
      merkle_root: "0".repeat(64),
      tier,
    };
  });
}
