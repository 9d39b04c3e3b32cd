// Runs the vectors of sdk/testdata. This module also runs in the browser.

import { type ByteString, fromByteString, toByteString, toText } from "../dist/base/bytes.js";
import { formatNanos, parseNanos } from "../dist/base/time.js";
import { toEvidence, toIndexClaim } from "../dist/evidence/evidence.js";
import * as scribe from "../dist/index.js";
import { ProvenEntry } from "../dist/offline.js";
import { parseSubjectClaim, plainTypeOf } from "../dist/verify/envelope.js";
import { verifyErased } from "../dist/verify/erasure.js";
import { verifyEvidence } from "../dist/verify/evidence.js";
import { parseProof, verifyPortable } from "../dist/verify/inclusion.js";
import {
  follow,
  newKeyring,
  validKeys,
  verifyNotEnded,
  withGiven,
} from "../dist/verify/keyring.js";
import { parseCheckpoint, verifySigned } from "../dist/verify/note.js";
import { verifyQuery } from "../dist/verify/query.js";
import { verifyRange } from "../dist/verify/range.js";
import { type LedgerRecord, parseRecord, verifyPlaintext } from "../dist/verify/record.js";
import { parseState } from "../dist/verify/state.js";
import { type Question, decodeReply, verifyClaim } from "../dist/verify/stateproof/answer.js";
import { decodeProof } from "../dist/verify/stateproof/codec.js";
import { findQueryPage } from "../dist/verify/stateproof/query.js";
import { type View, verifyShown, verifyState } from "../dist/verify/stateproof/view.js";
import type { Vector } from "./harness.js";

const binary = (base64 = "") => atob(base64) as ByteString;
const bytes = (base64?: string) =>
  base64 === undefined ? undefined : fromByteString(binary(base64));
const uint = (text?: string) => (text === undefined ? undefined : BigInt(text));
const keyOf = ({ request }: Vector) => fromByteString(binary(request.key_b64));

function summarize({ origin, size, root }: scribe.Checkpoint) {
  return { origin, size: String(size), root };
}

function recordOf(entry: scribe.ProvenEntry) {
  return {
    op: entry.op,
    seq: String(entry.seq),
    time: String((parseNanos(entry.time) ?? 0n) / 1000n),
    key_b64: btoa(toByteString(entry.keyBytes)),
    content_type: entry.contentType === "application/octet-stream" ? "" : entry.contentType,
    principal: entry.principal,
    value_size: String(entry.size),
    value_sha256: entry.valueHash,
  };
}

/** Is like `recordOf`, but keeps an envelope. */
function storedOf(record: LedgerRecord) {
  return { ...recordOf(new ProvenEntry(record)), content_type: toText(record.contentType) };
}

function encryptedOf(entry: scribe.ProvenEntry) {
  const { seq, subjectId, subject, erased, value } = entry;
  const { content_type } = recordOf(entry);
  const value_b64 = value && btoa(toByteString(value));
  return { seq: String(seq), subject_id: subjectId, subject, content_type, erased, value_b64 };
}

async function included({ proof, keys, request }: Vector) {
  const expected = {
    key: bytes(request.key_b64),
    seq: uint(request.seq),
    value: bytes(request.value_b64),
  };
  const { entry, checkpoint } = await scribe.checkProof(proof, keys, expected);
  return { checkpoint: summarize(checkpoint), record: recordOf(entry) };
}

function toQuestion({ request }: Vector): Question {
  const time = request.as_of_time === undefined ? undefined : BigInt(request.as_of_time) * 1000n;
  const common = { limit: Number(request.limit), reverse: !!request.reverse, time };
  const range = { start: binary(request.start_b64), end: binary(request.end_b64) };
  switch (request.kind) {
    case "keys": {
      const { keys_b64: keys = [], befores = [] } = request;
      const items = keys.map((key, i) => ({ key: binary(key), before: BigInt(befores[i]) }));
      return { ...common, kind: "keys", items };
    }
    case "history":
      return { ...common, kind: "history", key: binary(request.key_b64) };
    case "changes":
      return { ...common, ...range, kind: "changes", from: BigInt(request.first ?? 0) };
    case "query": {
      const terms = { index: request.index ?? "", eq: request.eq ?? [], from: "", to: "" };
      return { ...common, ...terms, kind: "query", cursor: binary(request.cursor_b64) };
    }
  }
  return { ...common, ...range, kind: "range" };
}

const verifiers: Record<string, (vector: Vector) => Promise<object>> = {
  async checkpoint({ proof, keys }) {
    const checkpoint = parseCheckpoint(proof);
    await verifySigned(checkpoint, keys);
    return { checkpoint: summarize(checkpoint) };
  },
  inclusion: included,
  portable: included,
  async consistency({ proof, keys, request: { from = "", to = "" } }) {
    const { newer } = await scribe.checkConsistency(proof, keys, { older: from, newer: to });
    return { checkpoint: summarize(newer) };
  },
  async latest(vector) {
    const { proof, keys, request } = vector;
    const claim = { key: keyOf(vector), atLeast: uint(request.min_as_of), since: request.since };
    const { checkpoint, asOf, entry } = await scribe.checkLatest(proof, keys, claim);
    const value_b64 = entry?.value && btoa(toByteString(entry.value));
    return {
      checkpoint: summarize(checkpoint),
      as_of: String(asOf),
      record: entry && recordOf(entry),
      value_b64,
    };
  },
  async history(vector) {
    const { as_of_seq: seq, as_of_time: time } = vector.request;
    const claim = {
      key: keyOf(vector),
      asOf: uint(seq),
      asOfTime: time && formatNanos(BigInt(time) * 1000n),
    };
    const { checkpoint, asOf, from, entries } = await scribe.checkHistory(
      vector.proof,
      vector.keys,
      claim,
    );
    return {
      checkpoint: summarize(checkpoint),
      as_of: String(asOf),
      from: String(from),
      records: entries.map(recordOf),
    };
  },
  async range({ proof, keys, request }) {
    const page = verifyRange(proof, {
      start: binary(request.start_b64),
      end: binary(request.end_b64),
      asOf: uint(request.first_as_of),
      atMost: request.as_of_seq ? BigInt(request.as_of_seq) + 1n : undefined,
    });
    await verifySigned(page.checkpoint, keys);
    return {
      checkpoint: summarize(page.checkpoint),
      as_of: String(page.asOf),
      end_b64: btoa(page.end),
      next: page.next ?? null,
      records: page.records.map((record) => recordOf(new ProvenEntry(record))),
    };
  },
  async answer(vector) {
    const reply = decodeReply(fromByteString(binary(vector.proof)));
    const { checkpoint, size } = reply.proof;
    const { proven } = verifyShown(reply.proof, new Map());
    const claim = verifyClaim(
      reply,
      proven,
      toQuestion(vector),
      binary(vector.request.question_b64),
    );
    await verifySigned(checkpoint, vector.keys);
    await verifySigned({ ...checkpoint, note: claim.note }, vector.keys);
    return {
      checkpoint: summarize(checkpoint),
      as_of: String(size),
      records: claim.records.map(storedOf),
      statement_b64: btoa(claim.statement),
    };
  },
  async stateproof({ proof, keys, request }) {
    const verify = async (base64: string, view: View) => {
      const decoded = decodeProof(fromByteString(binary(base64)));
      await verifySigned(decoded.checkpoint, keys);
      return verifyState(decoded, view);
    };
    const earlier = request.earlier ? await verify(request.earlier, new Map()) : undefined;
    const { state } = await verify(proof, earlier?.view ?? new Map());
    const head = { checkpoint: summarize(state.proof.checkpoint), as_of: String(state.size) };
    if (request.key_b64) {
      const { records, isAll } = state.findVersions(binary(request.key_b64));
      const newest = state.findNewest(binary(request.key_b64));
      const value = newest && (await state.withValue(newest)).value;
      const value_b64 = value && btoa(toByteString(value));
      return { ...head, all: isAll, records: records.map(storedOf), value_b64 };
    }
    const [start, end] = [binary(request.start_b64), binary(request.end_b64)];
    const { span, records } = state.findRange({ start, end, reverse: !!request.reverse });
    const [start_b64, end_b64] = [btoa(span.start), btoa(span.end)];
    return { ...head, start_b64, end_b64, records: records.map(storedOf) };
  },
  async index_state({ proof, keys, request: { index = "", eq = [] } }) {
    const decoded = decodeProof(fromByteString(binary(proof)));
    await verifySigned(decoded.checkpoint, keys);
    const { state } = verifyState(decoded, new Map());
    const query = { index, eq, from: "", to: "", history: false, values: false, size: state.size };
    const { asOf, results } = findQueryPage(state, query);
    const checkpoint = summarize(decoded.checkpoint);
    return { checkpoint, as_of: String(asOf), records: results.map(storedOf) };
  },
  async index({ proof, keys, request }) {
    const checkPage = async () => {
      const statement = await verifyQuery(parseProof(proof));
      return toEvidence(proof, toIndexClaim(statement, proof), statement, keys);
    };
    const evidence = await (request.page ? checkPage() : checkAnyEvidence(proof, keys));
    const { rows } = await (request.page ? verifyQuery(parseProof(proof)) : verifyEvidence(proof));
    const coverage = "index" in evidence.claim && evidence.claim.coverage;
    return {
      checkpoint: summarize(evidence.checkpoint),
      id: evidence.id,
      size: "index" in evidence.claim && String(evidence.claim.size),
      records: evidence.records.map((entry, i) =>
        entry.subjectId ? storedOf(rows[i].record) : recordOf(entry),
      ),
      neighbor_keys_b64: evidence.neighborKeys.map((key) => btoa(toByteString(key))),
      other_rows: String(evidence.otherRows),
      uncovered: coverage && `${coverage.uncovered}${coverage.exact ? "" : "+"}`,
    };
  },
  async evidence({ proof, keys }) {
    const evidence = await checkAnyEvidence(proof, keys);
    const { id, records } = await checkAnyEvidence(scribe.evidenceHtml(evidence), keys);
    const encrypted = records.filter(({ subjectId }) => subjectId).map(encryptedOf);
    const { rows } = await verifyEvidence(evidence.json);
    return {
      checkpoint: summarize(evidence.checkpoint),
      id,
      records: records.map((entry, i) =>
        entry.subjectId ? storedOf(rows[i].record) : recordOf(entry),
      ),
      encrypted: encrypted.length > 0 ? encrypted : undefined,
      neighbor_keys_b64: evidence.neighborKeys.map((key) => btoa(toByteString(key))),
      other_records: String(evidence.otherRecords),
    };
  },
  async evidence_v2(vector) {
    const { claim, totals } = await checkAnyEvidence(vector.proof, vector.keys);
    const limitedTo = "index" in claim ? claim.limitedTo : undefined;
    return {
      ...(await verifiers["index" in claim ? "index" : "evidence"](vector)),
      prefixes_b64: limitedTo?.map((prefix) => btoa(toByteString(prefix))),
      totals: totals?.length ? totals : undefined,
    };
  },
  async encrypted({ proof, keys, request }) {
    const { record, checkpoint } = verifyPortable(proof);
    await verifySigned(checkpoint, keys);
    const subject = parseSubjectClaim(parseProof(JSON.stringify(request)));
    await verifyPlaintext(record, fromByteString(binary(request.value_b64)), subject);
    if (toText(plainTypeOf(record)) !== request.content_type) throw new scribe.VerificationError();
    return { checkpoint: summarize(checkpoint), record: storedOf(record) };
  },
  async erasure({ proof, keys, request }) {
    let isNotErased = false;
    const receipt = await scribe.checkErasureReceipt(proof, keys).catch((error: unknown) => {
      if (!(error instanceof scribe.NotErasedError)) throw error;
      isNotErased = true;
      return error.receipt;
    });
    if (request.record_b64) verifyErased(parseRecord(binary(request.record_b64)), receipt);
    const { record } = verifyPortable(parseProof(proof).string("proof"));
    return {
      checkpoint: summarize(receipt.checkpoint),
      subject_id: receipt.subjectId,
      subject: receipt.subject ?? null,
      erased_through: String(receipt.erasedThrough),
      complete: receipt.complete,
      hold: receipt.hold,
      not_erased: isNotErased,
      record: { ...storedOf(record), seq: String(receipt.seq) },
    };
  },
  async trust({ proof, keys, request }) {
    const [file, now] = [
      bytes(request.state_b64),
      parseNanos(request.now ?? "") ?? BigInt(request.now ?? 0) * 1000n,
    ];
    const state = file && (await parseState(file));
    const ring = await follow(
      state ? await withGiven(state.keys, keys) : newKeyring(keys),
      request.changes ?? [],
    );
    const checkpoint = parseCheckpoint(proof);
    await verifySigned(checkpoint, validKeys(ring, checkpoint.origin, now));
    verifyNotEnded(ring, checkpoint);
    const trusted = ring.current.filter(({ until }) => !until || now < until).map(({ key }) => key);
    return {
      checkpoint: summarize(checkpoint),
      trusted: trusted.sort(),
      pin: state && summarize(state.pin),
    };
  },
};

const checkAnyEvidence = (file: string, keys: string[]) =>
  scribe.checkEvidence(file, keys, { allowIncomplete: true });

export const KINDS = Object.keys(verifiers);

/** Returns a vector's result in the form of its `want`, or "rejected". */
export async function runVector(kind: string, vector: Vector): Promise<unknown> {
  try {
    return await verifiers[kind](vector);
  } catch (error) {
    // Go checks the kind "inclusion" only as a server's response.
    if (error instanceof scribe.UnknownKeyError && kind !== "inclusion") {
      if ("inconclusive" in vector) return "rejected";
    } else if ("too_old" in vector || /version of the format|: format 3/.test(vector.name)) {
      if (error instanceof scribe.ClientTooOldError) return "rejected";
    } else if ("inconclusive" in vector) {
      if (error instanceof scribe.InconclusiveError) return "rejected";
    } else if (error instanceof scribe.VerificationError || error instanceof scribe.TrustStoreError)
      return "rejected";
    throw error;
  }
}
