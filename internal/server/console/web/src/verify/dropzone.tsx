import { useContext, useEffect, useRef, useState } from "preact/hooks";
import {
  type ErasureReceipt,
  InconclusiveError,
  UnknownKeyError,
  VerificationError,
} from "scribe-ledger";
import { useLoad } from "../load.js";
import { SessionContext } from "../session.js";
import {
  Button,
  Card,
  Facts,
  Field,
  Icon,
  Loading,
  Notice,
  Time,
  UserText,
  plural,
} from "../ui/index.js";
import { Claim } from "./claim.js";
import { type CheckedFile, checkFile } from "./files.js";
import { FileVerdict } from "./fileverdict.js";
import type { Pin } from "./pin.js";
import { Records } from "./records.js";
import { describeFailure } from "./verdict.js";

interface Props {
  pin: Pin | undefined;
  file: File | undefined;
  setFile(file?: File): void;
}

export function DropZone({ pin, file, setFile }: Props) {
  const session = useContext(SessionContext);
  const input = useRef<HTMLInputElement>(null);
  const zone = useRef<HTMLDivElement>(null);
  const isOver = useDrop(setFile);
  const [auditor, setAuditor] = useState("");
  const check = async () => file && checkFile(file, pin, session, auditor.trim() || undefined);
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
            error instanceof UnknownKeyError || error instanceof InconclusiveError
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
  const { records, checkpoint, evidence, receipt } = checked;
  return (
    <>
      <FileVerdict checked={checked} />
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
      {records.length > 0 && <Records records={records} balances={evidence?.balances} />}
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
