import { join } from "node:path";
import type { Page } from "playwright-core";
import { Client, checkProof, evidenceHtml, fingerprint } from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { newAuditor } from "../../../../../sdk/typescript/test/auditor.js";
import { call } from "./cluster.js";
import { INSECURE_HOST, Ledger, addKey, checkView, open, signIn } from "./harness.js";
import { type Lie, NO_STATE_PROOF, startProxy } from "./proxy.js";
import { ORDER, button, download, field, go, link, names, seeText, writeSample } from "./sample.js";

const [ledger, guarded] = [new Ledger(), new Ledger()];
let adminKey: string;

beforeAll(async () => {
  await Promise.all([ledger.start(), guarded.start()]);
  adminKey = await addKey(guarded, { name: "root", role: "admin" });
  await Promise.all([writeSample(ledger), writeSample(guarded, adminKey)]);
});
afterAll(() => Promise.all([ledger.remove(), guarded.remove()]));

const grouped = (key: string) => fingerprint(key).replace(/.{8}(?!$)/g, "$& ");
const mainText = (page: Page) => page.getByRole("main").innerText();

/** Chooses a file, and returns the verdict. */
async function check(page: Page, name: string, content: string | Buffer): Promise<string> {
  const [chooser] = await Promise.all([
    page.waitForEvent("filechooser"),
    button(page, "Choose a file").press("Enter"),
  ]);
  await chooser.setFiles({ name, mimeType: "text/plain", buffer: Buffer.from(content) });
  await seeText(page, name);
  return page.locator(".dropzone + .notice").innerText();
}

test("the path leads to the checkpoint, and one changed byte breaks it", async () => {
  const page = await open(`${ledger.url}/ui#/browse?key=${ORDER}`);
  await link(page, "Show the proof").click();
  await seeText(page, "The proof holds");
  const saved = await download(button(page, "Save proof"));
  expect((await checkProof(saved.text, ledger.key)).entry.key).toBe(ORDER);

  const breaks = () => page.locator(".path .badge.danger").allTextContents();
  const root = "Differs from the checkpoint's root";
  for (const [part, expected] of [
    ["Value", ["Is not in the record"]],
    ["Record", [root]],
    ["Checkpoint root", [root, "The signature is invalid"]],
    ["Signature", ["The signature is invalid"]],
  ] as const) {
    await field(page, "Part").selectOption({ label: part });
    await field(page, "Byte").fill("7");
    await page.keyboard.press("Enter");
    await seeText(page, `byte 7 of “${part}”`);
    expect(await breaks()).toEqual(expected);
  }
  await button(page, /^Sibling 2 /).click();
  await expect.poll(breaks).toEqual([root]);
  const siblings = await page.locator(".sibling").count();
  expect(await page.locator(".changed .node").count()).toBe(siblings - 1);
  await checkView(page, "verify-path");
  await button(page, "Restore").click();
  await seeText(page, "The proof holds");

  expect(await check(page, "empty.txt", "")).toContain("Rejected");
  expect(await page.getByText("The proof holds").count()).toBe(0);
  await button(page, "Clear").click();
  await seeText(page, "The proof holds");
});

test("the drop zone checks all three kinds of file, without a session", async () => {
  const own = new Client(guarded.url, { accessKey: adminKey, verify: guarded.key });
  const evidence = await own.evidence({ prefix: "customers/42/", history: true });
  const html = evidenceHtml(evidence);
  const page = await open(`${guarded.url}/ui`);
  await link(page, "Check an evidence file without signing in").click();
  await seeText(page, grouped(guarded.key));

  const pinned = "Verified, and signed by the pinned key";
  expect(await check(page, "statement.html", html)).toMatch(
    /Stated by the issuer, not yet audited[^]*is signed by the pinned key/,
  );
  expect(await page.locator("tbody tr").count()).toBe(7);
  await checkView(page, "verify-evidence");
  const { proof } = await own.prove(ORDER, evidence.records[0].seq);
  const utf16 = Buffer.from("\ufeff" + proof.replaceAll("\n", "\r\n"), "utf16le");
  expect(await check(page, "order.tlog-proof", utf16)).toContain(pinned);

  const edited = (edit: (records: unknown[]) => unknown[]) => {
    const document = JSON.parse(evidence.json) as { records: unknown[] };
    return JSON.stringify({ ...document, records: edit(document.records) });
  };
  const forgeries = {
    "removed.json": edited((records) => records.slice(1)),
    "added.json": edited((records) => [...records, records[0]]),
    "reordered.json": edited((records) => records.toReversed()),
    "altered.html": html.replace("SPRING", "WINTER"),
    "period.json": evidence.json.replace(/("(?:as_of|to)_time": ?")2/, "$13"),
    "script.html": html + "<script>alert(1)</script>",
    "index.tlog-proof": proof.replace(/^index \d+/m, "index 0"),
    "empty.txt": "",
  };
  for (const [name, content] of Object.entries(forgeries)) {
    expect(await check(page, name, content), name).toContain("Rejected");
    expect(await page.getByRole("table").count()).toBe(0);
  }

  const foreign = await new Client(ledger.url).evidence({ prefix: "customers/42/" });
  await page.evaluate((json) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([json], "foreign.json"));
    document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true }));
  }, foreign.json);
  await seeText(page, "Not signed by the pinned key");
  await seeText(page, grouped(ledger.key));
});

test("an auditor appears in the overview, and confirms a file given its key", async () => {
  const [client, { key, confirmDuring }] = [new Client(ledger.url), newAuditor(ledger)];
  const page = await open(`${ledger.url}/ui`);
  await seeText(page, "No auditor has confirmed anything yet.");
  const { json } = await confirmDuring(client.evidence({ prefix: "customers/42/", auditor: key }));
  await page.reload();
  await page.getByRole("row", { name: /auditor\/acme\S+ \d+ entr/ }).waitFor();
  await checkView(page, "overview-auditors");
  await link(page, "Verify").click();
  expect(await check(page, "confirmed.json", json)).toContain("not yet audited");
  await field(page, "Auditor key").fill(key);
  await seeText(page, "Confirmed by auditor acme");
  await checkView(page, "verify-confirmed");
});

test("another key or a rewritten history fails loudly, until the user decides", async () => {
  const page = await open(`${ledger.url}/ui#/verify`);
  await seeText(page, "Trusted on first use");
  const pin = async (key: string) => {
    await button(page, "Replace").click();
    await field(page, "Verifier key").fill(key);
    await button(page, "Pin this key").click();
  };
  await pin("not a key");
  await seeText(page, "This is not a verifier key");
  await page.keyboard.press("Escape");
  await pin(guarded.key + "\r\n");
  await seeText(page, "The node presents another key");
  await page.reload();
  await link(page, "Browse").click();
  await seeText(page, "Verification failed");
  expect(await names(page)).toEqual([]);
  await checkView(page, "browse-failed");
  await link(page, "Review the pinned key").click();
  await pin(ledger.key);
  await link(page, "Browse").click();
  await seeText(page, "Verified: current");

  // The remembered checkpoint now contradicts the ledger, as it would after a rewrite.
  await page.evaluate(() => {
    const name = Object.keys(localStorage).find((name) => name.startsWith("scribe.trust")) ?? "";
    const state = localStorage.getItem(name) ?? "";
    localStorage.setItem(name, state.replace(/(\\n\d+\\n)[^\\]+/, `$1${btoa("x".repeat(32))}`));
  });
  await page.reload();
  await seeText(page, "The history has changed");
  await link(page, "Review the pinned key").click();
  await button(page, "Forget").click();
  await page.getByRole("dialog").getByRole("button", { name: "Forget" }).click();
  await link(page, "Browse").click();
  await seeText(page, "Verified: current");
});

describe.each(["127.0.0.1", INSECURE_HOST])("through a proxy at %s", (host) => {
  const replacing = (url: RegExp, text: string | RegExp, by: string): Lie => ({
    url,
    edit: (body) => body.replace(text, by),
  });
  const forgedSignature = replacing(/^\/checkpoint\?/, /.{8}(.{8}=\n)$/, "AAAAAAAA$1");
  const lies: [string, Lie][] = [
    ["key=greeting", replacing(/^\/v1\/kv\//, "hello", "FORGE")],
    ["", forgedSignature],
  ];
  if (host !== INSECURE_HOST) {
    lies.push(
      ["prefix=gree", replacing(NO_STATE_PROOF.url, "hello", "FORGE")],
      ["prefix=greet", replacing(/^\/v1\/range/, "hello", "FORGE")],
      ["prefix=customers/", replacing(/^\/v1\/range/, /\{[^{]*customers\/41.*?\},(?=\{)/, "")],
      ["view=changes", replacing(/^\/v1\/entries/, '"greeting"', '"FORGE"')],
    );
  }

  test("values are verified, and a lie is shown instead of its value", async () => {
    const proxy = await startProxy(ledger);
    const page = await open(`http://${host}:${proxy.port}/ui#/verify`);
    expect(await page.evaluate(() => "subtle" in crypto)).toBe(host !== INSECURE_HOST);
    await seeText(page, host === INSECURE_HOST ? "A JavaScript library" : "WebCrypto");
    for (const [query, lie] of lies) {
      proxy.lies = [lie, NO_STATE_PROOF];
      await go(page, `browse?${query}`);
      await seeText(page, "Verification failed");
      expect(await mainText(page), query).not.toMatch(/FORGE|Verified: /);
      proxy.lies = [];
      await button(page, "Try again").click();
      await seeText(page, /^Verified: /);
    }
  });
});

test("without a signer, the console works and says that nothing is verified", async () => {
  const proxy = await startProxy(ledger);
  const principal = "<img src=x onerror=alert(1)>";
  proxy.lies = [
    {
      url: /^\/(checkpoint\?|verify|v1\/proof)/,
      reject: { status: 503, code: "no_signer" },
    },
    {
      url: /^\/v1\/history/,
      edit: (body) => body.replace('"op"', `"principal":"${principal}","op"`),
    },
  ];
  const page = await open(`${proxy.url}/ui#/browse`);
  await link(page, "greeting").click();
  await field(page, "Value").getByText("hello, ledger").waitFor();
  expect(await mainText(page)).toMatch(/Nothing here is verified[^]*Not verified/);
  expect(await mainText(page)).not.toMatch(/Verified|Proven/);
  await seeText(page, principal);
  proxy.lies = [];
  await button(page, "Try to verify again").click();
  await seeText(page, "Verified: current");
});

test.each([
  { role: "reader", proven: "current", buttons: ["Evidence"] },
  { role: "auditor", proven: "current", buttons: ["Evidence"] },
  {
    role: "writer",
    prefixes: ["customers/42/"],
    proven: "current",
    buttons: ["Evidence", "Delete", "Edit"],
  },
  {
    role: "reader",
    prefixes: ["customers/42/"],
    neighbor_proofs: true,
    proven: "current",
    buttons: ["Evidence"],
  },
])("a $role with the prefixes $prefixes sees what it may", async ({ proven, buttons, ...key }) => {
  const name = `${key.role}-${key.prefixes?.length ?? 0}`;
  const accessKey = await addKey(guarded, { name, ...key }, adminKey);
  const page = await open(`${guarded.url}/ui#/browse`);
  await signIn(page, accessKey);
  await link(page, "customers/").click();
  await expect.poll(() => names(page)).toEqual(key.prefixes ? ["42/"] : ["41/", "42/", "43/"]);
  await seeText(
    page,
    key.prefixes ? "no key is omitted. This covers only the prefixes" : "no key is omitted",
  );
  await link(page, "42/").click();
  await link(page, "order").waitFor();
  await seeText(page, `Verified: ${proven}, completeness ${key.prefixes ? "signed" : "proven"}`);
  await button(page, "Download").click();
  const { text } = await download(
    page.getByRole("dialog").getByRole("button", { name: "Download" }),
  );
  expect(text).toMatch(/order,.*,root,.*,current,/);
  expect(text.endsWith(",true,\r\n")).toBe(!!key.prefixes);

  await link(page, "order").click();
  await seeText(page, key.role === "auditor" ? "This role cannot read values" : '"shipped"');
  await seeText(page, `Verified: ${proven}, completeness ${key.prefixes ? "signed" : "proven"}`);
  await seeText(page, key.prefixes ? "Signed by a member: that none" : "Proven: no version is");
  expect(await page.locator(".crumbs + .row button").allTextContents()).toEqual(buttons);
  await link(page, "Show the proof").click();
  await seeText(page, "The proof holds");
  expect(await page.evaluate(() => JSON.stringify([localStorage, location]))).not.toContain(
    accessKey,
  );
});

test("the pin follows a key rotation", async () => {
  const rotating = await new Ledger().start();
  onTestFinished(() => rotating.remove());
  const page = await open(`${rotating.url}/ui#/verify`);
  await seeText(page, "There is no key to prove yet");
  const { key } = await call<{ key: string }>(rotating, "POST /v1/admin/signing/rotate", {
    overlap: "0s",
  });
  await new Client(rotating.url).put("after", "rotation");
  await page.reload();
  await seeText(page, "The proof holds");
  await seeText(page, "The pinned key is retired");
  expect(await mainText(page)).toContain(grouped(key));
  expect(await page.getByRole("alert").count()).toBe(0);
  await checkView(page, "verify");
});

test("an archive that cannot prove its last segment complete still proves each value", async () => {
  const [source, archive] = [await new Ledger().start(), new Ledger()];
  onTestFinished(async () => void (await Promise.all([source.remove(), archive.remove()])));
  const ops = Array.from({ length: 2100 }, (_, i) => ({ op: "put", key: `a/${i}`, value: "" }));
  await call(source, "POST /v1/batch", {
    ops: [...ops, { op: "put", key: "b", value: "archived" }],
  });
  await call(source, "POST /v1/admin/seal");
  await call(source, "POST /v1/admin/tier");
  archive.flags = ["--read-only", "--bucket", join(source.dir, "data/cold")];
  const page = await open(`${(await archive.start()).url}/ui#/browse`);
  await link(page, "b").click();
  await field(page, "Value").getByText("archived").waitFor();
  await seeText(page, "Verified: included");
  expect(await button(page, "Edit").count()).toBe(0);
});
