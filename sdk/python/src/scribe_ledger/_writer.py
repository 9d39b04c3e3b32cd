"""Bulk writers, which decide when buffered operations are sent and report their results."""

import atexit
import inspect
import math
import os
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import AsyncExitStack, nullcontext
from contextvars import ContextVar
from functools import cache, partial
from types import TracebackType
from typing import Any, NoReturn

from ._encoding import Key, Value, decode_key
from ._errors import (
    DeadlineExceededError,
    OutcomeUnknownError,
    ScribeError,
    ServerError,
    UnavailableError,
    outcome_unknown,
)
from ._fork import STATE_LOCK
from ._io import run_blocking, start_thread
from ._log import (
    deferring_warnings,
    is_in_signal_handler,
    is_unmarked,
    list_calling_handlers,
    mark_feedback,
    print_warning,
    warn,
)
from ._operations import NO_JSON, Delete, Operation, Put
from ._results import Receipt
from ._time_limit import TimeLimit, refund_time
from ._transport import Transport
lazy from ._write_buffer import Result, WriteBuffer
lazy from ._write_checks import Claim
lazy from ._writes import Writes

OnResult = Callable[[str, Receipt | ServerError], object]

_MAX_VALUE_BYTES = 47 << 20  # In base64, it fits the 64 MiB of a line.
# The final flush must report its failure within the 30 s after which process managers usually kill.
_EXIT_SECONDS = 20.0
_LOOP_END_SECONDS = 5.0  # The response of a web server may be waiting for that flush.
_FIRST_RECORD_SECONDS = 5.0  # how long a new handler waits for a request that began before it
_MAX_REPORTED_KEYS = 10

# The writer that is sending in this context, and the identity of that flush.
_flush_of_context: ContextVar[tuple[AsyncWriter, object] | None] = ContextVar(
    "scribe_flush", default=None
)

# The writers that owe their caller a result or an error, with the process that they belong to.
_unfinished: dict[AsyncWriter, int] = {}
_exiting: set[int] = set()  # has this process once its final flush has begun
_IMPORTING_PID = os.getpid()

# Their workers may import this package only after the fork.
_FORKING_PACKAGES = "billiard", "rq"


class AsyncWriter:
    """Writes many operations in few requests. Each succeeds or fails independently, in order.

    An operation is durable after the next flush. That happens when the buffer is full, after the
    flush interval, and when the `with` block, the event loop, the client or the program ends. The
    results of a flush in the background are reported by the writer's next call.

    If a call fails to flush, the writer keeps the operations, and applies none of them twice. It
    repeats them when it is used again, or by itself if that call was a write outside a `with`
    block. If such a repetition gets a rejection that is not `final`, the flush raises
    OutcomeUnknownError, even with `on_result`. So it does if the ledger may have forgotten the
    first attempt. The error lists such operations in `dropped`, and the writer sends the others.

    A verifying client proves the operations of each request together. If that proof is missing,
    they are dropped in the same way, with an UnprovenWriteError.

    A writer is for one thread or task at a time. A logging handler may fill it.
    """

    def __init__(self, writes: Writes, on_result: OnResult | None, interval: float | None) -> None:
        if inspect.iscoroutinefunction(on_result):
            raise TypeError("on_result cannot be an async function; pass a plain function")
        self._transport, self._on_result, self._interval = writes.transport, on_result, interval
        self._writes, self._has_ended = writes, False
        self._is_in_block = False
        self._is_for_logging = False  # A logging handler has used the writer.
        self._on_loop_end = partial(_flush_at_loop_end, self._transport)
        self._reset()

    def _reset(self) -> None:
        self._pid = os.getpid()
        self._lock = self._transport.io.create_lock()  # excludes the timer
        self._buffer = self._create_buffer()
        self._results: deque[tuple[Operation, Result]] = deque()  # not reported yet
        # STATE_LOCK guards these two. Setting the event ends the timer's thread.
        self._timer: threading.Event | None = None
        self._due: float | None = None  # the time of the next flush, if one is pending
        self._sending: object | None = None  # identifies the flush in progress
        self._added_by_requests = 0  # operations, since the latest flush began
        self._has_failed = False  # A warning has reported the current outage.

    def _create_buffer(self) -> WriteBuffer:
        return WriteBuffer(self._writes)

    def _reset_after_fork(self) -> None:
        """Leave the buffered operations, the idempotency keys and the timer to the parent."""
        if self._pid != os.getpid():
            self._reset()

    async def __aenter__(self) -> AsyncWriter:
        self._has_ended = False
        self._is_in_block = True
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        """Flush, as a file does, unless a flush has just found the ledger unreachable."""
        self._has_ended = True
        if isinstance(error, SystemExit):
            has_flushed = await self._flush_or_print()
            self._transport.exit_limit = None  # The program may catch the exception, and continue.
            if not has_flushed:
                raise SystemExit(error.code or 1)
        elif self in _unfinished or not isinstance(error, UnavailableError | OutcomeUnknownError):
            await self._flush_at_end()

    async def aclose(self) -> None:
        """Flush, and accept no more operations."""
        self._has_ended = True
        await self._flush_at_end()

    async def put(
        self,
        key: Key,
        value: Value | None = None,
        *,
        json: Any = NO_JSON,
        content_type: str | None = None,
        subject: str | None = None,
        no_subject: bool = False,
        if_seq: int | str | None = None,
        if_absent: bool = False,
        if_exists: bool = False,
    ) -> None:
        """Add a put. If this raises the error of an earlier operation, repeat the call."""
        await self._add(
            Put(
                key,
                value,
                json=json,
                content_type=content_type,
                subject=subject,
                no_subject=no_subject,
                if_seq=if_seq,
                if_absent=if_absent,
                if_exists=if_exists,
            )
        )

    async def delete(
        self, key: Key, *, if_seq: int | str | None = None, if_exists: bool = False
    ) -> None:
        """Add a delete, like `put`."""
        await self._add(Delete(key, if_seq=if_seq, if_exists=if_exists))

    async def flush(self) -> None:
        """Return once every operation is durable or rejected, and report the results."""
        # `logging.shutdown` flushes a handler after the final flush has given up.
        limit = self._transport.exit_limit if is_exiting() else None
        with limit.enforce() if limit else nullcontext():
            await self._flush(keeps_retrying=False)

    async def _flush(self, *, keeps_retrying: bool) -> None:
        self._reset_after_fork()
        if self._is_in_request():
            raise RuntimeError("the writer is already flushing, and the call is part of that flush")

        try:
            await self._send()
        except Exception as error:
            if keeps_retrying and isinstance(error, ScribeError):
                # The next writes are buffered again. The timer and its thread stay the same.
                self._due = None
                self._schedule_flush()
            else:
                self._cancel_flush()  # The caller may now write the operations in another way.
                _unfinished.pop(self, None)

            if self._on_result:
                self._report()
            raise

        try:
            self._report()
        finally:
            self._forget_if_finished()

    async def _add(self, op: Operation) -> None:
        if self._has_ended:
            raise RuntimeError("the writer is closed, or its with block has ended")
        if len(op.value) > _MAX_VALUE_BYTES:
            raise ValueError("a writer accepts values of up to 47 MiB; use put_stream")

        self._reset_after_fork()
        if self._is_caused_by_request():
            await self._add_from_request(op)
            return

        await self._transport.io.call_at_loop_end(self._on_loop_end)
        if self._sending and self._attach_to_handlers():
            # The request may have missed the new filter, and be waiting for the handler's lock.
            with TimeLimit(_FIRST_RECORD_SECONDS).enforce():
                async with self._lock:
                    pass

        while not await self._add_if_ready(op):
            try:
                # Outside a block, the earlier operations may be those of callers who see no error.
                await self._flush(keeps_retrying=not self._is_in_block)
            except ScribeError as error:
                call = f"the {op.kind} of {decode_key(op.key)!r:.200}"
                error.args = (f"{error}; {call} was not buffered, so repeat it",)
                raise

        if self._pid in _exiting:
            await self._flush_or_print()

    def _is_in_request(self) -> bool:
        """Report whether the caller is part of the flush in progress, which holds the lock."""
        return _flush_of_context.get() == (self, self._sending)

    def _is_caused_by_request(self) -> bool:
        """Report whether the caller is part of a flush, or a task that a flush has started."""
        flush = _flush_of_context.get()
        return flush is not None and flush[0] is self and not is_in_signal_handler()

    async def _add_from_request(self, op: Operation) -> None:
        """Buffer an operation for the next flush. Scheduling one would cause requests forever."""
        self._attach_to_handlers()
        async with nullcontext() if self._is_in_request() else self._lock:
            if not self._buffer.can_add(op):
                raise RuntimeError("the writer needs a flush, which its own request cannot make")

            self._buffer.add(op)
            self._added_by_requests += 1
            _unfinished[self] = self._pid

    def _attach_to_handlers(self) -> bool:
        """Keep the records of requests from the calling handlers. Report whether any was new."""
        handlers = list_calling_handlers()
        self._is_for_logging = self._is_for_logging or bool(handlers)

        for handler in handlers:
            handler.addFilter(is_unmarked)  # no effect if the handler has the filter

        new = [handler for handler in handlers if is_independent_record not in handler.filters]
        for handler in new:
            handler.addFilter(is_independent_record)
        return bool(new)

    async def _add_if_ready(self, op: Operation) -> bool:
        """Buffer an operation, unless a flush must come first. Report whether it is buffered."""
        async with self._lock:
            # The timer may have failed, or the process may not allow threads.
            is_overdue = self._due is not None and time.monotonic() >= self._due
            if is_overdue or self._results or not self._buffer.can_add(op):
                return False

            self._transport.check_open()
            self._buffer.add(op)
            if self._due is None:
                self._schedule_flush()
            return True

    async def _flush_at_end(self) -> None:
        """Flush for a block or a close, which an exit handler may have ended or called."""
        main = threading.main_thread()
        is_in_exit_handler = threading.current_thread() is main and not main.is_alive()
        if is_in_exit_handler:
            await self._flush_or_print()
        else:
            await self.flush()

    async def _flush_or_print(self) -> bool:
        """Flush at exit, and return whether that has succeeded.

        Until one succeeds, the flushes of a client share a time limit.
        """
        transport = self._transport
        # No thread can start at exit to detect a hung endpoint, so each gets a share of the time.
        share = _EXIT_SECONDS / len(transport.endpoints)
        limit = transport.exit_limit or TimeLimit(_EXIT_SECONDS, longest_wait=share)
        transport.exit_limit = limit
        failure = None
        try:
            with limit.enforce():
                await self.flush()
        except Exception as error:
            failure = str(error)
            if limit.is_reached and self._buffer:
                failure = f"gave up after {_EXIT_SECONDS:g} s without progress"
        if failure is not None:
            self._print_failure(failure)
        if not self._buffer and not limit.is_reached:
            transport.exit_limit = None
        return failure is None

    def _print_failure(self, cause: str) -> None:
        message = f"a writer failed at exit: {cause}"
        if count := len(self._buffer):
            keys = [f"{decode_key(k)!r:.200}" for k in self._buffer.list_keys(_MAX_REPORTED_KEYS)]
            more = f" and {count - len(keys)} more" if count > len(keys) else ""
            message = (
                f"a writer failed at exit with {count} unconfirmed writes: {cause}; "
                f"their keys are {', '.join(keys)}{more}"
            )
        if dropped := _list_dropped(self._results.copy()):
            message += _describe_dropped(dropped)
        print_warning(message)

    def _schedule_flush(self) -> None:
        """Arrange the flush of an operation that is already in the buffer."""
        self._attach_to_handlers()
        _register_exit(self._pid)
        with STATE_LOCK:
            _unfinished[self] = self._pid
            self._due = self._due or time.monotonic() + (self._interval or math.inf)
            if self._timer or not self._interval:
                return
            cancelled = threading.Event()
            self._timer = cancelled

        # A task would end with its event loop, which may serve only one request of a web server.
        start_thread(partial(self._run_timer, cancelled), "scribe-timer")

    def _cancel_flush(self) -> None:
        with STATE_LOCK:
            self._due = None
            if self._timer:
                self._timer.set()
            self._timer = None

    def _run_timer(self, cancelled: threading.Event) -> None:
        """Flush after each interval until the buffer is empty, so an outage needs one thread."""
        pid = self._pid
        # Under gevent, a child can inherit the parent's timer.
        while not cancelled.wait(self._interval) and pid == os.getpid():
            self._flush_unattended()

    def _flush_unattended(self, seconds: float = math.inf) -> None:
        """Send the buffer for no caller. The results wait for the writer's next call."""
        try:
            with TimeLimit(seconds).enforce():
                run_blocking(self._send(only_if_scheduled=True))
        except Exception as error:
            # A handler may buffer the warnings, which must not pile up during an outage.
            if not self._has_failed:
                self._has_failed = True
                self._warn(f"a writer cannot flush, and will try again: {error}")
        else:
            self._forget_if_finished()

    def _forget_if_finished(self) -> None:
        with STATE_LOCK:
            if not self._buffer and not self._results:
                _unfinished.pop(self, None)

    def _warn(self, text: str) -> None:
        if self._is_for_logging:
            # A record would return to this writer, where no operator sees it during an outage.
            print_warning(text)
        else:
            warn(text)

    async def _send(self, *, only_if_scheduled: bool = False) -> None:
        try:
            with deferring_warnings(self._warn):
                async with self._lock:
                    if self._due is not None or not only_if_scheduled:
                        await self._send_locked()
        except DeadlineExceededError as error:
            if self._sending:  # Another thread has the lock, and its request may succeed.
                raise outcome_unknown(error, None) from error
            raise

    async def _send_locked(self) -> None:
        if self._sending:  # The caller is a signal handler.
            raise RuntimeError("the writer is already flushing")

        # Operations that arrive meanwhile could otherwise keep the flush from ever ending.
        unsent = len(self._buffer)
        self._added_by_requests = 0
        outer = _flush_of_context.get()
        try:
            self._sending = object()
            _flush_of_context.set((self, self._sending))
            while unsent > 0:
                sent = await self._buffer.send_next()
                unsent -= len(sent)
                self._results += (r for r in sent if self._on_result or not isinstance(r[1], Claim))
        finally:
            self._sending = None
            # `reset` would fail if the garbage collector closes the caller in another context.
            _flush_of_context.set(outer)

        self._has_failed = False
        with STATE_LOCK:
            if len(self._buffer) <= self._added_by_requests:
                self._cancel_flush()

    def _report(self) -> None:
        """Report the results so far. An error discards the rest of them."""
        with STATE_LOCK:  # The timer of a LogHandler reports too.
            results = [self._results.popleft() for _ in range(len(self._results))]

        errors: list[tuple[Operation, ScribeError]] = []
        for op, result in results:
            if self._on_result and not isinstance(result, OutcomeUnknownError):
                reported = _to_receipt(result) if isinstance(result, Claim) else result
                # At exit, slow callbacks must not use up the time of the next writer's flush.
                with refund_time(self._transport.exit_limit):
                    self._on_result(decode_key(op.key), reported)
            elif not isinstance(result, Claim):
                errors.append((op, result))
        if errors:
            # A plain rejection must not hide an unknown outcome.
            op, error = min(errors, key=lambda failed: isinstance(failed[1], ServerError))
            more = f" (the first of {len(errors)} rejections)" if len(errors) > 1 else ""
            error.args = (f"cannot {op.kind} {decode_key(op.key)!r:.200}: {error}{more}",)
            if isinstance(error, OutcomeUnknownError):
                error.dropped = _list_dropped(errors)
                error.args = (f"{error}{_describe_dropped(error.dropped)}",)
            raise error


def _to_receipt(claim: Claim) -> Receipt:
    return Receipt(claim.seq, claim.time, proven=claim.proven)


def _list_dropped(results: Iterable[tuple[Operation, object]]) -> tuple[tuple[str, str], ...]:
    """Return the key and the idempotency key of each operation whose outcome is unknown."""
    return tuple(
        (decode_key(op.key), result.idempotency_key or "")
        for op, result in results
        if isinstance(result, OutcomeUnknownError)
    )


def _describe_dropped(dropped: tuple[tuple[str, str], ...]) -> str:
    """Name every key, because at exit the message is the only report."""
    keys = ", ".join(f"{key!r:.200}" for key, _ in dropped)
    return f"; the writer has dropped the operations with an unknown outcome on {keys}"


def is_independent_record(_: object) -> bool:
    """Report whether a record that is being logged has a cause other than the sending of records.

    As a handler's filter, this runs before the handler takes its lock, whose holder may be waiting
    for the flush. A signal only interrupts the flush, so its records are kept.
    """
    flush = _flush_of_context.get()
    if flush is None:
        return True

    writer, _ = flush
    return not (writer._is_for_logging and writer._is_in_request()) or is_in_signal_handler()


async def flush_writers(transport: Transport) -> None:
    """Flush the writers of a client, even if some of them fail."""
    async with AsyncExitStack() as flushes:
        for writer in reversed(_list_unfinished()):
            if writer._transport is transport:
                flushes.push_async_callback(writer._flush_at_end)


def _flush_at_loop_end(transport: Transport) -> None:
    for writer in _list_unfinished():
        # Otherwise each request of a web server would wait for an outage that is already reported.
        is_retrying = writer._has_failed and writer._timer is not None
        if writer._transport is transport and not is_retrying:
            writer._flush_unattended(_LOOP_END_SECONDS)


def is_exiting() -> bool:
    """Report whether the final flush of this process has begun."""
    return os.getpid() in _exiting


def _list_unfinished() -> list[AsyncWriter]:
    return [writer for writer, pid in _unfinished.copy().items() if pid == os.getpid()]


@cache
def _register_exit(pid: int) -> None:
    """Arrange the final flush, once in each process."""
    atexit.register(_flush_at_exit)  # multiprocessing clears the handlers that a worker inherits.
    if signals := sys.modules.get("celery.signals"):
        # After this signal, the parent may terminate the worker at any time.
        signals.worker_process_shutdown.connect(lambda **_: _flush_at_exit(), weak=False)
    _wrap_os_exit_if_forked()  # A server that forks in C may run no hook of `register_at_fork`.


def _wrap_os_exit_if_forked() -> None:
    has_forking_package = any(name in sys.modules for name in _FORKING_PACKAGES)
    if os.getpid() != _IMPORTING_PID or has_forking_package:
        _wrap_os_exit()


@cache
def _wrap_os_exit() -> None:
    """Make `os._exit` flush. It is the normal end of a forked worker, and runs no exit handler.

    RQ, billiard's pool and socketserver offer a library no other hook.
    """
    exit_process = os._exit

    def flush_and_exit(status: int) -> NoReturn:
        try:
            _flush_at_exit()
        finally:
            exit_process(status)

    os._exit = flush_and_exit


@atexit.register  # If an exit handler makes the first write, _register_exit comes too late.
def _flush_at_exit() -> None:
    _exiting.add(os.getpid())
    for writer in _list_unfinished():
        run_blocking(writer._flush_or_print())


mark_feedback(is_independent_record)

# The first write would be too late: `os._exit(work())` looks up the function before `work` runs.
_wrap_os_exit_if_forked()
if sys.platform != "win32":
    os.register_at_fork(after_in_child=_wrap_os_exit)
