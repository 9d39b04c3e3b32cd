import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import { Card, ErrorState, Table, Time, UserText, formatCount, plural } from "../ui/index.js";

const AUDITS_MS = 5000;

interface Audits {
  tree_size: number;
  audits: { auditor: string; tree_size: number; time: string }[];
}

/** Shows how far behind each auditor is, as the node reports it. */
export function Auditors() {
  const { request } = useSession();
  const load = (signal: AbortSignal) => request<Audits>("/v1/audits?consistency=stale", { signal });
  const { value, error } = useLoad(load, [], AUDITS_MS);
  if (error) return <ErrorState title="The auditors were not listed" error={error} />;
  if (!value) return null;
  return (
    <Card title="Auditors">
      {value.audits.length === 0 ? (
        <p class="muted">No auditor has confirmed anything yet.</p>
      ) : (
        <Table
          label="Auditors"
          rows={value.audits}
          rowKey={(row) => row.auditor}
          columns={[
            {
              title: "Auditor",
              cell: (row) => <UserText text={row.auditor.split("+", 2).join("+")} />,
            },
            {
              title: "Behind by",
              kind: "number",
              cell: (row) => plural(value.tree_size - row.tree_size, "entry", "entries"),
            },
            { title: "Confirmed", kind: "number", cell: (row) => formatCount(row.tree_size) },
            { title: "Last confirmation", cell: (row) => <Time value={row.time} /> },
          ]}
        />
      )}
    </Card>
  );
}
