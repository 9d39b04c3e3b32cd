import { useState } from "preact/hooks";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import { Button, Card, Checkbox, ErrorState, Field, Table, Time } from "../ui/index.js";
import { SUBJECTS_PATH, State, type Status, Subject, type Target } from "./subject.js";

const PAGE_SIZE = 20;

interface Page {
  subjects: (Status & { time: string })[];
  next?: string;
}

/** Looks up a subject, and lists those that were erased or held. No name reaches an address. */
export function Subjects() {
  const { request } = useSession();
  const [text, setText] = useState("");
  const [tenant, setTenant] = useState("");
  const [isId, setIsId] = useState(false);
  const [opened, setOpened] = useState<{ target: Target; count: number }>();
  const [cursor, setCursor] = useState("");
  const query = new URLSearchParams({ limit: String(PAGE_SIZE), ...(cursor && { cursor }) });
  const { value, error, reload } = useLoad(
    (signal) => request<Page>(`${SUBJECTS_PATH}?${query}`, { signal }),
    [cursor],
  );
  const open = (target: Target) => setOpened({ target, count: (opened?.count ?? 0) + 1 });
  const submit = (event: Event) => {
    event.preventDefault();
    open({
      ...(isId ? { subject_id: text.trim() } : { subject: text }),
      tenant: tenant.trim() || undefined,
    });
  };
  return (
    <Card title="Subjects" description="Erase all values of a person, or block that with a hold.">
      <form class="subject-search" onSubmit={submit} autocomplete="off" spellcheck={false}>
        <Field label="Subject">
          <input
            required
            autocapitalize="off"
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </Field>
        <Field label="Owning tenant (optional)">
          <input
            autocapitalize="off"
            value={tenant}
            onInput={(event) => setTenant(event.currentTarget.value)}
          />
        </Field>
        <Button type="submit" icon="search">
          Look up
        </Button>
        <Checkbox label="This is a subject ID" checked={isId} onChange={setIsId} />
      </form>
      {opened && <Subject key={opened.count} target={opened.target} onChange={reload} />}
      {error !== undefined && (
        <ErrorState title="The subjects were not loaded" error={error} retry={reload} />
      )}
      {!!value?.subjects.length && (
        <Table
          label="Subjects that were erased or held"
          rows={value.subjects}
          rowKey={(row) => row.subject_id}
          columns={[
            { title: "Subject ID", cell: (row) => <code>{row.subject_id}</code> },
            { title: "State", cell: (row) => <State status={row} /> },
            { title: "Changed", optional: true, cell: (row) => <Time value={row.time} /> },
            {
              title: "Actions",
              kind: "actions",
              cell: ({ subject_id }) => (
                <Button
                  variant="quiet"
                  aria-label={`Open ${subject_id}`}
                  onClick={() => open({ subject_id })}
                >
                  Open
                </Button>
              ),
            },
          ]}
        />
      )}
      {(cursor || value?.next) && (
        <div class="row end">
          {cursor && <Button onClick={() => setCursor("")}>First page</Button>}
          {value?.next && <Button onClick={() => setCursor(value.next ?? "")}>Next page</Button>}
        </div>
      )}
    </Card>
  );
}
