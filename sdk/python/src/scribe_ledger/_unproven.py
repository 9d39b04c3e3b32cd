"""Repeats a write whose receipt has arrived without a proof.

The cases are in sdk/testdata/proven_writes.json.
"""

from collections.abc import Awaitable, Callable

from ._attempts import Attempts, LinkError, is_transient
from ._errors import (
    CannotSignError,
    OutcomeUnknownError,
    ServerError,
    UnavailableError,
    UnprovenWriteError,
    UnwitnessedError,
    VerificationError,
    unproven_write,
)
from ._transport import RetryWindow, Transport


def is_missing_proof(error: BaseException | None) -> bool:
    """Report whether a proof has failed without evidence of forgery, and may succeed later."""
    if isinstance(error, ServerError):
        return is_transient(error) or error.status >= 500 or error.code == "cannot_sign"
    return isinstance(error, CannotSignError | LinkError | UnavailableError | UnwitnessedError)


async def repeat_until_proven[T](
    transport: Transport, send: Callable[[Attempts], Awaitable[T]], *, may_be_applied: bool = False
) -> T:
    """Call `send` again while it raises UnprovenWriteError, until the call's time has passed.

    `may_be_applied` refers to an earlier request with the write.
    """
    attempts = Attempts(may_be_applied=may_be_applied)
    unproven = None
    window = RetryWindow(transport.io)
    while True:
        try:
            return await send(attempts)
        except UnprovenWriteError as error:
            unproven = error
        except Exception as error:
            if not unproven:
                raise

            cause = error.__cause__ if isinstance(error, OutcomeUnknownError) else error
            is_forgotten = isinstance(error, OutcomeUnknownError) and error._is_forgotten
            is_forged = cause is not error and isinstance(cause, VerificationError)
            if is_forgotten or is_forged:
                raise
            if not is_missing_proof(cause):
                # The write has a receipt, so not even a final rejection shows that it has failed.
                reason = f"{unproven.__cause__}, and its resend has failed: {cause}"
                raise unproven_write(reason, unproven.idempotency_key) from cause

        attempts.may_be_applied = True
        attempts.start_age()
        transport.leave_write_endpoint()
        if not transport.can_retry or not await window.wait():
            raise unproven
