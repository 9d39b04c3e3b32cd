import { Client, type Receipt, checkEvidence } from "scribe-ledger";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { Status } from "../src/cluster.js";
import { call, startCluster } from "./cluster.js";
import { Ledger, checkView, open } from "./harness.js";
import { ORDER, button, download, field, go, link, names, seeText, writeSample } from "./sample.js";

const ledger = new Ledger();
let client: Client;
let versions: Receipt[];

beforeAll(async () => {
  await ledger.start();
  client = new Client(ledger.url);
  versions = await writeSample(ledger);
});
afterAll(() => ledger.remove());

const browse = (query = "") => open(`${ledger.url}/ui#/browse?${query}`);

test("folders lead to a value, its history and its changes, and Back returns", async () => {
  const page = await browse();
  await expect.poll(() => names(page)).toEqual(["customers/", "greeting"]);
  await link(page, "customers/").click();
  await link(page, "42/").press("Enter");
  await expect.poll(() => names(page)).toEqual(["avatar", "note", "order"]);
  await seeText(page, "no key is omitted");
  await checkView(page, "browse-keys");

  await link(page, "order").click();
  const value = field(page, "Value");
  expect(await value.textContent()).toMatch(
    /"id": 9007199254740993,[^]*"tag": 1,\n {2}"tag": 2.50/,
  );
  await seeText(page, "Verified: current");
  await seeText(page, "no version is omitted");
  expect(await page.locator(".timeline .version").count()).toBe(3);
  await checkView(page, "browse-value");
  await button(page, "Hex").press("Space");
  await expect.poll(() => value.textContent()).toMatch(/^00000000 {2}7b 22 69 64/);

  await link(page, `Version ${versions[1].seq}`).click();
  await seeText(page, "Verified: included");
  expect(await value.textContent()).toContain('"paid"');
  expect(await button(page, "Edit").count()).toBe(0);
  await link(page, `Compare with version ${versions[0].seq}`).press("Enter");
  await expect
    .poll(() => page.locator("del, ins").allTextContents())
    .toEqual(['  "status": "open",', '  "status": "paid",']);
  await checkView(page, "browse-difference");
  for (let i = 0; i < 3; i++) await page.goBack();
  await link(page, "avatar").click();
  const image = page.getByRole("img", { name: "The stored value" });
  await expect.poll(() => image.evaluate((img: HTMLImageElement) => img.naturalWidth)).toBe(1);
});

test("pages cover every key and folder once", async () => {
  const keys = Array.from({ length: 60 }, (_, i) => String(i).padStart(2, "0"));
  await client.batch([
    ...keys.map((name) => ({ op: "put" as const, key: `many/10/${name}`, value: "" })),
    ...keys.map((name) => ({
      op: "put" as const,
      key: `many/${name}`,
      value: name === "20" ? "x".repeat(5000) : name,
    })),
  ]);
  const all = keys.toSpliced(11, 0, "10/");
  const page = await browse("prefix=many/");
  await expect.poll(() => names(page)).toEqual(all.slice(0, 50));
  await link(page, "Next page").click();
  await expect.poll(() => names(page)).toEqual(all.slice(50));
  await link(page, "Previous page").click();
  await page.getByLabel("Folders").click();
  await expect.poll(() => names(page)).toContain("10/00");
});

test("many folders are proven on request", async () => {
  const keys = [...Array.from({ length: 12 }, (_, i) => `${i + 10}/a`), "key"];
  await client.batch(keys.map((key) => ({ op: "put", key: `wide/${key}`, value: "v" })));
  const page = await browse("prefix=wide/");
  await seeText(page, "Not yet proven: that the folders exist");
  const statuses = () => page.locator(".coverage .badge").allTextContents();
  expect(await statuses()).toEqual(["Partly verified"]);
  await link(page, /is verified/).waitFor();
  await link(page, "Prove that too").click();
  await seeText(page, "no key is omitted");
  expect(await statuses()).toEqual(["Verified: current, completeness proven"]);
  expect(await names(page)).toHaveLength(13);
});

test("the ledger as of a seq or a time, filters and changes", async () => {
  const page = await browse("prefix=customers/42/");
  const apply = async (name: string, text: string) => {
    await field(page, name).fill(text);
    await page.keyboard.press("Enter");
  };
  await apply("As of", String(versions[2].seq - 2n));
  await expect.poll(() => names(page)).toEqual(["avatar", "coupon", "note", "order"]);
  await apply("As of", "999999");
  await seeText(page, "The ledger has not reached entry 999999");
  await apply("As of", "last week");
  await seeText(page, "Invalid time");
  await apply("As of", versions[0].time);
  await expect.poll(() => names(page)).toEqual(["order"]);
  await link(page, "order").click();
  expect(await field(page, "Value").textContent()).toContain('"open"');
  await link(page, "Return to the present").click();
  await seeText(page, '"shipped"');

  await link(page, "customers/").click();
  await button(page, "Filters").click();
  await apply("JSON filter", "cents > 500");
  await expect.poll(() => names(page)).toEqual(["42/order", "43/order"]);
  await seeText(page, "Not proven, because the node applied the filters");
  await link(page, "Changes").click();
  await expect.poll(() => names(page)).toEqual([ORDER, "customers/43/order", ORDER, ORDER]);
  await checkView(page, "browse-changes");
  await apply("JSON filter", 'cents > "500"');
  await seeText(page, "write 500 without quotes");
  await apply("JSON filter", "cents >");
  await seeText(page, "filter: at position");
  await field(page, "Operation").selectOption("delete");
  await apply("JSON filter", "");
  await expect.poll(() => names(page)).toEqual(["customers/42/coupon"]);
});

test("a writer creates, edits and deletes, but never overwrites an unseen version", async () => {
  const page = await browse("prefix=drafts/");
  await seeText(page, "No keys match");
  await button(page, "New key").click();
  await field(page, "Key").fill("drafts/a");
  await field(page, "Value").fill('{"n":1}');
  await checkView(page, "browse-new-key");
  await button(page, "Save").click();
  await button(page, "Edit").press("Enter");
  const editor = page.getByRole("textbox", { name: "Value" });
  await editor.fill('{"n":2}');
  expect((await client.get("drafts/a"))?.contentType).toBe("application/json");
  await client.put("drafts/a", "from elsewhere");
  await button(page, "Save").click();
  await seeText(page, "so nothing was written");
  await page.keyboard.press("Escape");
  await seeText(page, "from elsewhere");

  await button(page, "Edit").click();
  await editor.fill("edited");
  // The write is applied, but the page gets an error that the SDK does not retry.
  await page.route(
    "**/v1/kv/**",
    async (route) => {
      await route.fetch();
      await route.fulfill({ status: 400, body: "rejected by a proxy" });
    },
    { times: 1 },
  );
  await button(page, "Save").click();
  await seeText(page, "The action has failed");
  await button(page, "Save").click();
  await page.getByRole("group", { name: "Value" }).getByText("edited").waitFor();
  await page.locator(".crumbs:focus").waitFor();
  await button(page, "Delete").click();
  await button(page, "Cancel").click();
  await button(page, "Delete").click();
  expect((await client.get("drafts/a"))?.text()).toBe("edited");
  await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
  await seeText(page, "The key was deleted");
  expect(await client.get("drafts/a")).toBeNull();
});

test("a history shows amounts across its pages, and a balance can be edited", async () => {
  const large = 2n ** 100n + 1n;
  const payer = new Client(ledger.url, { commitAdds: true });
  await payer.add("drafts/balance", large);
  await payer.batch(
    Array.from({ length: 20 }, () => ({ op: "add", key: "drafts/balance", amount: -1 })),
  );
  const page = await browse("key=drafts/balance");
  const changes = () => page.locator(".timeline .change").allTextContents();
  await expect.poll(async () => (await changes()).at(19)).toBe(`Amount -1 · Balance ${large - 1n}`);
  await checkView(page, "browse-balance");
  await link(page, "Older versions").click();
  await expect.poll(changes).toEqual([`Amount +${large} · Balance ${large}`]);

  await button(page, "Edit").click();
  await page.getByRole("textbox", { name: "Value" }).fill("7");
  await button(page, "Save").click();
  await expect.poll(async () => (await client.get("drafts/balance"))?.text()).toBe("7");
  await client.delete("drafts/balance");
});

test("downloads have the whole list, and evidence names no other keys", async () => {
  const page = await browse("prefix=customers/42/");
  const save = async (format: string) => {
    await button(page, "Download").click();
    await field(page, "Format").selectOption(format);
    return download(page.getByRole("dialog").getByRole("button", { name: "Download" }));
  };
  const csv = await save("csv");
  expect(csv.name).toBe("customers-42-keys.csv");
  expect(csv.text).toMatch(/^customers\/42\/note,.*,current,'=SUM\(A1\),,,,,,,,,\r$/m);
  const lines = (await save("ndjson")).text.trim().split("\n");
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { key: "customers/42/avatar", value_b64: expect.stringMatching(/^iVBOR/) },
    { value: "=SUM(A1)", proven: "current" },
    { seq: Number(versions[2].seq), value: expect.stringContaining("9007199254740993") },
  ]);

  await button(page, "Evidence").click();
  await page.getByLabel("Every version").check();
  await field(page, "Totals").fill("cents, id");
  await field(page, "Before (UTC)").fill("2200-01-01");
  // The orders repeat a member's name, so they have no fields that count.
  await button(page, "Continue").click();
  await seeText(page, "nothing to total");
  await client.putJson("customers/42/refund", { id: 1, cents: -900 });
  await button(page, "Continue").click();
  await seeText(page, "The period was shortened");
  await seeText(page, "The file names no other keys");
  await checkView(page, "browse-evidence");
  const evidence = await checkEvidence(
    (await download(button(page, "Save as HTML"))).text,
    ledger.key,
  );
  expect(evidence.records).toHaveLength(8);
  expect([evidence.neighborKeys, evidence.totals]).toEqual([[], ["cents", "id"]]);
});

test("changes are paged newest first, without the ledger's own records", async () => {
  const keys = Array.from({ length: 1200 }, (_, i) => `${i < 700 ? "log" : "noise"}/${i}`);
  await client.batch(keys.map((key) => ({ op: "put", key, value: "" })));
  await client.evidence({ prefix: "none/" });
  await client.put("last", "1425345");
  const page = await browse("view=changes&prefix=log/");
  await expect.poll(() => names(page)).toEqual(keys.slice(650, 700).reverse());
  await link(page, "Next page").click();
  await expect.poll(() => names(page)).toEqual(keys.slice(600, 650).reverse());
  await go(page, "browse?view=changes");
  await expect.poll(() => names(page)).toEqual(["last", ...keys.slice(-49).reverse()]);
  await page.locator(".proof-link").first().click();
  await button(page, "Value 1425345").click();
  await expect.poll(() => page.locator(".part").first().textContent()).toBe("Value 0425345");
});

test("hostile keys, values and content types stay text", async () => {
  const markup = '<img src=x onerror="alert(1)"><script>alert(2)</script>';
  const svg = '<svg xmlns="http://www.w3.org/2000/svg" onload="alert(3)"/>';
  await client.batch([
    { op: "put", key: "x/<b>\u202egnp.exe\n", value: markup, contentType: `text/html;${markup}` },
    { op: "put", key: "x/svg", value: svg, contentType: "image/svg+xml" },
    { op: "put", key: Uint8Array.of(120, 47, 255), value: Uint8Array.of(0, 255) },
    { op: "put", key: "..", value: "two dots" },
  ]);
  const page = await browse("prefix=x/");
  const shown = ["<b>\\u{202e}gnp.exe\\x0a", "svg", "\\xff"];
  await expect.poll(() => names(page)).toEqual(shown);
  for (const [i, value] of [markup, svg, "00 ff"].entries()) {
    await page.locator(".entry-link").nth(i).click();
    expect(await field(page, "Value").textContent()).toContain(value);
    expect(await page.locator("main :is(img, script, b, iframe, object)").count()).toBe(0);
    if (i === 0) await seeText(page, `text/html;${markup}`);
    if (i === 1)
      expect(await download(button(page, "Save value"))).toEqual({ name: "svg", text: svg });
    await page.goBack();
    await expect.poll(() => names(page)).toEqual(shown);
  }
  await go(page, "browse?key=..");
  await seeText(page, "two dots");
  await link(page, "Show the proof").click();
  await seeText(page, "run scribe verify .. --seq");
  await go(page, "browse?key=a&seq=x");
  await seeText(page, "This link is invalid");
});

test("the longest keys can be listed and opened on a phone", async () => {
  const folder = "é".repeat(2045) + "/";
  await client.batch(
    ["a/1", "b"].map((name) => ({ op: "put", key: `l/${folder}${name}`, value: "long" })),
  );
  const page = await open(`${ledger.url}/ui#/browse?prefix=l/`, {
    viewport: { width: 360, height: 740 },
  });
  await page.locator(".entry-link").click();
  await link(page, "b").click();
  await field(page, "Value").getByText("long").waitFor();
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(360);
});

test("a large value is loaded on request, and shown in parts", async () => {
  await client.put("large", "x".repeat(5 << 20) + "the end");
  const page = await browse("key=large");
  await button(page, "Load 5.0 MiB").click();
  expect(await field(page, "Value").textContent()).toHaveLength(32 << 10);
  await page.getByLabel("Part").fill("9999");
  await page.keyboard.press("Enter");
  await expect.poll(() => field(page, "Value").textContent()).toBe("the end");
});

test("the live tail pauses, resumes, and says what it skips", async () => {
  const page = await browse("view=live&prefix=live/");
  await page.getByRole("status").getByText("Live").waitFor();
  await client.put("live/1", "one");
  await client.put("elsewhere", "");
  await expect.poll(() => names(page)).toEqual(["live/1"]);
  await button(page, "Pause").click();
  await seeText(page, "Paused");
  await client.delete("live/1");
  await button(page, "Resume").press("Enter");
  await seeText(page, "2 received, 0 skipped");
  await checkView(page, "browse-live");

  await client.batch(
    Array.from({ length: 2000 }, (_, i) => ({ op: "put", key: `live/${i}`, json: i })),
  );
  await seeText(page, "2,002 received");
  await seeText(page, "skipped to keep up");
  const rows = await names(page);
  expect(rows[0]).toBe("live/1999");
  expect(rows.length).toBeLessThanOrEqual(100);
});

test("the live tail misses nothing when its own node or the leader is killed", async () => {
  const nodes = await startCluster(["eu", "eu", "eu"]);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.remove()))));
  const writer = new Client(
    nodes.map(({ url }) => url),
    { attempts: 100 },
  );
  await writer.put("first", "", { prove: true });
  const { leader } = await call<Status>(nodes[0], "GET /cluster/status");
  const own = nodes[Number(leader) % 3];
  const page = await open(`${own.url}/ui#/browse?view=live&prefix=tail/`);
  await page.getByRole("status").getByText("Live").waitFor();

  await own.kill();
  await seeText(page, "Reconnecting");
  await writer.put("tail/1", "written while its node was down");
  await own.start();
  await expect.poll(() => names(page)).toEqual(["tail/1"]);
  await nodes[Number(leader) - 1].kill();
  await writer.put("tail/2", "written under a new leader");
  await expect.poll(() => names(page)).toEqual(["tail/2", "tail/1"]);
  await seeText(page, "Verified: included");
});
