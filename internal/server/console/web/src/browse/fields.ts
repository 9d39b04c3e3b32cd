// Reads the fields of JSON documents, which lists show as columns.

/* eslint-disable no-restricted-imports -- JSON.parse would round large numbers */
import {
  type Json,
  formatJson,
  parseJson,
} from "../../../../../../sdk/typescript/src/base/json.js";
/* eslint-enable no-restricted-imports */
import { decodeText } from "./formats.js";

/** The texts of a document by their paths. A path through an array can have several. */
export type Fields = Map<string, string[]>;

const MAX_DEFAULT_COLUMNS = 4;

/** Returns the fields of a JSON object, with paths as in an index. Other values have none. */
export function readFields(value?: Uint8Array): Fields {
  const fields: Fields = new Map();
  function visit(json: Json, path: string): void {
    if (json instanceof Map) {
      for (const [name, member] of json) visit(member, `${path}.${name}`);
    } else if (Array.isArray(json)) {
      for (const element of json) visit(element, path);
    } else {
      const texts = fields.get(path) ?? [];
      texts.push(typeof json === "string" ? json : formatJson(json));
      fields.set(path, texts);
    }
  }
  const document = value && parseDocument(value);
  if (document instanceof Map) document.forEach(visit);
  // In a link, the empty path means that no column is chosen.
  fields.delete("");
  return fields;
}

function parseDocument(value: Uint8Array): Json | undefined {
  try {
    return parseJson(decodeText(value) ?? "");
  } catch {
    // This includes documents that repeat a name, of which a column would hide one value.
    return undefined;
  }
}

/** Returns the paths of all documents, in the order of their first appearance. */
export function listPaths(documents: Fields[]): string[] {
  return [...new Set(documents.flatMap((fields) => [...fields.keys()]))];
}

/** Reports whether a column would distinguish any two JSON objects. */
function hasDifferentValues(documents: Fields[], path: string): boolean {
  const objects = documents.filter((fields) => fields.size > 0);
  return new Set(objects.map((fields) => JSON.stringify(fields.get(path)))).size > 1;
}

/**
 * Returns the columns until the user chooses: indexed fields, and those of most documents. A field
 * with the same value in all documents comes last.
 */
export function suggestPaths(documents: Fields[], indexed: string[]): string[] {
  const count = (path: string): number => documents.filter((fields) => fields.has(path)).length;
  const present = indexed.filter((path) => count(path) > 0);
  const common = listPaths(documents).filter((path) => count(path) > documents.length / 2);
  const candidates = [...present, ...common];
  const differing = candidates.filter((path) => hasDifferentValues(documents, path));
  const paths = [...new Set([...differing, ...candidates])];
  // A single column says less than the start of the value does.
  return paths.length > 1 ? paths.slice(0, MAX_DEFAULT_COLUMNS) : [];
}
