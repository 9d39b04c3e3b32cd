import { useState } from "preact/hooks";
import { useSession } from "../session.js";
import { Badge, Command, ConfirmDialog, Field, Notice, Time, plural } from "../ui/index.js";
import { TypeName } from "./closure.js";
import { ALWAYS_REMAINS } from "./remains.js";
import { reword } from "./reword.js";
import { type Retention, type Tenant, tenantPath } from "./tenant.js";

const MAX_MONTHS = 1200;

export function RetentionState({ retention }: { retention?: Retention }) {
  if (!retention) return <span class="muted">Unlimited</span>;
  const {
    months,
    next_months: nextMonths = 0,
    next_at: nextAt,
    expired_before: expiredBefore,
  } = retention;
  return (
    <div>
      <div class="row">
        <span class="nowrap">{plural(months, "month")}</span>
        {retention.paused && <Badge tone="warning">Paused</Badge>}
        {retention.overdue && <Badge tone="danger">Overdue</Badge>}
      </div>
      {nextAt && (
        <p class="muted small">
          {plural(nextMonths, "month")} from <Time value={nextAt} />
        </p>
      )}
      {expiredBefore && (
        <p class="muted small">
          Expired before <Time value={expiredBefore} />
        </p>
      )}
    </div>
  );
}

/** Says what to do if the expiry of any of the tenants is paused or overdue. */
export function ExpiryNotice({ tenants }: { tenants: Tenant[] }) {
  if (tenants.some(({ retention }) => retention?.paused)) {
    return (
      <Notice tone="warning" title="Expiry is paused">
        <p>
          A restore, a recovery or a failover may have lost holds and retentions. An admin must
          replay the holds, check each tenant's months, and then resume expiry.
        </p>
        <Command text="scribe tenant resume-expiry" />
      </Notice>
    );
  }
  if (!tenants.some(({ retention }) => retention?.overdue)) return null;
  return (
    <Notice tone="warning" title="Expiry is overdue">
      <p>Check that this command runs daily and succeeds.</p>
      <Command text="scribe tenant expire --all" />
    </Notice>
  );
}

/** Sets, changes or removes the retention of a tenant. */
export function SetRetention(props: { tenant: Tenant; onClose(): void }) {
  const { name, retention } = props.tenant;
  const { request } = useSession();
  const [text, setText] = useState(String(retention?.months ?? ""));
  const months = Number(text);
  const isShorter = months > 0 && months < (retention?.months ?? 0);

  async function save(): Promise<void> {
    const body = { months, shorten: isShorter };
    try {
      await request(`${tenantPath(name)}/retention`, { method: "POST", body });
    } catch (error) {
      // Another admin has changed the retention. After the reload, the dialog asks to shorten it.
      throw reword(error, 'set "shorten"', "confirm the shortening");
    }
  }

  return (
    <ConfirmDialog
      title={`The retention of ${name}`}
      action={isShorter ? "Shorten the retention" : "Set the retention"}
      danger={isShorter}
      onConfirm={save}
      onClose={props.onClose}
    >
      <p>
        A daily run of <code>scribe tenant expire</code> makes older values permanently unreadable,
        including the current versions of keys. Existing values age from when a retention is first
        set. Values without a subject never expire.
      </p>
      <p>{ALWAYS_REMAINS}</p>
      <Field label="Months" hint="Enter 0 to keep values without a limit.">
        <input
          required
          type="number"
          min={0}
          max={MAX_MONTHS}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </Field>
      {retention?.next_at && !isShorter && (
        <Notice tone="info">This cancels the pending shortening.</Notice>
      )}
      {isShorter && (
        <>
          <Notice tone="warning" title="Values will expire sooner">
            <p>The shorter retention takes effect after seven days.</p>
          </Notice>
          <TypeName name={name} />
        </>
      )}
    </ConfirmDialog>
  );
}
