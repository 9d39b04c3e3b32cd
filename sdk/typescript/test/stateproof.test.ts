import { Client, type Fetch, StaleError, VerificationError, type Version } from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Ledger, collect, jsonOnly, tampering } from "./harness.js";

const STATE = "/v1/proof/state";
const INDEX = "/v1/proof/index/by-n";
const PROOFS = /\/v1\/proof\/state|&view=/;
const KEYS = ["d/1", "d/2", "d/3", "d/4", "d/5"];

const ledger = new Ledger().withErasure();
const verifying = (fetch?: Fetch) => new Client(ledger.url, { verify: ledger.key, fetch });
let writer: Client;
/** The last write before d/2 was changed and d/3 was deleted. */
let early: bigint;

beforeAll(async () => {
  writer = new Client((await ledger.start()).url);
  await writer.addIndex("by-n", { prefix: "d/", fields: ["n"] });
  for (const key of KEYS) early = (await writer.putJson(key, { n: 1, v: "genuine" })).seq;
  await writer.putJson("d/2", { n: 2, v: "genuine" });
  await writer.delete("d/3");
  await writer.put("m/a", "genuine", { subject: "alice" });
  await writer.put("m/b", "x".repeat(40_000));
  await writer.put("m/c", "small");
  await writer.put("m/d", "gone", { subject: "bob" });
  await writer.put("m/e", "small");
  await collect(verifying().query("by-n")); // It sorts the entries.
});
afterAll(() => ledger.remove());

/** Returns a client that knows the ledger's keys, and a function that lists a call's requests. */
async function counting(next: Fetch = fetch) {
  let paths: string[] = [];
  const client = verifying((url, init) => {
    paths.push(new URL(url).pathname);
    return next(url, init);
  });
  await client.checkpoint();
  const requestsOf = async (call: () => Promise<unknown>) => {
    paths = [];
    await call();
    return paths;
  };
  return { client, requestsOf };
}

type Read = (c: Client) => Promise<(Version<Uint8Array | undefined> | null)[]>;

const READS: [string, Read][] = [
  ["get", async (c) => [await c.get("d/1")]],
  ["get as of a seq", async (c) => [await c.get("d/3", { asOf: early })]],
  ["get of an encrypted value", async (c) => [await c.get("m/a")]],
  ["getMany", (c) => c.getMany([...KEYS, "absent"])],
  ["history", (c) => collect(c.history("d/3"))],
  ["range", (c) => collect(c.range({ prefix: "d/" }))],
  ["reversed range", (c) => collect(c.range({ prefix: "d/", reverse: true }))],
  ["range as of a seq", (c) => collect(c.range({ prefix: "d/", asOf: early }))],
  ["query", (c) => collect(c.query("by-n", { eq: 1 }))],
  ["transaction", async (c) => (await c.transact((tx) => tx.getMany(KEYS))).value ?? []],
];

const summarize = (versions: Awaited<ReturnType<Read>>) =>
  versions.map((v) => v && [v.key, v.seq, v.proven, v.subject, v.erased || v.value?.join()]);

describe.each(READS)("%s", (name, read) => {
  test("takes one request, and agrees with the JSON proofs", async () => {
    const want = summarize(await read(verifying(jsonOnly())));
    const { client, requestsOf } = await counting();
    expect(summarize(await read(client))).toEqual(want);
    expect(await requestsOf(() => read(client))).toEqual([name === "query" ? INDEX : STATE]);
  });

  test.each<[string, (body: string) => string]>([
    ["another value", (body) => body.replace("genuine", "genuinE")],
    ["another record", (body) => body.replaceAll(/(?<=[dm]\/)\w/g, "0")],
    ["a missing byte", (body) => body.slice(0, -1)],
  ])("rejects %s, and does not fall back", async (_, edit) => {
    const { client, requestsOf } = await counting(tampering(PROOFS, edit));
    const paths = await requestsOf(() => expect(read(client)).rejects.toThrow(VerificationError));
    expect(paths).toHaveLength(1);
  });
});

describe("with pages, and large and erased values", () => {
  beforeAll(() => writer.erase("bob"));

  test.each<[string, Read]>([
    ["getMany", (c) => c.getMany(["m/a", "m/b", "m/d", "m/e"])],
    ["range", (c) => collect(c.range({ prefix: "m/" }))],
    ["reversed range", (c) => collect(c.range({ prefix: "m/", reverse: true }))],
    ["range of keys", (c) => collect(c.range({ prefix: "m/", keysOnly: true }))],
    ["paged range", (c) => collect(c.range({ reverse: true, pageSize: 2 }))],
    ["paged history", (c) => collect(c.history("d/2", { pageSize: 1 }))],
    ["paged query", (c) => collect(c.query("by-n", { pageSize: 1 }))],
    ["getMany of 1,001 keys", (c) => c.getMany([...Array<string>(1000).fill("none"), "d/1"])],
  ])("%s is complete", async (_, read) => {
    const want = summarize(await read(new Client(ledger.url))).map((v) => v?.with(2, "current"));
    expect(summarize(await read(verifying()))).toEqual(want.map((v) => v ?? null));
  });
});

test("a genuine proof of another request is rejected", async () => {
  const client = verifying((url, init) => {
    if (!url.endsWith(STATE)) return fetch(url, init);
    const body = Buffer.from(init.body as Uint8Array).toString("latin1");
    return fetch(url, { ...init, body: Buffer.from(body.replace("d/", "a/"), "latin1") });
  });
  await expect(client.get("d/4")).rejects.toThrow(VerificationError);
  await expect(collect(client.range({ prefix: "d/" }))).rejects.toThrow("other keys");
});

test.each(["to=1", "as_of_seq=0", "reverse=1"])(
  "a page of a query with %s is rejected",
  async (extra) => {
    const client = verifying((url, init) => fetch(url.replace("&view=", `&${extra}&view=`), init));
    await expect(collect(client.query("by-n", { pageSize: 1 }))).rejects.toThrow(VerificationError);
  },
);

test("a proof from before an own write is rejected", async () => {
  let saved: string | undefined;
  const client = verifying(tampering(PROOFS, (body) => (saved ??= body)));
  expect(await client.get("replayed")).toBeNull();
  await client.put("replayed", "1");
  await expect(client.get("replayed")).rejects.toThrow("fewer entries");
});

test("the view shrinks later proofs, also with concurrent calls", async () => {
  const sizes: number[] = [];
  const client = verifying(tampering(PROOFS, (body) => (sizes.push(body.length), body)));
  for (let i = 0; i < 2; i++) await client.get("d/1");
  expect(sizes[1]).toBeLessThan(sizes[0]);
  const work = async (key: string) => {
    for (let i = 0; i < 5; i++) {
      const { seq } = await client.put(`busy/${key}`, "");
      expect((await client.get(`busy/${key}`))?.seq).toBe(seq);
    }
  };
  await Promise.all(KEYS.map(work));
});

test("maxAgeMs applies unless the state is an earlier one", async () => {
  const client = new Client(ledger.url, { verify: ledger.key, maxAgeMs: 0.001 });
  await expect(client.getMany(["d/1"])).rejects.toThrow(StaleError);
  expect(await client.get("d/1", { asOf: early })).not.toBeNull();
});

test.each([
  [403, 1],
  [409, 1],
])("after status %i, the next read asks for %i state proofs", async (status, count) => {
  const { client, requestsOf } = await counting(async (url, init) =>
    url.endsWith(STATE) ? new Response("", { status }) : fetch(url, init),
  );
  expect((await client.get("d/1"))?.proven).toBe("current");
  const paths = await requestsOf(() => client.get("d/1"));
  expect(paths.filter((path) => path === STATE)).toHaveLength(count);
});

test("a proxy without the route is reported", async () => {
  const client = verifying((url, init) => fetch(url.replace(STATE, "/v1/proof/none"), init));
  await expect(client.get("d/1")).rejects.toThrow("no route for the proof");
});
