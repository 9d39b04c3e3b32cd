// Fails a list or an evidence file that could not evaluate some documents.

import { IncompleteError } from "../errors.js";
import type { IndexCoverage } from "../verify/definition.js";

/** Returns why the answer of an index may omit a readable document, or nothing if it cannot. */
export function describeCoverage(index: string, coverage: IndexCoverage): string[] {
  const { complete, onlyErased, uncovered, exact } = coverage;
  if (complete || onlyErased) return [];
  if (uncovered === 0) {
    return [
      `the index ${index} cannot count the documents that it omits; rebuild it if it has no supplement`,
    ];
  }

  const count = exact ? uncovered : `at least ${uncovered}`;
  return [
    `the index ${index} could not evaluate ${count} of the documents; list the uncovered documents, and correct them`,
  ];
}

/** Throws an IncompleteError if there is any reason why a result may omit documents. */
export function requireComplete(causes: string[]): void {
  if (causes.length === 0) return;
  throw new IncompleteError(
    `the result may be incomplete: ${causes.join("; ")}; to accept such a result, pass allowIncomplete: true`,
  );
}
