import { createHash, generateKeyPairSync, randomBytes, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test, vi } from "vitest";
import { fromHex, toByteString, toHex } from "../dist/base/bytes.js";
import { verifyEd25519 } from "../dist/base/ed25519.js";
import { formatJson, parseJson } from "../dist/base/json.js";
import { Sha256, sha256 } from "../dist/base/sha256.js";
import { USER_AGENT } from "../dist/http/transport.js";
import { REPOSITORY } from "./harness.js";
import { withoutNative } from "./portable.js";

test.each(["native", "portable"])("%s SHA-256 agrees with Node.js for any split", (kind) => {
  if (kind === "portable") withoutNative();
  const hash = new Sha256();
  for (let length = 0; length < 600; length++) {
    const data = randomBytes(length);
    const got = hash
      .reset()
      .update(data.subarray(0, length % 71))
      .update(data.subarray(length % 71))
      .digest();
    const want = createHash("sha256").update(data).digest("hex");
    expect(got).toBe(want);
    expect(hash.size).toBe(length);
    expect(sha256(toByteString(data))).toBe(want);
  }
});

test.each(["native", "portable"])("%s conversions keep every byte", (kind) => {
  if (kind === "portable") withoutNative();
  const bytes = Uint8Array.from({ length: 300 }, (_, i) => i).subarray(7);
  const text = String.fromCharCode(...bytes);
  expect(toByteString(bytes)).toBe(text);
  expect(toHex(text)).toBe(bytes.reduce((hex, b) => hex + b.toString(16).padStart(2, "0"), ""));
  expect(fromHex(toHex(text))).toBe(text);
});

test("Node.js and WebCrypto accept the same signatures", async () => {
  const littleEndian = (n: bigint) =>
    Buffer.from(n.toString(16).padStart(64, "0"), "hex").reverse();
  const order = 2n ** 252n + 27742317777372353535851937790883648493n;
  const prime = 2n ** 255n - 19n;
  const pair = generateKeyPairSync("ed25519");
  const key = pair.publicKey.export({ type: "spki", format: "der" }).subarray(-32);
  const message = Buffer.from("message");
  const valid = sign(null, message, pair.privateKey);
  const s = BigInt("0x" + Buffer.from(valid.subarray(32)).reverse().toString("hex"));

  // Points of small order, their encodings that are not canonical, and a value off the curve.
  const points = [0n, 1n, prime - 1n, prime, prime + 1n, 2n ** 255n + 1n, 2n].map(littleEndian);
  const signatures = [
    valid,
    valid.subarray(1),
    Buffer.alloc(0),
    Buffer.concat([valid, Buffer.alloc(1)]),
    Buffer.concat([valid.subarray(0, 32), littleEndian(s + order)]),
    ...points.map((point) => Buffer.concat([point, littleEndian(0n)])),
  ];
  const judgeAll = () =>
    Promise.all(
      [key, ...points].flatMap((k) => signatures.map((sig) => verifyEd25519(sig, message, k))),
    );

  const importKey = vi.spyOn(crypto.subtle, "importKey");
  onTestFinished(() => importKey.mockRestore());
  const verdicts = await judgeAll();
  expect(importKey).not.toHaveBeenCalled();
  expect(verdicts.slice(0, 5)).toEqual([true, false, false, false, false]);

  withoutNative();
  expect(await judgeAll()).toEqual(verdicts);
  expect(importKey).toHaveBeenCalled();
});

test.each(["native", "portable"])(
  "%s SHA-256 takes another realm's subclass of Uint8Array",
  (kind) => {
    if (kind === "portable") withoutNative();
    const code = "new (class Buffer extends Uint8Array {})(1000).fill(7, 500).subarray(100)";
    const data = runInNewContext(code) as Uint8Array;
    expect(sha256(data)).toBe(createHash("sha256").update(data).digest("hex"));
  },
);

test("the JSON parser accepts what JSON.parse accepts", () => {
  const valid = ['{"a":[1,-0.5e+3,true,null,{}],"__proto__":"\\"\\\\\\u00e9"}', " [ ] ", '""'];
  for (const text of valid)
    expect(JSON.parse(formatJson(parseJson(text)))).toEqual(JSON.parse(text));
  const invalid = [
    "",
    "01",
    "1.",
    "[1,]",
    '{"a"}',
    '"\n"',
    '"\\x"',
    '"a',
    '"\\',
    "nul",
    "1 1",
    "[".repeat(1e5),
  ];
  for (const text of invalid) expect(() => parseJson(text), text.slice(0, 9)).toThrow(SyntaxError);
});

test("the repository's manifest describes the same package", () => {
  const [root, own] = ["", "sdk/typescript"].map((dir) => {
    const text = readFileSync(join(REPOSITORY, dir, "package.json"), "utf8");
    return JSON.parse(text.replaceAll("sdk/typescript/", "")) as Record<string, unknown>;
  });
  delete root["//"];
  expect(own).toMatchObject(root);
  expect(USER_AGENT).toBe(`scribe-ledger-typescript/${own.version}`);
});
