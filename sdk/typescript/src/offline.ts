// Checks saved proofs. Nothing here performs I/O, so it follows only the key rotations in a proof's
// own chain. For other proofs, pass the verifier key that was current when the proof was made.

import { type Bytes, type Data, decodeFile, toByteString, toBytes } from "./base/bytes.js";
import { type Bounds, rangeOf, toKey } from "./base/keyrange.js";
import { serializable } from "./base/serialize.js";
import { Entry } from "./entry.js";
import { UnprovableError, check } from "./errors.js";
import { type AsOfOptions, type Seq, checkOptions, toSelector, toSeq } from "./options.js";
import { type SubjectClaim, envelopeOf } from "./verify/envelope.js";
import {
  parseConsistency,
  parseProof,
  verifyInclusion,
  verifyPortable,
} from "./verify/inclusion.js";
import { keysForFile } from "./verify/keychain.js";
import { verifyLatest } from "./verify/latest.js";
import { verifyPrefix } from "./verify/merkle.js";
import {
  type Checkpoint,
  type VerifierKeys,
  parseCheckpoint,
  parseVerifiers,
  verifySigned,
} from "./verify/note.js";
import { findShortfall, parsePolicy } from "./verify/policy.js";
import { type RangePage, verifyHistory, verifyRange } from "./verify/range.js";
import { type LedgerRecord, verifyPlaintext } from "./verify/record.js";

/** An entry that a proof shows. It has a value only if that was checked too. */
export class ProvenEntry extends Entry {
  /** The SHA-256 of the value in hex, or of its ciphertext if it has a subject. */
  readonly valueHash: string;

  constructor(record: LedgerRecord, value?: Bytes, subject?: SubjectClaim) {
    super({ record, value, subject, proven: "inclusion" });
    this.valueHash = record.valueHash;
  }
}

/** What a proof shows about the first `asOf` entries. It says nothing about later ones. */
export interface Coverage {
  checkpoint: Checkpoint;
  asOf: bigint;
}

/** Verifies the signature of a checkpoint. */
export async function checkCheckpoint(note: Data, keys: VerifierKeys): Promise<Checkpoint> {
  const verifiers = parseVerifiers(keys);
  const checkpoint = parseCheckpoint(decodeFile(note));
  await verifySigned(checkpoint, verifiers);
  return serializable(checkpoint);
}

/** Verifies that the checkpoint of a checked proof or file meets a witness policy. */
export async function checkPolicy(checkpoint: Checkpoint, policy: Data): Promise<void> {
  const shortfall = await findShortfall(parsePolicy(policy), checkpoint);
  check(!shortfall, `the checkpoint does not meet the policy: ${shortfall}`);
}

/**
 * Verifies that an entry is in the ledger, from a file of `scribe verify --save`, the `proof` of a
 * receipt or a response of `/verify/<key>`. The entry must match all that `expected` specifies.
 */
export async function checkProof(
  proof: Data,
  keys: VerifierKeys,
  expected: { key?: Data; seq?: Seq; value?: Data } = {},
): Promise<{ entry: ProvenEntry; checkpoint: Checkpoint }> {
  checkOptions(expected, ["key", "seq", "value"]);
  const [verifiers, text] = [parseVerifiers(keys), decodeFile(proof)];
  const [key, seq] = [
    expected.key === undefined ? undefined : toByteString(expected.key),
    toSeq(expected.seq),
  ];
  const isJson = text.trimStart().startsWith("{");
  const { record, checkpoint } = isJson
    ? verifyInclusion(text, key ?? parseProof(text).key("key"), seq)
    : verifyPortable(text);
  await verifySigned(checkpoint, await keysForFile(checkpoint, verifiers));
  check(record.key === (key ?? record.key), "the proof is for another key");
  check(record.seq === (seq ?? record.seq), "the proof is for another version");
  const value = expected.value === undefined ? undefined : new Uint8Array(toBytes(expected.value));
  if (value) {
    check(record.op === "put", "the entry is a delete, and has no value");
    if (envelopeOf(record)) {
      throw new UnprovableError(
        "the value is encrypted, and this proof lacks its salt; check an evidence file instead",
      );
    }
    await verifyPlaintext(record, value);
  }
  return serializable({ entry: new ProvenEntry(record, value), checkpoint });
}

/** Verifies, from a response of `/v1/proof/consistency`, that `newer` only appends to `older`. */
export async function checkConsistency(
  proof: Data,
  keys: VerifierKeys,
  notes: { older: Data; newer: Data },
): Promise<{ older: Checkpoint; newer: Checkpoint }> {
  const [older, newer] = [
    await checkCheckpoint(notes.older, keys),
    await checkCheckpoint(notes.newer, keys),
  ];
  check(older.origin === newer.origin, "the checkpoints have different origins");
  verifyPrefix(older, newer, parseConsistency(decodeFile(proof), older, newer));
  return serializable({ older, newer });
}

/**
 * Verifies a response of `/v1/proof/latest/<key>`. `entry` is the key's newest version, which may
 * be a delete, or null. `atLeast` is the number of entries that the proof must cover, and `since`
 * is the checkpoint whose size the request had as its `since` parameter.
 */
export async function checkLatest(
  proof: Data,
  keys: VerifierKeys,
  request: { key: Data; atLeast?: Seq; since?: Data },
): Promise<Coverage & { entry: ProvenEntry | null }> {
  checkOptions(request, ["key", "atLeast", "since"]);
  const verifiers = parseVerifiers(keys);
  const { checkpoint, asOf, record, value, subject, consistency } = verifyLatest(
    decodeFile(proof),
    toKey(request.key),
    toSeq(request.atLeast ?? 0),
  );
  await verifySigned(checkpoint, verifiers);
  if (request.since === undefined) {
    check(!consistency, "the proof has a consistency proof, which cannot be checked without since");
  } else {
    const since = await checkCheckpoint(request.since, keys);
    check(since.origin === checkpoint.origin, "the checkpoints have different origins");
    const [older, newer] =
      since.size <= checkpoint.size ? [since, checkpoint] : [checkpoint, since];
    verifyPrefix(older, newer, consistency ?? []);
  }
  return serializable({
    checkpoint,
    asOf,
    entry: record ? new ProvenEntry(record, value, subject) : null,
  });
}

/**
 * Verifies a response of `/v1/proof/history/<key>`. `entries` has all selected versions from the
 * seq `from` on, newest first.
 */
export async function checkHistory(
  proof: Data,
  keys: VerifierKeys,
  request: { key: Data } & Omit<AsOfOptions, "signal">,
): Promise<Coverage & { entries: ProvenEntry[]; from: bigint }> {
  checkOptions(request, ["key", "asOf", "asOfTime"]);
  const verifiers = parseVerifiers(keys);
  const { records, ...page } = verifyHistory(
    decodeFile(proof),
    toKey(request.key),
    toSelector(request),
  );
  await verifySigned(page.checkpoint, verifiers);
  return serializable({ ...page, entries: records.map((record) => new ProvenEntry(record)) });
}

/**
 * Verifies all pages of `/v1/proof/range`, in either form. `entries` has the newest version of
 * every key in the range, including deletes. If the pages have different checkpoints, link those
 * with `checkConsistency`.
 */
export async function checkRange(
  pages: Data | readonly Data[],
  keys: VerifierKeys,
  request: Bounds & { asOf?: Seq } = {},
): Promise<Coverage & { entries: ProvenEntry[]; checkpoints: Checkpoint[] }> {
  checkOptions(request, ["prefix", "start", "end", "asOf"]);
  const [verifiers, range, seq] = [parseVerifiers(keys), rangeOf(request), toSeq(request.asOf)];
  const proven: RangePage[] = [];
  for (const proof of [pages].flat()) {
    const previous = proven.at(-1);
    check(!previous || previous.next, "a page follows the last page");
    const claim = {
      start: previous?.end ?? range.start,
      end: range.end,
      asOf: previous?.asOf,
      atMost: seq === undefined ? seq : seq + 1n,
    };
    const page = verifyRange(decodeFile(proof), claim);
    await verifySigned(page.checkpoint, verifiers);
    proven.push(page);
  }
  check(proven.length > 0 && !proven.at(-1)?.next, "the last page of the range is missing");
  const entries = proven.flatMap((page) => page.records.map((record) => new ProvenEntry(record)));
  const checkpoints = proven.map((page) => page.checkpoint);
  return serializable({ checkpoint: checkpoints[0], checkpoints, asOf: proven[0].asOf, entries });
}
