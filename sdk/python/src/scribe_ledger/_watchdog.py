"""Detects an endpoint that hangs, and searches for the leader.

It probes the endpoint instead of timing the request, which may be slow for good reasons. The probes
run in a thread, also for asyncio, so that they outlive a cancelled call and its event loop.
"""

import os
import socket
import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from queue import Queue
from typing import Any

import httpx

from ._io import IO, BlockingIO, Exchange, OnSocket, run, start_thread
from ._leader import Leader
from ._route import Route

_PROBE_INTERVAL = 1.0  # the silence that causes a probe, and the timeout of the probe
_VERDICT_TIME = 2.5 * _PROBE_INTERVAL  # A hang is normally detected by then.
_READER_WAKE_TIME = 0.1


class HangError(httpx.TimeoutException):
    def __init__(self, *, was_sent: bool = True) -> None:
        super().__init__("no response to this request or to /livez")
        self.was_sent = was_sent


@dataclass(eq=False, slots=True)
class _Flight:
    """A request in flight to the endpoint with an index."""

    endpoint: int
    is_abandoned: bool = False
    _socket: Any = None

    async def start(self, layer: IO, request: httpx.Request) -> Exchange:
        # A connection cannot be interrupted before it is established, so the first try is short.
        timeouts = request.extensions["timeout"]
        if (limit := timeouts["connect"]) > _VERDICT_TIME:
            timeouts["connect"] = _VERDICT_TIME
            try:
                return await layer.send(request, self.attach)
            except httpx.ConnectTimeout:
                if self.is_abandoned:
                    raise
            timeouts["connect"] = limit
        return await layer.send(request, self.attach)

    @contextmanager
    def explaining(self) -> Generator[None]:
        """Convert the error that `abandon` causes to HangError."""
        try:
            yield
        except (httpx.TransportError, OSError) as error:
            if not self.is_abandoned:
                raise
            is_unsent = isinstance(error, httpx.ConnectError | httpx.ConnectTimeout)
            raise HangError(was_sent=not is_unsent) from None

    def attach(self, connection: Any) -> None:
        self._socket = connection

    def abandon(self, how: int = socket.SHUT_RDWR) -> None:
        """Wake the thread or task that waits for the connection."""
        self.is_abandoned, connection = True, self._socket
        with suppress(OSError):
            if isinstance(connection, socket.socket):
                # SSLSocket.shutdown would first turn off encryption for a concurrent write.
                socket.socket.shutdown(connection, how)
            elif connection:
                connection.shutdown(how)


class Watchdog:
    """Abandons the requests to an endpoint that fails a probe while another one responds.

    `on_hang` receives the indexes of both, and `leader` the response to each probe. Safe for
    concurrent use.
    """

    def __init__(
        self,
        route: Route,
        endpoints: list[httpx.URL],
        leader: Leader,
        on_hang: Callable[[int, int], None],
    ) -> None:
        self._route, self._endpoints, self._on_hang = route, endpoints, on_hang
        self._leader = leader
        self._reset()

    def _reset(self) -> None:
        self._pid, self._lock = os.getpid(), threading.Lock()
        self._flights: set[_Flight] = set()
        self._due: dict[int, float] = {}  # the time of the next probe of each awaited endpoint
        self._is_running = False
        self._search: set[_Flight] = set()  # its probes in flight

    def _reset_if_forked(self) -> None:
        if self._pid != os.getpid():  # The threads and the requests are the parent's.
            self._reset()

    async def send(self, layer: IO, endpoint: int, request: httpx.Request) -> Exchange:
        """Send a request. Until its exchange is closed, a hang raises HangError."""
        self._begin(flight := _Flight(endpoint))
        is_waiting = False

        async def read() -> bytes:
            nonlocal is_waiting
            is_waiting = True
            with flight.explaining():
                if not (chunk := await exchange.read()) and flight.is_abandoned:
                    raise HangError
            is_waiting = False
            return chunk

        async def close() -> None:
            self._end(flight, has_response=not is_waiting)
            await exchange.close()

        try:
            with flight.explaining():
                exchange = await flight.start(layer, request)
        except BaseException:
            self._end(flight, has_response=False)
            raise
        return Exchange(exchange.status, exchange.headers, read, close)

    def _begin(self, flight: _Flight) -> None:
        self._reset_if_forked()
        with self._lock:
            self._flights.add(flight)
            self._due.setdefault(flight.endpoint, time.monotonic() + _PROBE_INTERVAL)
            if self._is_running:
                return
            self._is_running = True
        # Under gevent, the start switches greenlets, and the lock may predate the patching.
        if not start_thread(self._run, "scribe-watchdog"):
            self._is_running = False

    def _end(self, flight: _Flight, *, has_response: bool) -> None:
        """Forget a request. Without a response, its endpoint is still probed."""
        # No lock is taken, because the garbage collector can end a watch in any thread.
        flight.attach(None)
        self._flights.discard(flight)
        if has_response:
            self._due.pop(flight.endpoint, None)

    def start_search(self, skipped: int) -> None:
        """Probe all endpoints but one in the background, to learn their roles."""
        self._reset_if_forked()
        for endpoint in range(len(self._endpoints)):
            if endpoint != skipped:
                flight = _Flight(endpoint)
                self._search.add(flight)
                start_thread(partial(self._ask_role, flight), "scribe-search")

    def _ask_role(self, flight: _Flight) -> None:
        def attach(connection: Any) -> None:
            flight.attach(connection)
            if flight.is_abandoned:  # The client was closed before the connection existed.
                flight.abandon()

        layer = BlockingIO(self._route)
        try:
            self._probe(layer, flight.endpoint, attach)
        finally:
            self._search.discard(flight)
            run(layer.close())

    def close(self) -> None:
        self._reset_if_forked()  # A child must not shut down its parent's sockets.
        self._flights.clear()
        self._due.clear()
        for flight in self._search.copy():
            flight.abandon()

    def _run(self) -> None:
        layer = BlockingIO(self._route)
        while upcoming := self._find_next_probe():
            due, endpoint = upcoming
            time.sleep(max(0, due - time.monotonic()))
            if self._due.get(endpoint) == due:
                self._check(layer, endpoint)
                self._due.pop(endpoint, None)
        run(layer.close())

    def _find_next_probe(self) -> tuple[float, int] | None:
        with self._lock:
            for flight in self._flights.copy():
                self._due.setdefault(flight.endpoint, time.monotonic() + _PROBE_INTERVAL)
            probes = [(due, endpoint) for endpoint, due in self._due.copy().items()]
            self._is_running = bool(probes)
            return min(probes, default=None)

    def _check(self, layer: BlockingIO, endpoint: int) -> None:
        # A refused connection is no hang: a node that has closed its port finishes its requests.
        if self._probe(layer, endpoint) is not None:
            return
        if (spare := self._find_spare(layer, endpoint)) is not None:
            self._on_hang(endpoint, spare)
            self._abandon([f for f in self._flights.copy() if f.endpoint == endpoint])

    def _abandon(self, flights: list[_Flight]) -> None:
        # A TLS reader answers the end of its input with an alert. If it cannot write that, OpenSSL
        # keeps the error, and fails the thread's next read from any other connection. Only the
        # requests that are still being written therefore lose that direction too.
        for flight in flights:
            flight.abandon(socket.SHUT_RD)
        time.sleep(_READER_WAKE_TIME)
        for flight in flights:
            flight.abandon()

    def _find_spare(self, layer: BlockingIO, endpoint: int) -> int | None:
        """Probe the other endpoints concurrently, and return the first that responds."""
        spares = [i for i in range(len(self._endpoints)) if i != endpoint]
        # A SimpleQueue that was imported before gevent's patching would block all greenlets.
        results: Queue[int | None] = Queue()

        def probe(spare: int) -> None:
            responds = None
            try:
                responds = self._probe(layer, spare)
            finally:
                results.put(spare if responds else None)

        for spare in spares:
            if not start_thread(partial(probe, spare), "scribe-probe"):
                probe(spare)
        return next((found for _ in spares if (found := results.get()) is not None), None)

    def _probe(self, layer: BlockingIO, endpoint: int, on_socket: OnSocket = None) -> bool | None:
        """Report whether a node is running, or return None after a timeout."""
        timeouts = dict.fromkeys(("connect", "read", "write", "pool"), _PROBE_INTERVAL)
        url = self._endpoints[endpoint]
        request = self._route.build("GET", url, "/livez", {}, None, timeouts, is_anonymous=True)
        try:
            exchange = run(layer.send(request, on_socket))
            self._leader.observe(endpoint, exchange)
            try:
                if run(exchange.read()):
                    run(exchange.read())  # Reaching the end keeps the connection.
            finally:
                run(exchange.close())
        except httpx.TimeoutException:
            return None
        except httpx.TransportError, OSError:
            return False
        return exchange.status < 500  # Otherwise it is a proxy whose node is down.
