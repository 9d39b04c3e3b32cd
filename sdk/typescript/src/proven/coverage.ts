// No proof shows that the uncovered documents of a query are erased, so a member must sign that.

import { toText } from "../base/bytes.js";
import { ServerError, UnavailableError, UnprovableError } from "../errors.js";
import type { Context } from "../http/transport.js";
import { type IndexCoverage, parseDefinition } from "../verify/definition.js";
import type { Question } from "../verify/stateproof/answer.js";
import type { QueryPage } from "../verify/stateproof/query.js";
import type { Using } from "./prover.js";

/** Returns the coverage of a proven page, with `onlyErased` if a signed answer confirms that. */
export async function confirmCoverage(
  { answers }: Using<"answers">,
  question: Question & { kind: "query" },
  page: Pick<QueryPage, "coverage" | "query" | "definition" | "clear">,
  context: Context,
): Promise<IndexCoverage> {
  const { coverage } = page;
  if (coverage.uncovered === 0 || !context.trail?.claimsOnlyErased()) return coverage;
  const asOf = page.query.size;
  const first = { ...question, asOf, time: undefined, cursor: "", limit: 1, values: false };
  const aside = { ...context, trail: undefined, finalCodes: ["cannot_sign"] };
  const answer = await answers.ask("comparison", first, aside).catch(ignoreIfDeclined);
  if (!answer?.query?.coverage.onlyErased) return coverage;
  const { text, supplement } = answer.query;
  const isSameIndex =
    parseDefinition(toText(text)).id === page.definition.id &&
    supplement === (page.clear ?? -1) + 1;
  const hasSameDocuments = answer.prefixes.length === 0 && answer.state.size === asOf;
  return { ...coverage, onlyErased: isSameIndex && hasSameDocuments };
}

function ignoreIfDeclined(error: unknown): undefined {
  const kinds = [ServerError, UnavailableError, UnprovableError];
  if (!kinds.some((kind) => error instanceof kind)) throw error;
}
