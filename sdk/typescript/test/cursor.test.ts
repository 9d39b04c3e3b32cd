import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Client, type Entry, type Fetch, type IndexCoverage } from "scribe-ledger";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { decodeCursor, encodeCursor } from "../dist/cursor.js";
import { Ledger, collect, loadVectors } from "./harness.js";

interface CursorVector {
  name: string;
  terms_b64: string[];
  cursor: string;
  want?: object;
}

const INVALID = /not a cursor of this list/;

test.each(loadVectors<CursorVector>("cursor"))("vector: $name", ({ terms_b64, cursor, want }) => {
  const terms = terms_b64.map((term) => atob(term));
  if (!want) return expect(() => decodeCursor(terms, cursor)).toThrow(INVALID);
  const found = decodeCursor(terms, cursor);
  const { size, seq, anchor, place } = found;
  expect({ size: `${size}`, seq: `${seq}`, anchor, place_b64: btoa(place) }).toEqual(want);
  expect(encodeCursor(terms, found)).toBe(cursor);
});

const ledger = new Ledger().withErasure();
const MODES = ["unverified", "proven", "signed"];
const connect = (mode: string, fetch?: Fetch) =>
  new Client(ledger.url, {
    accessKey: readFileSync(join(ledger.dir, mode === "proven" ? "admin" : "a"), "utf8").trim(),
    ...(mode !== "unverified" && { verify: ledger.key }),
    fetch,
  });
const seqsOf = (entries: Entry[]) => entries.map(({ seq }) => seq);

beforeAll(async () => {
  await ledger.start();
  await ledger.scribe(..."key add admin --role admin --to admin".split(" "));
  await ledger.scribe(
    ..."key add a --to a --prefix a/ --role writer --access-key-file admin".split(" "),
  );
  const admin = connect("proven");
  await admin.addIndex("tags", { prefix: "a/", fields: ["tags"], clear: ["tags"] });
  for (let i = 0; i < 9; i++) {
    await admin.putJson(`a/${i}`, { tags: i === 4 ? ["m", "z"] : i < 7 ? "m" : "n" });
    await admin.putJson("a/h", { tags: "h" });
  }
});
afterAll(() => ledger.remove());

type List = (client: Client, options: object) => AsyncIterable<Entry>;
const LISTS: Record<string, List> = {
  query: (client, options) => client.query("tags", options),
  versions: (client, options) => client.query("tags", { history: true, to: "i", ...options }),
  range: (client, options) => client.range({ prefix: "a/", ...options }),
  history: (client, options) => client.history("a/h", options),
};

test.each(Object.keys(LISTS))("the pages of a %s show one state to any client", async (name) => {
  for (const reverse of [false, true]) {
    for (const modes of [...MODES.map((mode) => [mode]), MODES]) {
      const clients = modes.map((mode) => connect(mode));
      const want = await collect(LISTS[name](clients[0], { reverse }));
      const found: Entry[] = [];
      for (let i = 0; found.length < want.length; i++) {
        const options = { reverse, limit: 4, pageSize: 2, after: found.at(-1)?.cursor };
        const page = await collect(LISTS[name](clients[i % modes.length], options));
        expect(page.length).toBeGreaterThan(0);
        found.push(...page);
        if (i === 0) await clients[0].putJson(name === "history" ? "a/h" : "a/5", { tags: "m" });
      }
      expect(seqsOf(found)).toEqual(seqsOf(want));
      const after = found.at(-1)?.cursor;
      expect(after).toMatch(/^[\w-]+$/);
      expect(await collect(LISTS[name](clients[0], { reverse, after }))).toEqual([]);
    }
  }
});

test("a history can start with its oldest version", async () => {
  const list = async (reverse: boolean) =>
    seqsOf(await collect(connect("signed").history("a/h", { reverse })));
  expect(await list(true)).toEqual((await list(false)).reverse());
});

test.each(MODES)("a late page of a query skips the earlier pages: %s", async (mode) => {
  let requests = 0;
  const client = connect(mode, (url, init) => (requests++, fetch(url, init)));
  await client.putJson("a/4", { tags: "m" });
  const terms = { eq: "m", pageSize: 1 };
  const all = await collect(client.query("tags", terms));
  requests = 0;
  const rest = await collect(client.query("tags", { ...terms, after: all.at(-2)?.cursor }));
  expect(seqsOf(rest)).toEqual(seqsOf(all.slice(-1)));
  expect([all.length > 6, requests <= 4]).toEqual([true, true]);
});

test.each(MODES)("a cursor continues only its own list: %s", async (mode) => {
  const client = connect(mode);
  const [{ cursor: after = "", seq }] = await collect(client.query("tags", { eq: "m", limit: 1 }));
  for (const changes of [
    { eq: "n" },
    { reverse: true },
    { history: true },
    { asOf: seq },
    { asOfTime: new Date(0) },
    { after: "" },
  ])
    await expect(collect(client.query("tags", { eq: "m", after, ...changes }))).rejects.toThrow(
      INVALID,
    );
  await expect(collect(client.range({ after }))).rejects.toThrow(INVALID);

  const terms = ["range", "forward", "a/5", "a/7"];
  const [{ cursor = "" }] = await collect(client.range({ start: "a/5", end: "a/7" }));
  const forged = encodeCursor(terms, { ...decodeCursor(terms, cursor), place: "a/0" as never });
  await expect(collect(client.range({ start: "a/5", end: "a/7", after: forged }))).rejects.toThrow(
    INVALID,
  );
});

test.each(MODES)("only an unreadable document makes a query warn: %s", async (mode) => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  const [client, key] = [connect(mode), `a/x/${mode}`];
  await client.putJson(key, { tags: ["m", "n"] }, { subject: mode });
  const all = await collect(client.query("tags", { eq: "m", pageSize: 1, allowIncomplete: true }));
  await collect(
    client.query("tags", { eq: "m", after: all.at(-1)?.cursor, allowIncomplete: true }),
  );
  expect(warn.mock.calls).toEqual(Array(2).fill([expect.stringContaining("may omit")]));
  const uncovered = () => collect(client.uncovered("tags", { eq: "m" }));
  expect(await uncovered()).toMatchObject([{ key, erased: false }]);

  await connect("proven").erase(mode);
  await collect(client.query("tags", { eq: "m" }));
  expect(warn).toHaveBeenCalledTimes(2);
  const reported: IndexCoverage[] = [];
  await collect(client.query("tags", { eq: "m", onCoverage: (found) => reported.push(found) }));
  expect(reported).toEqual([
    { complete: false, uncovered: 1, exact: true, erased: 1, onlyErased: true },
  ]);
  expect(await uncovered()).toMatchObject([{ key, erased: true }]);
  await client.delete(key);
});

test("a cursor fails once its state is lost", async () => {
  const own = await new Ledger().start();
  onTestFinished(() => own.remove());
  const write = (prefix: string) =>
    new Client(own.url).batch(
      Array.from({ length: 9 }, (_, i) => ({ op: "put", key: prefix + i, json: { tags: "m" } })),
    );
  await new Client(own.url).addIndex("tags", { fields: ["tags"] });
  await write("a/");
  await new Client(own.url).putJson("a/h", { tags: "h" });
  await own.scribe("backup", "backup");
  await new Client(own.url).putJson("a/h", { tags: "h" });
  const cursors = new Map<List, string | undefined>();
  for (const list of Object.values(LISTS))
    cursors.set(list, (await collect(list(new Client(own.url), { limit: 1 })))[0].cursor);
  await own.kill();
  rmSync(join(own.dir, "data"), { recursive: true });
  await own.scribe("restore", "backup", "data");
  await own.start();
  await write("b/");
  for (const client of [new Client(own.url), new Client(own.url, { verify: own.key })])
    for (const [list, after] of cursors)
      await expect(collect(list(client, { after }))).rejects.toThrow(/history_changed/);
});
