import { Client } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { Ledger, addKey, checkView, open, signIn } from "./harness.js";
import { button, field } from "./sample.js";

const PREFIX = "<img src=x>/";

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
  return { ledger, admin, page, dialog, confirm, row, createKey };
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
  await page.route("**/t11/close", (route) => route.fulfill({ json: { ...first, next: "0" } }));
  await button(page, "Close t11").click();
  await field(page, "Type the tenant's name to confirm").fill("t11");
  await confirm("Close the tenant");
  await dialog.getByText("1 subject not owned by the tenant").waitFor();
  expect(await dialog.innerText()).toMatch(/erased now\s+7/);
  expect(await signup.tenant("t11")).toMatchObject({ closed: true });
  expect(rejected).toEqual([]);
});
