// Finds what describes a record in a statement: docs/reference/format/statement.md.

import { type ByteString, toExactText, toText } from "../base/bytes.js";
import type { FoundRecord, Shown } from "./lines.js";
import { DATA_SUFFIX, toExactData, toHoldKey } from "./parse.js";

export interface Description {
  /**
   * The transfer's data, or undefined if it has none. An integer that a number would round is a
   * bigint.
   */
  data?: unknown;
  /**
   * Whether there may be data that the client has not received, because it is erased, withheld,
   * forbidden or too large, or because its store is down.
   */
  dataUnavailable: boolean;
}

export const UNAVAILABLE: Description = { dataUnavailable: true };

/** Returns the data of a record. With a subject, that is in the next entry, if `shown` has it. */
export function findDescription(
  { entry, value, record }: FoundRecord,
  shown: ReadonlyMap<bigint, Shown> | undefined,
): Description {
  if (!record.hasSubject) return toDescription(record.data, toText(value));

  const next = shown?.get(entry.seq + 1n);
  const isData = next?.record.key === entry.key + DATA_SUFFIX;
  const text = isData && next.value && toExactText(next.value);
  if (!text) return UNAVAILABLE;
  let wrapper: unknown;
  try {
    wrapper = JSON.parse(text);
  } catch {
    return UNAVAILABLE;
  }
  const isWrapper = typeof wrapper === "object" && wrapper !== null && "data" in wrapper;
  return isWrapper ? toDescription((wrapper as Description).data ?? undefined, text) : UNAVAILABLE;
}

function toDescription(data: unknown, text: string): Description {
  return { data: toExactData(data, text), dataUnavailable: false };
}

/** Returns the key of the hold to which a record belongs, if any. */
export function findHoldKey({ entry, record }: FoundRecord): ByteString | undefined {
  return toHoldKey(entry.key, record.hold);
}
