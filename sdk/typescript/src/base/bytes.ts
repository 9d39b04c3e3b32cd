import { checkArgument } from "../errors.js";
import { native } from "./native.js";
import { isBytes } from "./runtime.js";

/** A key or value: text, which is stored as UTF-8, or bytes. */
export type Data = string | Uint8Array;

/** A `Uint8Array<ArrayBuffer>`, which web APIs require. Before 5.7, TypeScript cannot spell it. */
export type Bytes = ReturnType<Uint8Array["slice"]>;

/** Bytes as a string with one character per byte. It compares bytewise and can index a Map. */
export type ByteString = string & { readonly brand: "ByteString" };

export const EMPTY = "" as ByteString;

const NOT_ASCII = /[\u0080-\uffff]/;
const encoder = /* @__PURE__ */ new TextEncoder();
const lenient = /* @__PURE__ */ new TextDecoder("utf-8", { ignoreBOM: true });
const strict = /* @__PURE__ */ new TextDecoder("utf-8", { ignoreBOM: true, fatal: true });

export function isAscii(text: string): boolean {
  return !NOT_ASCII.test(text);
}

/** Rejects anything that could not be stored exactly. */
export function checkData(data: unknown): asserts data is Data {
  if (typeof data === "string") {
    checkArgument(data.isWellFormed(), "text has a lone surrogate, which UTF-8 cannot encode");
  } else {
    checkArgument(isBytes(data), "a key or value must be a string or a Uint8Array");
  }
}

export function toBytes(data: string): Bytes;
export function toBytes(data: Data): Uint8Array;
export function toBytes(data: Data): Uint8Array {
  checkData(data);
  return typeof data === "string" ? encoder.encode(data) : data;
}

export function toByteString(data: Data): ByteString {
  if (typeof data === "string" && isAscii(data)) return data as ByteString;
  const bytes = toBytes(data);
  if (native.toByteString) return native.toByteString(bytes) as ByteString;

  let out = "";
  for (let at = 0; at < bytes.length; at += 8192) {
    out += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + 8192)) as string;
  }
  return out as ByteString;
}

export function fromByteString(text: ByteString): Bytes {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** Decodes UTF-8, replacing invalid sequences. */
export function toText(bytes: ByteString | Uint8Array): string {
  if (typeof bytes !== "string") return lenient.decode(bytes);
  return isAscii(bytes) ? bytes : lenient.decode(fromByteString(bytes));
}

/** Decodes UTF-8, or returns undefined if it is invalid. */
export function toExactText(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Returns bytes as text if they are UTF-8, and otherwise as an array. */
export function toData(data: ByteString): Data {
  const bytes = fromByteString(data);
  return toExactText(bytes) ?? bytes;
}

/** Decodes canonical base64, or returns undefined for any other text. */
export function fromBase64(text: string): ByteString | undefined {
  try {
    const bytes = atob(text);
    return btoa(bytes) === text ? (bytes as ByteString) : undefined;
  } catch {
    return undefined;
  }
}

export function toHex(bytes: string): string {
  if (native.toHex) return native.toHex(bytes);

  let out = "";
  for (let i = 0; i < bytes.length; i++) out += (256 + bytes.charCodeAt(i)).toString(16).slice(1);
  return out;
}

/** Decodes pairs of hex digits, which must be valid. */
export function fromHex(hex: string): string {
  if (native.fromHex) return native.fromHex(hex);

  return hex.replace(/../g, (digits) => String.fromCharCode(parseInt(digits, 16)));
}

export function concat(chunks: readonly Uint8Array[]): Bytes {
  const out = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    out.set(chunk, at);
    at += chunk.length;
  }
  return out;
}

/**
 * Decodes a file that a person may have saved as UTF-16, or with CRLF or a byte-order mark. Unless
 * the result is empty, it ends with exactly one newline.
 */
export function decodeFile(file: Data): string {
  if (typeof file !== "string") {
    checkData(file);
    const mark = (file[0] << 8) | file[1];
    const encoding = mark === 0xfffe ? "utf-16le" : mark === 0xfeff ? "utf-16be" : "utf-8";
    file = new TextDecoder(encoding).decode(file);
  }
  const text = file.replace(/^\ufeff/gm, "").replaceAll("\r\n", "\n");
  let end = text.length;
  while (text[end - 1] === "\n" || text[end - 1] === "\r") end--;
  return end === 0 ? "" : text.slice(0, end) + "\n";
}
