"""The two I/O layers.

All logic is written once, as coroutines. `AsyncIO` runs them on an event loop. The methods of
`BlockingIO` block instead of suspending, so `run` completes such a coroutine in one step, without
an event loop.

Both use httpx transports directly, which follow no redirect and read no proxy variable.
"""

import asyncio
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import NamedTuple, Protocol, TypeVar, cast

import httpx

T = TypeVar("T")

# A watch holds its connection, so a limit on connections would let watches block other calls.
_LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=64)


class Exchange(NamedTuple):
    """A response whose body has not been read. `read` returns no bytes at its end."""

    status: int
    headers: httpx.Headers
    read: Callable[[], Awaitable[bytes]]
    close: Callable[[], Awaitable[None]]


class IO(Protocol):
    def __init__(self, tls: ssl.SSLContext) -> None: ...

    def wrap_body(self, chunks: Iterator[bytes]) -> Iterator[bytes] | AsyncIterator[bytes]: ...

    async def send(self, request: httpx.Request) -> Exchange: ...

    async def sleep(self, seconds: float) -> None: ...

    async def call_blocking(self, function: Callable[[], T]) -> T: ...

    async def close(self) -> None: ...


class AsyncIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._transport = httpx.AsyncHTTPTransport(verify=tls, limits=_LIMITS)

    async def wrap_body(self, chunks: Iterator[bytes]) -> AsyncIterator[bytes]:
        for chunk in chunks:
            yield chunk

    async def send(self, request: httpx.Request) -> Exchange:
        response = await self._transport.handle_async_request(request)
        stream = cast(httpx.AsyncByteStream, response.stream)
        chunks = aiter(stream)

        async def read() -> bytes:
            return await anext(chunks, b"")

        return Exchange(response.status_code, response.headers, read, stream.aclose)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def call_blocking(self, function: Callable[[], T]) -> T:
        return await asyncio.to_thread(function)

    async def close(self) -> None:
        await self._transport.aclose()


class BlockingIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._transport = httpx.HTTPTransport(verify=tls, limits=_LIMITS)

    def wrap_body(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        return chunks

    async def send(self, request: httpx.Request) -> Exchange:
        response = self._transport.handle_request(request)
        stream = cast(httpx.SyncByteStream, response.stream)
        chunks = iter(stream)

        async def read() -> bytes:
            return next(chunks, b"")

        async def close() -> None:
            stream.close()

        return Exchange(response.status_code, response.headers, read, close)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    async def call_blocking(self, function: Callable[[], T]) -> T:
        return function()

    async def close(self) -> None:
        self._transport.close()


def run(operation: Awaitable[T]) -> T:
    """Complete an operation that uses BlockingIO."""
    try:
        next(operation.__await__())
    except StopIteration as stop:
        return cast(T, stop.value)
    raise RuntimeError("a blocking operation was suspended")
