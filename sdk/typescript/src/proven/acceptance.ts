// Decides when the client looks for new keys, why it rejects a signer, and which checkpoint becomes
// the pin. These functions do no I/O: signers.ts and trust.ts gather their facts and act on them.
// verify/keyring.ts decides which key changes are valid, and origins.ts what a new origin means.

import type { Checkpoint } from "../verify/note.js";
import { descends } from "../verify/origin.js";

/** What the client knows about the signatures of a new checkpoint. */
export interface SignerFacts {
  hasSignatures: boolean;
  /** A key that is valid now has signed the checkpoint. */
  isTrusted: boolean;
  /** A signer is unknown, or several keys are trusted of which a rotation may have retired one. */
  suggestsRotation: boolean;
  /** The key changes were last fetched for a checkpoint with the same signers. */
  hasAskedAboutSigners: boolean;
}

/**
 * Returns whether the client fetches the ledger's key changes before it evaluates a checkpoint.
 * If they are "optional", a failure to fetch them does not reject the checkpoint.
 */
export function needForKeyChanges(facts: SignerFacts): "none" | "optional" | "required" {
  // No key change can make an unsigned checkpoint valid.
  if (!facts.hasSignatures) return "none";
  // Only a change that a trusted key has signed can introduce the signer.
  if (!facts.isTrusted) return "required";
  // The trusted signer may have been retired. Its signature stands without the changes, which a
  // server could equally omit. Asking once for each set of signers keeps reads at one request.
  if (facts.suggestsRotation && !facts.hasAskedAboutSigners) return "optional";
  return "none";
}

/** What the client knows about a checkpoint that no valid key has signed, after the key changes. */
export interface UntrustedFacts {
  origin: string;
  validKeys: readonly string[];
  /** A change that no trusted key has signed claims a restore, or the loss of the signing key. */
  isReportedReplaced: boolean;
  /** The server states that it is an archive reader, and no key that was ever trusted has signed. */
  isArchiveOfUnknownKey: boolean;
}

/** Returns why an honest ledger could have sent such a checkpoint. It is rejected in any case. */
export function explainUntrusted(
  facts: UntrustedFacts,
): "formerOrigin" | "replaced" | "archiveMayPredate" | "unexplained" {
  // The trusted keys belong to a later origin, so the node has missed a restore or a failover.
  const trustsLaterOrigin = facts.validKeys.some((key) => key.startsWith(facts.origin + "/"));
  if (trustsLaterOrigin) return "formerOrigin";
  // Anyone can make that claim, so only the operator can supply the new key.
  if (facts.isReportedReplaced) return "replaced";
  // The rotation that has introduced the trusted key may not be published yet.
  const trustsOrigin = facts.validKeys.some((key) => key.startsWith(facts.origin + "+"));
  if (facts.isArchiveOfUnknownKey && trustsOrigin) return "archiveMayPredate";
  return "unexplained";
}

/**
 * Returns a trusted checkpoint that extends past `seen`. A retired key's signature on `seen` may
 * then be from before the rotation. Otherwise a thief of that key may have signed it.
 */
export function findOvertaking(
  seen: Checkpoint,
  trusted: readonly (Checkpoint | undefined)[],
): Checkpoint | undefined {
  return trusted.find((other) => other?.origin === seen.origin && other.size > seen.size);
}

/** Reports whether `a` is the later of two consistent checkpoints, and so becomes the pin. */
export function isNewer(a: Checkpoint, b: Checkpoint): boolean {
  if (a.size !== b.size) return a.size > b.size;
  // A restore or a failover that has not appended anything yet changes only the origin.
  return a.origin !== b.origin && descends(b.origin, a.origin);
}

/**
 * Returns two checkpoints, the earlier one first. A later origin comes last even if it has fewer
 * entries, so that the comparison of the two reports a loss.
 */
export function inOrder(a: Checkpoint, b: Checkpoint): [Checkpoint, Checkpoint] {
  if (a.origin !== b.origin) {
    if (descends(b.origin, a.origin)) return [b, a];
    if (descends(a.origin, b.origin)) return [a, b];
  }
  return isNewer(a, b) ? [b, a] : [a, b];
}
