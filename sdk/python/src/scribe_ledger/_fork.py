"""Locks that are safe to have in a process that calls `os.fork`.

A child has only the thread that has forked. No thread would release a lock that another one held,
or complete the update that the lock guards.
"""

import os
import sys
import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager
from io import FileIO
from weakref import WeakSet

# Guards what the threads of a client share. It is held during no I/O except the opening and closing
# of a file, so all clients can use one lock, and a fork can wait for it.
STATE_LOCK = threading.RLock()

_slow_locks: WeakSet[SlowLock] = WeakSet()
_private_files: set[FileIO] = set()


class SlowLock:
    """A lock that is held during I/O. A fork does not wait for it, and it is free in the child."""

    def __init__(self) -> None:
        self.current = threading.Lock()
        with STATE_LOCK:
            _slow_locks.add(self)


@contextmanager
def hiding_from_children(open_file: Callable[[], FileIO]) -> Generator[FileIO]:
    """Open a file that a forked child closes. Its descriptor would keep the file's lock alive."""
    with STATE_LOCK:
        file = open_file()
        _private_files.add(file)
    try:
        yield file
    finally:
        with STATE_LOCK:
            _private_files.discard(file)
            file.close()


def _reset_child() -> None:
    for lock in _slow_locks:
        lock.current = threading.Lock()
    while _private_files:
        _private_files.pop().close()
    STATE_LOCK.release()


if sys.platform != "win32":
    os.register_at_fork(
        before=STATE_LOCK.acquire, after_in_parent=STATE_LOCK.release, after_in_child=_reset_child
    )
