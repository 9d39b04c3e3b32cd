"""Ends the requests of a long call after a failure that they would all repeat."""

from ._attempts import LinkError, is_transient
from ._errors import (
    CannotSignError,
    ForkError,
    InconclusiveError,
    OutcomeUnknownError,
    ProtocolError,
    ScribeError,
    ServerError,
    StateFileError,
    UnauthenticatedError,
    UnavailableError,
)
from ._transport import is_store_failure

_GENERAL_FAILURES = (
    CannotSignError,
    ForkError,
    InconclusiveError,
    LinkError,
    ProtocolError,
    StateFileError,
    UnauthenticatedError,
    UnavailableError,
)


class Outage:
    """Remembers the failures of a call that concern the whole cluster, the client or a store.

    Without it, each of thousands of transfers would spend its own retries.
    """

    def __init__(self) -> None:
        self.cause: BaseException | None = None  # ends all requests
        self.has_store_failed = False  # the key store or the archive

    def observe(self, error: ScribeError) -> None:
        """Note the error of an operation whose retries have ended."""
        cause = error.__cause__ if isinstance(error, OutcomeUnknownError) else error
        response = cause.__cause__ if isinstance(cause, UnavailableError) else cause
        if isinstance(response, ServerError) and is_store_failure(response):
            self.has_store_failed = True
        elif not self.cause and _is_general(cause):
            self.cause = cause

    def stop(self, error: ScribeError) -> None:
        """End all requests, whatever the error is."""
        cause = error.__cause__ if isinstance(error, OutcomeUnknownError) else error
        self.cause = self.cause or cause or error

    def check(self) -> None:
        """Raise UnavailableError if the call must not send a request."""
        if self.cause:
            message = f"the call has stopped after an earlier failure: {self.cause}"
            raise UnavailableError(message) from self.cause


def _is_general(cause: BaseException | None) -> bool:
    if isinstance(cause, _GENERAL_FAILURES):
        return True
    return isinstance(cause, ServerError) and (is_transient(cause) or cause.code == "disk_full")
