import { useState } from "preact/hooks";
import type { Inclusion } from "scribe-ledger";
import { parseKeyParam } from "../browse/keys.js";
import { listVersions } from "../browse/listing.js";
import { linkTo, parseSeq } from "../browse/query.js";
import { fileName, saveFile } from "../browse/save.js";
import { MAX_AUTOMATIC_BYTES, loadValue, loadVersion } from "../browse/value.js";
import { navigate, useRoute } from "../router.js";
import { Button, Card, Field, Loading, UserText } from "../ui/index.js";
import { type Ledger, useRead } from "./ledger.js";
import { ProofPath } from "./path.js";
import { Failure } from "./verdict.js";

/** Draws the proof of the entry that the route names, or asks for one. */
export function EntryProof() {
  const { params } = useRoute();
  const { value, error, reload } = useRead(
    (ledger, signal) => loadProof(ledger, params, signal),
    [String(params)],
  );
  if (!value) {
    return (
      <Card
        title="Follow a proof"
        description="See the path from an entry to the signed checkpoint, and what one changed byte does to it."
      >
        <EntryForm key={String(params)} params={params} />
        {error !== undefined && <Failure title="No proof" error={error} retry={reload} />}
        {value === undefined && !error && params.has("seq") && <Loading />}
      </Card>
    );
  }
  const { keyBytes: key, seq } = value.entry;
  const save = () => saveFile(`${fileName(key, "entry")}.tlog-proof`, [value.proof]);
  return (
    <Card
      title={`Proof of entry ${seq}`}
      description={
        <a class="mono" href={linkTo({ key, seq })}>
          <UserText text={key} />
        </a>
      }
      actions={
        <>
          <Button onClick={() => navigate("verify")}>Another entry</Button>
          <Button icon="download" onClick={save}>
            Save proof
          </Button>
        </>
      }
    >
      <ProofPath key={value.proof} proof={value} />
    </Card>
  );
}

function EntryForm({ params }: { params: URLSearchParams }) {
  const [key, setKey] = useState(params.get("key") ?? "");
  const [seq, setSeq] = useState(params.get("seq") ?? "");
  const submit = (event: Event) => {
    event.preventDefault();
    navigate("verify", { key, seq: seq.trim() });
  };
  return (
    <form class="search-row" onSubmit={submit} autocomplete="off" spellcheck={false}>
      <Field label="Key">
        <input class="mono" required value={key} onInput={(e) => setKey(e.currentTarget.value)} />
      </Field>
      <Field label="Seq">
        <input
          placeholder="The newest"
          value={seq}
          onInput={(e) => setSeq(e.currentTarget.value)}
        />
      </Field>
      <Button type="submit">Show the proof</Button>
    </form>
  );
}

/** Returns null if the route names no entry. */
async function loadProof(
  ledger: Ledger,
  params: URLSearchParams,
  signal: AbortSignal,
): Promise<Inclusion | null> {
  const [key, seq] = [parseKeyParam(params, "key"), params.get("seq")];
  if (key.length === 0) return null;
  if (!ledger.verified) throw new Error("there are no proofs while no member can sign");
  const { rows } = await (seq
    ? loadVersion(ledger, key, parseSeq(seq), signal)
    : listVersions(ledger, key, {}, 1, signal));
  const row = rows.at(0);
  if (!row) throw new Error(`the key has no ${seq ? `version ${seq}` : "versions"}`);
  const hasValue = ledger.mayReadValues && row.op === "put" && row.size <= MAX_AUTOMATIC_BYTES;
  const value = hasValue ? await loadValue(ledger, row, signal) : undefined;
  return ledger.verified.prove(key, row.seq, { value, signal });
}
