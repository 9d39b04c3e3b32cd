// Chooses the JSON fields that the table shows, and formats them.

import { type Json, JsonNumber } from "../src/base/json.js";
import { compare } from "../src/base/keyrange.js";
import { type Item, WHOLE_VALUE, fieldOf } from "../src/evidence/fields.js";
import { type Value, order } from "../src/filter/value.js";

const MAX_COLUMNS = 8;
const MAX_DEPTH = 4;
/** The columns are chosen from about this many records, of which a fifth must have the field. */
const SAMPLE = 1000;
export const MAX_CELL_LENGTH = 120;

/** Returns the paths of the common fields, followed by `totals`. */
export function chooseColumns(items: Item[], totals: string[]): string[] {
  const sample = items.filter((_, i) => i % Math.ceil(items.length / SAMPLE) === 0);
  const counts = new Map<string, number>();
  for (const path of sample.flatMap(({ json }) => pathsOf(json)))
    counts.set(path, (counts.get(path) ?? 0) + 1);
  const common = [...counts].filter(
    ([path, n]) => path && 5 * n >= sample.length && !totals.includes(path),
  );
  const fields = totals.filter((path) => path !== WHOLE_VALUE);
  const room = Math.max(0, MAX_COLUMNS - fields.length);
  return [...common.slice(0, room).map(([path]) => path), ...fields];
}

/** Reports whether columns show everything in a value. */
export function fitsColumns(item: Item, columns: string[]): boolean {
  const fits = (path: string) =>
    columns.includes(path) && formatField(fieldOf(item, path)).length <= MAX_CELL_LENGTH;
  return pathsOf(item.json).every(fits);
}

/** Returns the text of a cell. A string has quotes only if it could pass for something else. */
export function formatField(field: Json | undefined): string {
  const isPlain =
    typeof field === "string" &&
    field.isWellFormed() &&
    !/^["[{]|^(true|false|null)$/.test(field) &&
    Number.isNaN(Number(field));
  return isPlain ? field : field === undefined ? "" : toJson(field);
}

/** Orders numbers by value, and before text. */
export function compareValues(a: Value, b: Value): number {
  if (typeof a === "string" && typeof b === "string") return compare(a, b);
  return compare(typeof a, typeof b) || order(a, b) || 0;
}

function toJson(json: Json): string {
  if (json instanceof JsonNumber) return json.text;
  if (Array.isArray(json)) return `[${json.map(toJson).join(", ")}]`;
  if (!(json instanceof Map)) return JSON.stringify(json);
  return `{${[...json].map((member) => member.map(toJson).join(": ")).join(", ")}}`;
}

/** Returns the paths of the innermost fields, with "" for content that no column can show. */
function pathsOf(json: Json | undefined, names: string[] = []): string[] {
  if (!(json instanceof Map) || json.size === 0 || names.length === MAX_DEPTH)
    return [names.join(".")];
  return [...json].flatMap(([name, value]) =>
    /^[^.]{1,60}$/.test(name) ? pathsOf(value, [...names, name]) : "",
  );
}
