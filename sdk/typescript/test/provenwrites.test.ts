// A verifying client checks its endpoint, and proves its writes.

import { randomUUID } from "node:crypto";
import {
  Client,
  type Fetch,
  ForbiddenError,
  OutcomeUnknownError,
  UnavailableError,
  UnprovenWriteError,
  VerificationError,
  type WriterResult,
} from "scribe-ledger";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Ledger, collect, loadVectors, problemOf } from "./harness.js";

interface Case {
  name: string;
  writes?: number;
  has_key?: boolean;
  opted_out?: boolean;
  prove?: boolean;
  checkpoints?: string[];
  proofs?: string[];
  want: { result: string; checks?: number; sends?: number };
}

const FOR_PROOF = /\/v1\/proof\/|\/verify\/|\/checkpoint\?/;
const [ledger, foreign] = [new Ledger(), new Ledger()];

beforeAll(async () => {
  for (const node of [ledger, foreign]) {
    await node.start();
    await new Client(node.url, { verify: node.key }).put("published", "v");
  }
});
afterAll(() => Promise.all([ledger.remove(), foreign.remove()]));

function problem(status: number, code: string): Response {
  const headers = { "content-type": "application/problem+json" };
  return new Response(problemOf(code), { status, headers });
}

async function editReceipt(response: Response, step: string): Promise<Response> {
  const fields = (await response.json()) as Record<string, string | undefined>;
  const { proof = "" } = fields;
  const withheld = {
    proof: undefined,
    consistency: undefined,
    answer: undefined,
    state: undefined,
  };
  const edits =
    step === "missing"
      ? { ...withheld, proof_missing: "no member can sign" }
      : { proof: proof.slice(0, -20) + (proof.at(-20) === "A" ? "B" : "A") + proof.slice(-19) };
  return Response.json({ ...fields, ...edits });
}

/** Returns the endpoint of one case. */
function scripted({ checkpoints = ["ok"], proofs = ["ok"] }: Partial<Case>) {
  const seen = { checks: 0, sends: [] as Headers[] };
  const stepOf = (steps: string[], i: number) => steps[Math.min(i, steps.length - 1)];
  let canSign = true;
  const send: Fetch = async (url, init) => {
    if (url.endsWith("/checkpoint")) {
      const step = stepOf(checkpoints, seen.checks++);
      if (step === "none") return problem(404, "no_route");
      return fetch(step === "foreign" ? `${foreign.url}/checkpoint` : url, init);
    }
    if (!/\/v1\/(kv|batch)/.test(url))
      return !canSign && FOR_PROOF.test(url) ? problem(503, "no_signer") : fetch(url, init);

    const step = stepOf(proofs, seen.sends.length);
    seen.sends.push(new Headers(init.headers));
    canSign = step !== "missing";
    if (step === "unavailable") return problem(503, step);
    if (step === "forbidden") return problem(403, step);
    const response = await fetch(url, init);
    return step === "ok" ? response : editReceipt(response, step);
  };
  return { seen, send };
}

function classify(error: unknown): string {
  if (error instanceof UnprovenWriteError) {
    expect(error.repeatUntil).toBeInstanceOf(Date);
    expect(error.message).toContain(`one with idempotencyKey "${error.idempotencyKey}"`);
    return "unproven";
  }
  if (error instanceof OutcomeUnknownError && error.cause instanceof VerificationError)
    return "invalid";
  if (error instanceof UnavailableError) return "no_trusted_endpoint";
  return error instanceof ForbiddenError ? "rejected" : String(error);
}

test.concurrent.for(loadVectors<Case>("proven_writes"))("$name", async (c, { expect }) => {
  const { writes = 1, has_key: hasKey = true, prove, want } = c;
  const { seen, send } = scripted(c);
  const client = new Client(ledger.url, {
    ...(hasKey && { verify: ledger.key }),
    proveWrites: !c.opted_out,
    fetch: send,
    attempts: 2,
    timeoutMs: want.result === "proven" ? 60_000 : 5000,
  });
  const put = async () => {
    const receipt = await client.put(randomUUID(), "v", { prove });
    return receipt.proof ? "proven" : "receipt";
  };

  let result = "";
  for (let i = 0; i < writes; i++) result = await put().catch(classify);

  expect({ result, checks: seen.checks, sends: seen.sends.length }).toMatchObject(want);
  const keys = new Set(seen.sends.map((headers) => headers.get("idempotency-key")));
  expect(keys.size).toBe(Math.min(writes, seen.sends.length));
  for (const resend of seen.sends.slice(writes))
    expect(resend.has("x-scribe-resend-age")).toBe(true);
});

test("no kind of write reaches another ledger", async () => {
  const client = new Client(foreign.url, { verify: ledger.key });
  await expect(client.add("stray/n", 1n)).rejects.toThrow("belong to the same ledger");
  await expect(client.transact((tx) => tx.put("stray/k", "v"))).rejects.toThrow(UnavailableError);
  const writer = client.writer();
  await writer.put("stray/k", "v");
  await expect(writer.close()).rejects.toThrow(UnavailableError);
  expect(await collect(new Client(foreign.url).range({ prefix: "stray/" }))).toEqual([]);
});

test("concurrent first writes share a check", async () => {
  const { seen, send } = scripted({});
  const client = new Client(ledger.url, { verify: ledger.key, fetch: send });
  await Promise.all([1, 2, 3].map(() => client.put(randomUUID(), "v")));
  expect(seen.checks).toBe(1);
});

test("a batch is resent for its proof", async () => {
  const { seen, send } = scripted({ proofs: ["missing", "ok"] });
  const client = new Client(ledger.url, { verify: ledger.key, fetch: send, attempts: 2 });
  expect(await client.add(randomUUID(), 5n)).toMatchObject({ balance: 5n, committed: true });
  expect(seen.sends).toHaveLength(2);
});

test("a cancellation after the receipt leaves the write unproven", async () => {
  const controller = new AbortController();
  const { send } = scripted({ proofs: ["missing"] });
  const cancelling: Fetch = (url, init) => {
    if (FOR_PROOF.test(url)) controller.abort();
    return send(url, init);
  };
  const client = new Client(ledger.url, { verify: ledger.key, fetch: cancelling });
  const put = client.put(randomUUID(), "v", { signal: controller.signal });
  await expect(put).rejects.toThrow(UnprovenWriteError);
});

test("a stream that cannot be sent twice gets the proof of its receipt", async () => {
  const { seen, send } = scripted({ proofs: ["missing"] });
  let requests = 0;
  const recovering: Fetch = (url, init) =>
    FOR_PROOF.test(url) && ++requests > 3 ? fetch(url, init) : send(url, init);
  const client = new Client(ledger.url, { verify: ledger.key, fetch: recovering, attempts: 2 });
  const stream = new Blob([new Uint8Array(9 << 20)]).stream();
  expect((await client.putStream(randomUUID(), stream)).proof).toBeDefined();
  expect(seen.sends).toHaveLength(1);
});

test("a writer proves once per flush, and reports a missing proof once", async () => {
  const paths: string[] = [];
  let canSign = true;
  const send: Fetch = async (url, init) => {
    paths.push(new URL(url).pathname);
    return !canSign && FOR_PROOF.test(url) ? problem(503, "no_signer") : fetch(url, init);
  };
  const results: WriterResult[] = [];
  const client = new Client(ledger.url, { verify: ledger.key, fetch: send, attempts: 1 });
  const writer = client.writer({ onResult: (r) => results.push(r), flushIntervalMs: Infinity });
  for (let i = 0; i < 50; i++) await writer.put(`bulk/${i}`, "v");
  await writer.flush();
  expect(results.filter((result) => result.proven)).toHaveLength(50);
  expect(paths).toEqual(["/checkpoint", "/v1/stream", "/v1/proof/answer"]);

  canSign = false;
  await writer.put("bulk/unproven", "v");
  await writer.delete("bulk/absent");
  await expect(writer.flush()).rejects.toMatchObject({
    name: "UnprovenWriteError",
    repeatUntil: expect.any(Date) as Date,
    dropped: [{ key: "bulk/unproven" }, { key: "bulk/absent" }],
  });
  expect(writer.pending).toBe(0);

  canSign = true;
  await writer.put("bulk/later", "v");
  await writer.close();
  expect(results.slice(50)).toMatchObject([{ key: "bulk/later", proven: true }]);
});

test.for([false, true])("a writer proves conditions, with signedAnswers %s", async (signed) => {
  const dropping: Fetch = (url, init) => {
    if (!url.endsWith("/v1/stream")) return fetch(url, init);
    const body = new TextDecoder().decode(init.body as Uint8Array);
    return fetch(url, { ...init, body: body.replace(',"if_none_match":"*"', "") });
  };
  const options = { verify: ledger.key, fetch: dropping, signedAnswers: signed };
  const results: WriterResult[] = [];
  const writer = new Client(ledger.url, options).writer({ onResult: (r) => results.push(r) });
  const key = randomUUID();
  await writer.put(key, "v", { ifAbsent: true });
  await writer.flush();
  expect([results[0].proven, !!results[0].signed]).toEqual([true, signed]);

  await writer.put(key, "w", { ifAbsent: true });
  await expect(writer.flush()).rejects.toThrow("although a condition did not hold");
});
