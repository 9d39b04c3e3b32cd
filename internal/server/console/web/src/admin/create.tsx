import { useState } from "preact/hooks";
import { useSession } from "../session.js";
import { Checkbox, ConfirmDialog, Field, plural } from "../ui/index.js";
import { type AccessKey, KEYS_PATH, ROLES } from "./accesskey.js";

const LIFETIME_DAYS = [1, 7, 30, 90, 365];
const DAY_MS = 86_400_000;

export function NameField({ value, onInput }: { value: string; onInput(name: string): void }) {
  return (
    <Field
      label="Name"
      hint="Letters, digits and . _ @ -. Every entry records the name of its writer."
    >
      <input
        required
        maxLength={64}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </Field>
  );
}

export function CreateKey(props: { onIssue(key: AccessKey): void; onClose(): void }) {
  const { request } = useSession();
  const [name, setName] = useState("");
  const [role, setRole] = useState("reader");
  const [lines, setLines] = useState("");
  const [days, setDays] = useState(0);
  const [neighborProofs, setNeighborProofs] = useState(false);
  const [certificate, setCertificate] = useState(false);
  const { summary, hasPrefixes } = ROLES[role];
  const prefixes = hasPrefixes ? lines.split("\n").filter((line) => line !== "") : [];

  async function create(): Promise<void> {
    const body = {
      name: name.trim(),
      role,
      prefixes,
      neighbor_proofs: neighborProofs && prefixes.length > 0,
      certificate,
      expires: days ? new Date(Date.now() + days * DAY_MS) : undefined,
    };
    props.onIssue(await request<AccessKey>(KEYS_PATH, { method: "POST", body }));
  }

  return (
    <ConfirmDialog
      title="Create an access key"
      action="Create key"
      onConfirm={create}
      onClose={props.onClose}
    >
      <NameField value={name} onInput={setName} />
      <Field label="Role" hint={summary}>
        <select value={role} onChange={(event) => setRole(event.currentTarget.value)}>
          {Object.keys(ROLES).map((role) => (
            <option key={role}>{role}</option>
          ))}
        </select>
      </Field>
      {hasPrefixes && (
        <Field
          label="Prefixes"
          hint="One on each line. Without any, the key covers the whole ledger."
        >
          <textarea
            class="mono"
            rows={3}
            spellcheck={false}
            autocapitalize="off"
            value={lines}
            onInput={(event) => setLines(event.currentTarget.value)}
          />
        </Field>
      )}
      {prefixes.length > 0 && (
        <Checkbox
          label="Allow proofs of completeness for older clients, which reveal neighboring keys"
          checked={neighborProofs}
          onChange={setNeighborProofs}
        />
      )}
      <Field label="Expires">
        <select value={days} onChange={(event) => setDays(Number(event.currentTarget.value))}>
          <option value={0}>Never</option>
          {LIFETIME_DAYS.map((n) => (
            <option key={n} value={n}>
              In {plural(n, "day")}
            </option>
          ))}
        </select>
      </Field>
      <Checkbox
        label="Use a client certificate with this name instead of a secret"
        checked={certificate}
        onChange={setCertificate}
      />
    </ConfirmDialog>
  );
}
