// Other clients can store more deeply nested JSON than `parseJson` reads, and than a request can
// have. The deep part need not count: it can be in an unknown field, or in the first of two fields
// with one name. Such a record can therefore have the same content as a request.

import { type Json, parseJson } from "../base/json.js";
import { randomKey } from "../writes.js";

/** The level at which `parseJson` accepts only an empty array or object. The outermost has level 1. */
const LAST_LEVEL = 2001;

/**
 * Parses JSON of any depth for a comparison with a request, or throws a SyntaxError. Each part that
 * is too deep for a request becomes a value that no request has.
 */
export function parseStoredJson(text: string): Json {
  try {
    return parseJson(text, "last");
  } catch {
    JSON.parse(text); // It has no limit on the depth, and so checks the parts that are replaced.
    return parseJson(replaceDeepParts(text, `"${randomKey()}"`), "last");
  }
}

/** Replaces each array or object at LAST_LEVEL that is not empty. `text` must be valid JSON. */
function replaceDeepParts(text: string, replacement: string): string {
  let [result, copiedTo, level, start] = ["", 0, 0, 0];
  for (let at = 0; at < text.length; at++) {
    const c = text[at];
    if (c === '"') {
      at = findClosingQuote(text, at);
    } else if (c === "[" || c === "{") {
      level++;
      if (level === LAST_LEVEL) start = at;
    } else if (c === "]" || c === "}") {
      const isTooDeep = level === LAST_LEVEL && text.slice(start + 1, at).trim() !== "";
      level--;
      if (!isTooDeep) continue;
      result += text.slice(copiedTo, start) + replacement;
      copiedTo = at + 1;
    }
  }
  return result + text.slice(copiedTo);
}

function findClosingQuote(text: string, opening: number): number {
  let at = opening + 1;
  while (text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at;
}
