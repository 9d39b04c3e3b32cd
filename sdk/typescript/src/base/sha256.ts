// SHA-256 (FIPS 180-4). WebCrypto cannot hash a stream, and each of its asynchronous digests takes
// many times longer than hashing a Merkle node here. @noble/hashes would add 4.8 kB to the evidence
// page, which exceeds that page's limit, and the package installs without a registry.

import { type ByteString, toByteString, toHex } from "./bytes.js";

/** A SHA-256 hash as 64 lower-case hex digits. */
export type Hash = string;

export const EMPTY_HASH = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

/** The size from which WebCrypto is faster. */
const NATIVE_BYTES = 4096;

// prettier-ignore
const INITIAL = /* @__PURE__ */ new Int32Array([
  0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
]);
// prettier-ignore
const ROUND_CONSTANTS = /* @__PURE__ */ new Int32Array([
  0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
  0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
  0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
  0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
  0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
  0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
  0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
  0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
]);
const schedule = /* @__PURE__ */ new Int32Array(64);

export function isHash(text: string): boolean {
  return text.length === 64 && !/[^0-9a-f]/.test(text);
}

/** An incremental hash. */
export class Sha256 {
  /** The number of bytes hashed. */
  size = 0;
  private readonly state = new Int32Array(INITIAL);
  private readonly block = new Uint8Array(64);

  update(data: Uint8Array | ByteString): this {
    if (typeof data === "string")
      for (let i = 0; i < data.length; i++) this.byte(data.charCodeAt(i));
    else for (let i = 0; i < data.length; i++) this.byte(data[i]);
    return this;
  }

  byte(value: number): this {
    const at = this.size++ & 63;
    this.block[at] = value;
    if (at === 63) compress(this.state, this.block);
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
    for (let i = 0; i < 8; i++) this.state[i] = INITIAL[i];
    this.size = 0;
    return this;
  }

  /** Returns the hash. Only `reset` may follow. */
  digest(): Hash {
    const { state, block, size } = this;
    block.fill(0, size & 63)[size & 63] = 0x80;
    if ((size & 63) >= 56) {
      compress(state, block);
      block.fill(0);
    }
    for (let at = 63, bits = size * 8; bits > 0; bits = Math.floor(bits / 256)) block[at--] = bits;
    compress(state, block);
    for (let i = 0; i < 64; i++) {
      const digit = (state[i >> 3] >>> (28 - 4 * (i & 7))) & 15;
      digits[i] = digit + (digit < 10 ? 48 : 87);
    }
    return String.fromCharCode(...digits);
  }
}

const scratch = /* @__PURE__ */ new DataView(/* @__PURE__ */ new ArrayBuffer(8));
const digits = /* @__PURE__ */ Array.from({ length: 64 }, () => 0);

const shared = /* @__PURE__ */ new Sha256();

/** Starts a hash without allocating. It must be finished before the next one starts. */
export function startHash(): Sha256 {
  return shared.reset();
}

export function sha256(data: Uint8Array | ByteString): Hash {
  return startHash().update(data).digest();
}

/** Is like `sha256`, but faster for large values. */
export async function hashValue(value: Uint8Array): Promise<Hash> {
  const subtle = value.length >= NATIVE_BYTES && webCrypto();
  if (!subtle) return sha256(value);
  const digest = await subtle.digest("SHA-256", value as BufferSource);
  return toHex(toByteString(new Uint8Array(digest)));
}

/** Returns WebCrypto, which browsers withhold from pages on plain HTTP. */
export function webCrypto(): typeof crypto.subtle | undefined {
  return (globalThis.crypto as Partial<Crypto> | undefined)?.subtle;
}

function hexValue(code: number): number {
  return (code & 15) + 9 * (code >> 6);
}

function rotate(x: number, n: number): number {
  return (x >>> n) | (x << (32 - n));
}

// prettier-ignore
function compress(state: Int32Array, block: Uint8Array): void {
  const w = schedule;
  for (let i = 0, at = 0; i < 16; i++, at += 4) {
    w[i] = (block[at] << 24) | (block[at + 1] << 16) | (block[at + 2] << 8) | block[at + 3];
  }
  for (let i = 16; i < 64; i++) {
    const x = w[i - 15], y = w[i - 2];
    const s0 = rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3);
    const s1 = rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10);
    w[i] = (w[i - 16] + s0 + w[i - 7] + s1) | 0;
  }
  let a = state[0], b = state[1], c = state[2], d = state[3];
  let e = state[4], f = state[5], g = state[6], h = state[7];
  for (let i = 0; i < 64; i++) {
    const s1 = rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25);
    const s0 = rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22);
    const t1 = (h + s1 + ((e & f) ^ (~e & g)) + ROUND_CONSTANTS[i] + w[i]) | 0;
    const t2 = (s0 + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    h = g; g = f; f = e; e = (d + t1) | 0;
    d = c; c = b; b = a; a = (t1 + t2) | 0;
  }
  state[0] += a; state[1] += b; state[2] += c; state[3] += d;
  state[4] += e; state[5] += f; state[6] += g; state[7] += h;
}
