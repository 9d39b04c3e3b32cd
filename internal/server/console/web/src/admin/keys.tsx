import { useState } from "preact/hooks";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import {
  Badge,
  Button,
  Card,
  Command,
  ConfirmDialog,
  Dialog,
  EmptyState,
  ErrorState,
  Loading,
  Table,
  Time,
  UserText,
  useChanges,
  usePaging,
} from "../ui/index.js";
import { type AccessKey, KEYS_PATH, pathOf } from "./accesskey.js";
import { CreateKey } from "./create.js";
import { Prefixes } from "./prefixes.js";
import { Protect, RotateKey } from "./secrets.js";
import { Tenants } from "./tenants.js";

type Asking =
  | { action: "protect" }
  | { action: "create"; tenant?: string }
  | { action: "rotate"; key: AccessKey }
  | { action: "revoke"; key: { name: string } };

/** Manages the access keys, and shows the tenants, which share their dialogs. */
export function AccessKeys() {
  const { identity, request } = useSession();
  const [asking, ask] = useState<Asking>();
  const [issued, setIssued] = useState<AccessKey>();
  const { value, error, reload } = useLoad(
    (signal) => request<{ keys: AccessKey[] }>(KEYS_PATH, { signal }),
    [],
  );
  const { rows, controls } = usePaging(value?.keys ?? []);
  useChanges(reload);
  const dialog = { onClose: () => ask(undefined), onIssue: setIssued };

  const card = (
    <Card
      class="access"
      title="Access keys"
      actions={
        identity.protected && (
          <Button variant="primary" icon="plus" onClick={() => ask({ action: "create" })}>
            Create key…
          </Button>
        )
      }
    >
      {error ? (
        <ErrorState title="The access keys were not loaded" error={error} retry={reload} />
      ) : (
        !value && <Loading />
      )}
      {!identity.protected && value && (
        <EmptyState icon="unlock" title="This ledger is open">
          <p>
            Anyone who can reach a node can read, write and administer it. The first access key
            protects it.
          </p>
          <Button variant="primary" onClick={() => ask({ action: "protect" })}>
            Protect the ledger…
          </Button>
        </EmptyState>
      )}
      {rows.length > 0 && <KeyTable keys={rows} ask={ask} />}
      {controls}
      {asking?.action === "protect" && <Protect onClose={dialog.onClose} />}
      {asking?.action === "create" && <CreateKey tenant={asking.tenant} {...dialog} />}
      {asking?.action === "rotate" && <RotateKey accessKey={asking.key} {...dialog} />}
      {asking?.action === "revoke" && (
        <ConfirmDialog
          title={`Revoke ${asking.key.name}?`}
          action="Revoke"
          danger
          onConfirm={() => request(pathOf(asking.key), { method: "DELETE" })}
          onClose={dialog.onClose}
        >
          <p>
            Every client that uses this key loses access immediately
            {asking.key.name === identity.name && ", and you are signed out"}. This cannot be
            undone.
          </p>
        </ConfirmDialog>
      )}
      {issued?.key && !asking && (
        <Dialog title={`The secret of ${issued.name}`} onClose={() => setIssued(undefined)}>
          <p>Copy it now. It is shown only once, because the ledger stores only its hash.</p>
          <Command text={issued.key} label="Copy secret" />
          <div class="row end">
            <Button variant="primary" onClick={() => setIssued(undefined)}>
              Done
            </Button>
          </div>
        </Dialog>
      )}
    </Card>
  );
  return (
    <>
      {card}
      {identity.protected && (
        <Tenants
          onIssue={(tenant) => ask({ action: "create", tenant })}
          onRevoke={(name) => ask({ action: "revoke", key: { name } })}
        />
      )}
    </>
  );
}

function KeyTable({ keys, ask }: { keys: AccessKey[]; ask(asking: Asking): void }) {
  const { identity } = useSession();
  return (
    <Table
      stacked
      label="Access keys"
      rows={keys}
      rowKey={(key) => key.name}
      columns={[
        {
          title: "Name",
          cell: (key) => (
            <div class="row">
              <strong>
                <UserText text={key.name} />
              </strong>
              {key.name === identity.name && <Badge tone="info">You</Badge>}
              {key.certificate && <Badge>Certificate{key.also_secret && " and secret"}</Badge>}
              {key.expires && Date.parse(key.expires) < Date.now() && (
                <Badge tone="warning">Expired</Badge>
              )}
            </div>
          ),
        },
        keys.some((key) => key.tenant) && {
          title: "Tenant",
          cell: (key) => key.tenant && <UserText text={key.tenant} />,
        },
        {
          title: "Role",
          cell: (key) => (
            <div class="row">
              {key.role}
              {key.append_only && <Badge>Append-only</Badge>}
              {key.open_tenants && <Badge>Open tenants only</Badge>}
              {key.allow_adds && <Badge>Adds</Badge>}
              {key.manage_subjects && <Badge>Manages subjects</Badge>}
            </div>
          ),
        },
        {
          title: "Prefixes",
          cell: (key) => (
            <Prefixes of={key.prefixes}>
              {key.prefixes.length === 0 && <span class="muted">{describeScope(key)}</span>}
              {key.neighbor_proofs && <Badge>Neighbor proofs</Badge>}
            </Prefixes>
          ),
        },
        {
          title: "Expires",
          cell: (key) =>
            key.expires ? <Time value={key.expires} /> : <span class="muted">Never</span>,
        },
        {
          title: "Actions",
          kind: "actions",
          cell: (key) => (
            <>
              <Button
                variant="quiet"
                aria-label={`Rotate ${key.name}`}
                onClick={() => ask({ action: "rotate", key })}
              >
                Rotate
              </Button>
              <Button
                variant="quiet"
                aria-label={`Revoke ${key.name}`}
                onClick={() => ask({ action: "revoke", key })}
              >
                Revoke
              </Button>
            </>
          ),
        },
      ]}
    />
  );
}

/** Returns the scope of an access key that has no prefixes. */
function describeScope({ role }: AccessKey): string {
  if (role === "provisioner") return "Its own tenants";
  if (role === "monitor") return "Metrics and health";
  return role === "expirer" ? "Tenants with a retention" : "Whole ledger";
}
