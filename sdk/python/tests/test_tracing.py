"""With OpenTelemetry's instrumentation of httpx, `no_sharing` keeps each call in its own trace."""

import asyncio
import os
import re
from base64 import b64encode
from collections.abc import Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import pytest
from opentelemetry.instrumentation.httpx import HTTPXClientInstrumentor
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from test_transfers import TRANSFERS, outcomes

from proxy import Call, Proxy, Reply
from scribe_ledger import Add, AsyncClient, Client, TransferResult
from scribe_ledger.testing import Node, run_node

CALLERS = 16
PAYMENTS = range(160)
DECLINED = PAYMENTS[::5]
RETRIED = PAYMENTS[::7]  # The response to their first write is lost.


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node that accepts subjects."""
    key = tmp_path_factory.mktemp("keys") / "master"
    key.touch(0o600)
    key.write_bytes(b64encode(os.urandom(32)))
    with run_node(f"--master-key-file={key}") as node:
        yield node


@pytest.fixture
def provider() -> Iterator[TracerProvider]:
    provider = TracerProvider()
    instrumentor = HTTPXClientInstrumentor()
    instrumentor.instrument(tracer_provider=provider)
    yield provider
    instrumentor.uninstrument()


class Payments:
    """Concurrent callers of one client, who make each payment in a new trace."""

    def __init__(self, provider: TracerProvider, prefix: str, **options: Any) -> None:
        self._tracer = provider.get_tracer(__name__)
        self._prefix = prefix
        self._options = options
        self._numbers: dict[str, int] = {}  # of the payments, by trace id

    def run(self, callers: str) -> list[TransferResult]:
        if callers == "threads":
            return self._run_in_threads()
        return asyncio.run(self._run_in_tasks())

    def find_traced_payment(self, call: Call) -> int | None:
        """Return the payment whose trace a request continues, if any."""
        trace_id = call.headers["traceparent"].split("-")[1]
        return self._numbers.get(trace_id)

    def _run_in_threads(self) -> list[TransferResult]:
        def pay(number: int) -> TransferResult:
            with self._start_payment(number) as arguments:
                return client.transfer(**arguments)

        with Client(**self._options) as client, ThreadPoolExecutor(CALLERS) as pool:
            return list(pool.map(pay, PAYMENTS))

    async def _run_in_tasks(self) -> list[TransferResult]:
        async def pay(number: int) -> TransferResult:
            async with slots:
                with self._start_payment(number) as arguments:
                    return await client.transfer(**arguments)

        slots = asyncio.Semaphore(CALLERS)
        async with AsyncClient(**self._options) as client:
            return await asyncio.gather(*map(pay, PAYMENTS))

    @contextmanager
    def _start_payment(self, number: int) -> Generator[dict[str, Any]]:
        """Start a trace, and yield the arguments of its transfer."""
        debit = Add(f"{self._prefix}ann", -1, min=0 if number in DECLINED else None)
        with self._tracer.start_as_current_span("payment") as span:
            self._numbers[f"{span.get_span_context().trace_id:032x}"] = number
            yield {
                "key": f"{self._prefix}payment-{number:03}",
                "adds": [debit, Add(f"{self._prefix}shop", 1)],
                "data": number,
                # Transfers with a subject have their own lists.
                "subject": self._prefix.rstrip("/") if number % 2 else None,
            }


def find_named_payments(call: Call) -> set[int]:
    """Return the payments whose keys a request contains."""
    return set(map(int, re.findall(rb"payment-(\d{3})", call.target.encode() + call.body)))


def is_write(call: Call) -> bool:
    return call.target.startswith(TRANSFERS)


@pytest.mark.parametrize("callers", ["threads", "tasks"])
@pytest.mark.parametrize("is_verified", [True, False], ids=["verified", "unverified"])
@pytest.mark.parametrize("options", [{"no_sharing": True}, {}], ids=["no_sharing", "default"])
def test_concurrent_payments(
    node: Node,
    proxy: Proxy,
    prefix: str,
    provider: TracerProvider,
    options: dict[str, bool],
    is_verified: bool,
    callers: str,
) -> None:
    def lose_first_responses(call: Call) -> Reply | None:
        reply = call.forward()
        if is_write(call) and (lost := to_lose & find_named_payments(call)):
            to_lose.difference_update(lost)
            return None
        return reply

    to_lose = set(RETRIED)
    proxy.handle = lose_first_responses
    proxy.has_state_proofs = True
    verify = node.verifier_key if is_verified else None
    payments = Payments(provider, prefix, endpoints=proxy.url, verify=verify, **options)

    # The second round is a redelivery, which reads the records and checks their amounts.
    for paid in "applied", "applied_before":
        results = payments.run(callers)
        assert outcomes(results) == ["declined" if n in DECLINED else paid for n in PAYMENTS]
        assert {bool(result.proven) for result in results} == {is_verified}
        assert not any(result.amounts_unproven for result in results)
    assert not to_lose
    with Client(node.url) as client:
        assert client.add(f"{prefix}shop", 0).balance == len(PAYMENTS) - len(DECLINED)

    if not options:
        assert any(len(find_named_payments(call)) > 1 for call in proxy.calls if is_write(call))
        return
    for call in proxy.calls:
        traced = payments.find_traced_payment(call)
        assert traced is not None, call.target
        assert find_named_payments(call) <= {traced}, call.target
    writers = {payments.find_traced_payment(call) for call in proxy.calls if is_write(call)}
    assert writers == set(PAYMENTS)


def test_spans_contain_keys_only_with_a_proxy(
    node: Node, proxy: Proxy, prefix: str, provider: TracerProvider
) -> None:
    exporter = InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(exporter))

    for forward_proxy in None, proxy.url:
        with Client(node.url, proxy=forward_proxy) as client:
            client.put(f"{prefix}marked", "x")

    direct, proxied = (span.to_json() for span in exporter.get_finished_spans())
    assert "marked" not in direct
    assert "marked" in proxied
