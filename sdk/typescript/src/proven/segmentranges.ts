// Proves the live keys of a range with segment proofs.

import type { ByteString } from "../base/bytes.js";
import { isEmpty } from "../base/keyrange.js";
import type { Context } from "../http/transport.js";
import { withQuery } from "../http/url.js";
import { type RangeClaim, keepNewest, verifyRange } from "../verify/range.js";
import { isVersionIn } from "../verify/record.js";
import type { Question } from "../verify/stateproof/answer.js";
import { proveSize } from "./changes.js";
import { admitPart } from "./continuation.js";
import type { ProofDriver } from "./driver.js";
import type { Page } from "./listvalues.js";
import type { Using } from "./prover.js";
import { MAX_PAGE_BYTES } from "./records.js";

type RangeProver = Using<"transport" | "trust" | "known" | "freshness" | "records" | "plain">;
type RangeQuestion = Question & { kind: "range" };

/** Yields the pages of a range, all from one state. */
export async function* proveRangePages(
  prover: RangeProver,
  driver: ProofDriver,
  q: RangeQuestion,
  context: Context,
): AsyncGenerator<Page, undefined> {
  // The proof of a range has only the newest version of each key, so a time must become a size.
  if (q.time !== undefined) {
    q = { ...q, asOf: await proveSize(prover, driver, q, context), time: undefined };
  }
  if (q.asOf === 0n) return;
  yield* q.reverse ? proveBackward(prover, driver, q, context) : proveForward(prover, q, context);
}

/** Yields the live keys of a range in ascending order. */
async function* proveForward(
  prover: RangeProver,
  q: RangeQuestion,
  context: Context,
): AsyncGenerator<Page, undefined> {
  const { start, end, limit, asOf: atMost } = q;
  const query = { start, end, limit, compact: true, as_of_seq: atMost && atMost - 1n };
  const fetch = async (claim: RangeClaim, atLeast?: bigint, cursor?: string) => {
    const path = withQuery("/v1/proof/range", { ...query, as_of: atLeast, cursor });
    const read = async () =>
      verifyRange(await prover.transport.get(path, context, MAX_PAGE_BYTES), claim);
    return prover.trust.fetchAccepted(read, context);
  };
  const fetchFirst = (atLeast?: bigint) => fetch({ start, end, atMost }, atLeast);
  const { proof, later, size } = await prover.freshness.proveCurrent(fetchFirst, atMost, context);
  await admitPart(prover, { size, bound: atMost }, context);
  for (let page = proof; ;) {
    const versions = [...page.records, ...later.filter((record) => isVersionIn(record, page))];
    yield { records: keepNewest(versions).filter((record) => record.op === "put"), size };
    if (!page.next) return;
    page = await fetch({ start: page.end, end, asOf: page.asOf }, undefined, page.next);
  }
}

/** The proofs only run forward, so an unverified list supplies the start of each page. */
async function* proveBackward(
  prover: RangeProver,
  driver: ProofDriver,
  q: RangeQuestion,
  context: Context,
): AsyncGenerator<Page, undefined> {
  const size = await proveSize(prover, driver, { seq: q.asOf && q.asOf - 1n }, context);
  await admitPart(prover, { size, bound: q.asOf }, context);
  if (size === 0n) return;
  let [count, end] = [0, q.end];
  const proveFrom = async (start: ByteString) => {
    const [part, pages] = [{ ...q, start, end, asOf: size }, [] as Page[]];
    if (!isEmpty(part))
      for await (const page of proveForward(prover, part, context)) pages.push(page);
    end = start;
    return { records: pages.flatMap((page) => page.records).reverse(), size };
  };
  const listing = { pageSize: q.limit, keysOnly: true };
  for await (const { record } of prover.plain.range(q, { seq: size - 1n }, true, listing, context))
    if (++count % q.limit === 0) yield await proveFrom(record.key);
  yield await proveFrom(q.start);
}
