// What the user must know before a write.

import { Notice, Time, UserText } from "../ui/index.js";
import type { Book } from "./books.js";
import { Writer } from "./cells.js";
import type { Row } from "./rows.js";
import { Value } from "./value.js";

/** Any node can claim that it lacks a signer, so that claim must not allow unverified writes. */
export function NoSignerRefusal() {
  return (
    <Notice tone="warning" title="No member can sign">
      <p>The console writes only to a ledger that it can verify.</p>
    </Notice>
  );
}

export function BookRefusal({ book }: { book: Book }) {
  return (
    <Notice tone="warning" title="Only a transfer can change this key">
      <p>
        The node reports that the account rules of the book{" "}
        <code>
          <UserText text={book.records} />
        </code>{" "}
        govern it. Make a transfer with <code>scribe pay</code>.
      </p>
    </Notice>
  );
}

export function BalanceWarning() {
  return (
    <Notice tone="warning" title="This key is a balance">
      <p>
        A direct change is no payment: no other balance changes with it, and{" "}
        <code>scribe books</code> reports it. To move an amount, use <code>scribe pay</code>.
      </p>
    </Notice>
  );
}

/** Shows the version that was written while the user was editing. */
export function NewerVersion({ row }: { row: Row }) {
  return (
    <Value key={`${row.seq} ${row.erased}`} row={row}>
      {(subject) => (
        <Notice tone="warning" title={`The newest version is now ${row.seq}`}>
          <p>
            Written by <Writer row={row} /> at <Time value={row.time} />
            {subject && (
              <>
                , with the subject <UserText text={subject} />
              </>
            )}
            . Your draft is kept above.
          </p>
        </Notice>
      )}
    </Value>
  );
}
