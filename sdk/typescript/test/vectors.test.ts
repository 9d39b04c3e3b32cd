import { describe, expect, test } from "vitest";
import { loadVectors } from "./harness.js";
import { KINDS, runVector } from "./vectors.js";

describe.each(KINDS)("%s", (kind) => {
  test.each(loadVectors(kind))("$name", async (vector) => {
    expect(await runVector(kind, vector)).toEqual(vector.reject ? "rejected" : vector.want);
  });
});
