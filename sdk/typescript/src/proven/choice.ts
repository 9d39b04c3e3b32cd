// Decides which proof a verified read uses, and therefore what its result guarantees. driver.ts
// carries out the decision. docs/internals/proofs.md explains why each proof exists, and
// sdk/testdata/proof_choice.json lists the decisions, which the Go and Python clients share.

import type { Guarantee } from "../entry.js";

/** One way to prove a read. */
export type ProofKind =
  // It shows that an entry is in the ledger, and nothing about other entries.
  | "inclusion"
  // A signed answer shows that the results are in the ledger. A member signs that they are complete
  // and current, because a proof of that would show other tenants' keys.
  | "answer"
  // A state proof shows the results and their neighbors in every segment, in one request.
  | "state"
  // A segment proof shows the same in JSON. It is larger and can take several requests, but archive
  // readers and replicas can make it, and it can select by time.
  | "segments"
  // Entry bundles are the records of all entries in seq order, which the client searches itself.
  | "bundles";

/** The fields of a result that state what is proven about it, as in `Version`. */
export interface ProofGuarantee {
  readonly proven: Guarantee;
  readonly signed: boolean;
}

/** A proof, and the guarantee that it gives a result. */
export interface ProofChoice {
  readonly proof: ProofKind;
  readonly guarantee: ProofGuarantee;
}

/** The guarantee of each proof. A "full" proof needs no trust in a member's signed answer. */
export const GUARANTEES: Record<ProofKind, ProofGuarantee> = {
  inclusion: { proven: "inclusion", signed: false },
  answer: { proven: "current", signed: true },
  state: { proven: "current", signed: false },
  segments: { proven: "current", signed: false },
  bundles: { proven: "current", signed: false },
};

/** What a read asks for. */
export type ReadKind =
  | "key" // one version of each of some keys: get, getMany, a transaction, a write's conditions
  | "history" // the versions of a key
  | "range" // the live keys of a range
  | "query" // the documents that an index selects
  | "query_page" // a page of a query that did not begin with a signed answer
  | "changes" // the puts and deletes in seq order: entries, watch, a write's range checks
  | "records" // like "changes", with the ledger's own records if visible: `op: "segment"`
  | "size_at_time" // the number of entries up to a time
  | "comparison"; // a read that only checks another proof, such as a new evidence file

/** How a read selects the state or the version. */
export type ReadPoint =
  | "newest"
  | "seq" // the option `asOf`
  | "time" // the option `asOfTime`
  | "version"; // the option `seq`: exactly one version

/** What the choice of a proof needs to know about a read. */
export interface ProofRequest {
  read: ReadKind;
  at: ReadPoint;
}

/** What the ledger has proven about the client's access key. No response can merely claim it. */
export interface AccessScope {
  hasPrefixes: boolean;
  /** Indicates that the access key may fetch segment proofs despite its prefixes. */
  hasNeighborProofs: boolean;
}

/** The caller's consent to a weaker guarantee, from the client's options. */
export interface ProofOptions {
  signedAnswers: boolean;
}

/**
 * Returns the proof that a read must use and its guarantee, or undefined if the read must fail.
 * `declined` has the proofs that the server has already declined for this read.
 *
 * A server can decline any proof, so declining must gain it nothing. The two weaker proofs
 * therefore come first, and only the request, the proven scope and the caller's options select
 * them. For one scope, every fallback gives a guarantee that is at least as strong.
 *
 * A 403 does not change the scope, but makes the client prove it again. The read continues with a
 * signed answer only if the ledger then proves that the client's own credential has prefixes. If
 * the server denies the proof of the scope itself, the access key counts as unlimited.
 */
export function chooseProof(
  request: ProofRequest,
  scope: AccessScope,
  options: ProofOptions,
  declined: readonly ProofKind[],
): ProofChoice | undefined {
  const { read, at } = request;
  const isKeyOrHistory = read === "key" || read === "history";
  const needsBundles = read === "changes" || read === "records" || read === "size_at_time";

  // An exact version never changes, so inclusion is all there is to prove. The server declines by
  // reporting "not found", which inclusion cannot prove.
  if (isKeyOrHistory && at === "version" && !declined.includes("inclusion")) {
    return using("inclusion");
  }

  // The server declines if no member that it can reach has the signing key.
  const wantsAnswer = acceptsAnswer(read, scope, options) && canAnswer(read, scope);
  if (wantsAnswer && !declined.includes("answer")) return using("answer");

  // A comparison exists to check a proof against a member's own read, and has no substitute.
  if (read === "comparison") return undefined;

  // The remaining proofs show keys that this access key may not see. A read that no answer can
  // hold continues with any access key: the server denies what that may not see.
  const showsTooMuch = scope.hasPrefixes && (needsBundles || !scope.hasNeighborProofs);
  if (declined.includes("answer") && showsTooMuch) return undefined;

  // Segments are sorted by key, so only the bundles show that no seq was left out.
  if (needsBundles) return declined.includes("bundles") ? undefined : using("bundles");

  // A state proof shows other tenants' records, and cannot select by time.
  // The server declines if it cannot cover the newest entries, as at the end of an archive.
  const canUseState = !scope.hasPrefixes && at !== "time";
  if (canUseState && !declined.includes("state")) return using("state");

  // The server declines if the proof needs a segment that it cannot record or sign.
  if (!declined.includes("segments")) return using("segments");

  // The versions of one key could still be found in the entries after the last segment. This client
  // has no such search, so it never counts a segment proof as declined.
  if (isKeyOrHistory && !declined.includes("bundles")) return using("bundles");
  return undefined;
}

/**
 * Reports whether a read may rest on a signed answer. An access key with prefixes may not see the
 * neighbors that a full proof shows. Any other needs the caller's consent, unless the answer only
 * checks another proof and is not returned.
 */
export function acceptsAnswer(read: ReadKind, scope: AccessScope, options: ProofOptions): boolean {
  return scope.hasPrefixes || options.signedAnswers || read === "comparison";
}

/** Reports whether a signed answer can hold the result of a read. */
function canAnswer(read: ReadKind, scope: AccessScope): boolean {
  switch (read) {
    case "records":
      // An answer has only puts and deletes, which is all that an access key with prefixes sees.
      return scope.hasPrefixes;
    case "query_page":
      // The pages of answers and of the other proofs have different cursors.
      return false;
    default:
      return true;
  }
}

function using(proof: ProofKind): ProofChoice {
  return { proof, guarantee: GUARANTEES[proof] };
}
