// Checks the same files with the console and with the scribe program, and compares their verdicts.

import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { Client, type EvidenceOptions, fingerprint } from "scribe-ledger";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { BASE_ENV, SCRIBE } from "../../../../../sdk/typescript/test/harness.js";
import { Ledger, addKey, checkView, open, run, signIn } from "./harness.js";
import { button, download, field, go, seeText } from "./sample.js";

type Verdict =
  "verified" | "incomplete" | "no total" | "retired" | "not verified" | "foreign" | "rejected";

/** A verdict, with the totals, amounts and balances that come with it. */
interface Report {
  verdict: Verdict;
  figures: string[];
}

const stranger = new Ledger();
beforeAll(async () => {
  await stranger.start();
  await new Client(stranger.url).put("orders/1", "12.50");
});
afterAll(() => stranger.remove());

const evidenceOf = async (ledger: Ledger, options: EvidenceOptions) =>
  (await new Client(ledger.url).evidence(options)).json;

/** How each kind of file is made. */
const FILES = {
  plain: (ledger) => evidenceOf(ledger, { prefix: "orders/" }),
  totals: (ledger) => evidenceOf(ledger, { prefix: "orders/", totals: ["amount", "fee.cents"] }),
  statement: (ledger) => evidenceOf(ledger, { prefix: "wallets/", history: true }),
  balance: (ledger) =>
    evidenceOf(ledger, { prefix: "wallets/ann", partialPrefix: true, totals: ["$"] }),
  async incomplete(ledger) {
    const options = { index: "by-status", eq: "paid", totals: ["amount"], allowIncomplete: true };
    return (await new Client(ledger.url).evidence(options)).json;
  },
  async receipt(ledger) {
    const client = new Client(ledger.url);
    await client.put("people/ann", "Ann", { subject: "ann" });
    return (await client.erase("ann")).json;
  },
  async proof(_, page) {
    await page.reload();
    return (await download(button(page, "Save proof"))).text;
  },
  forged: async (ledger) =>
    (await evidenceOf(ledger, { prefix: "orders/" })).replace("12.50", "92.50"),
  // The paths of the totals are not signed.
  async misspelled(ledger) {
    const json = await evidenceOf(ledger, { prefix: "orders/", totals: ["amount"] });
    return JSON.stringify({ ...JSON.parse(json), totals: ["amont"] });
  },
  foreign: () => evidenceOf(stranger, { prefix: "orders/" }),
} satisfies Record<string, (ledger: Ledger, page: Page) => Promise<string>>;

type Kind = keyof typeof FILES;

const FIGURES: Partial<Record<Kind, string[]>> = {
  totals: ["amount = 9007199254741005.60, from 3 of 4", "fee.cents = -7, from 1 of 4"],
  statement: ["-100 -100", "+100 100", "-30 70", "+30 30"],
  balance: ["$ = 70, from 1 of 1", "? 70"],
  misspelled: ["amont = 0, from 0 of 4"],
  incomplete: ["amount = 12.60, from 2 of 2"],
};

interface Case {
  name: string;
  /** The overlap of each rotation. */
  overlaps: string[];
  /** Indicates that both verifiers meet the ledger only after its rotations. */
  isPinnedLast?: boolean;
  /** The files that are made after 0, 1 and 2 rotations, and their verdicts after the last one. */
  files: Partial<Record<Kind, Verdict>>[];
}

const CASES: Case[] = [
  {
    name: "no rotation",
    overlaps: [],
    files: [
      {
        totals: "verified",
        statement: "verified",
        balance: "verified",
        incomplete: "incomplete",
        misspelled: "no total",
        receipt: "verified",
        proof: "verified",
        forged: "rejected",
        foreign: "foreign",
      },
    ],
  },
  {
    name: "a rotation with an overlap",
    overlaps: ["1h"],
    files: [
      { totals: "verified", proof: "verified" },
      { totals: "verified", proof: "verified", receipt: "verified" },
    ],
  },
  {
    name: "a rotation without an overlap",
    overlaps: ["0s"],
    files: [
      { totals: "retired", proof: "retired", forged: "rejected" },
      { incomplete: "incomplete", proof: "verified", receipt: "verified", foreign: "foreign" },
    ],
  },
  {
    name: "two rotations",
    overlaps: ["0s", "0s"],
    files: [
      { totals: "retired" },
      { totals: "retired", proof: "retired", receipt: "retired", forged: "rejected" },
      { totals: "verified", proof: "verified" },
    ],
  },
  {
    name: "two rotations before the key is pinned",
    overlaps: ["0s", "0s"],
    isPinnedLast: true,
    files: [{ plain: "not verified" }, { receipt: "not verified" }, { totals: "verified" }],
  },
];

test.each(CASES)("the console and scribe agree after $name", async (row) => {
  const ledger = await startLedger();
  const url = `${ledger.url}/ui#/verify?key=orders/1`;
  let page = await open(url);
  await seeText(page, "The proof holds");

  const files: { path: string; expected: Report }[] = [];
  for (const [rotations, verdicts] of row.files.entries()) {
    if (rotations > 0) await rotate(ledger, row.overlaps[rotations - 1]);
    for (const [kind, verdict] of Object.entries(verdicts) as [Kind, Verdict][]) {
      const path = join(ledger.dir, `${kind}-${rotations}`);
      writeFileSync(path, await FILES[kind](ledger, page));
      files.push({ path, expected: { verdict, figures: FIGURES[kind] ?? [] } });
    }
  }

  if (row.isPinnedLast) page = await open(url);
  const pinned = await page.locator(".pinned + .command code").innerText();
  const askScribe = await newScribe(ledger, pinned);
  for (const { path, expected } of files) {
    const reports = { scribe: await askScribe(path), console: await askConsole(page, path) };
    expect.soft(reports, path).toEqual({ scribe: expected, console: expected });
  }
});

test("the dialog shows the totals before the evidence is saved", async () => {
  const page = await open(`${(await startLedger()).url}/ui#/browse?prefix=orders/`);
  await button(page, "Evidence").click();
  await field(page, "Totals").fill("amount, fee.cents");
  await button(page, "Continue").click();
  await button(page, "Save as JSON").waitFor();
  expect(await readFigures(page)).toEqual(FIGURES.totals);
  await checkView(page, "evidence-totals");
});

test("the card says that the pinned key is retired, and only once it is", async () => {
  const ledger = await startLedger();
  const page = await open(`${ledger.url}/ui#/verify`);
  await seeText(page, "Signed by the pinned key");

  await rotate(ledger, "1h");
  await page.reload();
  await seeText(page, "The pinned key has endorsed a successor");
  expect(await page.getByText("retired").count()).toBe(0);

  await rotate(ledger, "0s");
  await page.reload();
  await seeText(page, "The pinned key is retired");
  await seeText(page, "Signed by a successor of the pinned key");
  expect(await page.getByText("Signed by the pinned key").count()).toBe(0);
});

test("on a protected ledger, no role is told that a retired key is valid", async () => {
  const ledger = await startLedger();
  const file = join(ledger.dir, "orders.json");
  const verified = new Client(ledger.url, { verify: ledger.key });
  writeFileSync(file, (await verified.evidence({ prefix: "orders/" })).json);
  const root = await addKey(ledger, { name: "root", role: "admin" });
  const maintainer = await addKey(ledger, { name: "ops", role: "maintainer" }, root);
  writeFileSync(join(ledger.dir, "root.key"), root, { mode: 0o600 });

  const page = await open(`${ledger.url}/ui#/verify`);
  await seeText(page, "Trusted on first use");
  await ledger.scribe("signing", "rotate", "--overlap", "0s", "--access-key-file", "root.key");

  const UNREADABLE = ["may have been retired", "a key that the node no longer presents"];
  for (const [accessKey, card, verdict] of [
    ["", ...UNREADABLE],
    [maintainer, ...UNREADABLE],
    [root, "The pinned key is retired", "Signed by a key that has been retired"],
  ]) {
    await page.evaluate(() => sessionStorage.clear());
    await page.reload();
    await go(page, "overview");
    if (accessKey) await signIn(page, accessKey);
    await go(page, "verify");
    await seeText(page, card);
    await page.locator("input[type=file]").setInputFiles(file);
    await seeText(page, verdict);
    expect(await page.getByText("No rotation leads").count()).toBe(0);
  }
});

test("a second tab follows a replaced and a forgotten pin", async () => {
  const ledger = await startLedger();
  const first = await open(`${ledger.url}/ui#/verify`);
  await seeText(first, "Trusted on first use");
  const second = await first.context().newPage();
  await second.goto(`${ledger.url}/ui#/browse?prefix=orders/`);
  await seeText(second, "Verified: current");

  await button(first, "Replace").click();
  await field(first, "Verifier key").fill(stranger.key);
  await button(first, "Pin this key").click();
  await seeText(second, "Verification failed");

  const shownFingerprint = async () =>
    (await second.locator(".pinned").innerText()).replaceAll(" ", "");
  await go(second, "verify");
  expect(await shownFingerprint()).toBe(fingerprint(stranger.key));
  await button(first, "Forget").click();
  await first.getByRole("dialog").getByRole("button", { name: "Forget" }).click();
  await seeText(second, "The proof holds");
  expect(await shownFingerprint()).toBe(fingerprint(ledger.key));
});

/** Starts a ledger with orders, an index that cannot evaluate one of them, and a book. */
async function startLedger(): Promise<Ledger> {
  const ledger = await new Ledger().withErasure().start();
  onTestFinished(() => ledger.remove());
  const orders = [
    '{"status":"paid","amount":12.50,"fee":{"cents":-7}}',
    '{"status":"paid","amount":"0.1"}',
    '{"status":"open","amount":9007199254740993}',
    "not JSON",
  ];
  const client = new Client(ledger.url);
  await client.batch(orders.map((value, i) => ({ op: "put", key: `orders/${i + 1}`, value })));
  await ledger.scribe("index", "add", "by-status", "--prefix", "orders/", "--field", "status");

  const accounts = [{ prefix: "wallets/", unit: "EUR" }];
  writeFileSync(join(ledger.dir, "rules"), JSON.stringify({ records: "transfers/", accounts }));
  await ledger.scribe("accounts", "set", "rules");
  await ledger.scribe("pay", "transfers/1", "wallets/bank", "wallets/ann", "100");
  await ledger.scribe("pay", "transfers/2", "wallets/ann", "wallets/bob", "30");
  return ledger;
}

async function rotate(ledger: Ledger, overlap: string): Promise<void> {
  await ledger.scribe("signing", "rotate", "--overlap", overlap);
}

/** Returns a function that checks a file with the pinned key. */
async function newScribe(ledger: Ledger, pinned: string) {
  const newMachine = () => {
    const home = mkdtempSync(join(ledger.dir, "home-"));
    return { ...BASE_ENV, SCRIBE_ENDPOINT: ledger.url, HOME: home, XDG_CONFIG_HOME: home };
  };
  // A machine that has read the ledger would supply a chain of rotations that a file lacks.
  const [offline, online] = [newMachine(), newMachine()];
  await run(SCRIBE, ["verify", "orders/1", "--verifier-key", pinned], { env: online });
  const currentKeys = join(ledger.dir, "current.pub");
  writeFileSync(currentKeys, await ledger.read("/checkpoint/key"));

  return async (path: string): Promise<Report> => {
    const verify = (env: NodeJS.ProcessEnv, ...flags: string[]) =>
      run(SCRIBE, ["verify", "--proof", path, ...flags], { env }).then(
        (output) => ({ ...output, code: 0 }),
        (error: unknown) => error as { stdout: string; stderr: string; code: number },
      );
    const { stdout, stderr, code } = await verify(offline, "--verifier-key", pinned);
    const totals = stdout.matchAll(/^total +"(.+)"( = .+) records?$/gm);
    const balances = stdout.matchAll(/ amount +(\S+) +balance +(\S+)$/gm);
    const figures = [
      ...Array.from(totals, ([, path, sum]) => path + sum),
      ...Array.from(balances, ([, amount, balance]) => `${amount} ${balance}`),
    ];

    if (code === 0) {
      // scribe mentions a retirement only if it is given a later key.
      const later = await verify(online, "--verifier-key", currentKeys);
      const isRetired = later.stderr.includes("before the key was retired");
      return { verdict: isRetired ? "retired" : "verified", figures };
    }
    if (stdout.includes("the answer may be incomplete")) return { verdict: "incomplete", figures };
    if (stderr.includes("nothing to total")) return { verdict: "no total", figures };
    if (stderr.includes("NOT verified")) return { verdict: "not verified", figures };
    expect(stdout, stderr).toContain("FAIL");
    const isConsistent = (await verify(offline)).stderr.includes("anyone could have made it");
    return { verdict: isConsistent ? "foreign" : "rejected", figures };
  };
}

/** The first of these that the page shows is its verdict. */
const WORDING: [RegExp, Verdict][] = [
  [/^Rejected$/m, "rejected"],
  [/^Not verified: signed by a key that has been retired/m, "not verified"],
  [/anyone can make such a file/, "foreign"],
  [/^Signed by a key that has been retired$/m, "retired"],
  [/^The answer may be incomplete$/m, "incomplete"],
  [/^There is nothing to total$/m, "no total"],
  [/signed by (a successor of )?the pinned key/, "verified"],
];

async function askConsole(page: Page, path: string) {
  await page.locator("input[type=file]").setInputFiles(path);
  await page.locator(".dropzone + .notice").waitFor();
  const text = (await page.locator(".file-check .notice").allInnerTexts()).join("\n");
  const verdict = WORDING.find(([pattern]) => pattern.test(text))?.[1] ?? text;
  const figures = await readFigures(page);
  await button(page, "Clear").click();
  return { verdict, figures };
}

async function readFigures(page: Page): Promise<string[]> {
  const totals = await page.locator(".claim .total").allInnerTexts();
  const amounts = await page.locator(".file-check .amount").allInnerTexts();
  const balances = await page.locator(".file-check .balance").allInnerTexts();
  return [
    ...totals.map((text) => text.replace(/ records?$/, "")),
    ...balances.map((balance, i) => `${amounts[i]} ${balance}`),
  ];
}
