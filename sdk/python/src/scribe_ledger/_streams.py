"""Large values, which pass through a temporary file.

The file lets a client repeat an upload, and verify a download before it returns any byte.
"""

import io
import os
import tempfile
from collections.abc import AsyncIterable, Iterable, Iterator
from hashlib import sha256
from typing import Any, Protocol, cast, runtime_checkable

from ._io import IO
from ._results import Entry

MAX_VALUE_BYTES = 1 << 30  # far above what a node can be configured to accept
_CHUNK_BYTES = 256 << 10


@runtime_checkable
class Readable(Protocol):
    def read(self, size: int, /) -> bytes: ...


Source = Readable | Iterable[bytes] | AsyncIterable[bytes]


class Spool:
    """A temporary file with the size and the hash of its content."""

    def __init__(self) -> None:
        # A forked child would flush its copy of a buffer, which also moves the shared offset.
        self.file = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115
        self.clear()

    def clear(self) -> None:
        self.file.seek(0)
        self.file.truncate()
        self.size = 0
        self.hash = sha256()

    def write(self, chunk: bytes) -> None:
        if not isinstance(chunk, bytes | bytearray | memoryview):
            raise TypeError(f"a stream must yield bytes, not {type(chunk).__name__}")
        self.hash.update(chunk)
        self.size += write_all(self.file, chunk)
        if self.size > MAX_VALUE_BYTES:
            raise ValueError(f"a value must have at most {MAX_VALUE_BYTES >> 30} GiB")

    def digest(self, preamble: bytes) -> bytes:
        """Return the hash of a preamble and the content."""
        if not preamble:
            return self.hash.digest()
        result = sha256(preamble)
        self.file.seek(0)
        for chunk in _read_chunks(self.file):
            result.update(chunk)
        return result.digest()

    async def fill(self, source: Source, layer: IO) -> None:
        if isinstance(source, str | bytes | os.PathLike):
            raise TypeError("a stream must yield bytes; pass an open binary file, or use put")
        if isinstance(source, AsyncIterable):
            async for chunk in source:
                self.write(chunk)
            return
        chunks = _read_chunks(source) if isinstance(source, Readable) else iter(source)
        end: Any = object()
        while (chunk := await layer.call_blocking(lambda: next(chunks, end))) is not end:
            self.write(chunk)


class Upload:
    """One attempt to send a large body."""

    def __init__(self, body: bytes | Spool) -> None:
        self.size = body.size if isinstance(body, Spool) else len(body)
        self._file = body.file if isinstance(body, Spool) else io.BytesIO(body)
        self._file.seek(0)

    @property
    def sent_bytes(self) -> int:
        """How many bytes the server may have received."""
        return self._file.tell()

    @property
    def is_complete(self) -> bool:
        """Whether the server may have received the last byte."""
        return self.sent_bytes == self.size

    def chunks(self) -> Iterator[bytes]:
        return _read_chunks(self._file)


class ValueStream(io.BufferedReader):
    """A binary file with the value of `entry`. Closing it deletes it."""

    def __init__(self, spool: Spool, entry: Entry) -> None:
        spool.file.seek(0)
        super().__init__(cast(Any, spool.file))
        self.entry = entry


def write_all(file: io.FileIO, data: bytes | bytearray | memoryview) -> int:
    """Write to an unbuffered file, which may take only a part at a time. Return the size."""
    rest = memoryview(data).cast("B")
    size = len(rest)
    while rest:
        rest = rest[file.write(rest) :]
    return size


def _read_chunks(file: Readable) -> Iterator[bytes]:
    return iter(lambda: file.read(_CHUNK_BYTES), b"")
