// Verified evidence. It does not import the page template, so bundlers can keep that apart.

import { type ByteString, type Data, fromByteString, toExactText } from "../base/bytes.js";
import { formatNanos } from "../base/time.js";
import { checkArgument } from "../errors.js";
import { ProvenEntry } from "../offline.js";
import { type Statement, cosignersOf, fingerprintOf } from "../verify/evidence.js";
import {
  type Checkpoint,
  findSigners,
  originOf,
  parseVerifiers,
  verifySigned,
} from "../verify/note.js";

export const MAX_EVIDENCE_BYTES = 256 << 20;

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

/** A verified evidence file. */
export interface Evidence {
  /** Names the claim and its checkpoint. It is not a signature. */
  id: string;
  claim: EvidenceClaim;
  /** All records that the claim selects: by seq with `history`, and otherwise by key. */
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
export async function toEvidence(
  json: string,
  { id, claim, checkpoint, namedKey, rows, neighborKeys, otherRecords }: Statement,
  trusted: readonly string[],
): Promise<Evidence> {
  await verifySigned(checkpoint, trusted);
  const own = trusted.filter((key) => originOf(key) === checkpoint.origin);
  const [verifierKey] = own.includes(namedKey)
    ? [namedKey]
    : await findSigners(checkpoint.note, own);
  const format = (time?: bigint) => (time === undefined ? undefined : formatNanos(time));
  return {
    id,
    claim: {
      prefix: toData(claim.prefix),
      start: toData(claim.start),
      end: toData(claim.end),
      history: claim.history,
      values: claim.values,
      fromTime: format(claim.fromTime),
      toTime: format(claim.toTime),
      asOfTime: format(claim.asOfTime),
    },
    records: rows.map(({ record, value }) => new ProvenEntry(record, value)),
    checkpoint,
    verifierKey,
    fingerprint: fingerprintOf(verifierKey),
    cosigners: cosignersOf(checkpoint),
    neighborKeys: neighborKeys.map(toData),
    otherRecords,
    json,
  };
}

function toData(key: ByteString): Data {
  const bytes = fromByteString(key);
  return toExactText(bytes) ?? bytes;
}
