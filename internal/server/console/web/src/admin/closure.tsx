import { useSession } from "../session.js";
import { Button, ConfirmDialog, Dialog, Facts, Field, UserText, formatCount } from "../ui/index.js";
import { ALWAYS_REMAINS, Leftovers, type SweepPart, sumOf } from "./remains.js";
import { tenantPath } from "./tenant.js";

/** The response to one request to close a tenant. */
interface Part extends SweepPart {
  erased: number;
  pending: number;
  next?: string;
}

export interface Closure {
  name: string;
  parts: Part[];
}

/** Confirms the closure of a tenant, and requests all of its parts. */
export function CloseTenant(props: {
  name: string;
  onReport(closure: Closure): void;
  onClose(): void;
}) {
  const { name } = props;
  const { request } = useSession();
  async function close(): Promise<void> {
    const path = `${tenantPath(name)}/close`;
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
      onConfirm={close}
      onClose={props.onClose}
    >
      <p>
        This revokes all of the tenant's access keys and erases all of its subjects, except those
        under a legal hold. Its prefixes accept no more values. It cannot be undone.
      </p>
      <p>{ALWAYS_REMAINS}</p>
      <p>Keep this page open until the report appears. To resume, close the tenant again.</p>
      <TypeName name={name} />
    </ConfirmDialog>
  );
}

/** Keeps a form from being submitted until the user has typed the name of a tenant. */
export function TypeName({ name }: { name: string }) {
  return (
    <Field label="Type the tenant's name to confirm">
      <input
        required
        pattern={name.replaceAll(".", "\\.")}
        autocomplete="off"
        autocapitalize="off"
      />
    </Field>
  );
}

/** Shows what a closure has erased, and what remains readable. */
export function ClosureReport({ closure, onClose }: { closure: Closure; onClose(): void }) {
  const { name, parts } = closure;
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
          "Subjects erased now": formatCount(sumOf(parts, (part) => part.erased)),
          "Awaiting the destruction of their keys": formatCount(
            sumOf(parts, (part) => part.pending),
          ),
        }}
      />
      <Leftovers
        parts={parts}
        remedy="Once an admin has released the holds, close the tenant again."
      />
      <div class="row end">
        <Button variant="primary" onClick={onClose}>
          Done
        </Button>
      </div>
    </Dialog>
  );
}
