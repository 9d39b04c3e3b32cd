// The state of the Browse page, which is kept in the URL.

import type { IndexField, Op } from "scribe-ledger";
import { type Params, href } from "../router.js";
import { type Key, keyParam, parseKeyParam } from "./keys.js";

export type View = "keys" | "changes" | "live" | "index";

/** A query of an index. Unless empty, `from` and `to` bound the field after those of `eq`. */
export interface Search {
  index: string;
  eq: string[];
  from: string;
  to: string;
  history: boolean;
  /** If unset, results that are ordered by a time are listed newest first. */
  reverse?: boolean;
}

export interface Query {
  view: View;
  prefix: Key;
  /** Lists all keys under the prefix instead of folders. */
  isFlat: boolean;
  /** Proves the folders of the page, however many proofs that takes. */
  provesFolders: boolean;
  /** Where the page starts: a key in a list of keys, and a seq in a list of changes or versions. */
  start?: Key;
  from?: bigint;
  asOf?: bigint;
  asOfTime?: string;
  filter?: string;
  op?: Op;
  fromTime?: string;
  toTime?: string;
  search?: Search;
  /** The paths of the fields that the user has chosen as columns. */
  columns?: string[];
  /** The key that is open, its version, and the version to compare that with. */
  key?: Key;
  seq?: bigint;
  compare?: bigint;
}

export type KeyQuery = Query & { key: Key };

const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)?)? ?(Z|UTC|[+-]\d\d:\d\d)?$/i;

/** Parses the parameters of a link. It ignores those that the view does not support. */
export function parseQuery(params: URLSearchParams): Query {
  const optional = <T>(name: string, parse: (text: string) => T) => {
    const text = params.get(name)?.trim();
    return text ? parse(text) : undefined;
  };
  const [start, key] = ["start", "key"].map((name) => parseKeyParam(params, name));
  const view =
    (["changes", "live", "index"] as const).find((v) => v === params.get("view")) ?? "keys";
  const op = (["put", "delete"] as const).find((op) => op === params.get("op"));
  const period = view === "live" ? {} : parsePeriod(params.get("from_time"), params.get("to_time"));
  return {
    view,
    prefix: parseKeyParam(params, "prefix"),
    isFlat: params.has("flat"),
    provesFolders: params.has("prove"),
    start: start.length > 0 ? start : undefined,
    from: optional("from", parseSeq),
    ...(view === "keys" || view === "index" ? optional("as_of", parseMoment) : { op }),
    filter: optional("filter", String),
    ...period,
    search: view === "index" ? parseSearch(params) : undefined,
    columns: params.has("column") ? params.getAll("column").filter(Boolean) : undefined,
    key: key.length > 0 ? key : undefined,
    seq: optional("seq", parseSeq),
    compare: optional("compare", parseSeq),
  };
}

export function newSearch(index: string): Search {
  return { index, eq: [], from: "", to: "", history: false };
}

/** Reports whether results are descending. `ordering` is the first field without a given value. */
export function isDescending({ reverse }: Pick<Search, "reverse">, ordering?: IndexField): boolean {
  return reverse ?? ordering?.type === "time";
}

function parseSearch(params: URLSearchParams): Search | undefined {
  const [index, from, to] = ["index", "min", "before"].map((name) => params.get(name) ?? "");
  const history = params.has("history");
  const reverse = params.has("reverse") ? params.get("reverse") !== "0" : undefined;
  return index ? { index, eq: params.getAll("eq"), from, to, history, reverse } : undefined;
}

function searchParams({ index, eq, from, to, history, reverse }: Search): Params {
  const order = reverse === undefined ? undefined : String(Number(reverse));
  return { index, eq, min: from, before: to, history: history ? "1" : undefined, reverse: order };
}

/** Returns the link to a query. */
export function linkTo(query: Partial<Query>): string {
  const params: Params = {
    view: query.view === "keys" ? undefined : query.view,
    ...(query.view === "index" && query.search && searchParams(query.search)),
    ...keyParam("prefix", query.prefix),
    ...keyParam("key", query.key),
    flat: query.isFlat ? "1" : undefined,
    prove: query.provesFolders ? "1" : undefined,
    as_of: query.asOf?.toString() ?? query.asOfTime,
    filter: query.filter,
    op: query.op,
    from_time: query.fromTime,
    to_time: query.toTime,
    column: query.columns?.length === 0 ? [""] : query.columns,
    ...keyParam("start", query.start),
    from: query.from?.toString(),
    seq: query.seq?.toString(),
    compare: query.compare?.toString(),
  };
  return href("browse", params);
}

/** Returns a text that changes with the rows that a query selects, but not with its columns. */
export function identifyRows(query: Query): string {
  return linkTo({ ...query, columns: undefined });
}

/** Returns the link to the first page of a list that differs from `query` in `changes`. */
export function linkToList(query: Query, changes: Partial<Query> = {}): string {
  const reset = { start: undefined, from: undefined, key: undefined, provesFolders: false };
  return linkTo({ ...query, ...reset, seq: undefined, compare: undefined, ...changes });
}

export function linkToProof(key: Key, seq: bigint): string {
  return href("verify", { ...keyParam("key", key), seq: String(seq) });
}

/** Returns the options of the SDK that select a state of the ledger. */
export function momentOf({ asOf, asOfTime }: Query): Pick<Query, "asOf" | "asOfTime"> {
  return { asOf, asOfTime };
}

export function isPast({ asOf, asOfTime }: Query): boolean {
  return (asOf ?? asOfTime) !== undefined;
}

export function countFilters({ filter, op, fromTime, toTime }: Query): number {
  return [filter, op, fromTime, toTime].filter(Boolean).length;
}

export function parseSeq(text: string): bigint {
  if (/^#?\d{1,19}$/.test(text)) return BigInt(text.replace("#", ""));
  throw new Error(`invalid seq "${text}": expected the number of an entry`);
}

/** Parses a seq or a time. */
export function parseMoment(text: string): Pick<Query, "asOf" | "asOfTime"> {
  return /^#?\d+$/.test(text)
    ? { asOf: parseSeq(text) }
    : { asOfTime: parseTime(includeShownSecond(text)) };
}

/**
 * Extends a time that was copied from the console to the end of its second. The console omits the
 * fraction, so the ledger as of that time would otherwise lack the version shown beside it.
 */
export function includeShownSecond(text: string): string {
  return text.replace(/(?<= \d\d:\d\d:\d\d) UTC$/, ".999999 UTC");
}

/** Parses the ends of a period, of which each may be empty. */
export function parsePeriod(...ends: [string | null, string | null]) {
  const [fromTime, toTime] = ends.map((text) =>
    text?.trim() ? parseTime(text.trim()) : undefined,
  );
  checkPeriod(fromTime, toTime);
  return { fromTime, toTime };
}

/** Throws if a period ends before it starts. Its empty result would suggest that nothing happened. */
export function checkPeriod(from = "", to = ""): void {
  if (Date.parse(to) < Date.parse(from)) {
    throw new Error(`the period ends before it starts: ${to} is earlier than ${from}`);
  }
}

/** Is like `checkPeriod` for the range of a query on a time or a number. */
export function checkRange({ from, to }: Pick<Search, "from" | "to">, field?: IndexField): void {
  if (field?.type === "time") checkPeriod(from, to);
  if (field?.type === "number" && parseFloat(to) < parseFloat(from)) {
    throw new Error(`the range ends before it starts: ${to} is less than ${from}`);
  }
}

/** Converts a date with an optional time and zone to RFC 3339. The default zone is UTC. */
export function parseTime(text: string): string {
  const [, date, clock = "00:00", seconds = ":00", zone = "Z"] = TIME.exec(text) ?? [];
  const time = `${date}T${clock}${seconds}${/^[zu]/i.test(zone) ? "Z" : zone}`;
  // Date.parse accepts February 30.
  if (Date.parse(time) >= 0 && new Date(`${date}T${clock}Z`).toJSON().startsWith(date)) return time;
  throw new Error(`invalid time "${text}": expected a form such as 2026-03-01 or 2026-03-01 10:30`);
}
