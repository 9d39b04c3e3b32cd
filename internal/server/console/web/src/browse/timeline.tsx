import { Badge, Bytes, Card, Loading, Time, UserText } from "../ui/index.js";
import { type Ledger, useRead, useSignedAnswers } from "../verify/ledger.js";
import { Failure } from "../verify/verdict.js";
import { describeChange, isBalance, isUncommitted } from "./amounts.js";
import { readUnit } from "./books.js";
import { SubjectBadge, Writer } from "./cells.js";
import { parentOf } from "./keys.js";
import { type Page, listVersions } from "./listing.js";
import { type KeyQuery, isPast, linkTo, momentOf } from "./query.js";
import { collect, isSmall, proveRows } from "./rows.js";

export const PAGE_SIZE = 20;

const COVERAGE = {
  current: "Proven: no version is omitted.",
  signed: "Each version is proven. Signed by a member: that none is omitted.",
  inclusion: "Each version is verified. Not proven: that none is omitted.",
  none: "Not verified.",
};

/** Loads the small values of a page of versions, if one of them is a balance. */
async function withBalances(ledger: Ledger, page: Page, signal: AbortSignal): Promise<Page> {
  const { rows, proven } = page;
  if (!ledger.mayReadValues || !rows.some(isBalance)) return page;
  if (proven === "inclusion" || !rows.every(isSmall)) {
    return { proven, rows: await proveRows(ledger, rows, signal) };
  }
  const options = { asOf: rows[0].seq, limit: rows.length, signal };
  const client = ledger.verified ?? ledger.plain;
  return { proven, rows: await collect(client.history(rows[0].keyBytes, options)) };
}

/** Lists the versions of a key. It reads them again when `inputs` change. */
export function Timeline(props: { query: KeyQuery; inputs: unknown[]; selected?: bigint }) {
  const { query, selected } = props;
  const { key, from } = query;
  const moment = from === undefined ? momentOf(query) : { asOf: from };
  const { value, error, reload } = useRead(
    async (ledger, signal) => {
      const page = await listVersions(ledger, key, moment, PAGE_SIZE + 1, signal);
      // The history is right without a unit, and the account's card reports the failure.
      const unit = page.rows.some(isBalance)
        ? await readUnit(ledger, key, signal).catch(() => ({}))
        : {};
      return { ...(await withBalances(ledger, page, signal)), unit };
    },
    [...props.inputs, from],
  );
  const coverage = useSignedAnswers() && value?.proven === "current" ? "signed" : value?.proven;
  if (value?.rows.length === 0 && from === undefined) return null;
  const hasAdds = value?.rows.some(isBalance);
  const older = value?.rows.at(PAGE_SIZE);
  return (
    <Card title="History" description={value && COVERAGE[coverage ?? "none"]}>
      {error !== undefined && <Failure title="No history" error={error} retry={reload} />}
      {!value && !error && <Loading />}
      {value && (
        <ol class="timeline" aria-label="Versions">
          {value.rows.slice(0, PAGE_SIZE).map((row, i) => {
            const { seq } = row;
            const isNewest = i === 0 && from === undefined;
            const link = linkTo({ ...query, seq: isNewest ? undefined : seq, compare: undefined });
            const isShown = seq === selected || seq === query.compare;
            const isDirect = hasAdds && row.op === "put" && !isBalance(row);
            const change =
              hasAdds &&
              describeChange(row, value.rows.at(i + 1), coverage !== "inclusion", value.unit);
            return (
              <li key={String(seq)} class={`${row.op} ${isShown ? "shown" : ""}`}>
                <div class="row">
                  <a class="version" href={link} aria-current={seq === selected && "true"}>
                    Version {String(seq)}
                  </a>
                  {row.op === "delete" && <Badge tone="danger">Deleted</Badge>}
                  {isDirect && <Badge tone="warning">Set directly</Badge>}
                  {row.erased && <SubjectBadge row={row} />}
                  {isNewest && !isPast(query) && <Badge>Newest</Badge>}
                  {selected !== undefined && !isShown && (
                    <a
                      class="compare"
                      href={linkTo({ ...query, compare: seq })}
                      aria-label={`Compare with version ${seq}`}
                    >
                      Compare
                    </a>
                  )}
                </div>
                <a
                  class="moment"
                  href={linkTo({ prefix: parentOf(key), asOf: seq })}
                  title="Browse the ledger as of this entry"
                >
                  <Time value={row.time} />
                </a>
                {change && (
                  <div class="change">
                    {change.map((part, n) => [n > 0 && " · ", <UserText text={part} />])}
                  </div>
                )}
                <div class="muted small">
                  <Writer row={row} />
                  {row.op === "put" && (
                    <>
                      {" · "}
                      <Bytes value={row.size} />
                    </>
                  )}
                </div>
              </li>
            );
          })}
        </ol>
      )}
      {value?.rows.some(isUncommitted) && (
        <p class="muted small">
          Not proven for some amounts: that an add wrote them. A program can set a balance so that
          it looks like the add of a client that does not verify.
        </p>
      )}
      {(older || from !== undefined) && (
        <div class="row">
          {from !== undefined && (
            <a class="button" href={linkTo({ ...query, from: undefined })}>
              Newest versions
            </a>
          )}
          {older && (
            <a class="button" href={linkTo({ ...query, from: older.seq })}>
              Older versions
            </a>
          )}
        </div>
      )}
    </Card>
  );
}
