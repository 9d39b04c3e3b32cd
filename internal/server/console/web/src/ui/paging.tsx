import { useState } from "preact/hooks";
import { Button } from "./controls.js";
import { formatCount } from "./format.js";

const PAGE_SIZE = 20;

/** Returns one page of a list, and the controls that choose it if there are several. */
export function usePaging<Row>(all: readonly Row[]) {
  const [wanted, setPage] = useState(0);
  const last = Math.max(Math.ceil(all.length / PAGE_SIZE) - 1, 0);
  const page = Math.min(wanted, last);
  const start = page * PAGE_SIZE;
  const rows = all.slice(start, start + PAGE_SIZE);
  const controls = last > 0 && (
    <div class="row end">
      <span class="muted small" role="status">
        {formatCount(start + 1)} to {formatCount(start + rows.length)} of {formatCount(all.length)}
      </span>
      <Button disabled={page === 0} onClick={() => setPage(page - 1)}>
        Previous
      </Button>
      <Button disabled={page === last} onClick={() => setPage(page + 1)}>
        Next
      </Button>
    </div>
  );
  return { rows, controls };
}
