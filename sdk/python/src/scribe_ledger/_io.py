"""The two I/O layers.

All logic is written once, as coroutines. `AsyncIO` runs them on an event loop. The methods of
`BlockingIO` block instead of suspending, so `run` completes such a coroutine in one step, without
an event loop.

Both use httpx transports directly, which follow no redirect and read no proxy variable.
"""

import asyncio
import os
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import suppress
from functools import lru_cache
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

    A transport belongs to the process or event loop that created it, which `owner` identifies. Any
    other owner drops it unused: after a fork, two processes would read each other's responses.
    """

    def __init__(self, create: Callable[[], T], owner: Callable[[], object]) -> None:
        self._create, self._owner = create, owner
        self._idle: list[T] = []
        self._owners: dict[T, object] = {}

    def acquire(self) -> T:
        owner = self._owner()
        with suppress(IndexError):
            while self._owners.get(transport := self._idle.pop()) != owner:
                self._owners.pop(transport, None)
            return transport
        self._owners[transport := self._create()] = owner
        return transport

    def release(self, transport: T) -> bool:
        """Report whether the pool keeps the transport. Otherwise the caller must close it."""
        if transport in self._owners and len(self._idle) < _MAX_IDLE:
            self._idle.append(transport)
            return True
        self._owners.pop(transport, None)
        return False

    def drain(self) -> list[T]:
        """Return the caller's transports, including those in use, for it to close."""
        owners, self._owners, self._idle = self._owners, {}, []
        return [transport for transport, owner in owners.copy().items() if owner == self._owner()]


class AsyncIO:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self._pool = _Pool(lambda: httpx.AsyncHTTPTransport(verify=tls), asyncio.get_running_loop)
        # A semaphore works on only one event loop.
        self._slots_of = lru_cache(maxsize=1)(lambda _: asyncio.Semaphore(_MAX_WAITING))

    async def wrap_body(self, chunks: Iterator[bytes]) -> AsyncIterator[bytes]:
        for chunk in chunks:
            yield chunk

    async def send(self, request: httpx.Request) -> Exchange:
        async def release() -> None:
            if not self._pool.release(transport):
                await transport.aclose()

        async with self._slots_of(asyncio.get_running_loop()):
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
        self._pool = _Pool(lambda: httpx.HTTPTransport(verify=tls), os.getpid)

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
