// The key changes that travel with a saved checkpoint: see docs/reference/format/trust.md.

import { fromBase64, toByteString, toText, type ByteString } from "../base/bytes.js";
import { InconclusiveError, UnknownKeyError } from "../errors.js";
import { MAX_CHANGES, follow, newKeyring } from "./keyring.js";
import { type Checkpoint, originOf, signersOf } from "./note.js";
import { isAcrossRestore } from "./origin.js";

const [ID, SEPARATOR] = ["keys", "\0"];
/** `ID` in hex. */
const KEY_ID = "6b657973";
const MAX_BYTES = 96 << 10;

/**
 * Returns the given keys if one claims to have signed, or else those that the chain leads to. It
 * throws an `InconclusiveError` if a restore separates those keys from the checkpoint.
 */
export async function followChain(checkpoint: Checkpoint, given: readonly string[]) {
  const hasSigned = (signer: string) => given.some((key) => key.startsWith(signer + "+"));
  const signers = signersOf(checkpoint.note);
  if (signers.some(hasSigned)) return given;
  const { current } = await follow(newKeyring(given), chainOf(checkpoint));
  const trusted = current.filter(({ until }) => !until).map(({ key }) => key);
  if (signers.length > 0 && isAcrossRestore(checkpoint.origin, trusted.map(originOf))) {
    throw new InconclusiveError(
      "the file's origin indicates that a restore or a failover separates it from the given key; ask the ledger's operator for the verifier key of that origin",
    );
  }
  return trusted;
}

/**
 * Returns the keys with which to check a saved file. It is like `followChain`, but also throws an
 * `UnknownKeyError` if a rotation or a lost key may separate them from the checkpoint.
 */
export async function keysForFile(checkpoint: Checkpoint, given: readonly string[]) {
  const trusted = await followChain(checkpoint, given);
  const isOwn = (name: string) => name.startsWith(checkpoint.origin + "+");
  const signers = signersOf(checkpoint.note);
  const others = signers.filter((signer) => isOwn(signer) && !signer.endsWith("+" + KEY_ID));
  const hasSigned = (key: string) => signers.some((signer) => key.startsWith(signer + "+"));
  if (others.length === 0 || !trusted.some(isOwn) || trusted.some(hasSigned)) return trusted;
  // A chain that lists a trusted key would have led to an honest signer.
  const chain = chainOf(checkpoint).join(SEPARATOR);
  if (trusted.some((key) => chain.includes(`\nkey ${key}\n`))) return trusted;
  throw new UnknownKeyError(
    `the file is NOT verified: no trusted key signed it; its signer ${others.join(", ").slice(0, 300)} may be an earlier or a later key of the ledger, or a forger's; ask the ledger's operator for the verifier key with that ID`,
  );
}

/** Returns the keys that a checkpoint's chain lists. Listing a key proves nothing. */
export function chainKeysOf(checkpoint: Checkpoint): string[] {
  return keysIn(chainOf(checkpoint));
}

/** Returns the keys that unverified key changes list. */
export function keysIn(changes: readonly string[]): string[] {
  return changes.flatMap((change) => change.match(/(?<=\nkey )\S+/g) ?? []);
}

/** Returns the line that appends the key chain to a checkpoint, or "" if it needs none. */
export function chainLine({ origin, note }: Checkpoint, changes: string[]): string {
  const chain = selectChain(note, changes);
  if (chain.length === 0) return "";
  return `— ${origin} ${btoa(toByteString(ID + chain.join(SEPARATOR)))}\n`;
}

/**
 * Appends the key chain to a file's checkpoint and to its copy in the document, if it needs one. No
 * value in the document can contain the last signature, because the checkpoint covers them.
 */
export function embedChain<File extends { json: string; checkpoint: Checkpoint }>(
  file: File,
  changes: string[],
): File {
  const { note } = file.checkpoint;
  const line = chainLine(file.checkpoint, changes);
  const end = note.slice(note.lastIndexOf(" ") + 1, -1) + "\\n";
  if (!line || !file.json.includes(end + '"')) return file;
  const json = file.json.replace(end + '"', () => end + JSON.stringify(line).slice(1));
  return { ...file, json, checkpoint: { ...file.checkpoint, note: note + line } };
}

/** Returns the changes that lead to the signer, or none if no earlier key has endorsed it. */
function selectChain(note: string, changes: string[]): string[] {
  const signers = signersOf(note);
  const isSigner = (line: string) =>
    !line.includes(" until ") && signers.some((signer) => line.startsWith(`key ${signer}+`));
  const isHandover = (change = "") => /\nreason replaced\n|\nends /.test(change);
  const chain: string[] = [];
  let size = 0;
  for (const change of changes.toReversed()) {
    if (chain.length === 0 && !change.split("\n").some(isSigner)) continue;
    size += toByteString(change.toWellFormed()).length + SEPARATOR.length;
    if (size > MAX_BYTES || (chain.length > 0 && !isHandover(chain[0]))) break;
    chain.unshift(change.toWellFormed());
  }
  return isHandover(chain.at(-1)) ? chain : [];
}

function chainOf({ origin, note }: Checkpoint): string[] {
  const prefix = `— ${origin} `;
  for (const line of note.split("\n")) {
    const data = line.startsWith(prefix) ? fromBase64(line.slice(prefix.length)) : undefined;
    if (!data?.startsWith(ID)) continue;
    return toText(data.slice(ID.length) as ByteString).split(SEPARATOR, MAX_CHANGES);
  }
  return [];
}
