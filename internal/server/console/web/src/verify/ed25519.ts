// Loaded only where the browser withholds WebCrypto, or lacks Ed25519.

import { hashes, verify } from "@noble/ed25519";
import { sha512 } from "@noble/hashes/sha2.js";
import type { Ed25519Verify } from "scribe-ledger";

hashes.sha512 = sha512;

export const verifySignature: Ed25519Verify = (signature, message, publicKey) =>
  verify(signature, message, publicKey, { zip215: false });
