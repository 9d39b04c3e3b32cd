// Manages indexes, and converts the terms of their queries.

import { sleep } from "./base/async.js";
import { type Data, checkData, toByteString, toBytes, toData } from "./base/bytes.js";
import { Fields } from "./base/fields.js";
import { JsonNumber } from "./base/json.js";
import { isDate } from "./base/runtime.js";
import { ProtocolError, ScribeError, checkArgument } from "./errors.js";
import { describeCoverage } from "./filter/omissions.js";
import { type Context, type Transport, retryDelay } from "./http/transport.js";
import type { Query } from "./http/url.js";
import {
  type IndexOptions,
  type IndexTerms,
  type IndexValue,
  type RebuildOptions,
  checkArray,
} from "./options.js";
import {
  FIELD_TYPES,
  type IndexCoverage,
  type IndexField,
  type Terms,
  isIndexName,
  toCoverage,
} from "./verify/definition.js";

/** An index, as the server describes it. */
export interface Index {
  name: string;
  /** Differs from that of any earlier index with this name. */
  id: number;
  /** The prefix of the documents' keys. It is text if it is UTF-8. */
  prefix: Data;
  fields: IndexField[];
  /** An index answers queries once it is ready. */
  state: "building" | "ready";
  /** Once it is ready, a query finds or counts the skipped versions. See `rebuildIndex`. */
  supplement?: "building" | "ready";
  /** The fields that are also indexed for encrypted values, if any. */
  clear?: string[];
  /** From 0 to 1. */
  progress: number;
  /** The number of indexed versions. An access key with prefixes sees no counts. */
  documents?: number;
  rows?: number;
  /** The numbers of versions that have no ordinary row, by cause. */
  skipped?: {
    notJson: number;
    missingField: number;
    wrongType: number;
    tooLong: number;
    encrypted: number;
  };
}

/** The documents that a query selects. */
export interface Search extends Terms {
  index: string;
  history: boolean;
  /** The server's cursor, or in a verified query the bound of the rows, at which the list starts. */
  restart?: string;
  onCoverage?: (coverage: IndexCoverage) => void;
}

export async function listIndexes(transport: Transport, context: Context): Promise<Index[]> {
  const body = await transport.get("/v1/index", context);
  return Fields.parse(body).objects("indexes").map(parseIndex);
}

export async function addIndex(
  transport: Transport,
  name: string,
  { prefix = "", fields, ...options }: IndexOptions,
): Promise<Index> {
  checkName(name);
  checkArray("fields", fields);
  const bytes = toByteString(prefix);
  const text = toData(bytes);
  const keys = typeof text === "string" ? { prefix: text } : { prefix_b64: btoa(bytes) };
  return buildIndex(transport, { name, ...keys, fields: fields.map(toField) }, options);
}

export function rebuildIndex(transport: Transport, name: string, options: RebuildOptions) {
  checkName(name);
  return buildIndex(transport, { name, rebuild: true }, options);
}

async function buildIndex(
  transport: Transport,
  members: object,
  { clear = [], wait = true, signal }: RebuildOptions,
): Promise<Index> {
  checkArray("clear", clear);
  const request = {
    method: "POST" as const,
    path: "/v1/admin/indexes",
    headers: { "content-type": "application/json" },
    body: toBytes(JSON.stringify(clear.length > 0 ? { ...members, clear } : members)),
  };
  const body = await transport.send(request, { signal }, (exchange) => exchange.bytes());
  let index = parseIndex(Fields.parse(body));
  for (let round = 1; wait && [index.state, index.supplement].includes("building"); round++) {
    await sleep(retryDelay(round), signal);
    const current = (await listIndexes(transport, { signal })).find(({ id }) => id === index.id);
    if (!current) throw new ScribeError(`index ${index.name} was dropped before it was ready`);
    index = current;
  }
  return index;
}

export async function dropIndex(transport: Transport, name: string, context: Context) {
  checkName(name);
  const request = { method: "DELETE" as const, path: `/v1/admin/indexes/${name}` };
  await transport.send(request, context, (exchange) => exchange.bytes());
}

export function toSearch(index: string, terms: IndexTerms): Search {
  const { eq = [], from = "", to = "", history = false } = terms;
  checkName(index);
  checkArgument(typeof history === "boolean", "history must be true or false");
  // An unset variable must not select the documents of every value.
  checkArgument(terms.eq !== undefined || !("eq" in terms), "eq is undefined; set or omit it");
  return { index, eq: [eq].flat().map(toTerm), from: toTerm(from), to: toTerm(to), history };
}

export function searchQuery({ eq, from, to, history }: Search): Query {
  return { eq: eq.map(toByteString), from: toByteString(from), to: toByteString(to), history };
}

/** Parses X-Scribe-Uncovered. A server that does not send it guarantees nothing. */
export function parseCoverage(header: string): IndexCoverage {
  const match = /^(\d{1,15})(\+?)$/.exec(header);
  return match ? toCoverage(Number(match[1]), !match[2]) : toCoverage();
}

function checkName(name: string): void {
  checkArgument(
    typeof name === "string" && isIndexName(name),
    "an index name must have up to 64 letters, digits and . _ -, starting with a letter or digit",
  );
}

function toTerm(value: IndexValue): string {
  const text: unknown = isDate(value) ? value.toJSON() : value;
  checkArgument(
    ["string", "bigint", "boolean"].includes(typeof text) || Number.isFinite(text),
    "eq, from and to must be strings, finite numbers, booleans or valid dates",
  );
  checkData(String(text));
  return String(text);
}

function toField(field: string | IndexField): { path: string; type?: string } {
  if (typeof field !== "string") return field;
  const colon = field.lastIndexOf(":");
  return colon < 0
    ? { path: field }
    : { path: field.slice(0, colon), type: field.slice(colon + 1) };
}

function parseIndex(json: Fields): Index {
  const count = (name: string, of = json) => Number(of.uint(name));
  const fields = json.objects("fields").map((field) => {
    const type = FIELD_TYPES.find((name) => name === field.string("type"));
    if (!type)
      throw new ProtocolError("an index has a field of an unknown type; upgrade the client");
    return { path: field.string("path"), type };
  });
  const progress = json.members.get("progress");
  const index: Index = {
    name: json.string("name"),
    id: count("id"),
    prefix: json.hasBytes("prefix") ? toData(json.key("prefix")) : "",
    fields,
    state: json.string("state") === "ready" ? "ready" : "building",
    progress: progress instanceof JsonNumber ? Number(progress.text) : 0,
  };
  if (json.has("supplement"))
    index.supplement = json.string("supplement") === "ready" ? "ready" : "building";
  if (json.has("clear")) index.clear = json.strings("clear");
  if (!json.has("skipped")) return index;
  const causes = ["not_json", "missing_field", "wrong_type", "too_long"];
  const [notJson, missingField, wrongType, tooLong] = causes.map((cause) =>
    count(cause, json.object("skipped")),
  );
  const encrypted = Number(json.object("skipped").optionalUint("encrypted") ?? 0n);
  const skipped = { notJson, missingField, wrongType, tooLong, encrypted };
  return { ...index, documents: count("documents"), rows: count("rows"), skipped };
}

/**
 * Returns the default for `onCoverage`, which adds to the `omissions` of a list. It also warns if the
 * list will fail, because the caller may stop before its end.
 */
export function noteCoverage(
  transport: Transport,
  index: string,
  omissions: Set<string>,
): Search["onCoverage"] {
  const hint = `the answer may omit documents that the index ${index} cannot evaluate`;
  return (coverage) => {
    for (const cause of describeCoverage(index, coverage)) {
      omissions.add(cause);
      (transport.onHint ?? console.warn)(hint);
    }
  };
}
