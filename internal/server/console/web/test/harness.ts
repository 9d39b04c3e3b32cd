import { mkdirSync } from "node:fs";
import { join } from "node:path";
import axe from "axe-core";
import { type Browser, type BrowserContextOptions, type Page, chromium } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { launchOptions } from "../../../../../sdk/typescript/test/chromium.js";
import { Ledger } from "../../../../../sdk/typescript/test/harness.js";

export { Ledger, freePort, run, serve } from "../../../../../sdk/typescript/test/harness.js";

/** A name for 127.0.0.1 that browsers treat as another host, and so as an insecure context. */
export const INSECURE_HOST = "insecure.test";

const DESKTOP = { width: 1440, height: 900 };
export const PHONE = { width: 360, height: 740 };

let browser: Promise<Browser> | undefined;

/** Returns the browser that all tests share. It exits with this process. */
function launch(): Promise<Browser> {
  return (browser ??= chromium.launch(launchOptions()));
}

/**
 * Opens a URL in a new browser profile, which is closed after the current test. The test fails on
 * an uncaught error, a policy violation, a native dialog or a request to another origin.
 */
export async function open(url: string, options: BrowserContextOptions = {}): Promise<Page> {
  const context = await (await launch()).newContext({ viewport: DESKTOP, ...options });
  context.setDefaultTimeout(Number(process.env.TEST_WAIT_MS ?? 60_000));
  const page = await context.newPage();
  const faults: string[] = [];
  page.on("pageerror", (error) => faults.push(error.stack ?? error.message));
  page.on("dialog", (dialog) => {
    faults.push(`native dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on("console", (message) => {
    const text = message.text();
    if (message.type() === "error" && !text.startsWith("Failed to load resource"))
      faults.push(text);
  });
  context.on("request", (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) faults.push(request.url());
  });
  onTestFinished(async () => {
    await context.close();
    expect(faults).toEqual([]);
  });
  await page.goto(url);
  return page;
}

/**
 * Checks the current view with axe-core and for sideways scrolling, at both widths and in both
 * color schemes. If SCREENSHOTS names a folder, it saves the four views there.
 */
export async function checkView(page: Page, name: string): Promise<void> {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const views = [
    [PHONE, "light"],
    [PHONE, "dark"],
    [DESKTOP, "dark"],
    [DESKTOP, "light"],
  ] as const;
  for (const [viewport, colorScheme] of views) {
    const view = `${name}-${viewport.width}-${colorScheme}`;
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme });
    const overflow = () => document.documentElement.scrollWidth - innerWidth;
    await expect.poll(() => page.evaluate(overflow), { message: view }).toBeLessThanOrEqual(0);
    if (process.env.SCREENSHOTS) {
      mkdirSync(process.env.SCREENSHOTS, { recursive: true });
      await page.screenshot({ path: join(process.env.SCREENSHOTS, `${view}.png`), fullPage: true });
    }
    // Only the rules about color depend on the scheme.
    const colorRules = ["color-contrast", "link-in-text-block"];
    const violations = await page.evaluate(
      async (runOnly) => {
        const options: axe.RunOptions = { runOnly, resultTypes: ["violations"], preload: false };
        const { violations } = await (window as unknown as { axe: typeof axe }).axe.run(options);
        return violations.flatMap(({ id, nodes }) =>
          nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`),
        );
      },
      colorScheme === "dark" ? colorRules : undefined,
    );
    expect(violations, view).toEqual([]);
  }
}

/** Creates an access key and returns its secret. The first one, an admin, protects the ledger. */
export async function addKey(
  ledger: Ledger,
  key: { name: string; role: string; prefixes?: string[]; [field: string]: unknown },
  adminKey?: string,
): Promise<string> {
  const response = await ledger.fetch(`${ledger.url}/v1/admin/keys`, {
    method: "POST",
    headers: {
      "content-type": "application/json",
      ...(adminKey && { authorization: `Bearer ${adminKey}` }),
    },
    body: JSON.stringify(key),
  });
  const body = await response.text();
  expect(response.status, body).toBe(201);
  return (JSON.parse(body) as { key: string }).key;
}

/** Signs in by keyboard, and waits for the navigation. */
export async function signIn(page: Page, accessKey: string): Promise<void> {
  await page.getByLabel("Access key", { exact: true }).fill(accessKey);
  await page.keyboard.press("Enter");
  await page.getByRole("navigation", { name: "Pages" }).waitFor();
}
