// Finds the JSON fields of records. Numbers keep their text, so nothing is rounded.

import { toExactText } from "../base/bytes.js";
import { type Json, JsonNumber, parseJson } from "../base/json.js";
import type { Row } from "../verify/document.js";

/** The path of a value that is itself a number, such as a balance. */
export const WHOLE_VALUE = "$";

/** A record with its parsed value, if that is a JSON object or array. */
export interface Item extends Row {
  json?: Json;
  /** Set if the record is a balance. Its amount is set only if the file proves that too. */
  balance?: bigint;
  amount?: bigint;
}

export function toItem(row: Row): Item {
  const json = parseValue(row);
  return json instanceof Map || Array.isArray(json) ? { ...row, json } : row;
}

/** Returns the value of a record, if that is JSON without repeated names. */
export function parseValue(row: Row): Json | undefined {
  try {
    return parseJson((row.value && toExactText(row.value)) ?? "");
  } catch {
    return undefined;
  }
}

/** Returns why the value of a record is unreadable, or undefined if it is not. */
export function erasureOf({ subject }: Row): "erased" | "expired" | undefined {
  if (!subject?.erased) return undefined;
  return subject.expired ? "expired" : "erased";
}

/** Returns the field at a path, which has member names or array indexes, separated by dots. */
export function fieldOf({ json }: Item, path: string): Json | undefined {
  for (const name of path.split(".")) {
    if (json instanceof Map) json = json.get(name);
    else json = Array.isArray(json) && /^(0|[1-9]\d*)$/.test(name) ? json.at(+name) : undefined;
  }
  return json;
}

/** Returns the literal of a number, or of a string with a plain decimal, as amounts often are. */
export function numberIn(field: Json | undefined): string | undefined {
  if (field instanceof JsonNumber) return field.text;
  return typeof field === "string" && /^-?(0|[1-9]\d*)(\.\d+)?$/.test(field) ? field : undefined;
}
