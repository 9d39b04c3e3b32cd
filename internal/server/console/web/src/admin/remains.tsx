// Says what stays readable after an erasure, a closing or an expiry.

import { Command, Notice, UserText, plural } from "../ui/index.js";

/** Applies to every erasure and expiry. The node's summary also names the indexes. */
export const ALWAYS_REMAINS =
  "The entries' keys, sizes, times and writers remain readable, as do index fields in clear. No space is freed, and all proofs stay valid.";

export interface Remains {
  summary: string;
}

/** One part of the report of a closing or an expiry, which both walk a tenant's entries. */
export interface SweepPart {
  tenant_hold?: boolean;
  held?: string[];
  other_subjects?: string[];
  unencrypted: number;
  remains?: Remains;
}

export function sumOf<Part>(parts: Part[], count: (part: Part) => number | undefined): number {
  return parts.reduce((sum, part) => sum + (count(part) ?? 0), 0);
}

export function RemainsNotice({ remains }: { remains?: Remains }) {
  return (
    <Notice tone="info" title="What remains readable">
      <p>
        <UserText text={remains?.summary ?? ALWAYS_REMAINS} />
      </p>
    </Notice>
  );
}

/** Lists all that a closing or an expiry leaves readable. `remedy` is the advice about holds. */
export function Leftovers({ parts, remedy }: { parts: SweepPart[]; remedy: string }) {
  const unite = (field: "held" | "other_subjects"): string[] => [
    ...new Set(parts.flatMap((part) => part[field] ?? [])),
  ];
  const unencrypted = sumOf(parts, (part) => part.unencrypted);
  return (
    <>
      {parts.some((part) => part.tenant_hold) ? (
        <Notice tone="warning" title="Still readable: the whole tenant is under a legal hold">
          <p>{remedy}</p>
        </Notice>
      ) : (
        <Readable ids={unite("held")} cause="under a legal hold">
          {remedy}
        </Readable>
      )}
      <Readable ids={unite("other_subjects")} cause="not owned by the tenant">
        They may also have values elsewhere. An admin can erase each by its ID.
      </Readable>
      {unencrypted > 0 && (
        <Notice
          tone="warning"
          title={`Still readable: ${plural(unencrypted, "unencrypted value")}`}
        >
          <p>A value that was written without a subject cannot be erased, and never expires.</p>
        </Notice>
      )}
      <RemainsNotice remains={parts.findLast((part) => part.remains)?.remains} />
    </>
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
