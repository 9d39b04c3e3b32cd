// Opens an evidence page in Chromium, enters an auditor key, and prints the verdict's first line.
// Usage: node verdict.mjs PAGE KEYFILE [PNG]

import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";
import { launchOptions } from "./chromium.ts";

const [file, keyFile, path] = process.argv.slice(2);
const key = readFileSync(keyFile, "utf8");
const browser = await chromium.launch(launchOptions());
try {
  const page = await browser.newPage({ offline: true });
  const verdict = page.locator("h1", { hasNotText: /^Checking/ });
  await page.goto(pathToFileURL(file).href);
  await verdict.waitFor();
  if (await page.isVisible("#auditor")) await page.fill("#auditor", key);
  console.log(await verdict.innerText());
  if (path) await page.screenshot({ path, fullPage: true });
} finally {
  await browser.close();
}
