"""Applies the current time limit to each operation on a connection.

httpx gives every read and write of a request the same timeout, which is fixed when the request
begins. A response that arrives in pieces would therefore outlast any deadline.
"""

from typing import Any, override

import httpx

from ._errors import DeadlineExceededError
from ._time_limit import limit_wait

_LAST_WAIT = 0.001  # seconds; a socket with a timeout of 0 would be a non-blocking one


def limit_streams(transport: Any) -> None:
    """Limit the connections that a new httpx transport will open."""
    kind = _AsyncBackend if isinstance(transport, httpx.AsyncHTTPTransport) else _Backend
    # httpcore's pool has a parameter for the backend, but httpx does not pass it on.
    pool = transport._pool
    pool._network_backend = kind(pool._network_backend)


def _limit_connect(timeout: float) -> float:
    """Unlike DeadlineExceededError, a timeout while connecting shows that nothing was sent."""
    try:
        return limit_wait(timeout)
    except DeadlineExceededError:
        return _LAST_WAIT


class _Stream:
    """An `httpcore.NetworkStream`."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def read(self, max_bytes: int, timeout: float) -> Any:
        return self._stream.read(max_bytes, limit_wait(timeout))

    def write(self, buffer: bytes, timeout: float) -> Any:
        return self._stream.write(buffer, limit_wait(timeout))

    def start_tls(self, *, timeout: float, **options: Any) -> Any:
        return _Stream(self._stream.start_tls(timeout=_limit_connect(timeout), **options))


class _AsyncStream(_Stream):
    """An `httpcore.AsyncNetworkStream`. The inherited methods return its awaitables."""

    @override
    async def start_tls(self, *, timeout: float, **options: Any) -> Any:
        stream = await self._stream.start_tls(timeout=_limit_connect(timeout), **options)
        return _AsyncStream(stream)


class _Backend:
    def __init__(self, backend: Any) -> None:
        self._backend = backend

    def connect_tcp(self, *, timeout: float, **options: Any) -> Any:
        return _Stream(self._backend.connect_tcp(timeout=_limit_connect(timeout), **options))


class _AsyncBackend(_Backend):
    @override
    async def connect_tcp(self, *, timeout: float, **options: Any) -> Any:
        stream = await self._backend.connect_tcp(timeout=_limit_connect(timeout), **options)
        return _AsyncStream(stream)
