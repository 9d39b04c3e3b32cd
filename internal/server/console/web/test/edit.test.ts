import type { Page } from "playwright-core";
import { Client } from "scribe-ledger";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { call } from "./cluster.js";
import { Ledger, addKey, checkView, open, signIn } from "./harness.js";
import { startProxy } from "./proxy.js";
import { button, field, go, seeText } from "./sample.js";

const NO_SIGNER = {
  url: /^\/(checkpoint(\?|$)|verify|v1\/proof|tile)/,
  reject: { status: 503, code: "no_signer" },
};

const ledger = new Ledger().withErasure();
let client: Client;

beforeAll(async () => {
  await ledger.start();
  client = new Client(ledger.url, { verify: ledger.key });
  await client.put("first", "");
});
afterAll(() => ledger.remove());

const editor = (page: Page) => page.getByRole("textbox", { name: "Value" });
const read = async (key: string) => (await client.get(key))?.text();
const confirmDelete = (page: Page) =>
  page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();

async function draftKey(page: Page, key: string): Promise<void> {
  await button(page, "New key").click();
  await field(page, "Key").fill(key);
  await editor(page).fill("draft");
}

test("nothing is written to another ledger than the pinned one", async () => {
  const other = await new Ledger().start();
  onTestFinished(() => other.remove());
  const impostor = new Client(other.url, { verify: other.key });
  await impostor.put("first", "");
  const target = { url: ledger.url };
  const proxy = await startProxy(target as Ledger);
  const page = await open(`${proxy.url}/ui#/browse`);
  await seeText(page, "no key is omitted");

  target.url = other.url;
  await button(page, "Apply").click();
  await seeText(page, "Verification failed");
  await draftKey(page, "secret");
  await button(page, "Save").click();
  await seeText(page, /failed verification, so nothing was written/);
  expect(await impostor.get("secret")).toBeNull();

  target.url = ledger.url;
  await button(page, "Save").click();
  await expect.poll(() => read("secret")).toBe("draft");
});

test("a node that claims to have no signer gets no write", async () => {
  const proxy = await startProxy(ledger);
  proxy.lies = [NO_SIGNER];
  const page = await open(`${proxy.url}/ui#/browse?key=first`);
  await seeText(page, "Nothing here is verified");
  await button(page, "Edit").click();
  await seeText(page, "The console writes only to a ledger that it can verify");
  expect(await button(page, "Save").isDisabled()).toBe(true);
  await button(page, "Cancel").click();
  await button(page, "Delete").click();
  await seeText(page, "The console writes only to a ledger that it can verify");
  expect(await page.getByRole("dialog").getByText("Delete", { exact: true }).isDisabled()).toBe(
    true,
  );
});

test("a write without a proof is no success, and saving again does not repeat it", async () => {
  const proxy = await startProxy(ledger);
  const page = await open(`${proxy.url}/ui#/browse`);
  await seeText(page, "no key is omitted");
  let attempts = 0;
  await page.route("**/v1/kv/unproven*", async (route) => {
    // A final error of the resend ends the wait for a proof.
    if (++attempts > 1) return route.fulfill({ status: 400, body: "rejected by a proxy" });
    proxy.lies = [NO_SIGNER];
    await route.continue({ url: route.request().url().split("?")[0] });
  });
  await draftKey(page, "unproven");
  await button(page, "Save").click();
  await seeText(page, "reports the write as committed, but has not proven it");

  proxy.lies = [];
  await page.unrouteAll();
  await button(page, "Save").click();
  await page.locator(".timeline .version").waitFor();
  expect(await page.locator(".timeline .version").count()).toBe(1);
});

test("a conflict keeps the draft beside the newer version, until the user replaces that", async () => {
  await client.put("shared", "original");
  const page = await open(`${ledger.url}/ui#/browse?key=shared`);
  await button(page, "Edit").click();
  await editor(page).fill("draft");
  let { seq } = await client.put("shared", "second");
  await button(page, "Save").click();
  await page.getByRole("dialog").getByText("second").waitFor();
  expect(await editor(page).inputValue()).toBe("draft");
  expect(await button(page, "Save").isDisabled()).toBe(true);
  await checkView(page, "browse-conflict");

  // The consent covers only the version that was shown.
  await field(page, `Save my draft over version ${seq}`).check();
  ({ seq } = await client.delete("shared"));
  await button(page, "Save").click();
  await page.getByRole("dialog").getByText("The key was deleted").waitFor();
  expect(await button(page, "Save").isDisabled()).toBe(true);
  await field(page, `Save my draft over version ${seq}`).check();
  await button(page, "Save").click();
  await expect.poll(() => read("shared")).toBe("draft");
});

test("an erased value can be replaced and deleted", async () => {
  await client.put("erased/a", "old", { subject: "ann" });
  await client.put("erased/b", "old", { subject: "ann" });
  await client.erase("ann");
  const page = await open(`${ledger.url}/ui#/browse?key=erased/a`);
  await button(page, "Edit").click();
  await editor(page).fill("new");
  await field(page, "Subject").fill("ben");
  await button(page, "Save").click();
  await page.getByRole("group", { name: "Value" }).getByText("new").waitFor();
  await go(page, "browse?key=erased/b");
  await seeText(page, "The value was erased");
  await button(page, "Delete").click();
  await confirmDelete(page);
  await seeText(page, "The key was deleted");
});

test("a balance that is set directly has a warning, and a mark in its history", async () => {
  await client.add("points", 10);
  const page = await open(`${ledger.url}/ui#/browse?key=points`);
  for (const balance of ["500", "700"]) {
    await button(page, "Edit").click();
    await seeText(page, "This key is a balance");
    await editor(page).fill(balance);
    await button(page, "Save").click();
    await seeText(page, `Balance ${balance}`);
  }
  await client.add("points", 1);
  await page.reload();
  await seeText(page, "Amount +1 · Balance 701");
  const versions = await page.locator(".timeline li").allTextContents();
  expect(versions.map((text) => text.includes("Set directly"))).toEqual([false, true, true, false]);
});

test("an account shows its amounts with their unit, and only transfers change it", async () => {
  const bank = await new Ledger().start();
  onTestFinished(() => bank.remove());
  const accessKey = await addKey(bank, { name: "root", role: "admin" });
  const accounts = [
    { prefix: "w/", suffix: "/usd", unit: "USD" },
    { prefix: "w/", suffix: "/eur", unit: "EUR", scale: 2 },
  ];
  await call(bank, "PUT /v1/accounts", { records: "t/", accounts }, accessKey);
  const payer = new Client(bank.url, { accessKey, verify: bank.key });
  await payer.transfer("t/1", [
    { key: "w/bank/eur", amount: -100 },
    { key: "w/ann/eur", amount: 100 },
  ]);
  await payer.reserve("t/2", { key: "w/ann/eur", amount: -30 }, { timeoutMs: 3_600_000 });

  const page = await open(`${bank.url}/ui#/browse?key=w/ann/eur`);
  await signIn(page, accessKey);
  await seeText(page, "Posted");
  const account = page.locator(".card", { hasText: "Posted" });
  expect(await account.textContent()).toMatch(/Available0.70 EURHeld0.30 EURPosted1.00 EURBookt\//);
  expect(await account.locator(".badge").textContent()).toMatch(/current, completeness proven/);
  await checkView(page, "browse-account");

  // This access key may read neither the rules nor the records.
  const narrow = { name: "ann", role: "reader", prefixes: ["w/ann/"] };
  const own = await open(`${bank.url}/ui#/browse?key=w/ann/eur`);
  await signIn(own, await addKey(bank, narrow, accessKey));
  const facts = own.locator(".card", { hasText: "Posted" }).locator(".facts");
  expect(await facts.textContent()).toBe("Available0.70 EURHeld0.30 EURPosted1.00 EUR");
  const changes = () => own.locator(".timeline .change").allTextContents();
  await expect
    .poll(changes)
    .toEqual(["Amount -0.30 EUR · Balance 0.70 EUR", "Amount +1.00 EUR · Balance 1.00 EUR"]);
  await go(own, "browse?key=w/ann/eur%2Bheld");
  await expect.poll(changes).toEqual(["Amount +0.30 EUR · Balance 0.30 EUR"]);
  await go(own, "browse?key=w/ann/usd");
  await expect.poll(() => facts.textContent()).toBe("Available0 USDHeld0 USDPosted0 USD");

  await button(page, "Edit").click();
  await seeText(page, "Only a transfer can change this key");
  expect(await editor(page).count()).toBe(0);
  await button(page, "Cancel").click();
  await button(page, "Delete").click();
  await confirmDelete(page);
  await seeText(page, "only while its balance is 0");
  expect(await page.getByRole("dialog").textContent()).not.toMatch(/409|_/);

  await go(page, "browse");
  await draftKey(page, "t/3");
  await seeText(page, "Only a transfer can change this key");
  expect(await button(page, "Save").isDisabled()).toBe(true);
  await field(page, "Key").fill("note");
  await button(page, "Save").click();
  await expect.poll(async () => (await payer.get("note"))?.text()).toBe("draft");
});

test("an access key with prefixes writes through signed answers", async () => {
  const guarded = await new Ledger().start();
  onTestFinished(() => guarded.remove());
  const accessKey = await addKey(guarded, { name: "root", role: "admin" });
  const writer = { name: "limited", role: "writer", prefixes: ["own/"] };
  const page = await open(`${guarded.url}/ui#/browse`);
  await signIn(page, await addKey(guarded, writer, accessKey));
  await draftKey(page, "own/a");
  await button(page, "Save").click();
  await button(page, "Edit").click();
  await editor(page).fill("edited");
  await button(page, "Save").click();
  await page.getByRole("group", { name: "Value" }).getByText("edited").waitFor();
  await button(page, "Delete").click();
  await confirmDelete(page);
  await seeText(page, "The key was deleted");
});
