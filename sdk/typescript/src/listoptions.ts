// The options of a list, in the form that readers take.

import type { UnreadableValues } from "./filter/unreadable.js";
import type { Query } from "./http/url.js";
import type { LedgerRecord } from "./verify/record.js";

/** How a list is read. `query` has the filters, which only an unverified list passes on. */
export interface Listing {
  pageSize: number;
  keysOnly: boolean;
  query?: Query;
  /** The period that the client will select from a verified list, in nanoseconds. */
  fromTime?: bigint;
  toTime?: bigint;
  /** Reports whether the client will drop a record, so that a verified list may omit its value. */
  isExcluded?: (record: LedgerRecord) => boolean;
  /** A smaller page size, which suffices if the list starts within that period. */
  needed?: number;
  /** Adds up the unreadable values that a node reports for the filter in `query`. */
  unreadable?: UnreadableValues;
}
