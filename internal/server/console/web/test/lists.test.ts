import type { Page, Route } from "playwright-core";
import { Client } from "scribe-ledger";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { problemOf } from "../../../../../sdk/typescript/test/harness.js";
import { Ledger, addKey, open, signIn } from "./harness.js";
import { startProxy } from "./proxy.js";
import { button, download, field, go, link, names, seeText } from "./sample.js";

const ledger = new Ledger();
let client: Client;

beforeAll(async () => {
  await ledger.start();
  client = new Client(ledger.url);
  for (const name of ["orders", "mixed"]) {
    await client.addIndex(name, { prefix: `${name}/`, fields: ["customer", "at:time"] });
    await client.putJson(`${name}/a`, { customer: "ann", at: "2026-03-01" });
    await client.putJson(`${name}/b`, { customer: "ann", at: "2026-03-02" });
    await client.putJson(`${name}/c`, { customer: "ben", at: "2026-04-01" });
  }
  await client.putJson("orders/a", { customer: "ann", at: "2026-03-03" });
  await client.delete("orders/b");
  await client.put("mixed/note", "not JSON");
  const isReady = async () => (await client.indexes()).every(({ state }) => state === "ready");
  while (!(await isReady()));
});
afterAll(() => ledger.remove());

const browse = (query: string) => open(`${ledger.url}/ui#/browse?${query}`);
const confirm = (page: Page) => page.getByRole("dialog").getByRole("button", { name: "Download" });

async function openDownload(page: Page): Promise<void> {
  await button(page, "Download").click();
  await field(page, "Format").selectOption("ndjson");
}

async function saveRows(page: Page) {
  const lines = (await download(confirm(page))).text.trim().split("\n");
  return lines.map((line) => JSON.parse(line) as { key: string; proven: string; value?: string });
}

const saveGuarantees = async (page: Page) => (await saveRows(page)).map(({ proven }) => proven);

function putMany(writer: Client, prefix: string, count: number) {
  return writer.batch(
    Array.from({ length: count }, (_, n) => ({ op: "put", key: prefix + n, json: { n } })),
  );
}

test("the versions of a query are included, and only its live results are current", async () => {
  const page = await browse("view=index&index=orders&eq=ann&history=1");
  await expect.poll(() => names(page)).toEqual(["orders/a", "orders/b", "orders/a"]);
  expect(await page.locator(".coverage .badge").textContent()).toBe("Verified: included");
  expect(await page.locator(".proof-link.ok").count()).toBe(0);
  await openDownload(page);
  expect(await saveGuarantees(page)).toEqual(["inclusion", "inclusion", "inclusion"]);

  await go(page, "browse?view=index&index=orders&eq=ann");
  await seeText(page, "Verified: current");
  await openDownload(page);
  expect(await saveGuarantees(page)).toEqual(["current"]);
});

test.each([
  ["a verified", false, "inclusion"],
  ["an unverified", true, "unverified"],
])("the download of %s answer that is incomplete asks first", async (_, lacksSigner, proven) => {
  const proxy = await startProxy(ledger);
  const reject = { status: 503, code: "no_signer" };
  if (lacksSigner) proxy.lies = [{ url: /^\/(checkpoint\?|verify|v1\/proof)/, reject }];
  const page = await open(`${proxy.url}/ui#/browse?view=index&index=mixed&eq=ann`);
  await seeText(page, "does not cover 1 value");
  await openDownload(page);
  await page.getByRole("dialog").getByText("does not cover 1 value").waitFor();
  await confirm(page).click();
  await seeText(page, "Nothing was saved");
  await page.getByLabel("Save the list although it may be incomplete").check();
  expect(await saveGuarantees(page)).toEqual([proven, proven]);
});

test("retyping a value keeps the period, which moves to no other field", async () => {
  const page = await browse("view=index&index=orders&eq=ben&min=2026-03-02&before=2026-04-01");
  await field(page, "customer is").fill("");
  expect(await field(page, "customer from").inputValue()).toBe("");
  await field(page, "customer is").fill("ann");
  expect(await field(page, "at from").inputValue()).toBe("2026-03-02");
  await page.keyboard.press("Enter");
  await expect.poll(() => page.url()).toContain("eq=ann&min=2026-03-02&before=2026-04-01");
});

test("a period that ends before it starts is an error", async () => {
  const page = await browse("view=index&index=orders&eq=ann&min=2026-03-02");
  await field(page, "at before").fill("2026-03-01");
  await page.keyboard.press("Enter");
  await seeText(page, /Nothing was applied.*ends before it starts/);

  await go(page, "browse?view=changes&from_time=2026-03-02");
  await field(page, "Written before (UTC)").fill("2026-03-02 01:00+02:00");
  await page.keyboard.press("Enter");
  await seeText(page, /Nothing was applied.*ends before it starts/);

  await go(page, "browse?from_time=2026-03-02");
  await button(page, "Evidence").click();
  await page.getByLabel("Include those keys").check();
  await field(page, "Before (UTC)").fill("2026-03-01");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").getByText("ends before it starts").waitFor();
  await page.keyboard.press("Escape");

  await go(page, "browse?from_time=2026-03-02&to_time=2026-03-01");
  await seeText(page, /This link is invalid.*ends before it starts/);
  await go(page, "browse?view=index&index=orders&eq=ann&min=2026-03-02&before=2026-03-01");
  await seeText(page, /The query has failed.*ends before it starts/);
});

test("blanks at the ends of a key are visible", async () => {
  const long = "x".repeat(200);
  const keys = [" a", "a", "a\t", "a ", "a b", "a\u00a0", `${long}y `];
  await client.batch(keys.map((key) => ({ op: "put", key: `blank/${key}`, value: "v\n" })));
  const page = await browse("prefix=blank/");
  const shown = ["\\x20a", "a", "a\\x09", "a\\x20", "a b", "a\\u{00a0}", `${long}…\\x20`];
  await expect.poll(() => names(page)).toEqual(shown);
  expect(await page.locator(".preview .escape").count()).toBe(0);
  await link(page, "a\\x20").click();
  await page.locator(".crumbs").getByText("a\\x20").waitFor();
});

test("a download of changes makes requests for pages, and not for rows", async () => {
  const guarded = await new Ledger().start();
  onTestFinished(() => guarded.remove());
  const accessKey = await addKey(guarded, { name: "root", role: "admin" });
  const reader = { name: "limited", role: "reader", prefixes: ["log/"] };
  const limitedKey = await addKey(guarded, reader, accessKey);
  const writer = new Client(guarded.url, { accessKey });
  await putMany(writer, "log/", 1200);
  await writer.put("other", "");
  await writer.delete("log/0");

  for (const [key, filter, count] of [
    [accessKey, "", 1201],
    [accessKey, "n>=600", 600],
    [limitedKey, "", 1201],
  ] as const) {
    const page = await open(`${guarded.url}/ui#/browse?view=changes&prefix=log/&filter=${filter}`);
    await signIn(page, key);
    await seeText(page, "Verified: included");
    await openDownload(page);
    let requests = 0;
    page.on("request", () => requests++);
    const rows = await saveRows(page);
    expect(rows).toHaveLength(count);
    expect(rows.filter(({ proven }) => proven !== "inclusion")).toEqual([]);
    expect(rows.find(({ key }) => key === "log/700")?.value).toBe('{"n":700}');
    expect(requests).toBeLessThan(30);
  }
});

test("a filter that selects few changes adds no requests", async () => {
  for (let i = 0; i < 40; i++) await putMany(client, `rare/${i}/`, 300);
  const page = await browse("view=changes&prefix=rare/&filter=n==7");
  await seeText(page, "Verified: included");
  await openDownload(page);
  let requests = 0;
  page.on("request", () => requests++);
  const rows = await saveRows(page);
  expect(rows.map(({ proven }) => proven)).toEqual(Array(40).fill("inclusion"));
  expect(requests).toBeLessThan(10);
});

test("a download shows its progress, and Cancel ends its requests", async () => {
  await putMany(client, "many/", 1100);
  const page = await browse("view=changes&prefix=many/");
  await seeText(page, "Verified: included");
  await openDownload(page);
  // The request for the second page gets no response.
  let pages = 0;
  await page.route(/\/v1\/entries.*keys_only/, async (route) => {
    pages++;
    if (pages === 1) await route.continue();
  });
  await confirm(page).click();
  await page.getByRole("dialog").getByRole("status").getByText("1,000 rows").waitFor();
  await expect.poll(() => pages).toBe(2);
  await Promise.all([page.waitForEvent("requestfailed"), button(page, "Cancel").click()]);
});

test("a download of changes has erased values, and rows that lie far apart", async () => {
  const erasing = await new Ledger().withErasure().start();
  onTestFinished(() => erasing.remove());
  const writer = new Client(erasing.url);
  for (const prefix of ["near/", "far/"]) await writer.put(`${prefix}a`, "", { subject: "ann" });
  await writer.put("near/b", "kept", { subject: "ben" });
  await putMany(writer, "noise/", 1000);
  await writer.put("far/b", "kept", { subject: "ben" });
  await writer.erase("ann");

  for (const [prefix, isArchive] of [
    ["far/", false],
    ["near/", true],
    ["far/", true],
  ] as const) {
    const page = await open(`${erasing.url}/ui#/browse?view=changes&prefix=${prefix}`);
    // An archive reader cannot prove several entries together.
    const declined = {
      status: 409,
      contentType: "application/problem+json",
      body: problemOf("proof_unavailable"),
    };
    if (isArchive) await page.route(/ledger_tree/, (route) => route.fulfill(declined));
    await openDownload(page);
    expect(await saveRows(page)).toMatchObject([
      { key: `${prefix}a`, proven: "inclusion", erased: true },
      { key: `${prefix}b`, proven: "inclusion", value: "kept", subject: "ben" },
    ]);
  }
});

test("a download of changes has no row twice if a match is erased meanwhile", async () => {
  const erasing = await new Ledger().withErasure().start();
  onTestFinished(() => erasing.remove());
  const writer = new Client(erasing.url);
  await writer.putJson("log/ann", { n: 0 }, { subject: "ann" });
  await putMany(writer, "log/", 1100);

  const page = await open(`${erasing.url}/ui#/browse?view=changes&prefix=log/&filter=n>=0`);
  await seeText(page, "Verified: included");
  await openDownload(page);
  // The erasure comes between the list of the first page and the request for its proof.
  const eraseAfter = async (route: Route) => {
    const response = await route.fetch();
    await writer.erase("ann");
    await route.fulfill({ response });
  };
  await page.route(/\/v1\/entries.*keys_only/, eraseAfter, { times: 1 });

  const keys = (await saveRows(page)).map(({ key }) => key);
  expect(keys).toEqual(Array.from({ length: 1100 }, (_, n) => `log/${n}`));
});
