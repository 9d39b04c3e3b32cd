// Builds and serves ./site with Next.js. Run it with `make test-frameworks`.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { Ledger, PACKAGE, freePort, run } from "../test/harness.js";

const SITE = join(PACKAGE, "frameworks/site");
const MODULES = join(PACKAGE, "frameworks/node_modules");
const NEXT = join(MODULES, "next/dist/bin/next");

/** Copies the built package, because a bundler treats a linked one as the application's source. */
function installPackage(): void {
  const target = join(MODULES, "scribe-ledger");
  rmSync(target, { recursive: true, force: true });
  for (const name of ["package.json", "dist"])
    cpSync(join(PACKAGE, name), join(target, name), { recursive: true });
}

test("pages build, and read the ledger for each request", { timeout: 600_000 }, async () => {
  const ledger = await new Ledger().start();
  onTestFinished(() => ledger.remove());
  await ledger.scribe("put", "greeting", "built");
  installPackage();
  onTestFinished(() => rmSync(join(SITE, ".next"), { recursive: true, force: true }));
  const env = {
    PATH: process.env.PATH,
    HOME: ledger.dir,
    NEXT_TELEMETRY_DISABLED: "1",
    // Next.js would otherwise ask a registry for any compiler that the lock file omits.
    NEXT_IGNORE_INCORRECT_LOCKFILE: "1",
    LEDGER_URL: ledger.url,
    LEDGER_KEY: ledger.key,
    LEDGER_TRUST: join(ledger.dir, "trust"),
  };
  await run(process.execPath, [NEXT, "build"], { cwd: SITE, env });

  const port = String(await freePort());
  const args = [NEXT, "start", "--hostname", "127.0.0.1", "--port", port];
  const server = spawn(process.execPath, args, { cwd: SITE, env, stdio: "inherit" });
  onTestFinished(async () => {
    if (server.kill("SIGKILL")) await once(server, "exit");
  });
  const render = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  await vi.waitFor(() => render("/"), 120_000);

  for (const greeting of ["first", "second"]) {
    await ledger.scribe("put", "greeting", greeting);
    for (const path of ["/", "/connected", "/edge"])
      expect(await render(path), path).toContain(`<p>${greeting}</p>`);
  }
});
