import type { IndexCoverage } from "scribe-ledger";
import { Notice, plural } from "../ui/index.js";
import { describeOmissions } from "../verify/coverage.js";
import { useRead } from "../verify/ledger.js";
import { Name } from "./cells.js";
import { optionsOf } from "./matches.js";
import { type Query, type Search, linkTo } from "./query.js";
import { collect } from "./rows.js";

const [READ, SHOWN] = [1000, 10];

interface Props {
  query: Query;
  search: Search;
  coverage: IndexCoverage;
}

/** Describes the values that an incomplete answer may omit. */
export function Uncovered(props: Props) {
  if (!props.coverage.onlyErased) return <UncoveredValues {...props} />;
  return (
    <Notice tone="info">
      <p>{describeOmissions(props.coverage)}</p>
    </Notice>
  );
}

/** Warns of uncovered values, and names some. Their list is unverified, so it lifts no warning. */
function UncoveredValues({ query, search, coverage }: Props) {
  const options = { ...optionsOf(query, search), keysOnly: true, limit: READ };
  const { value: listed = [] } = useRead(
    ({ plain }, signal) => collect(plain.uncovered(search.index, { ...options, signal })),
    [],
  );
  const unreadable = listed.filter(({ erased }) => !erased);
  const erased = listed.length - unreadable.length;
  const erasures = erased > 0 && (
    <p>
      The node reports {plural(erased, "erased or expired value")} that the index cannot evaluate.
    </p>
  );
  return (
    <Notice tone="warning" title="Some values are not covered">
      <p>{describeOmissions(coverage)}</p>
      {erasures}
      {unreadable.slice(0, SHOWN).map(({ keyBytes: key, seq }) => (
        <p>
          <a href={linkTo({ key, seq })}>
            <Name name={key} />
          </a>
        </p>
      ))}
      {unreadable.length > SHOWN && (
        <p>
          <code>scribe index query --uncovered</code> lists all.
        </p>
      )}
    </Notice>
  );
}
