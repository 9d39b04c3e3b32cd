// Describes a statement for a reader without a technical background.

import { formatNanos, toNanos } from "../src/base/time.js";
import { erasureOf } from "../src/evidence/fields.js";
import type { Confirmation } from "../src/verify/audit.js";
import type { Claim } from "../src/verify/claim.js";
import type { Statement } from "../src/verify/evidence.js";
import type { QueryClaim, QueryAnswer } from "../src/verify/query.js";
import { type Content, count, element, showBytes, showName } from "./dom.js";

const WITHOUT_VALUES = " The values are left out; their hashes identify them.";

export function describeResult(statement: Statement, isConfirmed: boolean): string {
  const { length } = statement.rows;
  const note = describeErasures(statement, "erased") + describeErasures(statement, "expired");
  const records = count(length, "record");
  if ("query" in statement && statement.coverage.onlyErased) {
    // Older auditors confirm a file without checking this claim, so it stays the issuer's.
    const current = statement.query.history ? "" : "current ";
    if (length === 0)
      return `No readable ${current}records match this search, according to the issuer`;
    return `${records}, ${isConfirmed ? "unaltered, " : ""}with no readable record left out according to the issuer${note}`;
  }
  if ("query" in statement && !statement.coverage.complete)
    return `${records}, ${isConfirmed ? "unaltered but " : ""}possibly incomplete${note}`;
  if (length > 0)
    return `${records}, ${isConfirmed ? "complete and unaltered" : "according to the issuer"}${note}`;
  if ("query" in statement)
    return `No ${statement.query.history ? "" : "current "}records match this search`;
  return `No ${statement.claim.history ? "" : "undeleted "}records for these keys and this period`;
}

function describeErasures({ rows }: Statement, erasure: "erased" | "expired"): string {
  const { length } = rows.filter((row) => erasureOf(row) === erasure);
  return length > 0 ? `; ${count(length, "value")} ${erasure}` : "";
}

/** `key` is the reader's auditor key, or "". The file's own names are never shown. */
export function describeAudit({ audit }: Statement, key: string, found?: Confirmation): Content {
  if (found)
    return ["Confirmed on ", showTime(toNanos(found.time)), " with the key ", showName(key)];
  if (!audit) return ["This file has no confirmation. The issuer can make one that has."];
  if (key) return ["This auditor has not confirmed the file. Check the key, then ask the issuer."];
  return ["This file claims a confirmation, which counts only once you enter the auditor's key."];
}

/** Describes the records that the answer to a query may omit, or returns "" if there are none. */
export function describeOmissions(statement: Statement): string {
  if (!("query" in statement) || statement.coverage.complete) return "";
  const { uncovered, exact, onlyErased } = statement.coverage;
  const records =
    uncovered > 0 ? (exact ? "" : "at least ") + count(uncovered, "record") : "records";
  if (onlyErased)
    return `The search does not cover ${records}. The issuer states that each such record has expired or was erased. That statement is in the ledger, where an audit can check it; this page cannot. `;
  const causes =
    uncovered > 0 ? "a searched field is unusable" : "an indexed field is missing or unusable";
  return `The search does not cover ${records} in which the content is encrypted or not JSON, or ${causes}. `;
}

export function describeKeys({ prefix, start, end }: Partial<Claim>): Content {
  if (!prefix && start && end === start + "\0") return ["Those with the key ", showBytes(start)];
  const conditions = [
    ["begins with ", prefix],
    ["sorts at or after ", start],
    ["sorts before ", end],
  ] as const;
  const words = conditions
    .flatMap(([text, key]) => (key ? [" and ", text, showBytes(key)] : []))
    .slice(1);
  return words.length > 0 ? ["Those whose key (name) ", ...words] : ["Those of the whole ledger"];
}

export function describeDocuments({ definition, limitedTo }: QueryAnswer): Content {
  const keys = describeKeys({ prefix: definition.prefix });
  if (!limitedTo) return keys;
  const prefixes = limitedTo.flatMap((prefix) => [" or ", showBytes(prefix)]).slice(1);
  return [...keys, ", but only if the key begins with ", ...prefixes];
}

export function describeStart({ fromTime }: Claim): Content {
  return [fromTime === undefined ? "The start of the ledger" : showTime(fromTime)];
}

export function describeEnd({ toTime, asOfTime = 0n }: Claim): Content {
  return [showTime(toTime ?? asOfTime), toTime === undefined ? " (included)" : " (not included)"];
}

export function describeVersions({ history, values, fromTime }: Claim): string {
  const newest =
    fromTime === undefined
      ? "Only the newest version of each key at the end of the period."
      : "Only the newest version of each key that changed in the period.";
  const versions = history
    ? "Every version and every deletion in the period, oldest first."
    : newest + " Earlier versions and deleted keys are not listed.";
  return values ? versions : versions + WITHOUT_VALUES;
}

/** Returns one line for each field of the index. */
export function describeConditions({ definition, query }: QueryAnswer): Content {
  const { eq, from, to } = query;
  return definition.fields.map(({ path, type }, i) => {
    const [atLeast, below] = {
      text: ["sorts at or after ", "sorts before "],
      number: ["is at least ", "is less than "],
      time: ["is at or after ", "is before "],
    }[type];
    const show = (value: string): Content => {
      const unit = type === "time" && value.length === 10 ? " (00:00 UTC)" : "";
      return value ? [showName(value), unit] : ["empty"];
    };
    const bounds = [
      ...(from ? [" and ", atLeast, ...show(from)] : []),
      ...(to ? [" and ", below, ...show(to)] : []),
    ].slice(1);
    let condition: Content = [i > 0 ? "is not searched" : `is any ${type}`];
    if (i < eq.length) condition = ["is ", ...show(eq[i])];
    else if (i === eq.length && bounds.length > 0) condition = bounds;
    return element("div", "", `The ${type} field `, showName(path), " ", ...condition);
  });
}

export function describeState({ query, completeBefore }: QueryAnswer): Content {
  const entry = `Entry ${query.size - 1n} of the ledger (included).`;
  if (completeBefore === undefined) return [entry];
  return [
    entry,
    " This covers everything that was recorded before ",
    showTime(completeBefore),
    ".",
  ];
}

export function describeMatches({ history, values }: QueryClaim): string {
  const versions = history
    ? "Every version that matches, even if it was later replaced or deleted. Deletions are not listed."
    : "Only the newest version of each key, if it matches. Earlier versions and deleted keys are not listed.";
  return values ? versions : versions + WITHOUT_VALUES;
}

export function describeRevealed(statement: Statement): string {
  const { neighborKeys, otherRecords, totals } = statement;
  if (totals)
    return "The proofs name no other records. The entry numbers show how many other entries the ledger has.";
  const parts = [
    otherRecords > 0 && `${count(otherRecords, "unlisted version")} of the covered keys`,
    neighborKeys.length > 0 && `${count(neighborKeys.length, "neighboring key")}, named below`,
  ].filter(Boolean);
  const rows = "query" in statement ? describeRows(statement) : "";
  if (parts.length === 0) return "The proofs reveal no other records." + rows;
  return `To show that nothing is missing, the proofs mention ${parts.join(" and ")}. They give the name, time, writer, type, size and hash, but not the value. A hash can confirm a guess of the value.${rows}`;
}

function describeRows({ otherRows }: QueryAnswer): string {
  const rows =
    " The rows of the index also give the searched fields of the records that they name, including earlier values.";
  return otherRows > 0
    ? `${rows} The file has ${count(otherRows, "row")} outside this search.`
    : rows;
}

export function describeWitnesses(names: string[]): string {
  const role = "A witness is a third party that confirms that the ledger only ever grows.";
  if (names.length === 0) return `This file has no witness signatures. ${role}`;
  return `${role} The checkpoint has signatures in these names. This page lacks their keys and has not checked them; scribe verify --policy does.`;
}

/** Shows a time such as "1 March 2026, 10:00:00 UTC", with a fraction only if it has one. */
function showTime(nanos: bigint): HTMLElement {
  const text = formatNanos(nanos);
  const day = new Date(text).toLocaleDateString("en-GB", { dateStyle: "long", timeZone: "UTC" });
  return element("b", "", `${day}, ${text.slice(11, -1).replace(".000000", "")} UTC`);
}
