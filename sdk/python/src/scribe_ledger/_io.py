"""The two I/O layers.

All logic is written once, as coroutines. `AsyncIO` runs them on an event loop. The methods of
`BlockingIO` block instead of suspending, so `run` completes such a coroutine in one step, without
an event loop. Within `run_blocking`, so do those of `AsyncIO`.

Both use httpx transports directly, which follow no redirect and read no proxy variable.
"""

import importlib
import math
import os
import socket
import threading
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, suppress
from contextvars import ContextVar
from functools import lru_cache
from typing import Any, NamedTuple, Protocol, cast
lazy import asyncio

import httpx

from ._limited_streams import limit_streams
from ._log import MutedHttpLogs
from ._route import Route
from ._time_limit import limit_wait

type Job = Callable[[], Coroutine[Any, Any, None]]
type Lock = AbstractAsyncContextManager[None]
type OnSocket = Callable[[Any], None] | None  # receives the socket that carries a request

_MAX_IDLE = 128  # transports
_MAX_WAITING = 128  # requests of an event loop that await their response headers
_LOCK_WAIT = 60.0  # seconds
_LOCK_POLL = 0.002  # seconds

_is_blocking: ContextVar[bool] = ContextVar("scribe_is_blocking", default=False)


class Exchange(NamedTuple):
    """A response whose body has not been read. `read` returns no bytes at its end."""

    status: int
    headers: httpx.Headers
    read: Callable[[], Awaitable[bytes]]
    close: Callable[[], Awaitable[None]]


class Timer(Protocol):
    def cancel(self) -> object: ...


class Event(Protocol):
    def set(self) -> None: ...

    async def wait(self, seconds: float) -> bool:
        """Report whether the event was set in time."""


class IO(Protocol):
    def __init__(self, route: Route) -> None: ...

    def wrap_body(self, chunks: Iterator[bytes]) -> Iterator[bytes] | AsyncIterator[bytes]: ...

    async def send(self, request: httpx.Request, on_socket: OnSocket = None) -> Exchange: ...

    async def sleep(self, seconds: float) -> None: ...

    async def call_blocking[T](self, function: Callable[[], T]) -> T: ...

    def spawn(self, job: Job) -> Timer:
        """Start a job. Cancelling it interrupts a task, but not a thread that has begun."""

    async def call_at_loop_end(self, function: Callable[[], None]) -> None:
        """Call a function when the caller's event loop ends, unless that loop has one already."""

    def create_lock(self) -> Lock: ...

    def create_event(self) -> Event: ...

    def get_owner(self) -> object:
        """Return the caller's event loop or process, outside of which events and jobs are void."""

    async def close(self) -> None: ...


class _Link[T]:
    """A transport, with the TLS settings that it was created from and the sockets that it has."""

    def __init__(self, kind: Callable[..., T], route: Route) -> None:
        self.tls = route.credentials.tls
        self.transport = kind(verify=self.tls, proxy=route.proxy)
        limit_streams(self.transport)
        self._sockets: dict[bytes, Any] = {}  # by host and port

    def track_socket(
        self, request: httpx.Request, on_socket: Callable[[Any], None]
    ) -> Callable[[str, dict[str, Any]], None]:
        """Report the request's socket. Return the trace callback that reports a new one."""
        address = request.url.netloc
        on_socket(self._sockets.get(address))

        def trace(event: str, info: dict[str, Any]) -> None:
            if event.endswith((".connect_tcp.complete", ".start_tls.complete")):
                self._sockets[address] = info["return_value"].get_extra_info("socket")
                on_socket(self._sockets[address])

        return trace


class _ThreadLock:
    """Excludes other threads, and other greenlets once gevent has patched the process."""

    def __init__(self) -> None:
        self._renew()

    def _renew(self) -> None:
        self._lock = threading.RLock()  # A signal handler must not wait for its own thread.
        self._implementation = threading.Lock

    async def __aenter__(self) -> None:
        while True:
            lock = self._lock
            is_held = lock.acquire(blocking=False)
            while not is_held:  # The holder's progress may extend the time limit.
                is_held = lock.acquire(timeout=limit_wait(_LOCK_WAIT))
            if lock is self._lock:
                if self._implementation is threading.Lock:
                    return
                # A lock that predates the patching admits every greenlet of the holder's thread.
                self._renew()
            lock.release()

    async def __aexit__(self, *_: object) -> None:
        self._lock.release()


class _TaskLock:
    """Excludes threads, and the tasks of any event loop. A server can run one for each request."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        # It keeps the waiting tasks of a loop in order, and lets only the first of them poll.
        self._queue_of = lru_cache(maxsize=1)(lambda _: asyncio.Lock())

    async def __aenter__(self) -> None:
        if _is_blocking.get():
            while not self._lock.acquire(timeout=limit_wait(_LOCK_WAIT)):
                pass  # The holder's progress may extend the time limit.
            return

        async with self._queue_of(asyncio.get_running_loop()):
            while not self._lock.acquire(blocking=False):  # noqa: ASYNC110
                await asyncio.sleep(limit_wait(_LOCK_POLL))

    async def __aexit__(self, *_: object) -> None:
        self._lock.release()


def start_thread(function: Callable[[], None], name: str) -> bool:
    """Call a function in a daemon thread. Return False if the interpreter exits, so none starts."""

    def run_thread() -> None:
        try:
            function()
        finally:
            # If gevent has patched the process meanwhile, the thread has another identifier. This
            # call registers it, so that `threading` prints no KeyError when it removes the thread.
            threading.current_thread()

    try:
        threading.Thread(target=run_thread, name=name, daemon=True).start()
    except RuntimeError:
        return False
    return True


class _ThreadJob:
    def __init__(self, job: Job) -> None:
        self._is_cancelled = False
        start_thread(lambda: self._run(job), "scribe-job")

    def _run(self, job: Job) -> None:
        if not self._is_cancelled:
            run(job())

    def cancel(self) -> None:
        self._is_cancelled = True


class _ThreadEvent:
    def __init__(self) -> None:
        self._event = threading.Event()

    def set(self) -> None:
        self._event.set()

    async def wait(self, seconds: float) -> bool:
        return self._event.wait(seconds)


class _TaskEvent:
    def __init__(self) -> None:
        self._event = asyncio.Event()

    def set(self) -> None:
        self._event.set()

    async def wait(self, seconds: float) -> bool:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._event.wait()
        return self._event.is_set()


class _Pool[T]:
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
                self.discard(transport)
            return transport
        self._owners[transport := self._create()] = owner
        return transport

    def release(self, transport: T) -> bool:
        """Report whether the pool keeps the transport. Otherwise the caller must close it."""
        if transport in self._owners and len(self._idle) < _MAX_IDLE:
            self._idle.append(transport)
            return True
        self.discard(transport)
        return False

    def discard(self, transport: T) -> None:
        self._owners.pop(transport, None)

    def drain(self) -> list[T]:
        """Return the caller's transports, including those in use, for it to close."""
        owners, self._owners, self._idle = self._owners, {}, []
        return [transport for transport, owner in owners.copy().items() if owner == self._owner()]


class AsyncIO:
    def __init__(self, route: Route) -> None:
        self._credentials = route.credentials
        self._blocking = BlockingIO(route)  # for `run_blocking`
        self._loop_ends: dict[asyncio.AbstractEventLoop, AsyncGenerator[None]] = {}
        self._jobs: set[asyncio.Task[None]] = set()  # An event loop holds only weak references.
        self._pool = _Pool(lambda: _Link(httpx.AsyncHTTPTransport, route), asyncio.get_running_loop)
        # A semaphore works on only one event loop.
        self._slots_of = lru_cache(maxsize=1)(lambda _: asyncio.Semaphore(_MAX_WAITING))

    def wrap_body(self, chunks: Iterator[bytes]) -> Iterator[bytes] | AsyncIterator[bytes]:
        return chunks if _is_blocking.get() else _iterate_async(chunks)

    async def send(self, request: httpx.Request, on_socket: OnSocket = None) -> Exchange:
        if _is_blocking.get():
            return await self._blocking.send(request, on_socket)

        slots = self._slots_of(asyncio.get_running_loop())
        await _acquire_slot(slots)
        try:
            with MutedHttpLogs():
                return await self._send(request, on_socket)
        finally:
            slots.release()

    async def _send(self, request: httpx.Request, on_socket: OnSocket) -> Exchange:
        async def release() -> None:
            if not self._pool.release(link):
                await link.transport.aclose()

        while (link := self._pool.acquire()).tls is not self._credentials.tls:
            self._pool.discard(link)
            await link.transport.aclose()
        if on_socket:
            track = link.track_socket(request, on_socket)

            async def trace(event: str, info: dict[str, Any]) -> None:
                track(event, info)

            request.extensions["trace"] = trace
        try:
            response = await link.transport.handle_async_request(request)
        except BaseException:
            await release()
            raise
        stream = cast(httpx.AsyncByteStream, response.stream)
        chunks = aiter(stream)

        async def read() -> bytes:
            with MutedHttpLogs():
                return await anext(chunks, b"")

        async def close() -> None:
            with MutedHttpLogs():
                try:
                    await stream.aclose()
                finally:
                    await release()

        return Exchange(response.status_code, response.headers, read, close)

    async def sleep(self, seconds: float) -> None:
        if _is_blocking.get():
            await self._blocking.sleep(seconds)
        else:
            await asyncio.sleep(limit_wait(seconds))

    async def call_blocking[T](self, function: Callable[[], T]) -> T:
        if _is_blocking.get():
            return function()
        return await asyncio.to_thread(function)

    def spawn(self, job: Job) -> Timer:
        task = asyncio.create_task(job())
        self._jobs.add(task)
        task.add_done_callback(self._jobs.discard)
        return task

    async def call_at_loop_end(self, function: Callable[[], None]) -> None:
        loop = asyncio.get_running_loop()
        if loop in self._loop_ends:
            return

        for other in self._loop_ends.copy():
            if other.is_closed():
                self._loop_ends.pop(other, None)

        # A loop has no hook for its end, but `asyncio.run` closes its generators after its tasks.
        generator = _call_when_closed(function)
        self._loop_ends[loop] = generator
        await anext(generator)

    def create_lock(self) -> Lock:
        return _TaskLock()

    def create_event(self) -> Event:
        return self._blocking.create_event() if _is_blocking.get() else _TaskEvent()

    def get_owner(self) -> object:
        return self._blocking.get_owner() if _is_blocking.get() else asyncio.get_running_loop()

    async def close(self) -> None:
        if generator := self._loop_ends.pop(asyncio.get_running_loop(), None):
            await generator.aclose()

        await self._blocking.close()
        with MutedHttpLogs():
            for link in self._pool.drain():
                await link.transport.aclose()


async def _call_when_closed(function: Callable[[], None]) -> AsyncGenerator[None]:
    try:
        yield
    finally:
        function()


async def _iterate_async(chunks: Iterator[bytes]) -> AsyncIterator[bytes]:
    for chunk in chunks:
        yield chunk


async def _acquire_slot(slots: asyncio.Semaphore) -> None:
    seconds = limit_wait(math.inf) if slots.locked() else math.inf
    if seconds == math.inf:
        await slots.acquire()
        return

    try:
        async with asyncio.timeout(seconds):
            await slots.acquire()
    except TimeoutError:
        # Unlike other timeouts, this one shows that the request was not sent.
        raise httpx.ConnectTimeout("no connection is free") from None


def _load_lazy_modules() -> None:
    """Load the modules that the first request would.

    A child that is forked while another thread imports a module would wait for that import forever.
    """
    for name in "httpcore", "encodings.idna":
        importlib.import_module(name)


def _get_socket_owner() -> tuple[int, int | None]:
    """Return the process, and under gevent the thread, in which a new socket would work.

    A socket that predates gevent's patching would block all greenlets.
    """
    is_patched = socket.socket.__module__.startswith("gevent.")
    return os.getpid(), threading.get_native_id() if is_patched else None


class BlockingIO:
    def __init__(self, route: Route) -> None:
        _load_lazy_modules()
        self._credentials = route.credentials
        self._pool = _Pool(lambda: _Link(httpx.HTTPTransport, route), _get_socket_owner)

    def wrap_body(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        return chunks

    async def send(self, request: httpx.Request, on_socket: OnSocket = None) -> Exchange:
        with MutedHttpLogs():
            return self._send(request, on_socket)

    def _send(self, request: httpx.Request, on_socket: OnSocket) -> Exchange:
        def release() -> None:
            if not self._pool.release(link):
                link.transport.close()

        while (link := self._pool.acquire()).tls is not self._credentials.tls:
            self._pool.discard(link)
            link.transport.close()
        if on_socket:
            request.extensions["trace"] = link.track_socket(request, on_socket)
        try:
            response = link.transport.handle_request(request)
        except BaseException:
            release()
            raise
        stream = cast(httpx.SyncByteStream, response.stream)
        chunks = iter(stream)

        async def read() -> bytes:
            with MutedHttpLogs():
                return next(chunks, b"")

        async def close() -> None:
            with MutedHttpLogs():
                stream.close()
                release()

        return Exchange(response.status_code, response.headers, read, close)

    async def sleep(self, seconds: float) -> None:
        time.sleep(limit_wait(seconds))  # noqa: ASYNC251

    async def call_blocking[T](self, function: Callable[[], T]) -> T:
        return function()

    def spawn(self, job: Job) -> Timer:
        return _ThreadJob(job)

    async def call_at_loop_end(self, function: Callable[[], None]) -> None:
        pass

    def create_lock(self) -> Lock:
        return _ThreadLock()

    def create_event(self) -> Event:
        return _ThreadEvent()

    def get_owner(self) -> object:
        return os.getpid()

    async def close(self) -> None:
        with MutedHttpLogs():
            for link in self._pool.drain():
                link.transport.close()


def withhold_body() -> Iterator[bytes]:
    """Return a body that makes httpx skip to reading the response, as it does if a write fails."""
    import httpcore  # httpx loads it on first use too

    yield from ()
    raise httpcore.WriteError


def run[T](operation: Awaitable[T]) -> T:
    """Complete an operation that uses BlockingIO."""
    try:
        next(operation.__await__())
    except StopIteration as stop:
        return cast(T, stop.value)
    raise RuntimeError("a blocking operation was suspended")


def run_blocking[T](operation: Awaitable[T]) -> T:
    """Complete a writer's operation of either layer in this thread, without an event loop."""
    with _is_blocking.set(True):
        return run(operation)
