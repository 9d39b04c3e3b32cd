// The two forms of an evidence file: a JSON document, and a page that embeds one.

import { type Data, checkData, toBytes } from "../base/bytes.js";
import { serializable } from "../base/serialize.js";
import { sha256 } from "../base/sha256.js";
import { InconclusiveError, VerificationError, check, tooOldFor } from "../errors.js";
import { describeCoverage, requireComplete } from "../filter/omissions.js";
import { checkOptions } from "../options.js";
import { findConfirmation, parseAuditor } from "../verify/audit.js";
import { MAX_EVIDENCE_BYTES, namedKeyOf } from "../verify/document.js";
import { verifyEvidence } from "../verify/evidence.js";
import { parseProof } from "../verify/inclusion.js";
import { keysForFile } from "../verify/keychain.js";
import { type VerifierKeys, parseVerifiers } from "../verify/note.js";
import { OPEN } from "./embed.js";
import {
  type Evidence,
  type IndexClaim,
  toEvidence,
  toIndexClaim,
  toRangeClaim,
} from "./evidence.js";
import { PAGE_HASHES } from "./hashes.js";

const CLOSE = "</script>";
const LOOKS = /(<script type="application\/json" id="looks">)[^<]*/;
/** The position that a page claims to have in `PAGE_HASHES`, counted from 1. */
const PAGE_VERSION = /<meta name="scribe-page" content="(\d{1,4})"/;
/** The lookbehind keeps the search linear. */
const FINAL_SPACE = /(?<![ \t\r\n])[ \t\r\n]+$/;

/**
 * Verifies an evidence file in its JSON or HTML form. Check that `claim` is what you expect. With
 * `auditor`, a public key, it throws an InconclusiveError unless that auditor has confirmed the file.
 *
 * If the file's index could not evaluate some documents, it throws an IncompleteError, unless
 * `allowIncomplete` is set.
 */
export async function checkEvidence(
  file: Data,
  keys: VerifierKeys,
  options: { auditor?: Data; allowIncomplete?: boolean } = {},
): Promise<Evidence> {
  checkOptions(options, ["auditor", "allowIncomplete"]);
  const auditor = options.auditor === undefined ? undefined : parseAuditor(options.auditor);
  const [verifiers, json] = [parseVerifiers(keys), extractDocument(file)];
  const statement = await verifyEvidence(json);
  const claim =
    "query" in statement ? toIndexClaim(statement, json) : toRangeClaim(statement.claim);
  const trusted = await keysForFile(statement.checkpoint, verifiers);
  const evidence = await toEvidence(json, claim, statement, trusted);
  const confirmed = await findConfirmation(statement.audit, auditor);
  if (auditor && !confirmed) {
    throw new InconclusiveError(
      "the file is not confirmed by this auditor; ask its issuer for a file that is made with the auditor's key",
    );
  }
  if ("query" in statement && !options.allowIncomplete) {
    const { index, coverage } = claim as IndexClaim;
    requireComplete(describeCoverage(index, coverage));
  }
  return serializable({ ...evidence, confirmed });
}

/** Returns the verifier key that an evidence file names. A forged file names the forger's key. */
export function evidenceKey(file: Data): string {
  return namedKeyOf(parseProof(extractDocument(file)));
}

/**
 * Returns the document in a file of either form. A page must be a known template, because a forger
 * could keep a valid document and show something else.
 */
function extractDocument(file: Data): string {
  const text = decode(file).replaceAll("\r\n", "\n");
  if (/^[ \t\r\n]*\{/.test(text)) return text;
  const start = text.indexOf(OPEN) + OPEN.length;
  const end = text.indexOf(CLOSE, start);
  check(
    start >= OPEN.length && end >= 0,
    "the file is neither evidence in JSON nor an evidence page",
  );
  const json = text.slice(start, end);
  const template = text.slice(0, start) + text.slice(end).replace(FINAL_SPACE, "") + "\n";
  if (Number(PAGE_VERSION.exec(text.slice(0, start))?.[1]) > PAGE_HASHES.length) {
    throw tooOldFor("the page (its JSON form may still work)");
  }
  check(
    !json.includes("<") && PAGE_HASHES.includes(sha256(toBytes(template.replace(LOOKS, "$1")))),
    "the page around the evidence was altered; use the original file",
  );
  return json;
}

/** Is stricter than `decodeFile`, because every character of a value counts. */
function decode(file: Data): string {
  if (typeof file !== "string") checkData(file);
  check(file.length <= MAX_EVIDENCE_BYTES, "the file is larger than 256 MiB");
  if (typeof file === "string") {
    check(file.isWellFormed(), "the file is not text");
    return file.replace(/^\ufeff/, "");
  }
  const mark = (file[0] << 8) | file[1];
  const encoding = mark === 0xfffe ? "utf-16le" : mark === 0xfeff ? "utf-16be" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(file);
  } catch (cause) {
    throw new VerificationError("verification failed: the file is not text", { cause });
  }
}
