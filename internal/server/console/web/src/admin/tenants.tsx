import { useEffect, useState } from "preact/hooks";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import {
  Badge,
  Button,
  Card,
  ConfirmDialog,
  ErrorState,
  Field,
  Loading,
  Table,
  UserText,
} from "../ui/index.js";
import { type Closure, CloseTenant, ClosureReport, TENANTS_PATH } from "./closure.js";
import { NameField, PrefixesField, toPrefixes } from "./create.js";
import { Prefixes } from "./prefixes.js";

const PAGE_SIZE = 20;

interface Tenant {
  name: string;
  prefixes: string[];
  closed: boolean;
  created_by?: string;
  keys: string[];
}

interface Page {
  tenants: Tenant[];
  next?: string;
}

interface Props {
  /** Counts the changes of access keys, each of which can change a tenant. */
  keyChanges: number;
  onKeyChange(): void;
  onIssue(tenant: string): void;
  onRevoke(key: string): void;
}

/** Lists, creates and closes tenants. */
export function Tenants({ keyChanges, onKeyChange, onIssue, onRevoke }: Props) {
  const { request } = useSession();
  const [text, setText] = useState("");
  const [{ name, cursor }, show] = useState<{ name?: string; cursor?: string }>({});
  const [isCreating, setIsCreating] = useState(false);
  const [closing, setClosing] = useState<string>();
  const [closure, setClosure] = useState<Closure>();
  async function load(signal: AbortSignal): Promise<Page> {
    const query = new URLSearchParams({ limit: String(PAGE_SIZE), ...(cursor && { cursor }) });
    if (!name) return request(`${TENANTS_PATH}?${query}`, { signal });
    return { tenants: [await request(`${TENANTS_PATH}/${encodeURIComponent(name)}`, { signal })] };
  }
  const { value, error, reload } = useLoad(load, [name, cursor]);
  useEffect(() => void (keyChanges > 0 && reload()), [keyChanges]);
  const find = (event: Event) => {
    event.preventDefault();
    show({ name: text.trim() });
  };
  const onCreate = (created: string) => {
    if (name || cursor || value?.next) show({ name: created });
    reload();
  };

  return (
    <Card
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
      {!!value?.tenants.length && (
        <TenantTable tenants={value.tenants} {...{ onIssue, onRevoke }} onClose={setClosing} />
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
      {closing && (
        <CloseTenant
          name={closing}
          onChange={onKeyChange}
          onReport={setClosure}
          onClose={() => setClosing(undefined)}
        />
      )}
      {closure && !closing && (
        <ClosureReport closure={closure} onClose={() => setClosure(undefined)} />
      )}
    </Card>
  );
}

function TenantTable(
  props: Pick<Props, "onIssue" | "onRevoke"> & { tenants: Tenant[]; onClose(name: string): void },
) {
  return (
    <Table
      label="Tenants"
      rows={props.tenants}
      rowKey={({ name }) => name}
      columns={[
        {
          title: "Name",
          cell: ({ name, closed }) => (
            <div class="row">
              <strong>
                <UserText text={name} />
              </strong>
              {closed && <Badge tone="danger">Closed</Badge>}
            </div>
          ),
        },
        { title: "Prefixes", optional: true, cell: ({ prefixes }) => <Prefixes of={prefixes} /> },
        {
          title: "Created by",
          optional: true,
          cell: (tenant) => <UserText text={tenant.created_by ?? ""} />,
        },
        {
          title: "Access keys",
          cell: ({ name, keys }) =>
            keys.map((key) => (
              <div key={key} class="row">
                <UserText text={key} />
                <Button
                  variant="quiet"
                  aria-label={`Revoke ${key} of ${name}`}
                  onClick={() => props.onRevoke(key)}
                >
                  Revoke
                </Button>
              </div>
            )),
        },
        {
          title: "Actions",
          kind: "actions",
          cell: ({ name, closed }) => (
            <>
              {!closed && (
                <Button
                  variant="quiet"
                  aria-label={`Issue key for ${name}`}
                  onClick={() => props.onIssue(name)}
                >
                  Issue key
                </Button>
              )}
              <Button
                variant="quiet"
                aria-label={`${closed ? "Close again" : "Close"} ${name}`}
                onClick={() => props.onClose(name)}
              >
                {closed ? "Close again" : "Close"}
              </Button>
            </>
          ),
        },
      ]}
    />
  );
}

function CreateTenant({ onCreate, onClose }: { onCreate(name: string): void; onClose(): void }) {
  const { request } = useSession();
  const [name, setName] = useState("");
  const [lines, setLines] = useState("");
  async function create(): Promise<void> {
    const body = { name: name.trim(), prefixes: toPrefixes(lines) };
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
