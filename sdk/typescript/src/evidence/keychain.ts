import { Fields } from "../base/fields.js";
import { ScribeError } from "../errors.js";
import type { Context, Transport } from "../http/transport.js";
import { embedChain } from "../verify/keychain.js";
import type { Checkpoint } from "../verify/note.js";
import { MAX_STATE_BYTES } from "../verify/state.js";

/**
 * Adds the chain of signing keys to a file, so that an earlier key of the ledger verifies it. A
 * failed request is not an error, because the file is still valid under its signer's key.
 */
export async function addKeyChain<File extends { json: string; checkpoint: Checkpoint }>(
  transport: Transport,
  file: File,
  context: Context,
): Promise<File> {
  try {
    const body = await transport.get("/checkpoint/key/changes", context, MAX_STATE_BYTES);
    return embedChain(file, Fields.parse(body).strings("changes"));
  } catch (error) {
    if (error instanceof ScribeError) return file;
    throw error;
  }
}
