import { createHash, generateKeyPairSync, sign } from "node:crypto";
import {
  Client,
  InvalidArgumentError,
  UnwitnessedError,
  VerificationError,
  checkPolicy,
} from "scribe-ledger";
import { expect, onTestFinished, test, vi } from "vitest";
import { Ledger } from "./harness.js";

const BODY = `example.com/log\n7\n${btoa("r".repeat(32))}\n`;

/** A key of type 1 is that of a log, and its `line` is not a valid signature. */
function newWitness(name: string, type = 4) {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const raw = publicKey.export({ type: "spki", format: "der" }).subarray(-32);
  const key = Buffer.concat([Buffer.of(type), raw]);
  const id = createHash("sha256").update(`${name}\n`).update(key).digest().subarray(0, 4);
  const signature = sign(null, Buffer.from(`cosignature/v1\ntime 1\n${BODY}`), privateKey);
  const bytes = Buffer.concat([id, Buffer.alloc(7), Buffer.of(1), signature]);
  return {
    key: `${name}+${id.toString("hex")}+${key.toString("base64")}`,
    line: `— ${name} ${bytes.toString("base64")}\n`,
  };
}

const [a, b, c, d] = ["a", "b", "c", "d"].map((name) => newWitness(name));
const WITNESSES = [a, b, c, d].map(({ key }) => `witness ${key[0]} ${key}\n`).join("");

function check(rules: string, signers: { line: string }[], body = BODY): Promise<void> {
  const note = `${body}\n${signers.map(({ line }) => line).join("")}`;
  return checkPolicy({ origin: "example.com/log", size: 7n, root: "", note }, WITNESSES + rules);
}

test("nested groups count each valid cosignature once", async () => {
  const rules = "# comment\ngroup most 2 a b c\ngroup both all most d\nquorum both";
  await check(rules, [a, c, d]);
  await expect(check(rules, [a, b, c])).rejects.toThrow("no cosignature of d");
  await expect(check(rules, [a, a, d])).rejects.toThrow(VerificationError);
  await expect(check(rules, [a, c, d], BODY.replace("7", "8"))).rejects.toThrow("is invalid");
});

test("a cosigned checkpoint is rejected unless a log of the policy has signed it", async () => {
  const log = newWitness("example.com/log", 1);
  const checked = check(`log ${log.key}\nquorum a`, [a]);
  await expect(checked).rejects.toThrow(VerificationError);
  await expect(checked).rejects.toThrow("no log of the policy signed");
});

test("a read fails if the witnesses never cosign", async () => {
  const ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  await new Client(ledger.url).put("k", "v");

  const [setTimer, pollMs] = [setTimeout, 250];
  const skipPolls = (run: () => void, ms?: number) => setTimer(run, ms === pollMs ? 0 : ms);
  const spy = vi.spyOn(globalThis, "setTimeout").mockImplementation(skipPolls);
  onTestFinished(() => spy.mockRestore());

  const client = new Client(ledger.url, { verify: ledger.key, policy: `${WITNESSES}quorum a` });
  await expect(client.get("k")).rejects.toThrow(UnwitnessedError);
});

test("a policy that could count a witness wrongly is rejected", async () => {
  for (const line of [
    "group g 2 a a",
    "group g 0 a",
    "group g all",
    "group g any g",
    `witness g ${a.key}`,
    "quorum none",
  ])
    await expect(check(`${line}\nquorum a`, [a]), line).rejects.toThrow(InvalidArgumentError);
  await expect(check("", [a])).rejects.toThrow("no quorum");
});
