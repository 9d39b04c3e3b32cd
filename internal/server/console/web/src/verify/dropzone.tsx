import { useEffect, useRef, useState } from "preact/hooks";
import {
  type ErasureReceipt,
  type ProvenEntry,
  UnknownKeyError,
  VerificationError,
} from "scribe-ledger";
import { Name, SubjectBadge, Writer } from "../browse/cells.js";
import { previewText } from "../browse/formats.js";
import { Viewer } from "../browse/viewer.js";
import { useLoad } from "../load.js";
import {
  Badge,
  Button,
  Bytes,
  Card,
  type Column,
  Dialog,
  Facts,
  Field,
  Icon,
  Loading,
  Notice,
  Table,
  Time,
  UserText,
  plural,
  usePaging,
} from "../ui/index.js";
import { Claim } from "./claim.js";
import { describeOmissions } from "./coverage.js";
import { type CheckedFile, checkFile } from "./files.js";
import type { Pin } from "./pin.js";
import { describeFailure } from "./verdict.js";

interface Props {
  pin: Pin | undefined;
  file: File | undefined;
  setFile(file?: File): void;
}

const SUBJECT_COLUMN: Column<ProvenEntry> = {
  title: "Subject",
  cell: ({ subject, subjectId }) => <UserText text={subject ?? subjectId ?? ""} />,
};

export function DropZone({ pin, file, setFile }: Props) {
  const input = useRef<HTMLInputElement>(null);
  const zone = useRef<HTMLDivElement>(null);
  const isOver = useDrop(setFile);
  const [auditor, setAuditor] = useState("");
  const check = async () => file && checkFile(file, pin, auditor.trim() || undefined);
  const { value, error } = useLoad(check, [file, pin, auditor]);
  useEffect(() => {
    // A file can be dropped while the zone is out of view.
    if (file) zone.current?.scrollIntoView({ block: "center" });
  }, [file, value, error]);
  return (
    <Card
      class="file-check"
      title="Check a file"
      description="The file stays in this browser, and its own script never runs."
      actions={file && <Button onClick={() => setFile()}>Clear</Button>}
    >
      <Field
        label="Auditor key"
        hint="Optional, for evidence. Get it from the auditor, not from the file's issuer."
      >
        <input
          class="mono"
          autocomplete="off"
          spellcheck={false}
          value={auditor}
          onInput={(event) => setAuditor(event.currentTarget.value)}
        />
      </Field>
      <div ref={zone} class={`dropzone ${isOver ? "over" : ""}`}>
        <Icon name="file" />
        <p>
          {file ? (
            <strong>
              <UserText text={file.name} />
            </strong>
          ) : (
            "Drop evidence (.html or .json), a receipt of erasure or a .tlog-proof file here"
          )}
        </p>
        <Button onClick={() => input.current?.click()}>Choose a file</Button>
        <input
          ref={input}
          type="file"
          hidden
          onChange={({ currentTarget }) => {
            setFile(currentTarget.files?.[0] ?? file);
            currentTarget.value = ""; // The same file can then be chosen again.
          }}
        />
      </div>
      {error instanceof Error && (
        <Notice
          tone="danger"
          title={
            error instanceof UnknownKeyError
              ? "Not verified"
              : error instanceof VerificationError
                ? "Rejected"
                : "Not checked"
          }
        >
          <p>
            <UserText text={describeFailure(error)} />
          </p>
          <p>Do not rely on anything that this file shows.</p>
        </Notice>
      )}
      {file && !value && !error && <Loading label="Checking" />}
      {value && <Result checked={value} />}
    </Card>
  );
}

/** Accepts a file anywhere on the page: next to the zone, the browser would open it instead. */
function useDrop(onFile: (file: File) => void): boolean {
  const [isOver, setIsOver] = useState(false);
  useEffect(() => {
    const abort = new AbortController();
    const handle = (event: DragEvent) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setIsOver(event.type === "dragover");
      const file = event.dataTransfer.files.item(0);
      if (event.type === "drop" && file) onFile(file);
    };
    for (const type of ["dragover", "dragleave", "drop"] as const) {
      addEventListener(type, handle, { signal: abort.signal });
    }
    return () => abort.abort();
  }, []);
  return isOver;
}

function Result({ checked }: { checked: CheckedFile }) {
  const { signer, records, checkpoint, evidence, receipt } = checked;
  const query = evidence && "index" in evidence.claim ? evidence.claim : undefined;
  const omissions = query ? describeOmissions(query.coverage) : "";
  const completeness = omissions
    ? `. ${omissions}`
    : `, and complete for ${query ? "the query" : "the keys and the period"} below.`;
  const mayOmitReadable = !!omissions && !query?.coverage.onlyErased;
  const confirmed = evidence?.confirmed;
  const claim = receipt
    ? `The ledger has recorded this ${receipt.expired ? "expiry of older values" : "erasure"}. The receipt does not prove that nobody kept a copy.`
    : "The entry is in the ledger. The file does not prove that it is the newest version.";
  const isNotErasure = !!receipt && (receipt.expired || !receipt.complete);
  return (
    <>
      {isNotErasure && (
        <Notice tone="warning" title="Not the receipt of a complete erasure">
          {receipt.expired
            ? "An expiry leaves the person's newer values readable."
            : "The subject's keys are not destroyed yet."}
        </Notice>
      )}
      {evidence && (
        <Notice
          tone={confirmed && !mayOmitReadable && signer === "pinned" ? "ok" : "warning"}
          title={
            confirmed
              ? `Confirmed by auditor ${confirmed.auditor}`
              : "Stated by the issuer, not yet audited"
          }
        >
          {signer === "pinned" && "The proofs hold, and the file is signed by the pinned key. "}
          {confirmed
            ? `The records are unaltered${completeness}`
            : `A confirmation counts only with its auditor's key in the field above. ${omissions}`}
        </Notice>
      )}
      {signer === "pinned" ? (
        !evidence && (
          <Notice
            tone={isNotErasure ? "info" : "ok"}
            title="Verified, and signed by the pinned key"
          >
            {claim}
          </Notice>
        )
      ) : signer === "retired" ? (
        <Notice tone="warning" title="Signed by the pinned key, which has since been retired">
          The proofs hold. Rely on them only if you received the file before the key was retired.
        </Notice>
      ) : (
        <Notice tone="warning" title="Not signed by the pinned key">
          The proofs hold under the key in the file, but anyone can make such a file with a key of
          their own. Rely on it only if the fingerprint below matches one that you got elsewhere.
        </Notice>
      )}
      {evidence ? (
        <Claim evidence={evidence} />
      ) : (
        <div class="claim">
          <Facts
            facts={{
              ...(receipt && factsOf(receipt)),
              Checkpoint: (
                <>
                  {plural(checkpoint.size, "entry", "entries")} of{" "}
                  <UserText text={checkpoint.origin} />
                </>
              ),
              "Value hash": receipt ? undefined : <code>{records[0].valueHash}</code>,
            }}
          />
        </div>
      )}
      {records.length > 0 && <Records records={records} />}
    </>
  );
}

function factsOf(receipt: ErasureReceipt) {
  const { subject, subjectId, erasedThrough, expired, wasErased, complete, hold, seq, time } =
    receipt;
  return {
    Subject: subject && <UserText text={subject} />,
    "Subject ID": <code>{subjectId}</code>,
    [expired ? "Expiry" : "Erasure"]: complete ? "Complete" : "Ordered, but not yet complete",
    "Earlier erasure": expired && wasErased ? "The person was also erased" : undefined,
    "Through generation": String(erasedThrough),
    "Legal hold": hold ? "Blocks further erasure" : undefined,
    Recorded: (
      <>
        <Time value={time} />, in entry {String(seq)}
      </>
    ),
  };
}

function Records({ records }: { records: ProvenEntry[] }) {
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
