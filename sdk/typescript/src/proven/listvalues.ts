// Gives proven records their values. The server's lists supply those that a proof lacks.

import { toText } from "../base/bytes.js";
import { rangeOfKey } from "../base/keyrange.js";
import type { Listed } from "../entry.js";
import { UnprovableError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import type { Listing } from "../listoptions.js";
import { envelopeOf, plainTypeOf, verifySubjectId } from "../verify/envelope.js";
import { type LedgerRecord, isClientRecord, verifyPlaintext } from "../verify/record.js";
import type { Question } from "../verify/stateproof/answer.js";
import type { State } from "../verify/stateproof/state.js";
import { type RestOfPage, subjectsOf } from "./erasures.js";
import type { Using } from "./prover.js";

export type ListQuestion = Question &
  Pick<Listing, "isExcluded"> & { kind: "range" | "history" | "changes" };

/** Says which values of a list the caller needs. */
export type NeededValues = Pick<Listing, "keysOnly" | "isExcluded">;

/** Proven records of the first `size` entries, and the state that may have their values. */
export interface Page {
  records: LedgerRecord[];
  size: bigint;
  state?: State;
}

/** Compares a listed entry with its proven record, and returns the two combined. */
export async function verifyListed(
  prover: Using<"erasures">,
  listed: Listed,
  record: LedgerRecord,
  { keysOnly, isExcluded }: NeededValues,
  context: Context,
  rest?: RestOfPage,
): Promise<Listed> {
  const { record: claimed, value, subject, missing, batch } = listed;
  const fields = ["seq", "time", "op", "key", "size", "principal", "leaf"] as const;
  // JSON replaces invalid UTF-8 in a content type.
  const isSame =
    fields.every((name) => claimed[name] === record[name]) &&
    toText(claimed.contentType) === toText(plainTypeOf(record));
  check(isSame, "a listed entry differs from its proven record");
  if (subject?.erased) {
    if (isExcluded?.(record)) return { record, batch };
    const claim = { subjectId: subject.id, expired: subject.expired };
    return { record, batch, subject: await prover.erasures.prove(record, claim, context, rest) };
  }
  const envelope = verifySubjectId(record, subject);
  if (missing) return { record, batch, subject, missing };
  if (value) await verifyPlaintext(record, value, subject);
  else if (!keysOnly && (record.size > 0n || envelope)) {
    throw new UnprovableError(
      `entry ${record.seq} came without its value; set keysOnly if the access key may not read values`,
    );
  }
  return keysOnly
    ? { record, batch }
    : { record, batch, value: value ?? new Uint8Array(), subject };
}

/** Yields proven records with their values. Those that the proof lacks come from a list. */
export async function* withValues(
  prover: Using<"plain" | "erasures">,
  q: ListQuestion,
  page: Page,
  context: Context,
) {
  const [{ records, state, size }, { plain }, keysOnly] = [page, prover, !q.values];
  const list = ({ key, seq }: LedgerRecord, count: number) => {
    const part = { pageSize: Math.min(count, 10_000), keysOnly };
    if (q.kind === "history") return plain.history(key, { seq }, part, context);
    // A list of changes covers a prefix, with which its range starts.
    if (q.kind === "changes") return plain.entries({ prefix: q.start, from: seq }, part, context);
    const rest = q.reverse ? { ...q, end: rangeOfKey(key).end } : { ...q, start: key };
    return plain.range(rest, { seq: size - 1n }, !!q.reverse, part, context);
  };
  const { isExcluded } = q;
  const isLacking = (record: LedgerRecord): boolean => {
    if (isExcluded?.(record)) return false;
    // Only the list says which of the encrypted values are erased.
    if (keysOnly) return !!envelopeOf(record);
    return !state || (record.op === "put" && !state.hasValue(record));
  };
  const omitted = state && !keysOnly ? records.filter(isLacking) : [];
  const erased = await prover.erasures.findErased(omitted, context);
  const needsList = (record: LedgerRecord) => isLacking(record) && !erased.has(record.seq);
  const end = records.findLastIndex(needsList) + 1;
  for (let i = 0; i < records.length;) {
    if (!needsList(records[i])) {
      const record = records[i++];
      const listed = state ? await state.withValue(record) : { record };
      const subject = erased.get(record.seq);
      yield subject ? { ...listed, subject } : listed;
      continue;
    }
    for await (const listed of list(records[i], end - i)) {
      if (!isClientRecord(listed.record)) continue;
      const rest = () => subjectsOf(records.slice(i).filter(needsList));
      yield await verifyListed(prover, listed, records[i], { keysOnly, isExcluded }, context, rest);
      if (++i === end) break;
    }
    check(i === end, "the list omits an entry");
  }
}
