// The browser's part of TestStaffSignInToConsole, which starts the servers and then checks the
// ledger. Every put that must fail has a key under rejected/.
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:https";
import { delimiter, join } from "node:path";
import { after, test } from "node:test";
import { chromium } from "playwright-core";

const { CONSOLE, SITE_DIR, CHROMIUM, PATH } = process.env;

const readSiteFile = (name) => readFileSync(join(SITE_DIR, name), "utf8");

const executablePath =
  CHROMIUM ??
  PATH.split(delimiter)
    .map((dir) => join(dir, "chromium"))
    .find(existsSync);
assert(executablePath, "Chromium is missing: install it, or set CHROMIUM");

const browser = await chromium.launch({
  executablePath,
  args: [
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE 127.0.0.2",
  ],
});
after(() => browser.close());

/** Signs in with a new profile. It returns the page, and the status after the last redirect. */
async function signIn(t, account) {
  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  t.after(() => context.close());
  context.setDefaultTimeout(60_000);

  const page = await context.newPage();
  await page.goto(`${CONSOLE}/ui/`);
  await page.getByLabel("Account").fill(account);
  const [response] = await Promise.all([page.waitForNavigation(), page.keyboard.press("Enter")]);
  return { page, status: response.status() };
}

/** Sends a request from a page, and returns the status. */
const send = (page, path, init) =>
  page.evaluate(async ([url, init]) => (await fetch(url, init)).status, [CONSOLE + path, init]);

const put = (page, key, headers) =>
  send(page, `/v1/kv/${key}`, { method: "PUT", body: "1", headers });

/** Serves an empty page at another origin, and returns its URL. */
async function serveOtherOrigin(t, host) {
  const tls = { cert: readSiteFile("console.pem"), key: readSiteFile("console-key.pem") };
  const server = createServer(tls, (_, response) =>
    response.setHeader("Content-Type", "text/html").end("<body>"),
  );
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, host), "listening");
  return `https://${host}:${server.address().port}/`;
}

for (const name of ["alice", "bob"]) {
  test(`${name} signs in, verifies and writes`, async (t) => {
    const { page } = await signIn(t, `${name}@example.com`);
    await page.getByRole("banner").getByText(name).waitFor();

    await page.goto(`${CONSOLE}/ui/#/browse?key=greeting`);
    await page.getByText("Verified: current, completeness proven").first().waitFor();

    await page.goto(`${CONSOLE}/ui/#/browse?prefix=notes/`);
    await page.getByRole("button", { name: "New key" }).click();
    await page.getByLabel("Key", { exact: true }).fill(`notes/${name}`);
    await page.getByLabel("Value", { exact: true }).fill("checked");
    await page.getByRole("button", { name: "Save", exact: true }).click();
    await page.getByRole("button", { name: "Edit", exact: true }).waitFor();
  });
}

test("a person with a prefix verifies only inclusion", async (t) => {
  const { page } = await signIn(t, "dana@example.com");
  await page.goto(`${CONSOLE}/ui/#/browse?key=greeting`);
  await page.getByText("Verified: included").first().waitFor();
});

test("nginx keeps the key of a write, and replaces its credentials", async (t) => {
  const { page } = await signIn(t, "alice@example.com");
  const asBob = {
    Authorization: `Bearer ${readSiteFile("bob.key").trim()}`,
    "X-Auth-Request-Email": "bob@example.com",
  };
  assert.equal(await put(page, "notes//a%2F..%2Fb", asBob), 201);
});

test("a stored page does not run in the console's origin", async (t) => {
  const { page } = await signIn(t, "alice@example.com");
  assert.equal(await put(page, "page", { "Content-Type": "text/html" }), 201);
  await page.goto(`${CONSOLE}/v1/kv/page`);
  assert.equal(await page.evaluate(() => window.origin), "null");
});

test("the cookie lasts eight hours, and nothing works without it", async (t) => {
  const { page } = await signIn(t, "alice@example.com");
  const [cookie] = await page.context().cookies(CONSOLE);
  assert.equal(Math.ceil((cookie.expires - Date.now() / 1000) / 3600), 8);

  await send(page, "/oauth2/sign_out", { redirect: "manual" });
  assert.equal(await put(page, "rejected/signed-out"), 401);
  assert.equal(
    await put(page, "rejected/claim", { "X-Auth-Request-Email": "bob@example.com" }),
    401,
  );
});

for (const account of ["carol@example.com", "Alice@example.com", "malice@example.com"]) {
  test(`${account} is not in the map, and is rejected`, async (t) => {
    const { page, status } = await signIn(t, account);
    assert.equal(status, 403);
    assert.equal(await send(page, "/v1/kv/greeting"), 403);
    assert.equal(await put(page, "rejected/unmapped"), 403);
  });
}

test("an address that the provider has not verified is rejected", async (t) => {
  const { page, status } = await signIn(t, "alice@example.com unverified");
  assert.equal(status, 500);
  assert.equal(await put(page, "rejected/unverified"), 401);
});

// Another port is the same site, like a sibling domain, so the browser sends the cookie.
for (const [site, host] of [
  ["the same site", "127.0.0.1"],
  ["another site", "127.0.0.2"],
]) {
  test(`a page of ${site} can link to the console, but not use it`, async (t) => {
    const { page } = await signIn(t, "bob@example.com"); // an admin
    const other = await serveOtherOrigin(t, host);

    /**
     * Runs a function in the other page, and returns the status of its request. The function must
     * defer a navigation, which would otherwise interrupt its own evaluation.
     */
    async function statusOf(path, act) {
      const tab = await page.context().newPage();
      await tab.goto(other);
      const url = CONSOLE + path;
      const [response] = await Promise.all([tab.waitForResponse(url), tab.evaluate(act, url)]);
      return response.status();
    }

    // A browser sends these without a preflight. The routes for entries reject their content
    // types, but those for admins do not.
    const postByScript = (url) => {
      const body = new Blob([JSON.stringify({ name: "intruder", role: "admin" })]);
      void fetch(url, { method: "POST", mode: "no-cors", credentials: "include", body });
    };
    const postByForm = (url) => {
      document.body.innerHTML = `<form method="post" action="${url}"></form>`;
      setTimeout(() => document.forms[0].submit());
    };
    const embed = (url) => {
      document.body.innerHTML = `<iframe src="${url}"></iframe>`;
    };
    assert.equal(await statusOf("/v1/admin/keys", postByScript), 403);
    assert.equal(await statusOf("/v1/admin/seal", postByForm), 403);
    assert.equal(await statusOf("/v1/kv/greeting", embed), 403);
    assert.equal(await statusOf("/ui/", (url) => void setTimeout(() => location.assign(url))), 200);
  });
}
