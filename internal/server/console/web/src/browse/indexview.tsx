import { useState } from "preact/hooks";
import type { Index, IndexField } from "scribe-ledger";
import { href } from "../router.js";
import { useSession } from "../session.js";
import {
  Button,
  Card,
  type Column,
  EmptyState,
  Loading,
  Notice,
  UserText,
  plural,
} from "../ui/index.js";
import { describeKeys } from "../verify/claim.js";
import { useLedger, useRead, useSignedAnswers } from "../verify/ledger.js";
import { Failure, Verdict } from "../verify/verdict.js";
import { Name } from "./cells.js";
import { DownloadDialog } from "./download.js";
import { QueryEvidenceDialog } from "./evidence.js";
import type { Page } from "./listing.js";
import { guaranteeOfRows, listMatches } from "./matches.js";
import { PastNotice, ViewTabs, useDialog } from "./place.js";
import {
  type Query,
  type Search,
  checkRange,
  identifyRows,
  isDescending,
  linkTo,
  momentOf,
  newSearch,
} from "./query.js";
import { Results } from "./results.js";
import type { Row } from "./rows.js";
import { TermsForm } from "./terms.js";
import { Uncovered } from "./uncovered.js";

/** The numbers of results that the page shows, one after the other. */
const LIMITS = [50, 200, 1000];

/** Queries an index. Without one in the link, it prefers an index that is ordered by time. */
export function IndexView({ query: linked }: { query: Query }) {
  const { verified } = useLedger();
  const [dialog, setDialog] = useDialog<"download" | "evidence">();
  const [reloads, setReloads] = useState(0);
  const {
    value: indexes,
    error,
    reload,
  } = useRead(({ plain }, signal) => plain.indexes({ signal }), []);
  const byTime = indexes?.find(
    ({ fields, state }) => state === "ready" && fields[0].type === "time",
  );
  const preferred = byTime ?? indexes?.at(0);
  const search = linked.search ?? newSearch(preferred?.name ?? "");
  const query = { ...linked, search };
  const index = indexes?.find(({ name }) => name === search.index);
  const ordered = { ...search, reverse: isDescending(search, index?.fields.at(search.eq.length)) };
  const close = () => setDialog(undefined);
  const refresh = () => {
    reload();
    setReloads(reloads + 1);
  };
  return (
    <>
      <div class="heading">
        <p class="index-scope">
          {index ? (
            <>JSON values of {describeKeys({ prefix: index.prefix })}</>
          ) : (
            "JSON values by their fields"
          )}
        </p>
        {index?.state === "ready" && (
          <div class="row place-actions">
            <Button icon="download" onClick={() => setDialog("download")}>
              Download
            </Button>
            {verified && (
              <Button icon="shield" onClick={() => setDialog("evidence")}>
                Evidence
              </Button>
            )}
          </div>
        )}
      </div>
      <PastNotice query={query} />
      <Card class="listing">
        <ViewTabs query={query} />
        {error ? (
          <Failure title="The indexes were not loaded" error={error} retry={reload} />
        ) : !indexes ? (
          <Loading />
        ) : indexes.length === 0 ? (
          <NoIndexes />
        ) : (
          <>
            <TermsForm query={query} search={search} indexes={indexes} reload={refresh} />
            {index?.state === "ready" ? (
              <Matches
                key={`${identifyRows(query)} ${reloads}`}
                query={query}
                search={ordered}
                fields={index.fields}
              />
            ) : (
              <NotReady index={index} retry={refresh} />
            )}
          </>
        )}
      </Card>
      {dialog === "download" && (
        <DownloadDialog query={{ ...query, search: ordered }} onClose={close} />
      )}
      {dialog === "evidence" && (
        <QueryEvidenceDialog query={query} search={search} onClose={close} />
      )}
    </>
  );
}

function Matches(props: { query: Query; search: Search; fields: IndexField[] }) {
  const { query, search, fields } = props;
  const [step, setStep] = useState(0);
  const {
    value: page,
    error,
    reload,
  } = useRead(
    async (ledger, signal) => {
      checkRange(search, fields.at(search.eq.length));
      return listMatches(ledger, query, search, LIMITS[step], signal);
    },
    [step],
  );
  const isSigned = useSignedAnswers();
  if (error) return <Failure title="The query has failed" error={error} retry={reload} />;
  if (!page) return <Loading label="Reading and verifying" />;
  const { rows, proven, hasMore, coverage } = page;
  const isComplete = coverage?.complete ?? true;
  const isProvenList = proven === "current";
  const guarantee = isProvenList && rows.length > 0 ? guaranteeOfRows(search) : proven;
  const key: Column<Row> = {
    title: "Key",
    cell: ({ keyBytes: key, seq }) => (
      <a
        class="entry-link"
        href={linkTo(search.history ? { key, seq } : { key, ...momentOf(query) })}
      >
        <Name name={key} />
      </a>
    ),
  };
  return (
    <>
      <p class="coverage">
        <Verdict
          isSigned={isSigned}
          isPartial={!isComplete}
          proven={rows.length > 0 || isProvenList ? guarantee : undefined}
        />{" "}
        {describe(search, page, isComplete)}{" "}
        {isSigned &&
          isProvenList &&
          guarantee === "inclusion" &&
          "That nothing is omitted rests on a member's signature."}
      </p>
      {coverage && !isComplete && <Uncovered query={query} search={search} coverage={coverage} />}
      {rows.length === 0 ? (
        <EmptyState icon="search" title="No values match">
          <p>Text is case-sensitive.</p>
        </EmptyState>
      ) : (
        <>
          <OrderHint ordering={fields.slice(search.eq.length)} />
          <Results
            label="Results"
            query={query}
            rows={rows}
            keyColumn={key}
            indexed={fields.map(({ path }) => path)}
          />
        </>
      )}
      {hasMore && (
        <div class="row end">
          <span class="muted small">
            The first {plural(rows.length, "result")}. A download has all.
          </span>
          {step + 1 < LIMITS.length && <Button onClick={() => setStep(step + 1)}>Show more</Button>}
        </div>
      )}
    </>
  );
}

/** Says which fields need a value before the index can order its results by time. */
function OrderHint({ ordering }: { ordering: IndexField[] }) {
  const at = ordering.findIndex(({ type }) => type === "time");
  if (at <= 0) return null;
  const paths = ordering.slice(0, at).map(({ path }) => path);
  return (
    <p class="muted small">
      To list the newest first, enter a value for <UserText text={paths.join(" and ")} />.
    </p>
  );
}

function describe({ history }: Search, { proven, rows }: Page, isComplete: boolean): string {
  if (!proven) return "Nothing on this page is proven.";
  if (proven === "current") {
    const versions = history
      ? "Each version is in the ledger, but may have been replaced or deleted"
      : "Each key is at its newest version";
    return `${versions}, and no ${isComplete ? "" : "indexed "}match is omitted.`;
  }
  if (rows.length === 0) return "Not proven: that nothing matches.";
  return "Each row is in the ledger. Not proven, because the node gives no proof of the query: that the list has exactly the matching versions.";
}

function NotReady({ index, retry }: { index?: Index; retry(): void }) {
  if (!index) {
    return (
      <Notice tone="warning" title="The index does not exist">
        Choose another one.
      </Notice>
    );
  }
  return (
    <Notice tone="info" title={`The index is being built: ${Math.floor(index.progress * 100)}%`}>
      <p>It answers once all existing values are indexed.</p>
      <Button onClick={retry}>Try again</Button>
    </Notice>
  );
}

function NoIndexes() {
  const { may } = useSession();
  return (
    <EmptyState icon="search" title="No indexes">
      <p>An index finds JSON values by their fields, and proves whether an answer is complete.</p>
      {may("administer") && (
        <p>
          <a href={href("admin")}>Add one on the Admin page</a>
        </p>
      )}
    </EmptyState>
  );
}
