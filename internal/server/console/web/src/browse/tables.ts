// Encodes entries as CSV and NDJSON, with the field names of the HTTP API.

import { decodeText, toBase64 } from "./formats.js";
import type { Row } from "./rows.js";

export type TableFormat = "csv" | "ndjson";

const COLUMNS = [
  ...["key", "seq", "time", "op", "principal", "content_type", "size", "proven"],
  ...["value", "key_b64", "value_b64", "subject", "subject_id", "erased"],
  ...["key_missing", "lost", "signed", "expired"],
];

/** Matches -5, +1.5e3, -1.234,50, -1 234 and -5%. */
const NUMBER = /^[-+]?[.,]?\d+(?:[.,' \u00a0\u202f]\d+)*\.?(?:[eE][-+]?\d+)?%?$/;

const DIGITS = String.raw`[.,]?\d+(?:[.,' \u00a0\u202f]\d+)*`;

/** Matches -$400.00 and -3.20 €. It allows no letter, because -R$5 and -EUR5 refer to cells. */
const SIGNED_AMOUNT = new RegExp(
  String.raw`^[-+](?:\p{Sc}[ \u00a0]?${DIGITS}|${DIGITS}[ \u00a0\u202f]?\p{Sc})$`,
  "u",
);

/** Returns what precedes the first entry. The byte-order mark makes Excel detect UTF-8. */
export function encodeHeader(format: TableFormat): string {
  return format === "csv" ? `\ufeff${COLUMNS.join()}\r\n` : "";
}

export function encodeEntry(format: TableFormat, entry: Row): string {
  const fields: Partial<Record<string, string | number | bigint | boolean>> = {
    ...bytesField("key", entry.keyBytes),
    seq: entry.seq,
    time: entry.time,
    op: entry.op,
    principal: entry.principal || undefined,
    content_type: entry.op === "put" ? entry.contentType : undefined,
    size: entry.size,
    proven: entry.proven ?? "unverified",
    ...(entry.value && bytesField("value", entry.value)),
    subject: entry.subject,
    subject_id: entry.subjectId,
    erased: entry.erased || undefined,
    expired: entry.expired || undefined,
    key_missing: entry.keyMissing || undefined,
    lost: entry.lost || undefined,
    signed: entry.signed ? true : undefined,
  };
  if (format === "csv") {
    return COLUMNS.map((name) => encodeCell(String(fields[name] ?? ""))).join() + "\r\n";
  }
  const members = Object.entries(fields).flatMap(([name, value]) =>
    value === undefined
      ? []
      : `"${name}":${typeof value === "string" ? JSON.stringify(value) : value}`,
  );
  return `{${members.join()}}\n`;
}

/** Quotes a cell and defuses a formula, by the rules of `scribe export`. */
export function encodeCell(cell: string): string {
  const trimmed = cell.replace(/^'*[\s\u0085]*/, "").trimEnd();
  const resemblesFormula = /^[=+\-@＝＋－＠][^]/.test(trimmed) && !NUMBER.test(trimmed);
  // An import would take an amount's own apostrophe for an escape.
  const isBareAmount = !cell.startsWith("'") && SIGNED_AMOUNT.test(trimmed);
  if (resemblesFormula && !isBareAmount) cell = "'" + cell;
  return /["\r\n,;\t]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell;
}

function bytesField(name: string, bytes: Uint8Array): Record<string, string> {
  const text = decodeText(bytes);
  return text === undefined ? { [`${name}_b64`]: toBase64(bytes) } : { [name]: text };
}
