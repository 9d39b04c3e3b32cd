// Turns entries that the node has listed into rows that may be shown.

import {
  type Client,
  type Entry,
  ErasedError,
  InvalidArgumentError,
  ServerError,
  VerificationError,
} from "scribe-ledger";
import type { Ledger } from "../verify/ledger.js";
import { type Key, isSameKey } from "./keys.js";

/**
 * An entry that is ready to be shown. `proven` covers all of its fields, including `value`, except
 * for `keyMissing` and `lost`, which are only the node's claim.
 */
export type Row = Pick<
  Entry,
  | "keyBytes"
  | "seq"
  | "time"
  | "op"
  | "size"
  | "contentType"
  | "principal"
  | "value"
  | "subject"
  | "subjectId"
  | "erased"
  | "expired"
  | "keyMissing"
  | "lost"
  | "proven"
> & { signed?: boolean };

/** The largest value that a list loads. */
const PREVIEW_BYTES = 2048;

/** Browsers open six connections to a node, and the live tail holds one. */
const MAX_CONCURRENT = 4;
/** The most records that are read to prove a run of entries. */
const MAX_RUN = 2048n;

export function toRow(entry: Row, changes: Partial<Row> = {}): Row {
  const { keyBytes, seq, time, op, size, contentType, principal, value, proven } = entry;
  const { subject, subjectId, erased, expired, keyMissing, lost, signed } = entry;
  const record = { keyBytes, seq, time, op, size, contentType, principal, signed };
  return {
    ...record,
    value,
    subject,
    subjectId,
    erased,
    expired,
    keyMissing,
    lost,
    proven,
    ...changes,
  };
}

/** The node reports that it cannot decrypt a value, because it has no intact subject key. */
export class MissingKeyError extends Error {
  readonly lost: boolean;

  constructor(seq: bigint, lost: boolean) {
    super(`the subject key of version ${seq} is ${lost ? "lost" : "missing"}`);
    this.lost = lost;
  }
}

/** Reads the value of a listed put. It can throw an `ErasedError` or a `MissingKeyError`. */
export async function readValue(client: Client, row: Row, signal: AbortSignal) {
  const { keyBytes: key, seq } = row;
  try {
    const version = await client.get(key, { seq, signal });
    if (!version) throw new VerificationError("the node withholds the value of a listed version");
    return version;
  } catch (error) {
    if (!(error instanceof ServerError && error.status === 500 && row.subjectId)) throw error;
    // A corrupt key has the same error code as a corrupt value. Only a list distinguishes them.
    const [listed] = await client.getMany([key], { asOf: seq, signal });
    throw listed?.keyMissing ? new MissingKeyError(seq, listed.lost) : error;
  }
}

/** Proves that a listed entry is in the ledger, and loads its value if that is small enough. */
export async function proveRow(
  ledger: Ledger,
  listed: Row,
  maxValueBytes: number,
  signal: AbortSignal,
): Promise<Row> {
  try {
    return await proveAsListed(ledger, listed, maxValueBytes, signal);
  } catch (error) {
    const proveAs = (changes: Partial<Row>) =>
      proveAsListed(ledger, toRow(listed, changes), maxValueBytes, signal);
    // A list without values does not report a missing key.
    if (error instanceof MissingKeyError) return proveAs({ keyMissing: true, lost: error.lost });
    // The subject was erased after the entry was listed.
    if (error instanceof ErasedError) return proveAs({ erased: true, expired: error.expired });
    throw error;
  }
}

async function proveAsListed(
  { plain, verified, mayReadValues }: Ledger,
  listed: Row,
  maxValueBytes: number,
  signal: AbortSignal,
): Promise<Row> {
  const { keyBytes: key, seq, erased, keyMissing, lost } = listed;
  const isReadable = mayReadValues && listed.op === "put" && !erased && !keyMissing;
  const isWanted = isReadable && listed.size <= maxValueBytes;
  const read = isWanted ? (listed.value ? listed : await readValue(plain, listed, signal)) : null;
  const value = read?.value;
  const unproven = toRow(listed, { value, subject: read?.subject, proven: undefined });
  if (!verified) return unproven;
  try {
    const { entry } = await verified.prove(key, seq, { value, erased, signal });
    expectMatch(entry.op === listed.op && entry.size === listed.size);
    expectMatch(!keyMissing || entry.subjectId === listed.subjectId);
    return toRow(entry, { keyMissing, lost });
  } catch (error) {
    // Browsers remove the keys "." and ".." from the URL of the proof.
    if (error instanceof InvalidArgumentError && key.length <= 2) return unproven;
    throw error;
  }
}

export function proveRows(ledger: Ledger, listed: Row[], signal: AbortSignal): Promise<Row[]> {
  return mapConcurrently(listed, (entry) => proveRow(ledger, entry, PREVIEW_BYTES, signal));
}

/**
 * Is like `proveRows` for successive entries with a prefix. If they lie close together, a few
 * requests prove them all.
 */
export async function proveRun(
  ledger: Ledger,
  prefix: Key,
  listed: Row[],
  signal: AbortSignal,
): Promise<Row[]> {
  const { verified, mayProveFeeds, mayReadValues } = ledger;
  const isDense = listed.length > 1 && listed[listed.length - 1].seq - listed[0].seq < MAX_RUN;
  if (!verified || !mayProveFeeds || !isDense || !listed.every(isSmall)) {
    return proveRows(ledger, listed, signal);
  }
  const [from, last] = [listed[0].seq, listed[listed.length - 1].seq];
  // The ledger's own records can lie between the rows.
  const pageSize = prefix.length > 0 ? listed.length : Number(last - from) + 1;
  const entries: Row[] = [];
  for await (const entry of verified.entries({
    prefix,
    from,
    pageSize,
    keysOnly: !mayReadValues,
    signal,
  })) {
    if (!isOwnRecord(entry) && entries.push(entry) === listed.length) break;
  }
  expectMatch(haveSameEntries(entries, listed));
  return entries.map((entry) => toRow(entry, { proven: "inclusion" }));
}

/**
 * The options of the list behind a page. The page shows a hint if its filter could not read some values,
 * so the list need not fail.
 */
export const BROWSING = { keysOnly: true, allowIncomplete: true };

/** Reports whether the ledger wrote an entry to record a key filter or an extract. */
export function isOwnRecord({ op, principal }: Row): boolean {
  return op === "delete" && principal === ":filter";
}

export function isSmall({ size }: Row): boolean {
  return size <= PREVIEW_BYTES;
}

export function haveSameEntries(a: Row[], b: Row[]): boolean {
  const isSame = (row: Row, i: number) =>
    row.seq === b[i].seq && isSameKey(row.keyBytes, b[i].keyBytes);
  return a.length === b.length && a.every(isSame);
}

export function expectMatch(isMatch: boolean): void {
  if (!isMatch) throw new VerificationError("the node's list differs from its proof");
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
}

/** Maps items in order, a few at a time. It starts no further call after a failure. */
export async function mapConcurrently<T, R>(items: T[], map: (item: T) => Promise<R>) {
  const results: R[] = [];
  let next = 0;
  const work = async () => {
    for (let i; (i = next++) < items.length;) results[i] = await map(items[i]);
  };
  await Promise.all(Array.from({ length: MAX_CONCURRENT }, work)).finally(() => (next = Infinity));
  return results;
}
