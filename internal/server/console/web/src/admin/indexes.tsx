import { useState } from "preact/hooks";
import type { IndexField } from "scribe-ledger";
import { useLoad } from "../load.js";
import { href } from "../router.js";
import { useSession } from "../session.js";
import {
  Badge,
  Button,
  Card,
  ConfirmDialog,
  EmptyState,
  ErrorState,
  Loading,
  Table,
  UserText,
  formatCount,
  useChanges,
} from "../ui/index.js";
import { AddIndex, INDEXES_PATH } from "./addindex.js";

const POLL_MS = 2000;

const CAUSES = {
  not_json: "not JSON",
  missing_field: "missing field",
  wrong_type: "wrong type",
  too_long: "too long",
  encrypted: "encrypted",
};

/** An element of the response of /v1/index. */
interface Index {
  name: string;
  prefix?: string;
  prefix_b64?: string;
  fields: IndexField[];
  state: "building" | "ready";
  supplement?: "building" | "ready";
  progress: number;
  documents: number;
  skipped: Record<string, number>;
}

export function Indexes() {
  const { request } = useSession();
  const [isAdding, setIsAdding] = useState(false);
  const [dropping, setDropping] = useState<string>();
  const [rebuilding, setRebuilding] = useState<string>();
  const { value, error, reload } = useLoad(
    (signal) => request<{ indexes: Index[] }>("/v1/index", { signal }),
    [],
    POLL_MS,
  );
  useChanges(reload);
  return (
    <Card
      title="Indexes"
      actions={
        <Button icon="plus" onClick={() => setIsAdding(true)}>
          Add index…
        </Button>
      }
    >
      {error ? (
        <ErrorState title="The indexes were not loaded" error={error} retry={reload} />
      ) : (
        !value && <Loading />
      )}
      {value?.indexes.length === 0 && (
        <EmptyState icon="search" title="No indexes">
          <p>
            An index finds JSON values by their fields, and proves whether an answer is complete.
          </p>
        </EmptyState>
      )}
      {!!value?.indexes.length && (
        <IndexTable indexes={value.indexes} onRebuild={setRebuilding} onDrop={setDropping} />
      )}
      {isAdding && <AddIndex onClose={() => setIsAdding(false)} />}
      {rebuilding && (
        <ConfirmDialog
          title={`Rebuild ${rebuilding}?`}
          action="Rebuild"
          onConfirm={() =>
            request(INDEXES_PATH, {
              method: "POST",
              body: { name: rebuilding, rebuild: true },
            })
          }
          onClose={() => setRebuilding(undefined)}
        >
          <p>
            Queries will find or count the skipped versions. The index keeps answering meanwhile.
          </p>
        </ConfirmDialog>
      )}
      {dropping && (
        <ConfirmDialog
          title={`Drop ${dropping}?`}
          action="Drop"
          danger
          onConfirm={() => request(`${INDEXES_PATH}/${dropping}`, { method: "DELETE" })}
          onClose={() => setDropping(undefined)}
        >
          <p>
            Queries of this index fail from now on. No space is freed, because its rows remain in
            the ledger. Adding it again writes all rows again.
          </p>
        </ConfirmDialog>
      )}
    </Card>
  );
}

function IndexTable({
  indexes,
  onRebuild,
  onDrop,
}: {
  indexes: Index[];
  onRebuild(name: string): void;
  onDrop(name: string): void;
}) {
  return (
    <Table
      stacked
      label="Indexes"
      rows={indexes}
      rowKey={({ name }) => name}
      columns={[
        {
          title: "Name",
          cell: ({ name }) => <a href={href("browse", { view: "index", index: name })}>{name}</a>,
        },
        { title: "Prefix", cell: (index) => <Prefix index={index} /> },
        {
          title: "Fields",
          cell: ({ fields }) => (
            <div class="row">
              {fields.map(({ path, type }) => (
                <code class="prefix">
                  <UserText text={`${path}:${type}`} />
                </code>
              ))}
            </div>
          ),
        },
        {
          title: "State",
          cell: ({ state, supplement, progress }) =>
            state === "ready" && supplement === "building" ? (
              <Badge tone="info">Rebuilding: {Math.floor(progress * 100)}%</Badge>
            ) : state === "ready" && !supplement ? (
              <Badge tone="warning">Ready, omits skipped versions</Badge>
            ) : state === "ready" ? (
              <Badge tone="ok">Ready</Badge>
            ) : (
              <Badge tone="info">Building: {Math.floor(progress * 100)}%</Badge>
            ),
        },
        {
          title: "Indexed versions",
          kind: "number",
          cell: ({ documents }) => formatCount(documents),
        },
        { title: "Skipped versions", cell: (index) => <Skipped index={index} /> },
        {
          title: "Actions",
          kind: "actions",
          cell: ({ name, state, supplement }) => (
            <>
              {state === "ready" && !supplement && (
                <Button
                  variant="quiet"
                  aria-label={`Rebuild ${name}`}
                  onClick={() => onRebuild(name)}
                >
                  Rebuild
                </Button>
              )}
              <Button variant="quiet" aria-label={`Drop ${name}`} onClick={() => onDrop(name)}>
                Drop
              </Button>
            </>
          ),
        },
      ]}
    />
  );
}

function Prefix({ index: { prefix, prefix_b64: encoded = "" } }: { index: Index }) {
  const text = prefix || Uint8Array.from(atob(encoded), (c) => c.charCodeAt(0));
  if (text.length === 0) return <span class="muted">Whole ledger</span>;
  return (
    <code class="prefix">
      <UserText text={text} />
    </code>
  );
}

function Skipped({ index: { skipped } }: { index: Index }) {
  const causes = Object.entries(CAUSES).filter(([cause]) => skipped[cause] > 0);
  if (causes.length === 0) return <span class="muted">None</span>;
  return (
    <div class="row">
      {causes.map(([cause, words]) => (
        <Badge tone="warning">{`${formatCount(skipped[cause])} ${words}`}</Badge>
      ))}
    </div>
  );
}
