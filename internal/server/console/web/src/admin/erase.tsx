import type { ComponentChildren } from "preact";
import { useLoad } from "../load.js";
import { ConfirmDialog, Field, Loading, Notice, UserText } from "../ui/index.js";
import { ALWAYS_REMAINS } from "./remains.js";

/** The prefixes under which an erasure would reach values, one for each set of writers. */
export interface WriterPrefixes {
  prefixes: { prefix: string; writers: string[] }[];
  incomplete?: string;
}

interface Props {
  label: ComponentChildren;
  /** The tenants whose values of the same name the erasure reaches too. */
  reached: (string | undefined)[];
  findWriters(signal: AbortSignal): Promise<WriterPrefixes>;
  onConfirm(): Promise<void>;
  onClose(): void;
}

const UNCHECKED: WriterPrefixes = { prefixes: [], incomplete: "the request has failed" };

/** Confirms an erasure, once the node has said whether the name may stand for several people. */
export function EraseDialog({ label, reached, findWriters, ...dialog }: Props) {
  const { value, error } = useLoad(findWriters, []);
  const writers = error ? UNCHECKED : value;
  return (
    <ConfirmDialog
      title={<>Erase {label}?</>}
      action="Erase"
      danger
      disabled={!writers}
      {...dialog}
    >
      <p>
        This destroys the subject's encryption keys. Every version of its values becomes unreadable,
        also in archives. It cannot be undone.
      </p>
      <p>
        A backup keeps the keys until its next update, and can be used to read the values until
        then.
      </p>
      {reached.length === 1 && <p>This includes its values in the tenant {reached[0]}.</p>}
      <p>{ALWAYS_REMAINS}</p>
      {writers ? (
        <WritersWarning {...writers} />
      ) : (
        <Loading label="Checking who wrote the values" />
      )}
      <Field label="Type erase to confirm">
        <input required pattern="erase" autocomplete="off" autocapitalize="off" />
      </Field>
    </ConfirmDialog>
  );
}

function WritersWarning({ prefixes, incomplete }: WriterPrefixes) {
  if (prefixes.length >= 2) {
    const places = prefixes.map(({ prefix, writers }) => `${prefix} (${writers.join(", ")})`);
    return (
      <>
        <Notice tone="warning" title="The name may stand for different people">
          <p>
            The subject has values under the prefixes of several writers, such as{" "}
            <UserText text={places.join(", ")} />. All of them will be erased.
          </p>
        </Notice>
        <label class="checkbox">
          <input type="checkbox" required />
          These values belong to one person
        </label>
      </>
    );
  }
  if (!incomplete) return null;
  return (
    <Notice tone="warning">
      Whether the name stands for different people could not be checked:{" "}
      <UserText text={incomplete} />.
    </Notice>
  );
}
