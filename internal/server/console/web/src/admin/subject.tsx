import { useState } from "preact/hooks";
import { saveFile } from "../browse/save.js";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import {
  Badge,
  Button,
  ConfirmDialog,
  ErrorState,
  Facts,
  Loading,
  Notice,
  Time,
  UserText,
  formatCount,
  useAction,
} from "../ui/index.js";
import { useChanges } from "./changes.js";
import { EraseDialog, type WriterPrefixes } from "./erase.js";
import { Records } from "./records.js";
import { type Remains, RemainsNotice } from "./remains.js";

export const SUBJECTS_PATH = "/v1/admin/subjects";

export type Target = ({ subject: string } | { subject_id: string }) & { tenant?: string };

interface Namesakes {
  subjects: { subject_id: string; tenant?: string; count: number; shared?: boolean }[];
  incomplete?: string;
}

interface Description extends Status {
  tenant?: string;
  tenant_hold?: boolean;
  live_keys: number;
  destroy_at?: string;
  namesakes?: Namesakes;
  writer_prefixes?: WriterPrefixes;
}

export interface Status {
  subject_id: string;
  erased_through: number;
  destroyed_through: number;
  hold: boolean;
  /** Indicates that the last erasure was an expiry. */
  expired?: boolean;
  /** Indicates that the person was erased before that expiry. */
  was_erased?: boolean;
}

/** The response to an erasure. Only its receipt proves the subject's name. */
interface Erasure {
  receipt?: object;
  left?: Namesakes;
  remains?: Remains;
}

/** Shows the status of one subject, and the actions that it allows. */
export function Subject({ target }: { target: Target }) {
  const { request } = useSession();
  const post = <T,>(action: string, options: object = {}) =>
    request<T>(`${SUBJECTS_PATH}/${action}`, { method: "POST", body: { ...target, ...options } });
  const { value, error, reload } = useLoad(() => post<Description>("describe"), []);
  const [action, setAction] = useState<"erase" | "hold" | "release">();
  const [erasure, setErasure] = useState<Erasure>();
  const onChange = useChanges(reload);
  const download = useAction(async () => {
    const id = value?.subject_id;
    const receipt = erasure?.receipt ?? (await request<object>(`/v1/proof/erasure/${id}`));
    saveFile(`erasure-${id}.json`, [JSON.stringify(receipt, null, 2), "\n"]);
  });
  if (error) return <ErrorState title="The subject was not loaded" error={error} retry={reload} />;
  if (!value) return <Loading />;

  const label = <UserText text={"subject" in target ? target.subject : target.subject_id} />;
  const confirm = async (action: string, options?: object) => {
    try {
      const result = await post<Erasure>(action, options);
      if (action === "erase") setErasure(result);
    } finally {
      onChange();
    }
  };
  const findWriters = async (signal: AbortSignal) => {
    const body = { ...target, writer_prefixes: true };
    const path = `${SUBJECTS_PATH}/describe`;
    const description = await request<Description>(path, { method: "POST", body, signal });
    return description.writer_prefixes ?? { prefixes: [] };
  };
  const dialog = { onConfirm: () => confirm(action ?? ""), onClose: () => setAction(undefined) };
  const namesakes = erasure?.left ?? value.namesakes;
  const others = namesakes?.subjects.filter((other) => other.subject_id !== value.subject_id) ?? [];
  const reached = others.filter((other) => other.shared).map((other) => other.tenant);
  return (
    <div class="stack">
      <Facts
        facts={{
          Name: "subject" in target ? label : undefined,
          Tenant: value.tenant ?? target.tenant,
          ID: <code>{value.subject_id}</code>,
          State: <State status={value} />,
          "Encryption keys": formatCount(value.live_keys),
        }}
      />
      {(others.length > 0 || namesakes?.incomplete) && (
        <Notice tone="warning">
          {others.map(({ subject_id, tenant, count }) => (
            <p key={subject_id}>
              Readable values of the same name{" "}
              {tenant ? `in the tenant ${tenant}` : `without a tenant (ID ${subject_id})`}:{" "}
              {formatCount(count)}
            </p>
          ))}
          {namesakes?.incomplete && <p>More values may have this name: {namesakes.incomplete}.</p>}
        </Notice>
      )}
      {value.live_keys === 0 && value.erased_through === 0 && !namesakes && (
        <Notice tone="warning">
          No value has this subject. Check the spelling: names are case-sensitive.
        </Notice>
      )}
      {value.erased_through > value.destroyed_through && (
        <Notice tone="info">
          {value.expired ? "The older values have expired." : "The values are erased."} Their keys
          will be destroyed{" "}
          {value.destroy_at ? (
            <>
              at <Time value={value.destroy_at} />
            </>
          ) : (
            "when the key store allows it"
          )}
          .
        </Notice>
      )}
      {value.live_keys > 0 && value.erased_through > 0 && (
        <Notice tone="info">
          {value.expired
            ? "Only older values have expired. The newer ones are readable."
            : "Values that were written after the last erasure are readable."}
        </Notice>
      )}
      {value.erased_through > 0 && <RemainsNotice remains={erasure?.remains} />}
      {value.tenant_hold && (
        <Notice tone="info">
          The whole tenant is under a legal hold. A hold on this subject is separate, and outlasts
          the tenant's.
        </Notice>
      )}
      <div class="row">
        <Button icon="trash" disabled={value.hold} onClick={() => setAction("erase")}>
          Erase…
        </Button>
        {/* Under a tenant's hold, the node does not say whether the subject has its own. */}
        {(!value.hold || value.tenant_hold) && (
          <Button icon="lock" onClick={() => setAction("hold")}>
            Place a hold…
          </Button>
        )}
        {value.hold && (
          <Button icon="unlock" onClick={() => setAction("release")}>
            Release the hold…
          </Button>
        )}
        {value.erased_through > 0 && (
          <Button icon="download" busy={download.isBusy} onClick={download.run}>
            Download the receipt
          </Button>
        )}
      </div>
      {download.error !== undefined && <ErrorState title="No receipt" error={download.error} />}
      <Records
        key={value.erased_through}
        target={{ ...target, tenant: value.tenant ?? target.tenant }}
      />
      {action === "erase" && (
        <EraseDialog
          label={label}
          reached={reached}
          findWriters={findWriters}
          onConfirm={(allPrefixes) => confirm("erase", allPrefixes ? { all_prefixes: true } : {})}
          onClose={dialog.onClose}
        />
      )}
      {action === "hold" && (
        <ConfirmDialog title={<>Place a hold on {label}?</>} action="Place the hold" {...dialog}>
          <p>
            The subject cannot be erased, and its values do not expire, until an admin releases the
            hold.
          </p>
        </ConfirmDialog>
      )}
      {action === "release" && (
        <ConfirmDialog title={<>Release the hold on {label}?</>} action="Release" {...dialog}>
          <p>
            The subject can then be erased and its values can expire, unless its tenant is held.
          </p>
        </ConfirmDialog>
      )}
    </div>
  );
}

export function State({ status }: { status: Status }) {
  const { erased_through: erased, destroyed_through: destroyed, hold, expired } = status;
  const isComplete = erased > 0 && erased === destroyed;
  const isErased = expired ? status.was_erased : isComplete;
  return (
    <span class="row">
      {erased === 0 && !hold && <Badge>Not erased</Badge>}
      {erased > destroyed && (
        <Badge tone="warning">{expired ? "Expiry" : "Erasure"} in progress</Badge>
      )}
      {isErased && <Badge tone="danger">Erased</Badge>}
      {expired && isComplete && <Badge>Older values expired</Badge>}
      {hold && <Badge tone="info">Legal hold</Badge>}
    </span>
  );
}
