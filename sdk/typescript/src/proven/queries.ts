// Verified queries of an index. Each page is a proof, which has the values too.

import { toExactText, toText } from "../base/bytes.js";
import type { Listed } from "../entry.js";
import { check } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { type Query, withQuery } from "../http/url.js";
import { type Search, searchQuery } from "../indexes.js";
import type { Listing } from "../listoptions.js";
import {
  type IndexRow,
  type Span,
  definitionKey,
  parseDefinition,
  toCoverage,
} from "../verify/definition.js";
import { MAX_EVIDENCE_BYTES } from "../verify/document.js";
import { envelopeOf } from "../verify/envelope.js";
import { markExpired } from "../verify/expiredrows.js";
import { parseProof } from "../verify/inclusion.js";
import { type QueryClaim, type QueryStatement, verifyQuery } from "../verify/query.js";
import { type LedgerRecord, isClientRecord } from "../verify/record.js";
import type { Question } from "../verify/stateproof/answer.js";
import { type QueryPage, findQueryPage } from "../verify/stateproof/query.js";
import type { State } from "../verify/stateproof/state.js";
import { proveSize } from "./changes.js";
import { type AnchorProver, admitPart } from "./continuation.js";
import { confirmCoverage } from "./coverage.js";
import { Declined, ProofDriver, type ProvenList, requestOf } from "./driver.js";
import type { Covering } from "./freshness.js";
import type { Using } from "./prover.js";
import { type ProvenRow, completeRows, isKeyMissing } from "./queryresults.js";
import { max, min } from "./records.js";
import type { KeyProver } from "./versions.js";

const USUAL_PAGE_SIZE = 1000;
/** The most encrypted values that a state proof may omit. Each takes a request. */
const MAX_OMITTED_VALUES = 8;

interface QueryRequest extends Search, Pick<Listing, "isExcluded"> {
  values: boolean;
  /** Selects the documents of at most this many entries. */
  atMost?: bigint;
  /** Without it, the proof covers the whole query. */
  paging?: Query;
}

type QueryProof = QueryStatement & { json: string };

/** A verified page whose checkpoint has been accepted. */
type ProvenPage = Omit<QueryPage, "matches"> &
  Covering & { rows: ProvenRow[]; matches: Pick<IndexRow, "seq" | "hasSiblings">[] };

type QueryQuestion = Question & QueryRequest & { kind: "query" };

/** Yields the documents that an index selects. */
export function proveQuery(
  prover: KeyProver & Using<"plain" | "erasures">,
  q: QueryQuestion,
  context: Context,
): AsyncGenerator<Listed> {
  const driver = new ProofDriver(prover.access, context);
  const selector = { seq: q.asOf === undefined ? undefined : q.asOf - 1n, time: q.time };
  // The two full proofs have the same cursors, so each page chooses between them again.
  const listProven = () => listProvenPages(prover, driver, q, context);
  return driver.obtainList(requestOf("query", selector), {
    answer: () => listAnswers(prover, q, context),
    state: listProven,
    segments: listProven,
  });
}

async function* listProvenPages(
  prover: KeyProver & Using<"plain" | "erasures">,
  driver: ProofDriver,
  search: QueryQuestion,
  context: Context,
): ProvenList {
  const { asOf, time, limit, reverse } = search;
  const atMost = time === undefined ? asOf : await proveSize(prover, driver, { time }, context);
  const [near, far] = reverse ? (["end", "start"] as const) : (["start", "end"] as const);
  let bound = search.cursor;
  const paging = { limit, reverse, [near]: bound };
  // Even a state without entries needs a proof, which shows that the index exists.
  const request = { ...search, atMost: atMost === 0n ? 1n : atMost, paging };
  const fetch = (atLeast?: bigint) =>
    provePage(prover, driver.forStep(), request, atLeast, context);
  const first = await prover.freshness.proveCurrent(
    fetch,
    request.atMost,
    context,
    changesOf(request),
  );
  await admitPart(prover, { size: first.size, bound: atMost }, context);
  let { proof } = first;
  if (atMost === 0n) {
    search.onCoverage?.(toCoverage(0, true));
    return;
  }
  if (search.onCoverage) search.onCoverage(await confirmCoverage(prover, search, proof, context));
  const { span, query } = proof;
  const returned = new Set<bigint>();
  for (;;) {
    context.trail?.checkIndex({ id: proof.definition.id, supplement: (proof.clear ?? -1) + 1 });
    const part: Span = proof.page ?? span;
    check(
      part[near] === (bound || span[near]),
      "a page of the query does not continue the previous one",
    );
    context.trail?.beginProvenPage(
      query.size,
      bound,
      proof.matches.some((row) => row.hasSiblings),
    );
    const bySeq = new Map(proof.rows.map((row) => [row.record.seq, row]));
    const rows: ProvenRow[] = [];
    for (const { seq, hasSiblings } of reverse ? proof.matches.toReversed() : proof.matches) {
      const row = bySeq.get(seq);
      if (row && !returned.has(seq)) rows.push(row);
      if (hasSiblings) returned.add(seq);
    }
    yield* completeRows(prover, search, rows, context);
    bound = part[far];
    if (bound === span[far]) return;
    // The limit also counts documents that no longer match, and there may be many of those.
    if (proof.rows.length < paging.limit && paging.limit < USUAL_PAGE_SIZE) paging.limit *= 2;
    const next = { ...request, atMost: query.size, paging: { ...paging, [near]: bound } };
    proof = await provePage(prover, driver.forStep(), next, proof.asOf, context);
    check(proof.query.size === query.size, "a page covers fewer entries than the first");
  }
}

async function* listAnswers(
  prover: AnchorProver & Using<"answers" | "plain" | "erasures">,
  q: QueryQuestion,
  context: Context,
): ProvenList {
  let page = await prover.answers.ask("query", q, context);
  const [asOf, returned] = [page.state.size, new Set<bigint>()];
  await admitPart(prover, { size: asOf, bound: q.asOf }, context);
  q.onCoverage?.(page.query?.coverage ?? toCoverage());
  for (;;) {
    if (page.query) {
      const { id } = parseDefinition(toText(page.query.text));
      context.trail?.checkIndex({ id, supplement: page.query.supplement });
    }
    context.trail?.beginProvenPage(asOf, q.cursor);
    const records = page.records.filter(({ seq }) => !returned.has(seq));
    const rows: ProvenRow[] = [];
    for (const record of records) {
      returned.add(record.seq);
      rows.push(await page.state.withValue(record));
    }
    yield* completeRows(prover, q, rows, context);
    if (!page.query?.cursor || asOf === 0n) return;
    q = { ...q, time: undefined, asOf, cursor: page.query.cursor };
    page = await prover.answers.ask("query", q, context);
  }
}

/** Reports whether the caller needs a value that a proof has omitted. */
function lacksValue(request: QueryRequest, state: State, record: LedgerRecord): boolean {
  return request.values && !state.hasValue(record) && !request.isExcluded?.(record);
}

/** Obtains an evidence file of at least `minSize` entries that no known entry changes. */
export async function proveCurrentQuery(
  prover: Using<"transport" | "trust" | "freshness">,
  request: QueryRequest,
  context: Context,
  minSize?: bigint,
): Promise<QueryProof> {
  const fetch = (atLeast?: bigint) => {
    const size = atLeast === undefined ? minSize : max(atLeast, minSize ?? 0n);
    return proveSegmentPage(prover, request, size, context);
  };
  return (await prover.freshness.proveCurrent(fetch, request.atMost, context, changesOf(request)))
    .proof;
}

/**
 * Returns a function that reports whether a later entry outdates a proof. The definition must be
 * current even for an earlier state, or a dropped index of the same name could answer with other
 * fields.
 */
function changesOf({ index, atMost }: QueryRequest) {
  return (record: LedgerRecord, { definition }: Pick<QueryPage, "definition">) =>
    isClientRecord(record)
      ? record.key.startsWith(definition.prefix) && (atMost === undefined || record.seq < atMost)
      : record.key === definitionKey(index);
}

/** Whether a state proof suffices depends on the values of a page, so each needs its own driver. */
async function provePage(
  prover: Using<"transport" | "trust" | "access" | "states" | "erasures">,
  driver: ProofDriver,
  request: QueryRequest,
  atLeast: bigint | undefined,
  context: Context,
): Promise<ProvenPage> {
  const selector = { seq: request.atMost && request.atMost - 1n };
  const { result } = await driver.obtain<ProvenPage>(requestOf("query_page", selector), {
    state: () => proveStatePage(prover, request, atLeast, context),
    segments: () =>
      proveSegmentPage(prover, request, atLeast, context).catch((error: unknown) => {
        if (!request.values || !isKeyMissing(error)) throw error;
        // A segment proof cannot omit just the values whose encryption keys are missing.
        return proveSegmentPage(prover, { ...request, values: false }, atLeast, context);
      }),
  });
  return result;
}

async function proveStatePage(
  { states, erasures }: Using<"states" | "erasures">,
  request: QueryRequest,
  atLeast: bigint | undefined,
  context: Context,
): Promise<ProvenPage | Declined> {
  const state = await states.get(queryPath(request, atLeast), context, MAX_EVIDENCE_BYTES);
  if (state instanceof Declined) return state;
  const { values, atMost } = request;
  const { results, ...page } = findQueryPage(state, { ...request, size: min(state.size, atMost) });
  const omitted = results.filter((record) => lacksValue(request, state, record));
  const erased = await erasures.findErased(omitted, context);
  // A state proof also omits large values, and those whose encryption keys are missing.
  const unread = omitted.filter(({ seq }) => !erased.has(seq));
  const lacksPlainValue = unread.some((record) => !envelopeOf(record));
  if (lacksPlainValue || unread.length > MAX_OMITTED_VALUES) return new Declined();
  const rows: ProvenRow[] = [];
  for (const record of results) {
    const row: ProvenRow = values ? await state.withValue(record) : { record };
    row.subject ??= erased.get(record.seq);
    rows.push(row);
  }
  return { ...page, rows, checkpoint: state.proof.checkpoint, following: state.unsorted };
}

async function proveSegmentPage(
  prover: Using<"transport" | "trust">,
  request: QueryRequest,
  atLeast: bigint | undefined,
  context: Context,
): Promise<QueryProof> {
  const fetch = () => fetchQuery(prover.transport, request, atLeast, context);
  return prover.trust.fetchAccepted(fetch, context);
}

export function queryPath(
  request: QueryRequest,
  atLeast: bigint | undefined,
  form?: Query,
): string {
  const { index, values, atMost, paging } = request;
  const bounds = { as_of: atLeast, as_of_seq: atMost && atMost - 1n };
  const parameters = { ...searchQuery(request), values, supplement: true, ...bounds, ...paging };
  return withQuery(`/v1/proof/index/${index}`, { ...parameters, ...form });
}

/** Returns a proof that answers the request. The caller must decide whether to trust its key. */
export async function fetchQuery(
  transport: Transport,
  request: QueryRequest,
  atLeast: bigint | undefined,
  context: Context,
): Promise<QueryProof> {
  const { atMost, paging } = request;
  const path = queryPath(request, atLeast);
  const json = toExactText(await transport.get(path, context, MAX_EVIDENCE_BYTES)) ?? "";
  const proof = await verifyQuery(parseProof(json));
  const { query } = proof;
  verifyRequested(query, request);
  check(query.size === min(proof.asOf, atMost), "the proof is for another state than requested");
  check(paging ?? !proof.page, "the proof covers only a part of the query");
  return { ...proof, rows: markExpired(json, proof.rows), json };
}

export function verifyRequested(query: QueryClaim, request: QueryRequest): void {
  const isRequested =
    (["index", "from", "to", "history", "values"] as const).every((n) => query[n] === request[n]) &&
    JSON.stringify(query.eq) === JSON.stringify(request.eq);
  check(isRequested, "the proof answers another query than requested");
}
