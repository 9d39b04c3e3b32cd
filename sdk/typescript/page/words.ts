// Describes a statement for a reader without a technical background.

import { formatNanos } from "../src/base/time.js";
import type { Claim } from "../src/verify/claim.js";
import type { Statement } from "../src/verify/evidence.js";
import { type Content, count, element, showBytes } from "./dom.js";

export function describeResult({ rows, claim }: Statement): string {
  const kind = claim.history ? "records" : "undeleted records";
  if (rows.length === 0) return `Verified: no ${kind} for these keys and this period`;
  return `Verified: ${count(rows.length, "record")}, complete and unaltered`;
}

export function describeKeys({ prefix, start, end }: Claim): Content {
  if (!prefix && start && end === start + "\0") return ["Those with the key ", showBytes(start)];
  const conditions = [
    ["begins with ", prefix],
    ["sorts at or after ", start],
    ["sorts before ", end],
  ] as const;
  const words = conditions
    .filter(([, key]) => key)
    .flatMap(([text, key], i) => [i > 0 ? " and " : "", text, showBytes(key)]);
  return words.length > 0 ? ["Those whose key (name) ", ...words] : ["Those of the whole ledger"];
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
  return values ? versions : versions + " The values are left out; their hashes identify them.";
}

export function describeRevealed({ neighborKeys, otherRecords }: Statement): string {
  const parts = [
    otherRecords > 0 && `${count(otherRecords, "unlisted version")} of the covered keys`,
    neighborKeys.length > 0 && `${count(neighborKeys.length, "neighboring key")}, named below`,
  ].filter(Boolean);
  if (parts.length === 0) return "The proofs reveal no other records.";
  return `To show that nothing is missing, the proofs mention ${parts.join(" and ")}. They give the name, time, writer, type, size and hash, but not the value. A hash can confirm a guess of the value.`;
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
