// Reads the entries that show whether the money of applied records has moved.

import { balanceOf } from "../balance.js";
import { mapConcurrently } from "../base/async.js";
import type { ByteString } from "../base/bytes.js";
import { ServerError, UnavailableError, UnprovableError, hasCode } from "../errors.js";
import type { Context } from "../http/transport.js";
import { readBalance } from "../proven/balances.js";
import { provePlaces } from "../proven/places.js";
import type { Prover } from "../proven/prover.js";
import { MAX_CONCURRENT_PROOFS } from "../proven/versions.js";
import {
  type Claimed,
  type Finding,
  type Following,
  evaluateAmounts,
  selectBound,
} from "./amounts.js";
import { isAboutCluster } from "./failures.js";

/** The most entries that one request can have proven. */
const MAX_INCLUDED = 10_000;

export interface AppliedRecord extends Claimed {
  /** The seq at which the record's first add should be. */
  firstSeq: bigint;
}

type ProvenEntry = Following & { key: ByteString };

/**
 * Returns a finding for each record. If the server cannot provide something, it throws for several
 * records, so that the caller can divide them, and evaluates what it has for a single one.
 */
export async function checkAmounts(
  prover: Prover,
  records: AppliedRecord[],
  callContext: Context,
): Promise<Finding[]> {
  // A redelivery has its outcome already, so it does not wait for a store to return.
  const context = { ...callContext, finalCodes: ["cold_unavailable", "key_store_unavailable"] };
  let bound: ProvenEntry[][] = records.map(() => []);
  try {
    const entries = await readEntries(prover, records.flatMap(seqsOf), context);
    bound = records.map((record) =>
      selectBound(
        record,
        seqsOf(record).map((seq) => entries.get(seq)),
      ),
    );
    await readPrevious(prover, records, bound, context);
  } catch (error) {
    context.signal?.throwIfAborted();
    if (!isUnprovided(error)) throw error;
    const mayConcernOneRecord = !isUnsupported(error) && !isAboutCluster(error);
    if (mayConcernOneRecord && records.length > 1) throw error;
  }
  return records.map((record, i) => evaluateAmounts(record, bound[i]));
}

function seqsOf({ firstSeq, adds }: AppliedRecord): bigint[] {
  return adds.map((_, i) => firstSeq + BigInt(i));
}

/** Returns the puts with these seqs that the server shows. */
async function readEntries(
  { answers }: Prover,
  seqs: bigint[],
  context: Context,
): Promise<Map<bigint, ProvenEntry>> {
  const entries = new Map<bigint, ProvenEntry>();
  for (let start = 0; start < seqs.length; start += MAX_INCLUDED) {
    const shown = await answers.include(
      seqs.slice(start, start + MAX_INCLUDED),
      context,
      "?values=1",
    );
    for (const record of shown.proven.values()) {
      if (record.op !== "put") continue;
      const { value } = await shown.state.withValue(record);
      const { key, contentType, time, principal } = record;
      entries.set(record.seq, {
        key,
        contentType,
        time,
        principal,
        balance: value && balanceOf(value),
      });
    }
  }
  return entries;
}

/** Sets `previous` in the bound entries of each record. */
async function readPrevious(
  prover: Prover,
  records: AppliedRecord[],
  bound: ProvenEntry[][],
  context: Context,
): Promise<void> {
  const places: { key: ByteString; before: bigint; entry: ProvenEntry; expected: bigint }[] = [];
  for (const [i, { adds, firstSeq }] of records.entries()) {
    const newest = new Map<ByteString, ProvenEntry>();
    for (const [position, entry] of bound[i].entries()) {
      const { key, balance } = entry;
      const earlier = newest.get(key);
      newest.set(key, entry);
      if (earlier) {
        entry.previous = earlier.balance;
      } else if (typeof balance === "bigint") {
        places.push({ key, before: firstSeq, entry, expected: balance - adds[position].amount });
      }
    }
  }
  const versions = await provePlaces(prover, places, context);
  await mapConcurrently([...places.entries()], MAX_CONCURRENT_PROOFS, async ([i, place]) => {
    const version = versions[i];
    const isLive = version?.op === "put";
    place.entry.previous = isLive
      ? await readBalance(prover, version, place.expected, context)
      : null;
  });
}

/** Reports whether the server has no such proofs at all, like an archive reader. */
function isUnsupported(error: unknown): boolean {
  const cause = error instanceof UnprovableError ? error.cause : error;
  return hasCode(cause, "proof_unavailable", "no_route");
}

/** Reports whether a read has failed without an invalid proof or an untrusted checkpoint. */
function isUnprovided(error: unknown): boolean {
  const classes = [ServerError, UnavailableError, UnprovableError];
  return classes.some((Class) => error instanceof Class);
}
