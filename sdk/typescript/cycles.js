// Fails if the modules in the given folders import each other in a cycle, even if only for types.
import { readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import ts from "typescript";

const acyclic = new Set();

function checkImports(file, importers) {
  if (acyclic.has(file)) return;
  const chain = [...importers, file];
  if (importers.includes(file)) {
    process.stderr.write(`import cycle: ${chain.slice(chain.indexOf(file)).join(" -> ")}\n`);
    process.exit(1);
  }
  for (const { fileName } of ts.preProcessFile(readFileSync(file, "utf8")).importedFiles)
    if (fileName.startsWith("."))
      checkImports(join(dirname(file), fileName.replace(/\.js$/, ".ts")), chain);
  acyclic.add(file);
}

for (const folder of process.argv.slice(2))
  for (const name of readdirSync(folder, { recursive: true }))
    if (name.endsWith(".ts")) checkImports(join(folder, name), []);
