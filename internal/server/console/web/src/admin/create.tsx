import { useState } from "preact/hooks";
import { ApiError } from "../api.js";
import { useSession } from "../session.js";
import { Checkbox, ConfirmDialog, Field, PartialPrefixes, isPartial, plural } from "../ui/index.js";
import { type AccessKey, KEYS_PATH, ROLES } from "./accesskey.js";

const LIFETIME_DAYS = [1, 7, 30, 90, 365];
const DAY_MS = 86_400_000;

type Right = "append_only" | "allow_adds" | "manage_subjects" | "open_tenants";
type Rights = Partial<Record<Right, boolean>>;

interface TextProps {
  value: string;
  onInput(text: string): void;
  hint?: string;
}

export function NameField(props: TextProps) {
  const { value, onInput, hint = "Every entry records the name of its writer." } = props;
  return (
    <Field label="Name" hint={`Letters, digits and . _ @ -. ${hint}`}>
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

export function PrefixesField({ value, onInput, hint }: Required<TextProps>) {
  return (
    <>
      <Field label="Prefixes" hint={`One on each line. ${hint}`}>
        <textarea
          class="mono"
          rows={3}
          spellcheck={false}
          autocapitalize="off"
          value={value}
          onInput={(event) => onInput(event.currentTarget.value)}
        />
      </Field>
      <PartialPrefixes prefixes={toPrefixes(value)} />
    </>
  );
}

export function toPrefixes(lines: string): string[] {
  return lines.split("\n").filter((line) => line !== "");
}

/** Creates an access key. With `tenant`, it is one of that tenant. */
export function CreateKey(props: {
  tenant?: string;
  onIssue(key: AccessKey): void;
  onClose(): void;
}) {
  const { request, may } = useSession();
  const [name, setName] = useState("");
  const [role, setRole] = useState(props.tenant ? "writer" : "reader");
  const [tenantText, setTenantText] = useState(props.tenant ?? "");
  const [rights, setRights] = useState<Rights>({});
  const [lines, setLines] = useState("");
  const [days, setDays] = useState(0);
  const [neighborProofs, setNeighborProofs] = useState(false);
  const [certificate, setCertificate] = useState(false);
  const [extension, setExtension] = useState<{ scope: string; isConfirmed: boolean }>();
  const { summary, hasPrefixes } = ROLES[role];
  const prefixes = hasPrefixes ? toPrefixes(lines) : [];
  const tenant = (hasPrefixes && tenantText.trim()) || undefined;
  // The node asks before a tenant gains a prefix. The answer holds only for what it has asked about.
  const scope = JSON.stringify([tenant, prefixes]);
  const asked = extension?.scope === scope ? extension : undefined;
  const needsTenant = !!props.tenant || !may("administer");
  const roles = Object.keys(ROLES).filter((role) => !needsTenant || ROLES[role].hasPrefixes);
  const offersNeighborProofs = prefixes.length > 0 && !tenant;
  const offered: [Right, string][] = [];
  if (role === "writer") {
    offered.push(["append_only", "Append-only: it cannot overwrite or delete a key"]);
    if (rights.append_only) offered.push(["allow_adds", "Allow adds to balances"]);
    if (!tenant && !needsTenant)
      offered.push(["open_tenants", "Write only under the prefixes of open tenants"]);
  }
  if (tenant && role !== "auditor")
    offered.push(["manage_subjects", "Allow it to hold, release and erase the tenant's subjects"]);

  async function create(): Promise<void> {
    const body = {
      name: name.trim(),
      role,
      prefixes,
      partial_prefix: prefixes.some(isPartial),
      neighbor_proofs: neighborProofs && offersNeighborProofs,
      tenant,
      extend_tenant: asked?.isConfirmed ?? false,
      ...Object.fromEntries(offered.map(([right]) => [right, rights[right]])),
      certificate,
      expires: days ? new Date(Date.now() + days * DAY_MS) : undefined,
    };
    try {
      props.onIssue(await request<AccessKey>(KEYS_PATH, { method: "POST", body }));
    } catch (error) {
      const needsConfirmation = error instanceof ApiError && error.code === "confirmation_required";
      if (needsConfirmation) setExtension({ scope, isConfirmed: false });
      throw error;
    }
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
          {roles.map((role) => (
            <option key={role}>{role}</option>
          ))}
        </select>
      </Field>
      {hasPrefixes && (
        <>
          <Field label="Tenant" hint={!needsTenant && "Optional. A new name creates a tenant."}>
            <input
              required={needsTenant}
              readOnly={!!props.tenant}
              autocomplete="off"
              autocapitalize="off"
              spellcheck={false}
              value={tenantText}
              onInput={(event) => setTenantText(event.currentTarget.value)}
            />
          </Field>
          <PrefixesField
            value={lines}
            onInput={setLines}
            hint={`Without any, the key covers ${tenant || needsTenant ? "the tenant's" : "the whole ledger"}.`}
          />
        </>
      )}
      {offered.map(([right, label]) => (
        <Checkbox
          key={right}
          label={label}
          checked={!!rights[right]}
          onChange={(isOn) => setRights({ ...rights, [right]: isOn })}
        />
      ))}
      {offersNeighborProofs && (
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
      {may("administer") && (
        <Checkbox
          label="Use a client certificate with this name instead of a secret"
          checked={certificate}
          onChange={setCertificate}
        />
      )}
      {asked && (
        <Checkbox
          label="Give the tenant these prefixes permanently"
          checked={asked.isConfirmed}
          onChange={(isConfirmed) => setExtension({ scope, isConfirmed })}
        />
      )}
    </ConfirmDialog>
  );
}
