// Installs the package outside the checkout, and runs the docs and the example as they are printed.

import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, beforeEach, expect, test } from "vitest";
import { Ledger, PACKAGE, REPOSITORY, SCRIBE, run } from "./harness.js";

const INSTALL = ["install", "--no-save"];
// The install that builds a git dependency inherits only the environment.
const env = {
  ...process.env,
  npm_config_prefer_offline: "true",
  npm_config_audit: "false",
  npm_config_update_notifier: "false",
};
const read = (...path: string[]) => readFileSync(join(REPOSITORY, ...path), "utf8");
const guide = read("docs/guides/typescript.md");

let ledger: Ledger;
let project: string;

beforeEach(async () => {
  ledger = await new Ledger().withErasure().start();
  project = join(ledger.dir, "project");
  mkdirSync(project);
  writeFileSync(join(project, "ledger.pub"), await ledger.scribe("checkpoint", "--verifier-key"));
});
afterEach(() => ledger.remove());

const inProject = async (command: string, ...args: string[]) =>
  (await run(command, args, { cwd: project, env })).stdout;

/** Saves the code blocks of a part of a page, and returns the output that they promise. */
function extract(part: string, file: string): string {
  const code = [...part.matchAll(/^```[jt]s\n([^]*?)^```/gm)].map((match) => match[1]).join("");
  writeFileSync(join(project, file), code.replaceAll("http://127.0.0.1:8001", ledger.url));
  return [...code.matchAll(/console\.log.*; \/\/ (.*\n)/g)].map((match) => match[1]).join("");
}

async function runQuickStart(): Promise<void> {
  const want = extract(guide.slice(0, guide.indexOf("## Write and read")), "hello.mjs");
  expect(want).toBe("hello current\n");
  expect(await inProject("node", "hello.mjs")).toBe(want);
}

async function installTarball(type: "module" | "commonjs"): Promise<void> {
  // npm would run `prepare`, which rewrites files that other tests are using.
  const copy = join(ledger.dir, "copy");
  for (const name of ["dist", "README.md", "LICENSE"])
    cpSync(join(PACKAGE, name), join(copy, name), { recursive: true });
  const manifest = JSON.parse(read("sdk/typescript/package.json")) as object;
  writeFileSync(join(copy, "package.json"), JSON.stringify({ ...manifest, scripts: {} }));
  writeFileSync(join(project, "package.json"), JSON.stringify({ type }));
  await inProject(
    "npm",
    ...INSTALL,
    "./" + (await inProject("npm", "pack", "--silent", copy)).trim(),
  );
}

test("the tarball runs the README and the guide", async () => {
  await installTarball("module");
  await runQuickStart();

  extract(guide, "whole.ts");
  const want = extract(guide.slice(0, guide.indexOf("## Connect securely")), "guide.ts");
  const types = [
    "--typeRoots",
    join(PACKAGE, "node_modules/@types"),
    "--types",
    "node",
    "--skipLibCheck",
  ];
  await inProject(
    join(PACKAGE, "node_modules/.bin/tsc"),
    "--strict",
    "--module",
    "nodenext",
    ...types,
    "whole.ts",
    "guide.ts",
  );
  expect(await inProject("node", "guide.js")).toBe(want);

  expect(extract(read("README.md"), "readme.mjs")).toBe("ann signed in\n");
  expect(await inProject("node", "readme.mjs")).toBe("ann signed in\n");
  expect(await inProject("node", "readme.mjs")).toBe("ann signed in\n".repeat(2));
});

/** Checks that `require` works, and gives the same classes as `import`. */
async function runCommonJs(): Promise<void> {
  const program = `
    const { Client, ScribeError } = require("scribe-ledger");
    const { trustFile } = require("scribe-ledger/node");
    const verify = require("node:fs").readFileSync("ledger.pub");
    const client = new Client(${JSON.stringify(ledger.url)}, { verify, trust: trustFile("cjs.trust") });
    client.put("cjs", "loaded").then(async () => {
      const imported = await import("scribe-ledger");
      console.log((await client.get("cjs")).text(), imported.ScribeError === ScribeError);
    });`;
  writeFileSync(join(project, "main.cjs"), program);
  // With this flag, require cannot load an ES module, as under Jest.
  for (const flags of [[], ["--no-require-module"]])
    expect(await inProject("node", ...flags, "main.cjs")).toBe("loaded true\n");
}

test("the tarball works in a CommonJS project, with its types", async () => {
  await installTarball("commonjs");
  await runCommonJs();
  const program = `
    import { Client } from "scribe-ledger";
    import { trustFile } from "scribe-ledger/node";
    new Client("localhost", { trust: trustFile("file") });
    // @ts-expect-error
    trustFile(1);`;
  writeFileSync(join(project, "typed.ts"), program);
  const resolutions = { node10: "commonjs", node16: "node16", bundler: "esnext" };
  for (const [moduleResolution, module] of Object.entries(resolutions)) {
    const options = { moduleResolution, module, target: "es2022", strict: true, noEmit: true };
    // TypeScript 6 deprecates node10.
    const compilerOptions = { ...options, skipLibCheck: true, ignoreDeprecations: "6.0" };
    const config = { compilerOptions, files: ["typed.ts"] };
    writeFileSync(join(project, "tsconfig.json"), JSON.stringify(config));
    expect(await inProject(join(PACKAGE, "node_modules/.bin/tsc"))).toBe("");
  }
});

test("a git URL runs the quick start and the example", async () => {
  const clone = join(ledger.dir, "clone");
  for (const name of [
    "package.json",
    ".gitignore",
    "sdk/typescript/src",
    "sdk/typescript/package.json",
    "sdk/typescript/tsconfig.build.json",
  ]) {
    cpSync(join(REPOSITORY, name), join(clone, name), { recursive: true });
  }
  const git = (...args: string[]) =>
    run("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], {
      cwd: clone,
    });
  await git("init");
  await git("add", ".");
  await git("commit", "--no-gpg-sign", "-m", "snapshot");
  for (const name of ["package.json", "audit-trail.ts"])
    writeFileSync(join(project, name), read("examples/audit-trail", name));
  await inProject("npm", ...INSTALL, `git+${pathToFileURL(clone).href}`);
  await runQuickStart();
  await runCommonJs();

  const readme = read("examples/audit-trail/README.md");
  for (const [, args] of readme.matchAll(/^scribe ((?:key|index|tenant) .*)/gm))
    await ledger.scribe(...args.split(" "));
  for (const name of ["admin", "signup", "expiry", "backend", "acme"])
    cpSync(join(ledger.dir, `${name}-access.key`), join(project, `${name}-access.key`));
  const output = await inProject("npm", "start", "--silent", "--", ledger.url, "ledger.pub");
  expect(output).toBe(/```text\n([^]*?)```/.exec(readme)?.[1]);
  await inProject(SCRIBE, "verify", "--proof", "evidence.html", "--verifier-key", "ledger.pub");
  const getFirst = (tenant: string, folder: string) =>
    ledger.scribe(
      "get",
      `${tenant}/events/1`,
      "--access-key-file",
      join(folder, `${tenant}-access.key`),
    );
  expect(await getFirst("globex", ledger.dir)).toContain('"actor":"alice"');
  await expect(getFirst("initech", project)).rejects.toThrow(/access key/);
}, 300_000);
