import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Fetch } from "scribe-ledger";
import type { RequestOptions } from "./api.js";

export type Permission =
  | "inspect" // entries without their values, and proofs of single entries
  | "inspect_neighbors" // proofs of the newest version, of histories and of ranges
  | "inspect_all" // data that reveals keys anywhere in the ledger
  | "read_stored" // values without decryption, which the console does not show
  | "read"
  | "write"
  | "observe" // metrics and health, which are not enough for any page
  | "operate"
  | "add_members"
  | "back_up"
  | "provision" // tenants and their access keys
  | "administer";

/** The response of /v1/whoami. It has no name if the caller is anonymous. */
export interface Identity {
  protected: boolean;
  /** Absent if the ledger is not protected. */
  reserved_prefix?: string;
  name?: string;
  role?: string;
  /** Absent if all keys are allowed. */
  prefixes?: string[];
  neighbor_proofs?: boolean;
  expires?: string;
  permissions: Permission[];
}

/** The signed-in user. Pages are mounted again when it changes. */
export interface Session {
  identity: Identity;
  may(permission: Permission): boolean;
  /** Adds the credentials, and ends the session if the node rejects them. Give it to the SDK. */
  fetch: Fetch;
  /** Calls a JSON route that the SDK does not cover. It throws an ApiError. */
  request<T>(path: string, options?: RequestOptions): Promise<T>;
  /** Continues with another access key. It throws an ApiError if the node rejects the key. */
  signIn(accessKey: string): Promise<void>;
  /** Forgets the access key. It is absent if the browser supplies the credentials, or none. */
  signOut?: () => void;
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  return useContext(SessionContext) as Session; // Pages are rendered only inside a session.
}
