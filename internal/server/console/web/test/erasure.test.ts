import { readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Client, checkErasureReceipt } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { Ledger, addKey, checkView, open, signIn } from "./harness.js";
import { NO_STATE_PROOF } from "./proxy.js";
import { button, download, field, go, names, seeText } from "./sample.js";

const NAME = "<img src=x> Zoë 山田";

test("a subject is shown, kept by an edit, held, erased and proven erased", async () => {
  const ledger = await new Ledger().withErasure().start();
  onTestFinished(() => ledger.remove());
  const client = new Client(ledger.url);
  await client.put("profile", "first", { subject: NAME, contentType: "text/plain" });
  await client.put("other", "kept", { subject: "someone else" });
  const page = await open(`${ledger.url}/ui#/browse`);
  const dialog = page.getByRole("dialog");
  const confirm = (name: string) => dialog.getByRole("button", { name, exact: true }).click();
  const row = (key: string) => page.getByRole("row", { name: key });

  await row("profile").getByText(NAME).waitFor();
  await go(page, "browse?key=profile");
  await seeText(page, NAME);
  await button(page, "Edit").click();
  await dialog.getByLabel("Value").fill("second");
  await confirm("Save");
  await dialog.waitFor({ state: "detached" });
  const edited = await client.get("profile");
  expect([edited?.text(), edited?.subject]).toEqual(["second", NAME]);

  await go(page, "admin");
  await field(page, "Subject").fill(NAME);
  await button(page, "Look up").click();
  await button(page, "Place a hold…").click();
  await confirm("Place the hold");
  await button(page, "Release the hold…").waitFor();
  expect(await button(page, "Erase…").isDisabled()).toBe(true);
  await button(page, "Release the hold…").click();
  await confirm("Release");
  await button(page, "Erase…").click();
  await confirm("Erase");
  expect(await client.describeSubject(NAME)).toMatchObject({ erasedThrough: 0 });
  await field(page, "Type erase to confirm").fill("erase");
  await confirm("Erase");
  await row(edited?.subjectId ?? "")
    .getByText("Erased", { exact: true })
    .waitFor();
  await seeText(page, "What remains readable");
  const { name, text } = await download(button(page, "Download the receipt"));
  expect(await checkErasureReceipt(text, ledger.key)).toMatchObject({ subject: NAME });
  await checkView(page, "admin-subjects");

  await go(page, "browse");
  await row("profile").getByText("Erased").waitFor();
  await row("other").getByText("kept").waitFor();
  await button(page, "Download").click();
  const csv = await download(dialog.getByRole("button", { name: "Download" }));
  expect(csv.text).toMatch(
    /,kept,,,someone else,\w{32},,,,,\r\nprofile,.*,current,,,,,\w{32},true,,,,\r\n$/,
  );
  await go(page, "browse?key=profile");
  await seeText(page, "The signed ledger records the erasure");

  await go(page, "verify");
  const drop = (content: string) =>
    page.setInputFiles("input[type=file]", { name, mimeType: "", buffer: Buffer.from(content) });
  await drop(text);
  await seeText(page, "The ledger has recorded this erasure");
  await seeText(page, NAME);
  await drop(text.replace("Zoë", "Zoe"));
  await seeText(page, "Rejected");

  // A node that calls a live value erased has no receipt for that.
  await page.route(NO_STATE_PROOF.url, (route) => route.fulfill(NO_STATE_PROOF.reject));
  await page.route(/\/v1\/(range|entries)/, async (route) => {
    const body = await (await route.fetch()).text();
    const json = JSON.parse(body) as { entries: object[] };
    json.entries = json.entries.map((entry) => ({ ...entry, value: undefined, erased: true }));
    await route.fulfill({ json });
  });
  await go(page, "browse");
  await seeText(page, "no receipt for the erasure");
});

test("a missing subject key fails only its entry", async () => {
  const ledger = await new Ledger().withErasure().start();
  onTestFinished(() => ledger.remove());
  const client = new Client(ledger.url);
  const post = (route: string) => fetch(`${ledger.url}/v1/admin/${route}`, { method: "POST" });
  await client.put("ann", '{"a":1}', { subject: "ann" });
  const store = join(ledger.dir, "data", "subject-keys", "subjects");
  const files = await readdir(store, { recursive: true, withFileTypes: true });
  const keyFiles = files.filter((f) => f.isFile()).map((f) => join(f.parentPath, f.name));
  await client.put("ben", '{"a":1}', { subject: "ben" });
  await client.put("plain", '{"a":1}');
  const page = await open(`${ledger.url}/ui#/admin`);
  const dialog = page.getByRole("dialog");
  const row = (key: string) => page.getByRole("row", { name: new RegExp(`^${key} `) });
  const visit = async (route: string) => {
    await go(page, "admin");
    await field(page, "Subject").waitFor();
    await go(page, route);
  };
  const expectMarked = async (label: string, columns: string, ...lists: string[]) => {
    for (const list of lists) {
      await visit(`browse?${list}`);
      await row("ann").getByText(label).waitFor();
      await row("ben").getByText('{"a":1}').waitFor();
      const keys = ["ann", "ben", "plain"];
      expect(await names(page)).toEqual(list.includes("changes") ? keys.toReversed() : keys);
      await button(page, "Download").click();
      const csv = await download(dialog.getByRole("button", { name: "Download" }));
      expect(csv.text).toMatch(new RegExp(`\nann,.*,,,,,\\w{32},,${columns},,\r\nben,.*,ben,`));
    }
    await go(page, "browse?key=ann");
    await seeText(page, label);
    await seeText(page, "This is not proven, and is not an erasure");
  };

  // A scrub drops the cached copy of a key that is corrupt or gone.
  await Promise.all(keyFiles.map((file) => writeFile(file, "corrupt")));
  await post("scrub");
  await expectMarked("Subject key missing", "true,", "view=changes&op=put");
  await Promise.all(keyFiles.map((file) => rm(file)));
  await post("keystore/sweep");
  await expectMarked("Subject key missing", "true,", "", "view=changes", "filter=a%20==%201");
  await button(page, "Evidence").click();
  await button(page, "Continue").click();
  await seeText(page, /entry \d+.*request evidence without values/);
  await field(page, "Include the values").uncheck();
  await button(page, "Continue").click();
  await button(page, "Close").click();
  await post("keystore/loss");
  await expectMarked("Subject key lost", "true,true", "", "view=changes&op=put");
  await button(page, "Edit").click();
  await dialog.getByLabel("Value").waitFor();
  await visit("browse");
  await row("ann").waitFor();
  await checkView(page, "browse-missing-key");

  // Only an entry whose proven record is encrypted can lack a key.
  await page.route(/\/v1\/entries/, async (route) => {
    const json = (await (await route.fetch()).json()) as { entries: object[] };
    const claim = { key_missing: true, subject_id: "0".repeat(32) };
    json.entries = json.entries.slice(-1).map((entry) => ({ ...entry, ...claim }));
    await route.fulfill({ json });
  });
  await go(page, "browse?view=changes&op=put");
  await seeText(page, "list differs from its proof");
});

test("a lookup names the tenants that have a person", async () => {
  const ledger = await new Ledger().withErasure().start();
  onTestFinished(() => ledger.remove());
  const accessKey = await addKey(ledger, { name: "root", role: "admin" });
  const admin = new Client(ledger.url, { accessKey });
  for (const tenant of ["clinic", "shop"]) {
    const body = JSON.stringify({ name: tenant, tenant });
    const headers = { authorization: `Bearer ${accessKey}`, "content-type": "application/json" };
    await fetch(`${ledger.url}/v1/admin/keys`, { method: "POST", headers, body });
    await admin.put(`${tenant}/1`, "", { subject: "ann" });
  }
  const page = await open(`${ledger.url}/ui#/admin`);
  await signIn(page, accessKey);
  await field(page, "Subject").fill("ann");
  await button(page, "Look up").click();
  for (const tenant of ["clinic", "shop"]) {
    await button(page, `Open the subject of ${tenant}`).waitFor();
  }

  await field(page, "Owning tenant (optional)").fill("shop");
  await button(page, "Look up").click();
  await button(page, "Erase…").click();
  await field(page, "Type erase to confirm").fill("erase");
  await page.getByRole("dialog").getByRole("button", { name: "Erase", exact: true }).click();
  await button(page, "Download the receipt").waitFor();
  await field(page, "Owning tenant (optional)").fill("");
  await admin.put("other", "", { subject: "ann" });
  await button(page, "Look up").click();
  await page.getByRole("row", { name: "clinic 1 readable value" }).waitFor();
  await page.getByRole("row", { name: "shop Erased" }).waitFor();
});

test("a name that several writers use needs a second confirmation", async () => {
  const ledger = await new Ledger().withErasure().start();
  onTestFinished(() => ledger.remove());
  const accessKey = await addKey(ledger, { name: "root", role: "admin" });
  for (const name of ["clinic", "shop"]) {
    const own = await addKey(ledger, { name, role: "writer", prefixes: [`${name}/`] }, accessKey);
    await new Client(ledger.url, { accessKey: own }).put(`${name}/1`, "", { subject: "ann" });
  }
  const page = await open(`${ledger.url}/ui#/admin`);
  await signIn(page, accessKey);
  await field(page, "Subject").fill("ann");
  await button(page, "Look up").click();
  await button(page, "Erase…").click();
  await seeText(page, "A backup keeps the keys until its next update");
  await seeText(page, "several writers, such as clinic/ (clinic), shop/ (shop)");
  await field(page, "Type erase to confirm").fill("erase");
  expect(await page.locator("dialog form:invalid").count()).toBe(1);
  await field(page, "These values belong to one person").check();
  await page.getByRole("dialog").getByRole("button", { name: "Erase", exact: true }).click();
  await button(page, "Download the receipt").waitFor();
});
