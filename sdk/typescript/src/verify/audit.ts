// An auditor's confirmations: docs/reference/format/audit.md.

import { type Data, decodeFile } from "../base/bytes.js";
import type { Fields } from "../base/fields.js";
import { formatNanos } from "../base/time.js";
import { check, checkArgument } from "../errors.js";
import { COSIGNATURE_KEY, isCosignature } from "./cosignature.js";
import { verifyIncluded } from "./merkle.js";
import { type Checkpoint, originOf, parseCheckpoint, publicKeyOf, splitNote } from "./note.js";
import { ByteReader, type LedgerRecord, parseRecord } from "./record.js";

const PREFIX = "auditor/";
/** The end of the year 9999. */
const MAX_SECONDS = 253_402_300_799n;

/** A checkpoint that an auditor has cosigned. */
export interface Confirmation {
  /** The name in the auditor's key, without `auditor/`. */
  auditor: string;
  checkpoint: Checkpoint;
  time: string;
}

/** Parses an auditor key. Its errors never quote the input, which could be a private key. */
export function parseAuditor(file: Data): string {
  const key = decodeFile(file).replace(/[\s\p{Cf}]/gu, "");
  const expect = (holds: unknown, cause: string) =>
    checkArgument(holds, `invalid auditor key: ${cause}; expected auditor/NAME+id+base64`);
  expect(!/PRIVATE|^scribe_/.test(key) || key.startsWith(PREFIX), "this is a secret key");
  expect(!publicKeyOf(key), "this is a ledger's key");
  expect(!/^[\da-f]{64}$/i.test(key), "this is a fingerprint");
  expect(publicKeyOf(key, COSIGNATURE_KEY), "it is incomplete or mistyped");
  expect(key.startsWith(PREFIX), "this is a witness's key");
  return key;
}

/** Returns undefined unless the auditor has cosigned. An invalid signature by it is an error. */
export async function findConfirmation(checkpoint?: Checkpoint, auditor = "") {
  const key = publicKeyOf(auditor, COSIGNATURE_KEY);
  if (!checkpoint || !key) return undefined;
  const { body, signatures } = splitNote(checkpoint.note);
  let found: Confirmation | undefined;
  for (const { bytes } of signatures.filter(({ signer }) => auditor.startsWith(signer + "+"))) {
    const seconds = new ByteReader(bytes).uint64();
    const isValid = seconds <= MAX_SECONDS && (await isCosignature(key, bytes, body));
    check(isValid, "the auditor's signature is invalid");
    const time = formatNanos(seconds * 1_000_000_000n);
    found = { auditor: originOf(auditor).slice(PREFIX.length), checkpoint, time };
  }
  return found;
}

/** Returns the records of an evidence document that a confirmation must cover. */
export function anchorsOf(document: Fields): LedgerRecord[] {
  const erasures = document.has("erasures") ? document.objects("erasures") : [];
  return [document.object("extract"), ...erasures].map((e) => parseRecord(e.base64("record")));
}

/** Verifies the proofs in a response of /v1/proof/audit, but not who has signed its checkpoint. */
export function verifyAudit(audit: Fields, anchors: LedgerRecord[], origin: string): Checkpoint {
  const checkpoint = parseCheckpoint(audit.only("checkpoint", "proofs").string("checkpoint"));
  splitNote(checkpoint.note);
  const proofs = audit.hashLists("proofs");
  check(checkpoint.origin === origin, "the audit is that of another ledger");
  check(proofs.length === anchors.length, "the audit has the wrong number of proofs");
  anchors.forEach(({ leaf, seq }, i) => verifyIncluded(leaf, seq, proofs[i], checkpoint));
  return checkpoint;
}
