import { readFileSync } from "node:fs";
import type { RequestListener } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import {
  Client,
  type Fetch,
  OutcomeUnknownError,
  ScribeError,
  ServerError,
  UnavailableError,
} from "scribe-ledger";
import { tlsFetch } from "scribe-ledger/node";
import { Agent, RetryAgent, getGlobalDispatcher, setGlobalDispatcher } from "undici";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { type Attempt, decide } from "../dist/http/outcome.js";
import { errorOfResponse } from "../dist/http/problem.js";
import { describeResend } from "../dist/http/resend.js";
import { Ledger, REPOSITORY, collect, freePort, problemOf, serve } from "./harness.js";

interface Tables {
  attempts: {
    name: string;
    failure?: Attempt["failure"];
    response?: { status: number; problem?: object };
    is_stream?: boolean;
    earlier_may_be_applied?: boolean;
    was_repeated?: boolean;
    is_late?: boolean;
    want: object;
  }[];
  resends: {
    name: string;
    wall_ms: number;
    monotonic_ms: number;
    retention_s: number | null;
    want: object;
  }[];
}

const TABLES = JSON.parse(
  readFileSync(join(REPOSITORY, "sdk/testdata/outcomes.json"), "utf8"),
) as Tables;
const PROBLEM = { "content-type": "application/problem+json" };
const NDJSON = { "content-type": "application/x-ndjson" };
const AGE = "x-scribe-resend-age";
const RETENTION = "x-scribe-idempotency-retention";
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());
afterEach(() => void vi.restoreAllMocks());

/** Handles one request. `send` forwards it, with any changed headers. */
type Step = (send: (headers?: object) => Promise<Response>) => Promise<Response>;

/** Returns a client whose writes take the steps and then pass, and the requests of those writes. */
function scripted(steps: Step[], attempts = 5, url = ledger.url) {
  const requests: { headers: Record<string, string>; body: string }[] = [];
  const send: Fetch = (url, init) => {
    if (!init.method) return fetch(url, init);
    const headers = init.headers as Record<string, string>;
    requests.push({ headers, body: Buffer.from((init.body as Uint8Array) ?? "").toString() });
    const step = steps.shift() ?? ((send) => send());
    return step((changes) => fetch(url, { ...init, headers: { ...headers, ...changes } }));
  };
  return { client: new Client(url, { fetch: send, attempts }), requests };
}

const loseRequest: Step = () => Promise.reject(new TypeError("fetch failed"));
const loseResponse: Step = async (send) => {
  await (await send()).arrayBuffer();
  return loseRequest(send);
};

function respond(status: number, body: string, headers: HeadersInit = PROBLEM): Step {
  return () => Promise.resolve(new Response(body, { status, headers }));
}

/** Forwards a request, and replaces its response. */
function afterForwarding(step: Step): Step {
  return async (send) => {
    await (await send()).arrayBuffer();
    return step(send);
  };
}

/** Sets the wall clock forward, as a suspension does that stops the monotonic clock. */
function suspend(ms: number): void {
  const start = Date.now() + ms;
  const began = performance.now();
  vi.spyOn(Date, "now").mockImplementation(() => Math.round(start + performance.now() - began));
}

function suspending(ms: number, step: Step): Step {
  return (send) => step(send).finally(() => suspend(ms));
}

function failureOf(call: Promise<unknown>): Promise<OutcomeUnknownError> {
  return call.then(
    () => expect.unreachable("the call has succeeded"),
    (error: OutcomeUnknownError) => error,
  );
}

async function countVersions(key: string, url = ledger.url): Promise<number> {
  return (await collect(new Client(url).history(key))).length;
}

async function mock(listener: RequestListener): Promise<string> {
  const { url, close } = await serve(listener);
  onTestFinished(close);
  return url;
}

/** Starts a server that receives one request, and then stops without a response. */
async function crashing(): Promise<string> {
  const server = await serve((request) => void buffer(request).then(server.close));
  return server.url;
}

test.each(TABLES.attempts)("the decision after $name", (row) => {
  const { status = 0, problem } = row.response ?? {};
  const headers = new Headers(problem ? PROBLEM : { "content-type": "text/html" });
  const body = problem ? JSON.stringify(problem) : "<h1>Error</h1>";
  const decision = decide({
    failure: row.failure,
    response: row.response && errorOfResponse(status, headers, body),
    isStream: row.is_stream,
    earlierMayBeApplied: row.earlier_may_be_applied,
    wasRepeated: row.was_repeated,
    isLate: row.is_late,
  });
  expect(decision).toEqual(row.want);
});

test.each(TABLES.resends)("the headers after $name", (row) => {
  const first = { wallMs: 1_800_000_000_000, monotonicMs: 5000 };
  const now = { wallMs: first.wallMs + row.wall_ms, monotonicMs: 5000 + row.monotonic_ms };
  const { age, retention = null } = describeResend(first, now, row.retention_s?.toString());
  expect({ age, retention }).toEqual(row.want);
});

describe("evidence", () => {
  const thin: Fetch = (url, init) => fetch(url, { ...init, headers: new Headers(init.headers) });
  const tls = tlsFetch({});
  const retrying: Fetch = (url, init) => fetch(url, init).catch(() => fetch(url, init));

  test("a gateway's code appears only in the message", async () => {
    const timeout = respond(504, '{"type":"about:blank","code":"GATEWAY_TIMEOUT"}');
    const { client } = scripted([afterForwarding(timeout)], 1);
    const error = await failureOf(client.add("gateway", 100));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(error.message).toContain("GATEWAY_TIMEOUT");
    expect(error.cause).toMatchObject({ cause: { status: 504, code: "" } });

    const repeated = await client.add("gateway", 100, { idempotencyKey: error.idempotencyKey });
    expect(repeated.balance).toBe(100n);
  });

  test.each<[string, string, Fetch | undefined]>([
    ["the default fetch", "http", undefined],
    ["the global fetch", "http", fetch],
    ["a thin wrapper", "http", thin],
    ["a fetch that retries", "http", retrying],
    ["tlsFetch", "https", tls],
    ["tlsFetch over plain HTTP", "http", tls],
    ["a wrapper of tlsFetch", "https", (url, init) => tls(url, init)],
  ])("a refused connection is no write with %s", async (_, scheme, fetch) => {
    const client = new Client(`${scheme}://127.0.0.1:${await freePort()}`, { fetch, attempts: 1 });
    const writers = [client.writer(), client.writer()];
    for (const writer of writers) await writer.put("k", "v");
    const calls = [client.put("k", "v"), ...writers.map((writer) => writer.flush())];
    for (const error of await Promise.all(calls.map(failureOf))) {
      expect(error).toBeInstanceOf(UnavailableError);
      expect(error.idempotencyKey).toBeUndefined();
    }
  });

  test("a refused connection is no evidence after the fetch has sent the request", async () => {
    const client = new Client(await crashing(), { fetch: retrying, attempts: 1 });
    const error = await failureOf(client.put("k", "v"));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(error.message).toContain("ECONNREFUSED");
  });

  test("a refused connection is no evidence if the requests cannot be observed", async () => {
    const refused = new TypeError("fetch failed", { cause: { code: "ECONNREFUSED" } });
    const { client } = scripted([() => Promise.reject(refused)], 1);
    await expect(client.put("k", "v")).rejects.toThrow(OutcomeUnknownError);
  });

  test("the retries of a global dispatcher are observed", async () => {
    const previous = getGlobalDispatcher();
    onTestFinished(() => setGlobalDispatcher(previous));
    setGlobalDispatcher(new RetryAgent(new Agent(), { maxRetries: 1, minTimeout: 1 }));

    const refusing = new Client(`http://127.0.0.1:${await freePort()}`, { attempts: 1 });
    await expect(refusing.delete("k")).rejects.toThrow(UnavailableError);
    const client = new Client(await crashing(), { attempts: 1 });
    await expect(client.delete("k")).rejects.toThrow(OutcomeUnknownError);
  });

  test("a rejection is no evidence after the fetch has sent the request twice", async () => {
    const url = await mock((request, response) => {
      const isStream = request.url === "/v1/stream";
      response.writeHead(isStream ? 200 : 403, isStream ? NDJSON : PROBLEM);
      response.end(problemOf("forbidden", { status: 403, detail: "revoked" }) + "\n");
    });
    const twice: Step = afterForwarding((send) => send());
    const { client } = scripted([twice, twice], 1, url);
    const writer = client.writer();
    for (const kind of [OutcomeUnknownError, ServerError]) {
      await expect(client.put("k", "v")).rejects.toThrow(kind);
      await writer.put("k", "v");
      await expect(writer.flush()).rejects.toThrow(kind);
    }
  });

  test("the reason of an abort is no evidence", async () => {
    const reason = await failureOf(new Client(ledger.url).delete("absent"));
    expect(reason).toMatchObject({ final: true });
    const controller = new AbortController();
    const client = new Client(await mock(() => controller.abort(reason)));
    const error = await failureOf(client.put("k", "v", { signal: controller.signal }));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
  });

  test("a success that is not the ledger's is retried, and is no result of a writer", async () => {
    const page = respond(200, '{"status":403,"code":"DENIED","detail":"no"}\n');
    const { client } = scripted([afterForwarding(page), (send) => send(), afterForwarding(page)]);
    await client.put("foreign", "1");
    const writer = client.writer();
    await writer.put("foreign", "2");
    await writer.close();
    expect(await countVersions("foreign")).toBe(2);
  });

  test("a stream that ends early may have applied only the lines before its end", async () => {
    const end = '{"status":503,"code":"overloaded","detail":"busy","resume":1}\n';
    const endEarly: Step = async (send) => {
      const [receipt] = (await (await send()).text()).split("\n");
      return respond(200, `${receipt}\n${end}`, NDJSON)(send);
    };
    const forbidden = '{"status":403,"code":"forbidden","detail":"revoked"}\n';
    const { client } = scripted([endEarly, respond(200, forbidden.repeat(2), NDJSON)]);
    const rejected: string[] = [];
    const writer = client.writer({ onResult: ({ key }) => rejected.push(key) });
    await writer.put("early/1", "v");
    await writer.put("early/2", "v");
    await expect(writer.close()).rejects.toMatchObject({ dropped: [{ key: "early/1" }] });
    expect(rejected).toEqual(["early/2"]);
  });

  test("a redirected write continues at the next endpoint", async () => {
    const url = await mock((_, response) => response.writeHead(307, { location: "/" }).end());
    const client = new Client([url, ledger.url]);
    await client.put("redirected", "v");
    expect(await countVersions("redirected")).toBe(1);
  });
});

describe("the key after a failure", () => {
  const noLeader = respond(503, problemOf("no_leader"));
  const forbidden = respond(403, problemOf("forbidden"));

  test.each<[string, Step[], typeof ScribeError | typeof ServerError | typeof OutcomeUnknownError]>(
    [
      ["the ledger's 503", [noLeader, noLeader], UnavailableError],
      ["a 503 and a rejection", [noLeader, forbidden], ServerError],
      ["a lost connection", [loseRequest, forbidden], OutcomeUnknownError],
    ],
  )("is given after %s", async (_, steps, kind) => {
    for (const [idempotencyKey, retentionMs] of [
      [undefined, 10 * MINUTE_MS],
      ["mine", DAY_MS],
    ] as const) {
      vi.spyOn(Date, "now").mockReturnValue(1_800_000_000_000);
      const { client, requests } = scripted([...steps], 2);
      const error = await failureOf(client.add("k", 1, { idempotencyKey }));
      expect(error).toBeInstanceOf(kind);
      expect(error.idempotencyKey).toBe(requests[0].headers["idempotency-key"]);
      expect(error.repeatUntil).toEqual(new Date(1_800_000_000_000 + retentionMs));
    }
  });

  test("is not given after a plain rejection", async () => {
    const error = await failureOf(scripted([forbidden]).client.put("k", "v"));
    expect([error.idempotencyKey, error.repeatUntil]).toEqual([undefined, undefined]);
  });
});

describe("resends", () => {
  const adds = [
    { key: "aged/a", amount: -1 },
    { key: "aged/b", amount: 1 },
  ];

  test.each<[string, boolean, (client: Client) => Promise<unknown>]>([
    ["a put", true, (client) => client.put("aged", "v")],
    ["an add", true, (client) => client.add("aged/a", 1)],
    ["a transaction", true, (client) => client.transact((tx) => tx.put("aged", "v"))],
    ["a transfer", false, (client) => client.transfer("aged/transfer", adds)],
  ])("%s states an age: %s", async (_, statesAge, call) => {
    const limited = respond(429, problemOf("rate_limited"));
    const { client, requests } = scripted([limited, suspending(MINUTE_MS, loseResponse)]);
    await call(client);
    const ages = requests.map(({ headers }) => headers[AGE] && Number(headers[AGE]) >= MINUTE_MS);
    expect(ages).toEqual([undefined, undefined, statesAge || undefined]);
  });

  test("a late resend stops if its age is lost, and a new call is sent", async () => {
    const withoutAge = respond(400, problemOf("bad_request"));
    const { client, requests } = scripted([suspending(11 * MINUTE_MS, loseRequest), withoutAge]);
    const error = await failureOf(client.put("older", "v"));
    expect(requests.map(({ headers }) => headers[RETENTION])).toEqual(["600", "600;needs-age"]);
    expect(error.message).toContain("look at the ledger");
    expect(error.repeatUntil?.getTime()).toBeLessThanOrEqual(Date.now());

    await client.put("older", "v", { idempotencyKey: error.idempotencyKey });
    expect(requests[2].headers[AGE]).toBeUndefined();
  });

  test("a writer states no age after a stream that has applied nothing", async () => {
    const end = '{"status":503,"code":"no_leader","detail":"none","resume":0}\n';
    const { client, requests } = scripted([suspending(11 * MINUTE_MS, respond(200, end, NDJSON))]);
    const writer = client.writer();
    await writer.put("leaderless", "v");
    await writer.close();
    expect(requests.map(({ headers }) => headers[AGE])).toEqual([undefined, undefined]);
  });

  test("a writer sends the unsent part of a chunk without an age", async () => {
    const tooLarge = respond(413, "too large", {});
    const withoutAge = respond(400, problemOf("bad_request"));
    const steps = [tooLarge, suspending(11 * MINUTE_MS, loseRequest), withoutAge];
    const { client, requests } = scripted(steps, 1);
    const writer = client.writer({ flushIntervalMs: Infinity });
    await writer.put("halves/1", "v");
    await writer.put("halves/2", "v");
    await expect(writer.flush()).rejects.toThrow("flush again");
    await expect(writer.flush()).rejects.toMatchObject({ dropped: [{ key: "halves/1" }] });
    expect(requests[3].headers[AGE]).toBeUndefined();
    expect(await countVersions("halves/2")).toBe(1);
  });

  test("a late resend succeeds if the ledger has forgotten nothing", async () => {
    const steps = [loseResponse, loseRequest].map((step) => suspending(11 * MINUTE_MS, step));
    const { client } = scripted([steps[0], (send) => send(), steps[1]]);
    expect(await client.add("outage/add", 100)).toMatchObject({ balance: 100n, replayed: true });
    const writer = client.writer();
    await writer.put("outage/writer", "v");
    await writer.close();
    expect(await countVersions("outage/writer")).toBe(1);
  });

  test("a late resend is not applied again if the ledger has forgotten its key", async () => {
    const busy = await new Ledger().start();
    onTestFinished(() => busy.remove());
    const loseBriefly: Step = (send) => loseResponse(() => send({ [RETENTION]: "1" }));

    const buffered = scripted([loseBriefly], 1, busy.url);
    const writer = buffered.client.writer({ flushIntervalMs: Infinity });
    await writer.put("sent/1", "v");
    await writer.put("sent/2", "v");
    await expect(writer.flush()).rejects.toThrow("flush again");

    const outlastRetention = async () => {
      const lookup = `/v1/idempotency/${single.requests[0].headers["idempotency-key"]}`;
      const others = new Client(busy.url).writer();
      while (await busy.read(lookup)) {
        for (let i = 0; i < 20_000; i++) await others.put(`others/${i}`, "");
        await others.flush();
      }
      suspend(11 * MINUTE_MS);
    };
    const single = scripted([(send) => loseBriefly(send).finally(outlastRetention)], 5, busy.url);
    const error = await failureOf(single.client.add("balance", 100));
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(error.message).toContain("look at the ledger");
    expect(single.requests).toHaveLength(2);

    await writer.put("unsent", "v");
    const { dropped = [], message } = await failureOf(writer.close());
    expect(dropped.map(({ key }) => key)).toEqual(["sent/1", "sent/2"]);
    expect(buffered.requests[0].body).toContain(dropped[1].idempotencyKey);
    expect(message).toContain('"sent/1", "sent/2"');
    expect(writer.pending).toBe(0);
    for (const key of ["balance", "sent/1", "sent/2", "unsent"])
      expect(await countVersions(key, busy.url)).toBe(1);
  });
});

test("a resend after a 503 states its age", async () => {
  const noLeader = respond(503, '{"type":"urn:scribe:problem:no_leader","code":"no_leader"}');
  const { client, requests } = scripted([suspending(MINUTE_MS, noLeader)]);
  await client.put("after-503", "v");
  expect(Number(requests[1].headers[AGE])).toBeGreaterThanOrEqual(MINUTE_MS);
});

test("a repeated call resends under the first retention", async () => {
  const steps = [loseResponse, loseRequest, suspending(11 * MINUTE_MS, loseRequest)];
  const { client, requests } = scripted(steps, 2);
  const { idempotencyKey } = await failureOf(client.put("repeated", "v"));

  await client.put("repeated", "v", { idempotencyKey });
  expect(requests[2].headers).not.toHaveProperty(AGE);
  expect(requests[2].headers).not.toHaveProperty(RETENTION);
  expect(requests[3].headers[RETENTION]).toBe(`${requests[0].headers[RETENTION]};needs-age`);
});
