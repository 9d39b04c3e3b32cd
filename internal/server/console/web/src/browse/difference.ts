import { structuredPatch } from "diff";
import { decodeText, hexDump, indentJson, looksBinary } from "./formats.js";

const MAX_BINARY_BYTES = 256 << 10;
/** Bounds the time of a comparison, which grows with the square of the changed lines. */
const MAX_CHANGED_LINES = 1000;
const MAX_LINE_CHARACTERS = 2000;
/** How much of a long line is shown before its first change. */
const LEADING_CHARACTERS = 40;

export interface Line {
  kind: "same" | "removed" | "added" | "gap";
  text: string;
  /** The line's number in the older and in the newer value. */
  before?: number;
  after?: number;
}

export type Difference =
  | { kind: "equal" }
  | { kind: "tooLarge" }
  | { kind: "lines"; format: "JSON" | "text" | "hex"; lines: Line[] };

/** Compares two values line by line: as indented JSON, as text or in hex, whichever fits both. */
export function compareValues(older: Uint8Array, newer: Uint8Array): Difference {
  if (older.length === newer.length && older.every((byte, i) => byte === newer[i])) {
    return { kind: "equal" };
  }
  const [a, b] = [decodeText(older), decodeText(newer)];
  if (a === undefined || b === undefined || looksBinary(a) || looksBinary(b)) {
    if (Math.max(older.length, newer.length) > MAX_BINARY_BYTES) return { kind: "tooLarge" };
    return compareLines("hex", hexDump(older), hexDump(newer));
  }
  const [x, y] = [a && indentJson(a), b && indentJson(b)];
  // Values that differ only in white space are compared as text, which shows that.
  const isJson = x !== undefined && y !== undefined && x !== y;
  return isJson ? compareLines("JSON", x, y) : compareLines("text", a, b);
}

function compareLines(format: "JSON" | "text" | "hex", older: string, newer: string): Difference {
  // Ending both with a newline makes a missing one show as a line of its own.
  const [a, b] = [older, newer].map((text) => text && text + "\n");
  const options = { context: 3, maxEditLength: MAX_CHANGED_LINES, timeout: 3000 };
  const patch = structuredPatch("", "", a, b, "", "", options);
  if (!patch) return { kind: "tooLarge" };
  const lines: Line[] = [];
  for (const hunk of patch.hunks) {
    let [before, after] = [hunk.oldStart, hunk.newStart];
    if (before > 1) lines.push({ kind: "gap", text: "" });
    for (const line of hunk.lines) {
      const text = line.slice(1);
      if (line[0] === "-") lines.push({ kind: "removed", text, before: before++ });
      else if (line[0] === "+") lines.push({ kind: "added", text, after: after++ });
      else lines.push({ kind: "same", text, before: before++, after: after++ });
    }
  }
  const last = patch.hunks[patch.hunks.length - 1];
  if (last.oldStart + last.oldLines < a.split("\n").length) lines.push({ kind: "gap", text: "" });
  return { kind: "lines", format, lines: clipLines(lines) };
}

/** Shortens long lines. A replaced line and its replacement keep the place where they first differ. */
function clipLines(lines: Line[]): Line[] {
  const starts = new Map<Line, number>();
  let removed: Line[] = [];
  for (const line of lines) {
    if (line.kind === "removed") removed.push(line);
    else if (line.kind !== "added") removed = [];
    const replaced = line.kind === "added" && removed.shift();
    if (!replaced) continue;
    let same = 0;
    while (same < line.text.length && line.text[same] === replaced.text[same]) same++;
    const start = same - LEADING_CHARACTERS;
    if (same + LEADING_CHARACTERS > MAX_LINE_CHARACTERS)
      starts.set(replaced, start).set(line, start);
  }
  return lines.map((line) => ({ ...line, text: clip(line.text, starts.get(line)) }));
}

function clip(line: string, start = 0): string {
  const end = start + MAX_LINE_CHARACTERS;
  const before = start > 0 ? `(${start} characters) …` : "";
  const after = line.length > end ? `… (${line.length - end} more characters)` : "";
  return before + line.slice(start, end) + after;
}
