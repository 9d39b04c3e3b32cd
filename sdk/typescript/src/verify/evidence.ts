// Evidence documents. The script of an evidence page is built from this module.

import { type ByteString, type Bytes, fromByteString, toByteString } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { type KeyRange, compare, contains } from "../base/keyrange.js";
import { type Hash, hashValue, sha256 } from "../base/sha256.js";
import { check } from "../errors.js";
import {
  type Claim,
  FORMAT,
  endOf,
  exactBytes,
  exactTime,
  idOf,
  keysOf,
  optionalBytes,
  parseClaim,
  withBase64,
} from "./claim.js";
import { parseProof } from "./inclusion.js";
import { verifyIncluded } from "./merkle.js";
import { type Checkpoint, isSigned, isVerifier, signersOf } from "./note.js";
import { keepNewest } from "./range.js";
import { type LedgerRecord, isBefore, parseRecord } from "./record.js";
import { type Run, SegmentChain, verifyLeaves } from "./segments.js";

/** What a document proves to someone who trusts its checkpoint. */
export interface Statement {
  id: Hash;
  claim: Claim;
  checkpoint: Checkpoint;
  /** The key that the document names. It has signed the checkpoint, but need not be trusted. */
  namedKey: string;
  rows: Row[];
  /** The keys outside the claim that the proofs reveal, sorted. */
  neighborKeys: ByteString[];
  /** The number of revealed versions of the claimed keys that are not among the rows. */
  otherRecords: number;
  /** The entry that proves the end of the period. */
  after: LedgerRecord;
}

export interface Row {
  record: LedgerRecord;
  value?: Bytes;
}

/** A claim in the form that its rules need. */
interface Scope {
  keys: KeyRange;
  history: boolean;
  isEarly(record: LedgerRecord): boolean;
  isLate(record: LedgerRecord): boolean;
}

const FIELDS = ["format", "id", "claim", "records", "verifier_key", "checkpoint", "as_of"];
const ROW_BYTES = ["key", "content_type", "principal", "value"];

/** Verifies a document under the key that it names. The caller must decide whether to trust it. */
export async function verifyEvidence(json: string): Promise<Statement> {
  const document = parseProof(json);
  const namedKey = namedKeyOf(document);
  document.only(...FIELDS, "before", "after", "segments");
  const claim = parseClaim(document.object("claim"));
  const chain = new SegmentChain(document);
  const { checkpoint } = chain;
  check(await isSigned(checkpoint, [namedKey]), "the file's key has not signed the checkpoint");
  const id = document.hash("id");
  check(id === idOf(claim, checkpoint), "the keys, period or checkpoint differ from the file's id");

  const scope = scopeOf(claim);
  const leaves = document.objects("segments").flatMap((fields) => {
    const segment = chain.next(fields);
    check(fields.has("ordinals"), "a segment is not in the compact form");
    const run = verifyLeaves(fields, segment);
    verifyNothingOmitted(run, segment.size, scope);
    return run.records;
  });
  const bounds = verifyPeriod(document, chain, scope);
  const rows = await verifyRows(document.objects("records"), select(leaves, scope), claim.values);

  const revealed = [...leaves, ...bounds].filter((record) => record.op !== "segment");
  const inside = revealed.filter(({ key }) => contains(scope.keys, key)).map(({ seq }) => seq);
  const outside = revealed.map(({ key }) => key).filter((key) => !contains(scope.keys, key));
  return {
    id,
    claim,
    checkpoint,
    namedKey,
    rows,
    neighborKeys: [...new Set(outside)].sort(),
    otherRecords: new Set(inside).size - rows.length,
    after: bounds[0],
  };
}

/** Returns the verifier key that a document names. */
export function namedKeyOf(document: Fields): string {
  const isKnown = document.string("format", "") === FORMAT;
  check(isKnown, `the file is not evidence in the format ${FORMAT}`);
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

function scopeOf(claim: Claim): Scope {
  const [from, end] = [claim.fromTime, endOf(claim)];
  return {
    keys: keysOf(claim),
    history: claim.history,
    isEarly: ({ time }) => from !== undefined && time < from,
    isLate: ({ time }) => end !== undefined && time >= end,
  };
}

/**
 * Verifies that all entries which the chain does not cover are outside the period. This follows
 * from one entry at each end, because times never decrease. It returns these, the later one first.
 */
function verifyPeriod(document: Fields, chain: SegmentChain, scope: Scope): LedgerRecord[] {
  const parseBound = (name: string) => {
    const bound = document.object(name).only("record", "index", "proof");
    const record = parseRecord(bound.base64("record"));
    check(record.seq === bound.uint("index"), "a bound's index is not its record's seq");
    verifyIncluded(record.leaf, record.seq, bound.hashes("proof"), chain.checkpoint);
    return record;
  };
  const after = parseBound("after");
  const isClosed = after.seq <= chain.asOf && scope.isLate(after);
  check(isClosed, "records may be omitted at the end of the period");
  const before = document.has("before") ? parseBound("before") : undefined;
  check(!before || chain.rest > 0n, "the start of the period has a bound that it does not need");
  const isOpened =
    chain.rest === 0n || (before && before.seq + 1n >= chain.rest && scope.isEarly(before));
  check(isOpened, "records may be omitted at the start of the period");
  return before ? [after, before] : [after];
}

function verifyNothingOmitted({ records, ordinals }: Run, size: bigint, scope: Scope): void {
  const { start, end } = scope.keys;
  const [first, last] = [records[0], records[records.length - 1]];
  const isOpened = ordinals[0] === 0n || isBefore(first, start);
  check(isOpened, "keys may be omitted at the start of the range");
  const isClosed = ordinals.at(-1) === size - 1n || (end !== "" && !isBefore(last, end));
  check(isClosed, "keys may be omitted at the end of the range");
  for (let i = 1; i < records.length; i++) {
    if (ordinals[i] === ordinals[i - 1] + 1n) continue;
    const [newer, older] = [records[i - 1], records[i]];
    check(
      newer.op !== "segment" && newer.key === older.key,
      "keys may be omitted inside the range",
    );
    const isSuperseded = !scope.history && !scope.isLate(newer);
    const isIrrelevant = scope.isLate(older) || scope.isEarly(newer) || isSuperseded;
    check(isIrrelevant, "versions of a key may be omitted");
  }
}

/** Returns the records that a document must list, in their order. */
function select(leaves: LedgerRecord[], scope: Scope): LedgerRecord[] {
  const versions = leaves.filter(
    (r) =>
      r.op !== "segment" && contains(scope.keys, r.key) && !scope.isEarly(r) && !scope.isLate(r),
  );
  if (scope.history) return versions.sort((a, b) => compare(a.seq, b.seq));
  return keepNewest(versions).filter(({ op }) => op === "put");
}

async function verifyRows(listed: Fields[], proven: LedgerRecord[], hasValues: boolean) {
  const counts = `lists ${listed.length} records, but its proofs show ${proven.length}`;
  check(listed.length === proven.length, `the file ${counts}`);
  const names = ["seq", "time", "op", "size", "value_sha256", ...withBase64(...ROW_BYTES)];
  const rows: Row[] = [];
  for (const [i, record] of proven.entries()) {
    const fields = listed[i].only(...names);
    const isEqual =
      fields.uint("seq") === record.seq &&
      exactTime(fields, "time") === record.time &&
      fields.string("op") === record.op &&
      exactBytes(fields, "key") === record.key &&
      fields.uint("size") === record.size &&
      optionalBytes(fields, "content_type") === record.contentType &&
      optionalBytes(fields, "principal") === record.principal &&
      fields.hash("value_sha256") === record.valueHash;
    check(isEqual, `record ${i + 1} of the file differs from the ledger's entry ${record.seq}`);
    const hasValue = hasValues && record.op === "put";
    check(fields.hasBytes("value") === hasValue, "a value is missing or unexpected");
    const value = hasValue ? fromByteString(exactBytes(fields, "value")) : undefined;
    const isIntact =
      !value ||
      (BigInt(value.length) === record.size && (await hashValue(value)) === record.valueHash);
    check(isIntact, `the value of entry ${record.seq} differs from its hash in the ledger`);
    rows.push({ record, value });
  }
  return rows;
}
