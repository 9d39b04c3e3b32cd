// Over TLS, the fetch of Node.js negotiates HTTP/2, which `tlsFetch` never does.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type ServerHttp2Stream, createSecureServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Client, type Fetch } from "scribe-ledger";
import { Agent } from "undici";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Ledger, collect } from "./harness.js";

const ledger = new Ledger();
const pathOf = (name: string) => join(ledger.dir, `certs/${name}.pem`);
let dispatcher: Agent;
const trusting: Fetch = (url, init) => fetch(url, { ...init, dispatcher } as RequestInit);

beforeAll(async () => {
  await ledger.scribe("certs", "ca");
  await ledger.scribe("certs", "node", "node1", "127.0.0.1");
  dispatcher = new Agent({ connect: { ca: readFileSync(pathOf("ca")) } });
  ledger.fetch = trusting;
  ledger.flags = ["--tls-cert-file", pathOf("node1"), "--tls-key-file", pathOf("node1-key")];
  await ledger.start();
});
afterAll(async () => {
  await dispatcher.destroy();
  await ledger.remove();
});

test("a verifying client writes, streams and watches", async () => {
  const client = new Client(ledger.url, { verify: ledger.key, fetch: trusting });
  const large = "x".repeat(3 << 20);
  await client.put("k/1", "1", { prove: true });
  await client.putStream("k/2", new Blob([large]).stream());
  await client.writer().put("k/3", "3");
  await client.close();
  expect(await new Response((await client.getStream("k/2"))?.value).text()).toBe(large);
  for (const list of [client.range({ prefix: "k/" }), client.watch({ from: 0, limit: 3 })])
    expect((await collect(list)).map((entry) => entry.key)).toEqual(["k/1", "k/2", "k/3"]);
});

test("a list retries a response whose stream is reset without an error code", async () => {
  await new Client(ledger.url, { fetch: trusting }).put("reset/a", "value");
  let requests = 0;
  const proxy = createSecureServer({
    cert: readFileSync(pathOf("node1")),
    key: readFileSync(pathOf("node1-key")),
  });
  proxy.on("stream", async (stream: ServerHttp2Stream, headers) => {
    const body = await ledger.read(String(headers[":path"]));
    const isFirst = requests++ === 0;
    // While the stream waits for trailers, destroying it does not end it first.
    stream.respond({ "content-type": "application/json" }, { waitForTrailers: isFirst });
    if (isFirst) stream.write(body.slice(0, 20), () => setTimeout(() => stream.destroy(), 50));
    else stream.end(body);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());

  const { port } = proxy.address() as AddressInfo;
  const client = new Client(`https://127.0.0.1:${port}`, { fetch: trusting });
  const entries = await collect(client.range({ prefix: "reset/" }));
  expect(entries.map((entry) => entry.text())).toEqual(["value"]);
  expect(requests).toBe(2);
});
