// The table of records. The screen shows a part of a long table, and paper shows all of it.

import { type Bytes, EMPTY, toExactText, toText } from "../src/base/bytes.js";
import { formatNanos } from "../src/base/time.js";
import { withoutCommitment } from "../src/evidence/amounts.js";
import { type Item, erasureOf, fieldOf, numberIn } from "../src/evidence/fields.js";
import { type Value, toNumber } from "../src/filter/value.js";
import type { Row } from "../src/verify/document.js";
import { plainTypeOf } from "../src/verify/envelope.js";
import type { LedgerRecord } from "../src/verify/record.js";
import {
  type Content,
  button,
  byId,
  count,
  element,
  fill,
  showBytes,
  showLines,
  showName,
} from "./dom.js";
import {
  MAX_CELL_LENGTH,
  chooseColumns,
  compareValues,
  fitsColumns,
  formatField,
} from "./fields.js";

const FIRST_ROWS = 200;
const MORE_ROWS = 2000;

/** The start of a value that the screen shows at first: 5 lines or 300 characters. */
const PREVIEW = /^(?:[^\n]*\n){0,4}[^\n]*/;
const PREVIEW_LENGTH = 300;
/** Bounds an expanded or printed value. The reader can save a longer one. */
const FULL_LENGTH = 20_000;

/** Other values are saved as .bin or .txt, so that opening one never runs it. */
const EXTENSIONS = new Map([
  ["application/pdf", "pdf"],
  ["image/jpeg", "jpg"],
  ["image/png", "png"],
]);

/** With more columns, the page is wider, and is printed in landscape. */
const MAX_NARROW_COLUMNS = 7;
/** The printable widths that both A4 and Letter have. */
const [PORTRAIT, LANDSCAPE] = ["57em", "79em"];

interface Column {
  title: Node | string;
  className: string;
  show: (row: Item, isExpanded: boolean) => Content;
  /** Rows for which it returns undefined are listed last. */
  sortKey?: (row: Item) => Value;
}

export function showTable(rows: Item[], totals: string[]): void {
  const [search, more, body] = [byId<HTMLInputElement>("search"), byId("more"), byId("rows")];
  const stored = byId<HTMLInputElement>("stored");
  const paths = chooseColumns(rows, totals);
  byId("form").hidden = paths.length === 0;
  fill("count", count(rows.length, "record"));
  search.hidden = rows.length < 2;
  byId("legend").hidden = rows.length === 0;
  for (const erasure of ["erased", "expired"])
    byId(erasure).hidden = !rows.some((row) => erasureOf(row) === erasure);

  let [matches, limit, isPrinting] = [rows, FIRST_ROWS, false];
  let [sorted, columns] = [rows, [] as Column[]];
  const extend = () => {
    const listed = isPrinting ? sorted : matches.slice(0, limit);
    const labels = [...byId("columns").children].map((heading) => heading.textContent);
    for (const row of listed.slice(body.childElementCount)) {
      const cells = columns.map((c) => element("td", c.className, ...c.show(row, isPrinting)));
      cells.forEach((cell, i) => (cell.dataset.label = labels[i]));
      body.append(element("tr", "", ...cells));
    }
    fitTable(isPrinting);
    const hidden = isPrinting ? 0 : matches.length - listed.length;
    const total = count(matches.length, matches === sorted ? "record" : "matching record");
    const isPartial = listed.length < rows.length;
    fill(
      "shown",
      isPartial ? `Showing ${listed.length.toLocaleString("en")} of ${total}.` : "End of the list.",
    );
    fill("more", `Show ${Math.min(hidden, MORE_ROWS).toLocaleString("en")} more`);
    more.hidden = hidden === 0;
  };
  const redraw = () => {
    body.replaceChildren();
    extend();
  };
  const setPrinting = (value: boolean) => {
    if (isPrinting === value) return;
    isPrinting = value;
    redraw();
  };

  more.onclick = () => {
    limit += MORE_ROWS;
    extend();
  };
  const select = () => {
    const query = search.value.trim().toLowerCase();
    matches = query ? sorted.filter((row) => searchTextOf(row).includes(query)) : sorted;
    limit = FIRST_ROWS;
    redraw();
  };
  const showHeading = ({ title, className, sortKey }: Column) => {
    const heading = element("th", className, title);
    if (!sortKey) return heading;
    const onclick = () => {
      const sign = heading.ariaSort === "ascending" ? -1 : 1;
      for (const other of byId("columns").children) other.removeAttribute("aria-sort");
      heading.ariaSort = sign > 0 ? "ascending" : "descending";
      sorted = rows
        .map((row) => [sortKey(row), row] as const)
        .sort(([a], [b]) => +(a === undefined) - +(b === undefined) || sign * compareValues(a, b))
        .map(([, row]) => row);
      select();
    };
    heading.replaceChildren(Object.assign(element("button", "", title), { onclick }));
    return heading;
  };
  const layOut = () => {
    [sorted, columns] = [rows, columnsOf(rows, stored.checked ? [] : paths)];
    document.body.classList.toggle("wide", columns.length > MAX_NARROW_COLUMNS);
    byId("records").className = stored.checked || paths.length === 0 ? "plain" : "fields";
    fill("columns", ...columns.map(showHeading));
    select();
  };
  let width = innerWidth;
  onresize = () => {
    // A phone changes its height while it scrolls.
    if (width !== innerWidth) fitTable(isPrinting);
    width = innerWidth;
  };
  search.oninput = select;
  stored.onchange = layOut;
  // Browsers differ in which of these they send before they lay out the pages.
  onbeforeprint = () => setPrinting(true);
  onafterprint = () => setPrinting(false);
  const paper = matchMedia("print");
  paper.onchange = () => setPrinting(paper.matches);
  isPrinting = paper.matches;
  layOut(); // A copy that the browser has saved contains the rows that were shown then.
}

/** Shows each record as a card if the columns do not fit side by side. */
function fitTable(isPrinting: boolean): void {
  const [box, { body }, top] = [byId("records"), document, scrollY];
  box.classList.remove("cards");
  // Paper cannot be measured, so the box briefly takes its width.
  if (isPrinting) box.style.width = body.classList.contains("wide") ? LANDSCAPE : PORTRAIT;
  box.classList.toggle("cards", box.scrollWidth > box.clientWidth + 1);
  box.style.width = "";
  if (scrollY !== top) scrollTo({ top });
}

function columnsOf(rows: Item[], paths: string[]): Column[] {
  const column = (title: string, show: Column["show"], sortKey?: Column["sortKey"]): Column => ({
    title,
    className: title.split(" ")[0].toLowerCase(),
    show,
    sortKey,
  });
  const showTime = ({ record }: Row) => {
    const [seconds, fraction] = timeOf(record.time).split(".");
    const [day, time] = seconds.split(" ");
    return [
      element("span", "word", day),
      " ",
      element("span", "word", time, element("small", "", "." + fraction)),
    ];
  };
  const showWriter = ({ record }: Row) => (record.principal ? [showBytes(record.principal)] : []);
  const isShown = (row: Item) => row.balance !== undefined || fitsColumns(row, paths);
  const showRest = (row: Item, isExpanded: boolean) =>
    isShown(row) ? showSubject(row) : showCell(row, isExpanded);
  return [
    column(
      "Entry",
      ({ record }) => [String(record.seq)],
      ({ record }) => record.seq,
    ),
    column("Time (UTC)", showTime, ({ record }) => record.seq),
    column(
      "Key",
      ({ record }) => [showBytes(record.key)],
      ({ record }) => record.key,
    ),
    rows.some(({ record }) => record.principal) &&
      column("Writer", showWriter, ({ record }) => record.principal),
    ...paths.map((path) => fieldColumn(rows, path)),
    integerColumn(rows, "Amount", ({ amount }) => amount, "+"),
    integerColumn(rows, "Balance", ({ balance }) => balance),
    rows.some((row) => row.subject ?? !isShown(row)) && column("Value", showRest),
  ].filter((c) => c !== false);
}

/** Returns a column of integers, or false if no row has one. */
function integerColumn(
  rows: Item[],
  title: string,
  integerOf: (row: Item) => bigint | undefined,
  plus = "",
): Column | false {
  const show = (row: Item) => {
    const n = integerOf(row);
    return n === undefined ? [] : [element("span", "word", (n < 0n ? "" : plus) + String(n))];
  };
  const column = { title, className: "field number", show, sortKey: integerOf };
  return rows.some((row) => integerOf(row) !== undefined) && column;
}

function fieldColumn(rows: Item[], path: string): Column {
  const hasNumbers = rows.some((row) => numberIn(fieldOf(row, path)));
  return {
    title: showName(path),
    className: hasNumbers ? "field number" : "field",
    show(row) {
      const text = formatField(fieldOf(row, path));
      const shown = showName(text.slice(0, MAX_CELL_LENGTH).toWellFormed());
      // Only long text may be broken, so that a number stays on one line.
      if (text.length > 24) shown.className = "long";
      else if (!text.includes(" ")) shown.className = "word";
      return text.length > MAX_CELL_LENGTH ? [shown, element("small", "", " \u2026")] : [shown];
    },
    sortKey(row) {
      const field = fieldOf(row, path);
      const number = numberIn(field);
      if (number) return toNumber(number);
      return typeof field === "string" || field === undefined ? field : formatField(field);
    },
  };
}

function showCell(row: Row, isExpanded: boolean): Content {
  const value = row.subject?.erased
    ? [element("span", "deleted", row.subject.expired ? "Expired" : "Erased")]
    : showValue(row, isExpanded);
  return [...value, ...showSubject(row)];
}

function showSubject({ subject }: Row): Content {
  if (!subject) return [];
  const label = subject.name
    ? ["Subject ", showName(toText(subject.name))]
    : ["Subject ID ", showName(subject.id)];
  return [element("div", "", element("small", "", ...label))];
}

function showValue(row: Row, isExpanded: boolean): Content {
  const { record, value } = row;
  if (record.op === "delete") return [element("span", "deleted", "Deleted")];
  if (record.size === 0n) return [element("small", "", "Empty")];
  if (!value) return [showSummary(row)];
  const text = textOf(value);
  const save = () => button("Save", () => saveValue(record, value, text ? "txt" : "bin"));
  if (text === undefined) return [showSummary(row), save()];

  let shown = text.slice(0, isExpanded ? FULL_LENGTH : PREVIEW_LENGTH);
  if (!isExpanded) shown = PREVIEW.exec(shown)?.[0] ?? shown;
  const lines = showLines(shown.replace(/[\ud800-\udbff]$/, ""));
  if (shown === text) return [lines];
  const cut = element("small", "", " \u2026 continues ");
  if (isExpanded) return [lines, cut, showSummary(row), save()];
  const expand = button("Show more", () => {
    const cell = expand.parentElement as HTMLElement;
    cell.replaceChildren(...showCell(row, true));
    cell.tabIndex = -1;
    cell.focus();
  });
  return [lines, cut, expand];
}

function showSummary({ record, subject }: Row): HTMLElement {
  const [{ size, valueHash }, contentType] = [record, withoutCommitment(plainTypeOf(record))];
  const type = contentType ? [", ", showBytes(contentType)] : [];
  const label = subject ? "SHA-256 of the encrypted value " : "SHA-256 ";
  const hash = element("div", "", element("small", "", label, element("code", "", valueHash)));
  return element("div", "", count(size, "byte"), ...type, hash);
}

function saveValue(record: LedgerRecord, value: Bytes, fallback: string): void {
  const href = URL.createObjectURL(new Blob([value], { type: "application/octet-stream" }));
  const download = `entry-${record.seq}.${EXTENSIONS.get(plainTypeOf(record)) ?? fallback}`;
  Object.assign(element("a", ""), { href, download }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** Returns a value as text, or undefined if it is binary. */
function textOf(value: Bytes): string | undefined {
  return value.includes(0) ? undefined : toExactText(value);
}

function searchTextOf(row: Row): string {
  const { record, value, subject } = row;
  const { seq, time, key, principal, valueHash } = record;
  const content = (value && textOf(value)) ?? (record.op === "delete" ? "deleted" : valueHash);
  const about = subject ? [subject.id, erasureOf(row) ?? toText(subject.name ?? EMPTY)] : [];
  return [seq, timeOf(time), toText(key), toText(principal), content, ...about]
    .join("\n")
    .toLowerCase();
}

function timeOf(nanos: bigint): string {
  return formatNanos(nanos).replace("T", " ").slice(0, -1);
}
