// States what a checked file proves, as `scribe verify --proof` does.

import type { ErasureReceipt, Evidence } from "scribe-ledger";
import { Notice } from "../ui/index.js";
import type { CheckedFile } from "./files.js";
import { SIGNER_NAMES } from "./keys.js";
import { Shortfalls, hasShortfall } from "./shortfalls.js";

export function FileVerdict({ checked }: { checked: CheckedFile }) {
  const { signer, evidence, receipt } = checked;
  const isTrusted = signer === "given" || signer === "successor";
  const signedBy = isTrusted ? SIGNER_NAMES[signer] : undefined;
  const isNotErasure = !!receipt && (receipt.expired || !receipt.complete);
  return (
    <>
      <SignerWarning signer={signer} />
      {isNotErasure && (
        <Notice tone="warning" title="Not the receipt of a complete erasure">
          {receipt.expired
            ? "An expiry leaves the person's newer values readable."
            : "The subject's keys are not destroyed yet."}
        </Notice>
      )}
      {evidence && <Shortfalls evidence={evidence} />}
      {evidence && <Audit evidence={evidence} signedBy={signedBy} />}
      {!evidence && signedBy && (
        <Notice tone={isNotErasure ? "info" : "ok"} title={`Verified, and signed by ${signedBy}`}>
          {describeClaim(receipt)}
        </Notice>
      )}
    </>
  );
}

function SignerWarning({ signer }: Pick<CheckedFile, "signer">) {
  switch (signer) {
    case "retired":
      return (
        <Notice tone="warning" title={`Signed by ${SIGNER_NAMES.retired}`}>
          The proofs hold. Rely on them only if you received the file before the key was retired.
        </Notice>
      );
    case "unused":
      return (
        <Notice tone="warning" title="Signed by a key that the node no longer presents">
          The proofs hold under the pinned key, but a rotation may have retired that key. If so,
          rely on them only if you received the file before the rotation.
        </Notice>
      );
    case "predecessor":
      return (
        <Notice tone="warning" title={`Not verified: signed by ${SIGNER_NAMES.predecessor}`}>
          The proofs hold, but the pinned key cannot vouch for earlier keys. Get the earlier key
          from the ledger's operator, and pin it.
        </Notice>
      );
    case "unknown":
      return (
        <Notice tone="warning" title="Not signed by the pinned key">
          The proofs hold under the key in the file, but anyone can make such a file with a key of
          their own. Rely on it only if the fingerprint below matches one that you got elsewhere.
        </Notice>
      );
    default:
      return null;
  }
}

/** Says who stands behind evidence. `signedBy` is set if a valid key has signed it. */
function Audit({ evidence, signedBy }: { evidence: Evidence; signedBy?: string }) {
  const { confirmed, claim } = evidence;
  const signature = signedBy && `The proofs hold, and the file is signed by ${signedBy}. `;
  if (!confirmed) {
    return (
      <Notice tone="warning" title="Stated by the issuer, not yet audited">
        {signature}A confirmation counts only with its auditor's key in the field above.
      </Notice>
    );
  }

  const isQuery = "index" in claim;
  const isComplete = !isQuery || claim.coverage.complete;
  return (
    <Notice
      tone={signedBy && !hasShortfall(evidence) ? "ok" : "warning"}
      title={`Confirmed by auditor ${confirmed.auditor}`}
    >
      {signature}The records are unaltered
      {isComplete &&
        `, and complete for ${isQuery ? "the query" : "the keys and the period"} below`}
      .
    </Notice>
  );
}

function describeClaim(receipt?: ErasureReceipt): string {
  if (!receipt) {
    return "The entry is in the ledger. The file does not prove that it is the newest version.";
  }
  const recorded = receipt.expired ? "expiry of older values" : "erasure";
  return `The ledger has recorded this ${recorded}. The receipt does not prove that nobody kept a copy.`;
}
