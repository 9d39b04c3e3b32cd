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
from typing import Generic, NamedTuple, Protocol, TypeVar, cast

import httpx

T = TypeVar("T")

_MAX_IDLE = 128  # transports
_MAX_WAITING = 128  # requests of an event loop that await their response headers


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


class _Pool(Generic[T]):
    """Lends each request its own transport, which keeps its connection for the next request.

    A shared transport would scan all its connections for every request. Safe for concurrent use.
    """

    def __init__(self, create: Callable[[], T]) -> None:
        self._create = create
        self._idle: list[T] = []
        self._all: set[T] = set()

    def acquire(self) -> T:
        try:
            return self._idle.pop()
        except IndexError:
            self._all.add(transport := self._create())
            return transport

    def release(self, transport: T) -> bool:
        """Report whether the pool keeps the transport. Otherwise the caller must close it."""
        if transport in self._all and len(self._idle) < _MAX_IDLE:
            self._idle.append(transport)
            return True
        self._all.discard(transport)
        return False

    def drain(self) -> list[T]:
        """Return all transports, including those in use, for the caller to close."""
        transports, self._all, self._idle = self._all, set(), []
        return list(transports)


class AsyncIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._pool = _Pool(lambda: httpx.AsyncHTTPTransport(verify=tls))
        self._slots = asyncio.Semaphore(_MAX_WAITING)

    async def wrap_body(self, chunks: Iterator[bytes]) -> AsyncIterator[bytes]:
        for chunk in chunks:
            yield chunk

    async def send(self, request: httpx.Request) -> Exchange:
        async def release() -> None:
            if not self._pool.release(transport):
                await transport.aclose()

        async with self._slots:
            transport = self._pool.acquire()
            try:
                response = await transport.handle_async_request(request)
            except BaseException:
                await release()
                raise
        stream = cast(httpx.AsyncByteStream, response.stream)
        chunks = aiter(stream)

        async def read() -> bytes:
            return await anext(chunks, b"")

        async def close() -> None:
            try:
                await stream.aclose()
            finally:
                await release()

        return Exchange(response.status_code, response.headers, read, close)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def call_blocking(self, function: Callable[[], T]) -> T:
        return await asyncio.to_thread(function)

    async def close(self) -> None:
        for transport in self._pool.drain():
            await transport.aclose()


class BlockingIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._pool = _Pool(lambda: httpx.HTTPTransport(verify=tls))

    def wrap_body(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        return chunks

    async def send(self, request: httpx.Request) -> Exchange:
        def release() -> None:
            if not self._pool.release(transport):
                transport.close()

        transport = self._pool.acquire()
        try:
            response = transport.handle_request(request)
        except BaseException:
            release()
            raise
        stream = cast(httpx.SyncByteStream, response.stream)
        chunks = iter(stream)

        async def read() -> bytes:
            return next(chunks, b"")

        async def close() -> None:
            stream.close()
            release()

        return Exchange(response.status_code, response.headers, read, close)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    async def call_blocking(self, function: Callable[[], T]) -> T:
        return function()

    async def close(self) -> None:
        for transport in self._pool.drain():
            transport.close()


def withhold_body() -> Iterator[bytes]:
    """Return a body that makes httpx skip to reading the response, as it does if a write fails."""
    import httpcore  # httpx loads it on first use too

    yield from ()
    raise httpcore.WriteError


def run(operation: Awaitable[T]) -> T:
    """Complete an operation that uses BlockingIO."""
    try:
        next(operation.__await__())
    except StopIteration as stop:
        return cast(T, stop.value)
    raise RuntimeError("a blocking operation was suspended")
