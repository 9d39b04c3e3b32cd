// Verified queries of an index. Each page is a proof, which has the values too.

import { toExactText } from "../base/bytes.js";
import type { Listed } from "../entry.js";
import { ScribeError, check } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { type Query, withQuery } from "../http/url.js";
import { type Search, searchQuery } from "../indexes.js";
import type { Listing } from "../reader.js";
import { type Span, definitionKey, toCoverage } from "../verify/definition.js";
import { MAX_EVIDENCE_BYTES } from "../verify/document.js";
import { parseProof } from "../verify/inclusion.js";
import { type QueryStatement, verifyQuery } from "../verify/query.js";
import { type LedgerRecord, type Selector, isClientRecord } from "../verify/record.js";
import { proveSize } from "./lists.js";
import type { Prover } from "./prover.js";
import { max, min } from "./records.js";

const USUAL_PAGE_SIZE = 1000;

interface ProofRequest extends Search {
  values: boolean;
  /** Selects the documents of at most this many entries. */
  atMost?: bigint;
  /** Without it, the proof covers the whole query. */
  paging?: Query;
}

type QueryProof = QueryStatement & { json: string };

export async function* proveQuery(
  prover: Prover,
  search: Search,
  selector: Selector,
  reverse: boolean,
  { pageSize, keysOnly }: Listing,
  context: Context,
): AsyncGenerator<Listed> {
  let atMost = selector.seq === undefined ? undefined : selector.seq + 1n;
  if (selector.time !== undefined) atMost = await proveSize(prover, selector, context);
  const paging = { limit: pageSize, reverse };
  // Even a state without entries needs a proof, which shows that the index exists.
  const request = { ...search, values: !keysOnly, atMost: atMost === 0n ? 1n : atMost, paging };
  let proof = await proveCurrentQuery(prover, request, context);
  search.onCoverage?.(atMost === 0n ? toCoverage(0, true) : proof.coverage);
  if (atMost === 0n) return;
  const { span, definition, query, clear } = proof;
  const [near, far] = reverse ? (["end", "start"] as const) : (["start", "end"] as const);
  const returned = new Set<bigint>();
  for (let edge = span[near]; ;) {
    const part: Span = proof.page ?? span;
    check(part[near] === edge, "a page of the query does not continue the previous one");
    const bySeq = new Map(proof.rows.map((row) => [row.record.seq, row]));
    for (const { seq, hasSiblings } of reverse ? proof.matches.toReversed() : proof.matches) {
      const row = bySeq.get(seq);
      if (row && !returned.has(seq)) yield row;
      if (hasSiblings) returned.add(seq);
    }
    edge = part[far];
    if (edge === span[far]) return;
    // The limit also counts documents that no longer match, and there may be many of those.
    if (proof.rows.length < paging.limit && paging.limit < USUAL_PAGE_SIZE) paging.limit *= 2;
    const next = { ...request, atMost: query.size, paging: { ...paging, [near]: edge } };
    proof = await fetchQuery(prover.transport, next, proof.asOf, context);
    await prover.trust.accept(proof.checkpoint, context);
    check(proof.query.size === query.size, "a page covers fewer entries than the first");
    check(proof.definition.id === definition.id, "the index was replaced during the query");
    if (clear !== undefined && proof.clear !== clear) {
      throw new ScribeError("the index was rebuilt during the query; repeat it");
    }
  }
}

/**
 * Obtains a proof of at least `minSize` entries that no known entry changes. The definition must be
 * current even for an earlier state, or a dropped index of the same name could answer with other
 * fields.
 */
export async function proveCurrentQuery(
  prover: Prover,
  request: ProofRequest,
  context: Context,
  minSize?: bigint,
): Promise<QueryProof> {
  const { index, atMost } = request;
  const fetch = async (atLeast?: bigint) => {
    const size = atLeast === undefined ? minSize : max(atLeast, minSize ?? 0n);
    const proof = await fetchQuery(prover.transport, request, size, context);
    await prover.trust.accept(proof.checkpoint, context);
    return proof;
  };
  const changes = (record: LedgerRecord, { definition }: QueryProof) =>
    isClientRecord(record)
      ? record.key.startsWith(definition.prefix) && (atMost === undefined || record.seq < atMost)
      : record.key === definitionKey(index);
  return (await prover.proveCurrent(fetch, atMost, context, changes)).proof;
}

/** Returns a proof that answers the request. The caller must decide whether to trust its key. */
export async function fetchQuery(
  transport: Transport,
  request: ProofRequest,
  atLeast: bigint | undefined,
  context: Context,
): Promise<QueryProof> {
  const { index, eq, values, atMost, paging } = request;
  const bounds = { as_of: atLeast, as_of_seq: atMost && atMost - 1n };
  const parameters = { ...searchQuery(request), values, supplement: true, ...bounds, ...paging };
  const path = withQuery(`/v1/proof/index/${index}`, parameters);
  const json = toExactText(await transport.get(path, context, MAX_EVIDENCE_BYTES)) ?? "";
  const proof = await verifyQuery(parseProof(json));
  const { query } = proof;
  const isRequested =
    (["index", "from", "to", "history", "values"] as const).every((n) => query[n] === request[n]) &&
    JSON.stringify(query.eq) === JSON.stringify(eq);
  check(isRequested, "the proof answers another query than requested");
  check(query.size === min(proof.asOf, atMost), "the proof is for another state than requested");
  check(paging ?? !proof.page, "the proof covers only a part of the query");
  return { ...proof, json };
}
