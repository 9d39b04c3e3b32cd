// Verified histories, ranges and entries. `chooseProof` decides which attempt runs.

import { type KeyRange, isEmpty, rangeOfKey } from "../base/keyrange.js";
import type { Listed } from "../entry.js";
import type { Context } from "../http/transport.js";
import type { Feed, Listing } from "../reader.js";
import { rangeOfPrefix } from "../verify/extract.js";
import { type LedgerRecord, type Selector, isSystemRecord } from "../verify/record.js";
import type { State } from "../verify/stateproof/state.js";
import { proveChanges, proveSize, searchSizeAt } from "./changes.js";
import type { ReadKind } from "./choice.js";
import { type AnchorProver, admitPart, continueFeed } from "./continuation.js";
import { Declined, ProofDriver, type ProvenList, requestOf } from "./driver.js";
import { FeedChecker, type FeedProver } from "./feed.js";
import { type ListQuestion, type Page, withValues } from "./listvalues.js";
import type { Using } from "./prover.js";
import { atMostOf, proveVersions } from "./segmentkeys.js";
import { proveRangePages } from "./segmentranges.js";
import type { KeyProver } from "./versions.js";

type ListProver = KeyProver & Using<"plain" | "erasures">;

/** A history or a range. */
export type KeysQuestion = ListQuestion & { kind: "history" | "range" };

type Pages = AsyncGenerator<Page, Declined | undefined>;

/** A page from a signed answer or a state proof. A state proof names the `rest` of a range. */
interface StatePage {
  state: State;
  records: LedgerRecord[];
  hasMore: boolean;
  rest?: KeyRange;
}

/** Returns the fields of a question that select its state and its pages. */
export function toPaging(selector: Selector, { pageSize, keysOnly, isExcluded }: Listing) {
  return {
    asOf: atMostOf(selector),
    time: selector.time,
    limit: pageSize,
    values: !keysOnly,
    isExcluded,
  };
}

/** Yields the versions of a key, or the live keys of a range. */
export async function* proveList(
  prover: ListProver,
  question: KeysQuestion,
  context: Context,
): AsyncGenerator<Listed> {
  const driver = new ProofDriver(prover.access, context);
  if (question.kind === "range" && question.time !== undefined && !isEmpty(question)) {
    const asOf = await searchSizeAt(prover, driver, question.time, context);
    if (asOf !== undefined) question = { ...question, asOf, time: undefined };
  }
  // Segment proofs continue where the state proofs have stopped.
  const rest = { ...question };
  yield* driver.obtainList(requestOf(question.kind, selectorOf(question)), {
    answer: () => listAnswers(prover, question.kind, question, context),
    state() {
      const pages = followPages(prover, rest, () => proveStatePage(prover, rest, context), context);
      return listPages(prover, question, pages, context);
    },
    segments() {
      const pages =
        rest.kind === "history"
          ? proveHistoryPages(prover, rest, context)
          : proveRangePages(prover, driver, rest, context);
      return listPages(prover, question, pages, context);
    },
  });
}

/** Yields entries in seq order. */
export function proveEntries(
  prover: ListProver & FeedProver,
  feed: Feed,
  listing: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  const continued = continueFeed(feed.after);
  context = { ...context, continued };
  const driver = new ProofDriver(prover.access, context);
  const { prefix } = feed;
  const read = feed.withSegments ? "records" : "changes";
  return driver.obtainList(requestOf(read, {}), {
    answer() {
      const keys = rangeOfPrefix(prefix);
      const q = { kind: "changes", from: feed.from, ...keys, ...toPaging({}, listing) } as const;
      return listAnswers(prover, read, q, { ...context, position: continued?.anchor });
    },
    async *bundles(): AsyncGenerator<Listed, undefined> {
      const size = await proveSize(prover, driver, {}, context);
      await admitPart(prover, { size, bound: undefined }, context);
      const provePage = (from: bigint, to: bigint) =>
        proveChanges(prover, driver, { read, prefix, from, to }, context);
      const checker = new FeedChecker(prover, provePage, feed, listing, context);
      for await (const listed of prover.plain.entries(feed, listing, context)) {
        yield await checker.verify(listed);
      }
      await checker.skipTo(size);
    },
  });
}

function selectorOf({ asOf, time }: ListQuestion): Selector {
  return { seq: asOf === undefined ? undefined : asOf - 1n, time };
}

function listAnswers(
  prover: AnchorProver & Using<"answers" | "known" | "plain" | "erasures">,
  read: ReadKind,
  question: ListQuestion,
  context: Context,
): ProvenList {
  const rest = { ...question };
  const pages = followPages(prover, rest, () => prover.answers.ask(read, rest, context), context);
  return listPages(prover, question, pages, context);
}

/** Yields the records of pages with their values. */
async function* listPages(
  prover: Using<"plain" | "erasures">,
  q: ListQuestion,
  pages: Pages,
  context: Context,
): ProvenList {
  if (q.kind === "range" && isEmpty(q)) return;
  for (;;) {
    const next = await pages.next();
    if (next.done) return next.value;
    const page = next.value;
    if (page.records.some(isSystemRecord)) return;
    if (q.kind === "range") context.trail?.beginProvenPage(page.size);
    yield* withValues(prover, q, page, context);
  }
}

/** Yields all pages from the state of the first one. It advances `rest` after each. */
async function* followPages(
  prover: AnchorProver & Using<"known">,
  rest: ListQuestion,
  provePage: () => Promise<StatePage | Declined>,
  context: Context,
): Pages {
  while (rest.asOf !== 0n) {
    const checkNotLost =
      rest.kind === "history" ? prover.known.own.expect(rest.key, selectorOf(rest)) : undefined;
    const page = await provePage();
    if (page instanceof Declined) return page;
    const { records, state } = page;
    await admitPart(prover, { size: state.size, bound: rest.asOf }, context);
    checkNotLost?.(records.at(0));
    yield { records, state, size: state.size };
    if (!page.hasMore) return;
    const canContinue = advance(rest, page);
    if (!canContinue) return;
  }
}

/** Makes a question select what follows a page, and reports whether any key is left. */
function advance(q: ListQuestion, { state, records, rest }: StatePage): boolean {
  q.asOf = state.size;
  q.time = undefined;
  const last = records[records.length - 1];
  if (q.kind === "history") {
    q.asOf = last.seq;
    return true;
  }
  if (q.kind === "changes") {
    q.from = last.seq + 1n;
    return true;
  }
  if (rest) {
    Object.assign(q, rest);
  } else if (q.reverse) {
    q.end = last.key;
  } else {
    q.start = rangeOfKey(last.key).end;
    // No key follows the greatest one, and an empty start would begin the range again.
    if (!q.start) return false;
  }
  return !isEmpty(q);
}

async function proveStatePage(
  { states }: Using<"states">,
  q: KeysQuestion,
  context: Context,
): Promise<StatePage | Declined> {
  const items = q.kind === "range" ? { ranges: [q] } : { histories: [q] };
  const state = await states.prove({ values: !!q.values, asOf: q.asOf, ...items }, context);
  if (state instanceof Declined) return state;
  if (q.kind === "history") {
    const { records, isAll } = state.findVersions(q.key);
    return { state, records, hasMore: !isAll };
  }
  const { records, rest } = state.findRange(q);
  const live = records.filter((record) => record.op === "put");
  return { state, records: q.reverse ? live.reverse() : live, hasMore: !!rest, rest };
}

async function* proveHistoryPages(
  prover: KeyProver,
  q: ListQuestion & { kind: "history" },
  context: Context,
): AsyncGenerator<Page, undefined> {
  if (q.asOf !== 0n) yield* proveVersions(prover, q.key, selectorOf(q), q.limit, context);
}
