import type { IncomingMessage, ServerResponse } from "node:http";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { Client } from "scribe-ledger";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Ledger, collect, serve } from "./harness.js";

const VALUE = Array.from({ length: 2000 }, (_, i) => i).join(" ");

const ledger = new Ledger();
beforeAll(async () => {
  await ledger.start();
  await new Client(ledger.url).put("read/a", VALUE, { contentType: "application/json" });
});
afterAll(() => ledger.remove());

async function forward(request: IncomingMessage): Promise<Response> {
  const body = await buffer(request);
  return fetch(ledger.url + String(request.url), {
    method: request.method,
    headers: { ...(request.headers as Record<string, string>), "accept-encoding": "identity" },
    body: body.length > 0 ? body : undefined,
  });
}

/**
 * Starts a proxy that closes each connection after one response. It ends the first response of each
 * route after `share` of its bytes. Like nginx, it sends no length for a body that it compresses.
 */
async function startFailingProxy(share: number, compresses: boolean): Promise<string> {
  const failedPaths = new Set<string>();
  async function relay(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const upstream = await forward(request);
    const headers = new Headers(upstream.headers);
    headers.set("connection", "close");
    headers.delete("transfer-encoding");
    let body: Uint8Array = new Uint8Array(await upstream.arrayBuffer());
    if (compresses && request.headers["accept-encoding"]?.includes("gzip")) {
      body = gzipSync(body);
      headers.set("content-encoding", "gzip");
      headers.delete("content-length");
    }
    response.removeHeader("transfer-encoding"); // With chunks, fetch itself detects the early end.
    response.writeHead(upstream.status, Object.fromEntries(headers));

    const [path] = String(request.url).split("?");
    if (failedPaths.has(path)) {
      response.end(body);
      return;
    }
    failedPaths.add(path);
    response.flushHeaders();
    response.write(body.subarray(0, body.length * share), () => request.socket.end());
  }
  const { url, close } = await serve((request, response) => void relay(request, response));
  onTestFinished(close);
  return url;
}

test.each([0, 0.01, 0.7])("a writer retries if only %d of the receipts arrive", async (share) => {
  const key = `written/${share}`;
  const writer = new Client(await startFailingProxy(share, false)).writer();
  await writer.put(key, "1");
  await writer.put(key, "2");
  await writer.flush();
  const versions = await collect(new Client(ledger.url).history(key));
  expect(versions.map((version) => version.text())).toEqual(["2", "1"]);
});

for (const mode of ["plain", "verified"]) {
  const connect = async () =>
    new Client(await startFailingProxy(0.7, true), mode === "plain" ? {} : { verify: ledger.key });

  test(`a ${mode} read of a value retries a truncated response`, async () => {
    const client = await connect();
    expect((await client.get("read/a"))?.text()).toBe(VALUE);
  });

  test(`a ${mode} list retries a truncated response`, async () => {
    const client = await connect();
    const entries = await collect(client.entries({ prefix: "read/" }));
    expect(entries.map((entry) => entry.text())).toEqual([VALUE]);
  });
}
