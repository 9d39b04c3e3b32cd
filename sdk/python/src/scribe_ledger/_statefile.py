"""Loads and replaces a trust state file, which other processes may share."""

import os
import sys
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from io import FileIO
from pathlib import Path

from ._encoding import FileName, read_text
from ._errors import StateFileError, VerificationError
from ._fork import hiding_from_children
from ._io import IO
from ._proofs.state import State, encode_state, parse_state
from ._state_target import Target, resolve_target
from ._streams import write_all
from ._transport import backoff

_MAX_BYTES = 8 << 20
_LOCK_TIMEOUT = 60

if sys.platform == "win32":
    import msvcrt

    def _lock(descriptor: int) -> None:
        os.lseek(descriptor, 1 << 62, os.SEEK_SET)
        try:
            msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        except PermissionError:
            raise BlockingIOError from None

    def _unlock(descriptor: int) -> None:
        """Windows has no fork, so closing the file releases the lock."""

    def _sync_directory(path: Path) -> None:
        """Windows cannot sync a directory."""

else:
    import fcntl

    def _lock(descriptor: int) -> None:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def _unlock(descriptor: int) -> None:
        # Closing would not suffice while a child that has just been forked has the descriptor.
        fcntl.flock(descriptor, fcntl.LOCK_UN)

    def _sync_directory(path: Path) -> None:
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


class StateFile:
    def __init__(self, name: FileName) -> None:
        if os.fspath(name) == "-":
            raise StateFileError("a state file must be a regular file, and - means standard output")
        self.path = Path(name).absolute()
        self._parse = lru_cache(maxsize=1)(parse_state)  # Most reads find the file unchanged.
        self._stored: tuple[bytes, State] | None = None  # what this client has written last

    def load(self) -> State | None:
        """Return the state, or None if the file does not exist. An invalid file is an error."""
        try:
            return self._parse(read_text(resolve_target(self.path).path, _MAX_BYTES))
        except FileNotFoundError:
            return None
        except OSError as error:
            raise StateFileError(f"cannot read the trust state: {error}") from error
        except (ValueError, VerificationError) as error:
            raise StateFileError(
                f"invalid trust state in {self.path}: {error}; restore the file, or remove it to "
                "trust the ledger's current state"
            ) from None

    async def swap(
        self, expected: State | None, state: State, layer: IO, *, keeps_audit: bool = True
    ) -> State:
        """Store state if the file is missing or holds expected. Return what it holds afterwards."""
        attempt, waited = 0, 0.0
        while waited < _LOCK_TIMEOUT:
            try:
                return await layer.call_blocking(
                    lambda: self._try_swap(expected, state, keeps_audit)
                )
            except BlockingIOError:
                wait = backoff(attempt, 0.002, 0.05)
                await layer.sleep(wait)
                attempt, waited = attempt + 1, waited + wait
            except OSError as error:
                raise StateFileError(f"cannot save the trust state: {error}") from error
        raise StateFileError(
            f"cannot save the trust state: another process has locked {self.path} for "
            f"{_LOCK_TIMEOUT} s; give a long audit its own file"
        )

    def _try_swap(self, expected: State | None, state: State, keeps_audit: bool) -> State:
        target = resolve_target(self.path)
        with hiding_from_children(lambda: _open_lock(target)) as lock:
            _lock(lock.fileno())
            try:
                found = self._find_stored(target) or self.load()
                if found and found != expected:
                    return found
                audit = found.audit if found and keeps_audit else None
                stored = state if audit is state.audit else replace(state, audit=audit)
                content = encode_state(stored)
                _store(target, content)
                self._stored = content, stored
                return state
            finally:
                _unlock(lock.fileno())

    def _find_stored(self, target: Target) -> State | None:
        """Return the state that this client has written last, if the file has exactly its bytes."""
        if not self._stored:
            return None

        content, state = self._stored
        with suppress(OSError), FileIO(target.path) as file:  # `load` reports any error.
            if file.read(len(content) + 1) == content:
                return state
        return None


def _open_lock(target: Target) -> FileIO:
    return FileIO(f"{target.path}.lock", "a", opener=target.open_sibling)


def _store(target: Target, content: bytes) -> None:
    temporary = f"{target.path}.tmp"
    with _create(temporary, target) as file:
        write_all(file, content)
        os.fsync(file.fileno())
    os.replace(temporary, target.path)
    _sync_directory(target.path.parent)


def _create(name: str, target: Target) -> FileIO:
    """Open a new file without a buffer, whose copy a forked child could flush into the file."""
    try:
        return FileIO(name, "x", opener=target.open_sibling)
    except FileExistsError:  # A crash has left it.
        os.unlink(name)
    return FileIO(name, "x", opener=target.open_sibling)


def open_private(name: str, flags: int) -> int:
    return os.open(name, flags, 0o600)
