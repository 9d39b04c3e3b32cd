import { dirname } from "node:path";

export default {
  // The tsconfig.json above this root maps the package to its sources.
  turbopack: { root: dirname(import.meta.dirname) },
  experimental: {
    cpus: 1,
    agentUpgrade: false, // A build would otherwise ask the internet for advisories.
  },
};
