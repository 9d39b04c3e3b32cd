// Bundles the console into ../dist. With --check, it fails if ../dist differs from the result.
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { TextEncoder } from "node:util";
import process from "node:process";
import { build } from "esbuild";
import { minify } from "terser";

const ROOT = import.meta.dirname;
const DIST = join(ROOT, "../dist");
const read = (...path) => readFileSync(join(ROOT, ...path));

// esbuild loads all that a package exports together. This moves the checks of evidence files into
// the chunk of src/verify/template.ts, and keeps the page's template out of the SDK's chunk.
const splitTemplate = {
  name: "split-template",
  setup({ onResolve }) {
    const path = join(ROOT, "../../../../sdk/typescript/src/evidence/file.ts");
    onResolve({ filter: /^scribe-ledger$/ }, ({ importer }) =>
      basename(importer) === "template.ts" ? { path } : undefined,
    );
    onResolve({ filter: /^\.\/evidence\/(file|html)\.js$/ }, () => ({
      external: true,
      sideEffects: false,
    }));
  },
};

// esbuild cannot drop the methods and options of Client that the console never uses. To keep the
// bundle within its budget, this omits such methods, and the modules behind the largest options,
// whose classes become empty.
const UNUSED_METHODS =
  "statement postedStatement openHolds #statementSource increase sweep " +
  "plaintextVersions putStream add batch transact writer addIndex rebuildIndex " +
  "dropIndex erase hold release describeSubject audited createTenant tenant tenants closeTenant " +
  "issueAccessKey revokeAccessKey subjectRecords acceptLoss erasureReceipt putJson watchBatches " +
  "getStream #writeBatch #subjects transfer transferMany #transfers holdTenant " +
  "releaseTenant setRetention expire resumeExpiry subjects reserve capture void " +
  "limitAccount freezeAccount unfreezeAccount closeAccount reopenAccount #changeTerms";
// The console never reaches these methods of the SDK's other classes.
const UNUSED_HELPERS = {
  reader: "getStream openValue oldestFirst",
  "proven.reader": "getStream oldestFirst watch", // Only its plain client watches.
  "proven.feed": "verifyEvent verifyErasure isProvable rewind enterCluster",
  "proven.trust": "acceptLoss recordLoss replacePin awaitCosigned", // It has no witness policy.
  "proven.signers": "replaceGiven revives rememberSigners", // Its key is not in a file.
  "proven.storedtrust": "discardPin",
};
const UNUSED = [
  "unflushed",
  "http.upload",
  "proven.sharedhashes",
  "proven.signedtime",
  "proven.audits",
  "verify.policy",
];

/** Returns the source of a module without some methods, whose names are separated by spaces. */
function readWithoutMethods(path, names) {
  const start = `^  (private )?(async |get )?\\*?(${names.replaceAll(" ", "|")})[(<]`;
  // A signature in an interface has no body, so it must not match up to the end of a later method.
  const body = "((?!^})[^])*?^  }$";
  return readFileSync(path, "utf8").replace(new RegExp(start + body, "gm"), "");
}

const omitUnused = {
  name: "omit-unused",
  setup({ onLoad }) {
    onLoad({ filter: /typescript.src.client\.ts$/ }, ({ path }) => {
      const source = readWithoutMethods(path, UNUSED_METHODS);
      // The type checker already checks the names of the console's options, and it sets no answerLog.
      const unusedChecks = /^ *(checkOptions\(|checkArgument\(.*"answer).*\);$/gm;
      return { contents: source.replace(unusedChecks, ""), loader: "ts" };
    });
    for (const [module, names] of Object.entries(UNUSED_HELPERS)) {
      onLoad({ filter: new RegExp(`typescript.src.${module}\\.ts$`) }, ({ path }) => ({
        contents: readWithoutMethods(path, names),
        loader: "ts",
      }));
    }
    // The console never runs in Node.js.
    onLoad({ filter: /typescript.src.base.native\.ts$/ }, () => ({
      contents: "export const native = {};",
    }));
    onLoad({ filter: /typescript.src.http.direct\.ts$/ }, () => ({
      contents: "export const chooseSend = (send) => send ?? fetch;",
    }));
    // A browser shows neither the requests of its fetch nor the cause of their failure.
    onLoad({ filter: /typescript.src.http.sendings\.ts$/ }, () => ({
      contents: `export class Sendings {
        count = 0; observe(_, send) { return send(); } showsUnsent() { return false; } }`,
    }));
    // The console keeps no answers.
    onLoad({ filter: /typescript.src.proven.answerlog\.ts$/ }, () => ({
      contents: `export const UNLIMITED = "";
        export class AnswerLog { keep() {} finish() {} warnIfEmpty() {} }`,
    }));
    onLoad({ filter: /typescript.src.options\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8").replace(/^export const KNOWN = [^]*?^}.*$/m, ""),
      loader: "ts",
    }));
    // The console has one endpoint, so there is no other to prefer if that hangs.
    onLoad({ filter: /typescript.src.http.watchdog\.ts$/ }, () => ({
      contents: "export class Watchdog { monitor() { return () => {}; } }",
    }));
    // Nor is there another that a failover could have replaced.
    onLoad({ filter: /typescript.src.http.generations\.ts$/ }, () => ({
      contents: `export const OUTDATED = "";
        export class Generations { observe() {} forget() {} isOutdated() { return false; } }`,
    }));
    onLoad({ filter: new RegExp(`typescript.src.(${UNUSED.join("|")})\\.ts$`) }, ({ path }) => {
      const names = readFileSync(path, "utf8").match(
        /(?<=^export (async )?(function\*?|class) )\w+/gm,
      );
      return {
        contents: `function omitted() { if (!new.target) throw new Error("build.js omits this part of the SDK"); }
          export { ${names.map((name) => `omitted as ${name}`).join()} };`,
      };
    });
  },
};

const { outputFiles } = await build({
  absWorkingDir: ROOT,
  entryPoints: { console: "src/main.tsx" },
  outdir: DIST,
  bundle: true,
  splitting: true, // a dynamic import gets a file of its own
  minify: true,
  format: "esm",
  target: ["chrome111", "firefox115", "safari16.4"],
  legalComments: "none",
  // The SDK's sources use the console's copy, so the SDK's tools need not be installed.
  alias: { "@noble/hashes": "@noble/hashes" },
  plugins: [splitTemplate, omitUnused],
  write: false,
});

// Terser's output compresses about 3% better than that of esbuild's minifier alone.
async function shrink({ path, contents, text }) {
  if (!path.endsWith(".js")) return contents;
  const options = { module: true, ecma: 2020, compress: { passes: 3 } };
  const { code } = await minify(text, { ...options, format: { ascii_only: true } });
  return new TextEncoder().encode(code + "\n");
}

const bundled = [];
for (const file of outputFiles) bundled.push([basename(file.path), await shrink(file)]);

const licenses = Object.keys(JSON.parse(read("package.json")).dependencies).map(
  (name) => `${name}\n\n${read("node_modules", name, "LICENSE")}`,
);

const files = new Map([
  ...bundled,
  ...readdirSync(join(ROOT, "public")).map((name) => [name, read("public", name)]),
  ["licenses.txt", new TextEncoder().encode(licenses.join("\n\n"))],
]);

if (process.argv.includes("--check")) {
  const names = readdirSync(DIST);
  const isCurrent = (name) => files.has(name) && read("../dist", name).equals(files.get(name));
  if (names.length !== files.size || !names.every(isCurrent)) {
    process.stderr.write("the console's bundle is out of date; run `make console` and commit it\n");
    process.exit(1);
  }
} else {
  rmSync(DIST, { recursive: true, force: true });
  mkdirSync(DIST);
  for (const [name, contents] of files) writeFileSync(join(DIST, name), contents);
}
