import { useRef, useState } from "preact/hooks";
import { ENDPOINT } from "../api.js";
import { useSession } from "../session.js";
import {
  Button,
  Card,
  type Column,
  Command,
  EmptyState,
  Icon,
  Loading,
  plural,
} from "../ui/index.js";
import { useLedger, useRead } from "../verify/ledger.js";
import { Failure } from "../verify/verdict.js";
import { Name, changeColumn } from "./cells.js";
import { listChanges } from "./changes.js";
import { Coverage } from "./coverage.js";
import { DownloadDialog } from "./download.js";
import { PutDialog } from "./edit.js";
import { EvidenceDialog } from "./evidence.js";
import { parentOf } from "./keys.js";
import { type KeyRow, listKeys } from "./listing.js";
import { LiveTail } from "./live.js";
import { Breadcrumbs, PastNotice, ViewTabs, useDialog } from "./place.js";
import {
  type Query,
  countFilters,
  identifyRows,
  isPast,
  linkTo,
  linkToList,
  momentOf,
} from "./query.js";
import { Results } from "./results.js";
import { HintNotice, SearchForm } from "./search.js";

/** Shows the keys under a prefix, their changes, or their live tail. */
export function ListView({ query }: { query: Query }) {
  const { may } = useSession();
  const { verified } = useLedger();
  const [dialog, setDialog] = useDialog<"download" | "evidence" | "put">();
  const [reloads, setReloads] = useState(0);
  const close = () => setDialog(undefined);
  const id = `${identifyRows(query)} ${reloads}`;
  return (
    <>
      <div class="heading">
        <Breadcrumbs query={query} />
        <div class="row place-actions">
          {query.view !== "live" && (
            <Button icon="download" onClick={() => setDialog("download")}>
              Download
            </Button>
          )}
          {verified && (
            <Button icon="shield" onClick={() => setDialog("evidence")}>
              Evidence
            </Button>
          )}
          {may("write") && !isPast(query) && (
            <Button variant="primary" icon="plus" onClick={() => setDialog("put")}>
              New key
            </Button>
          )}
        </div>
      </div>
      <PastNotice query={query} />
      <HintNotice query={query} />
      <Card class="listing">
        <ViewTabs query={query} />
        <SearchForm query={query} reload={() => setReloads(reloads + 1)} />
        {query.view === "live" ? (
          <LiveTail key={id} query={query} />
        ) : (
          <Rows id={id} query={query} />
        )}
      </Card>
      {dialog === "download" && <DownloadDialog query={query} onClose={close} />}
      {dialog === "evidence" && <EvidenceDialog query={query} onClose={close} />}
      {dialog === "put" && <PutDialog prefix={query.prefix} onClose={close} />}
    </>
  );
}

function Rows({ id, query }: { id: string; query: Query }) {
  const isKeys = query.view === "keys";
  const {
    value: page,
    error,
    reload,
  } = useRead((ledger, signal) => (isKeys ? listKeys : listChanges)(ledger, query, signal), [id]);
  // Lists run in one direction, so the way back is remembered.
  const earlier = useRef(new Map<string, Query>()).current;
  if (error) return <Failure title="The list could not be read" error={error} retry={reload} />;
  if (!page) return <Loading label="Reading and verifying" />;

  const next = page.next && linkToList(query, page.next);
  const own = { ...query, provesFolders: false };
  if (next) earlier.set(identifyRows({ ...own, ...page.next }), own);
  const before = earlier.get(identifyRows(own));
  const previous = before && linkTo({ ...before, columns: query.columns });
  const isFirst = (query.start ?? query.from) === undefined;
  return (
    <>
      <Coverage query={query} page={page} />
      {page.rows.length === 0 && next ? (
        <p class="muted">No changes on this page. Older ones may follow.</p>
      ) : page.rows.length === 0 ? (
        <NoRows query={query} />
      ) : (
        <Results
          label={isKeys ? "Keys" : "Changes"}
          query={query}
          keyColumn={isKeys ? keyColumn(query) : changeColumn(query)}
          rows={page.rows}
        />
      )}
      {(next || !isFirst) && (
        <nav class="row end" aria-label="Paging">
          <span class="muted small">{plural(page.rows.length, "row")}</span>
          {!isFirst && (
            <a class="button" href={previous ?? linkToList(query)}>
              {previous ? "Previous page" : "First page"}
            </a>
          )}
          {next && (
            <a class="button" href={next}>
              Next page
            </a>
          )}
        </nav>
      )}
    </>
  );
}

function keyColumn(query: Query): Column<KeyRow> {
  const shared = parentOf(query.prefix).length;
  return {
    title: "Key",
    cell: ({ keyBytes: key, folder }) => (
      <a
        class="entry-link"
        href={folder ? linkToList(query, { prefix: folder }) : linkTo({ key, ...momentOf(query) })}
      >
        <Icon name={folder ? "folder" : "file"} />
        {/* A key can be equal to its folder. */}
        <Name name={(folder ?? key).subarray(key.length > shared ? shared : 0)} />
      </a>
    ),
  };
}

function NoRows({ query }: { query: Query }) {
  const { may, identity } = useSession();
  const isNarrowed = query.prefix.length > 0 || countFilters(query) > 0 || isPast(query);
  if (isNarrowed || (query.start ?? query.from) !== undefined || identity.prefixes) {
    return (
      <EmptyState icon="search" title={`No ${query.view} match`}>
        <p>Try a shorter prefix, or fewer filters. Prefixes are case-sensitive.</p>
      </EmptyState>
    );
  }
  return (
    <EmptyState icon="list" title="The ledger has no keys yet">
      {may("write") && (
        <>
          <p>Choose New key, or write the first one from a terminal:</p>
          <Command text={`scribe put greeting 'hello, ledger' --endpoint ${ENDPOINT}`} />
        </>
      )}
    </EmptyState>
  );
}
