import { readFileSync } from "node:fs";
import type { Locator, Page } from "playwright-core";
import { Client } from "scribe-ledger";
import type { Ledger } from "./harness.js";

export const ORDER = "customers/42/order";

export const PNG = Buffer.from(
  "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==",
  "base64",
);

/** Writes a small shop's records, and returns the receipts of the three versions of ORDER. */
export async function writeSample(ledger: Ledger, accessKey?: string) {
  const client = new Client(ledger.url, { accessKey });
  const order = (status: string, cents: number) =>
    client.put(
      ORDER,
      `{"id":9007199254740993,"status":"${status}","cents":${cents},"items":["book","lamp"],"tag":1,"tag":2.50}`,
      { contentType: "application/json" },
    );
  const versions = [await order("open", 1200), await order("paid", 1200)];
  await client.batch([
    { op: "put", key: "customers/41/order", json: { status: "open", cents: 300 } },
    { op: "put", key: "customers/42/avatar", value: PNG, contentType: "image/png" },
    { op: "put", key: "customers/42/coupon", value: "SPRING", contentType: "text/plain" },
    { op: "put", key: "customers/42/note", value: "=SUM(A1)", contentType: "text/plain" },
    { op: "put", key: "customers/43/order", json: { status: "paid", cents: 4500 } },
    { op: "put", key: "greeting", value: "hello, ledger", contentType: "text/plain" },
  ]);
  await client.delete("customers/42/coupon");
  return [...versions, await order("shipped", 900)];
}

export const link = (page: Page, name: string | RegExp) =>
  page.getByRole("link", { name, exact: true });

export const button = (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name, exact: true });

export const field = (page: Page, name: string) => page.getByLabel(name, { exact: true });

/** Returns the first cell of each row of the page's list. */
export const names = (page: Page) => page.locator(".entry-link").allTextContents();

/** Goes to a route without reloading the page. */
export const go = (page: Page, route: string) =>
  page.evaluate((hash) => location.assign(hash), `#/${route}`);

export const seeText = (page: Page, text: string | RegExp) =>
  page.getByText(text).first().waitFor();

/** Clicks a control, and returns the file that it saves. */
export async function download(control: Locator) {
  const [file] = await Promise.all([control.page().waitForEvent("download"), control.click()]);
  return { name: file.suggestedFilename(), text: readFileSync(await file.path(), "utf8") };
}
