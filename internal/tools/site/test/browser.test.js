// Tests the site in $TEST_SITE with Chromium, below a path prefix as on GitHub Pages.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname, join } from "node:path";
import { after, test } from "node:test";
import { chromium } from "playwright-core";

const SITE = process.env.TEST_SITE ?? "";
const PREFIX = "/some/prefix/";
const DESKTOP = { width: 1400, height: 900 };
const PHONE = { width: 390, height: 844 };
const MEDIA_TYPES = new Map([
  [".html", "text/html"],
  [".css", "text/css"],
  [".js", "text/javascript"],
  [".svg", "image/svg+xml"],
]);

/**
 * The URL of every request that a page has sent outside the site, or for a file that is missing.
 * The server adds those of the search's worker too.
 * @type {string[]}
 */
const strayRequests = [];

const server = createServer(async (request, response) => {
  const { pathname } = new URL(request.url ?? "", "http://127.0.0.1");
  const file = join(SITE, pathname.slice(PREFIX.length));
  const body = pathname.startsWith(PREFIX) && (await readFile(file).catch(() => undefined));
  if (!body) {
    strayRequests.push(pathname);
    response.writeHead(404).end();
    return;
  }
  const mediaType = MEDIA_TYPES.get(extname(file)) ?? "application/octet-stream";
  response.writeHead(200, { "Content-Type": mediaType }).end(body);
});
await once(server.listen(0, "127.0.0.1"), "listening");
const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
const base = `http://127.0.0.1:${port}${PREFIX}`;

const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM,
  args: [
    "--disable-gpu",
    "--disable-quic",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--no-proxy-server",
  ],
});
after(async () => {
  await browser.close();
  server.close();
});

/**
 * Opens a window. The test fails after an uncaught error or a stray request.
 * @param {import("node:test").TestContext} t
 * @param {{ width: number, height: number }} viewport
 */
async function openWindow(t, viewport) {
  const context = await browser.newContext({ viewport, baseURL: base });
  context.setDefaultTimeout(60_000);
  context.on("request", (request) => {
    if (!request.url().startsWith(base)) strayRequests.push(request.url());
  });

  /** @type {Error[]} */
  const errors = [];
  context.on("weberror", (error) => errors.push(error.error()));
  t.after(async () => {
    await context.close();
    assert.deepEqual([...strayRequests.splice(0), ...errors], []);
  });
  return context.newPage();
}

/** @param {import("playwright-core").Page} page */
async function assertFitsWindow(page) {
  const excess = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  assert.ok(excess <= 0, `${page.url()} is ${excess} px wider than the window`);
}

const pages = readdirSync(SITE, { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".html"))
  .map((url) => ({ url, html: readFileSync(join(SITE, url), "utf8") }));

for (const [query, wanted] of Object.entries({
  "disk full": /runbook.html#a-full-disk$/,
  "no space left on device": /runbook.html#a-full-disk$/,
  "lost quorum": /(runbook|disaster).html#a-majority-is-lost$/,
  "rotate master key": /operations\/keys-at-rest.html#rotate-the-master-key$/,
  GDPR: /guides\/erasure.html$/,
  "authorization capture": /guides\/transfers.html#hold-money$/,
  "freeze account": /guides\/transfers.html#limit-freeze-or-close-an-account$/,
  refund: /guides\/transfers.html#refunds-and-chargebacks$/,
  "unit test": /guides\/(python|typescript|embedded).html#unit-test-/,
  pytest: /guides\/python.html#unit-test-your-application$/,
  Django: /guides\/python.html#use-django$/,
  // These are the commands that have the flag.
  "--keys-only": /commands\/scribe-(range|entries|watch|index-query).html#flags$/,
})) {
  test(`a search for ${query} lists ${wanted} among the first three results`, async (t) => {
    const page = await openWindow(t, DESKTOP);
    await page.goto("guides/audit.html");
    await page.getByRole("button", { name: "Search" }).click();
    await page.locator("pagefind-modal input").fill(query);

    // Each result is a placeholder until its text has loaded.
    const links = page.locator("pagefind-modal .pf-result:nth-child(-n+3) a");
    await links.first().waitFor();
    await page.waitForFunction(() =>
      Array.from(document.querySelectorAll(".pf-result:nth-child(-n+3)")).every((result) =>
        result.querySelector("a"),
      ),
    );
    const urls = await links.evaluateAll((all) => all.map((link) => link.getAttribute("href")));
    const rank = urls.findIndex((url) => url?.startsWith(PREFIX) && wanted.test(url));
    assert.ok(rank >= 0, `the first results are ${urls.join(", ")}`);

    await links.nth(rank).click();
    await page.waitForURL(wanted);
  });
}

test("every diagram is drawn", async (t) => {
  const page = await openWindow(t, PHONE);
  const withDiagrams = pages.filter(({ html }) => html.includes('class="mermaid"'));
  assert.ok(withDiagrams.length > 0);

  for (const { url } of withDiagrams) {
    await page.goto(url);
    for (const diagram of await page.locator(".mermaid").all()) {
      const drawing = diagram.locator("> svg");
      assert.notEqual(await drawing.getAttribute("aria-roledescription"), "error", url);
    }
    await assertFitsWindow(page);
  }
});

test("no page is wider than a phone", async (t) => {
  const page = await openWindow(t, PHONE);
  for (const { url } of pages.filter(({ html }) => html.includes("<article>"))) {
    await page.goto(url);
    await assertFitsWindow(page);
  }
});

test("a phone's menu leads to a page of another book", async (t) => {
  const page = await openWindow(t, PHONE);
  await page.goto("index.html");
  const books = page.getByRole("navigation", { name: "Books" });
  assert.equal(await books.isVisible(), false);

  await page.getByRole("button", { name: "Menu" }).click();
  await books.getByText("Interfaces").click();
  await books.getByRole("link", { name: "All routes" }).click();
  await page.getByRole("link", { name: "POST /cluster/join" }).click();
  await page.getByRole("heading", { name: "Request body" }).waitFor();
});
