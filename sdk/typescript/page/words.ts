// Describes a statement for a reader without a technical background.

import { formatNanos } from "../src/base/time.js";
import type { Claim } from "../src/verify/claim.js";
import type { Statement } from "../src/verify/evidence.js";
import { type Content, count, element, showBytes } from "./dom.js";

export function describeResult({ rows }: Statement): string {
  if (rows.length === 0) return "Verified: the ledger has no such records";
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

export function describePeriod({ fromTime, toTime, asOfTime = 0n }: Claim): Content {
  const from = fromTime === undefined ? "the start of the ledger" : showTime(fromTime);
  const until = toTime === undefined ? " up to and including " : " until just before ";
  return ["From ", from, until, showTime(toTime ?? asOfTime)];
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
  const others = `${count(otherRecords, "unlisted version")} of the covered keys`;
  const neighbors = `${count(neighborKeys.length, "neighboring key")}:`;
  const parts = [otherRecords > 0 && others, neighborKeys.length > 0 && neighbors].filter(Boolean);
  if (parts.length === 0) return "The proofs reveal no other records.";
  const metadata = "the name, time, writer, type, size and hash, but not the value,";
  const end = neighborKeys.length > 0 ? "" : ".";
  return `To show that nothing is missing, the proofs include ${metadata} of ${parts.join(", and of ")}${end}`;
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
