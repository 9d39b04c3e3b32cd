"""Holds and account rules, against a real node."""

import asyncio
import json
import uuid
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pytest

import scribe_ledger as scribe
from driver_support import result_of
from proxy import Call, Proxy, Reply
from scribe_ledger import Add, AsyncClient, Client, HoldStep, Put, RuleViolatedError, Transfer
from scribe_ledger.testing import Node, run_node

VECTORS = (Path(__file__).parents[2] / "testdata/holds.json").read_text("utf-8")
RECORD_TYPE = "application/json;kind=transfer"


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with run_node(rules=json.loads(VECTORS)["rules"]) as node:
        yield node


@pytest.fixture
def ledger(node: Node) -> Iterator[Client]:
    with Client(node.url, verify=node.verifier_key) as client:
        yield client


class Order:
    """Ann has 100, of which the order reserves 50."""

    def __init__(self, ledger: Client) -> None:
        name = uuid.uuid4().hex
        self.key = f"transfers/{name}"
        self.ann, self.shop = f"wallets/{name}/ann", f"wallets/{name}/shop"
        self.debit = Add(self.ann, -50, min=0)
        self.payments = [Add(self.shop, 30)]
        ledger.transfer(f"{self.key}/opening", [Add("wallets/bank", -100), Add(self.ann, 100)])


@pytest.fixture
def order(ledger: Client) -> Order:
    return Order(ledger)


def to_adds(listed: list[dict[str, str]]) -> list[Add]:
    def to_add(fields: dict[str, str]) -> Add:
        least, most = (int(fields[name]) if name in fields else None for name in ("min", "max"))
        return Add(fields["key"], int(fields["amount"]), min=least, max=most)

    return [to_add(fields) for fields in listed]


async def expire(client: Any, key: str, adds: list[dict[str, str]]) -> str:
    record = {"outcome": "applied", "hold": {"action": "void"}, "adds": adds}
    value = json.dumps(record | {"data": {"expired": True}, "salt": uuid.uuid4().hex})
    put = Put(f"{key}+close", value, content_type=RECORD_TYPE, if_absent=True)
    try:
        await result_of(client.batch([put, *to_adds(adds)]))
    except RuleViolatedError, scribe.ConditionFailedError:
        return "rejected"
    return "applied"


async def run_step(client: Any, key: str, call: dict[str, Any]) -> str:
    adds = to_adds(call.get("adds", []))
    try:
        match call["action"]:
            case "expire":
                return await expire(client, key, call["adds"])
            case "reserve":
                result = await result_of(client.reserve(key, adds[0], call["timeout"]))
            case "capture":
                result = await result_of(client.capture(key, adds))
            case _:
                result = await result_of(client.void(key))
    except scribe.HoldNotFoundError:
        return "hold_not_found"
    except scribe.HoldExceededError:
        return "hold_exceeded"
    except scribe.AddRejectedError as error:
        return error.code

    assert bool(result.proven) == bool(client.pin)
    assert not result.amounts_unproven
    return f"declined:{result.reason.code}" if result.reason else str(result.outcome)


async def run_order(client: Any, steps: list[Any]) -> None:
    vectors = json.loads(VECTORS.replace("{n}", uuid.uuid4().hex))
    key = vectors["key"]
    await result_of(client.transfer(f"{key}/opening", to_adds(vectors["opening"])))

    seen = []
    for name, _, _ in steps:
        result = await run_step(client, key, vectors["calls"][name])
        entries = await result_of(client.get_many(vectors["balances"]))
        seen.append([name, result, [entry.json() if entry else 0 for entry in entries]])
    assert seen == steps


def test_vectors(ledger: Client) -> None:
    for steps in json.loads(VECTORS)["orders"]:
        asyncio.run(run_order(ledger, steps))


@pytest.mark.parametrize("verifies", [False, True])
def test_vectors_in_concurrent_tasks(node: Node, verifies: bool) -> None:
    async def main() -> None:
        async with AsyncClient(node.url, verify=node.verifier_key if verifies else None) as client:
            orders = json.loads(VECTORS)["orders"]
            await asyncio.gather(*(run_order(client, steps) for steps in orders))

    asyncio.run(main())


@pytest.mark.parametrize(
    ("is_reserved", "first", "second", "want"),
    [
        (False, "reserve", "void", "applied"),
        (False, "void", "void", "declined"),
        (True, "capture", "void", "conflict"),
        (True, "void", "capture", "conflict"),
        (True, "capture", "capture", "applied_before"),
    ],
)
def test_another_call_comes_between_the_read_and_the_write(
    node: Node, ledger: Client, is_reserved: bool, first: str, second: str, want: str
) -> None:
    order = Order(ledger)
    arguments: dict[str, Any] = {
        "reserve": (order.debit, 60),
        "capture": [order.payments],
        "void": (),
    }
    if is_reserved:
        ledger.reserve(order.key, order.debit, 60)

    def overtake(call: Call) -> Reply:
        if call.target.startswith("/v1/batch"):
            getattr(ledger, first)(order.key, *arguments[first])
        return call.forward()

    with Proxy(node.url) as proxy, Client(proxy.url, verify=node.verifier_key) as slow:
        proxy.handle = overtake
        assert getattr(slow, second)(order.key, *arguments[second]).outcome == want
    held = ledger.get(f"{order.ann}+held")
    assert not held or held.json() == 0


def test_records_and_statements_name_the_step(ledger: Client, order: Order) -> None:
    ledger.reserve(order.key, order.debit, timedelta(milliseconds=1500))
    ledger.capture(order.key, order.payments, data={"card": 1}, subject=order.key)

    entries = list(ledger.entries(order.key))
    holds = [
        record and (record.hold or "plain") for record in map(scribe.parse_transfer_record, entries)
    ]
    assert holds == ["plain", HoldStep("reserve", 2), HoldStep("capture"), None]
    with pytest.raises(ValueError, match="without its value"):
        scribe.parse_transfer_record(replace(entries[0], value=None))

    lines = [(line.amount, line.hold, line.payees) for line in ledger.statement(order.ann)]
    assert lines == [(20, "capture", (order.shop,)), (-50, "reserve", ()), (100, None, ())]
    assert [(line.hold, line.payees) for line in ledger.statement(order.shop)] == [("capture", ())]


def test_a_capture_keeps_its_outcome_after_an_erasure(ledger: Client, order: Order) -> None:
    ledger.reserve(order.key, order.debit, 60)
    capture = partial(ledger.capture, order.key, order.payments, subject=order.key)
    outcomes = [capture(data=data).outcome for data in (1, 1, 2)]
    assert outcomes == ["applied", "applied_before", "conflict"]
    ledger.erase(order.key)
    assert capture(data=2).outcome == "applied_before"


def test_invalid_calls_send_nothing(node: Node) -> None:
    debit, credit = Add("a", -1), Add("b", 1)
    with Proxy(node.url) as proxy, Client(proxy.url) as client:
        calls = [
            *(partial(client.reserve, "k", debit, t) for t in (0, float("nan"), 3_153_600_001)),
            *(partial(client.reserve, "k", add, 1) for add in (Add("a", 0), Add("a+held", -1))),
            *(
                partial(client.capture, "k", adds)
                for adds in ([], [debit, credit], [Add("b+held", 1)])
            ),
            *(partial(client.void, key) for key in ("k+close", "k/data", "k" * 4086)),
        ]
        for call in calls:
            with pytest.raises(ValueError, match="must"):
                call()
        assert not proxy.calls


def test_holds_need_a_book(ledger: Client) -> None:
    for call in partial(ledger.reserve, "x/1", Add("x/a", -1), 60), partial(ledger.void, "x/1"):
        with pytest.raises(RuleViolatedError) as caught:
            call()
        assert caught.value.rule == "book_required"
    with pytest.raises(scribe.HoldNotFoundError):
        ledger.capture("x/1", [Add("x/b", 1)])
    assert not list(ledger.range("x/"))


def test_a_broken_rule_is_a_definite_rejection(ledger: Client, order: Order) -> None:
    def describe(error: object) -> tuple[str, str]:
        assert isinstance(error, RuleViolatedError)
        return error.rule, error.key

    unbounded = [Add(order.ann, -1), Add(order.shop, 1)]
    bounded = [Add(order.ann, -1, min=0), Add(order.shop, 1)]
    with pytest.raises(RuleViolatedError) as caught:
        ledger.transfer(order.key, unbounded)
    assert describe(caught.value) == ("minimum", order.ann)

    transfers = [Transfer(order.key, unbounded), Transfer(f"{order.key}/2", bounded)]
    broken, valid = ledger.transfer_many(transfers)
    assert describe(broken.error) == ("minimum", order.ann)
    assert valid.outcome == "applied"
    assert ledger.transfer(order.key, bounded).outcome == "applied"

    with pytest.raises(RuleViolatedError) as caught:
        ledger.put(b"wallets/\xff", "1")
    assert describe(caught.value) == ("transfers_only", "wallets/\udcff")

    results: dict[str, object] = {}
    with ledger.writer(results.__setitem__) as writer:
        writer.put(order.ann, "1")
        writer.put("note", "1")
    assert describe(results[order.ann]) == ("transfers_only", order.ann)
    assert isinstance(results["note"], scribe.Receipt)


def test_a_broken_rule_in_asyncio(node: Node) -> None:
    async def main() -> None:
        async with AsyncClient(node.url, verify=node.verifier_key) as client:
            writer = client.writer()
            await writer.put("wallets/x", "1")
            for call in writer.flush, partial(client.add, "wallets/x", 1):
                with pytest.raises(RuleViolatedError) as caught:
                    await call()
                assert (caught.value.rule, caught.value.key) == ("transfers_only", "wallets/x")

    asyncio.run(main())
