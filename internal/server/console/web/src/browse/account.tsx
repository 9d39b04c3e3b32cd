import { type Session, useSession } from "../session.js";
import { Card, Facts, UserText } from "../ui/index.js";
import { type Ledger, useRead, useSignedAnswers } from "../verify/ledger.js";
import { Failure, Verdict } from "../verify/verdict.js";
import { balanceAfter } from "./amounts.js";
import { type Book, HELD_SUFFIX, accountOf, hasAccount, listBooks, unitOf } from "./books.js";
import { decodeText } from "./formats.js";
import { type Key, encodeText } from "./keys.js";
import { listVersions } from "./listing.js";
import { type KeyQuery, momentOf } from "./query.js";
import { mapConcurrently, toRow } from "./rows.js";
import { MAX_AUTOMATIC_BYTES, loadValue } from "./value.js";

/** Only the ledger writes under this name. Another writer's entry of that key is no rules. */
const RULES_PRINCIPAL = ":accounts";

const COVERAGE = {
  current: "The rules with the unit, and both amounts, are from one state of the signed ledger.",
  inclusion: "The rules and the amounts are in the ledger. Not proven: that they are the newest.",
  none: "This is only the node's claim.",
};

/** Shows the unit and the amounts of a key that is an account of a book, and otherwise nothing. */
export function AccountCard({ query, inputs }: { query: KeyQuery; inputs: unknown[] }) {
  const session = useSession();
  const { value, error, reload } = useRead(
    (ledger, signal) => readAccount(ledger, session, query, signal),
    inputs,
  );
  const isSigned = useSignedAnswers();
  if (error)
    return <Failure title="The account rules could not be read" error={error} retry={reload} />;
  if (!value) return null;
  const { book, unit, available, held, proven } = value;
  const posted = available === undefined || held === undefined ? undefined : available + held;
  return (
    <Card title="Account">
      <p class="coverage">
        <Verdict isSigned={isSigned} proven={proven} /> {COVERAGE[proven ?? "none"]} To check the
        amounts against the transfers, run <code>scribe books</code>.
      </p>
      <Facts
        facts={{
          Unit: unit && <UserText text={unit} />,
          Available: available?.toString(),
          Held: held?.toString(),
          Posted: posted?.toString(),
          Book: <UserText text={book.records} />,
        }}
      />
    </Card>
  );
}

/** Reads an account. The node's list only names the book, whose rules then come from the ledger. */
async function readAccount(ledger: Ledger, session: Session, query: KeyQuery, signal: AbortSignal) {
  if (!ledger.mayReadValues) return undefined;
  const account = accountOf(query.key);
  const listed = (await listBooks(session, signal)).find((book) => hasAccount(book, account));
  if (!listed) return undefined;

  // A hold moves an amount between two keys, so all reads must have one state.
  const moment = momentOf(query);
  const size = (await ledger.verified?.checkpoint({ signal }))?.size;
  if (size && !moment.asOfTime) moment.asOf ??= size - 1n;
  const read = async (key: Key) => {
    const { rows, proven } = await listVersions(ledger, key, moment, 1, signal);
    const row = rows.at(0);
    if (!row || row.subjectId || row.size > MAX_AUTOMATIC_BYTES) return { row, proven };
    return { row: toRow(row, await loadValue(ledger, row, signal)), proven };
  };
  const keys = [
    encodeText(`${listed.records}+rules`),
    account,
    Uint8Array.of(...account, ...encodeText(HELD_SUFFIX)),
  ];
  const results = await mapConcurrently(keys, read);

  const [rules, available, held] = results.map(({ row }) => row);
  if (rules?.op !== "put" || rules.principal !== RULES_PRINCIPAL || !rules.value) return undefined;
  const book = JSON.parse(decodeText(rules.value) ?? "") as Book;
  if (!hasAccount(book, account)) return undefined;
  const weakest = results.find(({ proven }) => proven !== "current") ?? results[0];
  return {
    book,
    unit: unitOf(book, account),
    available: balanceAfter(available),
    held: balanceAfter(held),
    proven: weakest.proven,
  };
}
