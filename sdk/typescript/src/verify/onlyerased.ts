// Finds the signed or recorded claim that all uncovered documents are expired or erased.

import { type ByteString, fromHex } from "../base/bytes.js";
import { Fields } from "../base/fields.js";
import { sha256 } from "../base/sha256.js";
import { VerificationError } from "../errors.js";
import { KEY } from "./extract.js";
import { type Checkpoint, isSigned } from "./note.js";
import { parseRecord } from "./record.js";

/** An extract starts with its version, its kind, its flags and a nonce of 16 bytes. */
const NONCE_END = 3 + 16;

/** Reports whether one of `keys` has signed the claim for the statement of an answer. */
export async function isOnlyErasedSigned(
  statement: string,
  signatures: string,
  checkpoint: Checkpoint,
  keys: readonly string[],
): Promise<boolean> {
  const start = `— ${checkpoint.origin}/only-erased `;
  const lines = signatures
    .split("\n")
    .filter((line) => line.startsWith(start))
    .map((line) => `— ${checkpoint.origin} ${line.slice(start.length)}\n`);
  if (lines.length === 0) return false;
  const digest = btoa(fromHex(sha256(`${statement}only erased` as ByteString)));
  const note = `scribe signed answer v1\n${digest}\n\n${lines.join("")}`;
  try {
    return await isSigned({ ...checkpoint, note }, keys);
  } catch (error) {
    // The answer stands without the claim.
    if (error instanceof VerificationError) return false;
    throw error;
  }
}

/**
 * Reports whether the verified evidence of a query records the claim. Like `markExpired`, it parses
 * the file again without checking its proofs.
 */
export function isOnlyErasedRecorded(json: string): boolean {
  const document = Fields.parse(json);
  if (!document.has("extract")) return false;
  const { key } = parseRecord(document.object("extract").base64("record"));
  const encoded = KEY.exec(key)?.[1] ?? "";
  const extract = atob(encoded.replaceAll("-", "+").replaceAll("_", "/"));
  return extract.slice(0, NONCE_END).endsWith("erased");
}
