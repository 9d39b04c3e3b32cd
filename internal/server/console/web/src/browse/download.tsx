import { useEffect, useMemo, useState } from "preact/hooks";
import { IncompleteError } from "scribe-ledger";
import {
  Button,
  Checkbox,
  Dialog,
  Field,
  Notice,
  formatBytes,
  formatCount,
  plural,
  useAction,
} from "../ui/index.js";
import { describeOmissions } from "../verify/coverage.js";
import { useLedger, useRead } from "../verify/ledger.js";
import { Failure } from "../verify/verdict.js";
import { listMatches, mayOmitReadable } from "./matches.js";
import type { Query } from "./query.js";
import { fileName, saveFile } from "./save.js";
import { type TableFormat, encodeEntry, encodeHeader } from "./tables.js";
import { readWholeList } from "./wholelist.js";

const MAX_ROWS = 100_000;
const MAX_BYTES = 128 << 20;
const PROGRESS_ROWS = 50;

/** Saves all pages of a list. A failed check saves nothing. */
export function DownloadDialog({ query, onClose }: { query: Query; onClose(): void }) {
  const ledger = useLedger();
  const [format, setFormat] = useState<TableFormat>("csv");
  const noun = query.search ? "results" : query.view;
  const [count, setCount] = useState(0);
  const [allowIncomplete, setAllowIncomplete] = useState(false);
  const [wasIncomplete, setWasIncomplete] = useState(false);
  // This only warns early. The download checks its own answer, and reports any failure.
  const { value: coverage } = useRead(
    async (ledger, signal) =>
      query.search && (await listMatches(ledger, query, query.search, 1, signal)).coverage,
    [],
  );
  const omissions = coverage && mayOmitReadable(coverage) && describeOmissions(coverage);
  const abort = useMemo(() => new AbortController(), []);
  useEffect(() => () => abort.abort(), []);

  const save = async () => {
    const parts = [encodeHeader(format)];
    let bytes = 0;
    setCount(0);
    for await (const row of readWholeList(ledger, query, allowIncomplete, abort.signal)) {
      bytes += row.value?.length ?? 0;
      parts.push(encodeEntry(format, row));
      const rows = parts.length - 1;
      if (rows > MAX_ROWS || bytes > MAX_BYTES) {
        const limits = `${formatCount(MAX_ROWS)} rows or ${formatBytes(MAX_BYTES)}`;
        throw new Error(`the list has more than ${limits}; narrow it, or use scribe export`);
      }
      if (rows % PROGRESS_ROWS === 0) setCount(rows);
    }
    abort.signal.throwIfAborted();
    const name = query.search?.index ?? fileName(query.prefix, "ledger");
    saveFile(`${name}-${noun}.${format}`, parts);
    onClose();
  };
  const { run, isBusy, error } = useAction(() =>
    save().catch((failure: unknown) => {
      if (!(failure instanceof IncompleteError)) throw failure;
      setWasIncomplete(true);
      throw new Error("some values could not be evaluated, so the list may lack them");
    }),
  );

  return (
    <Dialog title={`Download these ${noun}`} onClose={onClose}>
      <form class="stack" onSubmit={run}>
        <p>
          The file has all pages of the list{!query.search && ", including all folders"}. Its field{" "}
          <code>proven</code> says what this browser verified for each row, and <code>signed</code>{" "}
          whether completeness rests on a member's signature. Unlike evidence, it proves nothing to
          others.
        </p>
        <Field label="Format">
          <select
            value={format}
            onChange={(event) => setFormat(event.currentTarget.value as TableFormat)}
          >
            <option value="csv">CSV, for spreadsheets</option>
            <option value="ndjson">NDJSON, with exact values</option>
          </select>
        </Field>
        {omissions && <Notice tone="warning">{omissions}</Notice>}
        {error !== undefined && <Failure title="Nothing was saved" error={error} />}
        {(omissions || wasIncomplete) && (
          <Checkbox
            label="Save the list although it may be incomplete"
            checked={allowIncomplete}
            onChange={setAllowIncomplete}
          />
        )}
        <div class="row end">
          <span class="muted small" role="status">
            {isBusy && `${plural(count, "row")} read`}
          </span>
          <Button onClick={onClose}>Cancel</Button>
          <Button type="submit" variant="primary" icon="download" busy={isBusy}>
            Download
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
