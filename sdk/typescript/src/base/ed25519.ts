import { ScribeError } from "../errors.js";
import { native } from "./native.js";
import { webCrypto } from "./sha256.js";

/** Reports whether `signature` is a valid Ed25519 signature (RFC 8032) of `message`. */
export type Ed25519Verify = (
  signature: Uint8Array,
  message: Uint8Array,
  publicKey: Uint8Array,
) => boolean | Promise<boolean>;

let fallback: Ed25519Verify | undefined;

/**
 * Supplies the signature check for runtimes in which WebCrypto is missing or lacks Ed25519, such as
 * a page on plain HTTP. It applies to all clients and checks, and has no effect elsewhere.
 */
export function setEd25519Fallback(verify: Ed25519Verify | undefined): void {
  fallback = verify;
}

/** Throws if the runtime certainly cannot check a signature. */
export function requireEd25519(): void {
  if (native.verifyEd25519 ?? fallback ?? webCrypto()) return;
  throw new ScribeError(
    "cannot verify: WebCrypto is missing; serve the page over HTTPS or from localhost, or call setEd25519Fallback",
  );
}

export const verifyEd25519: Ed25519Verify = async (signature, message, publicKey) => {
  const verdict = native.verifyEd25519?.(signature, message, publicKey);
  if (verdict !== undefined) return verdict;

  requireEd25519();
  const subtle = webCrypto();
  const key = await subtle
    ?.importKey("raw", publicKey as BufferSource, "Ed25519", false, ["verify"])
    .catch((cause: unknown) => {
      if (fallback) return undefined;
      throw new ScribeError("cannot verify: WebCrypto lacks Ed25519; update the browser", {
        cause,
      });
    });
  if (subtle && key) {
    return subtle.verify("Ed25519", key, signature as BufferSource, message as BufferSource);
  }
  // Libraries throw on a signature of the wrong length, and only `true` may count as valid.
  return signature.length === 64 && (await fallback?.(signature, message, publicKey)) === true;
};
