// The status entries of subjects, and the receipts that prove them.

import { type ByteString, toByteString, toHex, toText } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { sha256 } from "../base/sha256.js";
import { check, checkFormat } from "../errors.js";
import type { Row } from "./document.js";
import { verifyOpening, verifySubjectId } from "./envelope.js";
import { verifyPortable } from "./inclusion.js";
import { type Tree, verifyIncluded } from "./merkle.js";
import { type Checkpoint, isSigned, isVerifier } from "./note.js";
import { type LedgerRecord, SYSTEM_ROOT, parseRecord, verifyValue } from "./record.js";

export interface Status {
  subjectId: string;
  erasedThrough: number;
  destroyedThrough: number;
  hold: boolean;
}

/** What a receipt proves to someone who trusts its checkpoint. */
export interface Erasure extends Status {
  name?: string;
  record: LedgerRecord;
  checkpoint: Checkpoint;
  /** The key that the receipt names. It has signed the checkpoint, but need not be trusted. */
  namedKey: string;
}

const RECEIPT_FORMAT = "scribe-erasure-receipt-v1";
const STATUS_PREFIX = SYSTEM_ROOT + "\x03";
const STATUS =
  /^\{"erased_through":(0|[1-9]\d*),"destroyed_through":(0|[1-9]\d*),"hold":(true|false)\}$/;

/** Verifies that a proven record is a subject's status with this value. */
export function verifyStatus(record: LedgerRecord, value: string): Status {
  const { op, key, principal } = record;
  const subjectId = toHex(key.slice(STATUS_PREFIX.length));
  const isStatus = op === "put" && principal === ":erasure" && key.startsWith(STATUS_PREFIX);
  check(isStatus && subjectId.length === 32, "the record is not the status of a subject");
  const match = STATUS.exec(value);
  const [erasedThrough, destroyedThrough] = [Number(match?.[1]), Number(match?.[2])];
  const isValid = match && destroyedThrough <= erasedThrough && erasedThrough < 2 ** 32;
  check(isValid, "the status of the subject is malformed");
  verifyValue(record, value.length, sha256(toByteString(value)));
  return { subjectId, erasedThrough, destroyedThrough, hold: match[3] === "true" };
}

/** Verifies that a proven erasure covers the value of a proven record. */
export function verifyErased(record: LedgerRecord, { subjectId, erasedThrough }: Status): void {
  const envelope = verifySubjectId(record, { id: subjectId });
  const isCovered = envelope && envelope.generation <= erasedThrough;
  check(isCovered, "the value was written after the proven erasure");
}

/** Verifies a receipt under the key that it names. The caller must decide whether to trust it. */
export async function verifyErasure(receipt: Fields): Promise<Erasure> {
  const violation = `the file is not a receipt in the format ${RECEIPT_FORMAT}`;
  checkFormat(receipt.string("format", ""), [RECEIPT_FORMAT], violation);
  receipt.only("format", "subject_id", "subject", "salt", "status", "proof", "verifier_key");
  const { record, checkpoint } = verifyPortable(receipt.string("proof"));
  const status = verifyStatus(record, receipt.string("status"));
  check(status.subjectId === receipt.string("subject_id"), "the status is that of another subject");
  check(status.erasedThrough > 0, "the status records no erasure");
  const namedKey = receipt.string("verifier_key");
  check(isVerifier(namedKey), "the receipt's verifier key is malformed");
  check(await isSigned(checkpoint, [namedKey]), "the receipt's key has not signed the checkpoint");
  const isNamed = receipt.has("subject") || receipt.has("salt");
  const name = isNamed ? verifyName(receipt, status.subjectId) : undefined;
  return { ...status, name, record, checkpoint, namedKey };
}

function verifyName(receipt: Fields, subjectId: string): string {
  const { name, salt } = verifyOpening({
    name: receipt.key("subject"),
    salt: receipt.base64("salt"),
  });
  const hash = sha256(`scribe-subject-v1\n${salt}${name}` as ByteString);
  check(hash.startsWith(subjectId), "the name and salt do not give the subject's id");
  return toText(name);
}

/** Verifies one status for each subject that has an erased row, in the order of their ids. */
export function verifyErasures(document: Fields, rows: Row[], tree: Tree): void {
  const erased = rows.flatMap(({ record, subject }) =>
    subject?.erased ? { record, ...subject } : [],
  );
  const ids = [...new Set(erased.map(({ id }) => id))].sort();
  const statuses = (document.has("erasures") ? document.objects("erasures") : []).map((fields) =>
    verifyStatus(verifyEntry(fields, tree, "status"), fields.string("status")),
  );
  const isExact = statuses.map(({ subjectId }) => subjectId).join() === ids.join();
  check(
    isExact && document.has("erasures") === ids.length > 0,
    "the proofs of erasure do not match the erased records",
  );
  const byId = new Map(statuses.map((status) => [status.subjectId, status]));
  for (const { record, id } of erased) verifyErased(record, byId.get(id) as Status);
}

/** Verifies a record with its inclusion proof. */
export function verifyEntry(fields: Fields, tree: Tree, ...ownFields: string[]): LedgerRecord {
  const record = parseRecord(
    fields.only("record", "index", "proof", ...ownFields).base64("record"),
  );
  check(record.seq === fields.uint("index"), "a proof's index is not its record's seq");
  verifyIncluded(record.leaf, record.seq, fields.hashes("proof"), tree);
  return record;
}
