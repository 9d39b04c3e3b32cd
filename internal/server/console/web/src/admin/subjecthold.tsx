// A subject can be under three holds: its own, that of its name without a tenant, and its tenant's.

import type { ComponentChildren } from "preact";
import { ConfirmDialog, Notice } from "../ui/index.js";
import { type Description, type Target, hasValues, isBareName } from "./subjectapi.js";

export interface HoldChange {
  action: "hold" | "release";
  target: Target;
}

/** Returns the hold that a lookup of `target` can still place, if any. */
export function findPlacement(target: Target, subject: Description): HoldChange | undefined {
  // If the lookup has led to a tenant's subject, the target's hold is that of the name.
  const isPlaced = subject.tenant ? subject.name_hold : subject.own_hold;
  return isPlaced ? undefined : { action: "hold", target };
}

/** Returns the release of the subject's own hold, or else that of its name's, if any. */
export function findRelease(target: Target, subject: Description): HoldChange | undefined {
  if (subject.own_hold) {
    return { action: "release", target: { ...target, tenant: subject.tenant ?? target.tenant } };
  }
  if (subject.name_hold && "subject" in target) {
    return { action: "release", target: { subject: target.subject } };
  }
  return undefined;
}

/** Explains the holds that reach beyond one subject. */
export function HoldNotices({ target, subject }: { target: Target; subject: Description }) {
  const holdsOnlyName = subject.own_hold && !hasValues(subject) && !target.tenant;
  return (
    <>
      {(subject.name_hold || holdsOnlyName) && (
        <Notice tone="info">
          The name is under a legal hold in all tenants, which was placed without a tenant.
          {subject.name_hold &&
            "subject_id" in target &&
            " To release that hold, look up the name instead of the ID."}
        </Notice>
      )}
      {subject.tenant_hold && (
        <Notice tone="info">
          The whole tenant is under a legal hold, which you can release under Legal holds. A hold on
          this subject is separate, and outlasts the tenant's.
        </Notice>
      )}
    </>
  );
}

interface Props {
  label: ComponentChildren;
  change: HoldChange;
  onConfirm(): Promise<unknown>;
  onClose(): void;
}

/** Confirms that a hold on a subject is placed or released. */
export function HoldDialog({ label, change, ...dialog }: Props) {
  const scope = isBareName(change.target) && (
    <p>This hold names no tenant, so it covers the name in all tenants.</p>
  );
  if (change.action === "release") {
    return (
      <ConfirmDialog title={<>Release the hold on {label}?</>} action="Release" {...dialog}>
        {scope}
        <p>
          The subject can then be erased and its values can expire, unless another hold covers its
          name or its tenant.
        </p>
      </ConfirmDialog>
    );
  }
  return (
    <ConfirmDialog title={<>Place a hold on {label}?</>} action="Place the hold" {...dialog}>
      {scope}
      <p>
        The subject cannot be erased, and its values do not expire, until an admin releases the
        hold.
      </p>
    </ConfirmDialog>
  );
}
