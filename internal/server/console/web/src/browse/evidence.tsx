import { useEffect, useMemo, useState } from "preact/hooks";
import { type Evidence, ServerError } from "scribe-ledger";
// eslint-disable-next-line no-restricted-imports -- evidenceHtml without its template; see below
import { embedDocument } from "../../../../../../sdk/typescript/src/evidence/embed.js";
import {
  Button,
  Checkbox,
  Dialog,
  Field,
  Notice,
  PartialPrefixes,
  isPartial,
  useAction,
} from "../ui/index.js";
import { Claim, Disclosure, describeKeys } from "../verify/claim.js";
import { useLedger } from "../verify/ledger.js";
import { Shortfalls } from "../verify/shortfalls.js";
import { Failure } from "../verify/verdict.js";
import { afterKey } from "./keys.js";
import { optionsOf } from "./matches.js";
import { type Query, type Search, includeShownSecond, parsePeriod } from "./query.js";
import { fileName, saveFile } from "./save.js";
import { TimeInput } from "./timeinput.js";

interface Made {
  evidence: Evidence;
  toHtml(): string;
  isShortened?: boolean;
}

/** Makes evidence for the open key or prefix, and says what it reveals before it is saved. */
export function EvidenceDialog({ query, onClose }: { query: Query; onClose(): void }) {
  const { verified, mayReadValues } = useLedger();
  const { key, prefix } = query;
  const bounds = key ? { start: key, end: afterKey(key) } : { prefix };
  const prefixes = key ? [] : [new TextDecoder().decode(prefix)];
  const [history, setHistory] = useState(key !== undefined || query.view !== "keys");
  const [values, setValues] = useState(mayReadValues);
  const [neighbors, setNeighbors] = useState(false);
  const [totals, totalsField] = useTotals(values && !neighbors);
  const [from, setFrom] = useState(query.fromTime ?? "");
  const [end, setEnd] = useState(query.asOfTime ?? query.toTime ?? "");
  const [made, setMade] = useState<Made>();
  const abort = useMemo(() => new AbortController(), []);
  useEffect(() => () => abort.abort(), []);
  // Without a start, a snapshot includes its last moment, as the list on the page does.
  const isSnapshot = !from.trim() && query.toTime === undefined && (!history || !!query.asOfTime);

  const { run, isBusy, error } = useAction(async () => {
    const lastMoment = isSnapshot ? includeShownSecond(end.trim()) : end;
    const { fromTime, toTime: endTime } = parsePeriod(from, lastMoment);
    const period = isSnapshot ? { asOfTime: endTime } : { fromTime, toTime: endTime };
    const partialPrefix = prefixes.some(isPartial);
    const options = { ...bounds, ...period, partialPrefix, history, values, totals, neighbors };
    const evidence = await verified?.evidence({ ...options, signal: abort.signal });
    if (!evidence) return;
    const { asOfTime, toTime = asOfTime } = evidence.claim;
    const isShortened = Date.parse(toTime ?? "") < Date.parse(endTime ?? "") - 1;
    setMade({ ...(await withPage(evidence)), isShortened });
  });

  if (made)
    return <SaveDialog {...made} subject={fileName(key ?? prefix, "ledger")} onClose={onClose} />;
  return (
    <Dialog title="Make evidence" onClose={onClose}>
      <form class="stack" onSubmit={run}>
        <p>
          One file with the records of {describeKeys(bounds)}, and the ledger's signed statement
          that none is altered or missing. Anyone can check it offline.
        </p>
        <PartialPrefixes prefixes={prefixes} />
        <div>
          <Checkbox
            label="Every version, including deletes"
            checked={history}
            onChange={setHistory}
          />
          {mayReadValues && (
            <Checkbox label="Include the values" checked={values} onChange={setValues} />
          )}
        </div>
        <Field label="From (UTC)" hint="If empty, from the start of the ledger.">
          <TimeInput value={from} onInput={(e) => setFrom(e.currentTarget.value)} />
        </Field>
        <Field label={isSnapshot ? "As of (UTC)" : "Before (UTC)"} hint="If empty, until now.">
          <TimeInput value={end} onInput={(e) => setEnd(e.currentTarget.value)} />
        </Field>
        {totalsField}
        {(query.filter ?? query.op ?? query.asOf) !== undefined && (
          <Notice tone="warning">
            Evidence selects only by key and time. The page's seq, JSON filter and operation do not
            apply.
          </Notice>
        )}
        {error !== undefined && <Failure title="No evidence was made" error={error} />}
        <NeighborsChoice error={error} checked={neighbors} onChange={setNeighbors} />
        <div class="row end">
          <Button onClick={onClose}>Cancel</Button>
          <Button type="submit" variant="primary" busy={isBusy}>
            Continue
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

/** Is like `EvidenceDialog` for the query of an index. */
export function QueryEvidenceDialog(props: { query: Query; search: Search; onClose(): void }) {
  const { query, search, onClose } = props;
  const { verified } = useLedger();
  const [values, setValues] = useState(true);
  const [neighbors, setNeighbors] = useState(false);
  const [totals, totalsField] = useTotals(values && !neighbors);
  const [made, setMade] = useState<Made>();
  const abort = useMemo(() => new AbortController(), []);
  useEffect(() => () => abort.abort(), []);
  const { run, isBusy, error } = useAction(async () => {
    const options = { index: search.index, ...optionsOf(query, search), values, totals };
    // The next dialog shows the coverage before anything is saved.
    const evidence = await verified?.evidence({
      ...options,
      neighbors,
      allowIncomplete: true,
      signal: abort.signal,
    });
    if (evidence) setMade(await withPage(evidence));
  });

  if (made) return <SaveDialog {...made} subject={search.index} onClose={onClose} />;
  return (
    <Dialog title="Make evidence" onClose={onClose}>
      <form class="stack" onSubmit={run}>
        <p>
          One file with all results of this query, and the ledger's signed statement that none is
          altered or missing. Anyone can check it offline.
        </p>
        <Checkbox label="Include the values" checked={values} onChange={setValues} />
        {totalsField}
        {error !== undefined && <Failure title="No evidence was made" error={error} />}
        <NeighborsChoice error={error} checked={neighbors} onChange={setNeighbors} />
        <div class="row end">
          <Button onClick={onClose}>Cancel</Button>
          <Button type="submit" variant="primary" busy={isBusy}>
            Continue
          </Button>
        </div>
      </form>
    </Dialog>
  );
}

/** Offers the form with neighbors once the server has said that it can make no other. */
function NeighborsChoice(props: {
  error: unknown;
  checked: boolean;
  onChange(checked: boolean): void;
}) {
  const { error, checked, onChange } = props;
  const isNeeded = error instanceof ServerError && error.code === "proof_unavailable";
  if (!isNeeded && !checked) return null;
  return <Checkbox label="Reveal the neighboring keys" checked={checked} onChange={onChange} />;
}

/** Returns the JSON fields that the page should add up, and their input. */
function useTotals(hasValues: boolean) {
  const [text, setText] = useState("");
  const paths = hasValues ? text.split(",").map((path) => path.trim()) : [];
  const input = hasValues && (
    <Field label="Totals" hint="JSON fields to add up, separated by commas.">
      <input
        placeholder="amount, fee.cents"
        value={text}
        onInput={(e) => setText(e.currentTarget.value)}
      />
    </Field>
  );
  return [paths.filter(Boolean), input] as const;
}

async function withPage(evidence: Evidence): Promise<Made> {
  // Importing evidenceHtml on demand would split the SDK into chunks that compress worse.
  const { PAGE_TEMPLATE } =
    await import("../../../../../../sdk/typescript/src/evidence/template.js");
  return { evidence, toHtml: () => embedDocument(PAGE_TEMPLATE, evidence.json) };
}

function SaveDialog(props: Made & { subject: string; onClose(): void }) {
  const { evidence, toHtml, isShortened, onClose } = props;
  const name = `${props.subject}-evidence`;
  return (
    <Dialog title="Save the evidence" onClose={onClose}>
      <Shortfalls evidence={evidence} />
      <Claim evidence={evidence} />
      {isShortened && (
        <Notice tone="warning" title="The period was shortened">
          The ledger has not reached the requested end, so the evidence ends earlier.
        </Notice>
      )}
      <Disclosure evidence={evidence} />
      <div class="row end">
        <Button onClick={onClose}>Close</Button>
        <Button onClick={() => saveFile(`${name}.json`, [evidence.json])}>Save as JSON</Button>
        <Button
          variant="primary"
          icon="download"
          onClick={() => saveFile(`${name}.html`, [toHtml()])}
        >
          Save as HTML
        </Button>
      </div>
    </Dialog>
  );
}
