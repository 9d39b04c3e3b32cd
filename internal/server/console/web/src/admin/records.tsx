import { useState } from "preact/hooks";
import { saveFile } from "../browse/save.js";
import { useSession } from "../session.js";
import {
  Button,
  ErrorState,
  Notice,
  Table,
  Time,
  UserText,
  plural,
  useAction,
} from "../ui/index.js";

const SHOWN_ROWS = 20;

interface Listed {
  seq: number;
  time: string;
  op: string;
  key?: string;
  key_b64?: string;
  subject_id?: string;
}

/** Lists a person's records for an access request, and the versions of their keys that no erasure affects. */
export function Records({ target }: { target: object }) {
  const { request } = useSession();
  const [found, setFound] = useState<{ records: Listed[]; plaintext: Listed[] }>();
  const list = async (path: string, body?: object) => {
    const entries: Listed[] = [];
    for (let cursor: string | undefined = ""; cursor !== undefined;) {
      const page: { entries: Listed[]; next?: string } = await request(
        `${path}limit=1000${cursor && "&cursor=" + encodeURIComponent(cursor)}`,
        body && { method: "POST", body },
      );
      entries.push(...page.entries);
      cursor = page.next;
    }
    return entries;
  };
  const search = useAction(async () => {
    const records = await list("/v1/subjects/records?", target);
    const plaintext: Listed[] = [];
    for (const key of new Set(records.map(escapeKey))) {
      const versions = await list(`/v1/history/${key}?`);
      plaintext.push(...versions.filter((e) => e.op === "put" && !e.subject_id));
    }
    setFound({ records, plaintext });
  });
  const download = () =>
    saveFile("records.ndjson", found?.records.map((e) => JSON.stringify(e) + "\n") ?? []);
  return (
    <div class="stack">
      <div class="row">
        <Button icon="search" busy={search.isBusy} onClick={search.run}>
          List the records
        </Button>
        {!!found?.records.length && (
          <Button icon="download" onClick={download}>
            Download the records
          </Button>
        )}
      </div>
      {search.error !== undefined && <ErrorState title="No records" error={search.error} />}
      {found && (
        <Notice tone="info">
          The server lists {plural(found.records.length, "record")}. This list is not proven.
        </Notice>
      )}
      <Versions label="The first records" rows={found?.records} />
      {!!found?.plaintext.length && (
        <Notice tone="warning">
          Their keys also have {plural(found.plaintext.length, "version")} without a subject, which
          no erasure affects.
        </Notice>
      )}
      <Versions label="The first versions without a subject" rows={found?.plaintext} />
    </div>
  );
}

function Versions({ label, rows }: { label: string; rows?: Listed[] }) {
  if (!rows?.length) return null;
  return (
    <Table
      stacked
      label={label}
      rows={rows.slice(0, SHOWN_ROWS)}
      rowKey={(row) => String(row.seq)}
      columns={[
        { title: "Seq", cell: (row) => row.seq },
        { title: "Key", cell: (row) => <UserText text={row.key ?? escapeKey(row)} /> },
        { title: "Written", cell: (row) => <Time value={row.time} /> },
      ]}
    />
  );
}

function escapeKey({ key, key_b64 = "" }: Listed): string {
  if (key !== undefined) return encodeURIComponent(key);
  return [...atob(key_b64)]
    .map((c) => "%" + c.charCodeAt(0).toString(16).padStart(2, "0"))
    .join("");
}
