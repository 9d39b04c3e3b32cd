// The node's routes about subjects, and their responses.

import { ApiError } from "../api.js";
import type { Session } from "../session.js";
import type { Remains } from "./remains.js";

export const SUBJECTS_PATH = "/v1/admin/subjects";

export type Target = ({ subject: string } | { subject_id: string }) & { tenant?: string };

export interface Status {
  subject_id: string;
  erased_through: number;
  destroyed_through: number;
  hold: boolean;
  /** Indicates that the last erasure was an expiry. */
  expired?: boolean;
  /** Indicates that the person was erased before that expiry. */
  was_erased?: boolean;
}

/** The subjects of the same name that have readable values. */
export interface Namesakes {
  /** An erasure of the name without a tenant reaches those that are `shared`. */
  subjects: {
    subject_id: string;
    tenant?: string;
    count: number;
    shared?: boolean;
    hold?: boolean;
  }[];
  incomplete?: string;
}

/** The prefixes under which an erasure would reach values, one for each set of writers. */
export interface WriterPrefixes {
  prefixes: { prefix: string; writers: string[] }[];
  incomplete?: string;
}

export interface Description extends Status {
  /** Set if a name without a tenant stands for this tenant's subject, which is then described. */
  tenant?: string;
  own_hold?: boolean;
  name_hold?: boolean;
  tenant_hold?: boolean;
  live_keys: number;
  destroy_at?: string;
  namesakes?: Namesakes;
  erased_namesakes?: (Status & { tenant?: string })[];
  writer_prefixes?: WriterPrefixes;
}

/** The response to an erasure. Only its receipt proves the subject's name. */
export interface Erasure extends Status {
  receipt?: { subject?: string; salt?: string };
  reached?: { subject_id: string }[];
  left?: Namesakes;
  remains?: Remains;
}

/** Reports whether the keys of an erasure or an expiry are not destroyed yet. */
export function isPending(status: Status): boolean {
  return status.erased_through > status.destroyed_through;
}

/** Reports whether a subject has, or has had, values of its own. */
export function hasValues(subject: Description): boolean {
  return subject.live_keys > 0 || subject.erased_through > 0;
}

/** Reports whether a target is a name without a tenant, which concerns that name in all tenants. */
export function isBareName(target: Target): boolean {
  return "subject" in target && !target.tenant;
}

export function isUnknownSubject(error: unknown): boolean {
  return error instanceof ApiError && error.code === "subject_not_found";
}

/** Describes a subject. An unknown name is an error only if no other subject has that name. */
export async function describeSubject(
  { request }: Session,
  body: Target & { writer_prefixes?: boolean },
  signal: AbortSignal,
): Promise<Description> {
  const path = `${SUBJECTS_PATH}/describe`;
  try {
    return await request<Description>(path, { method: "POST", body, signal });
  } catch (error) {
    if (!isUnknownSubject(error) || !("subject" in body)) throw error;

    const search = { ...body, namesakes: true };
    const found = await request<Description>(path, { method: "POST", body: search, signal });
    if (!found.namesakes?.subjects.length && !found.erased_namesakes) throw error;
    return found;
  }
}

/** Returns the newest receipt of a subject, with the proof of its name if `erasure` has that. */
export async function fetchReceipt(
  { request }: Session,
  id: string,
  erasure?: Erasure,
): Promise<object> {
  if (erasure?.receipt && !isPending(erasure)) return erasure.receipt;
  const receipt = await request<object>(`/v1/proof/erasure/${id}`);
  return { ...receipt, subject: erasure?.receipt?.subject, salt: erasure?.receipt?.salt };
}
