import { useSession } from "../session.js";
import {
  Button,
  ConfirmDialog,
  Dialog,
  Facts,
  Field,
  Notice,
  UserText,
  formatCount,
  plural,
} from "../ui/index.js";
import { ALWAYS_REMAINS, Leftovers, type SweepPart, sumOf } from "./remains.js";
import { tenantPath } from "./tenant.js";

/** The response to one request to close a tenant. */
interface Part extends SweepPart {
  erased: number;
  pending: number;
  /** Those of the unencrypted versions whose keys have had a subject. */
  plaintext: { count: number; incomplete?: string };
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

/** Warns of the versions that stay readable although they are probably about the erased people. */
function PlaintextNotices({ parts }: { parts: Part[] }) {
  const count = sumOf(parts, (part) => part.plaintext.count);
  const incomplete = parts.find((part) => part.plaintext.incomplete)?.plaintext.incomplete;
  return (
    <>
      {count > 0 && (
        <Notice tone="warning" title={`Still readable: ${plural(count, "version")} in plaintext`}>
          <p>
            Their keys have had a subject, but these versions were written without one, so nothing
            can remove them.
          </p>
        </Notice>
      )}
      {incomplete && (
        <Notice tone="warning" title="Versions in plaintext may remain">
          <p>
            The search for them has failed: <UserText text={incomplete} />. Close the tenant again.
          </p>
        </Notice>
      )}
    </>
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
      <PlaintextNotices parts={parts} />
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
