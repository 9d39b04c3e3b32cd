"""Limits the time of all requests and waits in a block, with blocking I/O or with asyncio."""

import math
import time
from collections.abc import Generator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from datetime import timedelta

from ._encoding import to_seconds
from ._errors import DeadlineExceededError


class TimeLimit:
    """Safe for concurrent use. `longest_wait` also limits each wait by itself."""

    def __init__(self, seconds: float, longest_wait: float = math.inf) -> None:
        self.seconds = seconds
        self.longest_wait = longest_wait
        self.outer: TimeLimit | None = None  # applies too
        self.restart()

    def restart(self) -> None:
        self.end = time.monotonic() + self.seconds

    def expire(self) -> None:
        self.end = -math.inf

    def lift(self) -> None:
        self.end = math.inf

    @property
    def is_reached(self) -> bool:
        return time.monotonic() >= self.end

    @contextmanager
    def enforce(self) -> Generator[None]:
        """Apply the limit to the current thread or task, instead of its current limit."""
        with _current.set(self):
            yield


_current: ContextVar[TimeLimit | None] = ContextVar("scribe_time_limit", default=None)


def deadline(seconds: float | timedelta) -> AbstractContextManager[None]:
    """Limit the total time of the calls in a `with` block, of a Client or an AsyncClient.

    The limit covers all their requests, attempts and waits. When it has passed, a write that may
    have been applied raises OutcomeUnknownError, and any other call DeadlineExceededError. A nested
    block cannot extend the limit. The application's own code is never interrupted.
    """
    return _enforce_deadline(to_seconds(seconds, "a deadline"))


@contextmanager
def _enforce_deadline(seconds: float) -> Generator[None]:
    limit = TimeLimit(seconds)
    limit.outer = _current.get()
    try:
        with limit.enforce():
            yield
    finally:
        # A task that the block has started inherits the limit, and could never make a call again.
        limit.lift()


def limit_wait(seconds: float) -> float:
    """Shorten a wait to what the current limits allow.

    Raise DeadlineExceededError if nothing remains.
    """
    limit = _current.get()
    while limit:
        remaining = limit.end - time.monotonic()
        if remaining <= 0:
            raise DeadlineExceededError(f"the deadline of {limit.seconds:g} s has passed")

        seconds = min(seconds, remaining, limit.longest_wait)
        limit = limit.outer
    return seconds


def is_past_deadline() -> bool:
    """Report whether a current limit is reached."""
    try:
        limit_wait(0)
    except DeadlineExceededError:
        return True
    return False


@contextmanager
def refund_time(limit: TimeLimit | None) -> Generator[None]:
    """Extend a limit, if it is the current one, by the duration of a block that succeeds.

    The limit still ends the waits within the block.
    """
    began = time.monotonic()
    yield

    if limit and limit is _current.get():
        limit.end += time.monotonic() - began
