import { createHash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { toByteString } from "../dist/base/bytes.js";
import { formatJson, parseJson } from "../dist/base/json.js";
import { Sha256, sha256 } from "../dist/base/sha256.js";
import { USER_AGENT } from "../dist/http/transport.js";
import { REPOSITORY } from "./harness.js";

test("SHA-256 agrees with Node.js wherever the input is split", () => {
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

test("SHA-256 takes a subclass of another realm's Uint8Array", () => {
  const code = "new (class Buffer extends Uint8Array {})(1000).fill(7, 500).subarray(100)";
  const data = runInNewContext(code) as Uint8Array;
  expect(sha256(data)).toBe(createHash("sha256").update(data).digest("hex"));
});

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
