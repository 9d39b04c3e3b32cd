import { useSession } from "../session.js";
import { Badge, Button, Table, UserText } from "../ui/index.js";
import { Prefixes } from "./prefixes.js";
import { RetentionState } from "./retention.js";
import type { Tenant } from "./tenant.js";

export type TenantAction = "retention" | "dry run" | "hold" | "release" | "close";

interface Props {
  tenants: Tenant[];
  onIssue(tenant: string): void;
  onRevoke(key: string): void;
  onAsk(action: TenantAction, name: string): void;
}

/** Reports whether a tenant has a retention, or can still get one. */
function canExpire({ closed, retention }: Pick<Tenant, "closed" | "retention">): boolean {
  return Boolean(retention) || !closed;
}

export function TenantTable({ tenants, onIssue, onRevoke, onAsk }: Props) {
  const isAdmin = useSession().may("administer");
  return (
    <Table
      stacked
      label="Tenants"
      rows={tenants}
      rowKey={({ name }) => name}
      columns={[
        {
          title: "Name",
          cell: ({ name, closed, hold, created_by: creator }) => (
            <>
              <div class="row">
                <strong>
                  <UserText text={name} />
                </strong>
                {closed && <Badge tone="danger">Closed</Badge>}
                {hold && <Badge tone="info">Legal hold</Badge>}
              </div>
              {creator && (
                <p class="muted small">
                  Created by <UserText text={creator} />
                </p>
              )}
            </>
          ),
        },
        { title: "Prefixes", cell: ({ prefixes }) => <Prefixes of={prefixes} /> },
        { title: "Retention", cell: ({ retention }) => <RetentionState retention={retention} /> },
        {
          title: "Access keys",
          cell: ({ name, keys }) =>
            keys.length > 0 && (
              <div>
                {keys.map((key) => (
                  <div key={key} class="tenant-key">
                    <UserText text={key} />
                    <Action
                      text="Revoke"
                      object={`${key} of ${name}`}
                      onClick={() => onRevoke(key)}
                    />
                  </div>
                ))}
              </div>
            ),
        },
        {
          title: "Actions",
          kind: "actions",
          cell: ({ name, closed, hold, retention }) => (
            <div class="tenant-actions">
              {!closed && (
                <Action text="Issue key" object={`for ${name}`} onClick={() => onIssue(name)} />
              )}
              {isAdmin && !closed && (
                <Action
                  text="Retention"
                  object={`of ${name}`}
                  onClick={() => onAsk("retention", name)}
                />
              )}
              {isAdmin && canExpire({ closed, retention }) && (
                <Action
                  text="Dry run"
                  object={`for ${name}`}
                  onClick={() => onAsk("dry run", name)}
                />
              )}
              {isAdmin && (
                <Action
                  text={hold ? "Release" : "Hold"}
                  object={name}
                  onClick={() => onAsk(hold ? "release" : "hold", name)}
                />
              )}
              <Action
                text={closed ? "Close again" : "Close"}
                object={name}
                onClick={() => onAsk("close", name)}
              />
            </div>
          ),
        },
      ]}
    />
  );
}

/** A button of a row. Screen readers announce `object` after its text. */
function Action({ text, object, onClick }: { text: string; object: string; onClick(): void }) {
  return (
    <Button variant="quiet" aria-label={`${text} ${object}`} onClick={onClick}>
      {text}
    </Button>
  );
}
