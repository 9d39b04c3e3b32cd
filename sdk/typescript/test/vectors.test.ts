import { describe, expect, test } from "vitest";
import { compileFilter } from "../dist/filter/expression.js";
import { causeOf, isMatch } from "../dist/filter/verdict.js";
import { VerificationError, checkCheckpoint } from "../dist/index.js";
import { type Terms, parseDefinition, spanOf } from "../dist/verify/definition.js";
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
