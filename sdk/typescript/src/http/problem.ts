import { parseBalance } from "../balance.js";
import { Fields, parseUint } from "../base/fields.js";
import { isBrowser } from "../base/runtime.js";
import { serializable } from "../base/serialize.js";
import {
  ADD_REJECTIONS,
  AddRejectedError,
  ConditionFailedError,
  ForbiddenError,
  type Problem,
  RuleViolatedError,
  STATE_REJECTIONS,
  ServerError,
  UnauthenticatedError,
  UnprovableError,
  VerificationError,
  messageOf,
} from "../errors.js";
import type { ReplyHeaders } from "./fetch.js";

/** Error codes of Node.js that mean that the server has not received the request. */
const NOT_CONNECTED = /^(?:ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$/;
const BAD_HANDSHAKE =
  /CERT|^UNABLE_TO_VERIFY_LEAF_SIGNATURE$|^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|TLSV1_ALERT_UNKNOWN_CA)$/;

const PROBLEM_TYPE_PREFIX = "urn:scribe:problem:";
const OTHER_STATEMENTS = ["precondition_failed", "erased"];
/** The statements with which a route can respond. The first match applies. */
const STATEMENTS: [RegExp, string[]][] = [
  [/^\/v1\/kv\//, ["key_not_found", "version_not_found", ...OTHER_STATEMENTS]],
  [/^\/v1\/proof\/(?:index\/|answer)/, ["index_not_found"]],
  [/^\/v1\/proof\/erasure\//, ["subject_not_found"]],
  [/^\/(?:v1\/proof\/|verify\/|checkpoint|tile\/)/, []],
];

/** Converts an error response, which may come from a proxy. */
export function errorOfResponse(status: number, headers: ReplyHeaders, body: string): ServerError {
  // A proxy that compresses makes the tag weak.
  const tag = headers.get("etag")?.replace(/^W\/|"/g, "");
  const seq = parseUint(headers.get("x-scribe-seq") ?? tag ?? "");
  const retryAfterMs = Number(headers.get("retry-after")) * 1000 || undefined;
  if (headers.get("content-type")?.startsWith("application/problem+json")) {
    try {
      const fields = Fields.parse(body);
      const type = fields.string("type", "");
      // An application's mock of the ledger often omits the type.
      const isUntyped = type === "";
      if (isUntyped || type.startsWith(PROBLEM_TYPE_PREFIX))
        return errorOfProblem(fields, { status, seq, retryAfterMs, isUntyped });
    } catch {
      // It is reported like any other text.
    }
  }
  // The members of a proxy's problem, such as its own code, appear only in the message.
  return newServerError(body, { status, code: "", retryAfterMs });
}

/** Converts a problem document or an error line. `subject` precedes the server's explanation. */
export function errorOfProblem(
  fields: Fields,
  known?: Omit<Problem, "code">,
  subject = "",
): ServerError {
  const opIndex = fields.optionalUint("op_index");
  // Only the ledger can settle the earlier attempts.
  const isLedgers = !known?.isUntyped;
  const count = isLedgers ? fields.optionalUint("rejections") : undefined;
  const ageMs = Number(fields.optionalUint("rejection_age_us") ?? 0) / 1000;
  const [code, detail] = [
    fields.string("code", ""),
    fields.string("detail", fields.string("title", "")),
  ];
  const remedy = code === "no_route" ? "; check the endpoint's URL" : "";
  return newServerError(subject + detail + remedy, {
    ...known,
    status: known?.status ?? Number(fields.uint("status")),
    code,
    opIndex: opIndex === undefined ? undefined : Number(opIndex),
    key: fields.hasBytes("key") ? fields.bytes("key") : undefined,
    balance: fields.has("balance") ? parseBalance(fields.string("balance")) : undefined,
    rule: fields.has("rule") ? fields.string("rule") : undefined,
    rejections: count === undefined ? undefined : { count: Number(count), ageMs },
    isForgotten: isLedgers && fields.has("forgotten") && fields.boolean("forgotten"),
  });
}

/**
 * Returns the error of a response, unless it states something that the request did not ask. The
 * caller of a verified read would otherwise mistake "not found", "erased" or a failed condition in
 * the response to any of its requests for the result.
 */
export function rejectStrayStatement(path: string, error: ServerError): Error {
  const isStatement = error.code.endsWith("_not_found") || OTHER_STATEMENTS.includes(error.code);
  const allowed = STATEMENTS.find(([route]) => route.test(path))?.[1];
  if (!isStatement || !allowed || allowed.includes(error.code)) return error;
  const message = `verification failed: the server withholds a proof: ${error.message}`;
  return new VerificationError(message, { cause: error });
}

/** Throws the error of a request for a proof, or explains that it has not reached its route. */
export function explainMissingRoute(cause: unknown): never {
  const isMissing = cause instanceof ServerError && [404, 405, 415].includes(cause.status);
  if (!isMissing || cause.code === "index_not_found") throw cause;
  throw new UnprovableError("the server has no route for the proof; check the endpoint's URL", {
    cause,
  });
}

/** Reports whether the error of a single request is one that precedes the sending. */
export function isUnsent(error: unknown): boolean {
  const { code = "", syscall } = rootCause(error);
  const isUnconnected = NOT_CONNECTED.test(code) || syscall === "connect";
  return isUnconnected || isBadPort(error) || isHandshakeFailure(error);
}

/** Reports whether `fetch` has refused a port, as it does those of some other protocols. */
export function isBadPort(error: unknown): boolean {
  return rootCause(error).message === "bad port";
}

/** Reports whether the server has ended the handshake because of the client's certificate. */
export function isCertificateRejected(error: unknown): boolean {
  return /_ALERT_.*(?:CERT|UNKNOWN_CA)/.test(rootCause(error).code ?? "");
}

/** Reports whether a browser may have blocked a request, which it reports like a network error. */
export function mayBeBlocked(error: unknown): boolean {
  return isBrowser() && error instanceof TypeError;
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
  // Under Jest, the errors of fetch belong to another realm, so `instanceof` does not work.
  const { name, cause } = (error ?? {}) as Partial<Error>;
  return (name === "TypeError" ? (cause ?? error) : error) ?? {};
}

function newServerError(detail: string, problem: Problem): ServerError {
  // A proxy's error page may echo the request, including the access key.
  const message = `${problem.status} ${problem.code}`.trim().concat(": ", detail);
  const safe = message.replace(/scribe_[a-z2-7]{16,}/gi, "[key]").replace(/[\s\p{Cc}]+/gu, " ");
  const Class = classOf(problem);
  return serializable(new Class(safe.slice(0, 1000).trim(), problem));
}

function classOf({ status, code }: Problem): typeof ServerError {
  const isAboutAdd = [...ADD_REJECTIONS, ...STATE_REJECTIONS].some((known) => known === code);
  if (isAboutAdd) return AddRejectedError;
  if (code === "rule_violated") return RuleViolatedError;
  const classes = { 401: UnauthenticatedError, 403: ForbiddenError, 412: ConditionFailedError };
  return (classes as Partial<Record<number, typeof ServerError>>)[status] ?? ServerError;
}
