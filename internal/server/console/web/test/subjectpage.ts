import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { Client } from "scribe-ledger";
import { onTestFinished } from "vitest";
import { call } from "./cluster.js";
import { Ledger, addKey, open, signIn } from "./harness.js";
import { button, field } from "./sample.js";

export const ONE_PERSON = "These values belong to one person";

/** Starts a protected ledger with a key store and the given tenants. */
export async function startLedger(tenants: string[] = [], env: Record<string, string> = {}) {
  const ledger = new Ledger().withErasure();
  ledger.env = env;
  onTestFinished(() => ledger.remove());
  await ledger.start();
  const accessKey = await addKey(ledger, { name: "root", role: "admin" });
  const keyFile = join(ledger.dir, "root.key");
  writeFileSync(keyFile, accessKey, { mode: 0o600 });

  const post = <T>(route: string, body?: object) =>
    call<T>(ledger, `POST /v1/admin/${route}`, body, accessKey);
  const apps: Record<string, Client> = {};
  for (const tenant of tenants) {
    const { key } = await post<{ key: string }>("keys", { name: tenant, tenant });
    apps[tenant] = new Client(ledger.url, { accessKey: key });
  }

  async function openAdmin(): Promise<Page> {
    const page = await open(`${ledger.url}/ui#/admin`);
    await signIn(page, accessKey);
    return page;
  }
  const scribe = (...args: string[]) => ledger.scribe(...args, "--access-key-file", keyFile);
  return { ledger, admin: new Client(ledger.url, { accessKey }), apps, post, scribe, openAdmin };
}

export async function lookUp(page: Page, name: string, tenant = ""): Promise<void> {
  await field(page, "Subject").fill(name);
  await field(page, "Owning tenant (optional)").fill(tenant);
  await button(page, "Look up").click();
}

/** Clicks a button of the open dialog. */
export const press = (page: Page, name: string) =>
  page.getByRole("dialog").getByRole("button", { name, exact: true }).click();

/** Confirms the open dialog, and waits until its action has succeeded. */
export async function confirm(page: Page, action: string): Promise<void> {
  await press(page, action);
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

/** Opens the dialog that erases the shown subject, and types the confirmation. */
export async function prepareErasure(page: Page): Promise<void> {
  await button(page, "Erase…").click();
  await field(page, "Type erase to confirm").fill("erase");
}

/** Returns the rows of a table that contain a text. */
export const rowOf = (page: Page, table: string, text: string) =>
  page.getByRole("table", { name: table, exact: true }).getByRole("row").filter({ hasText: text });

/** Returns the state of the subject that is shown. */
export const stateOf = (page: Page, text: string) =>
  page.locator("dd").getByText(text, { exact: true });
