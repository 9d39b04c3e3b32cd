// In Node.js, requests go through node:http, unless that would bypass what a program has configured.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import {
  type IncomingHttpHeaders,
  type RequestListener,
  createServer as createHttpServer,
} from "node:http";
import { type AddressInfo, type Server, type Socket, connect, createServer } from "node:net";
import { join } from "node:path";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { Client, OutcomeUnknownError, ProtocolError, UnavailableError } from "scribe-ledger";
import { tlsFetch } from "scribe-ledger/node";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { createAgent, sendWith } from "../dist/http/nodehttp.js";
import { Transport } from "../dist/http/transport.js";
import { BASE_ENV, Ledger, PACKAGE, collect, run, serve } from "./harness.js";

const VERSION = { "x-scribe-seq": "0", "x-scribe-time": "2026-03-01T10:00:00Z" };
const RAW_HEAD = `HTTP/1.1 200 OK\r\nx-scribe-seq: 0\r\nx-scribe-time: 2026-03-01T10:00:00Z\r\n\r\n`;

async function mock(listener: RequestListener): Promise<string> {
  const { url, close } = await serve(listener);
  onTestFinished(close);
  return url;
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts a proxy that only tunnels, and only to one server. It counts the tunnels. */
async function startProxy(target: string) {
  const proxy = { url: "", tunnels: 0 };
  const server = createHttpServer((_, response) => response.writeHead(200, VERSION).end("proxied"));
  server.on("connect", (_, socket: Socket) => {
    proxy.tunnels++;
    const upstream = connect(Number(new URL(target).port), "127.0.0.1");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket.on("error", () => upstream.destroy()).pipe(upstream);
    upstream.on("error", () => socket.destroy()).pipe(socket);
  });
  proxy.url = `http://${await listen(server)}`;
  return proxy;
}

function runProgram(program: string, env: object = {}, flags: string[] = []) {
  const options = { cwd: PACKAGE, env: { ...BASE_ENV, ...env }, timeout: 60_000 };
  return run(process.execPath, [...flags, "--input-type=module", "-e", program], options);
}

describe("the choice of the transport", () => {
  /** Runs `setup` between two reads of one client, and returns the transport of each. */
  async function findTransports(setup: string): Promise<string[]> {
    const transports: string[] = [];
    const url = await mock(({ method, headers }, response) => {
      if (method === "GET") transports.push(headers["sec-fetch-mode"] ? "fetch" : "node:http");
      response.writeHead(200, VERSION).end();
    });
    await runProgram(`import { Client } from "scribe-ledger";
      const client = new Client("${url}", { attempts: 1 });
      await client.get("k");
      ${setup};
      await client.get("k");`);
    return transports;
  }
  const undici = (code: string) => `const undici = await import("undici"); ${code}`;
  const dispatcher = (code: string) => undici(`undici.setGlobalDispatcher(${code})`);

  test.each([
    ["nothing", "node:http", ""],
    ["the first use of undici", "node:http", "new Headers()"],
    ["an import of undici", "node:http", undici("")],
    ["a write", "node:http", 'await client.put("k", "v").catch(() => {})'],
    ["a replaced fetch", "fetch", "const f = fetch; globalThis.fetch = (...all) => f(...all)"],
    ["a Proxy of fetch", "fetch", "globalThis.fetch = new Proxy(fetch, {})"],
    ["an agent with options", "fetch", dispatcher("new undici.Agent({ connections: 1 })")],
    ["an agent with TLS options", "fetch", dispatcher("new undici.Agent({ connect: { ca: [] } })")],
    [
      "an agent with a factory",
      "fetch",
      dispatcher("new undici.Agent({ factory: (o) => new undici.Pool(o) })"),
    ],
    [
      "an interceptor",
      "fetch",
      dispatcher("new undici.Agent().compose(undici.interceptors.dump())"),
    ],
    ["another dispatcher", "fetch", dispatcher("new undici.RetryAgent(new undici.Agent())")],
    [
      "a tracer",
      "fetch",
      '(await import("node:diagnostics_channel")).subscribe("undici:request:headers", () => {})',
    ],
  ])("after %s, a read uses %s", async (_, want, setup) => {
    expect(await findTransports(setup)).toEqual(["node:http", want]);
  });

  test.each<[string, object, string[], string]>([
    ["NODE_USE_ENV_PROXY", { NODE_USE_ENV_PROXY: "1" }, [], ""],
    ["--use-env-proxy", {}, ["--use-env-proxy"], ""],
    ["setGlobalProxyFromEnv", {}, [], '(await import("node:http")).setGlobalProxyFromEnv()'],
    ["a ProxyAgent", {}, [], dispatcher("new undici.ProxyAgent(process.env.HTTP_PROXY)")],
  ])("the proxy of %s is used", async (_, env, flags, setup) => {
    const url = await mock((_, response) => response.writeHead(200, VERSION).end("direct"));
    const proxy = await startProxy(url);
    const program = `import { Client } from "scribe-ledger";
      ${setup};
      console.log((await new Client("${url}").get("k")).text());`;
    const { stdout } = await runProgram(program, { ...env, HTTP_PROXY: proxy.url }, flags);
    expect(stdout === "proxied\n" || proxy.tunnels > 0).toBe(true);
  });

  test("the entries share their classes, and load no undici", async () => {
    const url = await mock((_, response) => response.writeHead(200, VERSION).end());
    const { stdout } =
      await runProgram(`import { Client, InvalidArgumentError } from "scribe-ledger";
      import { tlsFetch } from "scribe-ledger/node";
      await new Client("${url}").get("k");
      try { tlsFetch({ unknown: 1 }) } catch (e) { console.log(e instanceof InvalidArgumentError) }
      console.log(process.moduleLoadList.some((name) => name.includes("deps/undici")));`);
    expect(stdout).toBe("true\nfalse\n");
  });
});

describe("responses", () => {
  test.each([
    ["gzip", gzipSync],
    ["br", brotliCompressSync],
  ])("a body in %s is decoded, and fails if it is incomplete", async (encoding, compress) => {
    let body = compress("value".repeat(100));
    const url = await mock((_, response) =>
      response.writeHead(200, { ...VERSION, "content-encoding": encoding }).end(body),
    );
    const client = new Client(url, { attempts: 1 });
    expect((await client.get("k"))?.text()).toBe("value".repeat(100));
    body = body.subarray(0, -4);
    await expect(client.get("k")).rejects.toThrow(UnavailableError);
  });

  test("a value is a plain array with its own memory, and comes from no cache", async () => {
    let received: IncomingHttpHeaders = {};
    const client = new Client(
      await mock(({ headers }, response) => {
        received = headers;
        response.writeHead(200, VERSION).end("abc");
      }),
    );
    const chunk = await (await client.getStream("k"))?.value.getReader().read();
    for (const value of [(await client.get("k"))?.value, chunk?.value]) {
      expect(value).toStrictEqual(new Uint8Array([97, 98, 99]));
      expect(value?.buffer.byteLength).toBe(3);
    }
    expect(received).toMatchObject({ "cache-control": "no-cache", pragma: "no-cache" });
    expect(received).not.toHaveProperty("sec-fetch-mode");
  });

  test("a body beyond the limit fails, and its connection is closed", async () => {
    const closed: Promise<unknown>[] = [];
    const url = await mock((request, response) => {
      response.writeHead(200).write("12345");
      if (request.url === "/ends") response.end();
      else closed.push(once(response, "close"));
    });
    const transport = new Transport([url], { attempts: 1 }, false);
    expect(await transport.get("/ends", {}, 5)).toHaveLength(5);
    await expect(transport.get("/endless", {}, 4)).rejects.toThrow(ProtocolError);
    await Promise.all(closed);
  });

  test("a body without a length does not end with a timeout or a reset", async () => {
    let peer!: Socket;
    const server = createServer((socket) => {
      peer = socket.on("error", () => undefined);
      socket.once("data", () => socket.write(RAW_HEAD + "part"));
    });
    const address = await listen(server);
    const hasty = new Client(address, { attempts: 1, timeoutMs: 100 });
    await expect(hasty.get("k")).rejects.toThrow(UnavailableError);

    const reader = (await new Client(address).getStream("k"))?.value.getReader();
    await reader?.read();
    peer.resetAndDestroy();
    await expect(reader?.read()).rejects.toThrow(UnavailableError);
  });

  test("a switch of protocols fails without a timeout", async () => {
    const head = "HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: other\r\n\r\n";
    const server = createServer((socket) => socket.once("data", () => socket.end(head)));
    const client = new Client(await listen(server), { attempts: 1 });
    await expect(client.get("k")).rejects.toThrow("without a response");
  });
});

describe("the evidence of sending", () => {
  test("a write avoids a connection that the server has closed unnoticed", async () => {
    const program = `const server = require("node:http").createServer((_, response) =>
      response.writeHead(200, ${JSON.stringify(VERSION)}).end());
      process.on("SIGINT", () => { server.closeAllConnections(); process.exit(); });
      server.listen(0, "127.0.0.1", () => console.log(server.address().port));`;
    const server = spawn(process.execPath, ["-e", program], { env: BASE_ENV });
    onTestFinished(() => void server.kill());
    const [port] = (await once(server.stdout, "data")) as [Buffer];
    const client = new Client(`127.0.0.1:${Number(port)}`, { attempts: 1 });
    await client.get("k");

    // The event loop does not run until the server has stopped.
    server.kill("SIGINT");
    const waitForRefusal = `const probe = () => require("node:net")
      .connect(${Number(port)}, "127.0.0.1", function () { this.destroy(); setTimeout(probe, 10); })
      .on("error", (error) => error.code === "ECONNREFUSED" || probe());
      probe();`;
    execFileSync(process.execPath, ["-e", waitForRefusal], { env: BASE_ENV, timeout: 60_000 });
    await expect(client.put("k", "v")).rejects.toThrow(UnavailableError);
  });

  test("a reused connection that breaks leaves the outcome unknown", async () => {
    const sockets = new Set<Socket>();
    const url = await mock((request, response) => {
      sockets.add(request.socket);
      if (request.method === "GET") response.writeHead(200, VERSION).end();
      else request.socket.destroy();
    });
    const client = new Client(url, { attempts: 1 });
    await client.get("k");
    await expect(client.put("k", "v")).rejects.toThrow(OutcomeUnknownError);
    expect(sockets.size).toBe(1);
  });

  test("a handshake that never ends is no write", async () => {
    const server = createServer();
    const client = new Client(`https://${await listen(server)}`, { attempts: 1 });
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const failure = client.put("k", "v").catch((error: unknown) => error);
    const [socket] = (await once(server, "connection")) as [Socket];
    await once(socket, "data");
    vi.advanceTimersByTime(10_000);
    expect(await failure).toBeInstanceOf(UnavailableError);
  });
});

test("a connection is closed if its response precedes the end of the request", async () => {
  const server = createServer((socket) => {
    socket.once("data", () => socket.write("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n"));
    socket.on("error", () => undefined);
  });
  const closed = new Promise((resolve) =>
    server.on("connection", (socket) => socket.on("close", resolve)),
  );
  const body = new ReadableStream({ start: (stream) => stream.enqueue(new Uint8Array(1)) });
  const url = `http://${await listen(server)}`;

  const reply = await sendWith(createAgent("http"), url, { method: "PUT", body });
  await reply.readAll(0);
  await closed;
});

describe("over TLS", () => {
  const ledger = new Ledger();
  const pathOf = (name: string) => join(ledger.dir, `certs/${name}.pem`);

  beforeAll(async () => {
    await ledger.scribe("certs", "ca");
    await ledger.scribe("certs", "node", "node1", "127.0.0.1");
    ledger.fetch = tlsFetch({ caFile: pathOf("ca") });
    ledger.flags = ["--tls-cert-file", pathOf("node1"), "--tls-key-file", pathOf("node1-key")];
    await ledger.start();
  });
  afterAll(() => ledger.remove());

  const putAndGet = (options: string, setup = "") => `import { Client } from "scribe-ledger";
    import { tlsFetch } from "scribe-ledger/node";
    ${setup};
    const client = new Client("${ledger.url}", { verify: "${ledger.key}", ${options} });
    await client.put("k", "v");
    console.log((await client.get("k")).text());`;
  const withTlsFetch = () => `fetch: tlsFetch({ caFile: ${JSON.stringify(pathOf("ca"))} })`;

  test("the default trusts only the authorities of Node.js", async () => {
    await expect(new Client(ledger.url).put("k", "v")).rejects.toThrow(UnavailableError);
    const { stdout } = await runProgram(putAndGet(""), { NODE_EXTRA_CA_CERTS: pathOf("ca") });
    expect(stdout).toBe("v\n");
  });

  test("tlsFetch streams and watches", async () => {
    const client = new Client(ledger.url, { verify: ledger.key, fetch: ledger.fetch });
    const large = "x".repeat(3 << 20);
    const { seq } = await client.putStream("large", new Blob([large]).stream());
    expect(await new Response((await client.getStream("large"))?.value).text()).toBe(large);
    expect(await collect(client.watch({ from: seq, limit: 1 }))).toMatchObject([{ key: "large" }]);
  });

  test("a connection is reused if its response arrives while the program is busy", async () => {
    // The pause lets the response overtake the TLS socket's report that the request is written.
    const { stdout } = await runProgram(`import { subscribe } from "node:diagnostics_channel";
      import { Client } from "scribe-ledger";
      import { tlsFetch } from "scribe-ledger/node";
      const sockets = new Set();
      const pause = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
      subscribe("http.client.request.start", () => queueMicrotask(pause));
      subscribe("http.client.response.finish", ({ request }) => sockets.add(request.socket));
      const client = new Client("${ledger.url}", { ${withTlsFetch()} });
      for (let i = 0; i < 5; i++) await client.put("k", "v");
      console.log(String(sockets.size));`);
    expect(stdout).toBe("1\n");
  });

  test("tlsFetch uses the proxy of Node.js, and warns about that of undici", async () => {
    const proxy = await startProxy(ledger.url);
    const env = { HTTPS_PROXY: proxy.url, NODE_USE_ENV_PROXY: "1" };
    const proxied = await runProgram(putAndGet(withTlsFetch()), env);
    expect(proxied.stdout).toBe("v\n");
    expect(proxied.stderr).not.toContain("tlsFetch");
    expect(proxy.tunnels).toBeGreaterThan(0);

    const setup = `const undici = await import("undici");
      undici.setGlobalDispatcher(new undici.ProxyAgent("${proxy.url}"))`;
    const { stderr } = await runProgram(putAndGet(withTlsFetch(), setup));
    expect(stderr).toContain("tlsFetch does not use the proxy");
  });
});
