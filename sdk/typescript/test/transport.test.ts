import { once } from "node:events";
import type { RequestListener, ServerResponse } from "node:http";
import { PassThrough, Readable } from "node:stream";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { Client, type Fetch, OutcomeUnknownError, UnavailableError } from "scribe-ledger";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Ledger, PACKAGE, collect, problemOf, run, serve } from "./harness.js";

const ACCESS_KEY = "scribe_" + "a".repeat(52);

const ledger = new Ledger();
beforeAll(() => ledger.start());
afterAll(() => ledger.remove());

async function mock(listener: RequestListener): Promise<string> {
  const { url, close } = await serve(listener);
  onTestFinished(close);
  return url;
}

/** Returns a fetch that loses the responses to its first `count` requests. */
function losing(count: number): Fetch {
  return async (url, init) => {
    const response = await fetch(url, init);
    if (url.endsWith("/checkpoint") || count-- <= 0) return response;
    await response.arrayBuffer();
    throw new TypeError("fetch failed");
  };
}

test("a missing route is blamed on the endpoint", async () => {
  const url = await mock((_, response) => {
    response.writeHead(404, { "content-type": "application/problem+json" });
    response.end(problemOf("no_route", { detail: "there is nothing at this path" }));
  });
  await expect(new Client(url).getMany(["k"])).rejects.toThrow("check the endpoint's URL");
});

test("the timeout ends a response whose body never settles", async () => {
  // A caller's fetch can return such a body, which ignores the signal.
  const headers = { "x-scribe-seq": "0", "x-scribe-time": "2026-03-01T10:00:00Z" };
  const fetch = () => Promise.resolve(new Response(new ReadableStream(), { headers }));
  const client = new Client(ledger.url, { fetch, timeoutMs: 20, attempts: 1 });
  await expect(client.get("k")).rejects.toThrow(UnavailableError);
  const version = await client.getStream("k");
  await expect(version?.value.getReader().read()).rejects.toThrow(UnavailableError);
});

test("a timeout or an abort makes a write's outcome unknown, but not a read's", async () => {
  const url = await mock(() => undefined);
  const client = new Client(url, { timeoutMs: 20, attempts: 1 });
  await expect(client.get("k")).rejects.toThrow(UnavailableError);
  await expect(client.put("k", "v")).rejects.toThrow(OutcomeUnknownError);
  const patient = new Client(url);
  await expect(patient.get("k", { signal: AbortSignal.timeout(20) })).rejects.toMatchObject({
    name: "TimeoutError",
  });
  await expect(patient.put("k", "v", { signal: AbortSignal.abort() })).rejects.toMatchObject({
    name: "AbortError",
  });
  const controller = new AbortController();
  const aborting = new Client(await mock(() => controller.abort()));
  await expect(aborting.put("k", "v", { signal: controller.signal })).rejects.toThrow(
    OutcomeUnknownError,
  );
});

test("writes whose responses are lost are applied once", async () => {
  const options = { verify: ledger.key, attempts: 1 };
  const client = new Client(ledger.url, { ...options, fetch: losing(1) });
  const error = (await client.put("lost", "1").catch((e: unknown) => e)) as OutcomeUnknownError;
  await client.get("lost");
  await client.put("lost", "1", { idempotencyKey: error.idempotencyKey });

  const writer = new Client(ledger.url, { ...options, fetch: losing(1) }).writer();
  await writer.put("lost", "2");
  await expect(writer.flush()).rejects.toThrow(OutcomeUnknownError);
  await writer.put("lost", "3");
  await writer.flush();

  const retrying = () => new Client(ledger.url, { verify: ledger.key, fetch: losing(1) });
  await retrying().putStream("lost", Readable.from([Buffer.from("4")]));
  await retrying().putStream("lost", new Blob(["5"]));
  const large = Readable.from([Buffer.alloc(2 << 20)]);
  await expect(retrying().putStream("lost/large", large)).rejects.toThrow(OutcomeUnknownError);
  expect((await collect(client.history("lost"))).map((entry) => entry.text())).toEqual([
    "5",
    "4",
    "3",
    "2",
    "1",
  ]);
});

test.each(["await put()", "await put(); process.exit()", "process.on('exit', put)"])(
  "a program that cannot flush ends, and says so: %s",
  async (end) => {
    const program = `import { Client } from "scribe-ledger";
    const client = new Client("${await mock(() => undefined)}", { attempts: 1, timeoutMs: 50 });
    const put = () => client.writer({ flushIntervalMs: 5 }).put("k", "v");
    ${end}`;
    const options = { cwd: PACKAGE, timeout: 60_000 };
    const { stderr } = await run("node", ["--input-type=module", "-e", program], options);
    expect(stderr).toMatch(/^scribe-ledger: .* 1 operations unconfirmed.*\n$/);
  },
);

test("a stream that is rejected midway continues on another endpoint", async () => {
  const source = new PassThrough();
  const overloaded = await mock((_, response) => response.writeHead(503).end());
  const send: Fetch = (url, init) => {
    if (url.startsWith(ledger.url + "/v1/kv")) source.end("second");
    return fetch(url, init);
  };
  source.write("first ");
  await new Client([overloaded, ledger.url], { fetch: send }).putStream("midway", source);
  expect((await new Client(ledger.url).get("midway"))?.text()).toBe("first second");
});

test("a watch outlasts a restart, during which writes are known not to be applied", async () => {
  const client = new Client(ledger.url, { verify: ledger.key, attempts: 1 });
  const { seq } = await client.put("watched", "1");
  const interruptions: unknown[] = [];
  const watch = client.watch({
    prefix: "watched",
    from: seq,
    onInterrupt: (error) => interruptions.push(error),
  });
  expect((await watch.next()).value?.text()).toBe("1");
  await ledger.kill();
  const next = watch.next();
  await expect.poll(() => interruptions.length, { timeout: 60_000 }).toBeGreaterThan(2);
  await expect(client.put("watched", "never")).rejects.toThrow(UnavailableError);
  await ledger.start();
  await new Client(ledger.url).put("watched", "2");
  expect((await next).value?.text()).toBe("2");
  await watch.return();
});

test("seqs beyond 2^53 stay exact, and leaving a watch or a value closes its connection", async () => {
  const seq = 2n ** 63n + 1n;
  const time = "2026-03-01T10:00:00.000001Z";
  const requests: (string | undefined)[] = [];
  const closed: Promise<unknown>[] = [];
  const client = new Client(
    await mock((request, response: ServerResponse) => {
      requests.push(request.url);
      closed.push(once(response, "close"));
      response.setHeader("x-scribe-from", String(seq));
      response.writeHead(200, { "x-scribe-seq": String(seq), "x-scribe-time": time });
      response.write(
        `{"seq":${seq},"time":"${time}","op":"put","key":"k","leaf_hash":"${"0".repeat(64)}"}\n`,
      );
    }),
  );
  expect(await collect(client.watch({ from: seq, limit: 1 }))).toMatchObject([{ seq, time }]);
  const version = await client.getStream("k", { seq });
  expect(version?.seq).toBe(seq);
  await version?.value.cancel();
  await Promise.all(closed);
  expect(requests).toEqual([`/v1/watch?from=${seq}`, `/v1/kv/k?seq=${seq}`]);
});

test("an access key stays out of redirects, errors and plain HTTP", async () => {
  let isFollowed = false;
  const elsewhere = await mock((_, response) => response.end(String((isFollowed = true))));
  const redirecting = await mock((_, response) =>
    response.writeHead(307, { location: elsewhere }).end(),
  );
  const echoing = await mock((request, response) =>
    response.writeHead(400).end(request.headers.authorization),
  );
  for (const url of [redirecting, echoing]) {
    const client = new Client(url, { accessKey: ACCESS_KEY + "\r\n", attempts: 1 });
    const error: unknown = await client.get("k").catch((e: unknown) => e);
    expect(error).toBeInstanceOf(Error);
    expect(inspect([error, client], { depth: null, showHidden: true })).not.toContain(ACCESS_KEY);
  }
  expect(isFollowed).toBe(false);
  // The constructor sends nothing.
  expect(() => new Client("http://ledger.invalid", { accessKey: ACCESS_KEY })).toThrow(
    "plain HTTP",
  );
});

test("a node's hint is passed to onHint", async () => {
  const hints: string[] = [];
  const client = new Client(ledger.url, { onHint: (text) => hints.push(text) });
  await collect(client.range({ filter: "cents > 500" }));
  await collect(client.range({ filter: 'cents > "500"' }));
  expect(hints).toEqual([expect.stringContaining("write 500 without quotes")]);
});

test.each([false, true])("unreadable times are counted, verifying: %s", async (verifies) => {
  const counts: number[] = [];
  const onHint = (text: string) => counts.push(Number(/the time in (\d+)/.exec(text)?.[1]));
  const client = new Client(ledger.url, { onHint, ...(verifies && { verify: ledger.key }) });
  const [key, prefix] = [`times-${verifies}`, `times-${verifies}/`];
  const times = ["2026-04-13T10:00", "2026-04-14T12:00+0200", 7, null, "soon", "20260415"];
  for (const [i, at] of times.entries()) {
    await client.putJson(prefix + i, { at });
    await client.putJson(key, { at });
  }
  const filter = 'at >= date("2026-04-01")';
  const options = { filter, allowIncomplete: true };
  for (const list of [
    client.range({ ...options, prefix, pageSize: 1 }),
    client.range({ ...options, prefix, limit: 2 }),
    client.entries({ ...options, prefix, pageSize: 1 }),
    client.history(key, { ...options, pageSize: 1 }),
  ]) {
    expect(await collect(list)).toHaveLength(2);
    expect(counts.splice(0)).toEqual([3]);
  }
  const watch = client.watch({ prefix, filter, from: 0 });
  await watch.next();
  expect(counts).toEqual([1]);
  await watch.next();
  await watch.return();
  expect(counts.at(-1)).toBe(3);
});

test.each([false, true])("unreadable paths are counted, verifying: %s", async (verifies) => {
  const hints: string[] = [];
  const onHint = (text: string) => hints.push(text);
  const client = new Client(ledger.url, { onHint, ...(verifies && { verify: ledger.key }) });
  const options = { prefix: `paths-${verifies}/`, filter: "a.b == 1" };
  const values = [{ a: [{ b: 1 }] }, { "a.b": 1 }, {}, { a: { b: 1 } }];
  for (const [i, value] of values.entries()) await client.putJson(options.prefix + i, value);
  expect(await collect(client.range({ ...options, allowIncomplete: true }))).toHaveLength(1);
  expect(hints.splice(0)).toEqual([expect.stringContaining("the path in 2 values")]);
  const watch = client.watch({ ...options, from: 0 });
  await watch.next();
  await watch.return();
  expect(hints.at(-1)).toContain("the path in 2 values");
});

/** Rejects the mode "error", as the fetch of Cloudflare Workers does. */
const workersFetch: Fetch = (url, init) =>
  init.redirect === "error"
    ? Promise.reject(new TypeError('Invalid redirect value, must be one of "follow" or "manual"'))
    : fetch(url, init);

test("the client works with the fetch of Cloudflare Workers", async () => {
  const client = new Client(ledger.url, { fetch: workersFetch, verify: ledger.key, attempts: 1 });
  await client.put("workers/1", "small");
  await client.putStream("workers/2", new Blob(["streamed"]).stream());
  const entries = await collect(client.range({ prefix: "workers/" }));
  expect(entries.map((entry) => entry.text())).toEqual(["small", "streamed"]);
});

test.each([301, 302, 303, 307, 308])("a redirect with status %d fails", async (status) => {
  let followed = 0;
  const elsewhere = await mock((_, response) => response.end(String(++followed)));
  const url = await mock((_, response) =>
    response.writeHead(status, { location: elsewhere }).end(),
  );
  for (const send of [fetch, workersFetch]) {
    const client = new Client(url, { fetch: send, accessKey: ACCESS_KEY, attempts: 1 });
    await expect(client.get("k")).rejects.toThrow("redirects are not followed");
    const kind = status === 303 ? OutcomeUnknownError : UnavailableError;
    await expect(client.put("k", "v")).rejects.toThrow(kind);
    // The mode "error" hides the status.
    const streamKind = send === fetch ? OutcomeUnknownError : kind;
    await expect(client.putStream("k", new Blob(["v"]))).rejects.toThrow(streamKind);
  }
  expect(followed).toBe(0);
  expect(await new Client([url, ledger.url], { attempts: 1 }).get("absent")).toBeNull();
});

test("a browser's opaque redirect fails", async () => {
  const opaque = Object.defineProperty(Response.error(), "type", { value: "opaqueredirect" });
  const client = new Client(ledger.url, { fetch: () => Promise.resolve(opaque), attempts: 1 });
  await expect(client.get("k")).rejects.toThrow("redirects are not followed");
});

test("a refused connection is recognized in the error of another realm, as under Jest", async () => {
  const foreign = runInNewContext(
    'new TypeError("fetch failed", { cause: { code: "ECONNREFUSED" } })',
  ) as Error;
  vi.stubGlobal("fetch", () => Promise.reject(foreign));
  onTestFinished(() => void vi.unstubAllGlobals());
  const client = new Client(ledger.url, { attempts: 1 });
  await expect(client.put("k", "v")).rejects.toThrow(UnavailableError);
});
