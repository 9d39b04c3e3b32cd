import type { IndexCoverage } from "scribe-ledger";
import { plural } from "../ui/index.js";

/** Returns a sentence on the values that the answer to a query may omit, or "" if there are none. */
export function describeOmissions(coverage: IndexCoverage): string {
  const { complete, uncovered, exact, onlyErased } = coverage;
  if (complete) return "";
  if (uncovered === 0) {
    return "The answer may be incomplete: it does not account for values whose key is too long for an index row (about 4,060 bytes) or, without a supplement, that are encrypted, not JSON, or lack a usable value in an indexed field.";
  }
  const count = (exact ? "" : "at least ") + plural(uncovered, "value");
  if (onlyErased) {
    return `Only expired or erased values are not covered (${count}). The node states that no readable value is omitted.`;
  }
  return `The answer may be incomplete: it does not cover ${count} that the index cannot evaluate (encrypted, not JSON, or without a usable value in a queried field).`;
}
