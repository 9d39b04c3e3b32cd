// Converts the bytes of a value to what the viewer shows. Every result is text, or a type that is
// chosen here: a stored content type never decides how the browser treats a value.

/** The largest value that is parsed and indented as JSON. */
const MAX_JSON_BYTES = 4 << 20;
/** Limits indentation, which would otherwise grow with the square of the nesting. */
const MAX_INDENT = 32;
const PAGE_CHARACTERS = 32 << 10;
const PAGE_LINES = 500;

export const HEX_PAGE_BYTES = 2048;

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s"[\]{},:]+/g;
const JSON_SCALAR = /("[^"\\]*(?:\\.[^"\\]*)*"?)(:)?|-?\d[\d.eE+-]*|true|false|null/g;

const IMAGE_SIGNATURES = {
  "image/png": /^89504e470d0a1a0a/,
  "image/jpeg": /^ffd8ff/,
  "image/gif": /^474946383[79]61/,
  "image/webp": /^52494646.{8}57454250/,
};

const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** A part of a line of JSON. */
export interface Token {
  text: string;
  kind?: "name" | "string" | "literal";
}

/** Decodes UTF-8, or returns undefined if it is invalid. */
export function decodeText(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

export function toHex(bytes: Uint8Array, separator = ""): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(separator);
}

export function toBase64(bytes: Uint8Array): string {
  let binary = "";
  for (let at = 0; at < bytes.length; at += 8192) {
    binary += String.fromCharCode(...bytes.subarray(at, at + 8192));
  }
  return btoa(binary);
}

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** Returns the media type of a raster image. SVG can contain scripts, so it is never an image. */
export function imageType(bytes: Uint8Array): string | undefined {
  const head = toHex(bytes.subarray(0, 12));
  return Object.entries(IMAGE_SIGNATURES).find(([, signature]) => signature.test(head))?.[0];
}

/**
 * Indents JSON, or returns undefined for other text. It changes only white space, so that large
 * numbers, escapes and duplicate names remain as they are stored.
 */
export function indentJson(text: string): string | undefined {
  if (text.length > MAX_JSON_BYTES || !isJson(text)) return undefined;
  let [out, depth] = ["", 0];
  const newline = () => "\n" + "  ".repeat(Math.min(depth, MAX_INDENT));
  for (const [token] of text.matchAll(JSON_TOKEN)) {
    if (token === "{" || token === "[") {
      depth++;
      out += token + newline();
    } else if (token === "}" || token === "]") {
      depth--;
      out += newline() + token;
    } else if (token === ",") out += token + newline();
    else if (token === ":") out += ": ";
    else out += token.startsWith('"') ? token : token.replace(/\s+/, "");
    if (out.length > 4 * MAX_JSON_BYTES) return undefined;
  }
  return out;
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Splits indented JSON for coloring. The tokens always add up to `text`. */
export function tokenizeJson(text: string): Token[] {
  const tokens: Token[] = [];
  let end = 0;
  for (const { 0: whole, 1: string, 2: colon, index } of text.matchAll(JSON_SCALAR)) {
    const kind = colon ? "name" : string ? "string" : "literal";
    tokens.push({ text: text.slice(end, index) }, { text: string || whole, kind });
    end = index + (string || whole).length;
  }
  return [...tokens, { text: text.slice(end) }];
}

/** Splits text into pages that a browser lays out quickly. There is at least one. */
export function paginate(text: string): string[] {
  const pages: string[] = [];
  let start = 0;
  do {
    let page = text.slice(start, start + PAGE_CHARACTERS);
    let [end, lines] = [0, 0];
    for (let next; lines < PAGE_LINES && (next = page.indexOf("\n", end)) >= 0; lines++) {
      end = next + 1;
    }
    const isLast = start + page.length === text.length;
    if (lines === PAGE_LINES || (!isLast && end > 0)) page = page.slice(0, end);
    else if (!isLast) page = page.replace(/[\ud800-\udbff]$/, "");
    pages.push(page);
    start += page.length;
  } while (start < text.length);
  return pages;
}

/** Formats bytes as lines of offset, hex digits and ASCII. `offset` is that of the first byte. */
export function hexDump(bytes: Uint8Array, offset = 0, width = 16): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += width) {
    const row = bytes.subarray(at, at + width);
    const address = (offset + at).toString(16).padStart(8, "0");
    const ascii = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    lines.push(`${address}  ${toHex(row, " ").padEnd(3 * width)} ${ascii}`);
  }
  return lines.join("\n");
}

/** Returns the start of a text value on one line, or undefined if the value is not text. */
export function previewText(bytes: Uint8Array): string | undefined {
  return decodeText(bytes)
    ?.replace(/[ \t\r\n]+/g, " ")
    .slice(0, 400)
    .toWellFormed();
}

/** Reports whether text is better shown in hex. */
export function looksBinary(text: string): boolean {
  return text.slice(0, 1024).includes("\0");
}
