// Extract records, which commit to a selection of entries: docs/reference/format/extract.md.

import {
  type ByteString,
  EMPTY,
  fromBase64,
  fromByteString,
  toByteString,
  toHex,
} from "../base/bytes.js";
import { type KeyRange, afterPrefix, contains, isEmpty } from "../base/keyrange.js";
import { type Hash, sha256 } from "../base/sha256.js";
import { check } from "../errors.js";
import { parseDefinition, spanOf, toCoverage } from "./definition.js";
import type { QueryClaim } from "./query.js";
import { ByteReader, type LedgerRecord, isClientRecord } from "./record.js";
import { Decoder } from "./stateproof/codec.js";

export const KEY = /^~scribe-extract\/([\w-]+)$/;
const KINDS = ["versions", "period", "query"] as const;
const [MAX_PREFIXES, MAX_FIELDS] = [32, 8];

export type ExtractKind = (typeof KINDS)[number];

/** The keys with one of these prefixes, or all keys if there are none. */
export type Scope = readonly ByteString[];

/** Times are nanoseconds since the epoch. */
export interface Extract extends KeyRange {
  kind: ExtractKind;
  history: boolean;
  reverse: boolean;
  exact: boolean;
  prefixes: Scope;
  first: bigint;
  size: bigint;
  since: bigint;
  until: bigint;
  count: bigint;
  root: Hash;
  query?: {
    index: ByteString;
    definition: Hash;
    eq: ByteString[];
    from: ByteString;
    to: ByteString;
    supplement: number;
    uncovered: number;
  };
}

/** Returns the extract that a record commits to, which must be of this kind. */
export function parseExtract(record: LedgerRecord, kind: ExtractKind): Extract {
  const violation = `entry ${record.seq} does not record an extract for this proof`;
  const text = KEY.exec(record.key)?.[1].replaceAll("-", "+").replaceAll("_", "/") ?? "";
  const data = fromBase64(text + "=".repeat(-text.length & 3));
  check(data && record.op === "delete" && record.principal === ":filter", violation);
  const d = new Decoder(fromByteString(data));
  const time = () => BigInt.asIntN(64, new ByteReader(d.bytes(8)).uint64()) * 1000n;
  const [version, code, flags] = d.take(3 + 16); // The nonce follows them.
  check(version === 1 && KINDS[code - 1] === kind, violation);
  const x: Extract = {
    kind,
    history: !!(flags & 1),
    reverse: !!(flags & 2),
    exact: !!(flags & 4),
    prefixes: d.list(() => d.bytes(), 1),
    start: d.bytes(),
    end: d.bytes(),
    first: d.uint(),
    size: d.uint(),
    since: time(),
    until: time(),
    count: d.uint(),
    root: toHex(d.bytes(32)),
  };
  if (kind === "query") {
    x.query = {
      index: d.bytes(),
      definition: toHex(d.bytes(32)),
      eq: d.list(() => d.bytes(), 1),
      from: d.bytes(),
      to: d.bytes(),
      supplement: d.number(),
      uncovered: d.number(),
    };
    check(x.query.eq.length <= MAX_FIELDS && (x.query.supplement || !x.exact), violation);
  }
  const fitsKind = {
    versions: flags === 0 && !x.start && !x.end && !x.since,
    period: flags < 2,
    query: flags < 8 && !x.first && !x.since,
  }[kind];
  const fitsLedger = x.first + x.count <= x.size && x.size <= record.seq;
  check(d.remaining === 0 && fitsKind && fitsLedger && isScope(x.prefixes), violation);
  return x;
}

export function isScope(prefixes: Scope): boolean {
  const follows = (p: ByteString, i: number) =>
    i === 0 ? p : p > prefixes[i - 1] && !p.startsWith(prefixes[i - 1]);
  return prefixes.length <= MAX_PREFIXES && prefixes.every(follows);
}

export function verifyCandidates(x: Extract, records: LedgerRecord[]): void {
  const isCandidate = (r: LedgerRecord) =>
    isClientRecord(r) &&
    r.seq >= x.first &&
    r.seq < x.size &&
    isInScope(x.prefixes, r.key) &&
    (x.kind !== "period" || (contains(x, r.key) && r.time >= x.since && r.time < x.until));
  check(records.every(isCandidate), "an extract has an entry that it cannot select");
  check(
    new Set(records.map(({ seq }) => seq)).size === records.length,
    "an extract repeats an entry",
  );
}

export function isInScope(scope: Scope, key: ByteString): boolean {
  return scope.length === 0 || scope.some((prefix) => key.startsWith(prefix));
}

export function rangeOfPrefix(prefix: ByteString): KeyRange {
  return { start: prefix, end: afterPrefix(prefix) };
}

/** Reports whether an extract's scope has every key of a range that `own` has. */
export function covers(scope: Scope, range: KeyRange, own: Scope = []): boolean {
  if (scope.length === 0) return true;
  return (own.length > 0 ? own : [EMPTY]).map(rangeOfPrefix).every(({ start, end }) => {
    if (range.start > start) start = range.start;
    if (!end || (range.end && range.end < end)) end = range.end;
    for (const part of scope.map(rangeOfPrefix)) {
      if (!contains(part, start)) continue;
      if (!part.end) return true;
      start = part.end;
    }
    return isEmpty({ start, end });
  });
}

/** Verifies that an extract with these results answers a query. `text` is the index's definition. */
export function verifyQueryExtract(
  x: Extract,
  results: LedgerRecord[],
  claim: QueryClaim,
  text: string,
) {
  const { query } = x;
  const terms = [claim.index, claim.from, claim.to, ...claim.eq].map(toByteString);
  const isSame =
    query &&
    JSON.stringify([query.index, query.from, query.to, ...query.eq]) === JSON.stringify(terms);
  check(isSame && x.history === claim.history, "the extract answers another query");
  check(x.size > 0n && x.size === claim.size, "the extract is for another state");
  const isDefined = text.isWellFormed() && sha256(toByteString(text)) === query.definition;
  check(isDefined, "the index's definition differs from its hash in the ledger");
  const definition = parseDefinition(text);
  check(definition.name === claim.index, "the definition is that of another index");
  check(definition.isReady, "the index was not complete yet");
  const areDocuments = results.every((r) => r.op === "put" && r.key.startsWith(definition.prefix));
  check(areDocuments, "a result is not a document of the index");
  return {
    query: claim,
    definition,
    span: spanOf(definition, claim),
    clear: query.supplement > 0 ? query.supplement - 1 : undefined,
    coverage: toCoverage(query.uncovered, x.exact),
  };
}
