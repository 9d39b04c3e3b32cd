import { useState } from "preact/hooks";
import { useSession } from "../session.js";
import { Button, Bytes, Card, EmptyState, Facts, Loading, Time, UserText } from "../ui/index.js";
import { type Ledger, useLedger, useRead, useSignedAnswers } from "../verify/ledger.js";
import { Failure, Verdict } from "../verify/verdict.js";
import { AccountCard } from "./account.js";
import { Writer } from "./cells.js";
import { Comparison } from "./compare.js";
import { DeleteDialog, PutDialog } from "./edit.js";
import { EvidenceDialog } from "./evidence.js";
import { toBase64 } from "./formats.js";
import { type Page, listVersions } from "./listing.js";
import { Breadcrumbs, PastNotice, useDialog } from "./place.js";
import { type KeyQuery, type Query, isPast, linkTo, linkToProof, momentOf } from "./query.js";
import type { Row } from "./rows.js";
import { Timeline } from "./timeline.js";
import { Value, loadVersion } from "./value.js";

/** Shows one version of a key beside the key's history. */
export default function KeyView({ query }: { query: KeyQuery }) {
  const { may } = useSession();
  const { verified } = useLedger();
  const [dialog, setDialog] = useDialog<"evidence" | "put" | "delete">();
  const [reloads, setReloads] = useState(0);
  const { key, seq, compare } = query;
  const inputs = [toBase64(key), query.asOf, query.asOfTime, reloads];
  const shown = useRead((ledger, signal) => selectVersion(ledger, query, signal), [...inputs, seq]);
  const row = shown.value?.rows.at(0);
  const mayChange = may("write") && shown.value && seq === undefined && !isPast(query);
  const live = row?.op === "put" ? row : undefined;
  // The key may have changed, whether or not the write has succeeded.
  const closeAndReload = () => {
    setDialog(undefined);
    setReloads((n) => n + 1);
  };

  return (
    <>
      <div class="heading">
        {/* A reload removes the button that has the focus. New breadcrumbs take it. */}
        <Breadcrumbs key={reloads} query={query} />
        <div class="row place-actions">
          {verified && (
            <Button icon="shield" onClick={() => setDialog("evidence")}>
              Evidence
            </Button>
          )}
          {mayChange && live && (
            <Button icon="trash" onClick={() => setDialog("delete")}>
              Delete
            </Button>
          )}
          {mayChange && (
            <Button variant="primary" icon="edit" onClick={() => setDialog("put")}>
              {live ? "Edit" : "Put a value"}
            </Button>
          )}
        </div>
      </div>
      <PastNotice query={query} />
      {/* One version can lie between the two entries of a hold, where the amounts do not add up. */}
      {!shown.error && seq === undefined && <AccountCard query={query} inputs={inputs} />}
      {shown.error ? (
        <Failure title="The key could not be read" error={shown.error} retry={shown.reload} />
      ) : (
        <div class="key-view">
          {!shown.value ? (
            <Card>
              <Loading label="Reading and verifying" />
            </Card>
          ) : !row ? (
            <Absent query={query} page={shown.value} />
          ) : compare === undefined ? (
            <VersionCard query={query} row={row} />
          ) : (
            <Comparison query={query} row={row} other={compare} />
          )}
          <Timeline query={query} inputs={inputs} selected={row?.seq} />
        </div>
      )}
      {dialog === "evidence" && (
        <EvidenceDialog query={query} onClose={() => setDialog(undefined)} />
      )}
      {dialog === "put" && <PutDialog target={key} replaces={live} onClose={closeAndReload} />}
      {dialog === "delete" && live && <DeleteDialog row={live} onClose={closeAndReload} />}
    </>
  );
}

async function selectVersion(ledger: Ledger, query: KeyQuery, signal: AbortSignal): Promise<Page> {
  const { key, seq } = query;
  return seq === undefined
    ? listVersions(ledger, key, momentOf(query), 1, signal)
    : loadVersion(ledger, key, seq, signal);
}

function VersionCard({ query, row }: { query: KeyQuery; row: Row }) {
  const isSigned = useSignedAnswers();
  const isPut = row.op === "put";
  return (
    <Card
      title={`${isPut ? "Version" : "Deleted by entry"} ${row.seq}`}
      actions={
        query.seq !== undefined && (
          <a href={linkTo({ ...query, seq: undefined })}>Show the newest</a>
        )
      }
    >
      <Value key={String(row.seq)} row={row}>
        {(subject) => (
          <>
            <p class="coverage">
              <Verdict isSigned={isSigned} proven={row.proven} /> {describeGuarantee(query, row)}{" "}
              {row.proven && <a href={linkToProof(query.key, row.seq)}>Show the proof</a>}
            </p>
            <Facts
              facts={{
                Written: <Time value={row.time} />,
                Writer: <Writer row={row} />,
                "Content type": isPut ? <UserText text={row.contentType} /> : undefined,
                Size: isPut ? <Bytes value={row.size} /> : undefined,
                Subject: subject && <UserText text={subject} />,
                "Subject ID": row.subjectId && <code>{row.subjectId}</code>,
              }}
            />
          </>
        )}
      </Value>
    </Card>
  );
}

function describeGuarantee(query: Query, { proven }: Row): string {
  if (!proven) return "This is only the node's claim.";
  if (proven === "current") {
    return `This ${isPast(query) ? "was" : "is"} the newest version in the signed ledger.`;
  }
  return query.seq === undefined
    ? "This version is in the signed ledger. Not proven, because the node gives no such proof: that it is the newest."
    : "This version is in the signed ledger.";
}

function Absent({ query, page }: { query: Query; page: Page }) {
  const isSigned = useSignedAnswers();
  const basis = isSigned ? "A member has signed this." : "The signed ledger proves this.";
  const isProven = page.proven === "current";
  const title = query.seq === undefined ? "This key has no versions" : "No such version";
  return (
    <Card>
      <EmptyState icon="search" title={title}>
        <p class="coverage">
          <Verdict isSigned={isSigned} proven={isProven ? "current" : undefined} />{" "}
          {isProven ? basis : "This is only the node's claim."}
        </p>
      </EmptyState>
    </Card>
  );
}
