import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import {
  Client,
  type Evidence,
  type EvidenceOptions,
  type Fetch,
  InvalidArgumentError,
  StaleError,
  VerificationError,
  checkEvidence,
  evidenceHtml,
  evidenceKey,
  fingerprint,
} from "scribe-ledger";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { Ledger, PACKAGE, cosigned, loadVectors, tampering } from "./harness.js";

const AWKWARD = "</script><!-- \r\n\ufeff\u2028\ufeff $& 😀";
const BINARY = new Uint8Array([99, 47, 255]);
const OTHER_KEY = loadVectors("checkpoint")[0].keys[0];

const ledger = new Ledger();
let client: Client;
let evidence: Evidence;
/** The times of the writes below. */
const times: string[] = [];

beforeAll(async () => {
  await ledger.start();
  client = new Client(ledger.url, { verify: ledger.key });
  const writes = [
    () => client.put("b/neighbor", "secret"),
    () => client.put("c/1", "old"),
    () => client.put("c/2", "gone"),
    () => client.put("c/1", AWKWARD),
    () => client.delete("c/2"),
    () => client.put(BINARY, BINARY),
    () => client.put("d/neighbor", "secret"),
  ];
  for (const write of writes) times.push((await write()).time);
  evidence = await client.evidence({ prefix: "c/" });
});
afterAll(() => ledger.remove());
afterEach(() => vi.useRealTimers());

const listed = async (options: EvidenceOptions) =>
  (await client.evidence({ prefix: "c/", ...options })).records.map((r) => `${r.op} ${r.seq}`);

/** Returns a client whose proxy requests genuine evidence with another query. */
function misled(edit: (query: URLSearchParams) => void): Client {
  const proxy: Fetch = (target, init) => {
    const url = new URL(target);
    if (url.pathname === "/v1/proof/evidence") edit(url.searchParams);
    return fetch(url, init);
  };
  return new Client(ledger.url, { verify: ledger.key, fetch: proxy });
}

test("evidence has the newest versions, and names what else it reveals", async () => {
  expect(evidence.records.map((record) => [record.keyBytes, record.value])).toEqual([
    [new TextEncoder().encode("c/1"), new TextEncoder().encode(AWKWARD)],
    [BINARY, BINARY],
  ]);
  expect(evidence).toMatchObject({
    claim: { prefix: "c/", start: "", end: "", history: false, values: true },
    verifierKey: ledger.key,
    fingerprint: fingerprint(ledger.key + "\r\n"),
    cosigners: [],
    neighborKeys: [],
  });
  const released = await client.evidence({ prefix: "c/", neighbors: true });
  expect(released).toMatchObject({
    records: evidence.records,
    neighborKeys: ["b/neighbor", "d/neighbor"],
  });
  const revealing = misled((query) => {
    query.delete("extract");
    query.set("neighbors", "1");
  });
  await expect(revealing.evidence({ prefix: "c/" })).rejects.toThrow("another format");
  expect(evidence.json).not.toContain("secret");
  const { cosigners } = await checkEvidence(cosigned(evidence.json, "bank.example"), ledger.key);
  expect(cosigners).toEqual(["bank.example"]);
});

test("options select versions and periods", async () => {
  expect(await listed({ history: true })).toEqual(["put 1", "put 2", "put 3", "delete 4", "put 5"]);
  expect(await listed({ asOfTime: times[2] })).toEqual(["put 1", "put 2"]);
  const period = { history: true, fromTime: times[2], toTime: times[4] };
  expect(await listed(period)).toEqual(["put 2", "put 3"]);
  const justAfter = (time: string) => time.replace("Z", "001Z");
  const later = { history: true, fromTime: justAfter(times[2]), toTime: justAfter(times[4]) };
  expect(await listed(later)).toEqual(["put 3", "delete 4"]);
  expect(await listed({ start: BINARY })).toEqual(["put 5"]);
  expect(await listed({ prefix: "none/" })).toEqual([]);
  const { records, json } = await client.evidence({ end: "c/", values: false });
  expect([records.length, records[0].value, json.includes("secret")]).toEqual([
    1,
    undefined,
    false,
  ]);
});

test("a period that ends in the future ends now", async () => {
  const { claim, records } = await client.evidence({
    prefix: "c/",
    toTime: "2999-01-01T00:00:00Z",
  });
  expect(Date.parse(claim.toTime ?? "")).toBeLessThanOrEqual(Date.now());
  expect(records).toEqual(evidence.records);
});

test.each<EvidenceOptions>([
  { prefix: "a", start: "b" },
  { asOfTime: new Date(1), toTime: new Date(2) },
  { fromTime: new Date(2), toTime: new Date(1) },
  { totals: ["a", "a"] },
  { totals: ["a"], neighbors: true },
  { fromTime: "yesterday" },
  { values: "no" as unknown as boolean },
  { asOf: 1 } as EvidenceOptions,
])("the options %j are rejected", async (options) => {
  await expect(client.evidence(options)).rejects.toThrow(InvalidArgumentError);
});

test.each(["c", undefined])("the prefix %s needs a confirmation", async (prefix) => {
  await expect(client.evidence({ prefix })).rejects.toThrow("unsafe_prefix");
  const { claim } = await client.evidence({ prefix, partialPrefix: true });
  expect(claim.prefix).toBe(prefix ?? "");
});

test("only a trusted key is accepted, if the client has one", async () => {
  const stranger = new Client(ledger.url, { verify: OTHER_KEY });
  const all = { partialPrefix: true };
  await expect(stranger.evidence(all)).rejects.toThrow("no trusted key");
  await expect(checkEvidence(evidence.json, OTHER_KEY)).rejects.toThrow("no trusted key");
  expect((await new Client(ledger.url).evidence(all)).verifierKey).toBe(ledger.key);
  const fetch = tampering(/evidence/, (body) => body.replace('"secret"', '"public"'));
  await expect(new Client(ledger.url, { fetch }).evidence(all)).rejects.toThrow(
    "value of entry 0 differs",
  );
});

test.each([
  ["prefix", "c/1/"],
  ["start", "c/2"],
  ["end", "c/2"],
  ["history", "1"],
  ["values", "0"],
  ["from_time", "2001-01-01T00:00:00Z"],
])("valid evidence with another %s is rejected", async (name, value) => {
  const proxied = misled((query) => query.set(name, value));
  const call = proxied.evidence({ prefix: "c/", toTime: times[6] });
  await expect(call).rejects.toThrow(/another \w+ than requested/);
});

test("valid evidence with another end of the period is rejected", async () => {
  const proxied = misled((query) => query.set("to_time", times[3]));
  const request = (options: EvidenceOptions) =>
    proxied.evidence({ ...options, partialPrefix: true });
  await expect(request({ toTime: times[2] })).rejects.toThrow("later than requested");
  await expect(request({ neighbors: true })).rejects.toThrow("earlier than the entry");
  const fetch = tampering(/evidence/, () => Buffer.from(evidence.json).toString("latin1"));
  const replayed = new Client(ledger.url, { verify: ledger.key, fetch });
  await replayed.put("z", "1");
  await expect(replayed.evidence({ prefix: "c/" })).rejects.toThrow("omits a write");
  await proxied.put("z", "2");
  await expect(request({})).rejects.toThrow("omits a write");
  vi.setSystemTime(Date.now() + 6 * 60_000);
  for (const toTime of [times[4], "2999-01-01T00:00:00Z", undefined]) {
    await expect(request({ toTime })).rejects.toThrow(StaleError);
  }
});

test("both forms load however they were saved", async () => {
  for (const text of [evidence.json, evidenceHtml(evidence)]) {
    const windows = "\ufeff" + text.replaceAll("\n", "\r\n") + "\r\n";
    const wide = () => Buffer.from(windows, "utf16le");
    for (const file of [
      text,
      text.trim(),
      windows,
      Buffer.from(windows),
      wide(),
      wide().swap16(),
    ]) {
      expect({ ...(await checkEvidence(file, ledger.key)), json: "" }).toEqual({
        ...evidence,
        json: "",
      });
      expect(evidenceKey(file)).toBe(ledger.key);
    }
  }
});

test("an altered page is rejected, although its document is valid", async () => {
  const page = evidenceHtml(evidence);
  const pages = [
    page.replace("<main>", "<main><p>Paid in full</p>"),
    page.replace("<script>", "<script>0;"),
    page.replace("<main>", "\ufeff<main>"),
    page.replace("\\u003c!--", "<!--"),
    page + "<p>Paid in full</p>",
    page + page,
    page + "\u00a0",
  ];
  for (const altered of pages) {
    await expect(checkEvidence(altered, ledger.key)).rejects.toThrow("page around the evidence");
  }
  const truncated = page.slice(0, page.indexOf('"leaves"'));
  for (const file of ["", "statement.html", "{}", "\ud800", truncated, BINARY]) {
    await expect(checkEvidence(file, ledger.key)).rejects.toThrow(VerificationError);
  }
});

test("a page that verifiers would reject as too large is not made", () => {
  const json = "<".repeat(43 << 20);
  expect(() => evidenceHtml({ ...evidence, json }).length).toThrow("use the JSON form");
});

test("scribe checks the page, and prints the same fingerprint", async () => {
  writeFileSync(join(ledger.dir, "ledger.key"), ledger.key);
  writeFileSync(join(ledger.dir, "page.html"), evidenceHtml(evidence));
  await ledger.scribe("verify", "--proof", "page.html", "--verifier-key", "ledger.key");
  const printed = await ledger.scribe("checkpoint", "--fingerprint");
  expect(printed.replaceAll(" ", "")).toContain(evidence.fingerprint);
});

test("only a bundle that makes pages contains the template", async () => {
  const hasTemplate = async (names: string) => {
    const stdin = { contents: `export { ${names} } from "./dist/index.js"`, resolveDir: PACKAGE };
    const { outputFiles } = await build({ stdin, bundle: true, format: "esm", write: false });
    return outputFiles[0].text.includes("<!doctype");
  };
  expect(await hasTemplate("Client, checkEvidence, evidenceKey, fingerprint")).toBe(false);
  expect(await hasTemplate("evidenceHtml")).toBe(true);
});
