// The choice of the page for an evidence file, which all clients share.

import { createHash } from "node:crypto";
import { checkEvidence, evidenceHtml } from "scribe-ledger";
import { expect, test } from "vitest";
import { type Vector, loadVectors } from "./harness.js";

type Row = Vector & { want: { page: { version: string; sha256?: string } } };

test.each(loadVectors<Row>("evidence_page"))("$name", async ({ proof, keys, want }) => {
  const evidence = await checkEvidence(proof, keys, { allowIncomplete: true });
  const page = evidenceHtml(evidence);
  expect(/"scribe-page" content="(\d+)"/.exec(page)?.[1]).toBe(want.page.version);
  if (want.page.sha256) {
    const template = page.replace(/(id="evidence">)[^<]*/, "$1");
    expect(createHash("sha256").update(template).digest("hex")).toBe(want.page.sha256);
  }
  expect((await checkEvidence(page, keys, { allowIncomplete: true })).records).toEqual(
    evidence.records,
  );
});
