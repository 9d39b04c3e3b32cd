import { type Session, useSession } from "../session.js";
import { formatAmount } from "../ui/amount.js";
import { Card, Facts, UserText } from "../ui/index.js";
import { type Ledger, useRead, useSignedAnswers } from "../verify/ledger.js";
import { Failure, Verdict } from "../verify/verdict.js";
import { balanceAfter } from "./amounts.js";
import { HELD_SUFFIX, accountOf, findBook, listBooks, readUnit } from "./books.js";
import { type Key, encodeText } from "./keys.js";
import { listVersions } from "./listing.js";
import { type KeyQuery, momentOf } from "./query.js";
import { mapConcurrently, toRow } from "./rows.js";
import { MAX_AUTOMATIC_BYTES, loadValue } from "./value.js";

const COVERAGE = {
  current:
    "Both amounts are from one state of the signed ledger. The unit and its decimal places are the node's claim.",
  inclusion:
    "The amounts are in the ledger. Not proven: that they are the newest, the unit and its decimal places.",
  none: "This is only the node's claim.",
};

/** Shows the amounts of a key that is an account of a book, and otherwise nothing. */
export function AccountCard({ query, inputs }: { query: KeyQuery; inputs: unknown[] }) {
  const session = useSession();
  const { value, error, reload } = useRead(
    (ledger, signal) => readAccount(ledger, session, query, signal),
    inputs,
  );
  const isSigned = useSignedAnswers();
  if (error) return <Failure title="The account could not be read" error={error} retry={reload} />;
  if (!value) return null;
  const { book, unit, available, held, proven } = value;
  const posted = available === undefined || held === undefined ? undefined : available + held;
  const show = (amount?: bigint) =>
    amount === undefined ? undefined : <UserText text={formatAmount(amount, unit)} />;
  return (
    <Card title="Account">
      <p class="coverage">
        <Verdict isSigned={isSigned} proven={proven} /> {COVERAGE[proven ?? "none"]} To check the
        amounts against the transfers, run <code>scribe books</code>.
      </p>
      <Facts
        facts={{
          Available: show(available),
          Held: show(held),
          Posted: show(posted),
          Book: book && <UserText text={book.records} />,
        }}
      />
    </Card>
  );
}

/** Reads an account. An access key that may not read the rules gets its unit, but not its book. */
async function readAccount(ledger: Ledger, session: Session, query: KeyQuery, signal: AbortSignal) {
  if (!ledger.mayReadValues) return undefined;
  const account = accountOf(query.key);
  const unit = await readUnit(ledger, query.key, signal);
  if (!unit.name) return undefined;
  const book = findBook(await listBooks(session, signal), account);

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
  const keys = [account, Uint8Array.of(...account, ...encodeText(HELD_SUFFIX))];
  const results = await mapConcurrently(keys, read);

  const [available, held] = results.map(({ row }) => row);
  const weakest = results.find(({ proven }) => proven !== "current") ?? results[0];
  return {
    book,
    unit,
    available: balanceAfter(available),
    held: balanceAfter(held),
    proven: weakest.proven,
  };
}
