// Verifier keys, signed notes and checkpoints, as specified by C2SP.

import {
  type ByteString,
  type Data,
  decodeFile,
  fromBase64,
  fromByteString,
  toByteString,
  toBytes,
  toHex,
} from "../base/bytes.js";
import { verifyEd25519 } from "../base/ed25519.js";
import { parseUint } from "../base/fields.js";
import { isBytes } from "../base/runtime.js";
import { startHash } from "../base/sha256.js";
import { VerificationError, check, checkArgument } from "../errors.js";

/** One verifier key, the content of a key file, or a list of either. */
export type VerifierKeys = Data | readonly Data[];

/** A statement of the ledger's size and root. */
export interface Checkpoint {
  origin: string;
  size: bigint;
  /** The root of the ledger tree in hex. */
  root: string;
  /** The checkpoint's text with its signatures. */
  note: string;
}

interface Signature {
  /** The key's name and id, as `<name>+<8 hex digits>`. */
  signer: string;
  bytes: ByteString;
}

const MAX_NOTE_BYTES = 256 << 10;
const MAX_SIGNATURES = 100;

export function originOf(verifier: string): string {
  return verifier.slice(0, verifier.indexOf("+"));
}

export function isVerifier(text: string): boolean {
  return publicKeyOf(text) !== undefined;
}

/** Returns the verifier keys as they are now. `verifierKeyFile` makes one. */
export type VerifierKeySource = () => VerifierKeys;

/** Parses verifier keys. Its errors never quote the input, which could be a private key. */
export function parseVerifiers(keys: VerifierKeys): string[] {
  const files = (Array.isArray(keys) ? keys : [keys]) as Data[];
  const isText = files.every((file) => typeof file === "string" || isBytes(file));
  const verifiers = isText ? files.flatMap((file) => decodeFile(file).match(/\S+/g) ?? [""]) : [];
  checkArgument(
    verifiers.length > 0 && verifiers.every(isVerifier),
    "invalid verifier key: expected origin+id+base64, as printed by `scribe checkpoint --verifier-key`; pass the content of a key file, not its path",
  );
  return [...new Set(verifiers)];
}

/** Parses a checkpoint without verifying its signatures. */
export function parseCheckpoint(note: string): Checkpoint {
  check(note.length <= MAX_NOTE_BYTES, "a checkpoint is too large");
  const match = /^([^\n]+)\n([^\n]+)\n([^\n]+)\n(?:\n[^]+)?$/.exec(note);
  check(match, "a checkpoint is malformed");
  const [origin, size, root] = [match[1], parseUint(match[2]), fromBase64(match[3])];
  check(size !== undefined, "a checkpoint has an invalid size");
  check(root?.length === 32, "a checkpoint has an invalid root");
  return { origin, size, root: toHex(root), note };
}

/** Returns the name and id of each key that claims to have signed a note. */
export function signersOf(note: string): string[] {
  return splitNote(note).signatures.map((signature) => signature.signer);
}

/** Returns those of `verifiers` that have signed a note. An invalid signature by one is an error. */
export async function findSigners(note: string, verifiers: readonly string[]): Promise<string[]> {
  const { body, signatures } = splitNote(note);
  const found: string[] = [];
  for (const verifier of verifiers) {
    const signature = signatures.find(({ signer }) => verifier.startsWith(signer + "+"));
    if (!signature) continue;
    check(await isValidSignature(verifier, signature.bytes, body), "a signature is invalid");
    found.push(verifier);
  }
  return found;
}

/** Reports whether one of the keys for the checkpoint's origin has signed it. */
export async function isSigned(
  checkpoint: Checkpoint,
  verifiers: readonly string[],
): Promise<boolean> {
  const own = verifiers.filter((verifier) => originOf(verifier) === checkpoint.origin);
  return (await findSigners(checkpoint.note, own)).length > 0;
}

export async function verifySigned(
  checkpoint: Checkpoint,
  verifiers: readonly string[],
): Promise<void> {
  if (await isSigned(checkpoint, verifiers)) return;
  const signers = signersOf(checkpoint.note).join(", ").slice(0, 200);
  const detail = signers
    ? `it is signed by ${signers}; ask the ledger's operator for the current verifier key`
    : "it has no signature";
  throw new VerificationError(
    `verification failed: no trusted key signed the checkpoint: ${detail}`,
  );
}

export function splitNote(note: string): { body: string; signatures: Signature[] } {
  check(!/[^\n -~\x80-\uffff]/.test(note) && note.isWellFormed(), "a note has invalid characters");
  const end = note.indexOf("\n\n") + 1;
  if (end === 0) return { body: note, signatures: [] };
  const lines = note.slice(end + 1).split("\n");
  check(lines.pop() === "", "a note does not end with a newline");
  check(lines.length <= MAX_SIGNATURES, "a note has too many signatures");
  const signatures = lines.map((line) => {
    const match = /^— ([^\s+]+) (\S+)$/.exec(line);
    const bytes = match && fromBase64(match[2]);
    check(match && bytes && bytes.length > 4, "a signature line is malformed");
    return {
      signer: `${match[1]}+${toHex(bytes.slice(0, 4))}`,
      bytes: bytes.slice(4) as ByteString,
    };
  });
  return { body: note.slice(0, end), signatures };
}

/** Returns the Ed25519 key in a verifier key of a type, by default that of a log. */
export function publicKeyOf(verifier: string, type = "\x01"): ByteString | undefined {
  const match = /^([^\s+]+)\+([0-9a-f]{8})\+(\S+)$/.exec(verifier);
  const key = match && fromBase64(match[3]);
  if (!match || key?.length !== 33 || key[0] !== type || !verifier.isWellFormed()) return undefined;
  const name = toByteString(match[1] + "\n");
  const id = startHash().update(name).update(key).digest().slice(0, 8);
  return id === match[2] ? (key.slice(1) as ByteString) : undefined;
}

async function isValidSignature(verifier: string, signature: ByteString, body: string) {
  const key = publicKeyOf(verifier);
  return !!key && verifyEd25519(fromByteString(signature), toBytes(body), fromByteString(key));
}
