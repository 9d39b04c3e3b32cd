import { toByteString } from "../base/bytes.js";
import { toPeriod } from "../base/time.js";
import { Entry, type Listed } from "../entry.js";
import { checkArgument } from "../errors.js";
import { timeParameter } from "../http/url.js";
import type { ListOptions } from "../options.js";
import type { Listing } from "../reader.js";
import { OPS, isSystemRecord } from "../verify/record.js";
import { compileFilter } from "./expression.js";
import { requireComplete } from "./omissions.js";
import { UnreadableValues } from "./unreadable.js";
import { causeOf, isMatch } from "./verdict.js";

/** The order of a list in time, which decides whether a time bound ends it. */
type Order = "oldestFirst" | "newestFirst" | "byKey";

/**
 * If `isLocal` is set, the client reads the whole list and filters it, and passes the filter's hint
 * to `onHint`. Otherwise the server filters, and the transport reports the hint. In both cases,
 * `onHint` receives the counts of the times and paths that the filter could not read.
 */
export interface Filtering {
  isLocal: boolean;
  onHint?: (text: string) => void;
}

/**
 * Reads a list and applies the options that select among its entries. The list then fails if
 * it may omit documents, for which `read` can add causes to `omissions`.
 */
export async function* selectEntries(
  options: ListOptions,
  order: Order,
  filtering: Filtering,
  read: (listing: Listing, omissions: Set<string>) => AsyncIterable<Listed>,
): AsyncGenerator<Entry, void> {
  const unreadable = new UnreadableValues(filtering.onHint);
  const selection = compileSelection(options, filtering, unreadable);
  if (!selection) return;
  const omissions = new Set<string>();
  let count = 0;
  try {
    for await (const listed of read(selection.listing, omissions)) {
      options.signal?.throwIfAborted();
      if (selection.isBeyond(listed, order)) break;
      const entry = selection.select(listed);
      if (!entry) continue;
      yield entry;
      if (++count === options.limit) break;
    }

    // A list that ends at its limit fails too, because an omitted document may belong before the
    // last result. The error replaces the filter's warnings.
    if (!options.allowIncomplete) requireComplete([...unreadable.takeWarnings(), ...omissions]);
  } finally {
    unreadable.report();
  }
}

/** Is like `selectEntries` for the events of a watch. It skips those without a selected entry. */
export async function* selectEvents(
  options: ListOptions,
  filtering: Filtering,
  read: (listing: Listing) => AsyncIterable<Listed[]>,
): AsyncGenerator<Entry[], void> {
  const unreadable = new UnreadableValues(filtering.onHint, true);
  const selection = compileSelection(options, filtering, unreadable);
  if (!selection) return;
  let count = 0;
  try {
    for await (const event of read(selection.listing)) {
      options.signal?.throwIfAborted();
      const entries = event.flatMap((listed) => selection.select(listed) ?? []);
      if (entries.length === 0) continue;
      yield entries;
      if (++count === options.limit) return;
    }
  } finally {
    unreadable.report();
  }
}

/** Validates the options. It returns undefined if the limit is 0. */
function compileSelection(
  options: ListOptions,
  { isLocal, onHint }: Filtering,
  unreadable: UnreadableValues,
) {
  const { filter, op, keysOnly = false, limit = Infinity } = options;
  const [from, to] = toPeriod(options);
  const isFiltered =
    filter !== undefined || op !== undefined || from !== undefined || to !== undefined;
  checkArgument(limit >= 0 && limit === Math.floor(limit), "limit must be an integer of 0 or more");
  checkArgument(op === undefined || OPS.includes(op), 'op must be "put", "delete" or "segment"');
  checkArgument(
    filter === undefined || (typeof filter === "string" && filter),
    "filter must be a nonempty string",
  );
  if (limit === 0) return undefined;
  const pageSize = options.pageSize ?? Math.min(isLocal && isFiltered ? Infinity : limit, 1000);
  checkArgument(
    Number.isInteger(pageSize) && pageSize > 0 && pageSize <= 10_000,
    "pageSize must be from 1 to 10,000",
  );

  const { testValue, hint } = isLocal && filter ? compileFilter(filter) : {};
  if (hint) onHint?.(hint);
  const query = {
    filter: filter && toByteString(filter),
    unreadable_times: /\bdate\s*\(/.test(filter ?? ""),
    unreadable_paths: filter !== undefined,
    op,
    from_time: timeParameter(from),
    to_time: timeParameter(to),
  };
  const isEarly = ({ record }: Listed) => from !== undefined && record.time < from;
  const isLate = ({ record }: Listed) => to !== undefined && record.time >= to;
  const isExcluded = (record: Listed["record"]): boolean => {
    const hasOp = op ? record.op === op : record.op !== "segment";
    return !hasOp || isEarly({ record }) || isLate({ record });
  };
  return {
    listing: {
      pageSize,
      keysOnly: keysOnly && !testValue,
      query: isLocal ? {} : query,
      fromTime: from,
      toTime: to,
      isExcluded,
      needed: filter || op ? undefined : Math.min(limit, pageSize),
      unreadable,
    },
    isBeyond: (listed: Listed, order: Order) =>
      (order === "newestFirst" && isEarly(listed)) || (order === "oldestFirst" && isLate(listed)),
    select(listed: Listed): Entry | undefined {
      const { record, value } = listed;
      if (isExcluded(record) || isSystemRecord(record)) return undefined;
      // Nothing proves that a value whose key is missing does not match.
      if (testValue && !listed.missing) {
        if (record.op !== "put" || !value) return undefined;
        const verdict = testValue(value);
        const cause = causeOf(verdict);
        if (cause) unreadable.add(cause, 1);
        if (!isMatch(verdict)) return undefined;
      }
      if (!keysOnly) return new Entry(listed);
      const subject = listed.subject && { ...listed.subject, name: undefined };
      return new Entry({ ...listed, value: undefined, subject });
    },
  };
}
