import { defineConfig } from "vitest/config";

export default defineConfig({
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
