// One action can change access keys, tenants and subjects together, as a closing does. Their lists
// are not polled, because the audit trail records each request for them.

import { useLayoutEffect } from "preact/hooks";

const reloaders = new Set<() => void>();

/** Calls `reload` after the action of every ConfirmDialog. */
export function useChanges(reload: () => void): void {
  useLayoutEffect(() => {
    reloaders.add(reload);
    return () => void reloaders.delete(reload);
  }, [reload]);
}

export function reportChange(): void {
  for (const reload of reloaders) reload();
}
