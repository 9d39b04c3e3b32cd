import { useSession } from "../session.js";
import { ConfirmDialog } from "../ui/index.js";
import { tenantPath } from "./tenant.js";

interface Props {
  name: string;
  isHeld: boolean;
  onClose(): void;
}

/** Places a legal hold on a tenant, or releases the hold that it has. */
export function HoldTenant({ name, isHeld, onClose }: Props) {
  const { request } = useSession();
  const path = `${tenantPath(name)}/${isHeld ? "release" : "hold"}`;
  const dialog = { onConfirm: () => request(path, { method: "POST" }), onClose };
  if (isHeld) {
    return (
      <ConfirmDialog title={`Release the hold on ${name}?`} action="Release" danger {...dialog}>
        <p>
          The tenant's subjects can then be erased, and the next expiry makes all values unreadable
          that are past their retention. Holds on single subjects remain.
        </p>
      </ConfirmDialog>
    );
  }
  return (
    <ConfirmDialog title={`Place a hold on ${name}?`} action="Place the hold" {...dialog}>
      <p>
        Until an admin releases the hold, no value of the tenant expires or can be erased, even by
        closing the tenant. This includes people who have no values yet.
      </p>
    </ConfirmDialog>
  );
}
