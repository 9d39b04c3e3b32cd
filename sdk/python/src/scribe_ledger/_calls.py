"""Makes the rejection of a write final, or keeps its outcome unknown.

The ledger counts the rejections of each idempotency key, and applies only an attempt that states
the current count. See docs/guides/idempotency.md.
"""

import time
from collections.abc import Generator
from contextlib import contextmanager
from typing import NamedTuple

from ._attempts import Attempts
from ._errors import OutcomeUnknownError, ScribeError, ServerError, is_mismatch, outcome_unknown
from ._fork import STATE_LOCK
from ._recent import Recent
from ._transport import Transport
from ._wire import Request, Response

REJECTIONS_HEADER = "X-Scribe-Rejections"

_MAX_RESENDS = 16


class _Ending(NamedTuple):
    """How the last call with an idempotency key ended."""

    rejections: int = 0
    is_unknown: bool = False


class Call:
    """The attempts of one write, or of all commits of one transaction.

    is_new_key indicates that no other caller has the key.
    """

    def __init__(self, key: str, is_new_key: bool, rejections: int) -> None:
        self.key, self.is_new_key, self.rejections = key, is_new_key, rejections
        self.is_transaction = False
        self.untrimmed_key: str | None = None  # the caller's spelling, until it is looked up
        self.may_be_applied = False  # refers to the current write
        self.attempts = Attempts()  # of the current write
        self.earlier: Attempts | None = None  # of the failed call that this one repeats
        self._began = time.monotonic()

    async def send(self, transport: Transport, request: Request) -> Response:
        """Send a write. After a rejection, the caller may send it again as part of this call."""
        if self.is_transaction:  # Its conflicts must not cancel a concurrent call with the key.
            request.headers["X-Scribe-Rerun"] = "1"

        self.attempts = request.attempts
        self.attempts.earlier = self.earlier
        self.attempts.states_age = True

        resends = 0
        while True:
            if request.is_write:
                request.headers[REJECTIONS_HEADER] = str(self.rejections)
            try:
                return await transport.send(request)
            except ServerError as error:
                if (count := error._rejections) is None:
                    raise
                if error.code != "attempt_cancelled":
                    self._count_rejection(error)
                    raise
                if (resends := resends + 1) > _MAX_RESENDS:
                    raise
                # A call that began after the rejection is a deliberate new attempt. The elapsed
                # time includes the response's delay, so another measurement may still show that.
                if self.is_new_key or error._rejection_age >= time.monotonic() - self._began:
                    self.rejections = count
            finally:
                self.may_be_applied |= request.attempts.may_be_applied

    def offer_key(self, error: ScribeError) -> None:
        """Give the call's error the means to repeat the call, if the caller may need them."""
        is_unknown = isinstance(error, OutcomeUnknownError)
        if error.repeat_until or not (is_unknown or self.attempts.has_broken):
            return

        is_forgotten = isinstance(error, OutcomeUnknownError) and error._is_forgotten
        error.idempotency_key = self.key
        error.repeat_until = self.attempts.compute_repeat_until(is_forgotten=is_forgotten)
        if is_unknown and not is_forgotten:
            error.args = (f"{error} before {error.repeat_until:%Y-%m-%dT%H:%M:%SZ}",)

    def _count_rejection(self, error: ServerError) -> None:
        """Let the next attempt follow a rejection, unless another call was rejected meanwhile."""
        if error._rejections == self.rejections + 1:
            self.rejections += 1


class Calls:
    """Remembers the recent calls of a client that did not succeed. Safe for concurrent use."""

    def __init__(self) -> None:
        self._endings: Recent[str, _Ending] = Recent()
        self._offered: Recent[str, Attempts] = Recent()  # of the calls whose error has their key

    def begin(self, key: str, *, is_new_key: bool) -> Call:
        """Start a call, before anything that can wait. Any later rejection of key cancels it."""
        call = Call(key, is_new_key, self._recall(key).rejections)
        earlier = None if is_new_key else self._offered.get(key)
        if earlier and earlier.is_retained():
            call.earlier = earlier
        return call

    @contextmanager
    def track(self, call: Call) -> Generator[None]:
        """Enclose all requests of a write, and record how it ends."""
        key, call.may_be_applied = call.key, False
        with self.keep_unknown(call, ScribeError):
            try:
                yield
            except BaseException as error:
                is_definite = isinstance(error, Exception) and not call.may_be_applied
                if isinstance(error, ServerError) and error._rejections is not None:
                    self._record(key, _Ending(error._rejections))
                elif is_mismatch(error):
                    self._endings.discard(key)
                elif not is_definite or isinstance(error, OutcomeUnknownError):
                    self._record(key, _Ending(call.rejections, is_unknown=True))
                raise
        self._endings.discard(key)

    @contextmanager
    def keep_unknown(self, call: Call, kind: type[Exception]) -> Generator[None]:
        """Convert an error of a kind to OutcomeUnknownError if an attempt may be applied."""
        key = call.key
        try:
            yield
        except kind as error:
            is_unknown = isinstance(error, OutcomeUnknownError)
            is_converted = isinstance(error, OutcomeUnknownError) and error.idempotency_key == key
            if not is_converted and self._recall(key).is_unknown:
                unknown = outcome_unknown(error, key)
                self._offer_key(call, unknown)
                raise unknown from error

            is_from_other_call = is_unknown and not is_converted  # in a transaction's function
            if isinstance(error, ScribeError) and not is_from_other_call:
                self._offer_key(call, error)
            raise

    def _offer_key(self, call: Call, error: ScribeError) -> None:
        call.offer_key(error)
        if error.repeat_until:
            with STATE_LOCK:
                self._offered.set(call.key, call.earlier or call.attempts)

    def _recall(self, key: str) -> _Ending:
        return self._endings.get(key) or _Ending()

    def _record(self, key: str, ending: _Ending) -> None:
        with STATE_LOCK:
            self._endings.set(key, ending)
