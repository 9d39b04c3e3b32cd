// The steps that verified and unverified histories share when they list oldest first.

import type { ByteString } from "./base/bytes.js";
import { type Listed, positionOf } from "./entry.js";
import type { Context } from "./http/transport.js";
import { timeParameter } from "./http/url.js";
import type { Listing } from "./listoptions.js";
import type { Selector } from "./verify/record.js";

/** Lists the versions of a key, newest first. */
export interface HistoryReader {
  history(
    key: ByteString,
    selector: Selector,
    listing: Listing,
    context: Context,
  ): AsyncIterable<Listed>;
}

/** The versions of a key that a selector admits, from a seq on. */
export interface Versions {
  key: ByteString;
  from: bigint;
  selector: Selector;
}

export interface ReverseHistory extends Versions {
  /** Is called first, with the version at which the list will end. */
  onNewest: (newest: Listed) => void;
}

/** The versions that a list has yet to yield, and the context of their requests. */
export interface Remainder extends Versions {
  selector: { seq: bigint };
  context: Context;
}

/** Returns the newest version before `toTime`, without its value. */
export async function readNewest(
  reader: HistoryReader,
  key: ByteString,
  selector: Selector,
  context: Context,
  toTime?: bigint,
): Promise<Listed | undefined> {
  const query = { to_time: timeParameter(toTime) };
  // If it gets no hint, a verifying reader starts with all later versions.
  const listing = { pageSize: 1000, needed: 1, keysOnly: true, toTime, query };
  for await (const listed of reader.history(key, selector, listing, context)) {
    if (toTime === undefined || listed.record.time < toTime) return listed;
  }
  return undefined;
}

/** Fixes the end of a list. It returns undefined if the listing's period has no version. */
export async function beginReverse(
  reader: HistoryReader,
  { key, from, selector, onNewest }: ReverseHistory,
  { fromTime, toTime }: Listing,
  context: Context,
): Promise<Remainder | undefined> {
  const newest = await readNewest(reader, key, selector, context, toTime);
  if (!newest) return undefined;
  const { seq, leaf, time } = newest.record;
  if (time < (fromTime ?? time)) return undefined;
  onNewest(newest);
  // A node that lags, or has lost the newest version, must not serve the remaining requests.
  return { key, from, selector: { seq }, context: { ...context, position: positionOf(seq, leaf) } };
}

/** Reads versions down to `from` or the start of the period, and returns them oldest first. */
export async function readBackward(
  reader: HistoryReader,
  { key, from, selector, context }: Remainder,
  { keysOnly, query, unreadable, fromTime }: Listing,
  pageSize = 1000,
): Promise<Listed[]> {
  const page: Listed[] = [];
  const listing = { pageSize, keysOnly, query, unreadable };
  for await (const listed of reader.history(key, selector, listing, context)) {
    const { seq, time } = listed.record;
    if (seq < from || time < (fromTime ?? time)) break;
    page.push(listed);
  }
  return page.reverse();
}
