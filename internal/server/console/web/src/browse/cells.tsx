// The columns that lists of entries share.

import { Badge, Bytes, type Column, Icon, Time, UserText } from "../ui/index.js";
import { withoutCommitment } from "./amounts.js";
import { imageType, previewText } from "./formats.js";
import { type Query, linkTo, linkToProof } from "./query.js";
import type { Row } from "./rows.js";

/** Shortens long keys in lists. */
const MAX_NAME_BYTES = 200;

export function Name({ name }: { name: Uint8Array }) {
  const omitted = new TextDecoder("utf-8", { ignoreBOM: true }).decode(
    name.subarray(MAX_NAME_BYTES),
  );
  const endsInBlank = omitted !== omitted.trimEnd();
  return (
    <span class="mono">
      <UserText text={name.subarray(0, MAX_NAME_BYTES)} />
      {omitted && "…"}
      {endsInBlank && <UserText text={omitted.slice(-1)} />}
    </span>
  );
}

/** Marks a value that is encrypted, erased or expired. Only the value has its subject's name. */
export function SubjectBadge({ row: { subject, subjectId, erased, expired } }: { row: Row }) {
  if (!subjectId) return null;
  return (
    <span class="subject" title={`Subject ID ${subjectId}`}>
      {erased ? (
        <Badge tone={expired ? "neutral" : "danger"}>{expired ? "Expired" : "Erased"}</Badge>
      ) : (
        <Badge icon="user">
          <UserText text={subject ?? `Subject ${subjectId.slice(0, 8)}…`} />
        </Badge>
      )}
    </span>
  );
}

export function describeMissingKey({ lost }: { lost: boolean }): string {
  return lost ? "Subject key lost" : "Subject key missing";
}

function Content({ row }: { row: Row }) {
  if (!row.subjectId) return <Preview row={row} />;
  return (
    <div class="with-subject">
      <SubjectBadge row={row} />
      {row.keyMissing ? (
        <span title="The node reports that it cannot decrypt the value. This is not proven.">
          <Badge tone="warning" icon="alert">
            {describeMissingKey(row)}
          </Badge>
        </span>
      ) : (
        !row.erased && <Preview row={row} />
      )}
    </div>
  );
}

function Preview({ row: { op, value, contentType } }: { row: Row }) {
  if (op === "delete") return <Badge tone="danger">Deleted</Badge>;
  const text = value && previewText(value)?.trim();
  const kind = value?.length === 0 ? "Empty" : ((value && imageType(value)) ?? contentType);
  return (
    <span class={text ? "preview mono" : "preview muted"}>
      <UserText text={text || withoutCommitment(kind)} />
    </span>
  );
}

/** Links to the drawing of the row's proof. */
function ProofLink({ row: { keyBytes, seq, proven } }: { row: Row }) {
  if (!proven) {
    return (
      <span class="proof-link warning" role="img" aria-label="Not verified" title="Not verified">
        <Icon name="alert" />
      </span>
    );
  }
  const label = `Entry ${seq} is verified. Show its proof`;
  const tone = proven === "current" ? "ok" : "info";
  return (
    <a
      class={`proof-link ${tone}`}
      href={linkToProof(keyBytes, seq)}
      aria-label={label}
      title={label}
    >
      <Icon name="shield" />
    </a>
  );
}

export function Writer({ row: { principal } }: { row: Row }) {
  return principal ? <UserText text={principal} /> : <span class="muted">anonymous</span>;
}

export const VALUE_COLUMN: Column<Row> = { title: "Value", cell: (row) => <Content row={row} /> };

export const WRITER_COLUMN: Column<Row> = {
  title: "Writer",
  optional: true,
  cell: (row) => <Writer row={row} />,
};

export const WRITTEN_COLUMN: Column<Row> = {
  title: "Written",
  optional: true,
  cell: (row) => <Time value={row.time} />,
};

export const PROOF_COLUMN: Column<Row> = {
  title: "Proof",
  kind: "actions",
  cell: (row) => <ProofLink row={row} />,
};

export const DETAIL_COLUMNS: Column<Row>[] = [
  VALUE_COLUMN,
  { title: "Size", kind: "number", optional: true, cell: (row) => <Bytes value={row.size} /> },
  WRITER_COLUMN,
  WRITTEN_COLUMN,
  { title: "Seq", kind: "number", optional: true, cell: (row) => String(row.seq) },
  PROOF_COLUMN,
];

/** Returns the first column of a list in seq order. */
export function changeColumn({ view, prefix }: Query): Column<Row> {
  return {
    title: "Key",
    cell: ({ keyBytes: key, seq }) => (
      <a class="entry-link" href={linkTo({ view, prefix, key, seq })}>
        <Name name={key} />
      </a>
    ),
  };
}
