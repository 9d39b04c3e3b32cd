import { describe, expect, test } from "vitest";
import type { ByteString } from "../dist/base/bytes.js";
import { compileFilter } from "../dist/filter/expression.js";
import { causeOf, isMatch } from "../dist/filter/verdict.js";
import { VerificationError, checkCheckpoint, checkEvidence } from "../dist/index.js";
import { type Terms, parseDefinition, spanOf } from "../dist/verify/definition.js";
import { decodeQuestion } from "../dist/verify/stateproof/answer.js";
import { newCosigner } from "./auditor.js";
import { loadVectors } from "./harness.js";
import { KINDS, runVector } from "./vectors.js";

describe.each(KINDS)("%s", (kind) => {
  test.each(loadVectors(kind))("$name", async (vector) => {
    expect(await runVector(kind, vector)).toEqual(vector.reject ? "rejected" : vector.want);
  });
});

// A shared vector of this size would dwarf all others.
test("a checkpoint above 256 KiB is rejected", async () => {
  const [{ proof, keys }] = loadVectors("checkpoint");
  const checked = checkCheckpoint(`${proof}— witness.example ${"A".repeat(256 << 10)}\n`, keys);
  await expect(checked).rejects.toThrow(VerificationError);
  await expect(checked).rejects.toThrow("too large");
});

test("the question of a write is about keys", () => {
  const fields = "\0".repeat(16) + "\0\0\x01\x01k\x05"; // a nonce, no sizes, and k before seq 5
  const decode = (text: string) => decodeQuestion(text as ByteString);
  expect(decode("\x01\0" + fields).items).toEqual([{ key: "k", before: 5n }]);
  const [range, asOfTime] = ["\x02\0" + fields, "\x01\x08" + fields];
  for (const forged of [range, asOfTime, "\x01\0" + fields + "\0"])
    expect(() => decode(forged)).toThrow(VerificationError);
});

test("a forged confirmation is rejected", async () => {
  const [{ proof, keys }] = loadVectors("evidence_v2").filter((v) => v.name === "confirmation");
  const document = JSON.parse(proof) as { audit: { checkpoint: string } };
  const note = document.audit.checkpoint;
  const { key, signLine } = newCosigner();
  const check = (line: string) => {
    const audit = { ...document.audit, checkpoint: note + line };
    return checkEvidence(JSON.stringify({ ...document, audit }), keys, { auditor: key });
  };
  const endOf9999 = 253_402_300_799;

  expect((await check(signLine(note, endOf9999))).confirmed?.auditor).toBe("acme");
  for (const line of [signLine(note, endOf9999 + 1), signLine("another checkpoint", 1)])
    await expect(check(line)).rejects.toThrow("the auditor's signature is invalid");
});

type SpanVector = Terms & {
  name: string;
  definition: string;
  start_b64: string;
  end_b64: string;
  reject?: true;
};

test.each(loadVectors<SpanVector>("index_spans"))("span of $name", (vector) => {
  const span = () => spanOf(parseDefinition(vector.definition), vector);
  if (vector.reject) expect(span).toThrow(VerificationError);
  else expect(span()).toEqual({ start: atob(vector.start_b64), end: atob(vector.end_b64) });
});

test.each(loadVectors<{ filter: string; hint: string }>("hints"))("hint of $filter", (vector) => {
  expect(compileFilter(vector.filter).hint).toBe(vector.hint);
});

const times = loadVectors("times") as unknown as {
  forms: { text: string; utc: string | null }[];
  verdicts: { filter: string; value: string; matches: boolean; counted: boolean }[];
};

function outcomeOf(filter: string, value: string) {
  const verdict = compileFilter(filter).testValue(new TextEncoder().encode(value));
  return { matches: isMatch(verdict), counted: causeOf(verdict) === "time" };
}

test.each(times.forms)("time $text", ({ text, utc }) => {
  const outcome = outcomeOf(`at == date("${utc ?? "2026-04-01"}")`, JSON.stringify({ at: text }));
  expect(outcome).toEqual({ matches: !!utc, counted: !utc });
});

test.each(times.verdicts)(
  "verdict of $filter for $value",
  ({ filter, value, matches, counted }) => {
    expect(outcomeOf(filter, value)).toEqual({ matches, counted });
  },
);

test("a filter does not omit a value that is too deep for this client alone", () => {
  const nested = (depth: number) => `{"a":1,"b":${"[".repeat(depth)}${"]".repeat(depth)}}`;
  expect(outcomeOf("a == 1", nested(1000)).matches).toBe(true);
  expect(() => outcomeOf("a == 1", nested(3000))).toThrow("nested this deeply");
  expect(outcomeOf("a == 1", "[".repeat(3000)).matches).toBe(false);
});

const paths = loadVectors<{
  filter: string;
  value: string;
  matches: boolean;
  cause: string | null;
}>("paths");

test.each(paths)("path of $filter in $value", ({ filter, value, matches, cause }) => {
  const verdict = compileFilter(filter).testValue(new TextEncoder().encode(value));
  expect([isMatch(verdict), causeOf(verdict) ?? null]).toEqual([matches, cause]);
});
