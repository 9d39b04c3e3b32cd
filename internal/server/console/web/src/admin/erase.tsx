import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import { ConfirmDialog, Field, Loading, Notice, UserText } from "../ui/index.js";
import { ALWAYS_REMAINS } from "./remains.js";
import { reword } from "./reword.js";
import { type Description, type Target, describeSubject, isBareName } from "./subjectapi.js";

const ONE_PERSON = "These values belong to one person";

interface Props {
  label: ComponentChildren;
  target: Target;
  /** `isOnePerson` is set if the user has stated that the name is one person everywhere. */
  onConfirm(isOnePerson: boolean): Promise<void>;
  onClose(): void;
}

/** What an erasure would reach. */
interface Reach {
  /** The tenants whose subjects of the same name it erases, and those whose subjects it leaves. */
  erased: string[];
  left: string[];
  /** Those of `erased` whose legal hold prevents the erasure. */
  held: string[];
  /** The prefixes of the values with their writers, one for each set of writers. */
  places: string[];
  /** Says why it may reach more. */
  incomplete?: string;
}

const UNCHECKED: Reach = {
  erased: [],
  left: [],
  held: [],
  places: [],
  incomplete: "the request has failed",
};

/** Confirms an erasure, once the node has said whether the name may stand for several people. */
export function EraseDialog({ label, target, onConfirm, onClose }: Props) {
  const session = useSession();
  // The number of times that the node has asked for the user's statement, after all.
  const [demands, setDemands] = useState(0);
  const describe = (signal: AbortSignal) =>
    describeSubject(session, { ...target, writer_prefixes: true }, signal);
  const { value, error } = useLoad(describe, [demands]);
  const reach = error ? UNCHECKED : value && toReach(target, value);
  const needsStatement = !!reach && (demands > 0 || isAmbiguous(reach) || !!reach.incomplete);

  async function erase(): Promise<void> {
    // The statement lets the node erase every tenant's subject, also one that is newer than the dialog.
    if (needsStatement && !error) {
      const now = toReach(target, await describe(new AbortController().signal));
      if (now.erased.some((tenant) => !reach.erased.includes(tenant))) {
        setDemands(demands + 1);
        throw new Error(
          "another tenant has this name now, so nothing was erased; check the list again",
        );
      }
    }

    try {
      await onConfirm(needsStatement);
    } catch (error) {
      const reworded = reword(error, "set all_prefixes", `tick "${ONE_PERSON}"`);
      if (reworded !== error) setDemands(demands + 1);
      throw reworded;
    }
  }

  return (
    <ConfirmDialog
      title={<>Erase {label}?</>}
      action="Erase"
      danger
      disabled={!reach || reach.held.length > 0}
      onConfirm={erase}
      onClose={onClose}
    >
      <p>
        This destroys the subject's encryption keys. Every version of its values becomes unreadable,
        also in archives. It cannot be undone.
      </p>
      <p>
        A backup keeps the keys until its next update, and can be used to read the values until
        then.
      </p>
      <p>Versions that were written without a subject cannot be erased. {ALWAYS_REMAINS}</p>
      {reach ? <ReachNotices reach={reach} /> : <Loading label="Checking who wrote the values" />}
      {needsStatement && (
        <label class="checkbox">
          <input type="checkbox" required />
          {ONE_PERSON}
        </label>
      )}
      <Field label="Type erase to confirm">
        <input required pattern="erase" autocomplete="off" autocapitalize="off" />
      </Field>
    </ConfirmDialog>
  );
}

function toReach(target: Target, { namesakes, writer_prefixes: writers }: Description): Reach {
  const others = isBareName(target) ? (namesakes?.subjects ?? []) : [];
  const tenantsOf = (matches: (other: (typeof others)[number]) => unknown) =>
    others.filter(matches).flatMap((other) => other.tenant ?? []);
  return {
    erased: tenantsOf(({ shared }) => shared),
    left: tenantsOf(({ shared }) => !shared),
    held: tenantsOf(({ shared, hold }) => shared && hold),
    places: writers?.prefixes.map((each) => `${each.prefix} (${each.writers.join(", ")})`) ?? [],
    incomplete: writers?.incomplete,
  };
}

/** Reports whether the name may stand for different people. */
function isAmbiguous({ erased, places }: Reach): boolean {
  return erased.length >= 2 || places.length >= 2;
}

function nameTenants(tenants: string[]): string {
  return `the ${tenants.length === 1 ? "tenant" : "tenants"} ${tenants.join(", ")}`;
}

function ReachNotices({ reach }: { reach: Reach }) {
  const { erased, left, held, places, incomplete } = reach;
  if (held.length > 0) {
    return (
      <Notice tone="warning" title="A legal hold prevents this erasure">
        The name is held in {nameTenants(held)}. Release that hold, or open and erase each other
        subject of this name.
      </Notice>
    );
  }
  return (
    <>
      {erased.length > 0 && <p>This includes its values in {nameTenants(erased)}.</p>}
      {left.length > 0 && (
        <p>
          It leaves the subjects of this name in {nameTenants(left)}, which only the tenant's own
          access keys have written to.
        </p>
      )}
      {places.length >= 2 && (
        <Notice tone="warning" title="The name may stand for different people">
          <p>
            The subject has values under the prefixes of several writers, such as{" "}
            <UserText text={places.join(", ")} />. All of them will be erased.
          </p>
        </Notice>
      )}
      {incomplete && (
        <Notice tone="warning">
          The check of whom the name stands for is incomplete: <UserText text={incomplete} />.
        </Notice>
      )}
    </>
  );
}
