import { toByteString } from "../base/bytes.js";
import { toNanos } from "../base/time.js";
import { Entry, type Listed } from "../entry.js";
import { checkArgument } from "../errors.js";
import { timeParameter } from "../http/url.js";
import type { ListOptions } from "../options.js";
import type { Listing } from "../reader.js";
import { OPS, isSystemRecord } from "../verify/record.js";
import { compileFilter } from "./expression.js";

/** The order of a list in time, which decides whether a time bound ends it. */
type Order = "oldestFirst" | "newestFirst" | "byKey";

/**
 * Reads a list and applies the options that select among its entries. If `isLocal` is set, the
 * client reads the whole list and filters it, and passes the filter's hint to `onHint`. Otherwise
 * the server filters, and the transport reports the hint.
 */
export async function* selectEntries(
  options: ListOptions,
  order: Order,
  { isLocal, onHint }: { isLocal: boolean; onHint?: (text: string) => void },
  read: (listing: Listing) => AsyncIterable<Listed>,
): AsyncGenerator<Entry, void> {
  const { filter, op, keysOnly = false, limit = Infinity, signal } = options;
  const [from, to] = [options.fromTime, options.toTime].map((time) =>
    time === undefined ? time : toNanos(time),
  );
  const isFiltered =
    filter !== undefined || op !== undefined || from !== undefined || to !== undefined;
  checkArgument(limit >= 0 && limit === Math.floor(limit), "limit must be an integer of 0 or more");
  checkArgument(op === undefined || OPS.includes(op), 'op must be "put", "delete" or "segment"');
  checkArgument(
    filter === undefined || (typeof filter === "string" && filter),
    "filter must be a nonempty string",
  );
  if (limit === 0) return;
  const pageSize = options.pageSize ?? Math.min(isLocal && isFiltered ? Infinity : limit, 1000);
  checkArgument(
    Number.isInteger(pageSize) && pageSize > 0 && pageSize <= 10_000,
    "pageSize must be from 1 to 10,000",
  );

  const { matches, hint } = isLocal && filter ? compileFilter(filter) : {};
  if (hint) onHint?.(hint);
  const query = {
    filter: filter && toByteString(filter),
    op,
    from_time: timeParameter(from),
    to_time: timeParameter(to),
  };
  let count = 0;
  for await (const listed of read({
    pageSize,
    keysOnly: keysOnly && !matches,
    query: isLocal ? {} : query,
  })) {
    signal?.throwIfAborted();
    const { record, value } = listed;
    const [isEarly, isLate] = [
      record.time < (from ?? record.time),
      to !== undefined && record.time >= to,
    ];
    if ((isEarly && order === "newestFirst") || (isLate && order === "oldestFirst")) return;
    if (isEarly || isLate || (op ? record.op !== op : record.op === "segment")) continue;
    if (isSystemRecord(record)) continue;
    // Nothing proves that a value whose key is missing does not match.
    if (matches && !listed.missing && !(record.op === "put" && value && matches(value))) continue;
    yield new Entry(keysOnly ? { ...listed, value: undefined } : listed);
    if (++count === limit) return;
  }
}
