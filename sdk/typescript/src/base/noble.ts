// The only module that imports a dependency. finish.js bundles that dependency into its build.

export { sha256 } from "@noble/hashes/sha2.js";
export { bytesToHex } from "@noble/hashes/utils.js";
