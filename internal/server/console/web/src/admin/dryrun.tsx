import { useLoad } from "../load.js";
import { type Session, useSession } from "../session.js";
import {
  Button,
  Dialog,
  ErrorState,
  Facts,
  Loading,
  Notice,
  UserText,
  plural,
  sentence,
} from "../ui/index.js";
import { Leftovers, type SweepPart, sumOf } from "./remains.js";

type When = "due" | "later";

interface Part extends SweepPart {
  preview?: Record<`${When}_${"values" | "current"}`, number>;
}

/** The response of /v1/admin/expiry. */
interface Expiry {
  tenants: Part[];
  blocked?: string;
  delay_days?: number;
  next?: string;
}

/** Shows what the expiry of a tenant would make unreadable, and what would remain. */
export function DryRun({ name, onClose }: { name: string; onClose(): void }) {
  const session = useSession();
  const { value, error, reload } = useLoad((signal) => previewExpiry(session, name, signal), []);
  return (
    <Dialog title={`Dry run of expiry for ${name}`} onClose={onClose}>
      <p>A dry run reads all of the tenant's entries, and changes nothing.</p>
      {error !== undefined && (
        <ErrorState title="The dry run has failed" error={error} retry={reload} />
      )}
      {!value && !error && <Loading label="Counting" />}
      {value && <Report expiry={value} />}
      <div class="row end">
        <Button variant="primary" onClick={onClose}>
          {value ? "Done" : "Cancel"}
        </Button>
      </div>
    </Dialog>
  );
}

/** Requests all parts of a dry run, and returns them as one response. */
async function previewExpiry(
  { request }: Session,
  tenant: string,
  signal: AbortSignal,
): Promise<Expiry> {
  let all: Expiry = { tenants: [] };
  do {
    const body = { tenant, dry_run: true, cursor: all.next };
    const part = await request<Expiry>("/v1/admin/expiry", { method: "POST", body, signal });
    all = { ...all, ...part, tenants: [...all.tenants, ...part.tenants], next: part.next };
  } while (all.next);
  return all;
}

function Report({ expiry }: { expiry: Expiry }) {
  const { tenants: parts, blocked, delay_days: delayDays = 0 } = expiry;
  function describe(when: When): string {
    const values = sumOf(parts, ({ preview }) => preview?.[`${when}_values`]);
    const current = sumOf(parts, ({ preview }) => preview?.[`${when}_current`]);
    if (values === 0) return "No values";
    return `${plural(values, "value")}, including ${plural(current, "current version")}`;
  }
  return (
    <>
      {blocked && (
        <Notice tone="warning" title="Expiry cannot run now">
          <p>
            <UserText text={sentence(blocked)} />
          </p>
        </Notice>
      )}
      {delayDays > 0 && (
        <Notice tone="warning">
          Expiry lags by {plural(delayDays, "day")}, after missed runs or a jump of the clock.
        </Notice>
      )}
      <Facts
        facts={{ "Would expire now": describe("due"), "Will expire later": describe("later") }}
      />
      <Leftovers
        parts={parts}
        remedy="Held values expire only after an admin has released the holds."
      />
    </>
  );
}
