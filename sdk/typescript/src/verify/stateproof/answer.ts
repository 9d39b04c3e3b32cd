// Signed answers and their questions: docs/reference/format/answer.md.

import {
  type ByteString,
  fromByteString,
  fromHex,
  toByteString,
  toExactText,
  toText,
} from "../../base/bytes.js";
import { type KeyRange, contains, rangeOfKey } from "../../base/keyrange.js";
import { sha256 } from "../../base/sha256.js";
import { check } from "../../errors.js";
import { type Terms, parseDefinition, toCoverage } from "../definition.js";
import { isInScope, isScope, rangeOfPrefix } from "../extract.js";
import { type LedgerRecord, isClientRecord } from "../record.js";
import { Decoder, bytes, decodeProof, list, runs, uint } from "./codec.js";

export const ANSWER_TYPE = "application/vnd.scribe.answer";
const KINDS = ["keys", "range", "history", "changes", "query"];
const MALFORMED = "the signed answer is malformed";

// These limits keep the line of an answer log within the 8 MiB that an auditor reads.
export const MAX_QUESTION_BYTES = 2 << 20;
const MAX_SIGNATURES_BYTES = 16 << 10;
const MAX_CURSOR_BYTES = 8 << 10;
const MAX_PREFIX_BYTES = 4 << 10;
const MAX_FIELDS = 8;
const MAX_PATH_BYTES = 256;
const MAX_INDEX_PREFIX_BYTES = 1024;
const MAX_RESULTS = 10_000;

export type Question = {
  values?: boolean;
  wholeLedger?: boolean;
  reverse?: boolean;
  history?: boolean;
  atLeast?: bigint;
  asOf?: bigint;
  /** In nanoseconds. It excludes `asOf`. */
  time?: bigint;
} & (
  | { kind: "keys"; items: { key: ByteString; before: bigint }[] }
  | ({ kind: "range"; limit: number } & KeyRange)
  | { kind: "history"; key: ByteString; limit: number }
  | ({ kind: "changes"; from: bigint; limit: number } & KeyRange)
  | ({ kind: "query"; index: string; cursor: string; limit: number } & Terms)
);

export function encodeAnswerRequest(pin: bigint, held: bigint[], seqs: bigint[], question: string) {
  const steps = held.map((seq, i) => (i > 0 ? seq - held[i - 1] - 1n : seq));
  const fields = uint(pin) + list(steps, uint) + runs(seqs) + bytes(question);
  return fromByteString(("\x01" + fields) as ByteString);
}

/** Encodes a question with a new nonce. */
export function encodeQuestion(q: Question, isStale: boolean): string {
  const { time, atLeast = 0n, asOf = 0n } = q;
  const flags = [q.values, q.wholeLedger, isStale, time !== undefined, q.reverse, q.history];
  let out = uint(KINDS.indexOf(q.kind) + 1) + uint(flags.reduce((n, f, i) => n | (+!!f << i), 0));
  out += toByteString(crypto.getRandomValues(new Uint8Array(16))) + uint(atLeast) + uint(asOf);
  if (time !== undefined) {
    const micros = BigInt.asUintN(64, time / 1000n);
    out += fromHex(micros.toString(16).padStart(16, "0"));
  }
  const text = (term: string) => bytes(toByteString(term));
  if (q.kind === "keys") return out + list(q.items, ({ key, before }) => bytes(key) + uint(before));
  if (q.kind === "range") out += bytes(q.start) + bytes(q.end);
  else if (q.kind === "history") out += bytes(q.key);
  else if (q.kind === "changes") out += bytes(q.start) + bytes(q.end) + uint(q.from);
  else out += text(q.index) + list(q.eq, text) + text(q.from) + text(q.to) + bytes(q.cursor);
  return out + uint(q.limit);
}

/** Decodes the question that a node has asked about the dependent keys of a write. */
export function decodeQuestion(encoded: ByteString): Question & { kind: "keys" } {
  const d = new Decoder(fromByteString(encoded));
  const [[kind, flags], atLeast, asOf] = [d.take(2 + 16), d.uint(), d.uint()];
  const items = d.list(() => ({ key: d.bytes(), before: d.uint() }));
  check(kind === 1 && flags < 8 && d.remaining === 0, MALFORMED);
  return { kind: "keys", atLeast, asOf: asOf || undefined, items };
}

export type Reply = ReturnType<typeof decodeReply>;

export function decodeReply(body: Uint8Array) {
  const d = new Decoder(body);
  const proof = decodeProof(d.take(d.number()));
  const reply = { proof, question: d.bytes(), claim: d.bytes(), signatures: d.bytes() };
  check(d.remaining === 0, MALFORMED);
  return reply;
}

/** Verifies that an auditor could read an answer, whether or not the client keeps it. */
function verifyKeepable({ proof, signatures }: Reply, q: Question, encoded: string): void {
  check(signatures.length <= MAX_SIGNATURES_BYTES, "the signatures of the answer are too long");
  // An auditor counts U+0085 as a space, and would call the whole answer unsigned.
  const lines = toExactText(fromByteString(signatures));
  check(lines !== undefined && !lines.includes("\x85"), "a signature line is malformed");
  check(proof.checkpoint.size <= Number.MAX_SAFE_INTEGER, "the checkpoint is too large");
  // An honest node rejects such a question, but a dishonest one could answer it.
  const hasValidCount =
    q.kind === "keys" ? q.items.length <= MAX_RESULTS : q.limit >= 1 && q.limit <= MAX_RESULTS;
  const hasValidTerms = q.kind !== "query" || q.eq.length <= MAX_FIELDS;
  const isValid = hasValidCount && hasValidTerms && encoded.length <= MAX_QUESTION_BYTES;
  check(isValid, "the server answers a question that exceeds the limits");
}

/**
 * Verifies that a claim fits its question, and names only `proven` records. The caller must verify
 * the signature of `note`, and that the prefixes cover `range`.
 */
export function verifyClaim(
  reply: Reply,
  proven: ReadonlyMap<bigint, LedgerRecord>,
  q: Question,
  encoded: string,
) {
  verifyKeepable(reply, q, encoded);
  const { proof, claim, signatures } = reply;
  const { checkpoint, size } = proof;
  const d = new Decoder(fromByteString(claim));
  const [[flags], time, prefixes] = [d.take(1), d.uint() * 1000n, d.list(() => d.bytes())];
  const results = d.list(() => {
    const seq = d.uint() - 1n;
    if (seq < 0n && q.kind === "keys") return undefined;
    const r = proven.get(seq);
    const isVersion = r && seq < size && isInScope(prefixes, r.key) && r.time <= (q.time ?? r.time);
    check(isVersion, "a result is not a proven version of the state");
    return r;
  });
  const [records, hasMore] = [results.filter((r) => !!r), !!(flags & 1)];
  const isExact = !!(flags & 2);
  check(q.kind === "query" || !isExact, "only the answer to a query can be exact");
  check(
    prefixes.every(({ length }) => length <= MAX_PREFIX_BYTES),
    "a prefix of the answer is too long",
  );
  const limit = q.asOf && q.asOf < checkpoint.size ? q.asOf : checkpoint.size;
  check(size === limit || q.time !== undefined, "the answer is for another state than requested");

  const isOrdered = (field: "key" | "seq", descends?: boolean) =>
    (descends ? records.toReversed() : records).every(
      (r, i, a) => !i || a[i - 1][field] < r[field],
    );
  const arePuts = records.every(({ op }) => op === "put");
  let fits, range: KeyRange | undefined, query;
  if (q.kind === "keys") {
    fits = q.items.every(({ key, before }, i) => {
      const isItem = !results[i] || (results[i].key === key && results[i].seq < (before || size));
      return isItem && before <= size && isInScope(prefixes, key);
    });
    fits &&= results.length === q.items.length && !hasMore;
  } else if (q.kind === "range") {
    [range, fits] = [q, isOrdered("key", q.reverse) && arePuts];
  } else if (q.kind === "history") {
    [range, fits] = [rangeOfKey(q.key), isOrdered("seq", true) && isInScope(prefixes, q.key)];
  } else if (q.kind === "changes") {
    range = q;
    fits = isOrdered("seq") && records.every(({ seq }) => seq >= q.from);
  } else {
    const [cursor, text, supplement, uncovered] = [d.bytes(), d.bytes(), d.number(), d.number()];
    const { name, isReady, prefix, fields } = parseDefinition(toText(text));
    const isWithinLimits =
      fields.length <= MAX_FIELDS &&
      prefix.length <= MAX_INDEX_PREFIX_BYTES &&
      fields.every(
        ({ path }) => path.isWellFormed() && toByteString(path).length <= MAX_PATH_BYTES,
      );
    check(isWithinLimits, "the definition of the answer is too long");
    check(cursor.length <= MAX_CURSOR_BYTES, "the cursor of the answer is too long");
    check(size > 0n || !hasMore, "an empty state cannot have more results");
    check(supplement <= fields.length + 1, "the supplement has more fields than its index");
    // An empty state has no documents, so its count of 0 is exact on any page of any index.
    if (uncovered > 0 || (isExact && size > 0n)) {
      check(supplement > 0, "the answer counts uncovered documents without a supplement");
      check(!q.cursor, "the answer counts uncovered documents after the first page");
    }
    const advances = cursor && (q.reverse ? !q.cursor || cursor < q.cursor : cursor > q.cursor);
    const distinct = new Set(records.map((r) => (q.history ? r.seq : r.key)));
    fits = arePuts && distinct.size === records.length && name === q.index && isReady;
    fits &&= hasMore ? !!advances : !cursor;
    range = rangeOfPrefix(prefix);
    query = { cursor, text, supplement, coverage: toCoverage(uncovered, isExact) };
  }
  if (range && q.kind !== "keys") {
    fits &&= records.length <= q.limit && (!hasMore || records.length > 0 || !!query);
    for (const r of records) fits &&= contains(range, r.key) && ("key" in q || isClientRecord(r));
  }
  check(flags < 4 && d.remaining === 0 && isScope(prefixes), MALFORMED);
  check(fits, "the results of the answer do not fit its question");

  let statement = bytes(toByteString(checkpoint.origin)) + uint(checkpoint.size);
  statement += fromHex(checkpoint.root) + uint(size) + bytes(encoded) + bytes(claim);
  for (const { leaf } of records) statement += fromHex(leaf);
  const digest = btoa(fromHex(sha256(statement as ByteString)));
  const note = `scribe signed answer v1\n${digest}\n\n${toText(signatures)}`;
  return { results, records, hasMore, time, prefixes, range, query, note, statement };
}
