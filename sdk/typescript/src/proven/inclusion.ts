import { type ByteString, type Bytes, fromByteString } from "../base/bytes.js";
import { ErasedError, check } from "../errors.js";
import type { Context } from "../http/transport.js";
import { isDotSegment, keyPath, withQuery } from "../http/url.js";
import { ProvenEntry } from "../offline.js";
import type { PathInput } from "../trace.js";
import { type SubjectClaim, envelopeOf } from "../verify/envelope.js";
import { type Included, verifyInclusion } from "../verify/inclusion.js";
import type { Checkpoint } from "../verify/note.js";
import { type LedgerRecord, verifyPlaintext } from "../verify/record.js";
import { returnIfErased } from "./erasures.js";
import { failProof } from "./failure.js";
import { MAX_PROOF_BYTES } from "./lineage.js";
import type { Using } from "./prover.js";

/** A verified inclusion proof. */
export interface Inclusion {
  entry: ProvenEntry;
  checkpoint: Checkpoint;
  /** The portable proof, which `checkProof` and `scribe verify --proof` read. */
  proof: string;
  /** The input for `tracePath`. It omits an encrypted value, whose hash is not in the record. */
  path: PathInput;
}

/** Proves that a version is in the ledger and, if requested, its value or its erasure. */
export async function proveInclusion(
  prover: Using<"transport" | "trust" | "freshness" | "plain" | "erasures">,
  key: ByteString,
  seq: bigint,
  expected: { value?: Uint8Array; erased?: boolean },
  context: Context,
): Promise<Inclusion> {
  const value = expected.value && new Uint8Array(expected.value);
  await prover.trust.load(context);
  const included = await fetchInclusion(prover, key, seq, context).catch(failProof);
  const { record, checkpoint, data, siblings } = included;
  const envelope = envelopeOf(record);
  let subject: SubjectClaim | undefined;
  if (expected.erased) {
    check(envelope, "the entry has no subject, so it cannot be erased");
    subject = await prover.erasures.prove(record, envelope, context).catch(failProof);
  } else if (value) {
    check(record.op === "put", "the entry is a delete, and has no value");
    subject = envelope && (await readBack(prover, record, context).catch(failProof)).subject;
    if (subject?.erased) throw new ErasedError(seq, subject.id, subject.expired);
    await verifyPlaintext(record, value, subject);
  }
  return {
    entry: new ProvenEntry(record, value, subject),
    checkpoint: { ...checkpoint },
    proof: await prover.trust.chains.formatProof(included, context),
    path: {
      value: envelope ? undefined : value,
      record: fromByteString(data),
      index: seq,
      size: checkpoint.size,
      siblings,
    },
  };
}

/** Proves that a version is in the ledger, without proving that it is the newest. */
export async function proveIncluded(
  prover: Using<"transport" | "trust" | "freshness" | "answers">,
  key: ByteString,
  seq: bigint,
  context: Context,
): Promise<LedgerRecord> {
  if (!isDotSegment(key)) return (await fetchInclusion(prover, key, seq, context)).record;
  // No URL can name this key. The route of answers proves the inclusion of a seq, unsigned.
  const { proven } = await prover.answers.include([seq], { signal: context.signal });
  const record = proven.get(seq);
  check(record?.key === key, "the record is not a version of the requested key");
  return record;
}

/** Returns the verified inclusion proof of a version, whose checkpoint has been accepted. */
export async function fetchInclusion(
  { transport, trust, freshness }: Using<"transport" | "trust" | "freshness">,
  key: ByteString,
  seq: bigint,
  context: Context,
): Promise<Included> {
  const path = withQuery(keyPath("/verify/", key), { seq });
  // Another server may have named that version.
  const request = { path, isCompared: true, minSize: seq + 1n };
  const fetch = async () => {
    const body = await transport.send(request, context, (open) => open.bytes(MAX_PROOF_BYTES));
    return verifyInclusion(body, key, seq);
  };
  const included = await trust.fetchAccepted(fetch, context);
  freshness.rememberTime(included.record);
  return included;
}

/** Returns the verified plaintext and subject of a proven record, or else proves its erasure. */
export async function readBack(
  prover: Using<"plain" | "erasures">,
  record: LedgerRecord,
  context: Context,
): Promise<{ value?: Bytes; subject?: SubjectClaim }> {
  const target = { seq: record.seq, isExact: true };
  const found = await prover.plain.fetchValue(record.key, target, context).catch(returnIfErased);
  check(found, "the server withholds the value of a proven version");
  if (found instanceof ErasedError) {
    return { subject: await prover.erasures.prove(record, found, context) };
  }
  await verifyPlaintext(record, found.value, found.subject);
  return found;
}
