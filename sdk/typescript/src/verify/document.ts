// What the evidence of a key range and the evidence of a query have in common.

import { type ByteString, type Bytes, fromByteString, toByteString } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { type Hash, sha256 } from "../base/sha256.js";
import { check, checkFormat } from "../errors.js";
import { type Claim, exactBytes, exactTime, optionalBytes, withBase64 } from "./claim.js";
import {
  SUBJECT_FIELDS,
  type SubjectClaim,
  parseSubjectClaim,
  plainTypeOf,
  verifySubjectId,
} from "./envelope.js";
import { type Checkpoint, isSigned, isVerifier, parseCheckpoint, signersOf } from "./note.js";
import { type LedgerRecord, hashPlaintext } from "./record.js";

export const RANGE_FORMAT = "scribe-evidence-v1";
export const QUERY_FORMAT = "scribe-index-evidence-v1";
export const RANGE_EXTRACT_FORMAT = "scribe-evidence-v2";
export const QUERY_EXTRACT_FORMAT = "scribe-index-evidence-v2";
export const MAX_EVIDENCE_BYTES = 256 << 20;

/** What a document of any format proves to someone who trusts its checkpoint. */
export interface Signed {
  id: Hash;
  checkpoint: Checkpoint;
  /** The key that the document names. It has signed the checkpoint, but need not be trusted. */
  namedKey: string;
  rows: Row[];
  /** The keys outside the claim that the proofs reveal, sorted. */
  neighborKeys: ByteString[];
  /** The number of revealed versions of the claimed keys that are not among the rows. */
  otherRecords: number;
  /** The paths of the JSON fields that the page adds up. Only a document with an extract has it. */
  totals?: string[];
  /** A checkpoint that covers the extract and the erasures. Its signatures are not verified. */
  audit?: Checkpoint;
}

export interface RangeStatement extends Signed {
  claim: Claim;
  /** No entry from this seq on is earlier than this time, which is not in the period. */
  after: Pick<LedgerRecord, "seq" | "time">;
}

export interface Row {
  record: LedgerRecord;
  value?: Bytes;
  subject?: SubjectClaim;
}

const FIELDS = ["format", "id", "claim", "records", "verifier_key", "checkpoint", "erasures"];
const ROW_BYTES = ["key", "content_type", "principal", "value"];

/**
 * Verifies the signature and the id of a document. `claimLines` are the lines that its claim
 * contributes to the id, and `ownFields` the fields that only its format has.
 */
export async function verifyHead(
  document: Fields,
  format: string,
  claimLines: (string | number | bigint)[],
  ownFields: string[],
) {
  const namedKey = namedKeyOf(document);
  check(document.string("format") === format, `the document is not in the format ${format}`);
  const checkpoint = parseCheckpoint(document.only(...FIELDS, ...ownFields).string("checkpoint"));
  check(await isSigned(checkpoint, [namedKey]), "the file's key has not signed the checkpoint");
  const text = [format, ...checkpoint.note.split("\n", 3), ...claimLines].join("\n") + "\n";
  // Unreachable: `isSigned` has checked the note's characters, and `parseQueryClaim` the index's
  // name. The other lines of a claim are base64, numbers or times.
  check(text.isWellFormed(), "a note has invalid characters");
  const id = document.hash("id");
  const subject = [QUERY_FORMAT, QUERY_EXTRACT_FORMAT].includes(format) ? "query" : "keys, period";
  check(
    id === sha256(toByteString(text)),
    `the ${subject} or checkpoint differ from the file's id`,
  );
  return { id, namedKey, checkpoint };
}

/** Returns the verifier key that a document names. */
export function namedKeyOf(document: Fields): string {
  const formats = [RANGE_FORMAT, QUERY_FORMAT, RANGE_EXTRACT_FORMAT, QUERY_EXTRACT_FORMAT];
  checkFormat(document.string("format", ""), formats, "the file is not evidence in a known format");
  const key = document.string("verifier_key");
  check(isVerifier(key), "the file's verifier key is malformed");
  return key;
}

export function fingerprintOf(verifier: string): Hash {
  return sha256(toByteString(verifier));
}

/** Returns the names, other than the ledger's own, of the unverified signatures on a checkpoint. */
export function cosignersOf({ origin, note }: Checkpoint): string[] {
  const names = signersOf(note).map((signer) => signer.slice(0, signer.indexOf("+")));
  return [...new Set(names)].filter((name) => name !== origin);
}

/**
 * Verifies that a document lists exactly the proven records, and returns them with values. The
 * caller must prove the erasure of those that are marked as erased.
 */
export async function verifyRows(listed: Fields[], proven: LedgerRecord[], hasValues: boolean) {
  const counts = `lists ${listed.length} records, but its proofs show ${proven.length}`;
  check(listed.length === proven.length, `the file ${counts}`);
  const names = ["seq", "time", "op", "size", "value_sha256", ...withBase64(...ROW_BYTES)];
  const rows: Row[] = [];
  for (const [i, record] of proven.entries()) {
    const fields = listed[i].only(...names, ...SUBJECT_FIELDS);
    const isEqual =
      fields.uint("seq") === record.seq &&
      exactTime(fields, "time") === record.time &&
      fields.string("op") === record.op &&
      exactBytes(fields, "key") === record.key &&
      fields.uint("size") === record.size &&
      optionalBytes(fields, "content_type") === plainTypeOf(record) &&
      optionalBytes(fields, "principal") === record.principal &&
      fields.hash("value_sha256") === record.valueHash;
    check(isEqual, `record ${i + 1} of the file differs from the ledger's entry ${record.seq}`);
    const subject = parseSubjectClaim(fields);
    const envelope = verifySubjectId(record, subject);
    const isErased = subject?.erased ?? false;
    const hasValue = hasValues && record.op === "put" && !isErased;
    const isExact = fields.has("erased") === isErased && (hasValues || !isErased);
    const isOpened = fields.has("subject") || fields.has("salt");
    check(isExact && (hasValue || !isOpened), "a record has needless fields about its subject");
    check(fields.hasBytes("value") === hasValue, "a value is missing or unexpected");
    const value = hasValue ? fromByteString(exactBytes(fields, "value")) : undefined;
    const isIntact =
      !value ||
      (BigInt(value.length) === record.size &&
        (await hashPlaintext(record, value, subject)) ===
          (envelope?.commitment ?? record.valueHash));
    check(isIntact, `the value of entry ${record.seq} differs from its hash in the ledger`);
    rows.push({ record, value, subject });
  }
  return rows;
}
