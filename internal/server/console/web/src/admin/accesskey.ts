export const KEYS_PATH = "/v1/admin/keys";

/** An element of /v1/admin/keys. */
export interface AccessKey {
  name: string;
  role: string;
  prefixes: string[];
  expires?: string;
  certificate: boolean;
  /** Set if a secret works besides the certificate. */
  also_secret?: boolean;
  neighbor_proofs?: boolean;
  tenant?: string;
  append_only?: boolean;
  allow_adds?: boolean;
  manage_subjects?: boolean;
  open_tenants?: boolean;
  /** The secret. Only the response to a creation or a rotation has it. */
  key?: string;
}

export const ROLES: Record<string, { summary: string; hasPrefixes?: boolean }> = {
  reader: { summary: "Reads entries and proofs.", hasPrefixes: true },
  writer: { summary: "Reads and writes.", hasPrefixes: true },
  auditor: { summary: "Reads proofs and entries, but no values.", hasPrefixes: true },
  confirmer: { summary: "Audits and confirms the ledger. It cannot decrypt subjects' values." },
  backup: { summary: "Takes backups, and lists the erased and held subjects." },
  monitor: { summary: "Reads metrics and health, and nothing else." },
  maintainer: { summary: "Monitors and maintains the cluster. It cannot read data." },
  operator: { summary: "A maintainer that also adds members, which receive all data." },
  provisioner: { summary: "Creates tenants on unused prefixes, and manages only those tenants." },
  expirer: { summary: "Expires the values of tenants that have a retention, and nothing else." },
  admin: { summary: "Does everything, and manages access keys." },
};

export function pathOf(key: { name: string }): string {
  return `${KEYS_PATH}/${encodeURIComponent(key.name)}`;
}

/** Generates a secret and the hash by which the ledger knows it. It needs a secure context. */
export async function generateSecret(): Promise<{ secret: string; hash: string }> {
  const bytes = crypto.getRandomValues(new Uint8Array(32));
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
  const digits = (of: Uint8Array, radix: number, width: number) =>
    Array.from(of, (byte) => byte.toString(radix).padStart(width, "0")).join("");
  const base32 = digits(bytes, 2, 8)
    .padEnd(260, "0")
    .replace(/.{5}/g, (bits) => "abcdefghijklmnopqrstuvwxyz234567"[parseInt(bits, 2)]);
  return { secret: `scribe_${base32}`, hash: digits(digest, 16, 2) };
}
