// Verified queries of an index. Each page is a proof, which has the values too.

import { toExactText } from "../base/bytes.js";
import type { Listed } from "../entry.js";
import { ScribeError, check } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { type Query, withQuery } from "../http/url.js";
import { type Search, searchQuery } from "../indexes.js";
import { type IndexRow, type Span, definitionKey, toCoverage } from "../verify/definition.js";
import { MAX_EVIDENCE_BYTES } from "../verify/document.js";
import { parseProof } from "../verify/inclusion.js";
import { type QueryClaim, type QueryStatement, verifyQuery } from "../verify/query.js";
import { type LedgerRecord, isClientRecord } from "../verify/record.js";
import type { Question } from "../verify/stateproof/answer.js";
import { type QueryPage, findQueryPage } from "../verify/stateproof/query.js";
import { proveSize } from "./changes.js";
import { readBack } from "./inclusion.js";
import type { Covering, Prover } from "./prover.js";
import { max, min } from "./records.js";

const USUAL_PAGE_SIZE = 1000;
const REBUILT = "the index was rebuilt during the query; repeat it";

interface ProofRequest extends Search {
  values: boolean;
  /** Selects the documents of at most this many entries. */
  atMost?: bigint;
  /** Without it, the proof covers the whole query. */
  paging?: Query;
}

type QueryProof = QueryStatement & { json: string };

/** A verified page whose checkpoint has been accepted. */
type ProvenPage = Omit<QueryPage, "matches"> &
  Covering & { rows: Listed[]; matches: Pick<IndexRow, "seq" | "hasSiblings">[] };

type QueryQuestion = Question & Search & { kind: "query"; values: boolean };

export async function* proveQuery(prover: Prover, search: QueryQuestion, context: Context) {
  const { asOf, time, limit, reverse } = search;
  const atMost = time === undefined ? asOf : await proveSize(prover, { time }, context);
  const [near, far] = reverse ? (["end", "start"] as const) : (["start", "end"] as const);
  let bound = search.cursor;
  const paging = { limit, reverse, [near]: bound };
  // Even a state without entries needs a proof, which shows that the index exists.
  const request = { ...search, atMost: atMost === 0n ? 1n : atMost, paging };
  const fetch = (atLeast?: bigint) => provePage(prover, request, atLeast, context);
  let { proof } = await prover.proveCurrent(fetch, request.atMost, context, changesOf(request));
  search.onCoverage?.(atMost === 0n ? toCoverage(0, true) : proof.coverage);
  if (atMost === 0n) return;
  const { span, definition, query, clear } = proof;
  const returned = new Set<bigint>();
  for (;;) {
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
    for (const { seq, hasSiblings } of reverse ? proof.matches.toReversed() : proof.matches) {
      const row = bySeq.get(seq);
      if (row && !returned.has(seq)) yield row;
      if (hasSiblings) returned.add(seq);
    }
    bound = part[far];
    if (bound === span[far]) return;
    // The limit also counts documents that no longer match, and there may be many of those.
    if (proof.rows.length < paging.limit && paging.limit < USUAL_PAGE_SIZE) paging.limit *= 2;
    const next = { ...request, atMost: query.size, paging: { ...paging, [near]: bound } };
    proof = await provePage(prover, next, proof.asOf, context);
    check(proof.query.size === query.size, "a page covers fewer entries than the first");
    check(proof.definition.id === definition.id, "the index was replaced during the query");
    if (clear !== undefined && proof.clear !== clear) throw new ScribeError(REBUILT);
  }
}

/** Is like `proveQuery` with signed answers. */
export async function* askQuery(prover: Prover, q: QueryQuestion, context: Context) {
  let page = await prover.answers.ask(q, context);
  const [first, asOf, returned] = [page.query, page.state.size, new Set<bigint>()];
  q.onCoverage?.(first?.coverage ?? toCoverage());
  for (;;) {
    context.trail?.beginProvenPage(asOf, q.cursor);
    for (const record of page.records.filter(({ seq }) => !returned.has(seq))) {
      returned.add(record.seq);
      const row = await page.state.withValue(record);
      const read = q.values && !row.value ? await readBack(prover, record, context) : row;
      yield { ...read, record, batch: row.batch, signed: true };
    }
    if (!page.query?.cursor || asOf === 0n) return;
    q = { ...q, time: undefined, asOf, cursor: page.query.cursor };
    page = await prover.answers.ask(q, context);
    check(page.query?.text === first?.text, "the index was replaced during the query");
    if (page.query?.supplement !== first?.supplement) throw new ScribeError(REBUILT);
  }
}

/** Obtains a JSON proof of at least `minSize` entries that no known entry changes. */
export async function proveCurrentQuery(
  prover: Prover,
  request: ProofRequest,
  context: Context,
  minSize?: bigint,
): Promise<QueryProof> {
  const fetch = (atLeast?: bigint) => {
    const size = atLeast === undefined ? minSize : max(atLeast, minSize ?? 0n);
    return proveJsonPage(prover, request, size, context);
  };
  return (await prover.proveCurrent(fetch, request.atMost, context, changesOf(request))).proof;
}

/**
 * Returns a function that reports whether a later entry outdates a proof. The definition must be
 * current even for an earlier state, or a dropped index of the same name could answer with other
 * fields.
 */
function changesOf({ index, atMost }: ProofRequest) {
  return (record: LedgerRecord, { definition }: Pick<QueryPage, "definition">) =>
    isClientRecord(record)
      ? record.key.startsWith(definition.prefix) && (atMost === undefined || record.seq < atMost)
      : record.key === definitionKey(index);
}

async function provePage(
  prover: Prover,
  request: ProofRequest,
  atLeast: bigint | undefined,
  context: Context,
): Promise<ProvenPage> {
  const state = await prover.states.get(queryPath(request, atLeast), context, MAX_EVIDENCE_BYTES);
  if (state) {
    const { values, atMost } = request;
    const { results, ...page } = findQueryPage(state, {
      ...request,
      size: min(state.size, atMost),
    });
    const rows: Listed[] = [];
    for (const record of results) rows.push(values ? await state.withValue(record) : { record });
    // Only the JSON proof has large values, and the proofs of erasures.
    if (!values || rows.every((row) => row.value))
      return { ...page, rows, checkpoint: state.proof.checkpoint, following: state.unsorted };
  }
  return proveJsonPage(prover, request, atLeast, context);
}

async function proveJsonPage(
  prover: Prover,
  request: ProofRequest,
  atLeast: bigint | undefined,
  context: Context,
): Promise<QueryProof> {
  const fetch = () => fetchQuery(prover.transport, request, atLeast, context);
  return prover.trust.fetchAccepted(fetch, context);
}

export function queryPath(
  request: ProofRequest,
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
  request: ProofRequest,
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
  return { ...proof, json };
}

export function verifyRequested(query: QueryClaim, request: ProofRequest): void {
  const isRequested =
    (["index", "from", "to", "history", "values"] as const).every((n) => query[n] === request[n]) &&
    JSON.stringify(query.eq) === JSON.stringify(request.eq);
  check(isRequested, "the proof answers another query than requested");
}
