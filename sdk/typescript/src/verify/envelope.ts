// Encrypted values. The content type in their record is an envelope, which commits to the plaintext.

import {
  type ByteString,
  EMPTY,
  fromByteString,
  toByteString,
  toExactText,
  toHex,
} from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import type { Hash } from "../base/sha256.js";
import { check } from "../errors.js";

export interface Envelope {
  subjectId: string;
  generation: number;
  commitment: Hash;
  /** The content type of the plaintext. */
  contentType: ByteString;
}

/** What a response says about the subject of an entry. `name` and `salt` come with the value. */
export interface SubjectClaim {
  id: string;
  erased: boolean;
  /** Set with `erased` if the subject's latest erasure was an expiry. */
  expired?: boolean;
  name?: ByteString;
  salt?: ByteString;
}

/** The fields of a listed entry that `parseSubjectClaim` reads. */
export const SUBJECT_FIELDS = ["subject_id", "subject", "salt", "erased"];

const PREFIX = "scribe/encrypted-v1;";
const ENVELOPE = /^scribe\/encrypted-v1;([\w-]{120});([^]*)$/;

/** Returns undefined if a content type is not a valid envelope. */
export function parseEnvelope(contentType: string): Envelope | undefined {
  const match = ENVELOPE.exec(contentType);
  if (!match) return undefined;
  const hex = toHex(atob(match[1].replaceAll("-", "+").replaceAll("_", "/")));
  const [subjectId, generation] = [hex.slice(0, 32), parseInt(hex.slice(32, 40), 16)];
  if (generation === 0) return undefined;
  return { subjectId, generation, commitment: hex.slice(-64), contentType: match[2] as ByteString };
}

/** Returns the envelope of a proven record, or undefined if its value is not encrypted. */
export function envelopeOf({ contentType }: { contentType: string }): Envelope | undefined {
  if (!contentType.startsWith(PREFIX)) return undefined;
  const envelope = parseEnvelope(contentType);
  check(envelope, "the envelope of an encrypted value is malformed");
  return envelope;
}

/** Returns the content type that a record's value was written with. */
export function plainTypeOf(record: { contentType: ByteString }): ByteString {
  return envelopeOf(record)?.contentType ?? record.contentType;
}

export function isSubjectName(name: string): boolean {
  return name.isWellFormed() && !/^$|^ | $|\p{Cc}/u.test(name) && toByteString(name).length <= 255;
}

export function isSubjectId(id: string): boolean {
  return /^[0-9a-f]{32}$/.test(id);
}

export function parseSubjectClaim(fields: Fields): SubjectClaim | undefined {
  if (!SUBJECT_FIELDS.some((name) => fields.has(name))) return undefined;
  return {
    id: fields.string("subject_id"),
    erased: fields.has("erased") && fields.boolean("erased"),
    name: fields.has("subject") ? fields.key("subject") : undefined,
    salt: fields.has("salt") ? fields.base64("salt") : undefined,
  };
}

/** Verifies that a claim names the subject of a record, if any, and returns the record's envelope. */
export function verifySubjectId(record: { contentType: string }, claim?: { id: string }) {
  const envelope = envelopeOf(record);
  check(claim?.id === envelope?.subjectId, "the subject of an entry differs from its record");
  return envelope;
}

/** Returns the bytes that precede a value in the hash that its record commits to. */
export function preambleOf(record: { contentType: string }, claim?: SubjectClaim): ByteString {
  if (!verifySubjectId(record, claim) || !claim) return EMPTY;
  check(!claim.erased, "an erased entry has a value");
  const { name, salt } = verifyOpening(claim);
  return (salt + String.fromCharCode(name.length) + name) as ByteString;
}

/** Verifies the form of a name and a salt. Bytes could otherwise move from one to the other. */
export function verifyOpening({ name, salt }: Pick<SubjectClaim, "name" | "salt">) {
  const isValid = name && isSubjectName(toExactText(fromByteString(name)) ?? "");
  check(isValid && salt?.length === 32, "the name or salt of a subject is missing or malformed");
  return { name, salt };
}
