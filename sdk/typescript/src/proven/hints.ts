// Proves the old parts of a history without reading the later versions.
//
// History proofs run newest first. The client therefore takes the seq at which a page ends from the
// server's unproven list, and proves backward from that hint until it meets the preceding page. A
// false or missing hint makes a page shorter or longer, but cannot hide a version.

import type { ByteString } from "../base/bytes.js";
import type { Listed } from "../entry.js";
import { InconclusiveError } from "../errors.js";
import {
  type ReverseHistory,
  type Versions,
  beginReverse,
  readBackward,
  readNewest,
} from "../history.js";
import type { Context } from "../http/transport.js";
import { timeParameter } from "../http/url.js";
import type { Listing, Reader } from "../reader.js";
import { type Selector, isSelected } from "../verify/record.js";
import { LISTED_LOST } from "./driver.js";
import { proveList, toPaging } from "./lists.js";
import type { Prover } from "./prover.js";

/** Leaves room for the neighboring version, which shows that a page is complete. */
const withNeighbor = (pageSize: number) => Math.min(pageSize + 1, 10_000);

/**
 * Yields versions newest first. It starts with one that was provably written at or after `toTime`,
 * if the server names one. Times never decrease, so no later version is in the period.
 */
export async function* proveNewestFirst(
  reader: Reader,
  prover: Prover,
  key: ByteString,
  selector: Selector,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  const { toTime, needed = listing.pageSize } = listing;
  let pageSize = needed;
  if (toTime !== undefined) {
    const hints = await suggestSeqs(prover, { key, from: 0n, selector }, toTime, 1, context);
    // Without an answer, the list may start with many later versions.
    pageSize = hints ? withNeighbor(needed) : listing.pageSize;
    const first = hints?.length && (await readNewest(reader, key, { seq: hints[0] }, context));
    if (first && first.record.time >= toTime && isSelected(first.record, selector)) {
      selector = { seq: first.record.seq };
    }
  }
  const paging = toPaging(selector, { ...listing, pageSize });
  yield* proveList(prover, { kind: "history", key, ...paging }, context);
}

/** Yields all versions of the listing's period, oldest first. */
export async function* proveOldestFirst(
  reader: Reader,
  prover: Prover,
  history: ReverseHistory,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  const rest = await beginReverse(reader, history, listing, context);
  if (!rest) return;
  const { era } = prover.access;
  const { fromTime, needed = listing.pageSize } = listing;
  while (rest.from <= rest.selector.seq) {
    const seq = (await suggestSeqs(prover, rest, fromTime, needed, rest.context))?.at(-1);
    let page: Listed[] = [];
    if (seq !== undefined) {
      page = await readBackward(
        reader,
        { ...rest, selector: { seq } },
        listing,
        withNeighbor(needed),
      );
    }
    if (page.length === 0) page = await readBackward(reader, rest, listing);
    const hasLostNewest = page.length === 0 || era !== prover.access.era;
    if (hasLostNewest) throw new InconclusiveError(LISTED_LOST);
    rest.from = page[page.length - 1].record.seq + 1n;
    yield* page;
  }
}

/**
 * Returns the unproven seqs of the oldest versions from a time on. No read needs a hint, so it returns
 * undefined after an error.
 */
async function suggestSeqs(
  { plain }: Prover,
  versions: Versions,
  fromTime: bigint | undefined,
  pageSize: number,
  context: Context,
): Promise<bigint[] | undefined> {
  const listing = { pageSize, keysOnly: true, query: { from_time: timeParameter(fromTime) } };
  const seqs: bigint[] = [];
  try {
    // Unproven pages must not affect the list's cursors.
    const unobserved = { ...context, trail: undefined };
    for await (const { record } of plain.listAscending(versions, listing, unobserved)) {
      seqs.push(record.seq);
      if (seqs.length === pageSize) break;
    }
  } catch {
    return undefined;
  }
  return seqs;
}
