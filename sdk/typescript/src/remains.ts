import type { Fields } from "./base/fields.js";
import { stringsOf, textOf } from "./base/omitted.js";

/** What stays readable after an erasure, a closing or an expiry. It is not proven. */
export interface Remains {
  /** Full sentences for people. */
  summary: string;
  /** The fields that indexes keep in clear, by the name of the index. */
  clearFields: Record<string, string[]>;
  /** The ids of dropped indexes, whose rows remain in the ledger. */
  droppedIndexes: number[];
  /** Why more may remain. */
  incomplete?: string;
}

/** Returns the `remains` of a response, or undefined if it has none. */
export function parseRemains(response: Fields): Remains | undefined {
  if (!response.has("remains")) return undefined;
  const fields = response.object("remains");
  const dropped = fields.has("dropped_indexes") ? fields.uints("dropped_indexes") : [];
  return {
    summary: fields.string("summary"),
    clearFields: fields.has("clear_fields") ? parseClearFields(fields.object("clear_fields")) : {},
    droppedIndexes: dropped.map(Number),
    incomplete: textOf(fields, "incomplete"),
  };
}

function parseClearFields(indexes: Fields): Record<string, string[]> {
  const names = [...indexes.members.keys()];
  return Object.fromEntries(names.map((name) => [name, stringsOf(indexes, name)]));
}
