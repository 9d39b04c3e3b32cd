// Recognizes a response that is not a ledger's, such as a gateway's sign-in page with status 200.
// Parsed as a proof, such a page would be a violation, and parsed as a receipt, it could be a
// success. The check is loose on purpose: a forgery only has to resemble a response to be verified,
// and then rejected as a violation. docs/reference/proofs.md describes the forms.

import { toExactText, toText } from "../base/bytes.js";
import { ProtocolError } from "../errors.js";
import type { Reply, ReplyHeaders } from "./fetch.js";

/** Reports whether a response resembles one of a route. `body` is undefined until it has been read. */
type Form = (headers: ReplyHeaders, body?: Uint8Array) => boolean;

const HASH_BYTES = 32;
const TAB = 9;
/** Most responses show their form in this many bytes, which saves decoding the rest. */
const HEAD_BYTES = 4096;

function hasHeader(name: string): Form {
  return (headers) => headers.has(name);
}

function matches(pattern: RegExp): Form {
  return (_, body) =>
    !body || pattern.test(toText(body.subarray(0, HEAD_BYTES))) || pattern.test(toText(body));
}

/** Returns the form of a JSON object with one of the fields. The object can be malformed. */
function hasField(...names: string[]): Form {
  return matches(new RegExp(`^\\s*\\{[^]*?"(?:${names.join("|")})"`));
}

/** Reports whether a response is neither text nor an image. */
function isBinary(headers: ReplyHeaders, body?: Uint8Array): boolean {
  if (/^(?:text\/html|image\/)/.test(headers.get("content-type") ?? "")) return false;
  if (!body || body.some((byte) => byte < TAB)) return true;
  // A tile of a few hashes often has no control character, but is practically never valid UTF-8.
  return body.length % HASH_BYTES === 0 && toExactText(body) === undefined;
}

/** By a prefix of the method and the path, or of the path alone. The first match applies. */
const FORMS: [string, Form][] = [
  ["GET /v1/kv/", hasHeader("x-scribe-seq")],
  ["/v1/watch", hasHeader("x-scribe-from")],
  ["/v1/proof/answer", isBinary],
  ["/v1/proof/state", isBinary],
  ["POST /v1/proof/erasure", hasField("erasures")],
  ["/tile/", isBinary],
  [
    "/v1/proof/",
    hasField("checkpoint", "segments", "proof", "to_root", "first_proof", "claim", "subject_id"),
  ],
  ["/verify/", hasField("record", "ledger", "leaf_hash")],
  ["/checkpoint/key/changes", hasField("changes")],
  ["/checkpoint", matches(/^.*\n[0-9]+\n[A-Za-z0-9+/]{40}|\n— \S+ [A-Za-z0-9+/]{80}/)],
  ["/v1/kv/", hasField("seq")],
  ["/v1/erasable/", hasField("seq")],
  ["/v1/batch", hasField("first_seq", "tree_size")],
  ["/v1/transfers", hasField("outcome", "results")],
  ["/v1/terms/", hasField("seq")],
  ["/v1/units/", hasField("key", "key_b64")],
  ["/v1/stream", hasField("seq", "first_seq", "tree_size", "detail")],
  ["/v1/idempotency/", hasField("first_seq")],
  ["/v1/index", hasField("entries", "indexes")],
  ["/v1/audits", hasField("audits")],
  ["DELETE /v1/admin/", hasField("name")],
  ["/v1/admin/subjects/plaintext", hasField("count")],
  ["/v1/admin/subjects", hasField("subject_id", "subjects")],
  ["/v1/admin/tenants", hasField("tenants", "prefixes", "erased")],
  ["/v1/admin/expiry", hasField("tenants", "paused")],
  ["/v1/admin/keys", hasField("keys", "role")],
  ["/v1/admin/indexes", hasField("fields")],
  ["/v1/", hasField("entries")], // The remaining routes are lists.
];

/**
 * Throws a ProtocolError if a success is not a ledger's response to a request. Without `body`, it
 * checks only the status and the headers.
 */
export function checkForm(method: string, target: string, response: Reply, body?: Uint8Array) {
  const [path] = target.split("?", 1);
  if (!response.ok || hasLedgerForm(method, path, response, body)) return;
  const type = JSON.stringify(response.headers.get("content-type")?.slice(0, 100) ?? "");
  throw new ProtocolError(
    `not a ledger's response (status ${response.status}, content type ${type}): check the endpoint, and whether a gateway wants a sign-in or is in maintenance`,
  );
}

function hasLedgerForm(method: string, path: string, response: Reply, body?: Uint8Array) {
  const { status, headers } = response;
  if (status === 204) return path === "/v1/proof/access";
  if (headers.get("content-type")?.startsWith("application/vnd.scribe.")) return true;
  const route = `${method} ${path}`;
  const form = FORMS.find(([prefix]) => route.startsWith(prefix) || path.startsWith(prefix))?.[1];
  return !form || form(headers, body);
}
