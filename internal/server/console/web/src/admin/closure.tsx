import { useSession } from "../session.js";
import {
  Button,
  Command,
  ConfirmDialog,
  Dialog,
  Facts,
  Field,
  Notice,
  UserText,
  formatCount,
  plural,
} from "../ui/index.js";

export const TENANTS_PATH = "/v1/admin/tenants";

/** The response to one request to close a tenant. */
interface Part {
  erased: number;
  pending: number;
  held: string[];
  other_subjects: string[];
  unencrypted: number;
  next?: string;
}

export interface Closure {
  name: string;
  parts: Part[];
}

/** Confirms the closure of a tenant, and requests all of its parts. */
export function CloseTenant(props: {
  name: string;
  /** Also called after a failure, which may follow the revocation of the access keys. */
  onChange(): void;
  onReport(closure: Closure): void;
  onClose(): void;
}) {
  const { name } = props;
  const { request } = useSession();
  async function close(): Promise<void> {
    const path = `${TENANTS_PATH}/${encodeURIComponent(name)}/close`;
    const parts: Part[] = [];
    let cursor: string | undefined;
    do {
      const query = cursor ? `?${new URLSearchParams({ cursor })}` : "";
      const part = await request<Part>(path + query, { method: "POST" });
      parts.push(part);
      cursor = part.next;
    } while (cursor);
    props.onReport({ name, parts });
  }
  return (
    <ConfirmDialog
      title={
        <>
          Close the tenant <UserText text={name} />?
        </>
      }
      action="Close the tenant"
      danger
      onConfirm={() => close().finally(props.onChange)}
      onClose={props.onClose}
    >
      <p>
        This revokes all of the tenant's access keys and erases all of its subjects, except those
        under a legal hold. Its prefixes accept no more values. It cannot be undone.
      </p>
      <p>Keep this page open until the report appears. To resume, close the tenant again.</p>
      <Field label="Type the tenant's name to confirm">
        <input
          required
          pattern={name.replaceAll(".", "\\.")}
          autocomplete="off"
          autocapitalize="off"
        />
      </Field>
    </ConfirmDialog>
  );
}

/** Shows what a closure has erased, and what remains readable. */
export function ClosureReport({ closure, onClose }: { closure: Closure; onClose(): void }) {
  const { name, parts } = closure;
  const sum = (field: "erased" | "pending" | "unencrypted") =>
    parts.reduce((n, part) => n + part[field], 0);
  const unite = (field: "held" | "other_subjects") => [...new Set(parts.flatMap((p) => p[field]))];
  const [held, others, unencrypted] = [unite("held"), unite("other_subjects"), sum("unencrypted")];
  return (
    <Dialog
      title={
        <>
          The tenant <UserText text={name} /> is closed
        </>
      }
      onClose={onClose}
    >
      <Facts
        facts={{
          "Subjects erased now": formatCount(sum("erased")),
          "Awaiting the destruction of their keys": formatCount(sum("pending")),
        }}
      />
      <Readable ids={held} cause="under a legal hold">
        Once an admin has released the holds, close the tenant again.
      </Readable>
      <Readable ids={others} cause="not owned by the tenant">
        They may also have values elsewhere. An admin can erase each by its ID.
      </Readable>
      {unencrypted > 0 && (
        <Notice
          tone="warning"
          title={`Still readable: ${plural(unencrypted, "unencrypted value")}`}
        >
          <p>A value that was written without a subject cannot be erased.</p>
        </Notice>
      )}
      {held.length + others.length + unencrypted === 0 && (
        <Notice tone="ok">No value under the tenant's prefixes is readable.</Notice>
      )}
      <p>The entries' keys, sizes, times and writers remain, and all proofs stay valid.</p>
      <div class="row end">
        <Button variant="primary" onClick={onClose}>
          Done
        </Button>
      </div>
    </Dialog>
  );
}

function Readable({ ids, cause, children }: { ids: string[]; cause: string; children: string }) {
  if (ids.length === 0) return null;
  return (
    <>
      <Notice tone="warning" title={`Still readable: ${plural(ids.length, "subject")} ${cause}`}>
        <p>{children}</p>
      </Notice>
      <Command text={ids.join(" ")} label={`Copy the IDs of the subjects ${cause}`} />
    </>
  );
}
