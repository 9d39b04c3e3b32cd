import { compare } from "../base/keyrange.js";
import { check } from "../errors.js";
import { type KeyChange, type TrustedKey, filterSigners, parseChange } from "./keychange.js";
import { type Checkpoint, originOf, signersOf } from "./note.js";

export const MAX_CHANGES = 256;

/**
 * The trusted keys, and the statements that led to them. A key becomes trusted only if the user
 * supplies it, or if a trusted key without an expiry names it as its successor.
 */
export interface Keyring {
  /** The keys that the user supplied, sorted. */
  readonly given: readonly string[];
  /** The given keys after the changes, including expired ones. */
  readonly current: readonly TrustedKey[];
  /** The changes that a trusted key has signed, oldest first. */
  readonly changes: readonly KeyChange[];
  /** The origins that a failover has ended. */
  readonly ends: ReadonlyMap<string, End>;
}

export interface End {
  checkpoint: Checkpoint;
  /** The origin that continues the ledger. */
  next: string;
  /** The keys from before the failover, which remain valid up to the end. */
  keys?: readonly TrustedKey[];
}

export function newKeyring(given: readonly string[]): Keyring {
  const current = given.map((key) => ({ key }));
  return { given: given.toSorted(), current, changes: [], ends: new Map() };
}

/** Returns the keys that follow from `given` and the known changes. All others lose their trust. */
export async function withGiven(ring: Keyring, given: readonly string[]): Promise<Keyring> {
  const fresh = newKeyring(given);
  if (given.length === 0 || fresh.given.join() === ring.given.join()) return ring;
  const notes = ring.changes.map((change) => change.note);
  return follow({ ...ring, given: fresh.given, current: fresh.current }, notes);
}

/** Applies key changes in order. It ignores those that no trusted key has signed. */
export async function follow(ring: Keyring, notes: readonly string[]): Promise<Keyring> {
  for (const note of notes) {
    const change = await parseKnown(ring, note);
    if (!change) continue;
    const permanent = ring.current.filter((trusted) => !trusted.until);
    const signers = (await filterSigners(note, permanent)).map((trusted) => trusted.key);
    const isEndorsed = signers.some((key) => originOf(key) === change.origin);
    let { ends } = ring;
    let next: TrustedKey[] | undefined;
    if (change.end) {
      const known = ends.get(change.end.origin);
      if (known ? !isSameEnd(known, change.end, change.origin) : ends.size >= MAX_CHANGES) continue;
      next = succeed(ring.current, change.keys, change.end.origin, signers);
      if (next ?? (!known && isEndorsed)) {
        const end = { checkpoint: change.end, next: change.origin, keys: ring.current };
        ends = new Map(ends).set(change.end.origin, end);
      }
    } else {
      next = handOver(ring.current, change, signers);
    }
    if (!next && !isEndorsed) continue;
    const changes = keepChange(ring.changes, change, next !== undefined);
    ring = { given: ring.given, current: next ?? ring.current, changes, ends };
  }
  return ring;
}

/** Returns the keys that may sign a checkpoint of `origin` at the time `now`. */
export function validKeys(ring: Keyring, origin: string, now: bigint): string[] {
  const keys = ring.ends.get(origin)?.keys ?? ring.current;
  return keys.filter(({ until }) => !until || now < until).map(({ key }) => key);
}

/** Returns the given keys and those of the known changes, including the retired ones. */
export function knownKeys({ given, changes }: Keyring): string[] {
  return [...new Set([...given, ...changes.flatMap(({ keys }) => keys.map(({ key }) => key))])];
}

/** Rejects a checkpoint that extends past the size at which a failover has ended its origin. */
export function verifyNotEnded(ring: Keyring, { origin, size }: Checkpoint): void {
  const end = ring.ends.get(origin)?.checkpoint.size ?? size;
  check(size <= end, "a failover has ended this origin; use a member of the new cluster");
}

/** Reports whether a checkpoint suggests key changes that the keyring lacks. */
export function mayBeOutdated({ current }: Keyring, { origin, note }: Checkpoint): boolean {
  const isUnknown = (signer: string) =>
    originOf(signer) === origin && !current.some(({ key }) => key.startsWith(signer + "+"));
  const permanent = current.filter(({ key, until }) => !until && originOf(key) === origin);
  return permanent.length > 1 || signersOf(note).some(isUnknown);
}

/** Reports whether changes claim a restore or a lost key that no trusted key has endorsed. */
export async function isReplacedIn(ring: Keyring, notes: readonly string[], origin: string) {
  for (const note of notes) {
    const change = await parseKnown(ring, note);
    const isReplaced = change?.origin === origin && ["lost", "restored"].includes(change.reason);
    if (isReplaced && (await filterSigners(note, ring.current)).length === 0) return true;
  }
  return false;
}

/** Reports whether failovers lead from one origin to another, and keep that many entries. */
export function leadsTo(ring: Keyring, from: string, to: string, entries = 0n): boolean {
  let end = ring.ends.get(from);
  // Statements can form a cycle.
  for (let i = 0; end && i < MAX_CHANGES; i++, end = ring.ends.get(end.next)) {
    if (end.checkpoint.size < entries) return false;
    if (end.next === to) return true;
  }
  return false;
}

/** Reports whether a key is of an origin that is new, and that no failover leads to. */
export function isRestoredSince(ring: Keyring, earlier: Keyring): boolean {
  const originsOf = ({ current }: Keyring) => current.map(({ key }) => originOf(key));
  const formers = originsOf(earlier);
  const isNew = (origin: string) =>
    !formers.some((former) => former === origin || leadsTo(ring, former, origin));
  return formers.length > 0 && originsOf(ring).some(isNew);
}

/** Is like `parseChange`, but does not verify a stored change again. */
async function parseKnown(ring: Keyring, note: string): Promise<KeyChange | undefined> {
  return ring.changes.find((change) => change.note === note) ?? parseChange(note);
}

/** Returns the keys after a rotation, which a key that it retires must have signed. */
function handOver(trusted: readonly TrustedKey[], change: KeyChange, signers: string[]) {
  const isOwn = (key: string) => originOf(key) === change.origin;
  const stays = (key: string) => change.keys.some((listed) => listed.key === key && !listed.until);
  const retired = signers.filter((key) => isOwn(key) && !stays(key));
  if (retired.length === 0) return undefined;
  const next = trusted.filter(({ key, until }) => !retired.includes(key) && !(until && isOwn(key)));
  for (const { key, until } of change.keys) {
    const before = trusted.find((other) => other.key === key);
    if ((until && !before) || next.some((other) => other.key === key)) continue;
    next.push({
      key,
      until: before?.until && !(until && until < before.until) ? before.until : until,
    });
  }
  return next;
}

/** Returns the keys after a failover, which a key of the former origin must have signed. */
function succeed(
  trusted: readonly TrustedKey[],
  keys: TrustedKey[],
  former: string,
  signers: string[],
) {
  if (!signers.some((key) => originOf(key) === former)) return undefined;
  const kept = trusted.filter(({ key }) => originOf(key) !== former);
  return [...kept, ...keys.filter(({ key }) => !kept.some((other) => other.key === key))];
}

function isSameEnd({ checkpoint, next }: End, end: Checkpoint, origin: string): boolean {
  return checkpoint.size === end.size && checkpoint.root === end.root && next === origin;
}

/** Stores a change. A copy that was applied replaces one that lacked a signature. */
function keepChange(changes: readonly KeyChange[], change: KeyChange, isApplied: boolean) {
  const at = changes.findIndex(({ body }) => body === change.body);
  if (at >= 0) return isApplied ? changes.with(at, change) : changes;
  return [...changes, change].sort((a, b) => compare(a.after, b.after)).slice(-MAX_CHANGES);
}
