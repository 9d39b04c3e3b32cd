import { rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import {
  Client,
  ErasedError,
  type Erasure,
  type ErasureReceipt,
  type Fetch,
  InvalidArgumentError,
  RollbackError,
  UnprovableError,
  VerificationError,
  type Version,
  checkErasureReceipt,
  checkProof,
} from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Ledger, collect, jsonOnly, problemOf, tampering } from "./harness.js";

/** Its last byte is 0xA0, which is white space in Latin-1. */
const NAME = '<b>"Zoë" 山田 voilà';
const LARGE = "x".repeat(100_000);

const [ledger, other] = [new Ledger().withErasure(), new Ledger().withErasure()];
const verifying = (fetch?: Fetch) => new Client(ledger.url, { verify: ledger.key, fetch });
const summarize = (v: Version<Uint8Array | undefined> | null) =>
  v && (v.erased ? "erased" : `${v.subject ?? "nobody"}: ${v.text()}`);

beforeAll(() => Promise.all([ledger.start(), other.start()]));
afterAll(() => Promise.all([ledger.remove(), other.remove()]));

describe.each(["unverified", "verified"])("%s", (mode) => {
  const client = () => (mode === "verified" ? verifying() : new Client(ledger.url));
  const [prefix, subject] = [`${mode}/`, `${mode} ${NAME}`];
  const keys = ["a", "b", "c", "d", "e", "f"].map((name) => prefix + name);

  /** Returns what each kind of read says about the keys. */
  async function readAll(c: Client) {
    const lists = [
      c.getMany(keys),
      collect(c.range({ prefix })),
      collect(c.range({ prefix, reverse: true })).then((list) => list.reverse()),
      collect(c.entries({ prefix })),
      collect(c.watch({ prefix, from: 0, limit: keys.length })),
      Promise.all(keys.map((key) => collect(c.history(key)))).then((lists) => lists.flat()),
      c.transact((tx) => collect(tx.range({ prefix }))).then(({ value }) => value ?? []),
      c.evidence({ prefix }).then(({ records }) => records),
    ];
    return (await Promise.all(lists)).map((list) => list.map(summarize));
  }

  test("every write takes a subject, and every read returns the plaintext", async () => {
    const [c, prove] = [client(), mode === "verified"];
    await c.put(keys[0], "a", { subject, contentType: "text/plain", prove });
    await c.putStream(keys[1], new Blob([LARGE]), { subject, prove });
    await c.batch([{ op: "put", key: keys[2], value: "", subject }], { prove });
    const writer = c.writer();
    await writer.putJson(keys[3], 4, { subject });
    await writer.flush();
    await c.transact((tx) => {
      tx.putJson(keys[4], 0, { subject });
      tx.delete(keys[4]);
      tx.putJson(keys[4], 5);
    });
    await c.put(keys[5], "6");

    const want = [...["a", LARGE, "", 4, 5].map((text) => `${subject}: ${text}`), "nobody: 6"];
    for (const got of await readAll(c)) expect(got).toEqual(want);
    expect((await Promise.all(keys.map((key) => c.get(key)))).map(summarize)).toEqual(want);
    expect(await c.get(keys[0])).toMatchObject({ contentType: "text/plain", erased: false });
    const stream = await c.getStream(keys[1]);
    expect([stream?.subject, await new Response(stream?.value).text()]).toEqual([subject, LARGE]);
  });

  test("a hold blocks erasure", async () => {
    const c = client();
    expect(await c.hold(subject)).toMatchObject({ hold: true, erasedThrough: 0 });
    await expect(c.erase(subject)).rejects.toMatchObject({ code: "legal_hold" });
    const { subjectId: id, liveKeys } = await c.describeSubject(subject);
    expect([id, liveKeys]).toEqual([(await c.get(keys[0]))?.subjectId, 1]);
    expect(await c.release({ id })).toMatchObject({ hold: false });
  });

  test("erased values are marked, and have a receipt", async () => {
    const c = client();
    const receipt = await c.erase(subject);
    const { subjectId } = receipt;
    expect(receipt).toMatchObject({ subject, complete: true, erasedThrough: 1 });
    const saved = Buffer.from("\ufeff" + receipt.json.replaceAll("\n", "\r\n"), "utf16le");
    expect(await checkErasureReceipt(saved, ledger.key)).toEqual({
      ...receipt,
      remains: undefined,
      plaintext: undefined,
    });
    await expect(checkErasureReceipt(receipt.json, other.key)).rejects.toThrow(VerificationError);
    expect(await c.erasureReceipt(subjectId)).toMatchObject({ seq: receipt.seq });

    const want = [...Array<string>(5).fill("erased"), "nobody: 6"];
    for (const got of await readAll(c)) expect(got).toEqual(want);
    const listed = await collect(c.range({ prefix, keysOnly: true, limit: 2 }));
    expect(listed).toMatchObject(Array(2).fill({ subjectId, erased: true }));
    expect(await collect(c.range({ prefix, filter: "not missing == 1" }))).toHaveLength(1);
    const { seq } = listed[0];
    for (const read of [() => c.get(keys[0]), () => c.getStream(keys[0], { seq })]) {
      await expect(read()).rejects.toEqual(new ErasedError(seq, subjectId));
    }
    const [version] = await c.getMany(keys);
    expect(() => version?.value).toThrow(ErasedError);

    await c.transact(async (tx) => {
      await expect(tx.get(keys[0])).rejects.toThrow(ErasedError);
      tx.put(keys[0], "again", { subject });
      tx.delete(keys[1]);
    });
    expect((await c.getMany(keys.slice(0, 2))).map(summarize)).toEqual([`${subject}: again`, null]);
  });
});

test.each(["", " a", "a\n", "a\u0085", "\ud800", "é".repeat(128), undefined])(
  "the subject %j is rejected",
  (subject) => expect(verifying().put("k", "v", { subject })).rejects.toThrow(InvalidArgumentError),
);

test("a proof of an encrypted value needs its salt", async () => {
  const client = verifying();
  const { seq, proof = "" } = await client.put("proven", "v", { subject: NAME, prove: true });
  expect((await client.prove("proven", seq, { value: "v" })).entry.subject).toBe(NAME);
  for (const claim of [{ value: "w" }, { erased: true }]) {
    await expect(client.prove("proven", seq, claim)).rejects.toThrow(VerificationError);
  }
  await expect(checkProof(proof, ledger.key, { value: "v" })).rejects.toThrow(UnprovableError);
});

describe("a lying server", () => {
  /** The subject of lie/live. It was erased once before that was written. */
  let earlier: ErasureReceipt;
  let receipts: Record<string, string | undefined>;

  beforeAll(async () => {
    const [client, foreign] = [verifying(), new Client(other.url)];
    for (const c of [client, foreign]) await c.put("old", "v", { subject: "alice" });
    await client.put("old", "v", { subject: "bob" });
    earlier = await client.erase("alice");
    await client.put("lie/live", "true", { subject: "alice" });
    await client.put("lie/plain", "true");
    receipts = {
      none: undefined,
      "an earlier generation": earlier.json,
      "another subject": (await client.erase("bob")).json,
      "another ledger": (await foreign.erase("alice")).json,
    };
  });

  /** Edits the headers and the body of each response that is not a plain proof. */
  const rewriting =
    (edit: (text: string) => string): Fetch =>
    async (url, init) => {
      const response = await tampering(
        /\/v1\/(kv|range|history|entries|proof\/(latest|evidence))/,
        edit,
      )(url, init);
      const headers = [...response.headers].map(([k, v]): [string, string] => [k, edit(v)]);
      return new Response(response.body, { status: response.status, headers });
    };
  const reads = (c: Client, key: string) => [
    () => c.get(key),
    async () => new Response((await c.getStream(key))?.value).text(),
    () => c.getMany([key]),
    () => collect(c.range({ prefix: key })),
    () => collect(c.history(key)),
    () => collect(c.entries({ prefix: key })),
  ];

  test("is believed while it is honest", async () => {
    const client = verifying(jsonOnly(rewriting((text) => text)));
    for (const read of reads(client, "lie/live")) expect(await read()).toBeTruthy();
  });

  test.each<[string, (text: string) => string]>([
    [
      "plaintext",
      (s) => s.replace(/^true$|(?<="value":")true/, "fake").replace('"dHJ1ZQ=="', '"ZmFrZQ=="'),
    ],
    ["subject", (s) => s.replaceAll("alice", "carol")],
    ["subject id", (s) => s.replaceAll(earlier.subjectId, "0".repeat(32))],
  ])("cannot change the %s", async (_, edit) => {
    const client = verifying(jsonOnly(rewriting(edit)));
    for (const read of [...reads(client, "lie/live"), () => client.evidence({ prefix: "lie/" })]) {
      await expect(read()).rejects.toThrow(VerificationError);
    }
  });

  /** Calls every value erased, and serves one of the receipts, as a node or as an archive reader. */
  const claimingErasure =
    (kind: string, isArchive = false): Fetch =>
    async (url, init) => {
      const id = earlier.subjectId;
      if (url.includes("/proof/erasure/")) {
        // A node states its size only in a stale read. Both have all pinned entries.
        const statesSize = isArchive || url.includes("consistency=stale");
        const applied: Record<string, string> = statesSize ? { "x-scribe-applied": "1000000" } : {};
        if (receipts[kind]) return new Response(receipts[kind], { headers: applied });
        const headers = { ...applied, "content-type": "application/problem+json" };
        return new Response('{"code":"subject_not_found"}', { status: 404, headers });
      }
      if (url.includes("/proof/")) return fetch(url.replace("&value=1", ""), init);
      const response = await fetch(url, init);
      if (url.includes("/v1/kv/")) {
        const headers = { ...Object.fromEntries(response.headers), "x-scribe-subject-id": id };
        return new Response(await response.text(), { status: 410, headers });
      }
      if (!/\/v1\/(range|history|entries)/.test(url)) return response;
      const page = (await response.json()) as { entries: object[] };
      const erased = {
        subject_id: id,
        erased: true,
        value: undefined,
        subject: undefined,
        salt: undefined,
      };
      return Response.json({ entries: page.entries.map((entry) => ({ ...entry, ...erased })) });
    };

  test.each([
    ["none", RollbackError],
    ["an earlier generation", RollbackError],
    ["another subject", VerificationError],
    ["another ledger", VerificationError],
  ])("is told from an archive reader that lags, with the receipt of %s", async (kind, error) => {
    const client = verifying(jsonOnly(claimingErasure(kind, true)));
    for (const read of reads(client, "lie/live")) await expect(read()).rejects.toThrow(error);
    for (const read of reads(client, "lie/plain"))
      await expect(read()).rejects.toThrow(VerificationError);
  });

  test.each(["none", "an earlier generation"])(
    "is not taken for an archive reader in a stale read, with the receipt of %s",
    async (kind) => {
      const client = verifying(jsonOnly(claimingErasure(kind)));
      await expect(client.get("lie/live", { stale: true })).rejects.toThrow(VerificationError);
    },
  );

  test.each(["none", "an earlier generation", "another subject", "another ledger"])(
    "cannot claim an erasure with the receipt of %s",
    async (kind) => {
      const client = verifying(jsonOnly(claimingErasure(kind)));
      for (const read of ["lie/live", "lie/plain"].flatMap((key) => reads(client, key))) {
        await expect(read()).rejects.toThrow(VerificationError);
      }
    },
  );

  test.each(["an earlier generation", "another subject", "another ledger"])(
    "cannot answer an erasure with the receipt of %s",
    async (kind) => {
      const status = `"subject_id":"${earlier.subjectId}","erased_through":1,"destroyed_through":1`;
      const body = `{${status},"hold":false,"receipt":${receipts[kind]}}`;
      const client = verifying(async (url, init) =>
        url.endsWith("/erase") ? new Response(body) : fetch(url, init),
      );
      await client.checkpoint();
      await expect(client.erase("alice")).rejects.toThrow(VerificationError);
    },
  );

  test.each<[string, (text: string) => string]>([
    ["without its subject", (s) => s.replace(/,"subject":"alice"|^alice$/g, "")],
    ["for another subject", (s) => s.replaceAll("alice", "carol")],
    ["with another plaintext", (s) => s.replaceAll("true", "fake")],
  ])("cannot store a value %s", async (_, edit) => {
    const client = verifying((url, init) => {
      if (!(init.body instanceof Uint8Array)) return fetch(url, init);
      const headers = new Headers(init.headers);
      const subject = edit(headers.get("x-scribe-subject") ?? "");
      if (subject) headers.set("x-scribe-subject", subject);
      else headers.delete("x-scribe-subject");
      const body = edit(Buffer.from(init.body).toString());
      return fetch(url.replace("/erasable/", "/kv/"), { ...init, headers, body });
    });
    const [subject, keys] = ["alice", ["k1", "k2"]];
    const writes = [
      () => client.put("k", "true", { subject }),
      () => client.put("k", "true", { subject, prove: true }),
      () => client.batch(keys.map((key) => ({ op: "put", key, value: "true", subject }))),
      async () => {
        const writer = client.writer();
        for (const key of keys) await writer.put(key, "true", { subject });
        await writer.flush();
      },
    ];
    for (const write of writes) {
      await expect(write()).rejects.toMatchObject({
        name: "OutcomeUnknownError",
        cause: expect.any(VerificationError) as unknown,
      });
    }
  });
});

test("a verifying writer reads back values that it has overwritten", async () => {
  const writer = verifying().writer();
  for (const key of ["w/a", "w/b", "w/a", "w/c"]) await writer.put(key, key, { subject: key });
  await writer.put("w/b", "plain");
  await writer.flush();
  expect(await collect(verifying().entries({ prefix: "w/" }))).toHaveLength(5);
});

// This protects the other ledger, so it runs last.
test("limited access keys prove values and erasures", async () => {
  const addKey = async (key: object, adminKey?: string) => {
    const headers = {
      "content-type": "application/json",
      ...(adminKey && { authorization: `Bearer ${adminKey}` }),
    };
    const init = { method: "POST", headers, body: JSON.stringify(key) };
    const response = await fetch(`${other.url}/v1/admin/keys`, init);
    expect(response.status).toBe(201);
    return ((await response.json()) as { key: string }).key;
  };
  const as = (accessKey: string) => new Client(other.url, { verify: other.key, accessKey });
  const admin = await addKey({ name: "admin", role: "admin" });
  const writer = as(await addKey({ name: "w", role: "writer", prefixes: ["p/"] }, admin));
  const auditor = as(await addKey({ name: "a", role: "auditor" }, admin));
  await writer.batch(["p/1", "p/2"].map((key) => ({ op: "put", key, value: "v", subject: NAME })));
  expect(await writer.get("p/1")).toMatchObject({ subject: NAME, proven: "current" });
  await expect(writer.erase(NAME)).rejects.toMatchObject({ code: "forbidden" });

  const { subjectId } = await as(admin).erase(NAME);
  await expect(writer.get("p/1")).rejects.toThrow(ErasedError);
  for (const client of [writer, auditor]) {
    const versions = await collect(client.history("p/2", { keysOnly: true }));
    expect(versions).toMatchObject([{ subjectId, erased: true }]);
  }
});

test("a missing key fails only its entry", async () => {
  const node = new Ledger().withErasure();
  await node.start();
  try {
    const plain = new Client(node.url);
    await plain.put("u/1", "one", { subject: "alice" });
    await rm(join(node.dir, "data", "subject-keys", "subjects"), { recursive: true });
    await plain.put("u/2", "two");
    for (const route of ["sweep", "loss"]) {
      const code = route === "loss" ? "subject_key_lost" : "subject_key_missing";
      await fetch(`${node.url}/v1/admin/keystore/${route}`, { method: "POST" });
      for (const c of [plain, new Client(node.url, { verify: node.key })]) {
        const many = await c.getMany(["u/1", "u/2"]);
        const lists = [c.range({ prefix: "u/" }), c.entries({ prefix: "u/" })];
        for (const [first, second] of [many, ...(await Promise.all(lists.map(collect)))]) {
          expect(first).toMatchObject({ keyMissing: true, lost: route === "loss", erased: false });
          expect(() => first?.text()).toThrow(code);
          expect(second?.text()).toBe("two");
        }
        expect(() => many[0]?.value).toThrow(code);
        await expect(c.get("u/1")).rejects.toThrow(code);
      }
    }
  } finally {
    await node.remove();
  }
});

test("a pending erasure says when its keys will be destroyed", async () => {
  const node = new Ledger().withErasure();
  await node.start();
  try {
    const destroyAt = "2030-01-08T00:00:00Z";
    const fetch = tampering(/erase$/, (body) => body.replace("{", `{"destroy_at":"${destroyAt}",`));
    const client = new Client(node.url, { verify: node.key, fetch });
    await client.put("u/1", "one", { subject: "alice" });
    const subjects = join(node.dir, "data", "subject-keys", "subjects");
    await rm(subjects, { recursive: true });
    await symlink(subjects, subjects); // A loop fails every request.
    const receipt = await client.erase("alice");
    expect(receipt).toMatchObject({ complete: false, destroyAt });
    expect(receipt.pendingReason).toContain("key store");
    await expect(client.get("u/1")).rejects.toThrow(ErasedError);
  } finally {
    await node.remove();
  }
});

test("a subject is inherited, and an erasure is a change", async () => {
  const c = verifying();
  const put = (name: string, value: string) => ({ op: "put", key: `heir/${name}`, value }) as const;
  await c.batch(["a", "b", "c"].map((name) => ({ ...put(name, "0"), subject: "heir" })));
  await c.put("heir/a", "1");
  await c.put("heir/a", "2", { prove: true });
  await c.batch([put("a", "3"), put("b", "3"), put("d", "3")], { prove: true });
  const writer = c.writer();
  await writer.put("heir/b", "4");
  await writer.put("heir/c", "4", { noSubject: true });
  await writer.flush();
  const want = ["heir: 3", "heir: 4", "nobody: 4", "nobody: 3"];
  expect((await collect(c.range({ prefix: "heir/" }))).map(summarize)).toEqual(want);

  let attempts = 0;
  await c.transact(async (tx) => {
    const [read] = await tx.getMany(["heir/a"]);
    if (++attempts === 1) await c.erase("heir", { acceptPlaintext: true });
    tx.put("heir/a", `was ${summarize(read)}`, { noSubject: true });
  });
  expect(summarize(await c.get("heir/a"))).toBe("nobody: was erased");
  await expect(c.put("heir/b", "5")).rejects.toMatchObject({ code: "subject_required" });
  await c.put("heir/b", "5", { noSubject: true });
});

test.each([false, true])("an etag replaces an erased value (verified: %s)", async (verify) => {
  const [c, key] = [verify ? verifying() : new Client(ledger.url), `replaced ${verify}`];
  const { seq } = await c.put(key, "old", { subject: key });
  await c.erase(key);
  const { etag } = (await c.get(key).catch((error: unknown) => error)) as ErasedError;
  const replace = (ifSeq: bigint | typeof etag) =>
    c.put(key, "new", { subject: key, ifSeq, prove: true });
  await expect(replace(seq)).rejects.toMatchObject({ code: "value_erased" });
  await c.batch([
    { op: "check", key, ifSeq: etag },
    { op: "put", key: key + " log", value: "" },
  ]);
  await replace(etag);
  await expect(replace(etag)).rejects.toMatchObject({ code: "precondition_failed" });
});

test.each([false, true])("a watch reports erasures (verified: %s)", async (verify) => {
  const [c, prefix] = [verify ? verifying() : new Client(ledger.url), `watched ${verify}/`];
  const { seq } = await c.put(prefix + "a", "v", { subject: prefix });
  const { subjectId } = await c.erase(prefix);
  await c.put(prefix + "b", "v");
  const seen: string[] = [];
  let after = "";
  const onErasure = (erasure: Erasure) => {
    seen.push(`${erasure.subjectId} ${erasure.erasedThrough}`);
    after = erasure.position;
  };
  for await (const { key } of c.watch({ prefix, from: seq, limit: 2, onErasure })) seen.push(key);
  for await (const { key } of c.watch({ prefix, after, limit: 1, onErasure })) seen.push(key);
  expect(seen).toEqual([prefix + "a", `${subjectId} 1`, prefix + "b", prefix + "b"]);

  expect(await collect(c.plaintextVersions(subjectId))).toEqual([]);
  const plain = await c.put(prefix + "a", "v", { noSubject: true });
  expect((await collect(c.plaintextVersions(subjectId))).map((e) => e.seq)).toEqual([plain.seq]);
});

test.each([false, true])("a subject's records are listed (verifying: %s)", async (verify) => {
  const [c, name] = [verify ? verifying() : new Client(ledger.url), `Zoë's records ${verify}/`];
  await c.put(name + "a", "erased", { subject: name });
  const { subjectId } = await c.erase(name);
  await c.put(name + "a", "kept", { subject: name });
  await c.put(name + "b", "other", { subject: name + "2" });
  const records = await collect(c.subjectRecords(name));
  expect(records.map((e) => e.erased || e.text())).toEqual([true, "kept"]);
  expect(records[1].proven).toBe(verify ? "inclusion" : undefined);
  const byId = await collect(c.subjectRecords({ id: subjectId }, { keysOnly: true }));
  expect(byId.map((e) => e.seq)).toEqual(records.map((e) => e.seq));
});

test.each([
  ["current", 0],
  ["older", 3],
  ["archive", 3],
])("a page of records takes one proof, or one each (%s server)", async (server, singles) => {
  const name = `page ${server}/`;
  for (const key of "abc") await new Client(ledger.url).put(name + key, key, { subject: name });
  await fetch(ledger.url + "/v1/admin/seal", { method: "POST" });
  await fetch(ledger.url + "/checkpoint?current=1");
  const urls: string[] = [];
  const c = verifying(async (url, init) => {
    urls.push(url);
    if (server === "archive" && url.includes("ledger_tree")) {
      const headers = { "content-type": "application/problem+json" };
      return new Response('{"status":409,"code":"proof_unavailable"}', { status: 409, headers });
    }
    // These proofs are in the segment's tree.
    return fetch(server === "older" ? url.replace("ledger_tree", "_") : url, init);
  });
  expect((await collect(c.subjectRecords(name))).map((e) => e.text())).toEqual(["a", "b", "c"]);
  expect(urls.filter((url) => url.includes("/v1/proof/answer"))).toHaveLength(1);
  expect(urls.filter((url) => url.includes("/verify/"))).toHaveLength(singles);
});

test.each([
  [-1n, RollbackError],
  [0n, VerificationError],
])("an archive reader that ends %i after a record may lack its proof", async (offset, kind) => {
  const { seq } = await new Client(ledger.url).put("lagging", "v", { subject: `lag ${offset}` });
  const c = verifying(async (url, init) => {
    const isPage = url.includes("ledger_tree");
    if (!isPage && !url.includes("/verify/")) return fetch(url, init);

    const body = problemOf(isPage ? "proof_unavailable" : "version_not_found");
    const headers = {
      "content-type": "application/problem+json",
      "x-scribe-applied": String(seq + offset),
    };
    return new Response(body, { status: isPage ? 409 : 404, headers });
  });
  await expect(collect(c.subjectRecords(`lag ${offset}`))).rejects.toThrow(kind);
});

test("entries that the server selects are proven together, and not if they are forged", async () => {
  const writer = new Client(ledger.url);
  for (const n of [1, 2, 3]) await writer.putJson(`selected/${n}`, { n, note: "genuine" });
  const options = { prefix: "selected/", filter: "n >= 2", inclusionOnly: true };
  const list = (send?: Fetch) => collect(verifying(send).entries(options));

  expect((await list()).map((e) => [e.key, e.proven])).toEqual([
    ["selected/2", "inclusion"],
    ["selected/3", "inclusion"],
  ]);
  for (const genuine of ["genuine", "selected/3"]) {
    const forging = tampering(/v1.entries/, (body) =>
      body.replace(genuine, genuine.slice(0, -1) + "4"),
    );
    await expect(list(forging)).rejects.toThrow(VerificationError);
  }

  const archive: Fetch = async (url, init) => {
    if (!url.includes("ledger_tree")) return fetch(url, init);
    const headers = { "content-type": "application/problem+json" };
    return new Response(problemOf("proof_unavailable"), { status: 409, headers });
  };
  await expect(list(archive)).rejects.toThrow(UnprovableError);
});

test.each(["home", "road"])("a record with a forged %s is rejected", async (genuine) => {
  const c = verifying(async (url, init) => {
    const response = await fetch(url, init);
    if (!url.includes("/v1/subjects/records")) return response;
    return new Response((await response.text()).replaceAll(genuine, "fake"), response);
  });
  await c.put("forged/home", "road", { subject: "forged" });
  await expect(collect(c.subjectRecords("forged"))).rejects.toThrow(VerificationError);
});

test("the search for plaintext skips the keys that have none", async () => {
  let requests = 0;
  const counting: Fetch = (url, init) => {
    requests++;
    return fetch(url, init);
  };
  const c = new Client(ledger.url, { fetch: counting });
  const plain = await c.put("mixed/b", "v");
  for (const key of "abc") await c.put("mixed/" + key, "v", { subject: "mixed" });
  const { subjectId } = await c.erase("mixed", { acceptPlaintext: true });
  requests = 0;
  expect((await collect(c.plaintextVersions(subjectId))).map((e) => e.seq)).toEqual([plain.seq]);
  expect(requests).toBe(2);
});
