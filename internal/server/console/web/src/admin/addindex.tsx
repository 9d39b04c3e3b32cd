import { useState } from "preact/hooks";
import { useSession } from "../session.js";
import { Button, ConfirmDialog, Field, Notice } from "../ui/index.js";

export const INDEXES_PATH = "/v1/admin/indexes";

const MAX_FIELDS = 8;
const NO_FIELD = { path: "", type: "text" };
const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: false } as const;

export function AddIndex({ onClose }: { onClose(): void }) {
  const { request } = useSession();
  const [name, setName] = useState("");
  const [prefix, setPrefix] = useState("");
  const [clear, setClear] = useState("");
  const [fields, setFields] = useState([NO_FIELD]);
  const change = (i: number, changes: Partial<typeof NO_FIELD>) =>
    setFields(fields.with(i, { ...fields[i], ...changes }));

  async function add(): Promise<void> {
    const filled = fields.map(({ path, type }) => ({ path: path.trim(), type }));
    const body = { name: name.trim(), prefix, fields: filled.filter(({ path }) => path) };
    await request(INDEXES_PATH, {
      method: "POST",
      body: { ...body, clear: clear.match(/[^\s,]+/g) ?? undefined },
    });
  }

  return (
    <ConfirmDialog title="Add an index" action="Add index" onConfirm={add} onClose={onClose}>
      <Field label="Name" hint="Letters, digits and . _ -">
        <input
          required
          maxLength={64}
          placeholder="by-customer"
          {...VERBATIM}
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      </Field>
      <Field label="Prefix" hint="If empty, the index covers the whole ledger.">
        <input
          class="mono"
          placeholder="transfers/"
          {...VERBATIM}
          value={prefix}
          onInput={(event) => setPrefix(event.currentTarget.value)}
        />
      </Field>
      {fields.map(({ path, type }, i) => (
        <div class="index-field">
          <Field label={`Field ${i + 1}`}>
            <input
              class="mono"
              required={i === 0}
              placeholder={i === 0 ? "customer.id" : "Unused if empty"}
              {...VERBATIM}
              value={path}
              onInput={(event) => change(i, { path: event.currentTarget.value })}
            />
          </Field>
          <Field label={`Type ${i + 1}`}>
            <select
              value={type}
              onChange={(event) => change(i, { type: event.currentTarget.value })}
            >
              <option>text</option>
              <option>number</option>
              <option>time</option>
            </select>
          </Field>
        </div>
      ))}
      {fields.length < MAX_FIELDS && (
        <div>
          <Button icon="plus" onClick={() => setFields([...fields, NO_FIELD])}>
            Another field
          </Button>
        </div>
      )}
      <Field
        label="In clear"
        hint="The leading paths to index for encrypted values too. Their values outlive an erasure."
      >
        <input
          class="mono"
          placeholder="None"
          {...VERBATIM}
          value={clear}
          onInput={(event) => setClear(event.currentTarget.value)}
        />
      </Field>
      <Notice tone="warning" title="The values of these fields become permanent keys">
        Every version adds a row to the ledger, and dropping the index removes none.
      </Notice>
    </ConfirmDialog>
  );
}
