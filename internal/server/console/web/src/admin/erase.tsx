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
  /** `allPrefixes` is set if the user has stated that the name is one person everywhere. */
  onConfirm(allPrefixes: boolean): Promise<void>;
  onClose(): void;
}

const UNCHECKED: WriterPrefixes = { prefixes: [], incomplete: "the request has failed" };

/** Confirms an erasure, once the node has said whether the name may stand for several people. */
export function EraseDialog({ label, reached, findWriters, onConfirm, onClose }: Props) {
  const { value, error } = useLoad(findWriters, []);
  const writers = error ? UNCHECKED : value;
  return (
    <ConfirmDialog
      title={<>Erase {label}?</>}
      action="Erase"
      danger
      disabled={!writers}
      onConfirm={() => onConfirm(!!writers && needsStatement(writers))}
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

/** Reports whether the user must state that the values belong to one person. */
function needsStatement({ prefixes, incomplete }: WriterPrefixes): boolean {
  return prefixes.length >= 2 || !!incomplete;
}

function WritersWarning(writers: WriterPrefixes) {
  if (!needsStatement(writers)) return null;
  const places = writers.prefixes.map((place) => `${place.prefix} (${place.writers.join(", ")})`);
  return (
    <>
      {places.length >= 2 ? (
        <Notice tone="warning" title="The name may stand for different people">
          <p>
            The subject has values under the prefixes of several writers, such as{" "}
            <UserText text={places.join(", ")} />. All of them will be erased.
          </p>
        </Notice>
      ) : (
        <Notice tone="warning">
          Whether the name stands for different people could not be checked:{" "}
          <UserText text={writers.incomplete ?? ""} />.
        </Notice>
      )}
      <label class="checkbox">
        <input type="checkbox" required />
        These values belong to one person
      </label>
    </>
  );
}
