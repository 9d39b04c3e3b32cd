import { parseUint } from "../base/fields.js";
import { formatNanos, parseNanos } from "../base/time.js";
import { VerificationError } from "../errors.js";
import { type Checkpoint, findSigners, isVerifier, originOf } from "./note.js";

/** A verifier key that is valid before `until`, in nanoseconds since the epoch, if that is set. */
export interface TrustedKey {
  key: string;
  until?: bigint;
}

/** A signed statement that sets the ledger's signing keys. */
export interface KeyChange {
  note: string;
  /** The text that is signed. Copies of a change can differ in their signatures. */
  body: string;
  origin: string;
  /** The number of earlier changes. */
  after: bigint;
  reason: string;
  keys: TrustedKey[];
  /** Where a failover has ended the former origin. Its note is this change. */
  end?: Checkpoint;
  /** The origin before a restore or a failover, and how many of its entries were kept. */
  former?: { origin: string; size: bigint };
}

const MAX_CHANGE_BYTES = 16 << 10;
const CHANGE =
  /^scribe ledger keys, version 1\norigin ([^\s+]+)\nafter (\d+)\ncluster \S{1,64}\nreason (founded|replaced|lost|restored)\n(?:former ([^\s+]+) (0|[1-9]\d*)\n(?:ends (?!0{64})([0-9a-f]{64})\n)?)?((?:key .+\n){1,8})\n/;

/** Parses a key change. It returns undefined unless it is canonical and signed by one of its keys. */
export async function parseChange(note: string): Promise<KeyChange | undefined> {
  const match = note.length <= MAX_CHANGE_BYTES && CHANGE.exec(note);
  if (!match) return undefined;
  const [body, origin, count, reason, former, formerSize, root, lines] = match;
  const after = parseUint(count);
  const keys: TrustedKey[] = [];
  for (const line of lines.trimEnd().split("\n")) {
    const [, key = "", expiry] = /^key (\S+)(?: until (\S+))?$/.exec(line) ?? [];
    const until = expiry ? parseExpiry(expiry) : undefined;
    const isValid = isVerifier(key) && originOf(key) === origin && (!expiry || until);
    if (!isValid || keys.some((other) => other.key === key)) return undefined;
    keys.push({ key, until });
  }
  if (after === undefined || (await filterSigners(note, keys)).length === 0) return undefined;
  const change = { note, body, origin, after, reason, keys };
  if (!former) return change;
  const size = parseUint(formerSize);
  if (size === undefined || (root && (reason !== "restored" || former === origin)))
    return undefined;
  const end = root ? { origin: former, size, root, note } : undefined;
  return { ...change, former: { origin: former, size }, end };
}

/** Parses a time in UTC with six fractional digits, or returns undefined. */
export function parseExpiry(text: string): bigint | undefined {
  const nanos = parseNanos(text);
  return nanos && nanos > 0n && formatNanos(nanos) === text ? nanos : undefined;
}

/** Returns those of `keys` that have validly signed a note. */
export async function filterSigners(
  note: string,
  keys: readonly TrustedKey[],
): Promise<TrustedKey[]> {
  const signers: TrustedKey[] = [];
  for (const trusted of keys) {
    try {
      if ((await findSigners(note, [trusted.key])).length > 0) signers.push(trusted);
    } catch (error) {
      if (!(error instanceof VerificationError)) throw error;
    }
  }
  return signers;
}
