import type { ComponentChildren, Key } from "preact";

export interface Column<Row> {
  title: string;
  cell(row: Row): ComponentChildren;
  /** "number" aligns right. "actions" also hides the title from sight. */
  kind?: "number" | "actions";
  /** Hides the column on narrow screens. */
  optional?: boolean;
}

interface Props<Row> {
  label: string;
  /** Columns that are false are omitted. */
  columns: (Column<Row> | false)[];
  rows: readonly Row[];
  rowKey(row: Row): Key;
}

/** A table that scrolls sideways, also by keyboard, if it does not fit. */
export function Table<Row>({ label, columns, rows, rowKey }: Props<Row>) {
  const shown = columns.filter((column) => column !== false);
  return (
    <div class="table" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {shown.map((column) => (
              <th scope="col" class={classOf(column)}>
                <span class={column.kind === "actions" ? "sr-only" : ""}>{column.title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)}>
              {shown.map((column) => (
                <td class={classOf(column)}>{column.cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Returns the CSS classes of a column's cells. */
export function classOf<Row>({ kind, optional }: Column<Row>): string {
  return `${kind ?? ""} ${optional ? "optional" : ""}`;
}
