import { describe, expect, test } from "vitest";
import { compileFilter } from "../dist/filter/expression.js";
import { VerificationError } from "../dist/index.js";
import { type Terms, parseDefinition, spanOf } from "../dist/verify/definition.js";
import { loadVectors } from "./harness.js";
import { KINDS, runVector } from "./vectors.js";

describe.each(KINDS)("%s", (kind) => {
  test.each(loadVectors(kind))("$name", async (vector) => {
    expect(await runVector(kind, vector)).toEqual(vector.reject ? "rejected" : vector.want);
  });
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
