// Finds the book that governs a key. See docs/reference/format/accounts.md.

import { InvalidArgumentError, type Unit } from "scribe-ledger";
import type { Session } from "../session.js";
import type { Ledger } from "../verify/ledger.js";
import type { Key } from "./keys.js";

export const HELD_SUFFIX = "+held";

export interface Book {
  records: string;
  accounts: { prefix: string }[];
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

function hasAccount({ accounts }: Book, key: Key): boolean {
  const name = nameOf(key);
  return accounts.some(({ prefix }) => name.startsWith(prefix));
}

/** Returns the unit of an account or of its held amount. It is only the node's claim. */
export async function readUnit({ plain }: Ledger, key: Key, signal: AbortSignal): Promise<Unit> {
  try {
    return await plain.unit(key, { signal });
  } catch (error) {
    // No URL can name the keys "." and "..".
    if (error instanceof InvalidArgumentError) return {};
    throw error;
  }
}

/** Returns the account whose held amount a key has, or else the key itself. */
export function accountOf(key: Key): Key {
  return nameOf(key).endsWith(HELD_SUFFIX) ? key.subarray(0, -HELD_SUFFIX.length) : key;
}

function nameOf(key: Key): string {
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(key);
}
