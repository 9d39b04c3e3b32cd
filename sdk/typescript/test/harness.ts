import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type RequestListener, createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Fetch } from "scribe-ledger";

export const PACKAGE = resolve(fileURLToPath(import.meta.url), "../..");
export const REPOSITORY = resolve(PACKAGE, "../..");
const NODE = resolve(process.env.TEST_SCRIBE_NODE ?? join(REPOSITORY, ".bin/scribe-node"));
export const SCRIBE = join(dirname(NODE), "scribe");

export const run = promisify(execFile);
/** What every process gets that does not inherit the environment. */
export const BASE_ENV = { AWS_EC2_METADATA_DISABLED: "true" };

export interface Vector {
  name: string;
  keys: string[];
  request: Partial<Record<string, string>> & {
    changes?: string[];
    keys_b64?: string[];
    befores?: string[];
    eq?: string[];
  };
  proof: string;
  want?: unknown;
  reject?: boolean;
}

export function loadVectors<T = Vector>(kind: string): T[] {
  return JSON.parse(readFileSync(join(REPOSITORY, `sdk/testdata/${kind}.json`), "utf8")) as T[];
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
}

/** Serves HTTP on a free loopback port. */
export async function serve(
  listener?: RequestListener,
): Promise<{ url: string; port: number; close: () => void }> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}`,
    port,
    close: () => server.close().closeAllConnections(),
  };
}

export async function freePort(): Promise<number> {
  const { port, close } = await serve();
  close();
  return port;
}

/** Returns the body of one of the ledger's problems. */
export function problemOf(code: string, members: object = {}): string {
  return JSON.stringify({ type: `urn:scribe:problem:${code}`, code, ...members });
}

/** Returns a fetch that passes the bodies of responses to matching URLs through `edit`. */
export function tampering(pattern: RegExp, edit: (body: string) => string): Fetch {
  return async (url, init) => {
    const response = await fetch(url, init);
    if (!pattern.test(url)) return response;
    const body = Buffer.from(await response.arrayBuffer()).toString("latin1");
    return new Response(Buffer.from(edit(body), "latin1"), response);
  };
}

/** Returns a fetch that has no state proofs, like an archive reader. Clients then use the JSON proofs. */
export function jsonOnly(next: Fetch = fetch): Fetch {
  return async (url, init) => {
    if (!url.includes("/v1/proof/state")) return next(url.replace(/&view=[\w-]*/, ""), init);
    const headers = { "content-type": "application/problem+json" };
    return new Response(problemOf("proof_unavailable"), { status: 409, headers });
  };
}

/** Adds a made-up signature to the checkpoint of an evidence document. */
export function cosigned(json: string, name: string): string {
  const document = JSON.parse(json) as { checkpoint: string };
  document.checkpoint += `— ${name} ${btoa("x".repeat(76))}\n`;
  return JSON.stringify(document);
}

/** A real node with a temporary directory. */
export class Ledger {
  readonly dir = mkdtempSync(join(tmpdir(), "scribe-ts-"));
  url = "";
  /** The verifier key. */
  key = "";
  /** Reaches the node, for example with a private CA. */
  fetch: Fetch = fetch;
  flags: string[] = [];
  env: Record<string, string> = {};
  private addresses: string[] = [];
  private process?: ChildProcess;

  /** Gives the node a master key, so that it accepts subjects. Call it before `start`. */
  withErasure(): this {
    const file = join(this.dir, "master.key");
    writeFileSync(file, randomBytes(32).toString("base64"), { mode: 0o600 });
    this.flags.push("--master-key-file", file);
    return this;
  }

  /** Starts the node, on its previous ports if it has run before, and waits until it signs. */
  async start(): Promise<this> {
    const isNew = !this.url;
    for (let tries = 1; ; tries++) {
      if (isNew)
        this.addresses = [await freePort(), await freePort()].map((port) => `127.0.0.1:${port}`);
      const [http, raft] = this.addresses;
      this.url = `${this.flags.includes("--tls-cert-file") ? "https" : "http"}://${http}`;
      const args = [
        "--data-dir",
        join(this.dir, "data"),
        "--listen",
        http,
        "--raft-listen",
        raft,
        "--log-level",
        "error",
      ];
      const child = (this.process = spawn(NODE, [...args, ...this.flags], {
        env: { ...BASE_ENV, ...this.env },
        stdio: ["ignore", "ignore", "pipe"],
      }));
      let log = "";
      child.stderr.on("data", (chunk) => (log += String(chunk)));
      await once(child, "spawn");
      while (child.exitCode === null) {
        this.key = (await this.read("/readyz")) && (await this.read("/checkpoint/key")).trim();
        if (this.key) return this;
        await setTimeout(20);
      }
      // Another process may have taken a port.
      if (tries === 3) throw new Error(`${NODE} has exited: ${log}`);
    }
  }

  async kill(): Promise<void> {
    if (this.process?.kill("SIGKILL")) await once(this.process, "exit");
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.dir, { recursive: true });
  }

  /** Runs the scribe command against the node, and returns its output. */
  async scribe(...args: string[]): Promise<string> {
    const env = {
      ...BASE_ENV,
      SCRIBE_ENDPOINT: this.url,
      HOME: this.dir,
      XDG_CONFIG_HOME: this.dir,
    };
    return (await run(SCRIBE, args, { cwd: this.dir, env })).stdout;
  }

  /** Returns the body of a successful GET, or "". */
  async read(path: string): Promise<string> {
    const response = await this.fetch(this.url + path, {}).catch(() => undefined);
    const body = await response?.text();
    return response?.ok && body ? body : "";
  }
}
