// Completes the two builds that tsc has written to dist, and adds a third.
//
// It bundles @noble/hashes into each. That library is only an ES module, which Jest's default
// configuration cannot load, and a copy of this package must install without a registry.

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { findPackageJSON } from "node:module";
import { dirname, join } from "node:path";
import { build } from "esbuild";

const ROOT = dirname(import.meta.dirname);
const FOLDERS = { esm: "dist", cjs: "dist/cjs" };

const library = dirname(findPackageJSON("@noble/hashes", import.meta.url));
const { version } = JSON.parse(readFileSync(join(library, "package.json"), "utf8"));
const license = readFileSync(join(library, "LICENSE"), "utf8");

for (const [format, folder] of Object.entries(FOLDERS)) {
  await build({
    absWorkingDir: ROOT,
    entryPoints: ["src/base/noble.ts"],
    outdir: join(folder, "base"),
    bundle: true,
    format,
    target: "es2022",
    banner: { js: `/*! @noble/hashes ${version}\n\n${license}\n*/` },
  });
  // These types name the library, which users do not install. No other declaration imports them.
  rmSync(join(ROOT, folder, "base/noble.d.ts"));
}

// A runtime spends more time on finding and linking some 170 modules than on their code, so it gets
// them as one chunk. Both entries share that chunk, or their classes would differ. Bundlers get the
// separate modules, of which they can omit more.
await build({
  absWorkingDir: ROOT,
  entryPoints: { index: "dist/index.js", node: "dist/node/index.js" },
  outdir: "dist/bundle",
  bundle: true,
  splitting: true,
  format: "esm",
  target: "es2022",
  external: ["node:*"],
  legalComments: "inline",
});

// vendor.js takes this file as the sign of a complete build.
writeFileSync(join(ROOT, FOLDERS.cjs, "package.json"), JSON.stringify({ type: "commonjs" }));
