"""Ends the requests of a long call after a failure that they would all repeat."""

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
from ._transport import LinkError, is_transient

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
    """Remembers the first failure of a call that concerns the whole cluster or the client.

    Without it, each of thousands of writes would spend its own retries.
    """

    def __init__(self) -> None:
        self.cause: BaseException | None = None

    def observe(self, error: ScribeError) -> None:
        """Note the error of an operation whose retries have ended."""
        cause = error.__cause__ if isinstance(error, OutcomeUnknownError) else error
        is_overload = isinstance(cause, ServerError) and is_transient(cause)
        if not self.cause and (is_overload or isinstance(cause, _GENERAL_FAILURES)):
            self.cause = cause

    def check(self) -> None:
        """Raise UnavailableError if the call must send no further request."""
        if self.cause:
            message = f"the call has stopped after an earlier failure: {self.cause}"
            raise UnavailableError(message) from self.cause
