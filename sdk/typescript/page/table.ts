// The table of records. The screen shows a part of a long table, and paper shows all of it.

import { type Bytes, EMPTY, toExactText, toText } from "../src/base/bytes.js";
import { formatNanos } from "../src/base/time.js";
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

export function showTable(rows: Row[]): void {
  const [search, more, body] = [byId<HTMLInputElement>("search"), byId("more"), byId("rows")];
  const hasWriters = rows.some(({ record }) => record.principal);
  const columns = ["Entry", "Time (UTC)", "Key", ...(hasWriters ? ["Writer"] : []), "Value"];
  fill("count", count(rows.length, "record"));
  fill("columns", ...columns.map((name) => element("th", classOf(name), name)));
  search.hidden = rows.length < 2;
  byId("legend").hidden = rows.length === 0;
  byId("erased").hidden = !rows.some(({ subject }) => subject?.erased);

  let [matches, limit, isPrinting] = [rows, FIRST_ROWS, false];
  const extend = () => {
    const listed = isPrinting ? rows : matches.slice(0, limit);
    for (const row of listed.slice(body.childElementCount)) {
      body.append(showRow(row, hasWriters, isPrinting));
    }
    const hidden = isPrinting ? 0 : matches.length - listed.length;
    const total = count(matches.length, matches === rows ? "record" : "matching record");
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
  search.oninput = () => {
    const query = search.value.trim().toLowerCase();
    matches = query ? rows.filter((row) => searchTextOf(row).includes(query)) : rows;
    limit = FIRST_ROWS;
    redraw();
  };
  // Browsers differ in which of these they send before they lay out the pages.
  onbeforeprint = () => setPrinting(true);
  onafterprint = () => setPrinting(false);
  const paper = matchMedia("print");
  paper.onchange = () => setPrinting(paper.matches);
  isPrinting = paper.matches;
  redraw(); // A copy that the browser has saved contains the rows that were shown then.
}

function showRow(row: Row, hasWriters: boolean, isExpanded: boolean): HTMLElement {
  const { seq, time, key, principal } = row.record;
  const [seconds, fraction] = timeOf(time).split(".");
  return element(
    "tr",
    "",
    element("td", "entry", String(seq)),
    element("td", "time", seconds, element("small", "", "." + fraction)),
    element("td", "key", showBytes(key)),
    ...(hasWriters ? [element("td", "writer", ...(principal ? [showBytes(principal)] : []))] : []),
    element("td", "value", ...showCell(row, isExpanded)),
  );
}

function showCell(row: Row, isExpanded: boolean): Content {
  const { subject } = row;
  if (!subject) return showValue(row, isExpanded);
  const value = subject.erased
    ? [element("span", "deleted", "Erased")]
    : showValue(row, isExpanded);
  const label = subject.name
    ? ["Subject ", showName(toText(subject.name))]
    : ["Subject ID ", showName(subject.id)];
  return [...value, element("div", "", element("small", "", ...label))];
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
  const [{ size, valueHash }, contentType] = [record, plainTypeOf(record)];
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

function searchTextOf({ record, value, subject }: Row): string {
  const { seq, time, key, principal, valueHash } = record;
  const content = (value && textOf(value)) ?? (record.op === "delete" ? "deleted" : valueHash);
  const about = subject
    ? [subject.id, subject.erased ? "erased" : toText(subject.name ?? EMPTY)]
    : [];
  return [seq, timeOf(time), toText(key), toText(principal), content, ...about]
    .join("\n")
    .toLowerCase();
}

function timeOf(nanos: bigint): string {
  return formatNanos(nanos).replace("T", " ").slice(0, -1);
}

function classOf(column: string): string {
  return column.split(" ")[0].toLowerCase();
}
