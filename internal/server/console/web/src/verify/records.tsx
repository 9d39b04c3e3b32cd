// Lists the records of a checked file.

import { useState } from "preact/hooks";
import type { EvidenceBalance, ProvenEntry } from "scribe-ledger";
import { Name, SubjectBadge, Writer } from "../browse/cells.js";
import { previewText } from "../browse/formats.js";
import { Viewer } from "../browse/viewer.js";
import {
  Badge,
  Button,
  Bytes,
  type Column,
  Dialog,
  Table,
  Time,
  UserText,
  usePaging,
} from "../ui/index.js";

const SUBJECT_COLUMN: Column<ProvenEntry> = {
  title: "Subject",
  cell: ({ subject, subjectId }) => <UserText text={subject ?? subjectId ?? ""} />,
};

/** Returns the columns of balances. An amount is "?" unless the file proves the preceding version. */
function balanceColumns(balances: EvidenceBalance[]): Column<ProvenEntry>[] {
  if (balances.length === 0) return [];
  const bySeq = new Map(balances.map((balance) => [balance.seq, balance]));
  const column = (title: string, format: (of: EvidenceBalance) => string): Column<ProvenEntry> => ({
    title,
    kind: "number",
    cell({ seq }) {
      const found = bySeq.get(seq);
      return found && <span class={title.toLowerCase()}>{format(found)}</span>;
    },
  });
  const withSign = (amount: bigint) => (amount < 0n ? "" : "+") + amount;
  return [
    column("Amount", ({ amount }) => (amount === undefined ? "?" : withSign(amount))),
    column("Balance", ({ balance }) => String(balance)),
  ];
}

export function Records(props: { records: ProvenEntry[]; balances?: EvidenceBalance[] }) {
  const { records, balances = [] } = props;
  const { rows, controls } = usePaging(records);
  const [opened, setOpened] = useState<ProvenEntry>();
  const columns: Column<ProvenEntry>[] = [
    { title: "Key", cell: (row) => <Name name={row.keyBytes} /> },
    {
      title: "Value",
      cell: (row) =>
        row.op === "delete" ? (
          <Badge tone="danger">Deleted</Badge>
        ) : row.erased ? (
          <SubjectBadge row={row} />
        ) : row.value ? (
          <button type="button" class="preview mono" onClick={() => setOpened(row)}>
            <UserText text={previewText(row.value.subarray(0, 2048))?.trim() || "Show the value"} />
          </button>
        ) : (
          <span class="muted">Not in the file</span>
        ),
    },
    ...balanceColumns(balances),
    ...(records.some((row) => row.subjectId) ? [SUBJECT_COLUMN] : []),
    { title: "Size", kind: "number", optional: true, cell: (row) => <Bytes value={row.size} /> },
    { title: "Writer", cell: (row) => <Writer row={row} /> },
    { title: "Written", cell: (row) => <Time value={row.time} /> },
    { title: "Seq", kind: "number", cell: (row) => String(row.seq) },
  ];

  return (
    <>
      <Table label="Records" columns={columns} rows={rows} rowKey={(row) => String(row.seq)} />
      {controls}
      {opened?.value && (
        <Dialog title={<UserText text={opened.keyBytes} />} onClose={() => setOpened(undefined)}>
          <Viewer name={opened.keyBytes} bytes={opened.value} />
          <div class="row end">
            <Button onClick={() => setOpened(undefined)}>Close</Button>
          </div>
        </Dialog>
      )}
    </>
  );
}
