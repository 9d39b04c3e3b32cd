import { Client, checkEvidence } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { Ledger, checkView, open } from "./harness.js";
import { button, download, field, go, link, names, seeText } from "./sample.js";

test("an index is added, queried, saved as evidence and dropped", async () => {
  const ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  const client = new Client(ledger.url);
  const transfer = (key: string, id: number, date: string) =>
    ({ op: "put", key: `transfers/${key}`, json: { customer: { id }, date } }) as const;
  await client.batch([
    transfer("a", 42, "2026-03-09"),
    transfer("b", 42, "2026-03-02"),
    transfer("c", 42, "2026-04-01"),
    transfer("d", 43, "2026-03-05"),
    { op: "put", key: "transfers/note", value: "not JSON" },
  ]);
  const page = await open(`${ledger.url}/ui#/admin`);
  const confirm = (name: string) => page.getByRole("dialog").getByRole("button", { name });

  await button(page, "Add index…").click();
  await field(page, "Name").fill("by-customer");
  await field(page, "Prefix").fill("transfers/");
  await field(page, "Field 1").fill("customer.id");
  await button(page, "Another field").click();
  await field(page, "Field 2").fill("date");
  await field(page, "Type 2").selectOption("time");
  await confirm("Add index").click();
  await page.getByRole("row", { name: /Ready 4 1 not JSON/ }).waitFor();

  await link(page, "by-customer").click();
  await field(page, "customer.id is").fill("42");
  await field(page, "date from").fill("2026-03-01");
  await field(page, "date before").fill("2026-04-01 00:00");
  await page.keyboard.press("Enter");
  await expect.poll(() => names(page)).toEqual(["transfers/a", "transfers/b"]);
  await seeText(page, "no indexed match is omitted");
  await seeText(page, "does not cover 1 value");
  expect(await page.locator(".coverage .badge").allTextContents()).toEqual(["Partly verified"]);
  await checkView(page, "browse-index");

  await button(page, "Download").click();
  await confirm("Download").click();
  await page.getByLabel("Save the list although it may be incomplete").check();
  const csv = await download(confirm("Download"));
  expect(csv.name).toBe("by-customer-results.csv");
  expect(csv.text).toMatch(/\ntransfers\/a,.*,inclusion,.*\r\ntransfers\/b,.*\r\n$/);
  await button(page, "Evidence").click();
  await button(page, "Continue").click();
  await seeText(page, "The file names no other keys");
  const { claim, records } = await checkEvidence(
    (await download(button(page, "Save as HTML"))).text,
    ledger.key,
    { allowIncomplete: true },
  );
  expect([claim, records.length]).toMatchObject([{ eq: ["42"], from: "2026-03-01" }, 2]);

  // Rows appear in no other view.
  await Promise.all([page.waitForRequest(/\/v1\/watch/), go(page, "browse?view=live")]);
  await client.batch([transfer("e", 42, "2026-03-03"), transfer("f", 44, "2026-03-03")]);
  await expect.poll(() => names(page)).toEqual(["transfers/f", "transfers/e"]);
  await link(page, "Changes").click();
  await expect.poll(() => names(page)).toHaveLength(7);
  await link(page, "Keys").click();
  await expect.poll(() => names(page)).toEqual(["transfers/"]);

  await go(page, "admin");
  await button(page, "Drop by-customer").click();
  await confirm("Drop").click();
  await seeText(page, "No indexes");
});
