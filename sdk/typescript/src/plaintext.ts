// Adds up the node's count of the plaintext that an erasure or a closing leaves.

import { newPost } from "./admin.js";
import { Fields } from "./base/fields.js";
import { countOf, textOf } from "./base/omitted.js";
import { serializable } from "./base/serialize.js";
import { ProtocolError, ScribeError } from "./errors.js";
import type { Context, Transport } from "./http/transport.js";

const PATH = "/v1/admin/subjects/plaintext";
const MAX_EXAMPLES = 10;

/**
 * The versions that an erasure or a closing leaves readable: the puts without a subject, under the
 * keys that have had an erased subject. It is not proven.
 */
export interface Plaintext {
  count: number;
  /** Up to 10, of keys that the caller may list. `subjectId` is a subject that the key has had. */
  examples: { seq: bigint; key: string; subjectId: string }[];
  /** The subject's values before this seq were skipped, because they predate feature level 7. */
  searchedFrom?: bigint;
  /** Why the search has failed. `count` is then a lower bound. */
  incomplete?: string;
}

/** The count in one response. */
interface Part extends Plaintext {
  next?: string;
}

/** Returns the count in the response to an erasure or a closing. */
export function plaintextPartOf(response: Fields): Part {
  if (response.has("plaintext")) return parsePart(response.object("plaintext"));
  // The absence of a count must not pass for a count of 0.
  return failedPart("the node does not count plaintext, and must be upgraded");
}

/**
 * Returns the sum of the part that came with an erasure and of all that follow it. The erasure has
 * succeeded, so an error only makes the sum incomplete.
 */
export async function finishPlaintextSearch(
  transport: Transport,
  response: Fields,
  context: Context,
): Promise<Plaintext> {
  let part = plaintextPartOf(response);
  const parts = [part];
  while (part.next) {
    try {
      part = await fetchPart(transport, part.next, context);
    } catch (error) {
      if (!(error instanceof ScribeError)) throw error;
      part = failedPart(error.message);
    }
    parts.push(part);
  }
  return mergePlaintext(parts);
}

async function fetchPart(transport: Transport, cursor: string, context: Context): Promise<Part> {
  const request = newPost(PATH, { cursor });
  const body = await transport.send(request, context, (exchange) => exchange.bytes());
  const part = parsePart(Fields.parse(body));
  if (part.next === cursor) throw new ProtocolError("the cursor does not advance");
  return part;
}

export function mergePlaintext(parts: Plaintext[]): Plaintext {
  return serializable({
    count: parts.reduce((sum, part) => sum + part.count, 0),
    examples: parts.flatMap((part) => part.examples).slice(0, MAX_EXAMPLES),
    searchedFrom: parts[0].searchedFrom,
    incomplete: parts.find((part) => part.incomplete)?.incomplete,
  });
}

function failedPart(incomplete: string): Part {
  return { count: 0, examples: [], incomplete };
}

function parsePart(fields: Fields): Part {
  return {
    count: countOf(fields, "count"),
    examples: fields.objects("examples").map((version) => ({
      seq: version.uint("seq"),
      key: version.string("key"),
      subjectId: version.string("subject_id"),
    })),
    searchedFrom: fields.optionalUint("searched_from"),
    incomplete: textOf(fields, "incomplete"),
    next: textOf(fields, "next"),
  };
}
