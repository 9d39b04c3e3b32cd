"""The exceptions of the package. Invalid arguments raise ValueError or TypeError instead."""

import re
from datetime import datetime


class ScribeError(Exception):
    """The base class of all errors of the package.

    If an attempt of a put, a delete, an add or a batch has got a 5xx or has lost its connection,
    the call's error has its `idempotency_key`. Repeating the call with that key before
    `repeat_until` applies it at most once.
    """

    idempotency_key: str | None = None
    repeat_until: datetime | None = None


class ClosedError(RuntimeError):
    """The client is closed."""


class ServerError(ScribeError):
    """The server rejected the request. A write was not applied.

    With the code idempotency_mismatch, another request with the idempotency key was applied.

    `code` is the error code of the HTTP API, or empty if a proxy sent the response. `seq` is the
    version that the error concerns, and `op_index` the operation of a batch that failed.
    """

    status: int = 0
    code: str = ""
    seq: int | None = None
    op_index: int | None = None
    request_id: str = ""
    retry_after: int = 0
    _rejections: int | None = None  # of the idempotency key
    _rejection_age: float = 0  # the seconds since the last one, with attempt_cancelled
    _states_size: bool = False  # The response has X-Scribe-Applied, so its server may lag.
    _is_forgotten: bool = False  # The node may have forgotten the idempotency key of a resend.
    _is_line: bool = True  # It is a result line of a stream or a list, and not the whole response.
    _is_untyped: bool = False  # The problem has no type, so a proxy may have chosen its code.

    @property
    def _ledger_code(self) -> str:
        """The code, if it is known to be the ledger's. No other code is evidence about a write."""
        return "" if self._is_untyped else self.code

    @property
    def final(self) -> bool:
        """Whether the ledger has also cancelled all earlier attempts with the idempotency key."""
        return self._rejections is not None


class ConditionFailedError(ServerError):
    """The condition of a write or a check did not hold."""


class AddRejectedError(ServerError):
    """An add to `key` failed, so its request appended nothing.

    `code` is bound_violated, integer_overflow, not_an_integer or add_to_subject. A capture or a
    change of terms can also get account_frozen or account_closed. `balance` is the key's value
    before the add, if that is a 128-bit integer.
    """

    key: str = ""
    balance: int | None = None


class RuleViolatedError(ServerError):
    """A write breaks the account rule `rule` at `key`. Nothing was appended, not even a decline."""

    rule: str = ""
    key: str = ""


class NotFoundError(ServerError):
    """The key to delete, or the account whose state is to change, has no live version."""


class ErasedError(ServerError):
    """Version `seq` exists, but its value is erased. A verifying client has checked that.

    `expired` is set if the subject's latest erasure was an expiry, and not that of the person.
    """

    seq: int
    subject_id: str = ""
    expired: bool = False

    @property
    def etag(self) -> str:
        """The `if_seq` of a write that replaces the erased value."""
        return f"{self.seq}-erased"


class UnauthenticatedError(ServerError):
    """The ledger requires an access key, and the client's is missing or invalid."""


class ForbiddenError(ServerError):
    """The role or the prefixes of the access key do not permit the request."""


class UnavailableError(ScribeError):
    """No endpoint served the request. A write was not applied."""


class DeadlineExceededError(UnavailableError):
    """The time of a `deadline` block has passed. A write was not applied."""


class OutcomeUnknownError(ScribeError):
    """A write may have been applied. Repeating it with `idempotency_key` applies it at most once.

    The key is None for a transfer, which its own key identifies. It is also None if a writer has
    kept its operations, so that a flush repeats them.

    `dropped` has the key and the idempotency key of each operation that a writer has removed from
    its buffer without knowing its outcome.
    """

    dropped: tuple[tuple[str, str], ...] = ()
    _is_forgotten: bool = False

    def __init__(self, message: str, idempotency_key: str | None = None) -> None:
        super().__init__(message)
        self.idempotency_key = idempotency_key


class UnprovenWriteError(OutcomeUnknownError):
    """The server reports a write as committed, but no proof of it has arrived in time.

    Only a repeat with `idempotency_key` is safe. It succeeds once the ledger can sign again.
    """


class ConflictError(ScribeError):
    """Every attempt of a transaction conflicted with other writes. Nothing was appended."""


class HoldNotFoundError(ScribeError):
    """An increase or a capture has found no reservation. Nothing was appended; repeat it later."""


class HoldExceededError(ScribeError):
    """A capture takes more than its hold has left. Nothing was appended, and the hold is open."""


class ProtocolError(ScribeError):
    """A response is malformed or too large."""


class IncompleteError(ScribeError):
    """A filter or an index could not evaluate some documents, so a result may omit them.

    A list raises it after its last entry. `allow_incomplete=True` accepts such a result.
    """


class StateFileError(ScribeError):
    """The trust state cannot be read, locked or written."""


class VerificationError(ScribeError):
    """A proof, a signature or a response is not what the trusted keys vouch for."""


class UnsignedError(VerificationError):
    """A checkpoint has no signature at all."""


class ForkError(VerificationError):
    """A checkpoint contradicts the pinned one. Keep the signed notes `pinned` and `seen`."""

    def __init__(self, message: str, pinned: str = "", seen: str = "") -> None:
        super().__init__(message)
        self.pinned = pinned
        self.seen = seen


class InconclusiveError(ScribeError):
    """The client rejected a response or a file that an honest ledger could have produced."""


class ClientTooOldError(InconclusiveError):
    """A file was made by a newer version of Scribe."""


class UnknownKeyError(InconclusiveError, VerificationError):
    """A file is not verified: its signer may be another key of the same ledger, or a forger's."""


class RollbackError(InconclusiveError):
    """The server lacks entries that the client has seen. It may only be behind."""


class LostTailError(RollbackError):
    """A restore or a failover has lost the entries `seqs`, which the client had verified.

    `accept_loss` continues without them. The signed note `pinned` is the evidence of the loss.
    """

    def __init__(
        self, message: str, seqs: range = range(0), pinned: str = "", seen: str = ""
    ) -> None:
        super().__init__(message)
        self.seqs = seqs
        self.pinned = pinned
        self.seen = seen


class UnwitnessedError(InconclusiveError):
    """A checkpoint lacks cosignatures that the policy requires."""


class StaleError(InconclusiveError):
    """The response predates `max_age`, `max_staleness` or a key rotation, or ends too early."""


class UnprovableError(ScribeError):
    """The ledger cannot prove the result to this caller. The server has not necessarily lied."""


class ProofDeniedError(UnprovableError):
    """The server denied a request for a proof."""


class CannotSignError(UnprovableError):
    """No endpoint that responded has the signing key."""


def lacks_route() -> UnprovableError:
    return UnprovableError("the server has no route for the proof; check the endpoint's URL")


def too_old_for(subject: str) -> ClientTooOldError:
    return ClientTooOldError(f"this version is too old for {subject}; upgrade to check this")


def no_trusted_endpoint(causes: str) -> UnavailableError:
    return UnavailableError(
        "nothing was written by this attempt, because no endpoint presents a trusted checkpoint: "
        f"{causes}; check that the endpoints and the verifier key belong to the same ledger; after "
        "a restore, give the client the new verifier key, and accept any loss with scribe trust "
        "accept-loss"
    )


def unchecked_endpoints(causes: str) -> UnavailableError:
    return UnavailableError(
        "nothing was written by this attempt, because some endpoints could not be asked, and among "
        f"the others no endpoint presents a trusted checkpoint: {causes}"
    )


def is_mismatch(error: BaseException) -> bool:
    """Report whether another request has the idempotency key, so no attempt of this one can."""
    return isinstance(error, ServerError) and error._ledger_code == "idempotency_mismatch"


def is_distrust(error: Exception) -> bool:
    """Report whether the error of accepting a checkpoint is likely to recur with the next one."""
    is_rejection = isinstance(error, VerificationError | InconclusiveError | StateFileError)
    return is_rejection and not isinstance(error, StaleError)


def require(condition: object, problem: str) -> None:
    """Raise VerificationError unless a rule of verification holds."""
    if not condition:
        raise VerificationError(f"invalid proof: {problem}")


def require_format(format_: str, known: tuple[str, ...], problem: str) -> None:
    """Like `require`, for the format of a file. A later version of a format is not invalid."""
    later = r"(scribe-[a-z-]{1,40}-|c2sp\.org/tlog-proof@)v([2-9]|[1-9][0-9]{1,8})"
    if format_ not in known and re.fullmatch(later, format_):
        raise too_old_for(f"the format {format_}")
    require(format_ in known, problem)


def reject_stray_statement(target: str, error: ServerError) -> ScribeError:
    """Return the error of a response, unless it states something that the request did not ask.

    The caller of a verified read would otherwise mistake "not found", "erased" or a failed
    condition in the response to any of its requests for the result.
    """
    is_statement = error.code.endswith("_not_found") or error.code in _OTHER_STATEMENTS
    is_statement |= error.code in _ADD_CODES
    allowed = next((codes for path, codes in _STATEMENTS if target.startswith(path)), None)
    if is_statement and allowed is not None and error.code not in allowed:
        return VerificationError(f"invalid proof: the server withholds it: {error}")
    return error


def server_error(message: str, status: int, code: str) -> ServerError:
    """Return the most specific error for an error code of the HTTP API."""
    error = _CLASS_BY_CODE.get(code, ServerError)(message)
    error.status, error.code = status, code
    return error


def erased_error(seq: int, subject_id: str, expired: bool) -> ErasedError:
    """Return the error for an erased value. No response is converted to it implicitly."""
    reason = "has expired for" if expired else "was erased with"
    error = ErasedError(f"410 erased: the value of entry {seq} {reason} subject {subject_id}")
    error.status, error.code, error.seq, error.subject_id = 410, "erased", seq, subject_id
    error.expired = expired
    return error


def outcome_unknown(cause: Exception, idempotency_key: str | None) -> OutcomeUnknownError:
    """Return the error of a write that may have been applied although it failed with cause."""
    message = f"{_MAY_BE_APPLIED}{cause}{_describe_remedy(idempotency_key)}"
    return OutcomeUnknownError(message, idempotency_key)


def unproven_write(cause: Exception | str, idempotency_key: str | None) -> UnprovenWriteError:
    """Return the error of a write that has a receipt, but whose proof has failed with cause."""
    error = UnprovenWriteError(
        f"{_UNPROVEN}{cause}{_describe_only_remedy(idempotency_key)}", idempotency_key
    )
    if isinstance(cause, Exception):
        error.__cause__ = cause
    return error


def outcome_forgotten(cause: Exception, idempotency_key: str | None) -> OutcomeUnknownError:
    """Return the error of a resend that came too late for the ledger to recognize it."""
    error = OutcomeUnknownError(
        f"{_MAY_BE_APPLIED}the ledger may have forgotten its idempotency key ({cause}); look at "
        "the ledger instead of repeating the write",
        idempotency_key,
    )
    error._is_forgotten = True
    return error


def transfer_unknown(cause: Exception) -> OutcomeUnknownError:
    """Return the error of a transfer that may have been made. Its key identifies the transfer."""
    problem = str(cause)
    root: BaseException | None = cause
    if isinstance(cause, OutcomeUnknownError):
        # A transfer has no idempotency key, so the remedy of other writes does not apply.
        problem = problem.removeprefix(_MAY_BE_APPLIED).removesuffix(_describe_remedy(None))
        problem = problem.removesuffix(_describe_only_remedy(None))
        root = cause.__cause__
    kind = UnprovenWriteError if isinstance(cause, UnprovenWriteError) else OutcomeUnknownError
    error = kind(f"the outcome of the transfer is unknown: {problem}; repeat it")
    error.__cause__ = root
    return error


def _describe_remedy(idempotency_key: str | None) -> str:
    if idempotency_key is None:
        return "; flush the writer again"
    return f"; repeat it with idempotency_key={idempotency_key!r}"


def _describe_only_remedy(idempotency_key: str | None) -> str:
    return f"; the only safe repeat is one with idempotency_key={idempotency_key!r}"


_UNPROVEN = "the server reports the write as committed, but it could not be proven: "
_MAY_BE_APPLIED = "the write may have been applied: "
_ADD_CODES = (
    "bound_violated",
    "integer_overflow",
    "not_an_integer",
    "add_to_subject",
    "account_frozen",
    "account_closed",
)
_CLASS_BY_CODE: dict[str, type[ServerError]] = {
    **dict.fromkeys(_ADD_CODES, AddRejectedError),
    "precondition_failed": ConditionFailedError,
    "rule_violated": RuleViolatedError,
    "key_not_found": NotFoundError,
    "version_not_found": NotFoundError,
    "unauthenticated": UnauthenticatedError,
    "forbidden": ForbiddenError,
}

_OTHER_STATEMENTS = "precondition_failed", "erased"
# The statements with which a route can respond. The first matching prefix applies.
_STATEMENTS: list[tuple[str, tuple[str, ...]]] = [
    ("/v1/kv/", ("key_not_found", "version_not_found", *_OTHER_STATEMENTS)),
    ("/v1/proof/index/", ("index_not_found",)),
    ("/v1/proof/answer", ("index_not_found",)),
    ("/v1/proof/erasure/", ("subject_not_found",)),
    *((path, ()) for path in ("/v1/proof/", "/verify/", "/checkpoint", "/tile/")),
]
