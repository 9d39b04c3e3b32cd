import { useState } from "preact/hooks";
import { saveFile } from "../browse/save.js";
import { useLoad, useReloadWhile } from "../load.js";
import { useSession } from "../session.js";
import {
  Button,
  ErrorState,
  Facts,
  Loading,
  Notice,
  UserText,
  formatCount,
  useAction,
  useChanges,
} from "../ui/index.js";
import { EraseDialog } from "./erase.js";
import { NamesakeChoice } from "./namesakes.js";
import { Plaintext } from "./plaintext.js";
import { Records } from "./records.js";
import { RemainsNotice } from "./remains.js";
import {
  type Description,
  type Erasure,
  SUBJECTS_PATH,
  type Target,
  describeSubject,
  fetchReceipt,
  hasValues,
  isBareName,
  isPending,
  isUnknownSubject,
} from "./subjectapi.js";
import {
  type HoldChange,
  HoldDialog,
  HoldNotices,
  findPlacement,
  findRelease,
} from "./subjecthold.js";
import { ErasureNotices, State } from "./subjectstate.js";

type Question = "erase" | HoldChange;

interface Props {
  target: Target;
  onOpen(target: Target): void;
}

/** Loads one subject, and carries out the actions on it. */
export function Subject({ target, onOpen }: Props) {
  const session = useSession();
  const loaded = useLoad((signal) => describeSubject(session, target, signal), []);
  const { value, error, reload } = loaded;
  useReloadWhile(!!value && [value, ...(value.erased_namesakes ?? [])].some(isPending), loaded);
  useChanges(reload);
  const [asking, ask] = useState<Question>();
  const [erasure, setErasure] = useState<Erasure>();

  const post = <T,>(action: string, body: object) =>
    session.request<T>(`${SUBJECTS_PATH}/${action}`, { method: "POST", body });
  const erase = (isOnePerson: boolean) =>
    post<Erasure>("erase", { ...target, all_prefixes: isOnePerson || undefined }).then(setErasure);

  const label = <UserText text={"subject" in target ? target.subject : target.subject_id} />;
  const dialog = { label, onClose: () => ask(undefined) };
  // The node knows a subject without values only for as long as it is held.
  const isReleased = !!value?.own_hold && !hasValues(value) && isUnknownSubject(error);
  return (
    <div class="stack">
      {isReleased && <Notice tone="ok">The hold is released.</Notice>}
      {error !== undefined && !isReleased && (
        <ErrorState title="The subject was not loaded" error={error} retry={reload} />
      )}
      {!value && !error && <Loading />}
      {value && !error && (
        <Details target={target} subject={value} erasure={erasure} onAsk={ask} onOpen={onOpen} />
      )}
      {asking === "erase" && <EraseDialog target={target} onConfirm={erase} {...dialog} />}
      {typeof asking === "object" && (
        <HoldDialog
          change={asking}
          onConfirm={() => post(asking.action, asking.target)}
          {...dialog}
        />
      )}
    </div>
  );
}

interface DetailsProps extends Props {
  subject: Description;
  /** The response to an erasure on this page. */
  erasure?: Erasure;
  onAsk(question: Question): void;
}

/** Shows the status of a subject, and what its erasure has left. */
function Details(props: DetailsProps) {
  const { target, subject, erasure, onOpen } = props;
  const tenant = subject.tenant ?? target.tenant;
  const hasNamesakes = !!(subject.namesakes ?? subject.erased_namesakes);
  const isKnown = hasValues(subject) || subject.hold;
  const erasedIds = listErased(subject, erasure);
  return (
    <>
      <Facts
        facts={{
          Name: "subject" in target ? <UserText text={target.subject} /> : undefined,
          Tenant: tenant,
          ...(isKnown && {
            ID: <code>{subject.subject_id}</code>,
            State: <State status={subject} />,
            "Encryption keys": formatCount(subject.live_keys),
          }),
        }}
      />
      {!isKnown && !hasNamesakes && (
        <Notice tone="warning">
          No value has this subject, and it is not under a legal hold. Names are case-sensitive.
        </Notice>
      )}
      <NamesakeChoice target={target} subject={subject} left={erasure?.left} onOpen={onOpen} />
      <ErasureNotices subject={subject} />
      {erasedIds.length > 0 && (
        <>
          <Plaintext
            key={[...erasedIds, subject.erased_through].join()}
            targets={erasedIds.map((id) => ({ subject_id: id }))}
          />
          <RemainsNotice remains={erasure?.remains} />
        </>
      )}
      <HoldNotices target={target} subject={subject} />
      <Actions {...props} />
      {hasValues(subject) && (
        <Records
          key={subject.erased_through}
          // Without a tenant, the name would be ambiguous if tenants have it too.
          target={tenant ? { ...target, tenant } : { subject_id: subject.subject_id }}
          showsPlaintext={subject.erased_through === 0}
        />
      )}
    </>
  );
}

/** Returns the sorted IDs of the subjects of this name that have erased or expired values. */
function listErased(subject: Description, erasure?: Erasure): string[] {
  const erased = [
    ...(subject.erased_through > 0 ? [subject] : []),
    ...(subject.erased_namesakes ?? []),
    ...(erasure ? [erasure, ...(erasure.reached ?? [])] : []),
  ];
  return [...new Set(erased.map((each) => each.subject_id))].sort();
}

function Actions({ target, subject, erasure, onAsk }: DetailsProps) {
  const session = useSession();
  const download = useAction(async () => {
    const id = (erasure ?? subject).subject_id;
    const receipt = await fetchReceipt(session, id, erasure);
    // That module loads the SDK, which this page otherwise does not need.
    const { formatReceipt } = await import("../verify/keys.js");
    saveFile(`erasure-${id}.json`, [await formatReceipt(receipt, session)]);
  });
  const namesakes = isBareName(target) ? (subject.namesakes?.subjects ?? []) : [];
  const isErasable = hasValues(subject) || namesakes.some((other) => other.shared);
  const isHoldable = hasValues(subject) || namesakes.length > 0;
  const placement = isHoldable ? findPlacement(target, subject) : undefined;
  const release = findRelease(target, subject);
  return (
    <>
      <div class="row">
        {isErasable && (
          <Button icon="trash" disabled={subject.hold} onClick={() => onAsk("erase")}>
            Erase…
          </Button>
        )}
        {placement && (
          <Button icon="lock" onClick={() => onAsk(placement)}>
            Place a hold…
          </Button>
        )}
        {release && (
          <Button icon="unlock" onClick={() => onAsk(release)}>
            Release the hold…
          </Button>
        )}
        {(erasure ?? subject).erased_through > 0 && (
          <Button icon="download" busy={download.isBusy} onClick={download.run}>
            Download the receipt
          </Button>
        )}
      </div>
      {download.error !== undefined && <ErrorState title="No receipt" error={download.error} />}
    </>
  );
}
