import { readFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { tlsFetch } from "../../../../../sdk/typescript/src/node/index.js";
import { call } from "./cluster.js";
import { INSECURE_HOST, Ledger, addKey, checkView, open, serve, signIn } from "./harness.js";

const ledger = new Ledger();
let adminKey: string;

beforeAll(async () => {
  await ledger.start();
  adminKey = await addKey(ledger, { name: "root", role: "admin" });
});
afterAll(() => ledger.remove());

const heading = (page: Page, name: string) => page.getByRole("heading", { name, level: 1 });
const pages = (page: Page) => page.getByRole("navigation", { name: "Pages" }).getByRole("link");

test("a browser at / signs in and out, and only its tab keeps the key", async () => {
  const page = await open(ledger.url);
  const urls: string[] = [];
  page.on("request", (request) => urls.push(request.url()));
  const input = page.getByLabel("Access key");

  await input.fill("hunter2");
  await page.keyboard.press("Enter");
  await page.getByText("Invalid access key").waitFor();
  await input.fill(`scribe_${"a".repeat(52)}`);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByText("Unknown access key").waitFor();
  await checkView(page, "sign-in");

  await signIn(page, ` ${adminKey} `);
  await page.getByRole("heading", { name: "The ledger is empty" }).waitFor();
  for (const link of await pages(page).all()) {
    await link.press("Enter");
    await heading(page, await link.innerText()).waitFor();
  }
  const kept = [
    ...urls,
    page.url(),
    await page.content(),
    JSON.stringify(await page.context().storageState({ indexedDB: true })),
    await page.evaluate(() => JSON.stringify([history.state, window.name])),
  ];
  expect(kept.join()).not.toContain(adminKey.slice(-52));

  await page.getByRole("button", { name: "Sign out" }).click();
  expect(await input.inputValue()).toBe("");
  await signIn(page, adminKey);
  await page.reload();
  await page.getByRole("banner").getByText("root").waitFor();
  const other = await page.context().newPage();
  await other.goto(page.url());
  await heading(other, "Sign in").waitFor();
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.reload();
  await heading(page, "Sign in").waitFor();
});

test("a role sees only the pages that it may use", async () => {
  const page = await open(`${ledger.url}/ui/`);
  const rejected: string[] = [];
  page.on("response", (response) => response.status() === 403 && rejected.push(response.url()));
  const keys = [
    { role: "maintainer", sees: ["Overview", "Verify", "Storage", "Admin"] },
    { role: "auditor", sees: ["Browse", "Verify", "Storage"] },
    { role: "writer", prefixes: ["a/"], sees: ["Browse", "Verify"] },
  ];
  for (const { sees, ...key } of keys) {
    await page.evaluate(() => location.assign("#/"));
    await signIn(page, await addKey(ledger, { name: key.role, ...key }, adminKey));
    expect(await pages(page).allInnerTexts()).toEqual(sees);
    await heading(page, sees[0]).waitFor();
    await page.evaluate(() => location.assign("#/admin"));
    await page.getByText(sees.includes("Admin") ? "Maintenance" : "cannot use this page").waitFor();
    expect(await page.getByRole("heading", { name: "Access keys" }).count()).toBe(0);
    await page.getByRole("button", { name: "Sign out" }).click();
  }

  await signIn(page, await addKey(ledger, { name: "prometheus", role: "monitor" }, adminKey));
  await page.getByText("The role monitor cannot use the console").waitFor();
  expect(rejected).toEqual([]);
});

test("a revoked key ends the session", async () => {
  const page = await open(`${ledger.url}/ui`);
  await signIn(page, await addKey(ledger, { name: "temp", role: "operator" }, adminKey));
  await call(ledger, "DELETE /v1/admin/keys/temp", undefined, adminKey);
  await page.getByText("The access key temp was revoked").waitFor();
  expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
  await heading(page, "Sign in").waitFor();
});

test("a key crosses plain HTTP only with consent", async () => {
  const page = await open(`${ledger.url.replace("127.0.0.1", INSECURE_HOST)}/ui`);
  await page.getByText("This connection is not encrypted").waitFor();
  expect(await page.getByRole("button", { name: "Sign in" }).isDisabled()).toBe(true);
  await page.getByLabel("Send it anyway").check();
  await signIn(page, adminKey);
});

test("a client certificate signs in without a prompt", async () => {
  const secure = new Ledger();
  onTestFinished(() => secure.remove());
  for (const args of ["ca", "node node1 127.0.0.1", "client alice"]) {
    await secure.scribe("certs", ...args.split(" "));
  }
  const path = (name: string) => join(secure.dir, `certs/${name}.pem`);
  const [ca, cert, key] = ["ca", "alice", "alice-key"].map((name) => readFileSync(path(name)));
  secure.fetch = tlsFetch({ ca, cert, key });
  secure.flags = [
    "--tls-cert-file",
    path("node1"),
    "--tls-key-file",
    path("node1-key"),
    "--tls-client-ca-file",
    path("ca"),
  ];
  await secure.start();
  const secret = await addKey(secure, { name: "root", role: "admin" });
  await addKey(secure, { name: "alice", role: "operator", certificate: true }, secret);

  const clientCertificates = [{ origin: secure.url, cert, key }];
  const page = await open(`${secure.url}/ui`, { clientCertificates, ignoreHTTPSErrors: true });
  await page.getByRole("banner").getByText("alice").waitFor();
  await page.getByRole("table", { name: "Members" }).waitFor();
});

test("the console works under the path prefix of a proxy", async () => {
  const proxy = await serve((from, to) => {
    const path = /^\/ledger\/?(.*)/.exec(from.url ?? "")?.[1];
    if (path === undefined) return void to.writeHead(404).end();
    const headers = { ...from.headers, "x-forwarded-prefix": "/ledger" };
    const onward = request(`${ledger.url}/${path}`, { method: from.method, headers }, (response) =>
      response.pipe(to.writeHead(response.statusCode ?? 502, response.headers)),
    );
    from.pipe(onward.on("error", () => to.destroy()));
  });
  onTestFinished(proxy.close);
  const page = await open(`${proxy.url}/ledger#/admin`);
  await signIn(page, adminKey);
  await page.getByRole("button", { name: "Seal…" }).click();
  await page.getByRole("button", { name: "Seal", exact: true }).click();
  await page.getByText("Sealed through seq").waitFor();
});

test("a stored document cannot run script in the console's origin", async () => {
  const script = `<script xmlns="http://www.w3.org/1999/xhtml">localStorage.ran = 1</script>`;
  const authorization = `Bearer ${adminKey}`;
  const context = (
    await open(`${ledger.url}/ui`, { extraHTTPHeaders: { authorization } })
  ).context();
  const page = await context.newPage(); // This page may report blocked scripts.
  for (const type of ["text/html", "image/svg+xml", "text/xsl"]) {
    const headers = { authorization, "content-type": type };
    await fetch(`${ledger.url}/v1/kv/page`, { method: "PUT", headers, body: script });
    await page.goto(`${ledger.url}/v1/kv/page`);
    expect(await page.evaluate(() => origin), type).toBe("null");
  }
});
