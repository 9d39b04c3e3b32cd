import { formatBytes, plural } from "./format.js";

// Control, format (which includes bidirectional) and separator characters, and lone surrogates.
const INVISIBLE = /([\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/u;
// A well-formed UTF-8 sequence, in a string with one character for each byte.
const UTF8 =
  /((?:[^\x80-\xff]|[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf]){1,4096})/;

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const hex = (n: number, digits: number) => n.toString(16).padStart(digits, "0");

interface Props {
  text: string | Uint8Array;
  /** Keeps line breaks, tabs and the blanks at the ends instead of escaping them. */
  multiline?: boolean;
}

/**
 * Shows text that a user wrote. Invisible characters and bytes that are not UTF-8 become marked
 * escapes, as do blanks at the ends of a single line. Right-to-left text cannot reorder its
 * surroundings.
 */
export function UserText({ text, multiline = false }: Props) {
  return (
    <bdi class="user-text" dir="ltr">
      {typeof text === "string" ? escapeRun(text, multiline) : escapeBytes(text, multiline)}
    </bdi>
  );
}

/** Escapes a run of characters. `isFirst` and `isLast` indicate which ends of the text it has. */
function escapeRun(run: string, multiline: boolean, isFirst = true, isLast = true) {
  if (multiline) return escapeInvisible(run, true);
  const start = isFirst ? run.length - run.trimStart().length : 0;
  const end = isLast ? Math.max(start, run.trimEnd().length) : run.length;
  return [
    Array.from(run.slice(0, start), escapeCharacter),
    escapeInvisible(run.slice(start, end), false),
    Array.from(run.slice(end), escapeCharacter),
  ];
}

function escapeInvisible(text: string, multiline: boolean) {
  return text.split(INVISIBLE).map((part, i) => {
    const isKept = i % 2 === 0 || (multiline && "\n\t".includes(part));
    return isKept ? part : escapeCharacter(part);
  });
}

function escapeCharacter(character: string) {
  const code = character.codePointAt(0) ?? 0;
  return <span class="escape">{code < 0x80 ? `\\x${hex(code, 2)}` : `\\u{${hex(code, 4)}}`}</span>;
}

function escapeBytes(bytes: Uint8Array, multiline: boolean) {
  const binary = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
  let end = 0;
  return binary.split(UTF8).map((part, i) => {
    const isFirst = end === 0;
    const run = bytes.subarray(end, (end += part.length));
    if (i % 2 === 1)
      return escapeRun(decoder.decode(run), multiline, isFirst, end === bytes.length);
    return part && <span class="escape">{Array.from(run, (byte) => `\\x${hex(byte, 2)}`)}</span>;
  });
}

/** Shows a time in UTC, to the second. Its tooltip has the full precision. */
export function Time({ value }: { value: Date | string }) {
  const iso = new Date(value).toISOString();
  return (
    <time dateTime={iso} title={typeof value === "string" ? value : iso}>
      {iso.slice(0, -5).replace("T", " ")} UTC
    </time>
  );
}

/** Shows a size. Its tooltip has the exact number of bytes. */
export function Bytes({ value }: { value: number | bigint }) {
  return (
    <span class="nowrap" title={plural(value, "byte")}>
      {formatBytes(value)}
    </span>
  );
}
