// Proves that the entries of a page are in the ledger tree.

import type { Listed } from "../entry.js";
import { hasCode } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Included } from "../verify/inclusion.js";
import { failProof } from "./failure.js";
import { fetchInclusion } from "./inclusion.js";
import type { Using } from "./prover.js";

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
