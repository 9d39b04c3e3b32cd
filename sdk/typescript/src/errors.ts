/** The base class of the errors of this package. */
export class ScribeError extends Error {
  override name = "ScribeError";
  /**
   * The idempotency key of a put, delete, add or batch, also a generated one. It is set if an
   * attempt got a 5xx or lost its connection, because a proxy may have hidden an applied one.
   */
  declare idempotencyKey?: string;
  /** Until when repeating the call with `idempotencyKey` is safe. Then look at the ledger. */
  declare repeatUntil?: Date;
}

/** An argument or option is invalid. Nothing was sent. */
export class InvalidArgumentError extends ScribeError {
  override name = "InvalidArgumentError";
}

/** A response is not what the HTTP API specifies, or is too large. */
export class ProtocolError extends ScribeError {
  override name = "ProtocolError";
}

/** The fields of an error response. */
export interface Problem {
  status: number;
  code: string;
  opIndex?: number;
  seq?: bigint;
  retryAfterMs?: number;
  key?: Uint8Array;
  balance?: bigint;
  rule?: string;
  /** How often the idempotency key was rejected and, with `attempt_cancelled`, how long ago. */
  rejections?: { count: number; ageMs: number };
  /** Set if the node may have forgotten the idempotency key of a resend. */
  isForgotten?: boolean;
  /** Set if the problem has no `type`, so that its code is no evidence of a write's outcome. */
  isUntyped?: boolean;
}

/**
 * The server rejected a request, which was not applied. With the code `idempotency_mismatch`,
 * another request with the same idempotency key was.
 */
export class ServerError extends ScribeError {
  override name = "ServerError";
  readonly status: number;
  /** The API's error code, such as `key_not_found`. It is empty in the response of a proxy. */
  readonly code: string;
  /** The index of the operation of a batch that failed. */
  readonly opIndex?: number;
  /** The newest version of the key, after a failed condition or for a deleted key. */
  seq?: bigint;
  readonly retryAfterMs?: number;
  /** Set if the ledger has also cancelled all earlier attempts with the write's idempotency key. */
  readonly final: boolean;
  /** @internal */
  readonly rejections: Problem["rejections"];
  /** @internal */
  declare readonly isForgotten?: boolean;
  /** @internal */
  declare readonly isUntyped?: boolean;

  constructor(message: string, problem: Problem) {
    super(message);
    this.status = problem.status;
    this.code = problem.code;
    this.opIndex = problem.opIndex;
    this.seq = problem.seq;
    this.retryAfterMs = problem.retryAfterMs;
    this.final = !!problem.rejections;
    this.rejections = problem.rejections;
    if (problem.isForgotten) this.isForgotten = true;
    if (problem.isUntyped) this.isUntyped = true;
  }
}

/** A condition or check did not hold, or every attempt of a transaction conflicted. */
export class ConditionFailedError extends ServerError {
  override name = "ConditionFailedError";
}

export const ADD_REJECTIONS = [
  "bound_violated",
  "integer_overflow",
  "not_an_integer",
  "add_to_subject",
] as const;

export type AddRejectionCode = (typeof ADD_REJECTIONS)[number];

/** The codes with which an account's state rejects an add. */
export const STATE_REJECTIONS = ["account_frozen", "account_closed"] as const;

/**
 * An add was rejected, and with it the whole write. For an add, a batch or a transaction, a verifying
 * client has proven the reason.
 */
export class AddRejectedError extends ServerError {
  override name = "AddRejectedError";
  declare readonly code: AddRejectionCode | (typeof STATE_REJECTIONS)[number];
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The balance before the add, if the key has one. */
  balance?: bigint;

  constructor(message: string, problem: Problem) {
    super(message, problem);
    this.keyBytes = problem.key ?? new Uint8Array();
    this.key = new TextDecoder().decode(this.keyBytes);
    this.balance = problem.balance;
  }
}

/** A write breaks an account rule. Nothing was appended, not even a decline. */
export class RuleViolatedError extends ServerError {
  override name = "RuleViolatedError";
  /** The name of the rule, such as `minimum`. */
  readonly rule: string;
  readonly key: string;
  readonly keyBytes: Uint8Array;

  constructor(message: string, problem: Problem) {
    super(message, problem);
    this.rule = problem.rule ?? "";
    this.keyBytes = problem.key ?? new Uint8Array();
    this.key = new TextDecoder().decode(this.keyBytes);
  }
}

/** An increase or a capture has found no reservation. Nothing was appended, so repeat the call later. */
export class HoldNotFoundError extends ScribeError {
  override name = "HoldNotFoundError";
}

/** A capture takes more than its hold has left. Nothing was appended, and the hold stays open. */
export class HoldExceededError extends ScribeError {
  override name = "HoldExceededError";
}

/** The access key is missing, unknown, expired or revoked. */
export class UnauthenticatedError extends ServerError {
  override name = "UnauthenticatedError";
}

/** The role or the prefixes of the access key do not permit the request. */
export class ForbiddenError extends ServerError {
  override name = "ForbiddenError";
}

/** The version exists, but its value is erased or expired. A verifying client has proven that. */
export class ErasedError extends ServerError {
  override name = "ErasedError";
  declare seq: bigint;

  constructor(
    seq: bigint,
    readonly subjectId: string,
    /** Whether the subject's latest erasure was an expiry, and not that of the person. */
    readonly expired = false,
  ) {
    const reason = expired ? "has expired for" : "was erased with";
    const message = `410 erased: the value of entry ${seq} ${reason} subject ${subjectId}`;
    super(message, { status: 410, code: "erased", seq });
  }

  /** The `ifSeq` of a write that replaces the erased value. */
  get etag(): `${bigint}-erased` {
    return `${this.seq}-erased`;
  }
}

/** No endpoint served the request. A write was not applied. `cause` is the last failure. */
export class UnavailableError extends ScribeError {
  override name = "UnavailableError";
}

/** An operation that has left a writer's queue with an unknown outcome. */
export interface DroppedOperation {
  key: string;
  idempotencyKey: string;
}

/**
 * A write may or may not have been applied. Repeat it with `idempotencyKey` before `repeatUntil` to
 * apply it exactly once. Otherwise the message names the remedy, such as to flush a `Writer` again.
 */
export class OutcomeUnknownError extends ScribeError {
  override name = "OutcomeUnknownError";
  /** From a `Writer`: every operation that it has dropped since it last threw this error. */
  declare dropped?: DroppedOperation[];
  /** @internal Set if the ledger may have forgotten the idempotency key, so no resend is safe. */
  declare isForgotten?: boolean;

  constructor(
    override readonly idempotencyKey: string | undefined,
    cause: unknown,
    remedy = idempotencyKey ? `repeat it with idempotencyKey "${idempotencyKey}"` : "flush again",
  ) {
    super(`the write may or may not have been applied: ${messageOf(cause)}; ${remedy}`, { cause });
  }
}

/**
 * The server reports a write as committed, but no proof of it has arrived in time. Only a repeat with
 * `idempotencyKey` is safe. It succeeds once the ledger can sign again.
 */
export class UnprovenWriteError extends OutcomeUnknownError {
  override name = "UnprovenWriteError";

  /** A transfer has no idempotency key, because its own key identifies it. */
  constructor(idempotencyKey: string | undefined, cause: unknown, reason = messageOf(cause)) {
    super(idempotencyKey, cause);
    const remedy = idempotencyKey
      ? `the only safe repeat is one with idempotencyKey "${idempotencyKey}"`
      : "repeat the transfer";
    this.message = `the server reports the write as committed, but it could not be proven: ${reason}; ${remedy}`;
  }
}

/** Returns the error of a write whose resend came too late. */
export function forgottenOutcome(key: string | undefined, cause: unknown): OutcomeUnknownError {
  const remedy =
    "the ledger may have forgotten its idempotency key, so look at the ledger instead of repeating it";
  const error = new OutcomeUnknownError(key, cause, remedy);
  error.isForgotten = true;
  return error;
}

/** A response failed verification: the server, or something on the way, cannot be trusted. */
export class VerificationError extends ScribeError {
  override name = "VerificationError";
}

/** Two signed notes describe different histories. Keep both as evidence. */
export class ForkError extends VerificationError {
  override name = "ForkError";

  constructor(
    reason: string,
    readonly pinnedNote: string,
    readonly seenNote: string,
  ) {
    super(`the ledger's history contradicts the pinned checkpoint: ${reason}`);
  }
}

/**
 * A file is not verified: its signer may be another key of the same ledger, or a forger's. This is
 * no evidence of misbehavior.
 */
export class UnknownKeyError extends VerificationError {
  override name = "UnknownKeyError";
}

/**
 * A filter or an index could not evaluate some documents, so a result may omit them. A list
 * throws it after its last entry. The option `allowIncomplete` accepts such a result.
 */
export class IncompleteError extends ScribeError {
  override name = "IncompleteError";
}

/** The client rejected a response or a file that an honest ledger could have produced. */
export class InconclusiveError extends ScribeError {
  override name = "InconclusiveError";
}

/** A file was made by a newer version of Scribe. */
export class ClientTooOldError extends InconclusiveError {
  override name = "ClientTooOldError";
}

/** A checkpoint lacks cosignatures that the witness policy requires. */
export class UnwitnessedError extends InconclusiveError {
  override name = "UnwitnessedError";

  constructor(size: bigint, shortfall: string) {
    super(`the checkpoint of ${size} entries does not meet the policy: ${shortfall}`);
  }
}

/** The server lacks entries that the client has seen. It may only be behind. */
export class RollbackError extends InconclusiveError {
  override name = "RollbackError";
}

/** A range of entries that the client had verified, and that the ledger no longer has. */
export interface Loss {
  firstSeq: bigint;
  lastSeq: bigint;
}

/**
 * A restore or a failover has lost verified entries. `acceptLoss` continues without them.
 * `pinnedNote` is the evidence of the loss.
 */
export class LostTailError extends RollbackError {
  override name = "LostTailError";

  constructor(
    message: string,
    readonly loss: Loss,
    readonly pinnedNote: string,
    readonly seenNote: string,
  ) {
    super(message);
  }
}

/** The response predates an age limit or a key rotation, or evidence ends earlier than requested. */
export class StaleError extends InconclusiveError {
  override name = "StaleError";
}

/** The proof that a call needs is not available to this caller. The server need not have lied. */
export class UnprovableError extends ScribeError {
  override name = "UnprovableError";
}

/** The trust state is invalid, or cannot be read or saved. */
export class TrustStoreError extends ScribeError {
  override name = "TrustStoreError";
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Reports whether `error` is a ServerError with one of the codes. */
export function hasCode(error: unknown, ...codes: string[]): error is ServerError {
  return error instanceof ServerError && codes.includes(error.code);
}

export function isNotFound(error: unknown): error is ServerError {
  return hasCode(error, "key_not_found", "version_not_found");
}

/** Reports whether an error is a statement about a key, which must be proven like a read. */
export function isRejection(error: unknown): error is ServerError {
  return isNotFound(error) || hasCode(error, "precondition_failed", ...ADD_REJECTIONS);
}

/**
 * Reports whether a framework's `fetch` has thrown `error` to interrupt its caller, instead of
 * sending the request. Next.js does so to end the prerendering of a page. Such an error must reach
 * that caller unchanged, and no other caller.
 */
export function isControlFlow(error: unknown): boolean {
  if (error instanceof ScribeError) return false;
  const { digest, code, $$typeof } = (error ?? {}) as Record<string, unknown>;
  // Next.js also gives a digest to ordinary errors, but that one is a hash.
  const hasNamedDigest = typeof digest === "string" && /^[A-Z_]+(;|$)/.test(digest);
  const isPostponed = $$typeof === Symbol.for("react.postpone");
  return hasNamedDigest || isPostponed || code === "NEXT_STATIC_GEN_BAILOUT";
}

/** Enforces one rule of verification. */
export function check(holds: unknown, violation: string): asserts holds {
  if (!holds) throw new VerificationError(`verification failed: ${violation}`);
}

/** Is like `check` for the format of a file. A later version of a format is not invalid. */
export function checkFormat(format: string, known: string[], violation: string): void {
  if (!known.includes(format) && LATER_FORMAT.test(format)) {
    throw tooOldFor(`the format ${format}`);
  }
  check(known.includes(format), violation);
}

export function checkArgument(holds: unknown, message: string): asserts holds {
  if (!holds) throw new InvalidArgumentError(message);
}

const LATER_FORMAT = /^(scribe-[a-z-]{1,40}-|c2sp\.org\/tlog-proof@)v([2-9]|[1-9]\d{1,8})$/;

export function tooOldFor(subject: string): ClientTooOldError {
  return new ClientTooOldError(`this version is too old for ${subject}; upgrade to check this`);
}
