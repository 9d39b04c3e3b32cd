// Reads the fields that a server omits if they are empty. These are not methods of `Fields`, because
// that class is part of the evidence page, and a released verifier rejects a page that has changed.

import type { Fields } from "./fields.js";

export function isSet(fields: Fields, name: string): boolean {
  return fields.has(name) && fields.boolean(name);
}

export function countOf(fields: Fields, name: string): number {
  return Number(fields.optionalUint(name) ?? 0);
}

export function textOf(fields: Fields, name: string): string | undefined {
  return fields.string(name, "") || undefined;
}

export function stringsOf(fields: Fields, name: string): string[] {
  return fields.has(name) ? fields.strings(name) : [];
}
