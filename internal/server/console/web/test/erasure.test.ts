import { Client, checkErasureReceipt } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { Ledger, checkView, open } from "./harness.js";
import { button, download, field, go, seeText } from "./sample.js";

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
  const { name, text } = await download(button(page, "Download the receipt"));
  expect(await checkErasureReceipt(text, ledger.key)).toMatchObject({ subject: NAME });
  await checkView(page, "admin-subjects");

  await go(page, "browse");
  await row("profile").getByText("Erased").waitFor();
  await row("other").getByText("kept").waitFor();
  await button(page, "Download").click();
  const csv = await download(dialog.getByRole("button", { name: "Download" }));
  expect(csv.text).toMatch(
    /,kept,,,someone else,\w{32},\r\nprofile,.*,current,,,,,\w{32},true\r\n$/,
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
  await page.route(/\/v1\/(range|entries)/, async (route) => {
    const body = await (await route.fetch()).text();
    const json = JSON.parse(body) as { entries: object[] };
    json.entries = json.entries.map((entry) => ({ ...entry, value: undefined, erased: true }));
    await route.fulfill({ json });
  });
  await go(page, "browse");
  await seeText(page, "no receipt for the erasure");
});
