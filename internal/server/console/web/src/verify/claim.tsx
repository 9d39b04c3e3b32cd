// Describes verified evidence.

import type { Bounds, Data, Evidence, EvidenceClaim, EvidenceSum, IndexClaim } from "scribe-ledger";
import { afterKey, encodeText, isSameKey } from "../browse/keys.js";
import { Facts, Notice, UserText, formatCount, plural } from "../ui/index.js";
import { Fingerprint } from "./verdict.js";
import { describeOmissions } from "./coverage.js";

export function Claim({ evidence }: { evidence: Evidence }) {
  const { claim, records, sums, checkpoint, cosigners } = evidence;
  return (
    <div class="claim">
      <Facts
        facts={{
          ...("index" in claim ? queryFacts(claim) : rangeFacts(claim)),
          Records: `${formatCount(records.length)}: ${describeContent(claim)}, ${claim.values ? "with" : "without"} values${describeErasures(evidence)}`,
          Totals:
            sums.length > 0 ? sums.map((sum) => <Total {...sum} of={records.length} />) : undefined,
          Checkpoint: (
            <>
              {plural(checkpoint.size, "entry", "entries")} of <UserText text={checkpoint.origin} />
            </>
          ),
          Witnesses:
            cosigners.length === 0 ? (
              "no witness signatures"
            ) : (
              <UserText text={`${cosigners.join(", ")} (not verified here)`} />
            ),
          Id: <code>{evidence.id}</code>,
          Fingerprint: <Fingerprint digits={evidence.fingerprint} />,
        }}
      />
    </div>
  );
}

function Total({ path, sum, count, of }: EvidenceSum & { of: number }) {
  return (
    <div class="total">
      <code>
        <UserText text={path} />
      </code>{" "}
      = <strong>{sum}</strong>, from {formatCount(count)} of {plural(of, "record")}
    </div>
  );
}

function describeErasures({ records }: Evidence): string {
  const expired = records.filter((record) => record.expired).length;
  const erased = records.filter((record) => record.erased && !record.expired).length;
  const parts = [
    erased > 0 && `${formatCount(erased)} proven to be erased`,
    expired > 0 && `${formatCount(expired)} proven to have expired`,
  ].filter(Boolean);
  return parts.length > 0 ? ` except for ${parts.join(" and ")}` : "";
}

function rangeFacts(claim: EvidenceClaim) {
  const { fromTime, toTime, asOfTime } = claim;
  return {
    Keys: describeKeys(claim),
    From: fromTime ? formatTime(fromTime) : "the start of the ledger",
    [asOfTime ? "As of" : "Before"]: formatTime(asOfTime ?? toTime ?? ""),
  };
}

function queryFacts({
  index,
  definition,
  eq,
  from,
  to,
  size,
  completeBefore,
  coverage,
  limitedTo,
}: IndexClaim) {
  const code = (text: string) => (
    <code>
      <UserText text={text || '""'} />
    </code>
  );
  const describe = (type: string, i: number) => {
    if (i < eq.length) return code(eq[i]);
    if (i > eq.length || !(from || to)) return i > 0 ? "not searched" : `any ${type}`;
    return (
      <>
        {from && <>at least {code(from)}</>} {from && to && "and "}
        {to && <>below {code(to)}</>}
      </>
    );
  };
  const covered = completeBefore && `, which covers all before ${formatTime(completeBefore)}`;
  return {
    Index: (
      <>
        {index}, of {describeKeys({ prefix: definition.prefix })}
      </>
    ),
    "Limited to": limitedTo?.map((prefix) => <div>{describeKeys({ prefix })}</div>),
    Where: definition.fields.map(({ path, type }, i) => (
      <div>
        {code(path)} is {describe(type, i)}
      </div>
    )),
    "Not covered": describeOmissions(coverage) || "nothing: the index has evaluated every value",
    "As of": `entry ${size - 1n}${covered ?? ""}`,
  };
}

function describeContent(claim: Evidence["claim"]): string {
  if ("index" in claim) return claim.history ? "every matching put" : "each matching live key";
  return claim.history ? "every put and delete" : "the newest version of each live key";
}

/** Keeps the microseconds, because they decide which records belong to the period. */
function formatTime(time: string): string {
  return time.replace("T", " ").replace(/(\.0{6})?Z$/, " UTC");
}

/** Says what a file reveals beyond its records. */
export function Disclosure({ evidence }: { evidence: Evidence }) {
  const { claim, neighborKeys, otherRecords, otherRows } = evidence;
  const others = (
    <>
      {otherRecords > 0 && (
        <p>
          It has the time, writer, size and value hash of {plural(otherRecords, "further version")}{" "}
          of the selected keys.
        </p>
      )}
      {"index" in claim && !evidence.totals && (
        <p>
          Its index rows reveal the indexed fields of the keys that they name, including earlier
          values. {otherRows > 0 && `It has ${plural(otherRows, "row")} outside the query.`}
        </p>
      )}
    </>
  );
  if (neighborKeys.length === 0) {
    return (
      <Notice tone="info" title="The file names no other keys">
        {others}
      </Notice>
    );
  }
  return (
    <Notice
      tone="warning"
      title={`The file reveals ${plural(neighborKeys.length, "neighboring key")}`}
    >
      <p>The proof of completeness has their names, times, writers, sizes and value hashes:</p>
      <div class="neighbors" role="group" aria-label="Neighboring keys" tabIndex={0}>
        <ul class="mono">
          {neighborKeys.map((key) => (
            <li>
              <UserText text={key} />
            </li>
          ))}
        </ul>
      </div>
      {others}
    </Notice>
  );
}

export function describeKeys(bounds: Bounds) {
  const toKey = (key: Data = "") => (typeof key === "string" ? encodeText(key) : key);
  const [prefix, start, end] = [bounds.prefix, bounds.start, bounds.end].map(toKey);
  const part = (words: string, key: Uint8Array) =>
    key.length > 0 && (
      <>
        {words}{" "}
        <code>
          <UserText text={key} />
        </code>
      </>
    );
  if (prefix.length === 0 && start.length > 0 && isSameKey(afterKey(start), end)) {
    return part("the key", start);
  }
  return (
    <>
      all keys{part(" that start with", prefix)}
      {part(" from", start)}
      {part(" before", end)}
    </>
  );
}
