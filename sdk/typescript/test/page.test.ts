// Opens evidence pages in Chromium as their readers do: from a file, without a network.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import axe from "axe-core";
import { type Browser, type Page, chromium } from "playwright-core";
import {
  Client,
  type Evidence,
  type EvidenceOptions,
  evidenceHtml,
  fingerprint,
} from "scribe-ledger";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { embedDocument } from "../src/evidence/embed.js";
import { PAGE_TEMPLATE } from "../src/evidence/template.js";
import { newAuditor } from "./auditor.js";
import { launchOptions, skipsChromium } from "./chromium.js";
import { Ledger, cosigned, loadVectors } from "./harness.js";

const MARKUP = `</script><img src="x.png" onerror="alert(1)"><svg onload="alert(1)"/>`;
const LONG = "line\n".repeat(50) + "the end";
const BINARY = new Uint8Array([37, 80, 68, 70, 0, 255]);

describe.skipIf(skipsChromium)("the evidence page", () => {
  const ledger = new Ledger().withErasure();
  const path = join(ledger.dir, "evidence.html");
  const url = pathToFileURL(path).href;
  /** Requests, dialogs, errors and violations of the content security policy. */
  const incidents: string[] = [];
  let browser: Browser;
  let page: Page;
  let client: Client;
  let evidence: Evidence;

  beforeAll(async () => {
    [browser] = await Promise.all([chromium.launch(launchOptions()), ledger.start()]);
    page = await browser.newPage({ offline: true });
    page.on("request", (request) => request.url() === url || incidents.push(request.url()));
    page.on("dialog", (dialog) => incidents.push(dialog.message()) && dialog.dismiss());
    page.on("console", (message) => incidents.push(message.text()));
    page.on("pageerror", (error) => incidents.push(error.message));
    client = new Client(ledger.url, { verify: ledger.key });
    await client.batch([
      { op: "put", key: "b/<b>neighbor", value: "secret" },
      { op: "put", key: "c/json", json: { cents: 1200 } },
      { op: "put", key: `c/${MARKUP}`, value: MARKUP, contentType: "text/html" },
      { op: "put", key: "c/\u202egnp.exe\n", value: "a\u200b\x1b\tb\nc" },
      {
        op: "put",
        key: new Uint8Array([99, 47, 255]),
        value: BINARY,
        contentType: "application/pdf",
      },
      { op: "put", key: "c/" + "long".repeat(50), value: LONG },
    ]);
    await client.delete("c/json");
    const many = Array.from({ length: 250 }, (_, i) => `many/${i}`);
    await client.batch(many.map((key) => ({ op: "put", key, value: key })));
    evidence = await client.evidence({ prefix: "c/", history: true, neighbors: true });
  });

  afterEach(() => expect(incidents.splice(0)).toEqual([]));

  afterAll(async () => {
    await browser.close();
    await ledger.remove();
  });

  /** Opens the page for a document, and returns the state of its verdict and its entries. */
  async function open(json: string, tab = page, save = (html: string): string | Buffer => html) {
    writeFileSync(path, save(embedDocument(PAGE_TEMPLATE, json)));
    await tab.goto(url);
    return tab.evaluate(async () => {
      const verdict = document.getElementById("verdict") as HTMLElement;
      while (verdict.textContent.includes("Checking")) await new Promise((r) => setTimeout(r));
      const seqs = [...document.querySelectorAll("td.entry")].map((cell) => cell.textContent);
      return { state: verdict.dataset.state, seqs };
    });
  }

  const cells = (column: string) => page.locator(`td.${column}`).allTextContents();

  async function expectAccessible(): Promise<void> {
    const { violations } = await page.evaluate<axe.AxeResults>("axe.run()");
    expect(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`)).toEqual([]);
    expect(await page.evaluate("document.documentElement.scrollWidth > innerWidth")).toBe(false);
  }

  test("passes the vectors", async () => {
    const vectors = ["evidence", "index", "evidence_v2"]
      .flatMap((kind) => loadVectors(kind))
      .filter(({ request }) => !request.page);
    // A fingerprint does not show the origin of its key.
    const inputs = vectors.map(({ name, proof, keys }) => ({
      proof,
      trusted: /^restored|before a restore/.test(name) ? keys.join(" ") : fingerprint(keys[0]),
    }));
    await open("");
    // Running the page's script on a fresh body is many times faster than loading a file.
    const results = await page.evaluate(
      async ({ html, inputs }) => {
        const pristine = new DOMParser().parseFromString(html, "text/html").body;
        const results = [];
        for (const { proof, trusted } of inputs) {
          document.body = pristine.cloneNode(true) as HTMLElement;
          const [, data, inert] = document.scripts;
          data.text = proof;
          inert.replaceWith(Object.assign(document.createElement("script"), { text: inert.text }));
          const verdict = document.getElementById("verdict") as HTMLElement;
          while (verdict.dataset.state === "unchecked") await new Promise((r) => setTimeout(r));
          const { state } = verdict.dataset;
          const seqs = [...document.querySelectorAll("td.entry")].map((cell) => cell.textContent);
          const input = document.querySelector<HTMLInputElement>("#expected");
          if (input) Object.assign(input, { value: trusted }).dispatchEvent(new Event("input"));
          while (verdict.dataset.state === "unchecked") await new Promise((r) => setTimeout(r));
          results.push({ state, seqs, compared: verdict.dataset.state });
        }
        return results;
      },
      { html: PAGE_TEMPLATE, inputs },
    );
    for (const [i, { name, want }] of vectors.entries()) {
      const { state, seqs, compared } = results[i];
      if (want && name.startsWith("chain")) expect(compared, name).toBe(state);
      const { records, uncovered = "0" } = (want ?? {}) as {
        records?: { seq: string }[];
        uncovered?: string;
      };
      const verdict = uncovered === "0" ? "verified" : "incomplete";
      if (records) expect([state, seqs], name).toEqual([verdict, records.map(({ seq }) => seq)]);
      else if ("inconclusive" in vectors[i]) expect(compared, name).toBe("inconclusive");
      // Only the reader can tell that a key is not the ledger's.
      else if (state !== "rejected") expect(compared, name).toBe("rejected");
      else expect([state, seqs], name).toEqual(["rejected", []]);
    }
  });

  test("shows subjects as text, and marks erased values", async () => {
    await client.put("u/live", "kept", { subject: `Zoë ${MARKUP}` });
    await client.put("u/gone", "secret", { subject: "forgotten" });
    const { subjectId } = await client.erase("forgotten");
    await open((await client.evidence({ prefix: "u/" })).json);
    expect(await page.innerText(".result")).toMatch(
      /2 records, according to the issuer; 1 value erased/,
    );
    expect(await cells("value")).toEqual([
      `ErasedSubject ID ${subjectId}`,
      `keptSubject Zoë ${MARKUP}`,
    ]);
    expect(await page.innerText("#erased")).toContain("does not prove that nobody kept a copy");
    await page.evaluate(axe.source);
    await expectAccessible();
  });

  test("states a query, and what its index cannot find", async () => {
    await client.putJson("t/1", { who: MARKUP, date: "2026-03-05" });
    await client.putJson("t/2", { who: "other", date: "2026-03-05" });
    await client.addIndex("by-who", { prefix: "t/", fields: ["who", "date:time"] });
    const { json } = await client.evidence({
      index: "by-who",
      eq: MARKUP,
      to: "2026-04-01",
      neighbors: true,
    });
    await open(json);
    expect(await page.innerText(".result")).toBe("1 record, according to the issuer");
    expect(await page.innerText("#conditions")).toBe(
      `The text field who is ${MARKUP}\nThe time field date is before 2026-04-01 (00:00 UTC)`,
    );
    const meaning = await page.innerText("#meaning");
    expect(meaning).toMatch(/records that the search does not cover[^]*1 row outside[^]*t\/2/);
    expect(meaning).not.toContain("period");

    await client.put("t/3", "not JSON");
    await open(
      (await client.evidence({ index: "by-who", eq: MARKUP, allowIncomplete: true })).json,
    );
    expect(await page.innerText(".result")).toBe("1 record, possibly incomplete");
    expect(await page.innerText("#detail")).toContain("does not cover 1 record");
    await page.evaluate(axe.source);
    await expectAccessible();
  });

  test("states the claim, and shows users' text as text", async () => {
    await open(evidence.json);
    expect(await page.innerText(".result")).toBe("6 records, according to the issuer");
    expect(await page.innerText("dl")).toMatch(
      /begins with c\/[^]*start of the ledger[^]*Every version/,
    );
    expect((await cells("key")).slice(1, 4)).toEqual([
      `c/${MARKUP}`,
      "c/U+202Egnp.exeU+000A",
      "c/\\xFF",
    ]);
    expect(await cells("value")).toEqual([
      '{"cents":1200}',
      MARKUP,
      "aU+200BU+001B\tb\nc",
      `6 bytes, application/pdfSHA-256 ${evidence.records[3].valueHash}Save`,
      "line\nline\nline\nline\nline … continues Show more",
      "Deleted",
    ]);
    expect(await page.innerText("#neighbors")).toContain("b/<b>neighbor");
    expect(await page.locator("img, svg").count()).toBe(0);

    await page.getByRole("button", { name: "Show more" }).press("Enter");
    expect((await cells("value"))[4]).toBe(LONG);
    const [download] = await Promise.all([page.waitForEvent("download"), page.click("td button")]);
    expect(download.suggestedFilename()).toBe("entry-4.pdf");
    expect(readFileSync(await download.path())).toEqual(Buffer.from(BINARY));
  });

  test("shows JSON fields as sortable columns, with exact totals", async () => {
    const amounts = [
      "9007199254740993",
      '"0.10"',
      "2e-1",
      "9007199254740992",
      "-1E3",
      '"007"',
      "1e999",
    ];
    const values = amounts.map((amount) => `{"to":{"name":"Zoë"},"amount":${amount}}`);
    values.push('{"to":{"name":"Al"},"rare":1}', '{"amount":1,"amount":2}');
    await client.batch(values.map((value, i) => ({ op: "put", key: `f/${i}`, value })));
    await client.putJson("f/9", { amount: 5 }, { subject: "payer" });
    await client.erase("payer");
    await open((await client.evidence({ prefix: "f/", totals: ["amount"] })).json);
    expect((await page.locator("th").allTextContents()).slice(3)).toEqual([
      "to.name",
      "amount",
      "Value",
    ]);
    expect(await page.innerText("#totals dd")).toBe(
      "18,014,398,509,480,985.30 from 5 records. Not added: 1 where it is not a number, " +
        "1 with too many digits, 1 without this field, 1 without readable JSON fields, 1 erased.",
    );
    expect((await cells("value")).slice(6, 9)).toEqual(["", values[7], values[8]]);
    const ascending = [4, 1, 2, 3, 0, 6, 5].map((i) => amounts[i]);
    for (const order of [ascending, ascending.toReversed()]) {
      await page.getByRole("button", { name: "amount" }).click();
      expect(await cells("number")).toEqual([...order, "", "", ""]);
    }
    await page.evaluate(axe.source);
    await expectAccessible();
    await page.check("#stored");
    expect((await cells("value")).slice(0, 9)).toEqual(values);
  });

  test("shows balances, and only the amounts that the file proves", async () => {
    const large = 2n ** 100n + 1n;
    await client.add("g/a", large);
    await client.add("g/a", -1);
    await client.delete("g/a");
    await client.add("g/a", 5);
    const numbers = async (options: EvidenceOptions) => {
      await open((await client.evidence({ prefix: "g/", ...options })).json);
      return cells("number");
    };
    const later = [String(large), "-1", String(large - 1n), "", "", "+5", "5"];
    expect(await numbers({ history: true })).toEqual([`+${large}`, ...later]);
    expect(await cells("value")).toEqual(["", "", "Deleted", ""]);
    expect(await numbers({ history: true, fromTime: new Date(0) })).toEqual(["", ...later]);
    expect(await numbers({})).toEqual(["5"]);
    expect(await numbers({ values: false })).toEqual([]);
    expect((await cells("value"))[0]).toContain("application/json;kind=balanceSHA-256");
  });

  test("marks the spaces that a reader could overlook in a key", async () => {
    await client.batch(
      ["s/a b", "s/a b ", "s/a\u00a0b"].map((key) => ({ op: "put", key, value: "" })),
    );
    await open((await client.evidence({ prefix: "s/" })).json);
    expect(await cells("key")).toEqual(["s/a b", "s/a bU+0020", "s/aU+00A0b"]);
  });

  test("does not present the name of a witness as checked", async () => {
    await open(cosigned(evidence.json, "bank.example"));
    expect(await page.innerText("#witnesses")).toBe("bank.example");
    expect(await page.innerText("#witnessed")).toContain("has not checked them");
  });

  test("is confirmed only by the auditor whose key the reader enters", async () => {
    const { key, confirmDuring } = newAuditor(ledger);
    const file = await confirmDuring(client.evidence({ prefix: "c/", auditor: key }));
    const signature = file.confirmed?.checkpoint.note.slice(-40, -20) ?? "";
    const stated = "Stated by the issuer, not yet audited";
    for (const [json, typed, headline, note] of [
      [file.json, ` ${key.slice(0, 30)}\r\n ${key.slice(30)}`, "Confirmed by auditor acme", key],
      [file.json, "", stated, "counts only once"],
      [file.json, newAuditor(ledger).key, stated, "has not confirmed"],
      [file.json, newAuditor(ledger, "acme").key, stated, "witness's key"],
      [file.json, ledger.key, stated, "ledger's key"],
      [evidence.json, key, stated, "has no confirmation"],
      [file.json.replace(signature, "A".repeat(20)), key, "Rejected", "signature is invalid"],
    ]) {
      await open(json);
      await page.fill("#auditor", typed);
      await page.locator("#audited", { hasText: note }).waitFor();
      expect(await page.innerText("h1")).toContain(headline);
      expect((await page.innerText("body")).includes("unaltered")).toBe(note === key);
    }
  });

  test("applies only looks that keep the text legible", async () => {
    const looks = { size: 0, font: "Wingdings", light: { page: "#ffffee", text: "#ffffee" } };
    const restyle = (html: string) => html.replace(/(?<="looks">)[^<]*/, JSON.stringify(looks));
    await open(evidence.json, page, restyle);
    const style = await page.evaluate(() => {
      const { font, color, backgroundColor } = getComputedStyle(document.body);
      return [font, color, backgroundColor].join("; ");
    });
    expect(style).toBe("14px / 21px system-ui, sans-serif; rgb(26, 32, 41); rgb(255, 255, 238)");
  });

  test("fits wide records on paper, a phone and a desktop", async () => {
    const fields = [..."abcdefghij"].map((c, i) => [c.repeat(6 * i + 1), c.repeat(12 * i)]);
    await client.putJson("w/" + "k".repeat(200), Object.fromEntries(fields));
    const { json } = await client.evidence({ prefix: "w/" });
    for (const width of [948, 360, 1280]) {
      await page.emulateMedia({ media: width === 948 ? "print" : "screen" });
      await page.setViewportSize({ width, height: 900 });
      await open(json);
      const overflows = (all: Element[]) => all.some((e) => e.scrollWidth > e.clientWidth + 1);
      expect(await page.locator("html, #records, td").evaluateAll(overflows)).toBe(false);
    }
  });

  test("compares the fingerprint", async () => {
    await open(evidence.json, page, (html) =>
      Buffer.from("\ufeff" + html.replaceAll("\n", "\r\n"), "utf16le"),
    );
    const shown = (await page.textContent("#fingerprint")) ?? "";
    expect(shown.replaceAll(" ", "")).toBe(evidence.fingerprint);
    for (const [typed, verdict] of [
      [shown.toUpperCase(), "the key that you expected"],
      [shown.slice(0, 20), "One step is left"],
      [ledger.key, "the key that you expected"],
      ["0".repeat(64), "cannot verify this file"],
      // A ledger has two keys during a rotation.
      [`${"0".repeat(64)} ${shown}`, "the key that you expected"],
      [`${ledger.key} x${ledger.key}`, "the key that you expected"],
      [`x${ledger.key}`, "another key"],
    ]) {
      await page.fill("#expected", typed);
      await expect.poll(() => page.innerText("#verdict")).toContain(verdict);
    }
  });

  test("shows a long table in parts, and prints all of it", async () => {
    const { seqs } = await open((await client.evidence({ prefix: "many/" })).json);
    expect([seqs.length, await page.innerText("#shown")]).toEqual([
      200,
      "Showing 200 of 250 records.",
    ]);
    await page.click("#more");
    expect(new Set(await cells("key")).size).toBe(250);
    await page.fill("#search", "MANY/99");
    expect(await cells("key")).toEqual(["many/99"]);
    await page.evaluate("dispatchEvent(new Event('beforeprint'))");
    expect(await cells("key")).toHaveLength(250);
    await page.evaluate("dispatchEvent(new Event('afterprint'))");
    expect(await cells("key")).toEqual(["many/99"]);
  });

  test("draws the table again in a copy that the browser has saved", async () => {
    const { seqs } = await open(evidence.json);
    await page.fill("#search", "deleted");
    const saved = await page.content();
    expect(await open("", page, () => saved)).toEqual({ state: "verified", seqs });
  });

  test("is accessible in both color schemes, narrow and wide", async () => {
    await open(evidence.json);
    await page.evaluate(axe.source);
    for (const [colorScheme, width] of [
      ["dark", 360],
      ["light", 1440],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 900 });
      await expectAccessible();
    }
  });

  test("shows the reason for a rejection, and nothing of the file", async () => {
    await open(evidence.json.replace(/(cents\W+)1200/, "$11300"));
    expect(await page.innerText("#verdict")).toMatch(/Rejected[^]*value of entry 1 differs/);
    expect(await page.locator("table, dl").count()).toBe(0);
    await page.evaluate(axe.source);
    await expectAccessible();
  });

  test.each([
    ["WebCrypto", "delete Crypto.prototype.subtle"],
    ["Ed25519", "SubtleCrypto.prototype.importKey = () => Promise.reject(new Error())"],
    ["JavaScript", ""],
  ])("verifies nothing without %s", async (missing, script) => {
    const tab = await browser.newPage({ javaScriptEnabled: script !== "" });
    if (script) await tab.addInitScript(script);
    expect(await open(evidence.json, tab)).toEqual({ state: "unchecked", seqs: [] });
    expect(await tab.innerText("#verdict")).toContain(missing);
    expect(await tab.innerText("body")).not.toMatch(/verified|proven/i);
    await tab.close();
  });

  describe("with expired values", () => {
    const documents = new Map(loadVectors("evidence_page").map(({ name, proof }) => [name, proof]));
    const documentOf = (name: string) => documents.get(name) as string;
    const labels = () => page.locator("td .deleted").allTextContents();
    const legends = () => Promise.all([page.isVisible("#erased"), page.isVisible("#expired")]);

    test.each([
      ["expired value", "1 value expired", ["Expired"]],
      ["expired value with neighbors", "1 value expired", ["Expired"]],
      ["expired after an erasure", "1 value expired", ["Expired"]],
      ["erased after an expiry", "1 value erased", ["Erased"]],
      ["erased and expired values", "1 value erased; 1 value expired", ["Erased", "Expired"]],
    ])("labels the file: %s", async (name, note, want) => {
      await open(documentOf(name));
      expect(await page.innerText(".result")).toBe(`3 records, according to the issuer; ${note}`);
      expect(await labels()).toEqual(want);
      expect(await legends()).toEqual([want.includes("Erased"), want.includes("Expired")]);
    });

    test("adds up whole values", async () => {
      const values = ["70", "-12.50", '"0.25"', '{"$":1}', "text"];
      await client.batch(values.map((value, i) => ({ op: "put", key: `whole/${i}`, value })));
      await open((await client.evidence({ prefix: "whole/", totals: ["$"] })).json);
      expect(await page.innerText("#totals dd")).toBe(
        "57.75 from 3 records. Not added: 2 where it is not a number.",
      );
    });

    test("separates them from erased values in totals and searches", async () => {
      const document = JSON.parse(documentOf("erased and expired values")) as object;
      await open(JSON.stringify({ ...document, totals: ["amount"] }));
      expect(await page.innerText("#totals dd")).toContain("1 erased, 1 expired.");
      for (const word of ["Expired", "Erased"]) {
        await page.fill("#search", word);
        expect(await labels()).toEqual([word]);
      }
      await page.evaluate(axe.source);
      await expectAccessible();
    });

    test.each([
      ["only erased documents are uncovered", "1 record,", "2 records"],
      ["only erased documents, beyond the count", "1 record,", "at least 100 records"],
      ["only erased documents, and no results", "No readable current records match", "1 record"],
    ])("states the omissions on the issuer's word: %s", async (name, result, omitted) => {
      expect((await open(documentOf(name))).state).toBe("verified");
      expect(await page.innerText(".result")).toMatch(
        RegExp(`^${result}.* according to the issuer`),
      );
      expect(await page.innerText("#detail")).toContain(
        `does not cover ${omitted}. The issuer states that each such record has expired or was erased`,
      );
      expect(await page.innerText("body")).not.toContain("incomplete");
    });

    test("does not attribute the claim about omissions to an auditor", async () => {
      await client.putJson("o/1", { who: "x" });
      await client.putJson("o/2", { who: "x" }, { subject: "omitted" });
      await client.addIndex("omits", { prefix: "o/", fields: ["who"] });
      await client.erase("omitted");
      const { key, confirmDuring } = newAuditor(ledger);
      const file = await confirmDuring(client.evidence({ index: "omits", eq: "x", auditor: key }));
      await open("", page, () => evidenceHtml(file));
      await page.fill("#auditor", key);
      await page.locator("h1", { hasText: "Confirmed" }).waitFor();
      expect(await page.innerText(".result")).toBe(
        "1 record, unaltered, with no readable record left out according to the issuer",
      );
    });

    test("ignores the nonce of a query without uncovered documents", async () => {
      await open(documentOf("nonce of the claim without uncovered documents"));
      expect(await page.innerText("#verdict")).not.toContain("erased");
    });

    test("rejects an expiry or a claim that the ledger has not recorded", async () => {
      type Query = { extract: { record: string } };
      const query = JSON.parse(documentOf("uncovered documents")) as Query;
      const claimed = JSON.parse(documentOf("only erased documents are uncovered")) as Query;
      const erased = documentOf("erased value");
      for (const forged of [
        erased.replace(/(erased_through\\":)1/, "$11048574"),
        erased.replace('"erased":true', '"erased":true,"expired":true'),
        JSON.stringify({ ...query, extract: claimed.extract }),
      ]) {
        expect(await open(forged)).toEqual({ state: "rejected", seqs: [] });
      }
    });
  });
});
