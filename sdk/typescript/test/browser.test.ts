import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Browser, type Page, chromium } from "playwright-core";
import type * as Scribe from "scribe-ledger";
import { transformWithOxc } from "vite";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { launchOptions, skipsChromium } from "./chromium.js";
import { Ledger, PACKAGE, type Vector, loadVectors, serve } from "./harness.js";
import * as Vectors from "./vectors.js";

// The page defines these.
declare const scribe: typeof Scribe;
declare const vectors: typeof Vectors;

const PAGE = `<script type="module">
  import * as scribe from "/dist/index.js";
  import * as vectors from "/test/vectors.js";
  Object.assign(window, { scribe, vectors });
</script>`;

describe.skipIf(skipsChromium)("in Chromium", () => {
  const ledger = new Ledger();
  let site: Awaited<ReturnType<typeof serve>>;
  let browser: Browser | undefined;
  let page: Page;

  beforeAll(async () => {
    const runner = await transformWithOxc(
      readFileSync(join(PACKAGE, "test/vectors.ts"), "utf8"),
      "vectors.ts",
    );
    site = await serve(({ url = "" }, response) => {
      const file = /^\/dist\/[\w/]+\.js$/.test(url) && readFileSync(join(PACKAGE, url));
      const script = url === "/test/vectors.js" ? runner.code : file;
      response
        .setHeader("content-type", script ? "text/javascript" : "text/html")
        .end(script || PAGE);
    });
    ledger.env.SCRIBE_ACCESS_CORS_ORIGINS = site.url;
    await ledger.start();
    browser = await chromium.launch(launchOptions());
    page = await browser.newPage();
    await page.goto(site.url);
  });

  afterAll(async () => {
    await browser?.close();
    await ledger.remove();
    site.close();
  });

  test.each(Vectors.KINDS)("the %s vectors pass", async (kind) => {
    const list = loadVectors(kind);
    const results = await page.evaluate(
      ({ kind, json }) =>
        Promise.all((JSON.parse(json) as Vector[]).map((v) => vectors.runVector(kind, v))),
      { kind, json: JSON.stringify(list) },
    );
    expect(results).toEqual(list.map((vector) => (vector.reject ? "rejected" : vector.want)));
  });

  test("a page on another origin writes, reads and watches with verification", async () => {
    const result = await page.evaluate(
      async ({ url, key }) => {
        const client = new scribe.Client(url, {
          verify: key,
          trust: scribe.trustStorage(localStorage),
        });
        const { seq, proof = "" } = await client.put("web/a", "1", { prove: true, ifAbsent: true });
        const watch = client.watch({ prefix: "web/", from: seq + 1n });
        const next = watch.next();
        await client.putStream("web/b", new Blob(["x".repeat(100_000)]).stream());
        const watched = (await next).value?.key;
        await watch.return();
        const keys = [];
        for await (const entry of client.range({ prefix: "web/" })) keys.push(entry.key);
        const version = await client.get("web/a");
        const signing = new scribe.Client(url, { verify: key, signedAnswers: true });
        return {
          read: [version?.text(), version?.proven],
          absent: await client.get("web/none"),
          signed: (await signing.get("web/a"))?.signed,
          streamed: (await new Response((await client.getStream("web/b"))?.value).text()).length,
          conflict: await client
            .put("web/a", "2", { ifAbsent: true })
            .catch((error: unknown) => (error as Error).name),
          offline: (await scribe.checkProof(proof, key, { value: "1" })).entry.key,
          isSaved: localStorage.getItem("scribe-ledger.trust")?.includes(key),
          keys,
          watched,
        };
      },
      { url: ledger.url, key: ledger.key },
    );
    expect(result).toEqual({
      read: ["1", "current"],
      absent: null,
      signed: true,
      streamed: 100_000,
      conflict: "ConditionFailedError",
      offline: "web/a",
      isSaved: true,
      keys: ["web/a", "web/b"],
      watched: "web/b",
    });
  });

  test.each(["state", "JSON"])("a forged value in a %s proof is rejected", async (kind) => {
    const error = await page.evaluate(
      async ({ url, key, kind }) => {
        const forge: Scribe.Fetch = async (target, init) => {
          const isState = target.endsWith("/v1/proof/state");
          if (isState && kind === "JSON") return new Response("", { status: 409 });
          const response = await fetch(target, init);
          if (isState) {
            const body = String.fromCharCode(...new Uint8Array(await response.arrayBuffer()));
            const forged = Uint8Array.from(body.replace("true", "fake"), (c) => c.charCodeAt(0));
            return new Response(forged, response);
          }
          return new Response(
            (await response.text()).replace(btoa("true"), btoa("fake")),
            response,
          );
        };
        const client = new scribe.Client(url, { verify: key, fetch: forge });
        await client.put("forged", "true");
        return client.get("forged").catch(String);
      },
      { url: ledger.url, key: ledger.key, kind },
    );
    expect(error).toMatch(/^VerificationError: .*value's hash/);
  });

  test("an insecure page on an unlisted origin gets errors that name the remedy", async () => {
    await page.goto(`http://insecure.test:${site.port}`);
    const errors = await page.evaluate(
      ({ url, key }) => {
        const read = async (options: Scribe.ClientOptions) =>
          new scribe.Client(url, options).get("a");
        return Promise.all([
          read({ verify: key }).catch(String),
          read({ attempts: 1 }).catch(String),
        ]);
      },
      { url: ledger.url, key: ledger.key },
    );
    expect(errors).toEqual([
      expect.stringContaining("WebCrypto is missing"),
      expect.stringContaining("cors_origins"),
    ]);
  });
});
