import { Badge, Button, Notice, Table, UserText, plural } from "../ui/index.js";
import type { Description, Namesakes, Target } from "./subjectapi.js";
import { State } from "./subjectstate.js";

interface Props {
  target: Target;
  subject: Description;
  /** The namesakes that an erasure on this page has left. */
  left?: Namesakes;
  onOpen(target: Target): void;
}

/** Offers the other subjects that have the name of the shown one. */
export function NamesakeChoice({ target, subject, left, onOpen }: Props) {
  // The description is newer, but that of a tenant's subject or of an ID has no namesakes.
  const { subjects: readable = [], incomplete } = subject.namesakes ?? left ?? {};
  const all = [...readable, ...(subject.erased_namesakes ?? [])];
  const rows = all.filter((row) => row.subject_id !== subject.subject_id);

  function open({ subject_id, tenant }: (typeof rows)[number]): void {
    // The name without a tenant could lead to a tenant's subject again.
    onOpen(tenant && "subject" in target ? { ...target, tenant } : { subject_id, tenant });
  }

  return (
    <>
      {rows.length > 0 && (
        <>
          <p>These separate subjects have the same name. Open one to hold or erase it.</p>
          <Table
            stacked
            label="Subjects of this name"
            rows={rows}
            rowKey={(row) => row.subject_id}
            columns={[
              { title: "Tenant", cell: ({ tenant }) => <UserText text={tenant ?? "No tenant"} /> },
              {
                title: "State",
                cell: (row) =>
                  "count" in row ? (
                    <span class="row">
                      <Badge tone="warning">{plural(row.count, "readable value")}</Badge>
                      {row.hold && <Badge tone="info">Legal hold</Badge>}
                    </span>
                  ) : (
                    <State status={row} />
                  ),
              },
              {
                title: "Actions",
                kind: "actions",
                cell: (row) => (
                  <Button
                    variant="quiet"
                    aria-label={`Open the subject of ${row.tenant ?? "no tenant"}`}
                    onClick={() => open(row)}
                  >
                    Open
                  </Button>
                ),
              },
            ]}
          />
        </>
      )}
      {incomplete && <Notice tone="warning">More values may have this name: {incomplete}.</Notice>}
    </>
  );
}
