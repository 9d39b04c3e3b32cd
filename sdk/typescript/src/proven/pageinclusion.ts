// Proves that the entries of a page are in the ledger tree.

import type { Listed } from "../entry.js";
import { UnprovableError, hasCode } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Included } from "../verify/inclusion.js";
import { GUARANTEES } from "./choice.js";
import { failProof } from "./failure.js";
import { fetchInclusion } from "./inclusion.js";
import { type NeededValues, verifyListed } from "./listvalues.js";
import type { Using } from "./prover.js";

const MAX_PAGE_ENTRIES = 1000;
const MAX_PAGE_BYTES = 8 << 20;

type Proven = Pick<Included, "record" | "checkpoint">;

/**
 * Yields each entry with its proven record, with which the caller must compare it. A page usually
 * takes one request. If the server has no such proof, each entry gets an inclusion proof, which has
 * the same guarantee.
 */
export async function* provePage(
  prover: Using<"transport" | "trust" | "freshness" | "answers">,
  page: Listed[],
  context: Context,
): AsyncGenerator<Proven & { listed: Listed }, void> {
  let shown = new Map<bigint, Proven>();
  let isDeclined = false;
  for (const [i, listed] of page.entries()) {
    const { key, seq } = listed.record;
    // A proof can end before the page does.
    if (!shown.has(seq) && !isDeclined) {
      shown = await fetchProven(prover, page.slice(i), context);
      isDeclined = !shown.has(seq);
    }
    const { record, checkpoint } =
      shown.get(seq) ?? (await fetchInclusion(prover, key, seq, context).catch(failProof));
    yield { listed, record, checkpoint };
  }
}

/** Yields the entries of a list whose seqs ascend, each proven to be in the ledger. */
export async function* proveListed(
  prover: Using<"trust" | "answers" | "erasures">,
  list: AsyncIterable<Listed>,
  needed: NeededValues,
  context: Context,
): AsyncGenerator<Listed, void> {
  await prover.trust.load(context);
  for await (const page of toPages(list)) {
    const rest = () => page.flatMap(({ subject }) => (subject?.erased ? subject.id : []));
    let shown = new Map<bigint, Proven>();
    for (const [i, listed] of page.entries()) {
      if (!shown.has(listed.record.seq)) shown = await fetchProven(prover, page.slice(i), context);
      const proven = shown.get(listed.record.seq);
      if (!proven) throw new UnprovableError("the server cannot prove several entries together");

      const verified = await verifyListed(prover, listed, proven.record, needed, context, rest);
      yield { ...verified, ...GUARANTEES.inclusion, checkpoint: proven.checkpoint };
    }
  }
}

async function* toPages(list: AsyncIterable<Listed>): AsyncGenerator<Listed[], void> {
  let [page, bytes] = [[] as Listed[], 0];
  for await (const listed of list) {
    page.push(listed);
    bytes += listed.value?.length ?? 0;
    if (page.length < MAX_PAGE_ENTRIES && bytes < MAX_PAGE_BYTES) continue;

    yield page;
    [page, bytes] = [[], 0];
  }
  yield page;
}

/** Returns the records that one response proves in the ledger tree, by seq. */
async function fetchProven(
  { answers }: Using<"answers">,
  entries: Listed[],
  context: Context,
): Promise<Map<bigint, Proven>> {
  const seqs = entries.map(({ record }) => record.seq);
  const shown = await answers.include(seqs, context, "?ledger_tree=1").catch((error: unknown) => {
    const isArchiveReader = hasCode(error, "proof_unavailable", "cannot_sign");
    if (!isArchiveReader) failProof(error);
  });
  // Only an audit compares sorted trees with the ledger, so their parts prove too little.
  if (!shown || shown.proof.parts.length > 0) return new Map();
  const { checkpoint } = shown.proof;
  return new Map([...shown.proven].map(([seq, record]) => [seq, { record, checkpoint }]));
}
