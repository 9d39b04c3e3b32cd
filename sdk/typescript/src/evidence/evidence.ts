// Verified evidence. It does not import the page template, so bundlers can keep that apart.

import { type Data, toData } from "../base/bytes.js";
import { formatNanos } from "../base/time.js";
import { checkArgument } from "../errors.js";
import { ProvenEntry } from "../offline.js";
import type { Confirmation } from "../verify/audit.js";
import type { Claim } from "../verify/claim.js";
import type { IndexCoverage, IndexField } from "../verify/definition.js";
import { type Row, type Signed, cosignersOf, fingerprintOf } from "../verify/document.js";
import { markExpired } from "../verify/expiredrows.js";
import {
  type Checkpoint,
  findSigners,
  originOf,
  parseVerifiers,
  verifySigned,
} from "../verify/note.js";
import { isOnlyErasedRecorded } from "../verify/onlyerased.js";
import type { QueryAnswer } from "../verify/query.js";
import { withAmounts } from "./amounts.js";
import { toItem } from "./fields.js";
import { addUp } from "./totals.js";

/** The keys and the period for which evidence is complete. A key is text if it is UTF-8. */
export interface EvidenceClaim {
  /** Like `start` and `end`, it is empty if it does not restrict the keys. */
  prefix: Data;
  start: Data;
  end: Data;
  /** Whether the records are all puts and deletes, or the newest version of each live key. */
  history: boolean;
  values: boolean;
  /** The first time in the period. Without it, the period starts with the ledger. */
  fromTime?: string;
  /** The first time after the period. Either this or `asOfTime` is set. */
  toTime?: string;
  /** The last time in the period. */
  asOfTime?: string;
}

type RangeOnly = Exclude<keyof EvidenceClaim, "history" | "values">;

/** The query that evidence answers. It has no key range and no period. */
export interface IndexClaim extends Partial<Record<RangeOnly, never>> {
  index: string;
  /** The index covers these fields of the JSON values with this key prefix. */
  definition: { prefix: Data; fields: IndexField[] };
  /** Set if the claim covers only those documents of the index that have one of these prefixes. */
  limitedTo?: Data[];
  /** The values of the leading fields. */
  eq: string[];
  /** Like `to`, it is empty if it does not bound the next field. */
  from: string;
  to: string;
  /** Whether the records are all matching puts, or only current versions. */
  history: boolean;
  values: boolean;
  /** The records are those of the ledger's first `size` entries. */
  size: bigint;
  /** Every entry with an earlier time is among those. */
  completeBefore?: string;
  /** States whether the records are all matching documents. */
  coverage: IndexCoverage;
}

/** The exact total of a JSON field. */
export interface EvidenceSum {
  path: string;
  /** A decimal number, such as "-12.50". */
  sum: string;
  /** The number of records that have a number at the path. If it is 0, the path may be wrong. */
  count: number;
}

/** A record that is a balance. */
export interface EvidenceBalance {
  seq: bigint;
  balance: bigint;
  /** The change from the preceding version, if the file proves which version that is. */
  amount?: bigint;
}

/** A verified evidence file. That of a query has `index` in its claim. */
export interface Evidence<Kind = EvidenceClaim | IndexClaim> {
  /** Names the claim and its checkpoint. It is not a signature. */
  id: string;
  claim: Kind;
  /** All records that the claim selects: in the index's order, by seq with `history`, or by key. */
  records: ProvenEntry[];
  checkpoint: Checkpoint;
  /** The trusted key that signed the checkpoint. */
  verifierKey: string;
  /** The fingerprint of `verifierKey`. */
  fingerprint: string;
  /** The names of other signers, such as witnesses. Their signatures are not verified. */
  cosigners: string[];
  /** The keys outside the claim whose names and metadata the file reveals. */
  neighborKeys: Data[];
  /** The number of further versions of the claimed keys whose metadata the file reveals. */
  otherRecords: number;
  /** The number of index rows outside the query that the file reveals. They hold field values. */
  otherRows: number;
  /** The JSON fields that the page adds up. It is undefined in the form with neighbors. */
  totals?: string[];
  /** The sum of each of `totals`. */
  sums: EvidenceSum[];
  /** The records that are balances, in the order of `records`. */
  balances: EvidenceBalance[];
  /** Set if the given auditor has confirmed the file. Otherwise only its issuer states it. */
  confirmed?: Confirmation;
  /** The JSON form of the file. */
  json: string;
}

/** Returns the SHA-256 of a verifier key in hex, by which people compare keys. */
export function fingerprint(key: Data): string {
  const verifiers = parseVerifiers(key);
  checkArgument(verifiers.length === 1, "a fingerprint is that of one verifier key, not several");
  return fingerprintOf(verifiers[0]);
}

/** Verifies that a trusted key has signed the checkpoint of a statement. */
export async function toEvidence<Kind>(
  json: string,
  claim: Kind,
  statement: Signed & { otherRows?: number; claim?: Claim },
  trusted: readonly string[],
): Promise<Evidence<Kind>> {
  const { id, checkpoint, namedKey, rows, neighborKeys, otherRecords, otherRows = 0 } = statement;
  await verifySigned(checkpoint, trusted);
  const own = trusted.filter((key) => originOf(key) === checkpoint.origin);
  const [verifierKey] = own.includes(namedKey)
    ? [namedKey]
    : await findSigners(checkpoint.note, own);
  return {
    id,
    claim,
    records: markExpired(json, rows).map(
      (row) => new ProvenEntry(row.record, row.value, row.subject),
    ),
    checkpoint,
    verifierKey,
    fingerprint: fingerprintOf(verifierKey),
    cosigners: cosignersOf(checkpoint),
    neighborKeys: neighborKeys.map(toData),
    otherRecords,
    otherRows,
    totals: statement.totals,
    sums: sumsOf(rows, statement.totals),
    balances: balancesOf(rows, statement.claim),
    json,
  };
}

function sumsOf(rows: Row[], paths: string[] = []): EvidenceSum[] {
  const items = paths.length > 0 ? rows.map(toItem) : [];
  return paths.map((path) => {
    const { sum, added } = addUp(items, path);
    return { path, sum, count: added };
  });
}

function balancesOf(rows: Row[], claim?: Claim): EvidenceBalance[] {
  return withAmounts(rows, claim).flatMap(({ record, balance, amount }) =>
    balance === undefined ? [] : [{ seq: record.seq, balance, amount }],
  );
}

export function toRangeClaim(claim: Claim): EvidenceClaim {
  return {
    prefix: toData(claim.prefix),
    start: toData(claim.start),
    end: toData(claim.end),
    history: claim.history,
    values: claim.values,
    fromTime: formatTime(claim.fromTime),
    toTime: formatTime(claim.toTime),
    asOfTime: formatTime(claim.asOfTime),
  };
}

export function toIndexClaim(answer: QueryAnswer, json: string): IndexClaim {
  const { query, definition, completeBefore, coverage, limitedTo } = answer;
  const onlyErased = coverage.uncovered > 0 && isOnlyErasedRecorded(json);
  return {
    ...query,
    definition: { prefix: toData(definition.prefix), fields: definition.fields },
    ...(limitedTo && { limitedTo: limitedTo.map(toData) }),
    completeBefore: formatTime(completeBefore),
    coverage: onlyErased ? { ...coverage, onlyErased } : coverage,
  };
}

export function formatTime(time?: bigint): string | undefined {
  return time === undefined ? undefined : formatNanos(time);
}
