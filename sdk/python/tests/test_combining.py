"""Concurrent transfers of one client share requests, and remain independent."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from test_transfers import TRANSFERS, on_path, outcomes

from proxy import Call, Proxy, Reply
from scribe_ledger import Add, AddRejectedError, AsyncClient, Client, TransferResult, _combiner
from scribe_ledger._shared_read import SharedRead
from scribe_ledger.testing import Node

NEVER = 120  # seconds
ALONE, LIST = "alone", "list"


@pytest.fixture(autouse=True)
def _without_time_limits(monkeypatch: pytest.MonkeyPatch, proxy: Proxy) -> None:
    monkeypatch.setattr(_combiner, "_MAX_QUEUE_WAIT", NEVER)
    monkeypatch.setattr(_combiner, "_MAX_SHARED_WAIT", NEVER)
    proxy.has_state_proofs = True


class Gate:
    """Holds back the responses to the requests of a kind."""

    def __init__(self, proxy: Proxy, kind: str) -> None:
        self._kind = kind
        self.reached, self.opened = threading.Event(), threading.Event()
        proxy.handle = on_path(TRANSFERS, self._handle)

    def _handle(self, call: Call) -> Reply:
        reply = call.forward()
        if get_kind(call) == self._kind:
            self.reached.set()
            self.opened.wait(NEVER)
        return reply


def order(prefix: str, name: object, payee: str = "shop") -> tuple[str, list[Add]]:
    return f"{prefix}t/{name}", [Add(f"{prefix}ann", -1, min=-100), Add(prefix + payee, 1)]


def start(client: AsyncClient, prefix: str, count: int) -> list[asyncio.Task[TransferResult]]:
    return [asyncio.create_task(client.transfer(*order(prefix, i))) for i in range(count)]


def list_writes(proxy: Proxy) -> list[str]:
    return [get_kind(call) for call in proxy.calls if call.target.startswith(TRANSFERS)]


def get_kind(call: Call) -> str:
    return LIST if call.body.startswith(b'{"transfers"') else ALONE


@pytest.mark.parametrize("signed", [False, True])
def test_tasks_share_requests(node: Node, proxy: Proxy, prefix: str, signed: bool) -> None:
    async def main() -> None:
        async with AsyncClient(proxy.url, verify=node.verifier_key, signed_answers=signed) as c:
            for outcome in "applied", "applied_before":
                proxy.calls.clear()
                results = await asyncio.gather(*start(c, prefix, 300))
                assert outcomes(results) == [outcome] * 100 + ["declined"] * 200
                assert all(result.proven and not result.amounts_unproven for result in results)
                assert len(proxy.calls) < 40
            proxy.calls.clear()
            await c.transfer(*order(f"{prefix}lone/", 1))
            assert list_writes(proxy) == [ALONE]

    asyncio.run(main())


def test_each_task_has_its_cancellation_and_error(node: Node, proxy: Proxy, prefix: str) -> None:
    async def main() -> None:
        async with AsyncClient(proxy.url, verify=node.verifier_key) as client:
            await client.put(f"{prefix}text", "x")
            gate = Gate(proxy, LIST)
            lone, unsent, sent, other = start(client, prefix, 4)
            invalid = asyncio.create_task(client.transfer(*order(prefix, "invalid", "text")))
            await asyncio.sleep(0)
            unsent.cancel()
            await asyncio.to_thread(gate.reached.wait, NEVER)
            sent.cancel()
            with pytest.raises(asyncio.CancelledError):
                await sent
            gate.opened.set()
            assert outcomes([await lone, await other]) == ["applied"] * 2
            with pytest.raises(AddRejectedError):
                await invalid
            assert [entry.key[-1] async for entry in client.range(f"{prefix}t/")] == list("023")
            assert list_writes(proxy) == [ALONE, LIST]

    asyncio.run(main())


def test_a_failure_does_not_affect_another_call(node: Node, proxy: Proxy, prefix: str) -> None:
    async def main() -> None:
        async with AsyncClient(proxy.url, verify=node.verifier_key) as client:
            await client.put(f"{prefix}text", "x")
            poor = [Add(f"{prefix}ann", -1000, min=0), Add(f"{prefix}shop", 1000)]
            _, invalid, declined = await asyncio.gather(
                client.transfer(*order(prefix, "lone")),
                client.transfer(*order(prefix, "invalid", "text")),
                client.transfer(f"{prefix}t/poor", poor),
                return_exceptions=True,
            )
            assert isinstance(invalid, AddRejectedError)
            assert isinstance(declined, TransferResult)
            assert declined.outcome == "declined"
            assert list_writes(proxy) == [ALONE, LIST, ALONE]

    asyncio.run(main())


def test_tasks_leave_a_stalled_request(
    node: Node, proxy: Proxy, prefix: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        async with AsyncClient(proxy.url, verify=node.verifier_key, timeout=NEVER) as client:
            assert outcomes(await asyncio.gather(*start(client, prefix, 4))) == ["applied"] * 4
            assert (await client.add(f"{prefix}shop", 0)).balance == 4
            assert len(asyncio.all_tasks()) == 2  # The shared request is still in flight.
            await asyncio.to_thread(gate.reached.wait, NEVER)

    monkeypatch.setattr(_combiner, "_MAX_SHARED_WAIT", 0.01)
    gate = Gate(proxy, LIST)
    asyncio.run(main())
    gate.opened.set()


def test_a_thread_overtakes_a_stalled_call(
    node: Node, proxy: Proxy, prefix: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_combiner, "_MAX_QUEUE_WAIT", 0.01)
    gate = Gate(proxy, ALONE)
    with Client(proxy.url, verify=node.verifier_key) as client, ThreadPoolExecutor() as pool:
        stalled = pool.submit(client.transfer, *order(prefix, 1))
        gate.reached.wait(NEVER)
        assert client.transfer(*order(prefix, 2)).outcome == "applied"
        assert not stalled.done()
        gate.opened.set()
        assert stalled.result().outcome == "applied"


def test_threads_share_a_request(node: Node, proxy: Proxy, prefix: str) -> None:
    gate = Gate(proxy, ALONE)
    with Client(proxy.url, verify=node.verifier_key) as client, ThreadPoolExecutor(8) as pool:
        calls = [pool.submit(client.transfer, *order(prefix, i)) for i in range(8)]
        combiner = client._core._transfers._plain
        while not combiner._last or len(combiner._last.items) < 7:
            assert not any(call.done() for call in calls)
            gate.opened.wait(0.001)
        gate.opened.set()
        assert outcomes([call.result() for call in calls]) == ["applied"] * 8
    assert list_writes(proxy) == [ALONE, LIST]


@pytest.mark.parametrize("is_read", [True, False])
def test_only_a_read_stops_with_its_last_caller(is_read: bool) -> None:
    async def main() -> None:
        started, released = asyncio.Event(), asyncio.Event()
        finished = []

        async def send(items: list[int]) -> list[int]:
            started.set()
            await released.wait()
            finished.extend(items)
            return items

        async def alone() -> int:
            await asyncio.sleep(0)
            return 0

        async with AsyncClient("http://127.0.0.1:1") as client:
            transport = client._transport
            read = SharedRead[int, int](transport, lambda items, _: send(items))
            combiner = read._combiner if is_read else _combiner.Combiner(transport, send)
            for leaving in 1, 2:
                started.clear()
                released.clear()
                finished.clear()
                calls = [asyncio.create_task(combiner.run(i, alone)) for i in range(3)]
                await started.wait()
                for call in calls[-leaving:]:
                    call.cancel()
                await asyncio.sleep(0.01)
                released.set()
                await asyncio.gather(*calls, return_exceptions=True)
                await asyncio.sleep(0.01)
                assert finished == ([] if is_read and leaving == 2 else [1, 2])

    asyncio.run(main())
