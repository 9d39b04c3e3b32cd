// Copies the built package into the project in the working directory, and makes the project depend on
// the copy. A folder is the only source outside a registry that npm, pnpm, Yarn, Bun and Deno all
// install: Deno takes no tarball, and Bun and pnpm do not build a git dependency by default.

import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

const SOURCE = dirname(fileURLToPath(import.meta.url));
const COPY = "third_party/scribe-ledger";

function readManifest(file) {
  const text = readFileSync(file, "utf8");
  try {
    return { manifest: JSON.parse(text), indent: /^[ \t]+/m.exec(text)?.[0] };
  } catch (error) {
    throw new Error(`${file} is not valid JSON: ${error.message}`);
  }
}

function writeManifest(file, manifest, indent = "  ") {
  writeFileSync(file, JSON.stringify(manifest, null, indent) + "\n");
}

/** Replaces the copy of the package, and returns its version. */
function copyPackage() {
  rmSync(COPY, { recursive: true, force: true });
  for (const name of ["dist", "LICENSE"])
    cpSync(join(SOURCE, name), join(COPY, name), { recursive: true });

  // For a folder, package managers would install the development tools and try to build again.
  const { manifest } = readManifest(join(SOURCE, "package.json"));
  delete manifest.scripts;
  delete manifest.devDependencies;
  writeManifest(join(COPY, "package.json"), manifest);

  // Most projects ignore every folder named dist, and would commit an empty package.
  writeFileSync(join(COPY, ".gitignore"), "!/dist/\n");
  return manifest.version;
}

function main() {
  if (process.argv.length > 2)
    throw new Error("expected no arguments; run this script in the folder of your project");
  // The build writes this file last.
  if (!existsSync(join(SOURCE, "dist/cjs/package.json")))
    throw new Error(`the package is not built; run npm ci --prefix ${SOURCE}`);

  const project = existsSync("package.json") ? readManifest("package.json") : { manifest: {} };
  if (project.manifest.name === "scribe-ledger")
    throw new Error("this is the package's own folder; run this script in that of your project");

  const version = copyPackage();
  project.manifest.dependencies ??= {};
  project.manifest.dependencies["scribe-ledger"] = `file:./${COPY}`;
  writeManifest("package.json", project.manifest, project.indent);
  process.stdout.write(
    `Copied scribe-ledger ${version} to ${COPY}. Now install the dependencies; Yarn 1 needs --force to upgrade.\n`,
  );
}

try {
  main();
} catch (error) {
  process.stderr.write(`vendor.js: ${error.message}\n`);
  process.exitCode = 1;
}
