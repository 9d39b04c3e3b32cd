// Adds the chain of signing keys to files, so that an earlier key of the ledger verifies them.

import { Fields } from "../base/fields.js";
import { ScribeError } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { type Included, formatPortable } from "../verify/inclusion.js";
import { chainLine } from "../verify/keychain.js";
import { signersOf } from "../verify/note.js";
import { MAX_STATE_BYTES } from "../verify/state.js";

/**
 * Returns the key changes that the server lists, or undefined if the request fails. That is not an
 * error, because a file without a chain is still valid under its signer's key.
 */
export async function fetchKeyChanges(
  transport: Transport,
  context: Context,
): Promise<string[] | undefined> {
  try {
    const body = await transport.get("/checkpoint/key/changes", context, MAX_STATE_BYTES);
    return Fields.parse(body).strings("changes");
  } catch (error) {
    if (error instanceof ScribeError) return undefined;
    throw error;
  }
}

/** Formats portable proofs. A client can prove many entries, so it keeps the key changes. */
export class KeyChains {
  /** The key changes, and the signers of the checkpoint for which they were fetched. */
  private known?: { signers: string; changes: string[] };

  constructor(private readonly transport: Transport) {}

  /** Returns a portable proof with the key chain of its checkpoint. */
  async formatProof(included: Included, context: Context): Promise<string> {
    const { checkpoint } = included;
    const signers = signersOf(checkpoint.note).join();
    if (this.known?.signers !== signers) {
      const changes = await fetchKeyChanges(this.transport, context);
      if (changes) this.known = { signers, changes };
    }
    return formatPortable(included) + chainLine(checkpoint, this.known?.changes ?? []);
  }
}
