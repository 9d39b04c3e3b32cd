import {
  Client,
  type Entry,
  type Fetch,
  InvalidArgumentError,
  type QueryOptions,
  type Receipt,
  VerificationError,
  checkEvidence,
  checkRange,
  evidenceHtml,
} from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Ledger, collect, jsonOnly, tampering } from "./harness.js";

const ledger = new Ledger();
let writer: Client;
/** The last write before the indexes were added. */
let early: Receipt;

const transfer = (id: unknown, date: string, cents = 1, tags: string[] = []) => ({
  customer: { id },
  date,
  cents,
  tags,
});
const keysOf = async (entries: AsyncIterable<Entry>) =>
  (await collect(entries)).map(({ key }) => key.slice(2)).join(" ");
const verifying = (fetch?: Fetch) => new Client(ledger.url, { verify: ledger.key, fetch });

beforeAll(async () => {
  await ledger.start();
  writer = verifying();
  await writer.putJson("t/a", transfer(42, "2026-03-09", -5, ["x", "y", "z"]));
  await writer.putJson("t/moved", transfer(42, "2026-03-02"));
  await writer.put("t/text", "not JSON");
  early = await writer.putJson("t/gone", transfer(42, "2026-03-03"));
  await writer.addIndex("by-customer", { prefix: "t/", fields: ["customer.id", "date:time"] });
  await writer.addIndex("by-tag", { prefix: "t/", fields: ["tags"] });
  await writer.addIndex("by-cents", { fields: [{ path: "cents", type: "number" }] });
  await writer.putJson("t/moved", transfer("", "2026-03-02"), { prove: true });
  await writer.delete("t/gone");
  await writer.batch(
    [
      { op: "put", key: "t/b", json: transfer("42", "2026-03-01T01:00:00+01:00", 1e21, ["y"]) },
      { op: "put", key: "t/c", json: transfer(42, "2026-04-01", 0.5), ifAbsent: true },
      { op: "put", key: "t/d", json: transfer("é +&", "2026-03-05") },
    ],
    { prove: true },
  );
});
afterAll(() => ledger.remove());

describe.each(["unverified", "verified"])("%s", (mode) => {
  const client = () => (mode === "verified" ? verifying() : new Client(ledger.url));

  test.each<[string, QueryOptions, string]>([
    ["by-customer", { eq: 42 }, "b a c"],
    ["by-customer", { eq: ["42"], from: new Date("2026-03-01"), to: "2026-04-01" }, "b a"],
    ["by-customer", { eq: 42n, reverse: true, pageSize: 1 }, "c a b"],
    ["by-customer", { eq: 42, history: true, pageSize: 2 }, "b moved gone a c"],
    ["by-customer", { eq: 42, filter: "cents < 1", keysOnly: true, limit: 1 }, "a"],
    ["by-customer", { eq: 42, asOf: 0 }, "a"],
    ["by-customer", { eq: 42, asOfTime: new Date(1000) }, ""],
    ["by-customer", { eq: 42, from: "2027-01-01", to: "2027-01-01" }, ""],
    ["by-customer", { eq: "" }, "moved"],
    ["by-customer", { eq: "é +&" }, "d"],
    ["by-cents", { from: -5, to: 1, pageSize: 1 }, "a c"],
    ["by-cents", { eq: 1e21 }, "b"],
    ["by-tag", { pageSize: 1 }, "a b"],
    ["by-tag", { reverse: true, from: "y" }, "a b"],
  ])("%s %o", async (index, options, want) => {
    expect(await keysOf(client().query(index, { ...options, allowIncomplete: true }))).toBe(want);
  });

  test("a query has values, and reads the past from before its index", async () => {
    const entries = await collect(
      client().query("by-customer", { eq: 42, asOfTime: early.time, allowIncomplete: true }),
    );
    expect(entries.map(({ key }) => key)).toEqual(["t/moved", "t/gone", "t/a"]);
    expect(entries[0].json()).toEqual(transfer(42, "2026-03-02"));
    expect(entries[0].proven).toBe(mode === "verified" ? "current" : undefined);
  });

  test("a mistake is an error, and never an empty result", async () => {
    const query = (index: string, options: QueryOptions) => collect(client().query(index, options));
    await expect(query("none", { asOfTime: new Date(1000) })).rejects.toMatchObject({
      code: "index_not_found",
    });
    await expect(query("by-cents", { eq: "many" })).rejects.toMatchObject({ code: "bad_request" });
    for (const eq of [undefined, NaN, new Date(NaN), "\ud800", [null as never]]) {
      await expect(query("by-cents", { eq })).rejects.toThrow(InvalidArgumentError);
    }
    await expect(query("..", {})).rejects.toThrow(InvalidArgumentError);
  });

  test("other lists have no index entries", async () => {
    const written = "a moved text gone moved gone b c d";
    expect(await keysOf(client().range({ pageSize: 2 }))).toBe("a b c d moved text");
    expect(await keysOf(client().range({ reverse: true }))).toBe("text moved d c b a");
    expect(await keysOf(client().range({ prefix: new Uint8Array([255]) }))).toBe("");
    const all = await collect(client().entries({ pageSize: 8 }));
    // Earlier evidence has appended extract records.
    const isWritten = ({ key }: { key: string }) => !key.startsWith("~scribe-extract/");
    const names = all.filter(isWritten).map(({ key }) => key.slice(2));
    expect(names.join(" ")).toBe(written);
    expect(await keysOf(client().entries({ prefix: new Uint8Array([255]) }))).toBe("");
    expect(await keysOf(client().watch({ from: 0, limit: 9 }))).toBe(written);
    const definition = Buffer.from("\xff".repeat(12) + "\0by-tag", "latin1");
    expect(await client().get(definition)).toBeNull();
    expect(await keysOf(client().history(definition))).toBe("");
    const evidence = await client().evidence({ partialPrefix: true });
    expect([evidence.records.length, evidence.neighborKeys]).toEqual([6, []]);
    const proof = await ledger.read("/v1/proof/range?limit=1000");
    const { entries } = await checkRange(proof, ledger.key);
    expect(entries.filter(isWritten)).toHaveLength(7);
  });

  test("evidence of a query is checked offline", async () => {
    const terms = { index: "by-customer", eq: 42, to: "2026-04-01" };
    const evidence = await client().evidence({ ...terms, allowIncomplete: true });
    expect(evidence.claim).toMatchObject({ ...terms, eq: ["42"], definition: { prefix: "t/" } });
    expect(evidence.records.map(({ key }) => key)).toEqual(["t/b", "t/a"]);
    expect(evidence.neighborKeys).toEqual([]);
    expect(
      (await client().evidence({ ...terms, neighbors: true, allowIncomplete: true })).neighborKeys,
    ).toContain("t/moved");
    const checked = await checkEvidence(evidenceHtml(evidence), ledger.key, {
      allowIncomplete: true,
    });
    expect(checked).toEqual({ ...evidence, json: evidence.json.trim() });
    const past = await client().evidence({
      ...terms,
      asOfTime: early.time,
      values: false,
      allowIncomplete: true,
    });
    expect([past.claim.size, past.records.length]).toEqual([early.seq + 1n, 3]);
    expect(past.records[0].value).toBeUndefined();
    const page = await ledger.read("/v1/proof/index/by-customer?limit=1");
    await expect(checkEvidence(page, ledger.key)).rejects.toThrow("only one page");
  });
});

test("evidence of the past needs no later segment, which an archive cannot prove", async () => {
  const archive: Fetch = (url, init) => {
    const asOf = BigInt(new URL(url).searchParams.get("as_of") ?? 0);
    return asOf > early.seq + 1n
      ? Promise.resolve(new Response("", { status: 422 }))
      : fetch(url, init);
  };
  for (const client of [verifying(archive), new Client(ledger.url, { fetch: archive })]) {
    const past = await client.evidence({
      index: "by-customer",
      eq: 42,
      asOf: early.seq,
      allowIncomplete: true,
    });
    expect(past.records).toHaveLength(3);
  }
});

describe("a proxy is caught if it", () => {
  const expectCaught = (
    client: Client,
    options: QueryOptions,
    reason: string,
    index = "by-customer",
  ) =>
    expect(collect(client.query(index, options))).rejects.toSatisfy(
      (error) => error instanceof VerificationError && error.message.includes(reason),
    );

  /** Returns a fetch that requests genuine proofs with other parameters. */
  const misleading = (edit: (query: string) => string): Fetch =>
    jsonOnly((url, init) => fetch(url.includes("/proof/index/") ? edit(url) : url, init));

  test("omits a document", async () => {
    const omit = tampering(/proof\/index/, (body) => {
      const proof = JSON.parse(body) as { records: unknown[] };
      return JSON.stringify({ ...proof, records: proof.records.slice(1) });
    });
    await expectCaught(
      verifying(jsonOnly(omit)),
      { eq: 42 },
      "lists 2 records, but its proofs show 3",
    );
    await expect(verifying(omit).evidence({ index: "by-tag" })).rejects.toThrow(VerificationError);
  });

  test("answers another query, another state or only a part", async () => {
    const adding = (parameter: string) => verifying(misleading((url) => `${url}&${parameter}`));
    await expectCaught(adding("to=2026-03-05"), { eq: 42 }, "another query");
    await expectCaught(adding("as_of_seq=0"), { eq: 42 }, "another state");
    await expectCaught(adding("reverse=1"), { eq: 42, pageSize: 1 }, "does not continue");
    await expect(adding("limit=1").evidence({ index: "by-tag", neighbors: true })).rejects.toThrow(
      "only a part",
    );
  });

  test("replays a proof from before a write, or of a dropped index", async () => {
    await writer.addIndex("again", { prefix: "r/", fields: ["n"] });
    const saved = new Map<boolean, string>();
    const client = verifying(
      jsonOnly(async (url, init) => {
        if (!url.includes("/proof/index/")) return fetch(url, init);
        const isPast = url.includes("as_of_seq");
        if (!saved.has(isPast)) saved.set(isPast, await (await fetch(url, init)).text());
        return new Response(saved.get(isPast));
      }),
    );
    for (const asOf of [undefined, 0])
      expect(await keysOf(client.query("again", { asOf }))).toBe("");
    await client.putJson("other", { n: 1 });
    expect(await keysOf(client.query("again"))).toBe("");
    await client.putJson("r/1", { n: 1 });
    await expectCaught(client, {}, "fewer entries", "again");
    await writer.dropIndex("again");
    await client.checkpoint();
    await expectCaught(client, { asOf: 0 }, "fewer entries", "again");
  });
});

test("indexes are listed, and the same one can be added twice", async () => {
  const fields = ["customer.id:text", "date:time"];
  const index = await writer.addIndex("by-customer", { prefix: "t/", fields });
  expect(index).toEqual({
    name: "by-customer",
    id: 1,
    prefix: "t/",
    fields: [
      { path: "customer.id", type: "text" },
      { path: "date", type: "time" },
    ],
    state: "ready",
    progress: 1,
    documents: 7,
    rows: 7,
    supplement: "ready",
    skipped: { notJson: 1, missingField: 0, wrongType: 0, tooLong: 0, encrypted: 0 },
  });
  expect(await writer.indexes()).toContainEqual(index);
  const prefix = new Uint8Array([254]);
  expect(await writer.addIndex("bytes", { prefix, fields, wait: false })).toMatchObject({ prefix });
  await expect(writer.addIndex("bytes", { fields })).rejects.toMatchObject({
    code: "index_conflict",
  });
});

test("rows fail no range check, and confuse no bulk writer", async () => {
  const bulk = writer.writer();
  for (const key of ["t/e", "t/f"]) await bulk.put(key, JSON.stringify(transfer(7, "2026-01-01")));
  await bulk.flush();
  const { seq } = await writer.putJson("t/g", transfer(7, "2026-01-02"));
  await writer.putJson("t/h", transfer(7, "2026-01-03"));
  const check = { op: "check", start: "u", ifUnchangedSince: seq } as const;
  await writer.batch([check, { op: "put", key: "t/i", json: transfer(7, "2026-01-04") }], {
    prove: true,
  });
  expect(await keysOf(writer.query("by-customer", { eq: 7, allowIncomplete: true }))).toBe(
    "e f g h i",
  );
});

test.each([false, true])(
  "every filtered call reports its hint, verifying: %s",
  async (verifies) => {
    const hints: string[] = [];
    const onHint = (text: string) => hints.push(text);
    const client = new Client(ledger.url, { onHint, ...(verifies && { verify: ledger.key }) });
    const options = { filter: 'cents > "5" or cents < 0', limit: 1 };
    for (const entries of [
      client.history("t/a", options),
      client.range(options),
      client.query("by-tag", { ...options, onCoverage: () => undefined }),
      client.entries(options),
      client.watch({ ...options, from: 0 }),
    ]) {
      expect(await keysOf(entries)).toBe("a");
      expect(hints.splice(0)).toEqual([expect.stringContaining("write 5 without quotes")]);
    }
    await collect(client.range({ filter: "cents > 5" }));
    expect(hints).toEqual([]);
  },
);
