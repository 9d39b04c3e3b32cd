import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ErasedError } from "scribe-ledger";
import { Button, EmptyState, Loading, formatBytes } from "../ui/index.js";
import { type Ledger, useLedger, useRead } from "../verify/ledger.js";
import { Failure } from "../verify/verdict.js";
import { describeMissingKey } from "./cells.js";
import type { Key } from "./keys.js";
import { type Page, listVersions } from "./listing.js";
import { MissingKeyError, type Row, readValue, toRow } from "./rows.js";
import { Viewer } from "./viewer.js";

/** A larger value is loaded only on request. */
export const MAX_AUTOMATIC_BYTES = 4 << 20;

/** Reads the record of exactly one version. The page has no rows if there is no such version. */
export async function loadVersion(
  ledger: Ledger,
  key: Key,
  seq: bigint,
  signal: AbortSignal,
): Promise<Page> {
  const { rows, proven } = await listVersions(ledger, key, { asOf: seq }, 1, signal);
  const exact = rows.filter((row) => row.seq === seq);
  return { rows: exact.map((row) => toRow(row, { proven: row.proven && "inclusion" })), proven };
}

/** Reads the value and subject of a version, which are verified if the row is. A delete is empty. */
export async function loadValue(ledger: Ledger, row: Row, signal: AbortSignal) {
  if (row.op === "delete") return { value: new Uint8Array(), subject: undefined };
  const client = (row.proven && ledger.verified) || ledger.plain;
  const version = await readValue(client, row, signal);
  return { value: version.value, subject: version.subject };
}

/** Loads and shows the value of a row. Its children are withheld until the value is verified. */
export function Value({
  row,
  children,
}: {
  row: Row;
  children(subject?: string): ComponentChildren;
}) {
  const { mayReadValues } = useLedger();
  const [isWanted, setIsWanted] = useState(row.size <= MAX_AUTOMATIC_BYTES);
  const isLoaded = row.op === "put" && !row.erased && mayReadValues && isWanted;
  const { value, error, reload } = useRead(
    async (ledger, signal) => (isLoaded ? loadValue(ledger, row, signal) : undefined),
    [isLoaded],
  );
  const isErased = row.erased || error instanceof ErasedError;
  const isExpired = error instanceof ErasedError ? error.expired : row.expired;
  const missing = error instanceof MissingKeyError ? error : undefined;
  if (error && !isErased && !missing)
    return <Failure title="The value could not be read" error={error} retry={reload} />;
  if (isLoaded && !value && !error) return <Loading label="Reading and verifying" />;
  return (
    <>
      {children(value?.subject)}
      {value ? (
        <Viewer name={row.keyBytes} bytes={value.value} />
      ) : isExpired ? (
        <EmptyState icon="calendar" title="The value has expired">
          <p>
            {row.proven ? "The signed ledger records" : "The node reports"} the expiry of its
            subject's older values.
          </p>
        </EmptyState>
      ) : isErased ? (
        <EmptyState icon="trash" title="The value was erased">
          <p>
            {row.proven
              ? "The signed ledger records the erasure of its subject."
              : "The node reports that its subject was erased."}
          </p>
        </EmptyState>
      ) : missing ? (
        <EmptyState icon="alert" title={describeMissingKey(missing)}>
          <p>
            The node reports that it lacks the key that decrypts this value. This is not proven, and
            is not an erasure. An operator can restore the key from a backup with{" "}
            <code>scribe subject restore</code>.
          </p>
        </EmptyState>
      ) : row.op === "delete" ? (
        <EmptyState icon="trash" title="The key was deleted">
          <p>Its earlier versions remain in the history.</p>
        </EmptyState>
      ) : mayReadValues ? (
        <EmptyState icon="file" title="This value is large">
          <Button onClick={() => setIsWanted(true)}>Load {formatBytes(row.size)}</Button>
        </EmptyState>
      ) : (
        <EmptyState icon="lock" title="This role cannot read values" />
      )}
    </>
  );
}
