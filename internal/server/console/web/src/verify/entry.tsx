import { useEffect, useState } from "preact/hooks";
import { type Inclusion, checkProof } from "scribe-ledger";
import { decodeText } from "../browse/formats.js";
import { parseKeyParam } from "../browse/keys.js";
import { listVersions } from "../browse/listing.js";
import { parseSeq } from "../browse/query.js";
import { collect } from "../browse/rows.js";
import { fileName, saveFile } from "../browse/save.js";
import { MAX_AUTOMATIC_BYTES, loadValue, loadVersion } from "../browse/value.js";
import { navigate, useRoute } from "../router.js";
import { type Session, useSession } from "../session.js";
import { Button, Card, EmptyState, Field, Loading } from "../ui/index.js";
import { SIGNER_NAMES, loadKeys } from "./keys.js";
import { type Ledger, useRead } from "./ledger.js";
import { ProofPath, type SignedInclusion } from "./path.js";
import { Failure } from "./verdict.js";

/** Draws the proof of the entry that the route names, or else of the ledger's first key. */
export function EntryProof({ onChecked }: { onChecked(): void }) {
  const session = useSession();
  const { params } = useRoute();
  const { value, error, reload } = useRead(
    (ledger, signal) => loadProof(ledger, session, params, signal),
    [String(params)],
  );
  useEffect(onChecked, [value]);
  const save = ({ entry, proof }: Inclusion) =>
    saveFile(`${fileName(entry.keyBytes, "entry")}.tlog-proof`, [proof]);
  return (
    <Card
      title="From an entry to the checkpoint"
      description="Follow the proof of any version, and see what one changed byte does to it."
      actions={
        value && (
          <Button icon="download" onClick={() => save(value)}>
            Save proof
          </Button>
        )
      }
    >
      <EntryForm key={String(params)} params={params} />
      {error !== undefined && <Failure title="No proof" error={error} retry={reload} />}
      {value === undefined && !error && <Loading label="Reading and verifying" />}
      {value === null && <EmptyState icon="shield" title="There is no key to prove yet" />}
      {value && <ProofPath key={value.proof} proof={value} />}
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

/** Returns null if the route names no key, and the ledger has none. */
async function loadProof(
  ledger: Ledger,
  session: Session,
  params: URLSearchParams,
  signal: AbortSignal,
): Promise<SignedInclusion | null> {
  const [named, seq] = [parseKeyParam(params, "key"), params.get("seq")];
  const first = () => collect(ledger.plain.range({ limit: 1, keysOnly: true, signal }));
  const key = named.length > 0 ? named : (await first()).at(0)?.keyBytes;
  if (!key) return null;
  if (!ledger.verified) throw new Error("there are no proofs while no member can sign");
  const { rows } = await (seq
    ? loadVersion(ledger, key, parseSeq(seq), signal)
    : listVersions(ledger, key, {}, 1, signal));
  const row = rows.at(0);
  if (!row) throw new Error(`the key has no ${seq ? `version ${seq}` : "versions"}`);
  const name = decodeText(key);
  if (name === "." || name === "..") {
    const command = `scribe verify ${name} --seq ${row.seq}`;
    throw new Error(`browsers remove the key "${name}" from the URL of its proof; run ${command}`);
  }
  // The record of an encrypted value has the hash of the ciphertext, so its path starts there.
  const isPlain = row.op === "put" && !row.subjectId;
  const hasValue = ledger.mayReadValues && isPlain && row.size <= MAX_AUTOMATIC_BYTES;
  const value = hasValue ? (await loadValue(ledger, row, signal)).value : undefined;
  const inclusion = await ledger.verified.prove(key, row.seq, { value, signal });

  const { history } = await loadKeys(ledger.pin, session);
  const { signer } = await history.check((keys) => checkProof(inclusion.proof, keys));
  const keys = [...history.valid, ...history.retired];
  return { ...inclusion, keys, signedBy: SIGNER_NAMES[signer] };
}
