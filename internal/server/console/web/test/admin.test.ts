import { expect, onTestFinished, test } from "vitest";
import { call } from "./cluster.js";
import { Ledger, checkView, open } from "./harness.js";

test("an open ledger is protected, and its keys are created, rotated and revoked", async () => {
  const ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  const page = await open(`${ledger.url}/ui#/admin`);
  const dialog = page.getByRole("dialog");
  const confirm = (name: string) => dialog.getByRole("button", { name }).click();
  const readSecret = () => dialog.getByText(/^scribe_/).innerText();
  const whoami = (key?: string) => call(ledger, "GET /v1/whoami", undefined, key);
  const statusWith = async (key: string) =>
    (await fetch(`${ledger.url}/v1/whoami`, { headers: { authorization: `Bearer ${key}` } }))
      .status;

  // The first secret is shown, and must be saved, before the ledger is protected.
  await page.getByRole("button", { name: "Protect the ledger…" }).click();
  const first = await readSecret();
  await checkView(page, "admin-protect");
  await confirm("Protect the ledger");
  expect(await whoami()).toMatchObject({ protected: false });
  await dialog.getByLabel("I have saved the secret").check();
  await confirm("Protect the ledger");
  await page.getByRole("row", { name: "admin You" }).waitFor();
  expect(await whoami(first)).toMatchObject({ name: "admin", role: "admin" });

  await page.getByRole("button", { name: "Create key…" }).press("Enter");
  await dialog.getByLabel("Name", { exact: true }).waitFor();
  await page.keyboard.type("bad name");
  await dialog.getByLabel("Role").selectOption("writer");
  await dialog.getByLabel("Prefixes", { exact: true }).fill("orders/\n<img src=x>/\n");
  await dialog.getByLabel("Allow proofs of completeness").check();
  await dialog.getByLabel("Expires").selectOption("In 30 days");
  await confirm("Create key");
  await dialog.getByText("Invalid name").waitFor();
  await checkView(page, "admin-create");
  await dialog.getByLabel("Name", { exact: true }).fill("orders");
  await page.keyboard.press("Enter");
  const created = await readSecret();
  expect(await whoami(created)).toMatchObject({
    role: "writer",
    prefixes: ["<img src=x>/", "orders/"],
    neighbor_proofs: true,
    expires: expect.any(String),
  });
  await confirm("Done");
  await page.getByRole("row", { name: "orders" }).getByText("<img src=x>/").waitFor();
  expect(await page.content()).not.toContain(created);
  await checkView(page, "admin");

  await page.getByRole("button", { name: "Rotate orders" }).click();
  await dialog.getByLabel("The previous secret stops working").selectOption("Immediately");
  await confirm("Rotate");
  const rotated = await readSecret();
  await page.keyboard.press("Escape");
  expect([await statusWith(created), await statusWith(rotated)]).toEqual([401, 200]);

  await page.getByRole("button", { name: "Revoke orders" }).click();
  await confirm("Revoke");
  await page.getByRole("row", { name: "orders" }).waitFor({ state: "detached" });
  expect(await statusWith(rotated)).toBe(401);

  // The session continues with the user's new secret.
  await page.getByRole("button", { name: "Rotate admin" }).click();
  await dialog.getByLabel("The previous secret stops working").selectOption("Immediately");
  const second = await readSecret();
  await dialog.getByLabel("I have saved the secret").check();
  const signedIn = page.waitForRequest(
    (r) => r.url().endsWith("/keys") && r.headers().authorization.includes(second),
  );
  await confirm("Rotate");
  await signedIn;
  expect([await statusWith(first), await statusWith(second)]).toEqual([401, 200]);

  await page.getByRole("button", { name: "Revoke admin" }).click();
  await confirm("Revoke");
  await dialog.getByText("This is the last admin key").waitFor();
});
