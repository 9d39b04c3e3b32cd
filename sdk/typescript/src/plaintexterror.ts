// Fails an erasure or a closing that leaves versions in plaintext.

import { ScribeError } from "./errors.js";
import type { Plaintext } from "./plaintext.js";
import type { ErasureReceipt } from "./subjects.js";
import type { TenantClosure } from "./tenants.js";

/** The result of the call that has left plaintext. */
interface Result {
  receipt?: ErasureReceipt;
  closure?: TenantClosure;
}

/**
 * An erasure or a closing has taken effect, but leaves versions in plaintext, or the search for them
 * has failed. The option `acceptPlaintext` accepts such a result.
 */
export class PlaintextError extends ScribeError {
  override name = "PlaintextError";
  /** The verified receipt of an erasure. */
  readonly receipt?: ErasureReceipt;
  /** The result of a closing. */
  readonly closure?: TenantClosure;

  constructor(
    readonly plaintext: Plaintext,
    { receipt, closure }: Result,
  ) {
    super(
      `${closure ? "the tenant was closed" : "the subject was erased"}, but ${describe(plaintext)}`,
    );
    this.receipt = receipt;
    this.closure = closure;
  }
}

function describe({ count, incomplete }: Plaintext): string {
  if (count === 0) {
    return `the search for versions in plaintext failed: ${incomplete}; try again, or pass acceptPlaintext: true`;
  }
  const versions = count === 1 ? "version" : "versions";
  return `keys that had a subject still have ${count} ${versions} in plaintext, which nothing can remove; to accept that, pass acceptPlaintext: true`;
}

/** Throws a PlaintextError if the search has found plaintext, or could not rule it out. */
export function requireNoPlaintext(plaintext: Plaintext, result: Result): void {
  if (plaintext.count > 0 || plaintext.incomplete) throw new PlaintextError(plaintext, result);
}
