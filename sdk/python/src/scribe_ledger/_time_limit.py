"""Ends blocking work, which cannot be cancelled, before its next request or wait."""

import math
import time
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar


class TimeLimitReached(BaseException):
    """Like a cancellation, it passes through the code that handles failures."""


class TimeLimit:
    """Safe for concurrent use."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.restart()

    def restart(self) -> None:
        self.end = time.monotonic() + self.seconds

    def expire(self) -> None:
        self.end = -math.inf

    @property
    def is_reached(self) -> bool:
        return time.monotonic() >= self.end

    @contextmanager
    def enforce(self) -> Iterator[None]:
        """Apply the limit to the current thread or task."""
        token = _current.set(self)
        try:
            yield
        finally:
            _current.reset(token)


_current: ContextVar[TimeLimit | None] = ContextVar("scribe_time_limit", default=None)


def limit_wait(seconds: float, parts: int = 1) -> float:
    """Shorten a wait to what remains of the current limit, and to one of its equal parts.

    Raise TimeLimitReached if nothing remains.
    """
    if not (limit := _current.get()):
        return seconds
    remaining = limit.end - time.monotonic()
    if remaining <= 0:
        raise TimeLimitReached
    return min(seconds, remaining, limit.seconds / parts)


@contextmanager
def refund_time() -> Iterator[None]:
    """Extend the current limit, if any, by the duration of a block that succeeds.

    The limit still ends the waits within the block.
    """
    began = time.monotonic()
    yield

    if limit := _current.get():
        limit.end += time.monotonic() - began
