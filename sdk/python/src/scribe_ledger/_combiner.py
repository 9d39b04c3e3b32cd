"""Lets the concurrent calls of one client share a request.

A call that finds no request in flight sends its own immediately. Calls that arrive meanwhile form a
group, whose request follows. Overlapping requests would be slower: each response links its
checkpoint only to the pin of its request, so the later one would need a consistency proof.

A group's request runs in a task or thread of its own, so any member can be cancelled or interrupted
without affecting the others. Every wait is bounded. A group overtakes a slow request, and members
whose shared request is slow continue alone.

A shared read stops when its last member has left. A shared write is never interrupted.
"""

import math
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from ._errors import DeadlineExceededError, ScribeError
from ._fork import STATE_LOCK
from ._io import IO, Timer
from ._time_limit import TimeLimit, limit_wait
from ._transport import Transport

_MAX_QUEUE_WAIT = 0.05  # seconds for which a group waits for the preceding request
_MAX_SHARED_WAIT = 1.0  # seconds for which a member waits for its group's request
_WAIT_PER_ITEM = 0.004  # extends both, because a large request is not a stalled one

_MAX_WRITES = 256
_MAX_BYTES = 1 << 20
_MAX_ENTRIES = 1000  # A node attaches no state proof for more keys.


class ListSize:
    """How much of its limits a list of transfers has used."""

    writes = 0
    _bytes = 0
    _entries = 0

    def can_add(self, size: int, entries: int) -> bool:
        return (
            self.writes < _MAX_WRITES
            and self._bytes + size <= _MAX_BYTES
            and self._entries + entries <= _MAX_ENTRIES
        )

    def add(self, size: int, entries: int) -> None:
        self.writes += 1
        self._bytes += size
        self._entries += entries


class _Group[T, R]:
    """The calls of one request. STATE_LOCK guards `is_open`, `items` and `size`."""

    def __init__(self, layer: IO, start: float) -> None:
        self.owner = layer.get_owner()
        self.start = start  # when the request was sent, or will be at the latest
        self.is_open = False  # Further calls can join.
        self.is_active = True  # A new call is not a lone one.
        self.items: dict[object, T] = {}  # by ticket
        self.size = ListSize()
        self.results: dict[object, R] = {}
        self.done = layer.create_event()
        self.job: Timer | None = None  # sends the request
        self.is_sending = False
        self.limit = TimeLimit(math.inf)

    def stop(self) -> None:
        """Interrupt the request. A thread finishes its current attempt, and makes no other."""
        self.limit.expire()
        if self.job and self.is_sending:
            self.job.cancel()

    @property
    def extra_wait(self) -> float:
        return self.size.writes * _WAIT_PER_ITEM

    def close(self) -> dict[object, T]:
        """Admit no further call, and return the items of the calls that are still waiting."""
        with STATE_LOCK:
            self.is_open = False
            return self.items.copy()


class Combiner[T, R]:
    """`send` returns one result for each item. Safe for concurrent use."""

    def __init__(
        self,
        transport: Transport,
        send: Callable[[list[T]], Awaitable[list[R]]],
        *,
        is_read: bool = False,
    ) -> None:
        self._is_read = is_read
        self._can_share = transport.can_share
        self._io = transport.io
        self._send = send
        self._last: _Group[T, R] | None = None  # guarded by STATE_LOCK

    async def run(
        self, item: T, alone: Callable[[], Awaitable[R | None]], size: int = 0, entries: int = 0
    ) -> R | None:
        """Return the item's result from a shared request, or in a lone call that of `alone`.

        Return None if the shared request has failed or is slow, or if the caller's deadline has
        passed. The request may still take effect.
        """
        if not self._can_share:
            # Even a group of one is sent by another thread or task, outside the caller's context.
            return await alone()

        ticket = object()
        with STATE_LOCK:
            last = self._get_active_group()
            if last and last.is_open and last.size.can_add(size, entries):
                group = last
            else:
                group = self._add_group(last)
            group.items[ticket] = item
            group.size.add(size, entries)
        if not last:
            return await self._run_alone(group, alone)
        try:
            if group is not last:
                # A task would inherit this call's deadline, which must not end the other calls.
                with TimeLimit(math.inf).enforce():
                    group.job = self._io.spawn(partial(self._dispatch, group, last))

            # Only the caller can tell whether its deadline leaves a write's outcome unknown.
            with suppress(DeadlineExceededError):
                await self._await_results(group)
            return group.results.pop(ticket, None)
        finally:
            # A call that is cancelled before its group's request must not be sent.
            with STATE_LOCK:
                del group.items[ticket]
                is_deserted = not group.items and not group.is_open
            if is_deserted and self._is_read:
                group.stop()

    def _get_active_group(self) -> _Group[T, R] | None:
        """Return the newest group, unless it has ended or is another process's or event loop's."""
        last = self._last
        if last and last.is_active and last.owner == self._io.get_owner():
            return last
        return None

    def _add_group(self, previous: _Group[T, R] | None) -> _Group[T, R]:
        group: _Group[T, R] = _Group(self._io, time.monotonic())
        if previous:
            group.start = max(group.start, previous.start) + _MAX_QUEUE_WAIT + previous.extra_wait
            group.is_open = True
        self._last = group
        return group

    async def _run_alone(
        self, group: _Group[T, R], alone: Callable[[], Awaitable[R | None]]
    ) -> R | None:
        try:
            return await alone()
        finally:
            group.is_active = False
            group.items.clear()
            group.done.set()

    async def _await_results(self, group: _Group[T, R]) -> None:
        remaining = _MAX_SHARED_WAIT
        while remaining > 0:
            if await group.done.wait(limit_wait(min(remaining, _MAX_SHARED_WAIT))):
                return
            remaining = group.start + _MAX_SHARED_WAIT + group.extra_wait - time.monotonic()
        # The request has stalled, or its task or thread has never started.
        group.close()
        group.is_active = False

    async def _dispatch(self, group: _Group[T, R], previous: _Group[T, R]) -> None:
        try:
            await previous.done.wait(group.start - time.monotonic())
            await self._io.sleep(0)  # The callers of that request may have further calls.
            items = group.close()
            group.start = time.monotonic()
            await self._send_group(group, items)
            if len(items) > 1:
                # Otherwise the first member to call again would be taken for a lone caller.
                await self._io.sleep(0)
        finally:
            group.is_active = False

    async def _send_group(self, group: _Group[T, R], items: dict[object, T]) -> None:
        # After a failure, or if the client was closed, each member gets its own error alone.
        group.is_sending = True
        try:
            with suppress(ScribeError, RuntimeError), group.limit.enforce():
                results = await self._send(list(items.values())) if items else []
                group.results = dict(zip(items, results, strict=True))
        finally:
            group.is_sending = False
            group.done.set()
