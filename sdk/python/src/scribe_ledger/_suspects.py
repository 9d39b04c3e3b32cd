"""Keeps proven writes from an endpoint until it has presented a trusted checkpoint.

A ledger applies a write before the client can reject its proof, and a write to the wrong ledger
cannot be taken back. Every endpoint starts as a suspect, and becomes one again after any untrusted
checkpoint.
"""

from collections.abc import Awaitable, Callable
from contextvars import ContextVar

from ._attempts import LinkError, is_transient
from ._errors import ScribeError, ServerError, is_distrust
from ._io import IO, Event
from ._time_limit import limit_wait

type Check = Callable[[int], Awaitable[None]]

# A check can log or trace into the ledger. Such a write must not wait for that check.
_is_checking: ContextVar[bool] = ContextVar("scribe_is_checking", default=False)


class FailedCheckError(LinkError):
    """A proven write was not sent to a suspect endpoint, because its check has failed."""

    def __init__(self, reason: ScribeError) -> None:
        code = reason.code if isinstance(reason, ServerError) else ""
        self.is_unpublished = code == "no_route"  # as in a new ledger
        text = f"it has published no checkpoint ({reason})" if self.is_unpublished else str(reason)
        super().__init__(text, sent="nothing")
        self.reason = reason
        self.is_untrusted = is_distrust(reason)
        self.is_rejected = not is_transient(reason) and code not in ("cannot_sign", "no_route")


class Suspects:
    """Safe for concurrent use. A call waits at most `longest_wait` for the check of another."""

    def __init__(self, layer: IO, count: int, longest_wait: float) -> None:
        self._io = layer
        self._count = count
        self._longest_wait = longest_wait
        self._running: dict[tuple[object, int], Event] = {}  # by owner and endpoint
        self.has_cleared = False  # any endpoint, at any time
        self.suspect_all()

    def suspect_all(self) -> None:
        # A new set voids the checks in flight.
        self._unchecked = set(range(self._count))

    async def clear(self, endpoint: int, check: Check) -> None:
        """Check an endpoint if it is a suspect. Raise FailedCheckError if it remains one."""
        if endpoint not in self._unchecked:
            return

        slot, done = (self._io.get_owner(), endpoint), self._io.create_event()
        running = self._running.setdefault(slot, done)
        try:
            if running is not done and self._longest_wait and not _is_checking.get():
                # Only a success is shared, because a failure may be the other call's deadline.
                await running.wait(limit_wait(self._longest_wait))
            await self._check(endpoint, check)
        except ScribeError as error:
            raise FailedCheckError(error) from error
        finally:
            if running is done:
                del self._running[slot]
                done.set()

    async def _check(self, endpoint: int, check: Check) -> None:
        unchecked = self._unchecked
        if endpoint not in unchecked:
            return

        outer = _is_checking.get()
        _is_checking.set(True)
        try:
            await check(endpoint)
        finally:
            # `reset` would fail if the garbage collector closes the caller in another context.
            _is_checking.set(outer)
        unchecked.discard(endpoint)
        self.has_cleared = True
