// Completes the results of a query with the values and erasures that its proof lacks.

import type { Listed } from "../entry.js";
import { check, hasCode } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Listing } from "../listoptions.js";
import { envelopeOf } from "../verify/envelope.js";
import type { LedgerRecord } from "../verify/record.js";
import { readBack } from "./inclusion.js";
import { verifyListed } from "./listvalues.js";
import type { Using } from "./prover.js";

export type ProvenRow = Listed & { record: LedgerRecord };

/** Reports whether an error is that of a value which a list may return with `keyMissing`. */
export function isKeyMissing(error: unknown): boolean {
  return hasCode(error, "subject_key_missing", "subject_key_lost", "corrupt");
}

/** Yields the results of a page. One request proves all their erasures. */
export async function* completeRows(
  prover: Using<"plain" | "erasures">,
  { values, isExcluded }: Pick<Listing, "isExcluded"> & { values: boolean },
  rows: ProvenRow[],
  context: Context,
): AsyncGenerator<Listed> {
  const isIncomplete = ({ record, value, subject }: ProvenRow): boolean => {
    if (value || subject?.erased || isExcluded?.(record)) return false;
    return values || !!envelopeOf(record);
  };
  const incomplete = rows.filter(isIncomplete).map((row) => row.record);
  let claims = await prover.erasures.findClaims(incomplete, context);
  let mayAskAgain = true;
  for (const row of rows) {
    if (!isIncomplete(row)) {
      yield row;
      continue;
    }
    const { record, batch } = row;
    const subject = claims.get(record.seq);
    if (subject && (subject.erased || !values)) {
      yield { record, batch, subject };
      continue;
    }
    const read = values
      ? await readValue(prover, record, context)
      : await readListed(prover, record, { keysOnly: true }, context);
    if (read.subject?.erased && mayAskAgain) {
      // The pin preceded this erasure, and its receipt has advanced the pin.
      mayAskAgain = false;
      claims = await prover.erasures.findClaims(incomplete, context);
    }
    yield { ...read, record, batch };
  }
}

async function readValue(
  prover: Using<"plain" | "erasures">,
  record: LedgerRecord,
  context: Context,
): Promise<Omit<Listed, "record">> {
  try {
    return await readBack(prover, record, context);
  } catch (error) {
    if (!isKeyMissing(error)) throw error;
    return readListed(prover, record, { keysOnly: false }, context);
  }
}

async function readListed(
  prover: Using<"plain" | "erasures">,
  record: LedgerRecord,
  needed: Pick<Listing, "keysOnly">,
  context: Context,
): Promise<Listed> {
  const start = { prefix: record.key, from: record.seq };
  for await (const listed of prover.plain.entries(start, { ...needed, pageSize: 1 }, context)) {
    return verifyListed(prover, listed, record, needed, context);
  }
  check(false, "the list omits an entry");
}
