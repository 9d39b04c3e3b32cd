// Reads and shows lists of versions, without proofs.

import { type RequestOptions, request } from "../api.js";
import type { Session } from "../session.js";
import { Button, Loading, Table, Time, UserText } from "../ui/index.js";

export interface Version {
  seq: number;
  time: string;
  op: string;
  key?: string;
  key_b64?: string;
  subject_id?: string;
}

/** Yields the pages of a list, each with the headers of its response. */
export async function* readPages(
  session: Session,
  path: string,
  params: Record<string, string>,
  options: RequestOptions & { signal: AbortSignal },
): AsyncGenerator<{ entries: Version[]; headers: Headers }> {
  let headers = new Headers();
  const send: Session["fetch"] = async (url, init) => {
    const response = await session.fetch(url, init);
    headers = response.headers;
    return response;
  };

  let cursor: string | undefined;
  do {
    options.signal.throwIfAborted();
    const query = new URLSearchParams({ ...params, limit: "1000", ...(cursor && { cursor }) });
    const page: { entries: Version[]; next?: string } = await request(
      send,
      `${path}?${query}`,
      options,
    );
    yield { entries: page.entries, headers };
    cursor = page.next;
  } while (cursor);
}

/** Returns a version's key escaped for a path. */
export function escapeKey({ key, key_b64 = "" }: Version): string {
  if (key !== undefined) return encodeURIComponent(key);
  return [...atob(key_b64)]
    .map((c) => "%" + c.charCodeAt(0).toString(16).padStart(2, "0"))
    .join("");
}

export function Progress({ label, onCancel }: { label: string; onCancel(): void }) {
  return (
    <div class="row">
      <Loading label={label} />
      <Button onClick={onCancel}>Cancel</Button>
    </div>
  );
}

export function Versions({ label, rows }: { label: string; rows: Version[] }) {
  if (rows.length === 0) return null;
  return (
    <Table
      stacked
      label={label}
      rows={rows}
      rowKey={(row) => String(row.seq)}
      columns={[
        { title: "Seq", cell: (row) => row.seq },
        { title: "Key", cell: (row) => <UserText text={row.key ?? escapeKey(row)} /> },
        { title: "Written", cell: (row) => <Time value={row.time} /> },
      ]}
    />
  );
}
