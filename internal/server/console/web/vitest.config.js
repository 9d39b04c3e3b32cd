import { join } from "node:path";
import { defineConfig } from "vitest/config";

export default defineConfig({
  resolve: {
    dedupe: ["@noble/hashes"], // The SDK's sources use the console's copy.
    alias: {
      "scribe-ledger": join(import.meta.dirname, "../../../../sdk/typescript/src/index.ts"),
    },
  },
  test: {
    // Generous, because a busy machine must not fail a test.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    // All files share one process and one browser.
    isolate: false,
    fileParallelism: false,
    dir: "test",
    env: { AWS_EC2_METADATA_DISABLED: "true" },
  },
});
