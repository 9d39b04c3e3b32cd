// Finds the book that governs a key. See docs/reference/format/accounts.md.

import type { Session } from "../session.js";
import type { Key } from "./keys.js";

export const HELD_SUFFIX = "+held";

export interface Book {
  records: string;
  accounts: { prefix: string; suffix?: string; unit?: string }[];
}

/** Returns the books that the access key may see. The list is only the node's claim. */
export async function listBooks({ request }: Session, signal: AbortSignal): Promise<Book[]> {
  return (await request<{ books: Book[] }>("/v1/accounts", { signal })).books;
}

/** Returns the book that has a key as an account or as a record. */
export function findBook(books: Book[], key: Key): Book | undefined {
  const name = nameOf(key);
  return books.find((book) => name.startsWith(book.records) || hasAccount(book, key));
}

export function hasAccount({ accounts }: Book, key: Key): boolean {
  const name = nameOf(key);
  return accounts.some(({ prefix }) => name.startsWith(prefix));
}

/** Returns the unit of an account. All lines that match one key agree on it. */
export function unitOf({ accounts }: Book, account: Key): string | undefined {
  const name = nameOf(account);
  const line = accounts.find(
    ({ prefix, suffix = "", unit }) =>
      unit && name.startsWith(prefix) && name.slice(prefix.length).endsWith(suffix),
  );
  return line?.unit;
}

/** Returns the account whose held amount a key has, or else the key itself. */
export function accountOf(key: Key): Key {
  return nameOf(key).endsWith(HELD_SUFFIX) ? key.subarray(0, -HELD_SUFFIX.length) : key;
}

function nameOf(key: Key): string {
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(key);
}
