import { Component } from "preact";
import { useEffect, useMemo, useReducer, useState } from "preact/hooks";
import {
  Badge,
  Button,
  type Column,
  EmptyState,
  classOf,
  formatCount,
  plural,
} from "../ui/index.js";
import { useLedger } from "../verify/ledger.js";
import { Failure, Verdict } from "../verify/verdict.js";
import { DETAIL_COLUMNS, changeColumn } from "./cells.js";
import type { Query } from "./query.js";
import type { Row } from "./rows.js";
import { MAX_ROWS, Tail, type TailRow } from "./tail.js";

const STATUS = {
  connecting: ["neutral", "Connecting"],
  live: ["ok", "Live"],
  reconnecting: ["warning", "Reconnecting"],
  paused: ["neutral", "Paused"],
  stopped: ["danger", "Stopped"],
} as const;

/** Shows entries as they commit. It must be mounted again for another query. */
export function LiveTail({ query }: { query: Query }) {
  const ledger = useLedger();
  const [, render] = useReducer((n: number) => n + 1, 0);
  const [isPaused, setIsPaused] = useState(false);
  const [retries, setRetries] = useState(0);
  const tail = useMemo(() => new Tail(ledger, query, () => render(undefined)), [ledger, retries]);
  useEffect(() => (isPaused ? undefined : tail.start()), [tail, isPaused]);

  const { status, rows, received, skipped, jumps, error } = tail.state;
  const [tone, label] = STATUS[error ? "stopped" : isPaused ? "paused" : status];
  const columns = [changeColumn(query), ...DETAIL_COLUMNS];
  return (
    <>
      <div class="heading">
        <div class="row">
          <span role="status">
            <Badge tone={tone} icon="pulse">
              {label}
            </Badge>
          </span>
          <span class="muted small tally">
            {formatCount(received)} received, {formatCount(skipped)} skipped
            {jumps > 0 && `; fell behind ${plural(jumps, "time")} and missed more`}
          </span>
        </div>
        <Button icon={isPaused ? "play" : "pause"} onClick={() => setIsPaused(!isPaused)}>
          {isPaused ? "Resume" : "Pause"}
        </Button>
      </div>
      {error !== undefined && (
        <Failure title="The tail has stopped" error={error} retry={() => setRetries(retries + 1)} />
      )}
      {rows.length === 0 ? (
        <EmptyState icon="pulse" title="Waiting for writes">
          <p>Puts and deletes appear here as they commit, newest first.</p>
        </EmptyState>
      ) : (
        <>
          <p class="coverage">
            <Verdict proven={ledger.verified && "inclusion"} />{" "}
            {ledger.verified
              ? "Each row is in the ledger. Not proven: the counts, and that the node reported every write."
              : "Nothing on this page is proven."}{" "}
            The newest {MAX_ROWS} rows are kept.
          </p>
          <div class="table tail" role="group" aria-label="Live tail" tabIndex={0}>
            <table aria-label="Live tail">
              <thead>
                <tr>
                  {columns.map((column) => (
                    <th scope="col" class={classOf(column)}>
                      <span class={column.kind === "actions" ? "sr-only" : ""}>{column.title}</span>
                    </th>
                  ))}
                </tr>
              </thead>
              <tbody>
                {rows.map((row) => (
                  <Line key={String(row.seq)} row={row} columns={columns} />
                ))}
              </tbody>
            </table>
          </div>
        </>
      )}
    </>
  );
}

/** A row never changes, so it is rendered only once. */
class Line extends Component<{ row: TailRow; columns: Column<Row>[] }> {
  override shouldComponentUpdate = () => false;

  override render() {
    const { row, columns } = this.props;
    return (
      <>
        <tr>
          {columns.map((column) => (
            <td class={classOf(column)}>{column.cell(row)}</td>
          ))}
        </tr>
        {row.skipped > 0 && (
          <tr class="gap">
            <td colSpan={columns.length}>
              {row.skipped === Infinity
                ? "The tail fell behind, and skipped to the present"
                : `${plural(row.skipped, "entry", "entries")} skipped to keep up`}
            </td>
          </tr>
        )}
      </>
    );
  }
}
