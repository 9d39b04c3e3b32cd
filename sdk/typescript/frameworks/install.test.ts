// Follows the installation in docs/guides/typescript.md with each package manager. Run it with
// `make test-frameworks`.

import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Ledger, PACKAGE, REPOSITORY, run, serve } from "../test/harness.js";

const MODULES = join(PACKAGE, "frameworks/node_modules");

/** Returns a program from the package for this platform. No install script has linked it. */
function nativeProgram(scope: string, file: string): string {
  const [platform] = readdirSync(join(MODULES, scope)).sort();
  return join(MODULES, scope, platform, file);
}

const MANAGERS = [
  { name: "npm", command: "npm", program: join(MODULES, "npm/bin/npm-cli.js"), runner: "node" },
  { name: "pnpm", command: "pnpm", program: nativeProgram("@pnpm", "pnpm"), runner: "node" },
  { name: "Yarn 1", command: "yarn", program: join(MODULES, "yarn/bin/yarn.js"), runner: "node" },
  {
    name: "Yarn 4",
    command: "yarn",
    program: join(MODULES, "@yarnpkg/cli-dist/bin/yarn.js"),
    runner: "yarn node",
  },
  { name: "Bun", command: "bun", program: nativeProgram("@oven", "bin/bun"), runner: "bun" },
  {
    name: "Deno",
    command: "deno",
    program: nativeProgram("@deno", "deno"),
    runner:
      "deno run --allow-net --allow-read --allow-write --allow-sys=uid --allow-run=flock --allow-env",
  },
];

const guide = readFileSync(join(REPOSITORY, "docs/guides/typescript.md"), "utf8");
const [buildLine, copyLine, installLine] = guide.split("```console\n")[1].split("\n");
const installCommands = installLine.split(/ +# or |, /);

let ledger: Ledger;
let clone: string;

const shell = (line: string, cwd: string, env = process.env) =>
  run("sh", ["-ec", line.replaceAll("/path/to/clone", clone)], { cwd, env });
const newProject = () => mkdtempSync(join(ledger.dir, "project-"));

beforeAll(async () => {
  ledger = await new Ledger().start();
  clone = join(ledger.dir, "clone");
  const sources = ["src", "LICENSE", "vendor.js", "tsconfig.build.json"];
  for (const name of [...sources, "package.json", "package-lock.json"])
    cpSync(join(PACKAGE, name), join(clone, "sdk/typescript", name), { recursive: true });

  await shell(buildLine, newProject(), {
    ...process.env,
    npm_config_prefer_offline: "true",
    npm_config_audit: "false",
    npm_config_update_notifier: "false",
  });
}, 600_000);
afterAll(() => ledger.remove());

/** Returns an environment with its own home, in which a registry has no package. */
async function isolatedEnv(command: string, program: string): Promise<NodeJS.ProcessEnv> {
  const registry = await serve((_, response) => response.writeHead(404).end());
  onTestFinished(registry.close);

  const home = mkdtempSync(join(ledger.dir, "home-"));
  writeFileSync(join(home, command), `#!/bin/sh\nexec "${program}" "$@"\n`, { mode: 0o755 });
  writeFileSync(join(home, ".npmrc"), `registry=${registry.url}\n`);
  writeFileSync(
    join(home, ".yarnrc"),
    `registry "${registry.url}"\ndisable-self-update-check true\n`,
  );
  return {
    HOME: home,
    PATH: [home, dirname(process.execPath), process.env.PATH].join(":"),
    DENO_NO_UPDATE_CHECK: "1",
    DO_NOT_TRACK: "1",
    YARN_ENABLE_NETWORK: "0",
    YARN_ENABLE_TELEMETRY: "0",
    npm_config_audit: "false",
    npm_config_update_notifier: "false",
    pnpm_config_update_notifier: "false",
  };
}

test.each(MANAGERS)("$name installs a verifying client", async (manager) => {
  const { name, command, program, runner } = manager;
  const project = newProject();
  const env = await isolatedEnv(command, program);
  expect(installCommands).toContain(`${command} install`);
  await shell(copyLine, project, env);
  await shell(`${command} install`, project, env);

  const script = `
    import { Client } from "scribe-ledger";
    import { trustFile } from "scribe-ledger/node";
    const options = { verify: ${JSON.stringify(ledger.key)}, trust: trustFile("ledger.trust") };
    const client = new Client(${JSON.stringify(ledger.url)}, options);
    await client.put("manager", "${command}", { prove: true });
    const entry = await client.get("manager");
    console.log(entry.text(), entry.proven);`;
  writeFileSync(join(project, "main.mjs"), script);
  const { stdout } = await shell(`${runner} main.mjs`, project, env);
  expect(stdout).toBe(`${command} current\n`);
  expect(existsSync(join(project, "ledger.trust"))).toBe(true);

  // An upgrade replaces the copy. A manager that kept the old code would keep its faults.
  await shell(copyLine, project, env);
  const dist = join(project, "third_party/scribe-ledger/dist");
  for (const build of ["bundle", "cjs"])
    appendFileSync(join(dist, build, "index.js"), 'console.log("upgraded");\n');
  await shell(`${command} install ${name === "Yarn 1" ? "--force" : ""}`, project, env);
  expect((await shell(`${runner} main.mjs`, project, env)).stdout).toContain("upgraded\n");
});

test("a copy replaces the earlier one, keeps the manifest, and is not ignored by git", async () => {
  const project = newProject();
  const manifest = (dependencies: object) =>
    JSON.stringify({ name: "shop", dependencies }, null, "\t") + "\n";
  const stale = join(project, "third_party/scribe-ledger/dist/stale.js");
  mkdirSync(dirname(stale), { recursive: true });
  writeFileSync(stale, "");
  writeFileSync(join(project, "package.json"), manifest({ other: "1" }));
  writeFileSync(join(project, ".gitignore"), "dist\n");

  await shell(copyLine, project);
  expect(existsSync(stale)).toBe(false);
  expect(readFileSync(join(project, "package.json"), "utf8")).toBe(
    manifest({ other: "1", "scribe-ledger": "file:./third_party/scribe-ledger" }),
  );
  const { stdout } = await shell("git init -q; git ls-files --others --exclude-standard", project);
  expect(stdout).toContain("third_party/scribe-ledger/dist/index.js\n");
});

test("a failed copy names the cause and writes nothing", async () => {
  const project = newProject();
  await expect(shell(`${copyLine} elsewhere`, project)).rejects.toThrow("expected no arguments");

  writeFileSync(join(project, "package.json"), "{");
  await expect(shell(copyLine, project)).rejects.toThrow("package.json is not valid JSON");

  cpSync(join(PACKAGE, "package.json"), join(project, "package.json"));
  await expect(shell(copyLine, project)).rejects.toThrow("the package's own folder");

  cpSync(join(PACKAGE, "vendor.js"), join(project, "vendor.js"));
  await expect(shell("node vendor.js", project)).rejects.toThrow("the package is not built");
  expect(existsSync(join(project, "third_party"))).toBe(false);
});
