import { Fields } from "../base/fields.js";
import type { Row } from "./document.js";
import { verifyStatus } from "./erasure.js";
import { isExpiry } from "./expiry.js";
import { parseRecord } from "./record.js";

/**
 * Returns the rows of a verified file, with `expired` set from the file's statuses. It parses the
 * file again without checking its proofs, so `json` must be the text that was verified.
 */
export function markExpired(json: string, rows: Row[]): Row[] {
  if (!rows.some(({ subject }) => subject?.erased)) return rows;
  const expired = new Set<string>();
  for (const proof of Fields.parse(json).objects("erasures")) {
    const status = verifyStatus(parseRecord(proof.base64("record")), proof.string("status"));
    if (isExpiry(status.erasedThrough)) expired.add(status.subjectId);
  }
  return rows.map((row) => {
    if (!row.subject?.erased) return row;
    return { ...row, subject: { ...row.subject, expired: expired.has(row.subject.id) } };
  });
}
