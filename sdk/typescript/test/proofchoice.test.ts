// The choice of a proof, which all clients share, and the fallbacks that follow from it.

import { Client, type ClientOptions, type Fetch, UnprovableError } from "scribe-ledger";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type ProofChoice,
  type ProofKind,
  type ReadKind,
  type ReadPoint,
  chooseProof,
} from "../dist/proven/choice.js";
import { Ledger, collect, loadVectors } from "./harness.js";

interface Row {
  name: string;
  request: { read: string; at?: ReadPoint; has_signed_time?: boolean };
  access_key: "unlimited" | "prefixes" | "prefixes_and_neighbors";
  options?: string[];
  want: string[];
}

const NOT_OFFERED = ["stored_entries", "report", "inclusion_only"];

function isOffered({ request, options = [] }: Row): boolean {
  if (request.has_signed_time) return false; // Only the choice in Go depends on that.
  return ![request.read, ...options].some((name) => NOT_OFFERED.includes(name));
}

function describeChoice({ proof, guarantee: { proven, signed } }: ProofChoice): string {
  if (proven === "inclusion") return `${proof}: included`;
  return `${proof}: ${signed ? "signed" : "proven"}`;
}

test.each(loadVectors<Row>("proof_choice").filter(isOffered))("$name", (row) => {
  const request = {
    read: row.request.read as ReadKind,
    at: row.request.at ?? "newest",
  };
  const scope = {
    hasPrefixes: row.access_key !== "unlimited",
    hasNeighborProofs: row.access_key === "prefixes_and_neighbors",
  };
  const options = { signedAnswers: row.options?.includes("signed_answers") ?? false };
  const declined: ProofKind[] = [];
  const choices: string[] = [];
  while (choices.length <= row.want.length) {
    const choice = chooseProof(request, scope, options, declined);
    if (!choice) break;
    choices.push(describeChoice(choice));
    declined.push(choice.proof);
  }
  expect(choices).toEqual(row.want);
});

describe("with a node", () => {
  const ledger = new Ledger();
  const KEYS = ["a", "b", "c"];
  const [ANSWER, STATE] = ["/v1/proof/answer", "/v1/proof/state"];

  beforeAll(async () => {
    ledger.flags = ["--region", "eu"];
    const writer = new Client((await ledger.start()).url);
    for (const key of KEYS) await writer.put(key, key);
  });
  afterAll(() => ledger.remove());

  /** Returns a client and its URLs. `refuse` returns the problem with which to answer a URL. */
  function connect(options: ClientOptions, refuse?: (url: string) => [number, string] | undefined) {
    const urls: string[] = [];
    const send: Fetch = async (url, init) => {
      urls.push(url);
      const problem = refuse?.(url);
      if (!problem) return fetch(url, init);
      const headers = { "content-type": "application/problem+json" };
      return new Response(JSON.stringify({ code: problem[1] }), { status: problem[0], headers });
    };
    const client = new Client(ledger.url, {
      verify: ledger.key,
      fetch: send,
      attempts: 1,
      ...options,
    });
    return { client, urls };
  }

  test("under a signed time, a read records no tree", async () => {
    const { client, urls } = connect({ requireSignedTime: true });
    const bound = { maxStalenessMs: 600_000 };
    const { size } = await client.checkpoint();
    const get = async () => (await client.get("c", bound))?.text();
    await expect.poll(get, { timeout: 60_000 }).toBe("c");
    expect(await client.getMany(["a", "z"], bound)).toMatchObject([{ proven: "current" }, null]);
    expect(await collect(client.history("b", bound))).toHaveLength(1);
    for (const reverse of [false, true])
      expect(await collect(client.range({ ...bound, reverse }))).toHaveLength(KEYS.length);
    expect(urls.join()).toContain(STATE);
    expect((await client.checkpoint()).size).toBe(size);
  });

  test("a query under a signed time sees a new index and its newest documents", async () => {
    const other = new Ledger();
    other.flags = ledger.flags;
    try {
      const writer = new Client((await other.start()).url);
      const client = new Client(other.url, { verify: other.key, requireSignedTime: true });
      const query = () => collect(client.query("by-n", { eq: 1, maxStalenessMs: 600_000 }));
      await expect
        .poll(() => client.get("a", { maxStalenessMs: 600_000 }), { timeout: 60_000 })
        .toBeNull();
      await writer.addIndex("by-n", { fields: ["n"] });
      for (const [i, key] of KEYS.entries()) {
        await writer.putJson(key, { n: 1 });
        await client.checkpoint();
        expect(await query()).toHaveLength(i + 1);
      }
    } finally {
      await other.remove();
    }
  });

  test("many keys and a range as of a time take one state proof each", async () => {
    const { client, urls } = connect({});
    const asOfTime = new Date(Date.now() + 60_000);
    expect(await client.getMany(KEYS, { asOfTime })).toHaveLength(KEYS.length);
    expect(await collect(client.range({ asOfTime }))).toHaveLength(KEYS.length);
    const proofs = urls.filter((url) => /\/v1\/proof\/(state|range|history)/.test(url));
    expect(proofs).toEqual([ledger.url + STATE, ledger.url + STATE]);
  });

  test("full proofs replace the answers that no member signs", async () => {
    const { client } = connect({ signedAnswers: true }, (url) =>
      url.endsWith(ANSWER) ? [409, "cannot_sign"] : undefined,
    );
    const full = { proven: "current", signed: false };
    expect(await client.get("a")).toMatchObject(full);
    for (const list of [client.range(), client.entries(), client.watch({ from: 0, limit: 3 })])
      expect(await collect(list)).toMatchObject([full, full, full]);
  });

  test("if a gateway forbids those proofs, the error is that no member signs", async () => {
    const { client } = connect({ signedAnswers: true }, (url) => {
      if (url.endsWith(ANSWER)) return [409, "cannot_sign"];
      return url.includes("/v1/proof/") ? [403, "forbidden"] : undefined;
    });
    const failure = client.get("a");
    await expect(failure).rejects.toThrow(UnprovableError);
    await expect(failure).rejects.toThrow("no endpoint can sign");
  });

  test("segment proofs continue a list whose later state proofs are declined", async () => {
    let states = 0;
    const { client, urls } = connect({}, (url) =>
      url.endsWith(STATE) && states++ > 0 ? [409, "proof_unavailable"] : undefined,
    );
    const listed = await collect(client.range({ pageSize: 1 }));
    expect(listed.map(({ key }) => key)).toEqual(KEYS);
    expect(urls.join()).toContain("/v1/proof/range");
  });

  test("consent to signed answers does not hide segment records", async () => {
    const { client } = connect({ signedAnswers: true });
    await collect(connect({}).client.range({ asOfTime: new Date() })); // It sorts the entries.
    const [first] = await collect(client.entries({ op: "segment" }));
    expect(first).toMatchObject({ op: "segment", proven: "current", signed: false });
  });
});
