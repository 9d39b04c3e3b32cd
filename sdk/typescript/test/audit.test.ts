import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import * as scribe from "scribe-ledger";
import { answerFile } from "scribe-ledger/node";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Answers } from "../dist/proven/answers.js";
import { newAuditor } from "./auditor.js";
import { Ledger, collect } from "./harness.js";

const ledger = new Ledger().withErasure();
const [auditor, other] = [newAuditor(ledger), newAuditor(ledger)];
const connect = (options?: scribe.ClientOptions) =>
  new scribe.Client(ledger.url, { verify: ledger.key, ...options });

beforeAll(async () => void (await ledger.start()));
afterAll(() => ledger.remove());

test("an auditor confirms the entries of a signed answer, but not its completeness", async () => {
  const client = connect();
  await client.put("a", "1");
  const [proven] = await collect(client.history("a"));
  const signed = (await connect({ signedAnswers: true }).get("a")) as scribe.Version;
  const ask = async (result: scribe.Auditable, { key } = auditor) => {
    const { entries, complete } = await client.audited(result, key);
    return [entries, complete];
  };
  await auditor.confirm();
  expect(await ask(proven)).toEqual([true, true]);
  expect(await ask(signed)).toEqual([true, false]);
  expect(await ask(proven, other)).toEqual([false, false]);
  await client.put("b", "1");
  expect(await ask((await client.get("a")) as scribe.Version)).toEqual([false, false]);
  const checkpoint = { ...(proven.checkpoint as scribe.Checkpoint), root: "0".repeat(64) };
  await expect(ask({ checkpoint })).rejects.toThrow(scribe.ForkError);
});

test("evidence waits for its confirmation, which counts only with the reader's key", async () => {
  const [client, options] = [connect(), { prefix: "e/", auditor: auditor.key }];
  await client.put("e/1", "x", { subject: "gone" });
  await client.erase("gone");
  await expect(client.evidence({ ...options, auditTimeoutMs: 1 })).rejects.toThrow("no confirm");
  const file = await auditor.confirmDuring(client.evidence(options));
  const check = async (text: string, key?: string) =>
    (await scribe.checkEvidence(text, ledger.key, { auditor: key })).confirmed?.auditor;
  expect(await check(scribe.evidenceHtml(file).replace('"size": 1', ""), auditor.key)).toBe("acme");
  expect(await check(file.json)).toBeUndefined();
  await expect(check(file.json, other.key)).rejects.toThrow("not confirmed by this auditor");
  const unconfirmed = await client.evidence({ ...options, auditor: undefined });
  await expect(check(unconfirmed.json, auditor.key)).rejects.toThrow(scribe.InconclusiveError);
  const document = JSON.parse(file.json) as { audit: { proofs: string[][] } };
  const [first] = document.audit.proofs;
  for (document.audit.proofs of [[first], [first, first]])
    await expect(check(JSON.stringify(document))).rejects.toThrow(scribe.VerificationError);
  await expect(check(file.json.replace("-v2", "-v100"))).rejects.toThrow("upgrade to check this");
});

test("evidence is compared with all pages of a read", async () => {
  const lines: string[] = [];
  const client = connect({ answerLog: (line) => lines.push(line) });
  const writer = new scribe.Client(ledger.url).writer();
  for (let i = 0; i <= 10_000; i++) await writer.put(`many/${i}`, "");
  await writer.close();
  for (const history of [false, true]) await client.evidence({ prefix: "many/", history });
  expect([lines.length, client.usesSignedAnswers]).toEqual([4, false]);
  vi.spyOn(Answers.prototype, "ask").mockResolvedValueOnce({ records: [] } as never);
  const one = { prefix: "many/999", partialPrefix: true };
  await expect(client.evidence(one)).rejects.toThrow("from a verified read");
});

test("an answer log that stays empty causes one warning", async () => {
  const warningsOf = async (options: scribe.ClientOptions, reads: number) => {
    const hints: string[] = [];
    const client = connect({ ...options, answerLog: () => {}, onHint: (text) => hints.push(text) });
    for (let i = 0; i < reads; i++) await client.get("a");
    const beforeClose = hints.length;
    await client.close();
    return [beforeClose, ...hints];
  };
  const about = (text: string) => expect.stringContaining(text) as string;
  const signed = { signedAnswers: true };
  expect(await warningsOf(signed, 2)).toEqual([0]);
  expect(await warningsOf({}, 2)).toEqual([1, about("set signedAnswers")]);
  expect(await warningsOf({ ...signed, answerSample: 1e-12 }, 2)).toEqual([
    1,
    about("answerSample"),
  ]);
  expect(await warningsOf(signed, 0)).toEqual([0, about("no result rested on a signed answer")]);
});

test("an answer log keeps a sample, and its failure fails the call", async () => {
  const path = join(ledger.dir, "answers.log");
  for (const answerSample of [1, 1e-12])
    await connect({ signedAnswers: true, answerLog: answerFile(path), answerSample }).get("a");
  expect(JSON.parse(readFileSync(path, "utf8"))).toMatchObject({ format: "scribe-answer-v1" });
  expect(statSync(path).mode & 0o777).toBe(0o600);
  const answerLog = () => Promise.reject(new Error("full"));
  await expect(connect({ signedAnswers: true, answerLog }).get("a")).rejects.toThrow("cannot keep");
});
