// The primitives of Node.js that are several times cheaper than their portable equivalents. Each
// has the same results as the portable code at its call site. The builds of the console and of the
// evidence page omit this module.

import { RecentMap } from "./recent.js";
import { builtIn, isNodeJs } from "./runtime.js";

/** An incremental SHA-256. */
export interface HashStream {
  update(data: Uint8Array): HashStream;
  digest(): Uint8Array;
}

interface Native {
  /** Returns the hash in hex. A string has one character per byte, here and below. */
  sha256(data: Uint8Array | string): string;
  createSha256(): HashStream;
  /** Returns undefined if Node.js cannot use the key. */
  verifyEd25519(signature: Uint8Array, message: Uint8Array, key: Uint8Array): boolean | undefined;
  toByteString(bytes: Uint8Array): string;
  toHex(bytes: string): string;
  fromHex(hex: string): string;
}

/** More than the keys of a ledger and its witnesses. */
const CACHED_KEYS = 64;

/** It is empty in other runtimes, whose imitations of Node.js may judge a signature differently. */
export const native: Partial<Native> = /* @__PURE__ */ loadNative();

function loadNative(): Partial<Native> {
  if (!isNodeJs()) return {};

  const crypto = builtIn<typeof import("node:crypto")>("node:crypto");
  const { Buffer } = builtIn<typeof import("node:buffer")>("node:buffer");
  const view = (bytes: Uint8Array) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const keys = new RecentMap<string, ReturnType<typeof crypto.createPublicKey>>(CACHED_KEYS);

  function importKey(raw: Uint8Array) {
    const x = view(raw).toString("base64url");
    const cached = keys.get(x);
    if (cached) return cached;

    try {
      const key = crypto.createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x }, format: "jwk" });
      keys.set(x, key);
      return key;
    } catch {
      return undefined;
    }
  }

  return {
    sha256: (data) =>
      crypto.hash("sha256", typeof data === "string" ? Buffer.from(data, "latin1") : data),
    createSha256: () => crypto.createHash("sha256"),
    verifyEd25519(signature, message, raw) {
      const key = importKey(raw);
      return key && crypto.verify(null, message, key, signature);
    },
    toByteString: (bytes) => view(bytes).toString("latin1"),
    toHex: (bytes) => Buffer.from(bytes, "latin1").toString("hex"),
    fromHex: (hex) => Buffer.from(hex, "hex").toString("latin1"),
  };
}
