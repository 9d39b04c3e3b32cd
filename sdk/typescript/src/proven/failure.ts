import {
  ForbiddenError,
  UnprovableError,
  VerificationError,
  hasCode,
  isRejection,
} from "../errors.js";

/**
 * Converts the error of a request for a proof. "Not found", "erased" and a failed condition are
 * invalid responses, and must not reach the caller, who would mistake them for proven ones.
 */
export function proofFailure(cause: unknown): unknown {
  if (isRejection(cause) || hasCode(cause, "erased")) {
    return new VerificationError(
      `verification failed: the server withholds a proof: ${cause.message}`,
      { cause },
    );
  }
  const unprovable = (reason: string) => new UnprovableError(reason, { cause });
  if (hasCode(cause, "cannot_sign")) return unprovable(`no endpoint can sign: ${cause.message}`);
  if (!(cause instanceof ForbiddenError)) return cause;
  const remedy = "if a gateway adds an access key with prefixes, set signedAnswers";
  return unprovable(`the access key may not fetch the proof: ${cause.message}; ${remedy}`);
}

export function failProof(cause: unknown): never {
  throw proofFailure(cause);
}
