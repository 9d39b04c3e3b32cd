// Requests evidence, and checks that it answers the request.

import { toByteString, toExactText } from "../base/bytes.js";
import { isEmpty } from "../base/keyrange.js";
import { type Time, formatNanos, toNanos } from "../base/time.js";
import { StaleError, check, checkArgument } from "../errors.js";
import { describeCoverage, requireComplete } from "../filter/omissions.js";
import type { Context, Transport } from "../http/transport.js";
import { type Query, withQuery } from "../http/url.js";
import { toSearch } from "../indexes.js";
import {
  type EvidenceForm,
  type EvidenceOptions,
  type IndexEvidenceOptions,
  checkArray,
  toSelector,
} from "../options.js";
import type { Using } from "../proven/prover.js";
import { fetchQuery, proveCurrentQuery, queryPath, verifyRequested } from "../proven/queries.js";
import { notReached } from "../proven/reached.js";
import { min } from "../proven/records.js";
import type { Reader } from "../reader.js";
import { type Claim, MICROSECOND, endOf, keysOf } from "../verify/claim.js";
import { MAX_EVIDENCE_BYTES, type RangeStatement } from "../verify/document.js";
import { verifyRangeEvidence } from "../verify/evidence.js";
import { rangeOfPrefix } from "../verify/extract.js";
import { areTotals, verifyQueryFile } from "../verify/extractfile.js";
import { parseProof } from "../verify/inclusion.js";
import {
  type Evidence,
  type EvidenceClaim,
  type IndexClaim,
  formatTime,
  toEvidence,
  toIndexClaim,
  toRangeClaim,
} from "./evidence.js";
import { compareWithRead } from "./read.js";

type EvidenceProver = Using<"transport" | "trust" | "known" | "freshness" | "access" | "answers">;

/** How far the ledger's clock may be behind the client's. */
const MAX_SKEW_MS = 300_000;
/** How often a request is repeated if its extract is too old. */
const MAX_REPEATS = 2;

/** Returns verified evidence. Without a prover, it trusts the key that the document names. */
export async function requestEvidence(
  transport: Transport,
  prover: EvidenceProver | undefined,
  options: EvidenceOptions,
): Promise<Evidence<EvidenceClaim>> {
  const [asked, context] = [toClaim(options), { signal: options.signal }];
  const form = toForm(options);
  const maxAgeMs = Math.min(prover?.freshness.maxAgeMs ?? Infinity, MAX_SKEW_MS);
  const recent = toNanos(new Date(Date.now() - maxAgeMs));
  await prover?.trust.load(context);
  const own = prover?.known.own;
  const { size: written = 0n, time: writtenAt } = own ?? {};
  const query = {
    ...(form ?? { neighbors: true }),
    partial_prefix: options.partialPrefix === true,
  };
  const json = await fetchFile(transport, pathOf(asked, query), context);
  const statement = await verifyRangeEvidence(parseProof(json));
  const claim = toRangeClaim(statement.claim);
  verifyForm(statement.totals, options);
  const isOpenEnded = verifyAnswers(statement, asked, recent);
  if (!prover) return toEvidence(json, claim, statement, [statement.namedKey]);
  await prover.trust.accept(statement.checkpoint, context);
  const { seq, time } = statement.after;
  // An extract can cover more entries than its period.
  const isLater = !statement.totals || writtenAt === undefined || time > writtenAt;
  // A failover resets the client's writes.
  const coversWrites = (seq >= written && isLater) || prover.known.own !== own;
  check(
    !isOpenEnded || coversWrites,
    "the period omits a write for which the client has a receipt",
  );
  if (statement.totals) await compareWithRead(prover, statement, context);
  return toEvidence(json, claim, statement, prover.trust.keysFor(statement.checkpoint));
}

/** Is like `requestEvidence` for a query. */
export async function requestIndexEvidence(
  transport: Transport,
  prover: EvidenceProver | undefined,
  reader: Reader,
  options: IndexEvidenceOptions,
): Promise<Evidence<IndexClaim>> {
  const { values = true, signal } = options;
  const [search, selector, context] = [
    toSearch(options.index, options),
    toSelector(options),
    { signal },
  ];
  checkArgument(typeof values === "boolean", "values must be true or false");
  const form = toForm(options);
  let atMost = selector.seq === undefined ? undefined : selector.seq + 1n;
  if (selector.time !== undefined) atMost = (await reader.getMany([], selector, context)).size;
  checkArgument(atMost !== 0n, "asOfTime precedes the ledger's first entry");
  await prover?.trust.load(context);
  const { size } = await (prover?.known.currentCheckpoint(context) ??
    reader.getMany([], {}, context));
  if (selector.seq !== undefined && selector.seq >= size) throw notReached(size);
  // A file cannot be extended with later entries, so its segments must cover the whole answer.
  const [request, needed] = [{ ...search, values, atMost }, min(size, atMost)];
  const fetchExtract = async (atLeast: bigint) => {
    const path = queryPath(request, atLeast, form);
    const json = await fetchFile(transport, path, context);
    const answer = await verifyQueryFile(parseProof(json));
    const { query, checkpoint, definition, limitedTo = [] } = answer;
    verifyRequested(query, request);
    verifyForm(answer.totals, options);
    const isInRange = query.size >= needed && query.size <= (atMost ?? query.size);
    check(isInRange, "the proof is for another state than requested");
    await prover?.trust.accept(checkpoint, context);
    await prover?.access.verifyScope(limitedTo, rangeOfPrefix(definition.prefix), context);
    return { ...answer, json };
  };
  let extract = form && (await fetchExtract(needed));
  // The record of an extract gives an idle ledger a new time.
  for (let repeats = 0; prover && extract && extract.query.size !== atMost; repeats++) {
    if (repeats === MAX_REPEATS) prover.freshness.checkTime(extract.completeBefore);
    if (prover.freshness.isRecent(extract.completeBefore)) break;
    extract = await fetchExtract(min(prover.known.size, atMost));
  }
  if (prover && extract) await compareWithRead(prover, extract, context);
  const proof =
    extract ??
    (await (prover
      ? proveCurrentQuery(prover, request, context, needed)
      : fetchQuery(transport, request, needed, context)));
  check(proof.query.size >= needed, "the proof covers fewer entries than are known to exist");
  const trusted = prover?.trust.keysFor(proof.checkpoint) ?? [proof.namedKey];
  const file = await toEvidence(proof.json, toIndexClaim(proof, proof.json), proof, trusted);
  if (!options.allowIncomplete)
    requireComplete(describeCoverage(search.index, file.claim.coverage));
  return file;
}

/** Returns the parameters that request an extract, or undefined for the form with neighbors. */
function toForm({
  totals = [],
  neighbors = false,
  values,
}: EvidenceForm & { values?: boolean }): Query | undefined {
  checkArgument(typeof neighbors === "boolean", "neighbors must be true or false");
  checkArray("totals", totals);
  checkArgument(areTotals(totals), "totals must have up to 16 distinct paths of 1 to 256 bytes");
  checkArgument(
    totals.length === 0 || (!neighbors && values !== false),
    "totals requires values, and excludes neighbors",
  );
  return neighbors ? undefined : { extract: true, total: totals.map(toByteString) };
}

/** `got` is undefined in a file with neighbors. */
function verifyForm(got: string[] | undefined, { totals = [], neighbors }: EvidenceForm): void {
  const isRequested = JSON.stringify(got) === JSON.stringify(neighbors ? undefined : totals);
  check(isRequested, "the evidence has another format or other totals than requested");
}

async function fetchFile(transport: Transport, path: string, context: Context): Promise<string> {
  return toExactText(await transport.get(path, context, MAX_EVIDENCE_BYTES)) ?? "";
}

function toClaim(options: EvidenceOptions): Claim {
  const { prefix = "", start = "", end = "", history = false, values = true } = options;
  const claim = {
    prefix: toByteString(prefix),
    start: toByteString(start),
    end: toByteString(end),
    history,
    values,
    fromTime: toLedgerTime(options.fromTime, "up"),
    toTime: toLedgerTime(options.toTime, "up"),
    asOfTime: toLedgerTime(options.asOfTime, "down"),
  };
  const { fromTime, toTime, asOfTime } = claim;
  const areFlags = typeof history === "boolean" && typeof values === "boolean";
  checkArgument(areFlags, "history and values must be true or false");
  checkArgument(!isEmpty(keysOf(claim)), "no key can match prefix, start and end");
  checkArgument(
    asOfTime === undefined || (fromTime ?? toTime) === undefined,
    "set either asOfTime, or fromTime and toTime",
  );
  checkArgument(
    fromTime === undefined || toTime === undefined || fromTime < toTime,
    "fromTime must be before toTime",
  );
  return claim;
}

/** Rounds to whole microseconds, in the direction that selects the same entries. */
function toLedgerTime(time: Time | undefined, direction: "up" | "down"): bigint | undefined {
  if (time === undefined) return undefined;
  const nanos = toNanos(time) + (direction === "up" ? MICROSECOND - 1n : 0n);
  return nanos - (((nanos % MICROSECOND) + MICROSECOND) % MICROSECOND);
}

function pathOf({ fromTime, toTime, asOfTime, ...selection }: Claim, form: Query): string {
  return withQuery("/v1/proof/evidence", {
    ...selection,
    ...form,
    from_time: formatTime(fromTime),
    to_time: formatTime(toTime),
    as_of_time: formatTime(asOfTime),
  });
}

/**
 * Verifies that a claim is the requested one, and reports whether the server chose its end. A server
 * may end a period now, because it cannot prove the future, but not before `recent`.
 */
function verifyAnswers({ claim, after }: RangeStatement, asked: Claim, recent: bigint): boolean {
  for (const name of ["prefix", "start", "end", "history", "values", "fromTime"] as const) {
    check(claim[name] === asked[name], `the evidence has another ${name} than requested`);
  }
  const [end = 0n, askedEnd] = [endOf(claim), endOf(asked)];
  if (end === askedEnd) return false;
  check(askedEnd === undefined || end < askedEnd, "the period ends later than requested");
  if (end < recent) {
    throw new StaleError(
      `the period ends earlier than requested, at ${formatNanos(end - MICROSECOND)}; if the server is an archive or a clock is wrong, request a period that ends by then`,
    );
  }
  // Otherwise a proxy could keep a recent bound, and drop the entries just before it.
  check(end === after.time, "the period ends earlier than the entry that proves its end");
  return true;
}
