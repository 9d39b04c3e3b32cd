"""The consistency of the current call, which applies to all its requests."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple


class StaleRead(NamedTuple):
    """A read that a node may serve from its own state."""

    max_staleness: float | None
    # For a verified read, returns the number of entries that the node must have.
    least_size: Callable[[], int] | None = None

    def add_to(self, target: str) -> str:
        bound = f"&max_staleness={self.max_staleness:.9f}s" if self.max_staleness else ""
        return f"{target}{'&' if '?' in target else '?'}consistency=stale{bound}"


_CURRENT: ContextVar[StaleRead | None] = ContextVar("stale_read", default=None)


def current_stale_read() -> StaleRead | None:
    return _CURRENT.get()


@contextmanager
def reading(read: StaleRead | None) -> Iterator[None]:
    """Make the requests of a block stale, or with None linearizable. The block must not yield."""
    token = _CURRENT.set(read)
    try:
        yield
    finally:
        _CURRENT.reset(token)
