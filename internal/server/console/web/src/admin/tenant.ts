export const TENANTS_PATH = "/v1/admin/tenants";

/** An element of /v1/admin/tenants. */
export interface Tenant {
  name: string;
  prefixes: string[];
  closed: boolean;
  created_by?: string;
  keys: string[];
  hold?: boolean;
  retention?: Retention;
}

export interface Retention {
  months: number;
  /** A shorter retention, which takes effect at `next_at`. */
  next_months?: number;
  next_at?: string;
  expired_before?: string;
  paused?: boolean;
  overdue?: boolean;
}

export function tenantPath(name: string): string {
  return `${TENANTS_PATH}/${encodeURIComponent(name)}`;
}
