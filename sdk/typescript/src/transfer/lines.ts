// Finds the transfers of a statement's lines: docs/reference/format/answer.md#the-transfer-of-a-line.
//
// A batch can have several records, as after `scribe reconcile`, and its extent is only the server's
// claim. A line therefore names a transfer only if the record itself has the line's account and
// amount at the line's place.

import { type ByteString, toByteString, toText } from "../base/bytes.js";
import { compare } from "../base/keyrange.js";
import { sha256 } from "../base/sha256.js";
import type { Listed } from "../entry.js";
import type { LedgerRecord } from "../verify/record.js";
import {
  type HoldStep,
  RECORD_TYPE,
  type TransferRecord,
  firstAddSeq,
  parseRecord,
} from "./parse.js";

/** An entry whose record came with a proof. */
export type Shown = Listed & { record: LedgerRecord };

export interface Line {
  seq: bigint;
  key: ByteString;
  amount: bigint | undefined;
  /** The other entries that were read for the line, by ascending seq. */
  shown: Shown[];
}

/** Returns the unverified versions of some of the first keys, as of a seq. */
export type ReadValues = (keys: ByteString[], seq: bigint) => Promise<(Listed | null)[]>;

/** What a line shows of its transfer. */
export interface LineTransfer {
  /**
   * The key of the applied transfer whose record has this line's account and amount at this place, if
   * the caller may read that record. In a batch of more than 100 entries, it is set only if the
   * record is the first entry, as that of a payout is.
   */
  transferKey?: string;
  /** Set if that transfer is a step of a hold. */
  hold?: HoldStep["action"];
  /** The keys of a capture's payments. Only the payer's line has them. */
  payees?: string[];
}

/** A record, with its entry and that entry's value. */
export interface FoundRecord {
  entry: LedgerRecord;
  value: Uint8Array;
  record: TransferRecord;
}

/** The transfer of a line. `place` is the index of the line's add. */
export interface FoundTransfer extends FoundRecord {
  place: bigint;
}

/** Returns each line's transfer, if it has one. The lines are newest first. */
export async function findTransfers(
  lines: Line[],
  read: ReadValues,
): Promise<(FoundTransfer | undefined)[]> {
  const candidates = lines.map(findCandidate);
  const records = await readRecords(candidates, read);
  return lines.map(({ seq, key, amount }, i) => {
    const found = records[i];
    if (!found || found.record.reason) return undefined;
    const place = seq - firstAddSeq(found.record, found.entry.seq);
    const add = place < 0n ? undefined : found.record.adds.at(Number(place));
    const isClaimed = add && toByteString(add.key) === key && add.amount === amount;
    return isClaimed ? { ...found, place } : undefined;
  });
}

/** Returns the record in each entry with that content type, if it is valid and its value can be read. */
export async function readRecords(
  entries: (Shown | undefined)[],
  read: ReadValues,
): Promise<(FoundRecord | undefined)[]> {
  const distinct = [...new Set(entries.filter((entry) => entry !== undefined))];
  const newestFirst = distinct.sort((a, b) => compare(b.record.seq, a.record.seq));
  const found = new Map<Shown, FoundRecord>();
  for (const [shown, value] of await readValues(newestFirst, read)) {
    const record = parseRecord(value);
    if (record) found.set(shown, { entry: shown.record, value, record });
  }
  return entries.map((entry) => entry && found.get(entry));
}

export function describeTransfer({ entry, record, place }: FoundTransfer): LineTransfer {
  const transferKey = toText(entry.key);
  const hold = record.hold?.action;
  // A payee's statement does not name the other payees.
  const isPayerOfCapture = hold === "capture" && place === 1n;
  const payees = isPayerOfCapture && record.adds.slice(2).map(({ key }) => key);
  return { transferKey, ...(hold && { hold }), ...(payees && { payees }) };
}

/** Returns the last entry before a line that has the type of a record. An encrypted one does not. */
function findCandidate({ seq, amount, shown }: Line): Shown | undefined {
  if (amount === undefined) return undefined;
  return shown.findLast(({ record }) => record.seq < seq && record.contentType === RECORD_TYPE);
}

/** Returns the values of entries. Those that are too large for a proof share their requests. */
async function readValues(entries: Shown[], read: ReadValues): Promise<Map<Shown, Uint8Array>> {
  const values = new Map<Shown, Uint8Array>();
  for (const entry of entries) {
    if (entry.value) values.set(entry, entry.value);
  }
  let unread = entries.filter((entry) => !values.has(entry));
  while (unread.length > 0) {
    const keys = unread.map(({ record }) => record.key);
    const versions = await read(keys, unread[0].record.seq);
    for (const [i, version] of versions.entries()) {
      const value = version?.value;
      if (value && sha256(value) === unread[i].record.valueHash) values.set(unread[i], value);
    }
    // The others did not fit in the response, or were replaced before its state. An honest server
    // always returns the newest, so asking for that again would never end.
    unread = unread.slice(1).filter((entry) => !values.has(entry));
  }
  return values;
}
