import { useState } from "preact/hooks";
import { useLoad, useReloadWhile } from "../load.js";
import { useSession } from "../session.js";
import { Button, ErrorState, Table, Time, UserText, useChanges } from "../ui/index.js";
import { HoldTenant } from "./hold.js";
import { SUBJECTS_PATH, type Status, type Target, isPending } from "./subjectapi.js";
import { State } from "./subjectstate.js";

const PAGE_SIZE = 20;
/** The node lists erasures and expiries together, and either can be rare among the others. */
const SCAN_SIZE = 1000;

interface Listed extends Status {
  time: string;
  tenant?: string;
  /** Set if the status is not that of a person. */
  marker?: string;
}

interface Page {
  subjects: Listed[];
  next?: string;
}

interface Props {
  title: string;
  kind: "holds" | "erasures" | "expiries";
  onOpen(target: Target): void;
}

/** Lists the holds of subjects and tenants, the erased people, or those with only expired values. */
export function SubjectList({ title, kind, onOpen }: Props) {
  const { request } = useSession();
  const [start, setStart] = useState<string>();
  const [releasing, setReleasing] = useState<string>();
  const onlyHolds = kind === "holds";

  function isShown(row: Listed): boolean {
    if (onlyHolds) return row.hold;
    if (row.marker || row.erased_through === 0) return false;
    const isErased = !row.expired || row.was_erased;
    return kind === (isErased ? "erasures" : "expiries");
  }

  async function load(signal: AbortSignal): Promise<Page> {
    const subjects: Listed[] = [];
    let cursor = start;
    do {
      const query = new URLSearchParams({ limit: String(onlyHolds ? PAGE_SIZE + 1 : SCAN_SIZE) });
      if (onlyHolds) query.set("held", "1");
      if (cursor) query.set("cursor", cursor);
      const page = await request<Page>(`${SUBJECTS_PATH}?${query}`, { signal });
      subjects.push(...page.subjects.filter(isShown));
      cursor = page.next;
    } while (cursor && subjects.length <= PAGE_SIZE);
    if (subjects.length <= PAGE_SIZE) return { subjects };
    // The node's cursor is the ID of the last subject.
    return { subjects: subjects.slice(0, PAGE_SIZE), next: subjects[PAGE_SIZE - 1].subject_id };
  }

  function actionOf({ subject_id, tenant, marker }: Listed) {
    if (!marker) {
      return (
        <Button
          variant="quiet"
          aria-label={`Open ${subject_id}`}
          onClick={() => onOpen({ subject_id, tenant })}
        >
          Open
        </Button>
      );
    }
    return (
      tenant && (
        <Button
          variant="quiet"
          aria-label={`Release the hold on ${tenant}`}
          onClick={() => setReleasing(tenant)}
        >
          Release
        </Button>
      )
    );
  }

  const loaded = useLoad(load, [start]);
  const { value, error, reload } = loaded;
  useReloadWhile(!!value?.subjects.some((row) => !row.marker && isPending(row)), loaded);
  useChanges(reload);
  return (
    <>
      {error !== undefined && (
        <ErrorState title={`${title} were not loaded`} error={error} retry={reload} />
      )}
      {!!value?.subjects.length && (
        <>
          <h3>{title}</h3>
          <Table
            stacked
            label={title}
            rows={value.subjects}
            rowKey={(row) => row.subject_id}
            columns={[
              {
                title: "Subject ID",
                cell: (row) =>
                  row.marker ? <strong>Whole tenant</strong> : <code>{row.subject_id}</code>,
              },
              onlyHolds && {
                title: "Tenant",
                cell: ({ tenant }) =>
                  tenant ? <UserText text={tenant} /> : <span class="muted">Any, or unknown</span>,
              },
              { title: "State", cell: (row) => <State status={row} /> },
              { title: "Changed", cell: (row) => <Time value={row.time} /> },
              { title: "Actions", kind: "actions", cell: actionOf },
            ]}
          />
        </>
      )}
      {(start || value?.next) && (
        <nav class="row end" aria-label={title}>
          {start && <Button onClick={() => setStart(undefined)}>First page</Button>}
          {value?.next && <Button onClick={() => setStart(value.next)}>Next page</Button>}
        </nav>
      )}
      {releasing && <HoldTenant name={releasing} isHeld onClose={() => setReleasing(undefined)} />}
    </>
  );
}
