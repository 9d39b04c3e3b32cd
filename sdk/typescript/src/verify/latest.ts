import { type ByteString, type Bytes, type Data, fromByteString } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { type Hash, Sha256 } from "../base/sha256.js";
import { check } from "../errors.js";
import { SUBJECT_FIELDS, type SubjectClaim, parseSubjectClaim, preambleOf } from "./envelope.js";
import { parseProof } from "./inclusion.js";
import { verifyIncluded, verifyRun } from "./merkle.js";
import type { Checkpoint } from "./note.js";
import { type LedgerRecord, isBefore, isVersionOf, parseRecord, verifyValue } from "./record.js";
import { type Segment, SegmentChain, parseLeaf } from "./segments.js";

/** A key's newest version among the first `asOf` entries. */
export interface Latest {
  checkpoint: Checkpoint;
  asOf: bigint;
  /** A put or a delete, or undefined if the key has no version. */
  record?: LedgerRecord;
  /** The verified value, if the proof has it. */
  value?: Bytes;
  /** The verified subject of `value`. */
  subject?: SubjectClaim;
  /** The last entry of the checkpoint, if the proof has a tail. */
  last?: LedgerRecord;
  /** The consistency proof that was requested with `since`, not yet verified. */
  consistency?: Hash[];
}

const FIELDS = ["key", "key_b64", "as_of", "found", "seq", "checkpoint", "segments"];

/** Verifies a response of `/v1/proof/latest/<key>` that must cover `atLeast` entries. */
export function verifyLatest(document: Data, key: ByteString, atLeast: bigint): Latest {
  const proof = parseProof(document).only(
    ...FIELDS,
    ...SUBJECT_FIELDS,
    "tail",
    "data",
    "consistency",
  );
  check(proof.key("key") === key, "the proof is for another key");
  const chain = new SegmentChain(proof);
  const tail = proof.has("tail") ? verifyTail(proof.object("tail"), chain) : [];
  const asOf = chain.asOf + BigInt(tail.length);
  check(asOf >= atLeast, "the proof covers fewer entries than are known to exist");

  let record = tail.findLast((entry) => isVersionOf(entry, key));
  for (const fields of proof.objects("segments")) {
    check(!record, "the proof continues after the newest version");
    const segment = chain.next(fields.only("entry", "value", "leaves"));
    record = locateKey(key, fields.objects("leaves"), segment);
  }
  check(record ?? chain.rest === 0n, "the proof of absence does not cover the oldest entries");
  check(proof.boolean("found") === (record?.op === "put"), "found contradicts the proof");
  check(proof.optionalUint("seq") === record?.seq, "seq contradicts the proof");

  const latest: Latest = { checkpoint: chain.checkpoint, asOf, record, last: tail.at(-1) };
  if (proof.has("data")) {
    check(record?.op === "put", "the proof has a value, but the key has none");
    latest.value = fromByteString(proof.base64("data"));
    latest.subject = parseSubjectClaim(proof);
    const hash = new Sha256().update(preambleOf(record, latest.subject)).update(latest.value);
    verifyValue(record, latest.value.length, hash.digest());
  }
  if (proof.has("consistency")) latest.consistency = proof.hashes("consistency");
  return latest;
}

/** Returns the entries from the end of the segments to the end of the checkpoint. */
function verifyTail(tail: Fields, { asOf, checkpoint }: SegmentChain): LedgerRecord[] {
  const records = tail
    .only("records", "first_proof", "last_proof")
    .base64s("records")
    .map(parseRecord);
  check(records.length > 0, "the tail is empty");
  check(
    asOf + BigInt(records.length) === checkpoint.size,
    "the tail does not reach the checkpoint",
  );
  const isConsecutive = records.every((record, i) => record.seq === asOf + BigInt(i));
  check(isConsecutive, "a record of the tail has the wrong seq");
  const leaves = records.map((record) => record.leaf);
  verifyRun(leaves, asOf, tail.hashes("first_proof"), tail.hashes("last_proof"), checkpoint);
  return records;
}

/** Verifies the leaves around a key, and returns its newest version in the segment, if any. */
function locateKey(key: ByteString, list: Fields[], segment: Segment): LedgerRecord | undefined {
  check(list.length === 1 || list.length === 2, "a segment does not have one or two leaves");
  const leaves = list.map((leaf) => {
    const ordinal = leaf.only("ordinal", "record", "proof").uint("ordinal");
    const record = parseLeaf(leaf.base64("record"), segment);
    verifyIncluded(record.leaf, ordinal, leaf.hashes("proof"), segment);
    return { ordinal, record };
  });
  const [left, right] = [leaves[0], leaves[leaves.length - 1]];
  if (left !== right) {
    check(left.ordinal + 1n === right.ordinal, "the leaves around the key are not adjacent");
    check(isBefore(left.record, key), "the first of two leaves is not before the key");
    check(!isBefore(right.record, key), "the second of two leaves is before the key");
  } else if (isBefore(left.record, key)) {
    check(left.ordinal === segment.size - 1n, "the key may follow the only leaf");
  } else {
    check(left.ordinal === 0n, "the key may precede the only leaf");
  }
  return isVersionOf(right.record, key) ? right.record : undefined;
}
