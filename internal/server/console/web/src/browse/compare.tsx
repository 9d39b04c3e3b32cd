import { useState } from "preact/hooks";
import { Card, EmptyState, Loading, UserText, formatBytes } from "../ui/index.js";
import { type Ledger, useRead } from "../verify/ledger.js";
import { Failure, Verdict } from "../verify/verdict.js";
import { withoutCommitment } from "./amounts.js";
import type { Difference, Line } from "./difference.js";
import { type KeyQuery, linkTo } from "./query.js";
import type { Row } from "./rows.js";
import { MAX_AUTOMATIC_BYTES, loadValue, loadVersion } from "./value.js";
import { Pager } from "./viewer.js";

const PAGE_LINES = 300;
const SIGNS = { same: "", removed: "−", added: "+" };

/** Shows the difference between a version and the one with the seq `other`. */
export function Comparison({ query, row, other }: { query: KeyQuery; row: Row; other: bigint }) {
  const { value, error, reload } = useRead(
    (ledger, signal) => compareVersions(ledger, row, other, signal),
    [row, other],
  );
  const [older, newer] = other < row.seq ? [other, row.seq] : [row.seq, other];
  return (
    <Card
      title={`Changes from version ${older} to ${newer}`}
      actions={<a href={linkTo({ ...query, compare: undefined })}>Close the comparison</a>}
    >
      {error !== undefined && <Failure title="Nothing to compare" error={error} retry={reload} />}
      {!value && !error && <Loading label="Reading and verifying" />}
      {value && (
        <>
          <p class="coverage">
            <Verdict proven={value.isProven ? "inclusion" : undefined} />{" "}
            {value.isProven
              ? "Both versions are in the signed ledger."
              : "This is only the node's claim."}
          </p>
          {value.notes.map((note) => (
            <p>
              <UserText text={note} />
            </p>
          ))}
          <Lines difference={value.difference} />
        </>
      )}
    </Card>
  );
}

async function compareVersions(ledger: Ledger, row: Row, seq: bigint, signal: AbortSignal) {
  if (!ledger.mayReadValues) throw new Error("this role cannot read values");
  const other = (await loadVersion(ledger, row.keyBytes, seq, signal)).rows.at(0);
  if (!other) throw new Error(`entry ${seq} is not a version of this key`);
  const pair = seq < row.seq ? [other, row] : [row, other];
  const erased = pair.find(({ erased }) => erased);
  if (erased?.expired) throw new Error(`the value of version ${erased.seq} has expired`);
  if (erased) throw new Error(`the value of version ${erased.seq} was erased`);
  const notes = pair
    .filter(({ op }) => op === "delete")
    .map(({ seq }) => `Version ${seq} is a delete.`);
  const [oldType, newType] = pair.map(({ contentType }) => withoutCommitment(contentType));
  if (notes.length === 0 && oldType !== newType) {
    notes.push(`The content type changed from ${oldType} to ${newType}.`);
  }
  let difference: Difference = { kind: "tooLarge" };
  if (pair.every(({ size }) => size <= MAX_AUTOMATIC_BYTES)) {
    const [{ compareValues }, older, newer] = await Promise.all([
      import("./difference.js"),
      loadValue(ledger, pair[0], signal),
      loadValue(ledger, pair[1], signal),
    ]);
    difference = compareValues(older.value, newer.value);
  }
  return { difference, notes, isProven: pair.every(({ proven }) => proven) };
}

function Lines({ difference }: { difference: Difference }) {
  const [index, setIndex] = useState(0);
  if (difference.kind === "equal") return <EmptyState icon="check" title="The values are equal" />;
  if (difference.kind === "tooLarge") {
    return (
      <EmptyState icon="file" title="Too much to compare here">
        <p>
          The limits are {formatBytes(MAX_AUTOMATIC_BYTES)} of text, 256 KiB of binary data, and
          1,000 changed lines. Save both values, and compare the files.
        </p>
      </EmptyState>
    );
  }
  const { format, lines } = difference;
  const count = (kind: Line["kind"]) => lines.filter((line) => line.kind === kind).length;
  const pages = Math.ceil(lines.length / PAGE_LINES);
  return (
    <div class="viewer">
      <p class="heading muted small">
        Compared as {format}: {count("added")} added, {count("removed")} removed
      </p>
      <div class="diff" role="group" aria-label="Difference" tabIndex={0}>
        {lines.slice(index * PAGE_LINES, (index + 1) * PAGE_LINES).map(DiffLine)}
      </div>
      {pages > 1 && <Pager index={index} count={pages} onChange={setIndex} />}
    </div>
  );
}

function DiffLine({ kind, text, before, after }: Line) {
  if (kind === "gap") return <div class="gap">Unchanged lines</div>;
  const Text = kind === "added" ? "ins" : kind === "removed" ? "del" : "span";
  return (
    <div class={kind}>
      <span>{before}</span>
      <span>{after}</span>
      <span>{SIGNS[kind]}</span>
      <Text>
        <UserText text={text} multiline />
      </Text>
    </div>
  );
}
