// The script of an evidence page. It shows nothing of the document until all of it is verified.

import {
  ClientTooOldError,
  InconclusiveError,
  ScribeError,
  UnknownKeyError,
  VerificationError,
  messageOf,
} from "../src/errors.js";
import { withAmounts } from "../src/evidence/amounts.js";
import { toItem } from "../src/evidence/fields.js";
import { findConfirmation, parseAuditor } from "../src/verify/audit.js";
import { cosignersOf, fingerprintOf } from "../src/verify/document.js";
import { type Statement, verifyEvidence } from "../src/verify/evidence.js";
import { markExpired } from "../src/verify/expiredrows.js";
import { chainKeysOf, keysForFile } from "../src/verify/keychain.js";
import { type Checkpoint, isSigned } from "../src/verify/note.js";
import { isOnlyErasedRecorded } from "../src/verify/onlyerased.js";
import { type Content, byId, count, element, fill, showBytes, showName } from "./dom.js";
import { applyLooks } from "./looks.js";
import { showTable } from "./table.js";
import { showTotals } from "./totals.js";
import * as words from "./words.js";

const UNAUDITED = "Stated by the issuer, not yet audited";
const REJECTED = "Rejected: do not rely on this file";
const MAX_NEIGHBORS = 50;
const VERIFIER_KEY = /\S+?\+[0-9a-f]{8}\+\S{44}/g;

type State = "unchecked" | "verified" | "incomplete" | "inconclusive" | "rejected";

/** Verifies a document, and only then reads the expiries and the claim that its proofs cover. */
async function verifyDocument(json: string): Promise<Statement> {
  const statement = await verifyEvidence(json);
  statement.rows = markExpired(json, statement.rows);
  if ("query" in statement && statement.coverage.uncovered > 0)
    statement.coverage.onlyErased = isOnlyErasedRecorded(json);
  return statement;
}

function showVerdict(state: State, headline: string, ...detail: Content): void {
  byId("verdict").dataset.state = state;
  fill("headline", headline);
  fill("detail", ...detail);
}

function showReport(statement: Statement): void {
  const { id, checkpoint, namedKey, neighborKeys, totals = [] } = statement;
  byId("report").after(byId<HTMLTemplateElement>("report").content);
  showClaim(statement);
  fill("origin", showName(checkpoint.origin));
  const claim = "claim" in statement ? statement.claim : undefined;
  const items = withAmounts(statement.rows.map(toItem), claim);
  showTotals(items, totals);
  showTable(items, totals);

  const toBullet = (content: Node | string) => element("li", "", content);
  const neighbors: Content = neighborKeys.slice(0, MAX_NEIGHBORS).map(showBytes);
  const unlisted = neighborKeys.length - neighbors.length;
  if (unlisted > 0) neighbors.push(`and ${count(unlisted, "other")}`);
  fill("reveals", words.describeRevealed(statement));
  fill("neighbors", ...neighbors.map(toBullet));
  const witnesses = cosignersOf(checkpoint);
  fill("witnessed", words.describeWitnesses(witnesses));
  fill("witnesses", ...witnesses.map(showName).map(toBullet));

  fill("id", id);
  fill("key", showName(namedKey));
  const size = count(checkpoint.size, "entry", "entries");
  fill("checkpoint", `${size}, with the root hash `, showName(checkpoint.root));
  document.title = `Ledger evidence ${id.slice(0, 8)}`;
  document.documentElement.style.setProperty("--footer", `"Evidence ID ${id}"`);
  Object.assign(byId("print"), { hidden: false, onclick: () => print() });
  showSigner(statement);
}

function showClaim(statement: Statement): void {
  const otherKind = "query" in statement ? ".of-range" : ".of-query";
  for (const part of document.querySelectorAll(otherKind)) part.remove();
  if ("query" in statement) {
    fill("keys", ...words.describeDocuments(statement));
    fill("conditions", ...words.describeConditions(statement));
    fill("until", ...words.describeState(statement));
    fill("versions", words.describeMatches(statement.query));
    fill("index", showName(statement.query.index));
  } else {
    const { claim } = statement;
    fill("keys", ...words.describeKeys(claim));
    fill("from", ...words.describeStart(claim));
    fill("until", ...words.describeEnd(claim));
    fill("versions", words.describeVersions(claim));
  }
}

/** Shows the fingerprint, and the verdict that follows from the reader's keys. */
function showSigner(statement: Statement): void {
  const fingerprint = fingerprintOf(statement.namedKey);
  const groups = fingerprint.match(/.{8}/g) ?? [];
  fill("fingerprint", ...groups.flatMap((group) => [element("code", "", group), " "]));
  const input = byId<HTMLInputElement>("expected");
  const omissions = words.describeOmissions(statement);
  const isOnlyErased = "query" in statement && statement.coverage.onlyErased;
  const auditor = byId<HTMLInputElement>("auditor");
  const chainKeys = chainKeysOf(statement.checkpoint);
  const compare = async () => {
    const [value, auditorKey] = [input.value, auditor.value];
    showVerdict("unchecked", "Checking the keys\u2026");
    const { confirmed, note, isForged } = await checkAudit(statement, auditorKey);
    const accept = (...detail: Content) => {
      showVerdict(
        omissions && !isOnlyErased ? "incomplete" : "verified",
        confirmed ? `Confirmed by auditor ${confirmed.auditor}` : UNAUDITED,
        element("b", "result", words.describeResult(statement, !!confirmed)),
        omissions,
        ...detail,
      );
      byId("verdict").className = confirmed ? "confirmed" : "";
    };
    const text = value.trim().toWellFormed();
    const expected = parseFingerprints(text);
    const candidates = [...chainKeys, ...(text.match(VERIFIER_KEY) ?? [])];
    const earlier = candidates.filter((key) => expected.includes(fingerprintOf(key)));
    const needsChain = earlier.length > 0 && !expected.includes(fingerprint);
    // A fingerprint alone does not name its ledger, so it may be that of any of the ledger's keys.
    const relation = needsChain ? await relate(statement.checkpoint, earlier) : "unknown";
    if (input.value !== value || auditor.value !== auditorKey) return;
    fill("audited", ...note);
    if (isForged) {
      showVerdict("rejected", REJECTED, "Its confirmation was forged or damaged.");
    } else if (relation === "endorsed") {
      fill("comparison", "Your key was replaced, and has endorsed this one.");
      accept("The proofs hold, and the file is signed with a successor of your key.");
    } else if (expected.includes(fingerprint)) {
      fill("comparison", "The fingerprints match.");
      const detail = "The proofs hold, and the file is signed with the key that you expected.";
      accept(detail);
    } else if (expected.length > 0 && relation === "unknown") {
      fill("comparison", "The fingerprints differ.");
      const detail =
        "The file has another key: an earlier or a later one of the ledger, or a forger's. " +
        "Do not rely on the records until the issuer has confirmed this file's fingerprint.";
      showVerdict("inconclusive", "Your key cannot verify this file", detail);
    } else if (expected.length > 0) {
      fill("comparison", "The fingerprints differ.");
      const detail = "Do not rely on its records. Check your fingerprint, then ask the issuer.";
      showVerdict("rejected", "This file is signed with another key than you expected", detail);
    } else {
      fill(
        "comparison",
        text.startsWith("auditor/")
          ? "This is an auditor's key. Paste it into the field above."
          : text && "Not compared yet: a fingerprint has 64 digits and letters a to f.",
      );
      const step =
        statement.audit && !confirmed
          ? "Two steps are left for you: check who audited it, and who signed it."
          : "One step is left for you: check who signed it.";
      const detail = "The proofs hold under the signing key that this file names. ";
      accept(detail, element("b", "", step));
    }
  };
  input.oninput = auditor.oninput = compare;
  void compare();
}

/** Checks the file's confirmation with the text that the reader has entered. */
async function checkAudit(statement: Statement, text: string) {
  try {
    const key = text.trim() && parseAuditor(text.toWellFormed());
    const confirmed = await findConfirmation(statement.audit, key);
    return { confirmed, note: words.describeAudit(statement, key, confirmed) };
  } catch (error) {
    const isForged = error instanceof VerificationError;
    return { note: [messageOf(error).replace(/^./, (c) => c.toUpperCase())], isForged };
  }
}

/** Returns how the checkpoint's signer is related to the keys, by the rules of the clients. */
async function relate(checkpoint: Checkpoint, keys: string[]) {
  try {
    const isEndorsed = await isSigned(checkpoint, await keysForFile(checkpoint, keys));
    return isEndorsed ? "endorsed" : "foreign";
  } catch (error) {
    const isUnknown = error instanceof InconclusiveError || error instanceof UnknownKeyError;
    return isUnknown ? "unknown" : "foreign";
  }
}

/** Accepts fingerprints or verifier keys. A ledger has two during a key rotation. */
function parseFingerprints(text: string): string[] {
  const keys = text.match(VERIFIER_KEY);
  if (keys) return keys.map(fingerprintOf);
  const digits = text.replace(/[\s:-]/g, "").toLowerCase();
  return /^([0-9a-f]{64})+$/.test(digits) ? (digits.match(/.{64}/g) ?? []) : [];
}

function showFailure(error: unknown): void {
  for (const part of document.querySelectorAll("main > :not(#verdict, #independent)"))
    part.remove();
  const message = messageOf(error).replace("verification failed: ", "");
  const reason = element("span", "reason", "Reason: ", showName(message));
  // A page is made for its document, so it cannot be too old for it.
  if (error instanceof VerificationError || error instanceof ClientTooOldError) {
    const detail = "It was altered or damaged, so its records are not shown. Ask for a new file.";
    showVerdict("rejected", REJECTED, detail, reason);
    return;
  }
  // The verifier's only other error is that of a missing Ed25519.
  const cause = error instanceof ScribeError ? "It lacks Ed25519 signatures (WebCrypto). " : "";
  const remedy =
    "Save the file, and open it in a current version of Chrome, Edge, Firefox or Safari.";
  showVerdict(
    "unchecked",
    "This browser cannot check the file",
    cause + remedy,
    ...(cause ? [] : [reason]),
  );
}

applyLooks(byId("looks").textContent);
showVerdict("unchecked", "Checking the file\u2026");
verifyDocument(byId("evidence").textContent).then(showReport).catch(showFailure);
