import { useMemo } from "preact/hooks";
import { Checkbox, type Column, Table, UserText } from "../ui/index.js";
import {
  DETAIL_COLUMNS,
  PROOF_COLUMN,
  VALUE_COLUMN,
  WRITER_COLUMN,
  WRITTEN_COLUMN,
} from "./cells.js";
import { type Fields, listPaths, readFields, suggestPaths } from "./fields.js";
import type { KeyRow } from "./listing.js";
import { type Query, linkTo } from "./query.js";

/** Documents that use IDs as names can have thousands of paths. */
const MAX_OFFERED_PATHS = 100;
const MAX_CELL_CHARACTERS = 120;

type Result = KeyRow & { fields: Fields };

interface Props {
  label: string;
  query: Query;
  rows: KeyRow[];
  keyColumn: Column<KeyRow>;
  /** The paths of the fields of the queried index. */
  indexed?: string[];
}

/** Shows the rows of a list, with the chosen fields of their documents as columns. */
export function Results({ label, query, rows, keyColumn, indexed = [] }: Props) {
  const results = useMemo(() => rows.map(toResult), [rows]);
  const documents = results.filter((row) => row.value && !row.folder).map((row) => row.fields);
  const suggested = suggestPaths(documents, indexed);
  const chosen = query.columns ?? suggested;
  const found = listPaths(documents).slice(0, MAX_OFFERED_PATHS);
  const offered = [...new Set([...suggested, ...found, ...chosen])];
  const hasFields = chosen.length > 0;
  const origin = query.view === "changes" ? [WRITER_COLUMN, WRITTEN_COLUMN] : [WRITTEN_COLUMN];
  const details = hasFields ? [...fieldColumns(chosen), ...origin, PROOF_COLUMN] : DETAIL_COLUMNS;

  function choose(path: string, isOn: boolean): void {
    const columns = isOn ? [...chosen, path] : chosen.filter((other) => other !== path);
    location.replace(linkTo({ ...query, columns }));
  }

  return (
    <>
      {offered.length > 0 && (
        <details class="columns">
          <summary>Choose columns</summary>
          <div class="row">
            {offered.map((path) => (
              <Checkbox
                key={path}
                label={<UserText text={path} />}
                checked={chosen.includes(path)}
                onChange={(isOn) => choose(path, isOn)}
              />
            ))}
          </div>
        </details>
      )}
      <Table
        label={label}
        stacked={hasFields}
        columns={[keyColumn, ...details.map(blankForFolders)]}
        rows={results}
        rowKey={(row) => String(row.seq)}
      />
    </>
  );
}

function toResult(row: KeyRow): Result {
  return { ...row, fields: readFields(row.value) };
}

function blankForFolders(column: Column<Result>): Column<Result> {
  return { ...column, cell: (row) => !row.folder && column.cell(row) };
}

/** Returns a column for each path. A row without any of them shows its value across all. */
function fieldColumns(paths: string[]): Column<Result>[] {
  const hasAny = (row: Result): boolean => paths.some((path) => row.fields.has(path));
  return paths.map((path, i) => ({
    title: path,
    span(row) {
      if (hasAny(row)) return undefined;
      return i === 0 ? paths.length : 0;
    },
    cell(row) {
      if (!hasAny(row)) return VALUE_COLUMN.cell(row);
      const texts = row.fields.get(path);
      return texts && <UserText text={shorten(texts.join(", "))} />;
    },
  }));
}

function shorten(text: string): string {
  const characters = [...text];
  if (characters.length <= MAX_CELL_CHARACTERS) return text;
  return characters.slice(0, MAX_CELL_CHARACTERS).join("") + "…";
}
