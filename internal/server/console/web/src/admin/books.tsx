import type { Unit } from "scribe-ledger";
import { useLoad } from "../load.js";
import { useSession } from "../session.js";
import { formatAmount } from "../ui/amount.js";
import { plural } from "../ui/format.js";
import {
  Badge,
  Card,
  EmptyState,
  ErrorState,
  Loading,
  Table,
  UserText,
  usePaging,
} from "../ui/index.js";
import { Prefixes } from "./prefixes.js";

/** The unit or the bounds of the accounts whose keys have a prefix and a suffix. */
interface AccountLine {
  prefix: string;
  suffix?: string;
  unit?: string;
  /** The decimal places of that unit, in the whole book. */
  scale?: number;
  /** A decimal integer, or "none". */
  min?: string;
  max?: string;
}

interface Book {
  records: string;
  accounts: AccountLine[];
  decided_by?: string;
  set_by?: string;
}

/** /v1/accounts. Closed and dropped books are named by the prefixes of their records. */
interface BookList {
  books: Book[];
  closed?: string[];
  dropped?: string[];
}

/** Lists the books with their account rules. */
export function Books() {
  const { request } = useSession();
  const { value, error, reload } = useLoad(
    (signal) => request<BookList>("/v1/accounts", { signal }),
    [],
  );
  const { books = [], closed = [], dropped = [] } = value ?? {};
  const withoutRules = dropped.map((records): Book => ({ records, accounts: [] }));
  const { rows, controls } = usePaging([...books, ...withoutRules]);
  return (
    <Card
      title="Books"
      description={
        <>
          The account rules as this node reports them. An admin edits them with{" "}
          <code>scribe accounts set</code>.
          {books.some((book) => book.decided_by) && " An account's own limits replace its book's."}
        </>
      }
    >
      {error ? (
        <ErrorState title="The books were not loaded" error={error} retry={reload} />
      ) : (
        !value && <Loading />
      )}
      {value && rows.length === 0 && (
        <EmptyState icon="list" title="No books">
          <p>A book lets its balances change only by transfers that sum to 0.</p>
        </EmptyState>
      )}
      {rows.length > 0 && (
        <Table
          stacked
          label="Books"
          rows={rows}
          rowKey={({ records }) => records}
          columns={[
            {
              title: "Records",
              cell: ({ records }) => (
                <Prefixes of={[records]}>
                  {closed.includes(records) && <Badge>Tenant closed</Badge>}
                  {dropped.includes(records) && <Badge tone="warning">Dropped</Badge>}
                </Prefixes>
              ),
            },
            { title: "Accounts", cell: ({ accounts }) => <Accounts lines={accounts} /> },
            { title: "Set by", cell: ({ set_by: name }) => name && <UserText text={name} /> },
          ]}
        />
      )}
      {controls}
    </Card>
  );
}

function Accounts({ lines }: { lines: AccountLine[] }) {
  if (lines.length === 0) return <span class="muted">No rules apply</span>;
  return (
    <div class="account-lines">
      {lines.map((line) => {
        const { prefix, suffix = "", unit, scale, min, max } = line;
        const units = listUnits(lines, line);
        const rules = [
          unit,
          scale !== undefined && plural(scale, "decimal place"),
          describeBound("minimum", min, units),
          describeBound("maximum", max, units),
        ];
        return (
          <Prefixes of={[`${prefix}…${suffix}`]}>
            <UserText text={rules.filter(Boolean).join(", ")} />
          </Prefixes>
        );
      })}
    </div>
  );
}

/** Returns the units that the accounts of a line can have. A line without one takes those of others. */
function listUnits(lines: AccountLine[], line: AccountLine): Unit[] {
  const sources = line.unit
    ? [line]
    : lines.filter((other) => other.unit && canShareKey(line, other));
  return [...new Set(sources.map(({ unit }) => unit))].map((name) => ({
    name,
    scale: lines.find(({ unit, scale }) => unit === name && scale !== undefined)?.scale,
  }));
}

function canShareKey(a: AccountLine, b: AccountLine): boolean {
  const [first, second] = [a.suffix ?? "", b.suffix ?? ""];
  const sharesPrefix = a.prefix.startsWith(b.prefix) || b.prefix.startsWith(a.prefix);
  return sharesPrefix && (first.endsWith(second) || second.endsWith(first));
}

function describeBound(name: string, bound: string | undefined, units: Unit[]): string | undefined {
  if (bound === undefined) return undefined;
  if (bound === "none") return `no ${name}`;
  const amounts = units.map((unit) => formatAmount(BigInt(bound), unit));
  return `${name} ${amounts.join(" or ") || bound}`;
}
