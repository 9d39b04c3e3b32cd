import { type Data, decodeFile } from "../base/bytes.js";
import type { Context, Transport } from "../http/transport.js";
import { fetchKeyChanges } from "../proven/keychains.js";
import { parseProof, verifyPortable } from "../verify/inclusion.js";
import { embedChain } from "../verify/keychain.js";
import type { Checkpoint } from "../verify/note.js";

/** Adds the chain of signing keys to a file, so that an earlier key of the ledger verifies it. */
export async function addKeyChain<File extends { json: string; checkpoint: Checkpoint }>(
  transport: Transport,
  file: File,
  context: Context,
): Promise<File> {
  const changes = await fetchKeyChanges(transport, context);
  return changes ? embedChain(file, changes) : file;
}

/**
 * Returns a receipt of erasure from the HTTP API with its chain of signing keys, given the `changes`
 * in a response of `/checkpoint/key/changes`. The receipts of a `Client` already have their chain.
 */
export function receiptWithKeyChain(receipt: Data, changes: string[]): string {
  const json = decodeFile(receipt);
  const { checkpoint } = verifyPortable(parseProof(json).string("proof"));
  return embedChain({ json, checkpoint }, changes).json;
}
