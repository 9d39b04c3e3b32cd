import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { BASE_ENV, SCRIBE, freePort } from "../../../../../sdk/typescript/test/harness.js";

const PROGRAM = join(dirname(SCRIBE), "versitygw");
const ACCESS_KEY = "scribe";
const SECRET_KEY = "scribe-secret";

/** A real S3 server on loopback, with a bucket for the cold tier and one for the key store. */
export class S3 {
  /** Has a folder for each bucket, and a file for each object. */
  readonly dir = mkdtempSync(join(tmpdir(), "scribe-s3-"));
  private address = "";
  private process?: ChildProcess;

  /** Starts the server, on its previous port if it has run before, and waits until it responds. */
  async start(): Promise<this> {
    for (const bucket of ["tier", "erasure"])
      mkdirSync(join(this.dir, bucket), { recursive: true });
    this.address ||= `127.0.0.1:${await freePort()}`;
    const child = spawn(PROGRAM, ["--port", this.address, "--quiet", "posix", this.dir], {
      env: { ...BASE_ENV, ROOT_ACCESS_KEY: ACCESS_KEY, ROOT_SECRET_KEY: SECRET_KEY },
      stdio: ["ignore", "ignore", "pipe"],
    });
    this.process = child;
    let log = "";
    child.stderr.on("data", (chunk) => (log += String(chunk)));
    await once(child, "spawn");

    while (child.exitCode === null) {
      const response = await fetch(`http://${this.address}`, { method: "HEAD" }).catch(() => null);
      if (response) return this;
      await setTimeout(20);
    }
    throw new Error(`${PROGRAM} has exited: ${log}`);
  }

  /** Returns the variables that put a node's cold tier or its key store on this server. */
  envFor(store: "tier" | "erasure"): Record<string, string> {
    const prefix = `SCRIBE_${store.toUpperCase()}`;
    return {
      ...BASE_ENV,
      [`${prefix}_BACKEND`]: "s3",
      [`${prefix}_S3_BUCKET`]: store,
      [`${prefix}_S3_ENDPOINT`]: `http://${this.address}`,
      [`${prefix}_S3_PATH_STYLE`]: "true",
      [`${prefix}_S3_ACCESS_KEY_ID`]: ACCESS_KEY,
      [`${prefix}_S3_SECRET_ACCESS_KEY`]: SECRET_KEY,
    };
  }

  async kill(): Promise<void> {
    if (this.process?.kill("SIGKILL")) await once(this.process, "exit");
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.dir, { recursive: true });
  }
}
