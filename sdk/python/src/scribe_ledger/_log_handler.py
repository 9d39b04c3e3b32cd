"""A logging handler that stores records through a writer."""

import logging
import os
from collections import deque
from datetime import UTC, datetime
from math import inf

from ._client import Client
from ._errors import ScribeError, UnavailableError, UnprovenWriteError
from ._fork import STATE_LOCK
from ._io import run
from ._lazy import public
from ._log import LOGGER_NAME, is_unmarked
from ._operations import Operation, Put
from ._write_buffer import Result, WriteBuffer
from ._writer import AsyncWriter, is_exiting, is_independent_record
from ._writes import Writes

_IGNORED_LOGGERS = LOGGER_NAME, "httpx", "httpcore"  # with their descendants

_FLUSH_INTERVAL = 1.0  # seconds
_FLUSH_SECONDS = 20.0  # the longest that a flush keeps its caller
_MAX_WAITING_BYTES = 32 << 20


@public
class LogHandler(logging.Handler):
    """Stores each record as a JSON document under a new key that starts with `prefix`.

    A logging call does not wait for the ledger unless 32 MiB of records are waiting. Failures are
    printed to stderr, and never raised. The records of this package and of its HTTP library are
    ignored, as are those that its own requests cause. Safe for concurrent use.
    """

    def __init__(self, client: Client, prefix: str, level: int | str = logging.NOTSET) -> None:
        if not isinstance(client, Client):
            raise TypeError("LogHandler needs a Client, also in a program that uses asyncio")

        super().__init__(level)
        self._prefix = prefix
        self._writer = _LogWriter(client._core._writes)
        self.addFilter(_is_foreign)
        self.addFilter(is_independent_record)
        self.addFilter(is_unmarked)

    def emit(self, record: logging.LogRecord) -> None:
        try:
            self._writer.enqueue(self._build_put(record))
        except Exception:
            self.handleError(record)

    def flush(self) -> None:
        """Send the waiting records. After a failure, they are sent again in the background."""
        self._writer.flush_or_warn()

    def close(self) -> None:
        """Flush. The handler stays usable, because `dictConfig` closes those that it keeps too."""
        self.flush()
        super().close()

    def _build_put(self, record: logging.LogRecord) -> Put:
        time = f"{datetime.fromtimestamp(record.created, UTC):%Y-%m-%dT%H:%M:%S.%fZ}"
        document = {
            "time": time,
            "level": record.levelname,
            "logger": record.name,
            "message": self.format(record),
        }
        # A counter would repeat the keys of other processes, including those forked from this one.
        return Put(f"{self._prefix}{time}-{os.urandom(8).hex()}", json=document)


def _is_foreign(record: logging.LogRecord) -> bool:
    package, _, _ = (record.name or "").partition(".")
    return package not in _IGNORED_LOGGERS


class _LogBuffer(WriteBuffer):
    """A buffer with a queue in front, which any thread can extend during a request."""

    def __init__(self, writes: Writes) -> None:
        super().__init__(writes)
        # STATE_LOCK guards these two.
        self._waiting: deque[Operation] = deque()
        self._waiting_bytes = 0

    def __len__(self) -> int:
        with STATE_LOCK:
            return super().__len__() + len(self._waiting)

    def enqueue(self, op: Operation) -> bool:
        """Queue an operation, and report whether there was capacity for it."""
        with STATE_LOCK:
            if self._waiting_bytes + len(op.value) > _MAX_WAITING_BYTES:
                return False

            self._waiting.append(op)
            self._waiting_bytes += len(op.value)
            return True

    async def send_next(self) -> list[tuple[Operation, Result]]:
        while self._waiting and self.can_add(self._waiting[0]):
            with STATE_LOCK:
                op = self._waiting.popleft()
                self._waiting_bytes -= len(op.value)
                self.add(op)
        return await super().send_next()


class _LogWriter(AsyncWriter):
    """A writer whose callers can neither wait for an outage nor repeat a call."""

    _buffer: _LogBuffer

    def __init__(self, writes: Writes) -> None:
        super().__init__(writes, None, _FLUSH_INTERVAL)
        self._is_for_logging = True

    def _create_buffer(self) -> WriteBuffer:
        return _LogBuffer(self._writes)

    def enqueue(self, op: Operation) -> None:
        self._reset_after_fork()
        self._transport.check_open()

        is_queued = self._buffer.enqueue(op)
        is_healthy = not self._has_failed and not self._buffer.is_proof_missing
        if not is_queued and is_healthy:
            # The application only logs faster than the timer sends, so it must lose nothing.
            self.flush_or_warn()
            is_queued = self._buffer.enqueue(op)
        if not is_queued:
            raise UnavailableError("the record is dropped, because the handler's buffer is full")

        self._schedule_flush()
        if is_exiting():
            run(self._flush_or_print())

    def flush_or_warn(self) -> None:
        self._reset_after_fork()
        # At exit, the final flush has already sent the records or reported them.
        if not is_exiting():
            self._flush_unattended(_FLUSH_SECONDS)

    def _flush_unattended(self, seconds: float = inf) -> None:
        super()._flush_unattended(seconds)
        try:
            self._report()
        except UnprovenWriteError as error:
            # The error's own message names every key.
            count, cause = len(error.dropped), error.__cause__
            self._warn(f"a LogHandler has sent {count} records that it cannot prove: {cause}")
        except ScribeError as error:
            self._warn(f"a LogHandler has lost records: {error}")
        self._forget_if_finished()
