// A verified result describes one state of one history, whatever a relay or a lagging server does.

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import {
  Client,
  type Entry,
  type Fetch,
  InconclusiveError,
  ProtocolError,
  RollbackError,
  VerificationError,
} from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { toByteString } from "../dist/base/bytes.js";
import { rangeOf } from "../dist/base/keyrange.js";
import { decodeCursor, encodeCursor, termsOf } from "../dist/cursor.js";
import { toSearch } from "../dist/indexes.js";
import { splitNextTo, verifyLeaf } from "../dist/proven/continuation.js";
import { isSuccessor } from "../dist/verify/origin.js";
import { Ledger, collect, jsonOnly, loadVectors, tampering } from "./harness.js";

interface AnchorVectors {
  successors: { origin: string; want: boolean }[];
  leaves: {
    name: string;
    size: number;
    root: string;
    seq: number;
    from: number;
    from_root: string;
    proof: string[];
    want: string | null;
  }[];
}

const vectors = loadVectors("anchors") as unknown as AnchorVectors;

test.each(vectors.successors)("vector: the origin $origin", ({ origin, want }) => {
  expect(isSuccessor(origin)).toBe(want);
});

test.each(vectors.leaves)("vector: $name", (v) => {
  const [seq, size] = [BigInt(v.seq), BigInt(v.size)];
  const verify = () => verifyLeaf(seq, v.from_root, v.proof, { size, root: v.root });
  expect(splitNextTo(seq, size)).toBe(BigInt(v.from));
  if (v.want) expect(verify()).toBe(v.want);
  else expect(verify).toThrow(VerificationError);
});

const MODES = ["state", "segments", "signed"];

function connect(ledger: Ledger, mode: string, next: Fetch = fetch, more = {}): Client {
  const accessKey = readFileSync(join(ledger.dir, mode === "signed" ? "a" : "admin"), "utf8");
  const options = { accessKey, verify: ledger.key, onHint: () => undefined, ...more };
  return new Client(ledger.url, { ...options, fetch: mode === "segments" ? jsonOnly(next) : next });
}

async function putDocuments(ledger: Ledger, count: number, note = ""): Promise<void> {
  const admin = connect(ledger, "state");
  for (let i = 0; i < count; i++) {
    await admin.putJson(`a/${i}`, { tags: "m", note });
    await admin.putJson("a/h", { tags: "h", note });
  }
}

async function prepare(ledger: Ledger): Promise<void> {
  await ledger.start();
  await ledger.scribe(..."key add admin --role admin --to admin".split(" "));
  await ledger.scribe(
    ..."key add a --to a --prefix a/ --role writer --access-key-file admin".split(" "),
  );
  await connect(ledger, "state").addIndex("tags", { prefix: "a/", fields: ["tags"] });
  await putDocuments(ledger, 5);
}

interface List {
  read: (client: Client, options: object) => AsyncIterable<Entry>;
  terms: (reverse: boolean) => string[];
}

const LISTS: Record<string, List> = {
  range: {
    read: (client, options) => client.range({ prefix: "a/", ...options }),
    terms: (reverse) => termsOf.range(rangeOf({ prefix: "a/" }), reverse),
  },
  history: {
    read: (client, options) => client.history("a/h", options),
    terms: (reverse) => termsOf.history(toByteString("a/h"), reverse),
  },
  query: {
    read: (client, options) => client.query("tags", { eq: "m", pageSize: 1, ...options }),
    terms: (reverse) => termsOf.query(toSearch("tags", { eq: "m" }), reverse),
  },
};
const CASES = Object.keys(LISTS).flatMap((name) =>
  [false, true].map((reverse) => ({ name, reverse })),
);

/** Returns a fetch that hides from the server which history the client requires. */
function droppingPositions(urls: string[] = []): Fetch {
  return (url, init) => {
    urls.push(url);
    const headers = new Headers(init.headers);
    headers.delete("x-scribe-if-position");
    return fetch(url.replace(/&cursor=\d+-[0-9a-f]{16}/, ""), { ...init, headers });
  };
}

/** Returns a fetch that sets a header in the responses to matching URLs. */
function settingHeader(pattern: RegExp, name: string, value: string, next: Fetch = fetch): Fetch {
  return async (url, init) => {
    const response = await next(url, init);
    if (!pattern.test(url)) return response;
    const headers = new Headers(response.headers);
    headers.set(name, value);
    return new Response(response.body, { status: response.status, headers });
  };
}

describe("a ledger with one history", () => {
  const ledger = new Ledger();
  beforeAll(() => prepare(ledger));
  afterAll(() => ledger.remove());

  describe.each(MODES)("%s", (mode) => {
    test.each(CASES)("a $name needs its cursor's state, reverse: $reverse", async (c) => {
      const { read, terms } = LISTS[c.name];
      const { reverse } = c;
      const all = await collect(read(connect(ledger, mode), { reverse, allowIncomplete: true }));
      // To a cursor of a state that the ledger has not reached, every proof is an older one.
      for (const { cursor = "" } of [all[2], all[all.length - 1]]) {
        const later = { ...decodeCursor(terms(reverse), cursor), size: 1000n };
        if (c.name === "history" && !reverse) later.seq = 999n;
        const after = encodeCursor(terms(reverse), later);
        const onCoverage = c.name === "query" && { onCoverage: () => expect.unreachable() };
        const list = read(connect(ledger, mode), { reverse, after, ...onCoverage });
        await expect(list[Symbol.asyncIterator]().next()).rejects.toThrow(InconclusiveError);
      }
    });

    test("an anchor takes no request", async () => {
      const [{ cursor: after }] = await collect(connect(ledger, mode).history("a/h"));
      const urls: string[] = [];
      await collect(connect(ledger, mode, droppingPositions(urls)).history("a/h", { after }));
      expect(urls.filter((url) => url.includes("/consistency"))).toEqual([]);
    });

    // A signed answer has a nonce, so it cannot be replayed.
    test.skipIf(mode === "signed")("a query's coverage and pages are of one index", async () => {
      const admin = connect(ledger, "state");
      const define = () => admin.addIndex(mode, { prefix: "a/", fields: ["tags"] });
      await define();
      const terms = { eq: "m", pageSize: 1, asOf: (await admin.put("a/mark", "")).seq };
      const isQuery = (url: string) => url.includes("/v1/proof/index/");
      const tape: Response[] = [];
      const recording: Fetch = async (url, init) => {
        const response = await fetch(url, init);
        if (isQuery(url)) tape.push(response.clone());
        return response;
      };
      await connect(ledger, mode, recording)
        .query(mode, { ...terms, keysOnly: true })
        .next();
      await admin.dropIndex(mode);
      await define();
      const { cursor: after } = (
        await collect(admin.query(mode, { ...terms, allowIncomplete: true }))
      )[2];
      const replaying: Fetch = async (url, init) =>
        (isQuery(url) && tape.shift()) || fetch(url, init);
      const rest = connect(ledger, mode, replaying).query(mode, { ...terms, after });
      await expect(rest.next()).rejects.toThrow("the index was replaced");
    });

    test("only the batch that contains from may start before it", async () => {
      const admin = connect(ledger, "state");
      const { seq: single } = await admin.put("a/w", "0");
      const ops = ["1", "2"].map((value) => ({ op: "put", key: `a/w${value}`, value }) as const);
      const { firstSeq } = await admin.batch(ops);
      const options = { prefix: "a/w", from: firstSeq + 1n, limit: 1 };
      const watch = (relay?: Fetch) => collect(connect(ledger, mode, relay).watchBatches(options));
      expect((await watch())[0].map(({ seq }) => seq)).toEqual([firstSeq, firstSeq + 1n]);

      const isWatch = /\/v1\/watch/;
      const earlier: Fetch = (url, init) =>
        fetch(isWatch.test(url) ? url.replace(/from=\d+/, `from=${single}`) : url, init);
      await expect(watch(earlier)).rejects.toThrow(ProtocolError);

      // The relay also claims that the earlier entry is part of the batch.
      const merging: Fetch = async (url, init) => {
        if (!isWatch.test(url)) return fetch(url, init);
        const response = await earlier(`${url}&until=${firstSeq + 2n}`, init);
        const lines = (await response.text()).split("\n").filter((l) => l.startsWith('{"entries"'));
        const batch = { first_seq: Number(single), count: Number(firstSeq + 2n - single) };
        const entries = lines.flatMap((line) => (JSON.parse(line) as { entries: [] }).entries);
        const event = { entries: entries.map((entry: object) => ({ ...entry, batch })) };
        return new Response(JSON.stringify(event) + "\n", response);
      };
      await expect(watch(merging)).rejects.toThrow("cannot be one batch");
    });
  });

  /** Returns a fetch for which the current checkpoint remains that of now. */
  async function freezeCheckpoint(): Promise<Fetch> {
    const { note } = await connect(ledger, "state").checkpoint();
    return tampering(/\/checkpoint\?current/, () => Buffer.from(note).toString("latin1"));
  }

  test("a watch without a start begins after the client's own writes", async () => {
    const client = connect(ledger, "state", await freezeCheckpoint(), { proveWrites: false });
    await client.put("a/own", "x");
    await expect(client.watch().next()).rejects.toThrow(RollbackError);
  });

  test("a checkpoint from a server that lags behind the watched one is no violation", async () => {
    const lagging = await freezeCheckpoint();
    const { seq: from } = await connect(ledger, "state").put("a/late", "x");
    const watch = connect(ledger, "state", lagging).watch({ from });
    await expect(watch.next()).rejects.toThrow(RollbackError);
  });

  test("a value or a list from an archive reader that lags is no violation", async () => {
    await connect(ledger, "state").put("a/large", "x".repeat(40_000));
    const isValues = /\/v1\/(kv|range|history|entries)/;
    const lacking: Fetch = async (url, init) => {
      if (!isValues.test(url)) return fetch(url, init);
      if (!url.includes("/v1/kv/")) return Response.json({ entries: [] });
      const headers = { "content-type": "application/problem+json" };
      return new Response('{"code":"version_not_found"}', { status: 404, headers });
    };
    const reads = [
      (client: Client) => client.get("a/large"),
      (client: Client) => client.getStream("a/large"),
      (client: Client) => collect(client.range({ prefix: "a/large" })),
      (client: Client) => collect(client.history("a/large")),
      (client: Client) => collect(client.entries({ prefix: "a/large" })),
    ];
    for (const read of reads) {
      const reporting = (applied: string) =>
        connect(ledger, "state", settingHeader(isValues, "x-scribe-applied", applied, lacking));
      await expect(read(reporting("3"))).rejects.toThrow(RollbackError);
      await expect(read(reporting("9999"))).rejects.toThrow(VerificationError);
    }
  });

  test("does not hold the state of an archive reader against a rejection", async () => {
    const rejecting: Fetch = async (url, init) => {
      if (init.method !== "PUT") return fetch(url, init);
      const headers = { "content-type": "application/problem+json" };
      return new Response('{"code":"precondition_failed"}', { status: 412, headers });
    };
    const causeOf = (send: Fetch) =>
      connect(ledger, "state", send)
        .put("a/new", "1", { ifAbsent: true })
        .catch((error: unknown) => (error as Error).cause);
    const withArchive = settingHeader(/proof/, "x-scribe-applied", "9999", rejecting);
    expect(await causeOf(withArchive)).toBeInstanceOf(InconclusiveError);
    expect(await causeOf(rejecting)).toBeInstanceOf(VerificationError);
  });
});

describe("a restored ledger, behind a relay that drops positions", () => {
  const ledger = new Ledger();
  const [kept, lost] = [new Map<string, Entry>(), new Map<string, Entry>()];

  async function noteCursors(into: Map<string, Entry>): Promise<void> {
    const admin = connect(ledger, "state");
    for (const { name, reverse } of CASES) {
      const [first] = await collect(LISTS[name].read(admin, { reverse, limit: 1 }));
      into.set(`${name} ${reverse}`, first);
    }
  }

  beforeAll(async () => {
    await prepare(ledger);
    await noteCursors(kept);
    await ledger.scribe(..."backup backup --access-key-file admin".split(" "));
    await putDocuments(ledger, 2, "lost");
    await noteCursors(lost);
    await ledger.kill();
    rmSync(join(ledger.dir, "data"), { recursive: true });
    await ledger.scribe("restore", "backup", "data");
    await ledger.start();
    await ledger.scribe(..."disaster done access --access-key-file admin".split(" "));
    await putDocuments(ledger, 9, "new");
  });
  afterAll(() => ledger.remove());

  test("a stale list proves an anchor that the member's checkpoint does not cover", async () => {
    const { read, terms } = LISTS.range;
    const { cursor = "" } = kept.get("range false") ?? {};
    const admin = connect(ledger, "state");
    const { note } = await admin.checkpoint();
    let proof: Response | undefined;
    // The member keeps its checkpoint and its first proof.
    const member: Fetch = async (url, init) => {
      if (/\/checkpoint.*consistency=stale/.test(url)) return new Response(note);
      if (!url.includes("/v1/proof/state")) return fetch(url, init);
      proof ??= await fetch(url, init);
      const body = await proof.arrayBuffer();
      proof = new Response(body, proof);
      return new Response(body, proof);
    };
    const resume = async (after: string) => {
      const entries = await collect(read(connect(ledger, "state", member), { after, stale: true }));
      return entries.map(({ seq }) => seq);
    };
    const want = await resume(cursor);
    await admin.put("b/end", "");
    const [{ position: anchor }] = await collect(admin.history("b/end"));
    const later = encodeCursor(terms(false), { ...decodeCursor(terms(false), cursor), anchor });
    expect(await resume(later)).toEqual(want);
  });

  describe.each(MODES)("%s", (mode) => {
    test.each(CASES)("a $name proves its anchor, reverse: $reverse", async ({ name, reverse }) => {
      const urls: string[] = [];
      const resume = (cursors: Map<string, Entry>) => {
        const after = cursors.get(`${name} ${reverse}`)?.cursor;
        return LISTS[name].read(connect(ledger, mode, droppingPositions(urls)), { reverse, after });
      };
      expect((await collect(resume(kept))).length).toBeGreaterThan(0);
      // Segment proofs add entries, and the client requests the consistency of those too.
      if (mode !== "segments")
        expect(urls.filter((url) => url.includes("/consistency")).length).toBe(1);
      const first = resume(lost)[Symbol.asyncIterator]().next();
      await expect(first).rejects.toMatchObject({ status: 409, code: "history_changed" });
    });

    test.each(["entries", "watch", "watchBatches"] as const)(
      "%s proves its position",
      async (m) => {
        const resume = (cursors: Map<string, Entry>) => {
          const options = { prefix: "a/", after: cursors.get("history false")?.position, limit: 1 };
          return collect<unknown>(connect(ledger, mode, droppingPositions())[m](options));
        };
        expect((await resume(kept)).length).toBe(1);
        await expect(resume(lost)).rejects.toMatchObject({ status: 409, code: "history_changed" });
      },
    );
  });
});
