import type { ComponentChildren, Key } from "preact";
import { UserText } from "./text.js";

export interface Column<Row> {
  title: string;
  cell(row: Row): ComponentChildren;
  /** "number" aligns right. "actions" also hides the title from sight. */
  kind?: "number" | "actions";
  /** Hides the column on narrow screens, unless the table is stacked. */
  optional?: boolean;
  /** Returns the number of columns that a row's cell replaces, if any. Zero omits the cell. */
  span?(row: Row): number | undefined;
}

interface Props<Row> {
  label: string;
  /** Columns that are false are omitted. */
  columns: (Column<Row> | false)[];
  rows: readonly Row[];
  rowKey(row: Row): Key;
  /** Shows each row as a list of labelled values on narrow screens. */
  stacked?: boolean;
}

/** A table that scrolls sideways, also by keyboard, if it does not fit. */
export function Table<Row>({ label, columns, rows, rowKey, stacked }: Props<Row>) {
  const shown = columns.filter((column) => column !== false);
  return (
    <div class={`table ${stacked ? "stacked" : ""}`} role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {shown.map((column) => (
              <th scope="col" class={classOf(column)}>
                <span class={column.kind === "actions" ? "sr-only" : ""}>
                  <UserText text={column.title} />
                </span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)}>
              {shown.map((column) => (
                <Cell column={column} row={row} />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Cell<Row>({ column, row }: { column: Column<Row>; row: Row }) {
  const span = column.span?.(row);
  if (span === 0) return null;
  return (
    <td class={classOf(column)} colSpan={span} data-title={span ? "Value" : column.title}>
      {column.cell(row)}
    </td>
  );
}

/** Returns the CSS classes of a column's cells. */
export function classOf<Row>({ kind, optional }: Column<Row>): string {
  return `${kind ?? ""} ${optional ? "optional" : ""}`;
}
