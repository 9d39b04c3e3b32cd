// Writes go to the leader. The shared suite tests that with a real cluster.

import { EventEmitter, once } from "node:events";
import { Client, type ClientOptions, type Fetch } from "scribe-ledger";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Ledger, PACKAGE, problemOf, run, serve } from "./harness.js";

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());

/** Presents the test's node with any role. */
interface Member {
  role?: string;
  cluster?: string;
  /** Replaces the node's response. */
  respond?: (init: RequestInit) => Promise<Response>;
  /** The method of each request, or its path if that is not of the API. */
  calls: string[];
  hasSeenKey?: boolean;
}

function connect(options: ClientOptions = {}) {
  const follower: Member = { role: "follower", calls: [] };
  const leader: Member = { role: "leader", calls: [] };
  const replaced: Member = { role: "leader", cluster: "replaced", calls: [] };
  const pending: Promise<unknown>[] = [];
  const forward: Fetch = async (url, init) => {
    const { hostname, pathname, search } = new URL(url);
    const member = { "follower.test": follower, "leader.test": leader }[hostname] ?? replaced;
    member.calls.push(pathname.startsWith("/v1/") ? (init.method ?? "GET") : pathname);
    const { authorization, ...sent } = init.headers as Record<string, string>;
    member.hasSeenKey ||= !!authorization;

    const response = await (member.respond?.(init) ??
      fetch(ledger.url + pathname + search, { ...init, headers: sent }));
    const headers = new Headers(response.headers);
    headers.delete("x-scribe-role");
    headers.set("x-scribe-cluster", member.cluster ?? "ours");
    if (member.role) headers.set("x-scribe-role", member.role);
    return new Response(await response.arrayBuffer(), { status: response.status, headers });
  };
  const client = new Client(
    ["https://follower.test", "https://leader.test", "https://replaced.test"],
    {
      ...options,
      fetch: (url, init) => {
        const response = forward(url, init);
        pending.push(response);
        return response;
      },
    },
  );
  /** Each write also waits for the search that it has started. */
  const put = async (count: number) => {
    for (let i = 0; i < count; i++) {
      await client.put("k", "v");
      await Promise.allSettled(pending.splice(0));
    }
  };
  return { client, follower, leader, replaced, put };
}

test("the fifth write searches without the access key, and only writes of data move", async () => {
  const { client, leader, put } = connect({ accessKey: "scribe_" + "a".repeat(52) });
  await put(4);
  await client.get("k");
  expect(leader.calls).toEqual([]);

  await put(1);
  expect(leader.hasSeenKey).toBe(false);
  await put(2);
  await client.get("k");
  await client.addIndex("by-a", { prefix: "docs/", fields: ["a"] });
  expect(leader.calls).toEqual(["/livez", "PUT", "PUT"]);
  expect(leader.hasSeenKey).toBe(true);
});

test("the first proven write checks the leader, and reads stay where they are", async () => {
  const { client, leader, put } = connect({ verify: ledger.key });
  while (leader.calls.length === 0) await put(1);
  await put(1);
  expect(leader.calls.slice(0, 2)).toEqual(["/livez", "/checkpoint"]);
  expect(leader.calls.splice(0)).toContain("PUT");

  await client.get("k");
  expect(leader.calls).toEqual([]);
});

test("responses without a role cause no search", async () => {
  const { follower, leader, put } = connect();
  follower.role = undefined;
  await put(8);
  expect(leader.calls).toEqual([]);
});

test("the leader of another cluster gets no write", async () => {
  const { leader, put } = connect();
  leader.cluster = "replaced";
  await put(7);
  expect(new Set(leader.calls)).toEqual(new Set(["/livez"]));
});

test("a stream goes to the leader only if it can be sent again", async () => {
  const { client, leader, put } = connect();
  await put(5);
  await client.putStream("k", new Blob(["v"]).stream());
  expect(leader.calls).toEqual(["/livez"]);

  await client.putStream("k", new Blob(["v"]));
  expect(leader.calls).toEqual(["/livez", "PUT"]);
});

test("searches are 10 s apart", async () => {
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const { leader: other, put } = connect();
  other.role = "follower";
  await put(5);
  now.mockReturnValue(9_999);
  await put(1);
  expect(other.calls).toEqual(["/livez"]);

  now.mockReturnValue(10_000);
  await put(2);
  expect(other.calls).toEqual(["/livez", "/livez"]);
});

const rejecting = (status: number) => () =>
  Promise.resolve(
    new Response(problemOf("overloaded"), {
      status,
      headers: { "content-type": "application/problem+json" },
    }),
  );

test.for<[string, Partial<Member>]>([
  ["is a follower", { role: "follower" }],
  ["states no role", { role: undefined }],
  ["fails", { respond: rejecting(503) }],
  ["does not respond", { respond: () => Promise.reject(new TypeError("fetch failed")) }],
  ["limits the rate", { respond: rejecting(429) }],
])("the leader is forgotten if it %s", async ([, change]) => {
  const { leader, replaced, put } = connect();
  await put(5);
  Object.assign(leader, change);
  await put(3);
  expect(leader.calls.filter((call) => call === "PUT")).toHaveLength(1);
  expect(replaced.calls).not.toContain("PUT");
});

test("no write waits for a search, and close ends it", async () => {
  const { client, leader, put } = connect();
  let signal: AbortSignal | null | undefined;
  leader.respond = (init) => {
    signal = init.signal;
    return new Promise(() => undefined);
  };
  await put(4);
  // The probe's timeout cannot end it.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const written = client.put("k", "v");
  await vi.waitFor(() => expect(signal).toBeDefined(), { interval: 1 });
  vi.useRealTimers();
  await written;

  expect(signal?.aborted).toBe(false);
  await client.close();
  expect(signal?.aborted).toBe(true);
});

test("a search does not keep the process from exiting", async () => {
  const receipt = await (await fetch(`${ledger.url}/v1/kv/k`, { method: "PUT", body: "v" })).text();
  const probes = new EventEmitter();
  const probed = once(probes, "probe");
  const silent = await serve(() => probes.emit("probe"));
  let writes = 0;
  const follower = await serve((_, response) => {
    const headers = { "content-type": "application/json", "x-scribe-role": "follower" };
    const respond = () => response.writeHead(201, headers).end(receipt);
    if (++writes < 5) respond();
    else void probed.then(respond);
  });
  onTestFinished(silent.close);
  onTestFinished(follower.close);

  // With timers that are this slow, a search that held the process would never end.
  const program = `import { Client } from "scribe-ledger";
    const original = setTimeout;
    globalThis.setTimeout = (callback, ms) => original(callback, ms * 1000);
    const client = new Client(["${follower.url}", "${silent.url}"]);
    for (let i = 0; i < 5; i++) await client.put("k", "v");`;
  await run("node", ["--input-type=module", "-e", program], { cwd: PACKAGE, timeout: 60_000 });
});
