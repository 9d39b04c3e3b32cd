// Cosignatures, as specified by C2SP tlog-cosignature.

import { type ByteString, fromByteString, toBytes } from "../base/bytes.js";
import { verifyEd25519 } from "../base/ed25519.js";
import { ByteReader } from "./record.js";

export const COSIGNATURE_KEY = "\x04";

export async function isCosignature(key: ByteString, bytes: ByteString, body: string) {
  const reader = new ByteReader(bytes);
  const [seconds, signature] = [reader.uint64(), reader.bytes(64)];
  if (reader.remaining !== 0 || seconds === 0n || seconds > 1n << 62n) return false;
  const message = toBytes(`cosignature/v1\ntime ${seconds}\n${body}`);
  return verifyEd25519(fromByteString(signature), message, fromByteString(key));
}
