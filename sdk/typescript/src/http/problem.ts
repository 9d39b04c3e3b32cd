import { Fields, parseUint } from "../base/fields.js";
import {
  ConditionFailedError,
  ForbiddenError,
  type Problem,
  ServerError,
  UnauthenticatedError,
  messageOf,
} from "../errors.js";

/** Error codes of Node.js that mean that the server has not received the request. */
const NOT_CONNECTED = /^(?:ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$/;
const BAD_HANDSHAKE =
  /CERT|^UNABLE_TO_VERIFY_LEAF_SIGNATURE$|^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|TLSV1_ALERT_UNKNOWN_CA)$/;

/** Converts an error response, which may come from a proxy. */
export function errorOfResponse(status: number, headers: Headers, body: string): ServerError {
  const seq = parseUint(headers.get("x-scribe-seq") ?? headers.get("etag")?.slice(1, -1) ?? "");
  const retryAfterMs = Number(headers.get("retry-after")) * 1000 || undefined;
  if (headers.get("content-type")?.startsWith("application/problem+json")) {
    try {
      return errorOfProblem(Fields.parse(body), { status, seq, retryAfterMs });
    } catch {
      // It is reported like any other text.
    }
  }
  return newServerError(body, { status, code: "", retryAfterMs });
}

/** Converts a problem document, or an error line of a watch or stream. */
export function errorOfProblem(fields: Fields, known?: Omit<Problem, "code">): ServerError {
  const opIndex = fields.optionalUint("op_index");
  return newServerError(fields.string("detail", fields.string("title", "")), {
    ...known,
    status: known?.status ?? Number(fields.uint("status")),
    code: fields.string("code", ""),
    opIndex: opIndex === undefined ? undefined : Number(opIndex),
  });
}

/** Reports whether a later attempt can succeed where the server has sent this error. */
export function isTemporary({ status }: ServerError): boolean {
  return status === 429 || status === 502 || status === 503 || status === 504;
}

/** Reports whether a write that failed in this way may have been applied. */
export function mayHaveApplied(error: unknown): boolean {
  if (error instanceof ServerError) {
    const isVague = ["", "outcome_unknown", "internal"].includes(error.code);
    return isVague && (error.status >= 500 || error.status === 429);
  }
  const { code = "", syscall, message } = rootCause(error);
  // fetch refuses the ports of some other protocols.
  const isUnsent = NOT_CONNECTED.test(code) || syscall === "connect" || message === "bad port";
  return !isUnsent && !isHandshakeFailure(error);
}

export function isHandshakeFailure(error: unknown): boolean {
  return !(error instanceof ServerError) && BAD_HANDSHAKE.test(rootCause(error).code ?? "");
}

/** Describes a failure. `fetch` itself says no more than that it has failed. */
export function describeFailure(error: unknown): string {
  const cause = rootCause(error);
  return messageOf(cause) || (cause.code ?? messageOf(error));
}

function rootCause(error: unknown): { code?: string; syscall?: string; message?: string } {
  return (error instanceof TypeError ? (error.cause ?? error) : error) ?? {};
}

function newServerError(detail: string, problem: Problem): ServerError {
  // A proxy's error page may echo the request, including the access key.
  const message = `${problem.status} ${problem.code}`.trim().concat(": ", detail);
  const safe = message.replace(/scribe_[a-z2-7]{16,}/gi, "[key]").replace(/[\s\p{Cc}]+/gu, " ");
  const classes = { 401: UnauthenticatedError, 403: ForbiddenError, 412: ConditionFailedError };
  const Class = (classes as Partial<Record<number, typeof ServerError>>)[problem.status];
  return new (Class ?? ServerError)(safe.slice(0, 1000).trim(), problem);
}
