"""`deadline`, with a blocking client and with asyncio."""

import asyncio
import inspect
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem, url_of
from scribe_ledger import Add, AsyncClient, Client, Transfer, _io, _time_limit, deadline
from scribe_ledger.testing import Node

LONG = 600  # seconds, which pass only if a test moves the clock
SHORT = 0.05


class Clock:
    """The clock of all deadlines."""

    def __init__(self) -> None:
        self._skipped = 0.0

    def read(self) -> float:
        return time.monotonic() + self._skipped

    def skip(self, seconds: float) -> None:
        self._skipped += seconds


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(_time_limit, "time", SimpleNamespace(monotonic=clock.read))
    return clock


@pytest.fixture(params=[Client, AsyncClient])
def kind(request: pytest.FixtureRequest) -> Any:
    return request.param


@pytest.fixture
def silent() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


def call_within(seconds: float, client: Any, call: Callable[[Any], Any]) -> Any:
    """Make a call of either kind of client under a deadline, and close the client."""

    async def main() -> Any:
        try:
            with deadline(seconds):
                result = call(client)
                return await result if inspect.isawaitable(result) else result
        finally:
            if isinstance(client, Client):
                client.close()
            else:
                await client.aclose()

    return asyncio.run(main())


def pay(prefix: str) -> list[Add]:
    return [Add(prefix + "ann", -1), Add(prefix + "shop", 1)]


def first(entries: Any) -> Any:
    return anext(entries) if inspect.isasyncgen(entries) else next(entries)


@pytest.mark.parametrize("call", [lambda c: c.get("k"), lambda c: first(c.watch())])
def test_silent_server(kind: Any, silent: socket.socket, call: Callable[[Any], Any]) -> None:
    with pytest.raises(scribe.DeadlineExceededError, match=r"deadline of 0\.05 s has passed"):
        call_within(SHORT, kind(url_of(silent), timeout=LONG, attempts=1), call)


def test_response_in_pieces(kind: Any, silent: socket.socket) -> None:
    """Each piece arrives in time for a timeout that was fixed when the request began."""

    def trickle() -> None:
        with suppress(OSError), silent.accept()[0] as connection:
            connection.sendall(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 1000\r\n\r\n")
            for _ in range(1000):
                connection.sendall(b" ")
                time.sleep(0.005)

    threading.Thread(target=trickle, daemon=True).start()
    with pytest.raises(scribe.DeadlineExceededError):
        call_within(4 * SHORT, kind(url_of(silent)), lambda c: c.get("k"))


def test_wait_between_attempts(kind: Any, proxy: Proxy, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("scribe_ledger._transport.backoff", lambda _: LONG)
    proxy.handle = lambda _: problem(503, "no_leader")
    with pytest.raises(scribe.DeadlineExceededError):
        call_within(SHORT, kind(proxy.url), lambda c: c.get("k"))


def test_rejected_write_is_not_applied(
    kind: Any, proxy: Proxy, clock: Clock, monkeypatch: pytest.MonkeyPatch
) -> None:
    def use_up_the_time(_: int) -> float:
        clock.skip(LONG)
        return 0

    monkeypatch.setattr("scribe_ledger._transport.backoff", use_up_the_time)
    proxy.handle = lambda _: problem(503, "key_store_unavailable")
    with pytest.raises(scribe.DeadlineExceededError, match="key_store_unavailable"):
        call_within(LONG, kind(proxy.url), lambda c: c.put("k", ""))
    assert len(proxy.calls) == 1


def test_sent_write_can_be_repeated(
    kind: Any, node: Node, proxy: Proxy, prefix: str, clock: Clock
) -> None:
    def lose_response(call: Call) -> None:
        call.forward()
        clock.skip(LONG)

    proxy.handle = lose_response
    with pytest.raises(scribe.OutcomeUnknownError, match="deadline") as caught:
        call_within(LONG, kind(proxy.url), lambda c: c.put(prefix, ""))

    assert len(proxy.calls) == 1
    with Client(node.url) as client:
        assert client.put(prefix, "", idempotency_key=caught.value.idempotency_key).replayed


@pytest.mark.parametrize(("share", "outcome"), [(0.01, "applied_before"), (0.6, "unknown")])
def test_requests_of_a_transfer_share_the_deadline(
    kind: Any, node: Node, proxy: Proxy, prefix: str, clock: Clock, share: float, outcome: str
) -> None:
    def delay(call: Call) -> Reply:
        clock.skip(share * LONG)
        return call.forward()

    with Client(node.url) as client:
        client.transfer(prefix + "t", pay(prefix))

    proxy.handle = delay
    client = kind(proxy.url, verify=node.verifier_key)
    transfers = [Transfer(prefix + "t", pay(prefix))]
    [result] = call_within(LONG, client, lambda c: c.transfer_many(transfers))
    assert result.outcome == outcome
    assert (len(proxy.calls) == 2) == (outcome == "unknown")


def test_shared_request_outlasts_the_deadline_of_one_call(
    proxy: Proxy, prefix: str, clock: Clock
) -> None:
    async def hurry(client: AsyncClient) -> None:
        with deadline(LONG):
            clock.skip(LONG)
            with pytest.raises(scribe.OutcomeUnknownError, match="deadline"):
                await client.transfer(prefix + "2", pay(prefix))
            await asyncio.Event().wait()

    async def main() -> None:
        async with AsyncClient(proxy.url) as client:
            alone = asyncio.create_task(client.transfer(prefix + "1", pay(prefix)))
            hurried = asyncio.create_task(hurry(client))
            patient = asyncio.create_task(client.transfer(prefix + "3", pay(prefix)))
            assert [(await task).outcome for task in (alone, patient)] == ["applied"] * 2
            assert hurried.cancel()

    asyncio.run(main())
    assert any(call.body.startswith(b'{"transfers"') for call in proxy.calls)


def test_wait_for_a_connection(silent: socket.socket, monkeypatch: pytest.MonkeyPatch) -> None:
    async def main() -> None:
        async with AsyncClient(url_of(silent), timeout=LONG) as client:
            with deadline(SHORT), pytest.raises(scribe.DeadlineExceededError):
                await client.put("k", "")

    monkeypatch.setattr(_io, "_MAX_WAITING", 0)
    asyncio.run(main())


def test_flush_behind_a_request_in_the_background(proxy: Proxy, prefix: str) -> None:
    has_begun, may_end = threading.Event(), threading.Event()

    def hang(call: Call) -> Reply:
        has_begun.set()
        assert may_end.wait(LONG)
        return call.forward()

    proxy.handle = hang
    with Client(proxy.url, timeout=LONG) as client:
        writer = client.writer(flush_interval=0.01)
        writer.put(prefix, "")
        assert has_begun.wait(LONG)
        with deadline(SHORT), pytest.raises(scribe.OutcomeUnknownError, match="deadline"):
            writer.flush()

        may_end.set()
        writer.flush()


def test_scope_of_a_deadline(node: Node, prefix: str, clock: Clock) -> None:
    async def main() -> None:
        async with AsyncClient(node.url) as client:
            with deadline(LONG), deadline(10 * LONG):
                assert await client.get(prefix) is None
                clock.skip(LONG)
                with pytest.raises(scribe.DeadlineExceededError):
                    await client.put(prefix, "")
                later = asyncio.create_task(client.get(prefix))
            assert await later is None

    asyncio.run(main())


@pytest.mark.parametrize("seconds", [0, -1, float("nan"), None])
def test_invalid_deadline(seconds: Any) -> None:
    with pytest.raises(ValueError, match="a deadline must be a positive number"):
        deadline(seconds)
