import { useEffect, useMemo, useState } from "preact/hooks";
import { type Client, IncompleteError } from "scribe-ledger";
import {
  Button,
  Checkbox,
  Dialog,
  Field,
  formatBytes,
  formatCount,
  plural,
  useAction,
} from "../ui/index.js";
import { type Ledger, lacksListProof, useLedger } from "../verify/ledger.js";
import { Failure } from "../verify/verdict.js";
import { optionsOf } from "./matches.js";
import { type Query, momentOf } from "./query.js";
import { type Row, isOwnRecord, mapConcurrently, proveRow } from "./rows.js";
import { fileName, saveFile } from "./save.js";
import { type TableFormat, encodeEntry, encodeHeader } from "./tables.js";

const MAX_ROWS = 100_000;
const MAX_BYTES = 128 << 20;
const BATCH_ROWS = 50;

/** Saves all pages of a list. A failed check saves nothing. */
export function DownloadDialog({ query, onClose }: { query: Query; onClose(): void }) {
  const ledger = useLedger();
  const [format, setFormat] = useState<TableFormat>("csv");
  const noun = query.search ? "results" : query.view;
  const [count, setCount] = useState(0);
  // It is undefined until a list has turned out to be incomplete.
  const [allowIncomplete, setAllowIncomplete] = useState<boolean>();
  const abort = useMemo(() => new AbortController(), []);
  useEffect(() => () => abort.abort(), []);

  const save = async () => {
    const parts = [encodeHeader(format)];
    let bytes = 0;
    for await (const row of readAll(ledger, query, !!allowIncomplete, abort.signal)) {
      bytes += row.value?.length ?? 0;
      if (parts.push(encodeEntry(format, row)) > MAX_ROWS + 1 || bytes > MAX_BYTES) {
        const limits = `${formatCount(MAX_ROWS)} rows or ${formatBytes(MAX_BYTES)}`;
        throw new Error(`the list has more than ${limits}; narrow it, or use scribe export`);
      }
      if (parts.length % BATCH_ROWS === 0) setCount(parts.length);
    }
    abort.signal.throwIfAborted();
    const name = query.search?.index ?? fileName(query.prefix, "ledger");
    saveFile(`${name}-${noun}.${format}`, parts);
    onClose();
  };
  const { run, isBusy, error } = useAction(() =>
    save().catch((failure: unknown) => {
      if (!(failure instanceof IncompleteError)) throw failure;
      setAllowIncomplete(false);
      throw new Error("some documents could not be evaluated, so the list may lack them");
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
        {error !== undefined && <Failure title="Nothing was saved" error={error} />}
        {allowIncomplete !== undefined && (
          <Checkbox
            label="Save the list although it may be incomplete"
            checked={allowIncomplete}
            onChange={setAllowIncomplete}
          />
        )}
        <div class="row end">
          {isBusy && <span class="muted small">{plural(count, "row")}</span>}
          <Button onClick={onClose}>Cancel</Button>
          <Button type="submit" variant="primary" icon="download" busy={isBusy}>
            Download
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

/** Yields a whole list with its values, and proves as much as the access key allows. */
async function* readAll(
  ledger: Ledger,
  query: Query,
  allowIncomplete: boolean,
  signal: AbortSignal,
): AsyncGenerator<Row> {
  const { plain, verified } = ledger;
  const { view, prefix, filter, op, fromTime, toTime, search } = query;
  const options = { prefix, filter, fromTime, toTime, keysOnly: !ledger.mayReadValues, signal };
  const list = (client: Client) =>
    search
      ? client.query(search.index, {
          ...optionsOf(query, search),
          reverse: search.reverse,
          allowIncomplete,
          signal,
        })
      : client.range({ ...options, ...momentOf(query), allowIncomplete });
  if (view !== "changes" && verified) {
    let hasBegun = false;
    try {
      for await (const entry of list(verified)) {
        hasBegun = true;
        yield entry;
      }
      return;
    } catch (error) {
      if (hasBegun || !lacksListProof(ledger, error)) throw error;
    }
  }
  const batch: Row[] = [];
  const prove = () =>
    mapConcurrently(batch.splice(0), (row) => proveRow(ledger, row, Infinity, signal));
  for await (const entry of view === "changes" ? plain.entries({ ...options, op }) : list(plain)) {
    if (isOwnRecord(entry)) continue;
    if (batch.push(entry) === BATCH_ROWS || entry.size > 1 << 20) yield* await prove();
  }
  yield* await prove();
}
