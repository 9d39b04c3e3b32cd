import type { Evidence, EvidenceSum } from "scribe-ledger";
import { mayOmitReadable } from "../browse/matches.js";
import { Notice, UserText } from "../ui/index.js";

/** Warns of each reason for which `scribe verify` fails although the file is valid. */
export function Shortfalls({ evidence }: { evidence: Evidence }) {
  return (
    <>
      {mayBeIncomplete(evidence) && (
        <Notice tone="warning" title="The answer may be incomplete">
          Matching documents may be missing from the records and their totals. See “Not covered”.
        </Notice>
      )}
      {findEmptySums(evidence).map(({ path }) => (
        <Notice tone="warning" title="There is nothing to total">
          None of the readable values has a number at <UserText text={path} />, so its total of 0 is
          not a result.
        </Notice>
      ))}
    </>
  );
}

export function hasShortfall(evidence: Evidence): boolean {
  return mayBeIncomplete(evidence) || findEmptySums(evidence).length > 0;
}

function mayBeIncomplete({ claim }: Evidence): boolean {
  return "index" in claim && mayOmitReadable(claim.coverage);
}

function findEmptySums({ sums, records }: Evidence): EvidenceSum[] {
  return records.some(({ value }) => value) ? sums.filter(({ count }) => count === 0) : [];
}
