import { Client, type IndexCoverage } from "scribe-ledger";
import { expect, onTestFinished, test } from "vitest";
import { Ledger, collect } from "./harness.js";

test.each(["unverified", "verified"])("%s answers account for every document", async (mode) => {
  const ledger = await new Ledger().withErasure().start();
  onTestFinished(() => ledger.remove());
  const hints: string[] = [];
  const trust = mode === "verified" ? { verify: ledger.key } : {};
  const client = new Client(ledger.url, { ...trust, onHint: (text) => hints.push(text) });
  const answer = async (terms = {}) => {
    const reported: IndexCoverage[] = [];
    const onCoverage = (coverage: IndexCoverage) => reported.push(coverage);
    const entries = await collect(client.query("i", { eq: 42, pageSize: 1, onCoverage, ...terms }));
    const { claim } = await client.evidence({
      index: "i",
      eq: 42,
      ...terms,
      allowIncomplete: true,
    });
    expect(reported).toEqual([claim.coverage]);
    return [entries.map(({ key, erased }) => (erased ? `${key}!` : key)).join(" "), claim.coverage];
  };
  const lacking = (uncovered: number) => ({ complete: uncovered === 0, uncovered, exact: true });

  await client.putJson("a", { customer: 42, n: 1 });
  await client.putJson("b", { customer: 42, n: null });
  await client.putJson("c", { customer: 42, n: "2" });
  await client.putJson("d", { customer: 42, n: 3 }, { subject: "ann" });
  const added = await client.addIndex("i", { fields: ["customer", "n:number"] });
  expect(added.supplement).toBe("ready");
  expect(await answer()).toEqual(["b c a", lacking(1)]);
  expect(await answer({ to: 9 })).toEqual(["a", lacking(2)]);
  await collect(client.query("i", { eq: 42, allowIncomplete: true }));
  expect(hints).toEqual([expect.stringContaining("may omit")]);

  expect((await client.rebuildIndex("i", { clear: ["customer"] })).clear).toEqual(["customer"]);
  expect(await answer()).toEqual(["b c d a", lacking(0)]);
  await client.erase("ann");
  expect(await answer()).toEqual(["b c d! a", lacking(0)]);
});
