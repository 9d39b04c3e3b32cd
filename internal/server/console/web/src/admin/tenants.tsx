import { useState } from "preact/hooks";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import {
  Button,
  Card,
  ConfirmDialog,
  ErrorState,
  Field,
  Loading,
  isPartial,
  useChanges,
} from "../ui/index.js";
import { type Closure, CloseTenant, ClosureReport } from "./closure.js";
import { NameField, PrefixesField, toPrefixes } from "./create.js";
import { DryRun } from "./dryrun.js";
import { HoldTenant } from "./hold.js";
import { ExpiryNotice, SetRetention } from "./retention.js";
import { TENANTS_PATH, type Tenant, tenantPath } from "./tenant.js";
import { type TenantAction, TenantTable } from "./tenanttable.js";

const PAGE_SIZE = 20;

interface Page {
  tenants: Tenant[];
  next?: string;
}

interface Props {
  onIssue(tenant: string): void;
  onRevoke(key: string): void;
}

/** Lists and creates tenants, and opens the dialogs of their actions. */
export function Tenants({ onIssue, onRevoke }: Props) {
  const { request } = useSession();
  const [text, setText] = useState("");
  const [{ name, cursor }, show] = useState<{ name?: string; cursor?: string }>({});
  const [isCreating, setIsCreating] = useState(false);
  const [asking, ask] = useState<{ action: TenantAction; name: string }>();
  const [closure, setClosure] = useState<Closure>();
  async function load(signal: AbortSignal): Promise<Page> {
    const query = new URLSearchParams({ limit: String(PAGE_SIZE), ...(cursor && { cursor }) });
    if (!name) return request(`${TENANTS_PATH}?${query}`, { signal });
    return { tenants: [await request(tenantPath(name), { signal })] };
  }
  const { value, error, reload } = useLoad(load, [name, cursor]);
  useChanges(reload);
  const asked = value?.tenants.find((tenant) => tenant.name === asking?.name);
  const dialog = { onClose: () => ask(undefined) };
  const find = (event: Event) => {
    event.preventDefault();
    show({ name: text.trim() });
  };
  const onCreate = (created: string) => {
    if (name || cursor || value?.next) show({ name: created });
  };

  return (
    <Card
      class="access"
      title="Tenants"
      description="A tenant owns its key prefixes permanently, and has its own subjects."
      actions={
        <Button icon="plus" onClick={() => setIsCreating(true)}>
          Create tenant…
        </Button>
      }
    >
      <form class="subject-search" onSubmit={find} autocomplete="off" spellcheck={false}>
        <Field label="Tenant name">
          <input
            required
            autocapitalize="off"
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </Field>
        <Button type="submit" icon="search">
          Find
        </Button>
      </form>
      {error ? (
        <ErrorState title="The tenants were not loaded" error={error} retry={reload} />
      ) : (
        !value && <Loading />
      )}
      {value && <ExpiryNotice tenants={value.tenants} />}
      {!!value?.tenants.length && (
        <TenantTable
          tenants={value.tenants}
          {...{ onIssue, onRevoke }}
          onAsk={(action, name) => ask({ action, name })}
        />
      )}
      {(name || cursor || value?.next) && (
        <div class="row end">
          {(name || cursor) && <Button onClick={() => show({})}>All tenants</Button>}
          {value?.next && (
            <Button onClick={() => show({ cursor: value.next })}>More tenants</Button>
          )}
        </div>
      )}
      {isCreating && <CreateTenant onCreate={onCreate} onClose={() => setIsCreating(false)} />}
      {asking?.action === "retention" && asked && <SetRetention tenant={asked} {...dialog} />}
      {asking?.action === "dry run" && <DryRun name={asking.name} onClose={dialog.onClose} />}
      {asking?.action === "hold" && <HoldTenant name={asking.name} isHeld={false} {...dialog} />}
      {asking?.action === "release" && <HoldTenant name={asking.name} isHeld {...dialog} />}
      {asking?.action === "close" && (
        <CloseTenant name={asking.name} onReport={setClosure} {...dialog} />
      )}
      {closure && !asking && (
        <ClosureReport closure={closure} onClose={() => setClosure(undefined)} />
      )}
    </Card>
  );
}

function CreateTenant({ onCreate, onClose }: { onCreate(name: string): void; onClose(): void }) {
  const { request } = useSession();
  const [name, setName] = useState("");
  const [lines, setLines] = useState("");
  // The ID lets the user confirm again after a lost response, although the name is then taken.
  const [creationId] = useState(() => crypto.getRandomValues(new Uint32Array(4)).join("-"));
  async function create(): Promise<void> {
    const prefixes = toPrefixes(lines);
    const body = {
      name: name.trim(),
      prefixes,
      partial_prefix: prefixes.some(isPartial),
      if_absent: true,
      creation_id: creationId,
    };
    onCreate((await request<Tenant>(TENANTS_PATH, { method: "POST", body })).name);
  }
  return (
    <ConfirmDialog
      title="Create a tenant"
      action="Create tenant"
      onConfirm={create}
      onClose={onClose}
    >
      <NameField value={name} onInput={setName} hint="The name cannot be changed or used again." />
      <PrefixesField
        value={lines}
        onInput={setLines}
        hint="Without any, the tenant owns its name followed by a slash."
      />
    </ConfirmDialog>
  );
}
