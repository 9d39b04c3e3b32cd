// Inclusion, portable and consistency proofs. As everywhere in this folder, the caller must also
// verify the signature of the checkpoint that a function returns.

import { type ByteString, type Data, fromBase64, fromHex, toHex } from "../base/bytes.js";
import { Fields, parseUint } from "../base/fields.js";
import type { Hash } from "../base/sha256.js";
import { VerificationError, check, checkFormat } from "../errors.js";
import { type Tree, verifyIncluded } from "./merkle.js";
import { type Checkpoint, parseCheckpoint } from "./note.js";
import { type LedgerRecord, isSegmentId, isVersionOf, parseRecord } from "./record.js";

/** A record that is in the tree of a checkpoint. */
export interface Included {
  record: LedgerRecord;
  checkpoint: Checkpoint;
  /** The encoded record. */
  data: ByteString;
  siblings: Hash[];
}

const PORTABLE = /^c2sp\.org\/tlog-proof@v1\nextra (.+)\nindex (.+)\n((?:.+\n){0,64})\n([^]+)$/;

export function parseProof(document: Data): Fields {
  return Fields.parse(document, VerificationError);
}

/** Verifies a response of `/verify/<key>`. */
export function verifyInclusion(document: Data, key: ByteString, seq?: bigint): Included {
  const proof = parseProof(document);
  const ledger = proof.object("ledger");
  const [data, siblings] = [proof.base64("record"), ledger.hashes("proof")];
  const record = parseRecord(data);
  const checkpoint = parseCheckpoint(ledger.string("checkpoint"));
  check(isVersionOf(record, key), "the record is not a version of the requested key");
  check(proof.key("key") === key, "the proof names another key");
  check(record.seq === (seq ?? record.seq), "the record is not the requested version");
  check(record.seq === proof.uint("seq"), "the proof names another seq than its record");
  check(record.seq === ledger.uint("index"), "the proof's index is not the record's seq");
  check(record.leaf === proof.hash("leaf_hash"), "leaf_hash differs from the record");
  check(record.valueHash === proof.hash("value_sha256"), "value_sha256 differs from the record");
  check(checkpoint.size === ledger.uint("tree_size"), "tree_size differs from the checkpoint");
  check(checkpoint.root === ledger.hash("root"), "the root differs from the checkpoint");
  verifyIncluded(record.leaf, record.seq, siblings, checkpoint);
  if (proof.has("segment")) {
    const segment = proof.object("segment");
    const tree = { size: segment.uint("entries"), root: segment.hash("root") };
    const id = segment.string("id");
    check(isSegmentId(id), "the segment id is malformed");
    const [first, last] = id.split("-").map((hex) => BigInt("0x" + hex));
    check(first <= record.seq && record.seq <= last, "the segment does not cover the entry");
    check(tree.size === last - first + 1n, "the segment's size differs from its id");
    verifyIncluded(record.leaf, segment.uint("ordinal"), segment.hashes("proof"), tree);
  }
  return { record, checkpoint, data, siblings };
}

/** Verifies a C2SP tlog-proof. */
export function verifyPortable(text: string): Included {
  const match = PORTABLE.exec(text);
  const violation = "the text is not a tlog-proof with a record";
  checkFormat(text.split("\n", 1)[0], ["c2sp.org/tlog-proof@v1"], violation);
  check(match, violation);
  const [, extra, index, lines, note] = match;
  const data = fromBase64(extra);
  check(data, "the record is not in canonical base64");
  const [record, checkpoint] = [parseRecord(data), parseCheckpoint(note)];
  check(record.op !== "segment", "the record is not a put or a delete");
  check(record.seq === parseUint(index), "the proof's index is not the record's seq");
  const siblings = (lines.match(/.+/g) ?? []).map((line) => {
    const hash = fromBase64(line);
    check(hash?.length === 32, "a hash of the proof is malformed");
    return toHex(hash);
  });
  verifyIncluded(record.leaf, record.seq, siblings, checkpoint);
  return { record, checkpoint, data, siblings };
}

export function formatPortable({ record, checkpoint, data, siblings }: Included): string {
  const lines = siblings.map((hash) => btoa(fromHex(hash)) + "\n").join("");
  return `c2sp.org/tlog-proof@v1\nextra ${btoa(data)}\nindex ${record.seq}\n${lines}\n${checkpoint.note}`;
}

/** Returns the hashes in a response of `/v1/proof/consistency`, for `verifyPrefix`. */
export function parseConsistency(document: Data, older: Tree, newer: Tree): Hash[] {
  const proof = parseProof(document);
  const isRequested = proof.uint("from") === older.size && proof.uint("to") === newer.size;
  check(isRequested, "the consistency proof is for other sizes");
  return proof.hashes("proof");
}
