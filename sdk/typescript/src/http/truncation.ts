// Detects a response that has ended early, where `fetch` does not. If a response has neither a
// length nor chunks, a broken connection looks like the end of the body, and Node.js and Bun also
// accept incomplete gzip data. Over HTTP/2, Node.js takes a stream that is reset without an error
// code for complete. A part of a value would then be returned as the value, and a part of a proof
// would be a violation.
//
// A node sends a length with everything but long JSON pages and NDJSON, whose syntax shows their end.
// A proxy removes the length if it compresses, so the other routes ask it not to.

import { toText } from "../base/bytes.js";
import type { Reply } from "./fetch.js";

const NEWLINE = 10;

/** The routes with long JSON responses. */
const COMPRESSIBLE_PREFIXES = [
  "/v1/entries",
  "/v1/get",
  "/v1/history/",
  "/v1/index/",
  "/v1/range",
  "/v1/subjects/records",
  "/v1/watch",
  "/v1/proof/history/",
  "/v1/proof/index/",
  "/v1/proof/range",
];

/** Reports whether a truncated response of a route is detected even if it is compressed. */
export function isCompressible(path: string): boolean {
  return COMPRESSIBLE_PREFIXES.some((prefix) => path.startsWith(prefix));
}

/** Reports whether a body that `fetch` has delivered as complete is only a part of the response. */
export function isTruncated({ ok, url, headers }: Reply, body: Uint8Array): boolean {
  const closesConnection = headers.get("connection")?.toLowerCase() === "close";
  const mayBeHttp2 = /^https:/.test(url) && !headers.has("transfer-encoding");
  const hasUncheckedEnd = (closesConnection || mayBeHttp2) && !headers.has("content-length");
  // A stored value need not have the syntax that its content type names.
  const isValue = headers.has("x-scribe-seq");
  if (!ok || !hasUncheckedEnd || isValue) return false;
  switch (headers.get("content-type")) {
    case "application/json":
      return !isJson(body);
    case "application/x-ndjson":
      // Only the caller knows whether whole lines are missing.
      return body.at(-1) !== NEWLINE;
    default:
      return false;
  }
}

function isJson(body: Uint8Array): boolean {
  try {
    JSON.parse(toText(body));
    return true;
  } catch {
    return false;
  }
}
