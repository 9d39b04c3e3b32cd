import { Client } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { PAGE_TEMPLATE } from "../../../../../sdk/typescript/src/evidence/template.js";
import { call } from "./cluster.js";
import { Ledger, addKey, checkView, open, signIn } from "./harness.js";
import { button, download, field, go, seeText } from "./sample.js";

const PREFIX = "<img src=x>/";
/** An erasure through this generation is the expiry of the first period. */
const FIRST_EXPIRY = 2 ** 20 - 2;

/** Starts a protected ledger, and opens the Admin page as its admin. */
async function start() {
  const ledger = await new Ledger().withErasure().start();
  onTestFinished(() => ledger.remove());
  const accessKey = await addKey(ledger, { name: "root", role: "admin" });
  const page = await open(`${ledger.url}/ui#/admin`);
  await signIn(page, accessKey);
  const dialog = page.getByRole("dialog");
  const confirm = (name: string) => dialog.getByRole("button", { name, exact: true }).click();
  const row = (table: string, name: string) =>
    page.getByRole("table", { name: table }).getByRole("row", { name });
  async function createKey(name: string): Promise<string> {
    await dialog.getByLabel("Name", { exact: true }).fill(name);
    await confirm("Create key");
    const secret = await dialog.getByText(/^scribe_/).innerText();
    await confirm("Done");
    return secret;
  }
  const admin = new Client(ledger.url, { accessKey });
  const post = (path: string, body: object) =>
    call(ledger, `POST /v1/admin/${path}`, body, accessKey);
  return { ledger, admin, post, page, dialog, confirm, row, createKey };
}

test("an admin creates a tenant, issues and revokes its keys, and closes it", async () => {
  const { ledger, admin, page, dialog, confirm, row, createKey } = await start();
  await button(page, "Create tenant…").click();
  await dialog.getByLabel("Name").fill("acme.eu");
  await dialog.getByLabel("Prefixes").fill(PREFIX);
  await confirm("Create tenant");
  await row("Tenants", "acme.eu").getByText(PREFIX).waitFor();

  await button(page, "Issue key for acme.eu").click();
  for (const right of ["Append-only", "Allow adds", "erase the tenant's subjects"])
    await dialog.getByLabel(right).check();
  await checkView(page, "tenants-issue");
  const app = new Client(ledger.url, { accessKey: await createKey("app") });
  await row(
    "Access keys",
    `app acme.eu writer Append-only Adds Manages subjects ${PREFIX}`,
  ).waitFor();

  // A right that the role does not offer is not sent.
  await button(page, "Issue key for acme.eu").click();
  await dialog.getByLabel("Append-only").check();
  await dialog.getByLabel("Role").selectOption("reader");
  await createKey("viewer");
  await button(page, "Revoke viewer of acme.eu").waitFor();
  await checkView(page, "tenants");
  await button(page, "Revoke viewer of acme.eu").click();
  await confirm("Revoke");
  await button(page, "Revoke viewer of acme.eu").waitFor({ state: "detached" });
  expect((await admin.tenant("acme.eu")).keys).toEqual(["app"]);

  for (const subject of ["ann", "bob"]) await app.put(PREFIX + subject, "a", { subject });
  await app.put(PREFIX + "plain", "b");
  const { subjectId } = await app.hold("bob");
  await button(page, "Close acme.eu").click();
  await field(page, "Type the tenant's name to confirm").fill("acme-eu");
  await confirm("Close the tenant");
  expect(await admin.tenant("acme.eu")).toMatchObject({ closed: false });
  await field(page, "Type the tenant's name to confirm").fill("acme.eu");
  await confirm("Close the tenant");
  for (const text of ["1 subject under a legal hold", subjectId, "1 unencrypted value"])
    await dialog.getByText(text).waitFor();
  await checkView(page, "tenants-report");
  await confirm("Done");
  await row("Access keys", "app").waitFor({ state: "detached" });
  await expect(admin.get(PREFIX + "ann")).rejects.toThrow("erased");

  await admin.release({ id: subjectId });
  await button(page, "Close again acme.eu").click();
  await field(page, "Type the tenant's name to confirm").fill("acme.eu");
  await confirm("Close the tenant");
  await dialog.getByText("1 unencrypted value").waitFor();
  expect(await dialog.innerText()).not.toContain("legal hold");
  await expect(admin.get(PREFIX + "bob")).rejects.toThrow("erased");
});

test("a provisioner pages through its own tenants, and closes one in parts", async () => {
  const { ledger, admin, page, dialog, confirm, row, createKey } = await start();
  await admin.createTenant("foreign");
  await button(page, "Create key…").click();
  await dialog.getByLabel("Role").selectOption("provisioner");
  const accessKey = await createKey("signup");
  await row("Access keys", "signup provisioner Its own tenants").waitFor();
  const signup = new Client(ledger.url, { accessKey });
  for (let n = 10; n <= 30; n++) await signup.createTenant(`t${n}`);

  await button(page, "Sign out").click();
  const rejected: string[] = [];
  page.on("response", (response) => response.status() === 403 && rejected.push(response.url()));
  await signIn(page, accessKey);
  await row("Tenants", "t10").waitFor();
  expect(await page.getByText("foreign").count()).toBe(0);
  await button(page, "More tenants").click();
  await button(page, "Issue key for t30").click();
  await createKey("t30-app");
  await row("Access keys", "t30-app t30 writer").waitFor();

  await field(page, "Tenant name").fill("foreign");
  await button(page, "Find").click();
  await page.getByRole("alert").waitFor();
  await field(page, "Tenant name").fill("t11");
  await button(page, "Find").click();
  const first = { erased: 7, pending: 0, held: [], other_subjects: ["ab12"], unencrypted: 0 };
  const json = { ...first, plaintext: { count: 2 }, next: "0" };
  await page.route("**/t11/close", (route) => route.fulfill({ json }));
  await button(page, "Close t11").click();
  await field(page, "Type the tenant's name to confirm").fill("t11");
  await confirm("Close the tenant");
  await dialog.getByText("1 subject not owned by the tenant").waitFor();
  await dialog.getByText("2 versions in plaintext").waitFor();
  expect(await dialog.innerText()).toMatch(/erased now\s+7/);
  expect(await signup.tenant("t11")).toMatchObject({ closed: true });
  expect(rejected).toEqual([]);
});

test("a taken name is refused, except on the creation's own retry", async () => {
  const { admin, page, dialog, confirm, row } = await start();
  await admin.createTenant("acme");
  await button(page, "Create tenant…").click();
  await dialog.getByLabel("Name").fill("acme");
  await confirm("Create tenant");
  await dialog
    .getByRole("alert")
    .getByText(/exists|taken/)
    .waitFor();

  await page.route(
    "**/v1/admin/tenants",
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );
  await dialog.getByLabel("Name").fill("globex");
  await confirm("Create tenant");
  await seeText(page, "may or may not have taken effect");
  await confirm("Create tenant");
  await row("Tenants", "globex").waitFor();
});

test("an access key is limited to open tenants, or to expiry", async () => {
  const { ledger, admin, page, dialog, row, createKey } = await start();
  await button(page, "Create key…").click();
  await dialog.getByLabel("Role").selectOption("writer");
  await dialog.getByLabel("open tenants").check();
  const backend = new Client(ledger.url, { accessKey: await createKey("backend") });
  await row("Access keys", "backend writer Open tenants only").waitFor();
  await expect(backend.put("acme/1", "")).rejects.toMatchObject({ status: 403 });
  await admin.createTenant("acme");
  await backend.put("acme/1", "");

  await button(page, "Create key…").click();
  await dialog.getByLabel("Role").selectOption("expirer");
  const daily = new Client(ledger.url, { accessKey: await createKey("daily") });
  await row("Access keys", "daily expirer").waitFor();
  expect(await daily.expire()).toMatchObject({ tenants: [] });
});

test("holds are listed with their tenants, and a closing says what remains", async () => {
  const { admin, post, page, dialog, confirm, row } = await start();
  const fields = [{ path: "action", type: "text" }];
  await post("indexes", { name: "search", fields, clear: ["action"] });
  for (const tenant of ["acme", "globex"]) {
    await admin.createTenant(tenant);
    await admin.putJson(`${tenant}/1`, { action: "viewed" }, { subject: "ann" });
  }
  const subjectId = (await admin.get("globex/1"))?.subjectId ?? "";
  await admin.hold({ id: subjectId });
  // These fill more than a page, and precede both holds.
  for (let n = 1; n <= 25; n++) {
    const id = String(n).padStart(32, "0");
    await post("subjects/replay", { subject_id: id, erased_through: FIRST_EXPIRY });
  }
  await page.reload();
  await button(page, "Hold acme").click();
  await confirm("Place the hold");
  await row("Tenants", "acme Legal hold").waitFor();
  await row("Legal holds", "Whole tenant acme").waitFor();
  await row("Legal holds", `${subjectId} globex`).getByRole("button").click();
  await button(page, "Release the hold…").waitFor();
  await checkView(page, "tenants-holds");

  async function close(action: string): Promise<string> {
    await button(page, `${action} acme`).click();
    await field(page, "Type the tenant's name to confirm").fill("acme");
    await confirm("Close the tenant");
    await dialog.getByText("What remains readable").waitFor();
    const report = await dialog.innerText();
    await confirm("Done");
    return report;
  }
  expect(await close("Close")).toContain("the whole tenant is under a legal hold");
  expect((await admin.get("acme/1"))?.text()).toContain("viewed");
  await button(page, "Release the hold on acme").click();
  await confirm("Release");
  await button(page, "Hold acme").waitFor();
  const report = await close("Close again");
  expect(report).toContain("search");
  expect(report).not.toMatch(/legal hold|no value/i);
  await expect(admin.get("acme/1")).rejects.toThrow("erased");
});

test("a retention is set, previewed, shortened with confirmation and removed", async () => {
  const { admin, page, dialog, confirm, row } = await start();
  const tenant = "contoso-pharmaceuticals";
  await admin.createTenant(tenant);
  await admin.issueAccessKey(`${tenant}-viewer`, { tenant, role: "reader" });
  for (const key of ["a", "a", "b"]) await admin.put(`${tenant}/${key}`, "v", { subject: "ann" });
  await admin.put(`${tenant}/plain`, "v");
  await page.reload();
  async function setMonths(months: number, action: string): Promise<void> {
    await button(page, `Retention of ${tenant}`).click();
    await field(page, "Months").fill(String(months));
    await confirm(action);
  }
  await button(page, `Dry run for ${tenant}`).waitFor();
  await setMonths(13, "Set the retention");
  await row("Tenants", "13 months").waitFor();

  await button(page, `Dry run for ${tenant}`).click();
  await dialog.getByText("What remains readable").waitFor();
  expect(await dialog.innerText()).toMatch(
    /now\s+No values[^]*3 values, including 2 current versions[^]*1 unencrypted value/,
  );
  await checkView(page, "tenants-dry-run");
  await confirm("Done");

  await setMonths(6, "Shorten the retention");
  await checkView(page, "tenants-shorten");
  expect((await admin.tenant(tenant)).retention?.nextMonths).toBeUndefined();
  await field(page, "Type the tenant's name to confirm").fill(tenant);
  await confirm("Shorten the retention");
  await row("Tenants", "13 months 6 months from").waitFor();

  // A real node is in these states only after several days, or after a restore.
  for (const state of ["overdue", "paused"]) {
    await page.route(
      "**/v1/admin/tenants?*",
      async (route) => {
        const response = await route.fetch();
        const body = (await response.text()).replace('"months"', `"${state}":true,"months"`);
        await route.fulfill({ contentType: "application/json", body });
      },
      { times: 1 },
    );
    await page.reload();
    await seeText(page, `Expiry is ${state}`);
    await row("Tenants", `13 months ${state}`).waitFor();
  }
  await checkView(page, "tenants-paused");
  await setMonths(0, "Set the retention");
  await row("Tenants", "Unlimited").waitFor();
});

test("an expired value and its subject are not called erased", async () => {
  const { admin, post, page, dialog, row } = await start();
  await admin.put("old", "v", { subject: "ann" });
  const { subjectId } = await admin.describeSubject("ann");
  await post("subjects/replay", { subject_id: subjectId, erased_through: FIRST_EXPIRY });
  await admin.put("new", "v", { subject: "ann" });
  await page.reload();
  await row("Expiries", "Older values expired").getByRole("button").click();
  await seeText(page, "The newer ones are readable");
  expect(await page.getByText("Erased", { exact: true }).count()).toBe(0);
  const { name, text } = await download(button(page, "Download the receipt"));
  await go(page, "verify");
  await page.setInputFiles("input[type=file]", { name, mimeType: "", buffer: Buffer.from(text) });
  await seeText(page, "The ledger has recorded this expiry");

  await go(page, "browse?view=changes&op=put");
  await row("Changes", "old Expired").waitFor();
  await go(page, "browse?prefix=old");
  await row("Keys", "old Expired").waitFor();
  await button(page, "Download").click();
  const csv = await download(dialog.getByRole("button", { name: "Download" }));
  expect(csv.text).toMatch(/,expired\r\nold,.*,true,,,,true\r\n$/);
  await go(page, "browse?key=old");
  await seeText(page, "The value has expired");

  await admin.addIndex("late", { prefix: "old", fields: ["a"], clear: ["a"] });
  await go(page, "browse?view=index&index=late");
  await page.reload();
  await field(page, "a is").fill("x");
  await button(page, "Apply").click();
  await seeText(page, "Only expired or erased values are not covered (1 value)");
  await button(page, "Evidence").click();
  await button(page, "Continue").click();
  const html = await download(button(page, "Save as HTML"));
  const versionOf = (page: string) => page.match(/"scribe-page" content="(\d+)"/)?.[1];
  expect(Number(versionOf(html.text))).toBe(Number(versionOf(PAGE_TEMPLATE) ?? 0));
  await dialog.getByRole("button", { name: "Close" }).last().click();
  await go(page, "verify");
  const file = { name: html.name, mimeType: "", buffer: Buffer.from(html.text) };
  await page.setInputFiles("input[type=file]", file);
  await seeText(page, "Stated by the issuer, not yet audited");
});

test("erasures have their own list, also after a later expiry", async () => {
  const { admin, post, page, row } = await start();
  await admin.put("old", "v", { subject: "ann" });
  const { subjectId } = await admin.erase("ann");
  const expired = Array.from({ length: 21 }, (_, i) => String(i + 1).padStart(32, "0"));
  for (const id of [...expired, subjectId]) {
    await post("subjects/replay", { subject_id: id, erased_through: FIRST_EXPIRY });
  }
  await page.reload();
  await row("Erasures", subjectId).waitFor();
  await row("Expiries", expired[19]).waitFor();
  await button(page, "Next page").click();
  await row("Expiries", expired[20]).waitFor();
  expect(await row("Expiries", subjectId).count()).toBe(0);
});
