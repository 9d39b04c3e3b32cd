// SHA-256 of the ledger's encodings, computed by Node.js or else by @noble/hashes. WebCrypto cannot
// hash a stream, and each of its asynchronous digests takes many times longer than a Merkle node.

import type { ByteString } from "./bytes.js";
import { type HashStream, native } from "./native.js";
import * as noble from "./noble.js";

/** A SHA-256 hash as 64 lower-case hex digits. */
export type Hash = string;

export const EMPTY_HASH = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

/** The size from which WebCrypto is faster than the library. */
const NATIVE_BYTES = 4096;

/** Holds a Merkle node or a typical record. */
const PENDING_BYTES = 256;

export function isHash(text: string): boolean {
  return text.length === 64 && !/[^0-9a-f]/.test(text);
}

/** An incremental hash. It collects small parts, because each call of the library has a cost. */
export class Sha256 {
  /** The number of bytes hashed. */
  size = 0;
  private readonly pending = new Uint8Array(PENDING_BYTES);
  private pendingSize = 0;
  /** Has hashed the bytes before the pending ones. A short input needs none. */
  private stream?: HashStream;

  update(data: Uint8Array | ByteString): this {
    if (typeof data === "string") {
      for (let i = 0; i < data.length; i++) this.byte(data.charCodeAt(i));
      return this;
    }
    if (this.pendingSize + data.length <= PENDING_BYTES) {
      this.pending.set(data, this.pendingSize);
      this.pendingSize += data.length;
    } else {
      // The library rejects a Buffer of another realm, as under Jest or jsdom.
      this.flush().update(new Uint8Array(data.buffer, data.byteOffset, data.length));
    }
    this.size += data.length;
    return this;
  }

  byte(value: number): this {
    if (this.pendingSize === PENDING_BYTES) this.flush();
    this.pending[this.pendingSize++] = value;
    this.size++;
    return this;
  }

  /** Adds the 32 bytes of a hash. */
  hash(hash: Hash): this {
    for (let i = 0; i < 64; i += 2) {
      this.byte((hexValue(hash.charCodeAt(i)) << 4) | hexValue(hash.charCodeAt(i + 1)));
    }
    return this;
  }

  /** Adds a big-endian 64-bit integer. */
  uint64(n: bigint): this {
    scratch.setBigUint64(0, n);
    for (let i = 0; i < 8; i++) this.byte(scratch.getUint8(i));
    return this;
  }

  reset(): this {
    this.size = 0;
    this.pendingSize = 0;
    this.stream = undefined;
    return this;
  }

  /** Returns the hash. Only `reset` may follow. */
  digest(): Hash {
    const rest = this.pending.subarray(0, this.pendingSize);
    if (this.stream) return noble.bytesToHex(this.stream.update(rest).digest());
    return native.sha256?.(rest) ?? noble.bytesToHex(noble.sha256(rest));
  }

  /** Passes the pending bytes to the stream, and returns the stream. */
  private flush(): HashStream {
    this.stream ??= native.createSha256?.() ?? noble.sha256.create();
    this.stream.update(this.pending.subarray(0, this.pendingSize));
    this.pendingSize = 0;
    return this.stream;
  }
}

const scratch = /* @__PURE__ */ new DataView(/* @__PURE__ */ new ArrayBuffer(8));

const shared = /* @__PURE__ */ new Sha256();

/** Starts a hash in a shared buffer. It must be finished before the next one starts. */
export function startHash(): Sha256 {
  return shared.reset();
}

export function sha256(data: Uint8Array | ByteString): Hash {
  return native.sha256?.(data) ?? startHash().update(data).digest();
}

/** Is like `sha256`, but faster for large values. */
export async function hashValue(value: Uint8Array): Promise<Hash> {
  const subtle = !native.sha256 && value.length >= NATIVE_BYTES && webCrypto();
  if (!subtle) return sha256(value);
  const digest = await subtle.digest("SHA-256", value as BufferSource);
  return noble.bytesToHex(new Uint8Array(digest));
}

/** Returns WebCrypto, which browsers withhold from pages on plain HTTP. */
export function webCrypto(): typeof crypto.subtle | undefined {
  return (globalThis.crypto as Partial<Crypto> | undefined)?.subtle;
}

function hexValue(code: number): number {
  return (code & 15) + 9 * (code >> 6);
}
