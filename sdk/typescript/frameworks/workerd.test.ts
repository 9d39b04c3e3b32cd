// Serves ./worker.mjs with workerd, the runtime of Cloudflare Workers. Run it with
// `make test-frameworks`.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { build } from "esbuild";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { BASE_ENV, Ledger, PACKAGE, freePort, serve } from "../test/harness.js";

const { default: WORKERD } = createRequire(import.meta.url)("workerd") as { default: string };
/** Far longer than a recovery takes, and shorter than the timeout of an attempt. */
const DEADLINE_MS = 20_000;

let ledger: Ledger;
let workerUrl: string;

async function call(path: string): Promise<string> {
  const response = await fetch(workerUrl + path, { signal: AbortSignal.timeout(DEADLINE_MS) });
  return response.text();
}

async function callConcurrently(prefix: string, count: number): Promise<void> {
  const responses = await Promise.all(Array.from({ length: count }, (_, i) => call(prefix + i)));
  expect(responses).toEqual(Array(count).fill("done"));
}

async function startWorker(compatibility: string): Promise<void> {
  ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  const hanging = await serve();
  onTestFinished(hanging.close);
  await build({
    entryPoints: [join(PACKAGE, "frameworks/worker.mjs")],
    outfile: join(ledger.dir, "worker.js"),
    bundle: true,
    format: "esm",
    alias: { "scribe-ledger": join(PACKAGE, "dist/index.js") },
    external: ["./settings.js"],
  });
  const settings = { key: ledger.key, url: ledger.url, hangingUrl: hanging.url };
  writeFileSync(
    join(ledger.dir, "settings.js"),
    `export const { key, url, hangingUrl } = ${JSON.stringify(settings)};`,
  );
  const address = `127.0.0.1:${await freePort()}`;
  const config = join(ledger.dir, "worker.capnp");
  writeFileSync(
    config,
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "main", worker = (${compatibility}, modules = [
          (name = "worker.js", esModule = embed "worker.js"),
          (name = "settings.js", esModule = embed "settings.js")])),
        (name = "internet", network = (allow = ["127.0.0.1/32"]))],
      sockets = [(name = "http", address = "${address}", http = (), service = "main")]);`,
  );
  const server = spawn(WORKERD, ["serve", config], { env: BASE_ENV, stdio: "inherit" });
  onTestFinished(async () => {
    if (server.kill("SIGKILL")) await once(server, "exit");
  });
  workerUrl = `http://${address}`;
  await vi.waitFor(() => call("/"), 60_000);
}

describe.each([
  'compatibilityDate = "2024-11-11"',
  'compatibilityDate = "2026-12-01"', // It has the timers of Node.js.
])("%s", (compatibility) => {
  beforeEach(() => startWorker(compatibility));

  test.each(["plain", "verifying"])("a %s client applies concurrent transfers", async (client) => {
    await callConcurrently(`/${client}/transfer/first`, 16);
    await callConcurrently(`/${client}/transfer/first`, 16); // Duplicates share their reads.
    await callConcurrently(`/${client}/transfer/later`, 1);
    expect(await ledger.read("/v1/kv/ann")).toBe("17");
  });

  test.each([
    ["a transfer", "/plain/transfer", "/v1/", "/plain/transfer"],
    ["a shared request", "/verifying/pair", "/v1/", "/verifying/transfer"],
    ["the holder of the pin's lock", "/storing/put", "store", "/storing/put"],
    ["a probe", "/failover/put", "/livez", "/failover/put"],
    ["a flush", "/plain/flush", "/v1/stream", "/plain/flush"],
    ["a flush before the timer", "/plain/flush", "/v1/stream", "/plain/awaitTimer"],
  ])("calls continue after the host abandons %s", async (_, abandoned, path, later) => {
    expect(await call(`${abandoned}/lost?abandon=${path}`)).toBe("abandoned");
    await setTimeout(1500); // A writer's timer is then overdue.
    await callConcurrently(`${later}/concurrent`, 8);
    await callConcurrently(`${later}/later`, 1);
  });

  test("a writer replaces a timer that has ended with its request", async () => {
    await call("/plain/buffer/first");
    await setTimeout(1500);
    expect(await call("/plain/awaitTimer/second")).toBe("done");
    expect(await ledger.read("/v1/kv/first")).toBe("done");
  });

  test("transfers succeed while other callers disconnect", async () => {
    for (let round = 0; round < 5; round++) {
      const disconnected = Array.from({ length: 16 }, (_, i) =>
        fetch(`${workerUrl}/verifying/transfer/lost${round}-${i}`, {
          signal: AbortSignal.timeout(5 + 5 * i),
        }).catch(() => undefined),
      );
      await callConcurrently(`/verifying/transfer/kept${round}-`, 8);
      await Promise.all(disconnected);
    }
  });
});
