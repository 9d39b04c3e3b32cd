import type { Page } from "playwright-core";
import { Client } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { call } from "./cluster.js";
import { Ledger, addKey, checkView, open, signIn } from "./harness.js";
import { button, field, seeText } from "./sample.js";

/** Starts a protected ledger with the tenant acme, and opens the Admin page as its admin. */
async function start() {
  const ledger = await new Ledger().withErasure().start();
  onTestFinished(() => ledger.remove());
  const accessKey = await addKey(ledger, { name: "root", role: "admin" });
  const admin = new Client(ledger.url, { accessKey });
  await admin.createTenant("acme");
  const page = await open(`${ledger.url}/ui#/admin`);
  await signIn(page, accessKey);
  const dialog = page.getByRole("dialog");
  return {
    ledger,
    admin,
    page,
    dialog,
    send: <T>(request: string, body?: object) => call<T>(ledger, request, body, accessKey),
    confirm: (name: string) => dialog.getByRole("button", { name, exact: true }).click(),
    refusal: (text: string | RegExp) => dialog.getByRole("alert").getByText(text),
    row: (table: string, name: string) =>
      page.getByRole("table", { name: table }).getByRole("row", { name }),
  };
}

/** Lets the next action reach the node, and drops its response. */
async function loseNextResponse(page: Page): Promise<void> {
  let isLost = false;
  await page.route("**/v1/admin/**", async (route) => {
    if (isLost || route.request().method() === "GET") return route.fallback();
    isLost = true;
    await route.fetch();
    await route.abort();
  });
}

test("a tenant gains a prefix only after a confirmation of that prefix", async () => {
  const { admin, page, dialog, confirm, refusal } = await start();
  const consent = dialog.getByLabel("Give the tenant these prefixes permanently");
  await button(page, "Issue key for acme").click();
  await field(page, "Name").fill("app");
  await field(page, "Prefixes").fill("acme/a/\npayrol/");
  await confirm("Create key");
  await refusal(/"payrol\/".*permanently/).waitFor();
  await consent.check();

  await field(page, "Prefixes").fill("payroll/");
  await confirm("Create key");
  await refusal(/"payroll\/".*permanently/).waitFor();
  expect(await admin.tenant("acme")).toMatchObject({ prefixes: ["acme/"], keys: [] });

  await consent.check();
  await confirm("Create key");
  await dialog.getByText(/^scribe_/).waitFor();
  expect((await admin.tenant("acme")).prefixes).toEqual(["acme/", "payroll/"]);
});

test("a prefix that ends inside a name needs a confirmation", async () => {
  const { admin, page, dialog, confirm, row } = await start();
  const consent = dialog.getByLabel("Include those keys");
  await button(page, "Create tenant…").click();
  await field(page, "Name").fill("shop");
  await field(page, "Prefixes").fill("shop/");
  expect(await consent.count()).toBe(0);
  await field(page, "Prefixes").fill("sho");
  await consent.check();
  await field(page, "Prefixes").fill("shop");
  await confirm("Create tenant");
  expect(await dialog.locator(":invalid[type=checkbox]").count()).toBe(1);
  await consent.check();
  await confirm("Create tenant");
  await row("Tenants", "shop").waitFor();

  await admin.put("customers/42/a", "v");
  await page.goto(page.url().replace("admin", "browse?prefix=customers/4"));
  await button(page, "Evidence").click();
  await button(page, "Continue").click();
  await consent.check();
  await button(page, "Continue").click();
  await button(page, "Save as JSON").waitFor();
});

test("a prefix with a blank at either end is refused", async () => {
  const { page, confirm, refusal } = await start();
  for (const [action, prefix] of [
    ["Create tenant", "shop/ "],
    ["Create key", " shop/"],
  ]) {
    await button(page, `${action}…`).click();
    await field(page, "Name").fill("shop");
    await field(page, "Prefixes").fill(prefix);
    await confirm(action);
    await refusal("begins or ends with a blank").waitFor();
    await confirm("Cancel");
  }
});

test("a rotation gives no secret that is useless or that the row does not show", async () => {
  const { page, send, confirm, refusal, row } = await start();
  const add = (key: object) => send("POST /v1/admin/keys", { role: "reader", ...key });
  await add({ name: "old", expires: new Date(Date.now() + 3000) });
  await add({ name: "job", certificate: true });
  await add({ name: "both", certificate: true, secret_sha256: "ab".repeat(32) });
  await expect
    .poll(
      async () => {
        await page.reload();
        return row("Access keys", "old").innerText();
      },
      { timeout: 30_000, interval: 1000 },
    )
    .toContain("Expired");

  for (const [name, cause] of Object.entries({ old: "has expired", job: "only a certificate" })) {
    await button(page, `Rotate ${name}`).click();
    await confirm("Rotate");
    await refusal(cause).waitFor();
    await confirm("Cancel");
  }
  await row("Access keys", "job Certificate reader").waitFor();
  await row("Access keys", "both Certificate and secret").waitFor();
});

test("the lists are loaded again after a lost response", async () => {
  const { page, confirm, refusal, row } = await start();
  async function confirmAndLose(action: string): Promise<void> {
    await loseNextResponse(page);
    await confirm(action);
    await refusal("may or may not have taken effect").waitFor();
    await confirm("Cancel");
  }

  await button(page, "Issue key for acme").click();
  await field(page, "Name").fill("app");
  await confirmAndLose("Create key");
  await row("Access keys", "app").waitFor();

  await button(page, "Revoke app of acme").click();
  await confirmAndLose("Revoke");
  await row("Access keys", "app").waitFor({ state: "detached" });
  await button(page, "Revoke app of acme").waitFor({ state: "detached" });

  await button(page, "Create tenant…").click();
  await field(page, "Name").fill("globex");
  await confirmAndLose("Create tenant");
  await row("Tenants", "globex").waitFor();
});

test("a UUID hides no column or action at 1,280 pixels", async () => {
  const { page, send, row } = await start();
  const tenant = "0b9d6c1e-8a44-4d0b-b6d3-9e0a4c8d2f60";
  await send("POST /v1/admin/tenants", { name: tenant, months: 13 });
  await send(`POST /v1/admin/tenants/${tenant}/retention`, { months: 6, shorten: true });
  await send(`POST /v1/admin/tenants/${tenant}/hold`);
  const rights = { append_only: true, manage_subjects: true, expires: "2100-01-01T00:00:00Z" };
  await send("POST /v1/admin/keys", { name: `${tenant}-app`, tenant, ...rights });
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.reload();

  for (const name of ["Access keys", "Tenants"]) {
    await row(name, tenant).waitFor();
    const table = page.getByRole("group", { name });
    expect(await table.evaluate((e) => e.scrollWidth - e.clientWidth), name).toBe(0);
  }
});

test("a refusal does not describe the request's JSON", async () => {
  const { page, confirm, refusal } = await start();
  await button(page, "Create key…").click();
  await field(page, "Name").fill("app");
  await field(page, "Tenant").fill("a b");
  await confirm("Create key");
  expect(await refusal(/invalid tenant/i).innerText()).not.toContain("of the body");
  await confirm("Cancel");

  await button(page, "Create tenant…").click();
  await field(page, "Name").fill("many");
  await field(page, "Prefixes").fill(Array.from({ length: 33 }, (_, i) => `${i}/`).join("\n"));
  await confirm("Create tenant");
  await refusal("A tenant or an access key can be given at most 32 prefixes.").waitFor();
});

test("Admin lists the books, also for a maintainer", async () => {
  const { ledger, page, send, row } = await start();
  await seeText(page, "No books");
  const accounts = [
    { prefix: "wallets/", suffix: "/eur", unit: "EUR", scale: 2 },
    { prefix: "wallets/", suffix: "/jpy", unit: "JPY" },
    { prefix: "wallets/", suffix: "/credit/eur", min: "-5" },
    { prefix: "wallets/", min: "0", max: "9007199254740993" },
    { prefix: "wallets/bank/", min: "none" },
  ];
  await send("PUT /v1/accounts", { records: "transfers/", accounts });
  await send("PUT /v1/accounts", { records: "old/", accounts: [{ prefix: "p/", unit: "PT" }] });
  await send("DELETE /v1/accounts?records=old/");
  const ops = { name: "ops", role: "maintainer" };
  const { key } = await send<{ key: string }>("POST /v1/admin/keys", ops);

  const other = await open(`${ledger.url}/ui#/admin`);
  await signIn(other, key);
  await other.getByRole("table", { name: "Books" }).getByText("transfers/").waitFor();

  await page.reload();
  const book = await row("Books", "transfers/").innerText();
  const rules = ["/eur", "EUR, 2 decimal places", "minimum -0.05 EUR", "minimum 0.00 EUR or 0 JPY"];
  const maximum = "maximum 90071992547409.93 EUR or 9007199254740993 JPY";
  for (const text of [...rules, maximum, "no minimum", "root"]) expect(book).toContain(text);
  await row("Books", "old/ Dropped").waitFor();
  await seeText(page, "scribe accounts set");
  await checkView(page, "admin-books");
});
