"""The package's only use of loggers. A handler may put each record into a writer.

Such a handler takes the writer's lock while it holds its own. A record that is logged under a
lock of the package could therefore deadlock, and one that a request causes would cause the next
request, forever.
"""

import inspect
import logging
import sys
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import FrameType

LOGGER_NAME = "scribe_ledger"

_LOGGER = logging.getLogger(LOGGER_NAME)
_HTTP_LOGGER_NAMES = "httpcore.connection", "httpcore.http11", "httpcore.proxy"
_FEEDBACK_MARK = "_scribe_is_feedback"  # an attribute of a record

_deferred: ContextVar[list[str] | None] = ContextVar("scribe_deferred_warnings", default=None)
_is_muted: ContextVar[bool] = ContextVar("scribe_is_muted", default=False)


def warn(text: str) -> None:
    """Log a warning, now or at the end of the enclosing `deferring_warnings` block."""
    deferred = _deferred.get()
    if deferred is None:
        _LOGGER.warning("%s", text)
    else:
        deferred.append(text)


def print_warning(text: str) -> None:
    """Report a problem that must not reach a logging handler."""
    print(f"{LOGGER_NAME}: {text}", file=sys.stderr, flush=True)


@contextmanager
def deferring_warnings(report: Callable[[str], None] = warn) -> Generator[None]:
    """Enclose a block that holds a lock and can warn. `report` gets the warnings afterwards."""
    outer = _deferred.get()
    deferred: list[str] = []
    _deferred.set(deferred)
    try:
        yield
    finally:
        # `reset` would fail if the garbage collector closes the caller in another context.
        _deferred.set(outer)
        for text in deferred:
            report(text)


def mark_feedback(is_independent: Callable[[logging.LogRecord], bool]) -> None:
    """Mark each new record that is not independent of the sending of records.

    Only the thread that creates a record knows its cause, and a queue can take it to another one.
    """
    create = logging.getLogRecordFactory()

    def create_marked(*args: object, **kwargs: object) -> logging.LogRecord:
        record = create(*args, **kwargs)
        if not is_independent(record):
            setattr(record, _FEEDBACK_MARK, True)
        return record

    logging.setLogRecordFactory(create_marked)


def is_unmarked(record: logging.LogRecord) -> bool:
    """Report whether `mark_feedback` has left a record unmarked."""
    return not hasattr(record, _FEEDBACK_MARK)


def list_calling_handlers() -> list[logging.Handler]:
    """Return the logging handlers that are among the callers."""
    handle = logging.Handler.handle.__code__
    return [frame.f_locals["self"] for frame in _walk_stack() if frame.f_code is handle]


def is_in_signal_handler() -> bool:
    """Report whether a caller was passed the frame that it interrupts, as a signal handler is."""
    for frame in _walk_stack():
        names, rest, _, values = inspect.getargvalues(frame)
        arguments = [values.get(name) for name in names]
        others = values.get(rest) if rest else None
        if isinstance(others, tuple):
            arguments += others
        if frame.f_back and any(argument is frame.f_back for argument in arguments):
            return True
    return False


def _walk_stack() -> Iterator[FrameType]:
    frame: FrameType | None = sys._getframe(1)
    while frame:
        yield frame
        frame = frame.f_back


class MutedHttpLogs:
    """Within this block, httpcore logs nothing. The application's own requests are not affected."""

    def __enter__(self) -> None:
        _is_muted.set(True)

    def __exit__(self, *_: object) -> None:
        _is_muted.set(False)


def _allow_muting(logger: logging.Logger) -> None:
    # A filter would come too late: `isEnabledFor` can take the lock of the logging module, which
    # `dictConfig` holds while it waits for a handler that waits for the writer.
    is_enabled_for = logger.isEnabledFor
    vars(logger)["isEnabledFor"] = lambda level: not _is_muted.get() and is_enabled_for(level)


for _name in _HTTP_LOGGER_NAMES:
    _allow_muting(logging.getLogger(_name))
