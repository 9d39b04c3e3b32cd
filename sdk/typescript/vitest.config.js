import { join } from "node:path";
import { defineConfig } from "vitest/config";

const built = (path) => join(import.meta.dirname, "dist", path);

export default defineConfig({
  // Tests also import single modules, whose classes differ from those in dist/bundle. The programs
  // that tests start use that bundle.
  resolve: {
    alias: { "scribe-ledger/node": built("node/index.js"), "scribe-ledger": built("index.js") },
  },
  test: {
    // Generous, because a busy machine must not fail a test.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    isolate: false,
    dir: "test",
    setupFiles: ["test/recordrejections.mjs"],
    env: { AWS_EC2_METADATA_DISABLED: "true" },
    // The tests use the built package as it is.
    server: { deps: { external: [/\/dist\//] } },
  },
});
