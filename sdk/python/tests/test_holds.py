"""Holds and account rules, against a real node."""

import asyncio
import json
import uuid
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from test_transfers import TRANSFERS, alter_requests, assert_forged, outcomes, to_adds

import scribe_ledger as scribe
from driver_support import result_of
from proxy import Proxy
from scribe_ledger import (
    Add,
    AsyncClient,
    Capture,
    Client,
    HoldStep,
    Reserve,
    RuleViolatedError,
    Transfer,
    Void,
)
from scribe_ledger.testing import Node, run_node

VECTORS = (Path(__file__).parents[2] / "testdata/holds.json").read_text("utf-8")
SWEEPS = (Path(__file__).parents[2] / "testdata/sweeps.json").read_text("utf-8")
ORDERS = [(text, steps) for text in (VECTORS, SWEEPS) for steps in json.loads(text)["orders"]]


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


async def expire(url: str, key: str, want: str) -> str:
    """Expire a hold like `scribe holds expire`, and wait for its deadline if that is wanted."""
    body = {"key": key, "hold": {"action": "expire"}}
    async with httpx.AsyncClient(trust_env=False) as http:
        while True:
            fields = (await http.post(f"{url}/v1/transfers", json=body)).json()
            if fields.get("code") != "hold_not_due" or want != "applied":
                break
            await asyncio.sleep(0.1)

    if "reason" in fields:
        return f"{fields['outcome']}:{fields['reason']['code']}"
    return str(fields.get("outcome") or fields["code"])


async def submit(client: Any, fields: dict[str, Any]) -> Any:
    """Make the call of a vector. Its fields are those of the request, and of its hold or sweep."""
    key, adds = fields["key"], to_adds(fields.get("adds", []))
    names = "step", "exceed", "force", "data", "subject"
    options = {name: fields[name] for name in names if name in fields}
    match fields.get("action"):
        case None:
            call = client.transfer(key, adds, **options)
        case "reserve":
            call = client.reserve(key, adds[0], fields["timeout"], **options)
        case "increase":
            call = client.increase(key, amount=int(fields["amount"]), **options)
        case "capture":
            call = client.capture(key, adds, **options)
        case "void":
            call = client.void(key, **options)
        case "sweep":
            up_to = int(fields["up_to"]) if "up_to" in fields else None
            call = client.sweep(key, fields["from"], fields["to"], up_to=up_to, **options)
        case action:
            raise ValueError(f"unknown action {action}")
    return await result_of(call)


async def run_step(client: Any, key: str, call: dict[str, Any]) -> str:
    try:
        result = await submit(client, call | {"key": key})
    except scribe.HoldNotFoundError:
        return "hold_not_found"
    except scribe.HoldExceededError:
        return "hold_exceeded"
    except scribe.AddRejectedError as error:
        return error.code

    assert bool(result.proven) == bool(client.pin)
    assert not result.amounts_unproven or "max" in call["adds"][0]
    detail = result.reason.code if result.reason else result.swept
    return str(result.outcome) if detail is None else f"{result.outcome}:{detail}"


async def run_order(url: str, client: Any, text: str, steps: list[Any]) -> None:
    vectors = json.loads(text.replace("{n}", uuid.uuid4().hex))
    key = vectors["key"]
    await result_of(client.transfer(f"{key}/opening", to_adds(vectors["opening"])))

    seen = []
    for name, want, _ in steps:
        if name == "expire":
            result = await expire(url, key, want)
        else:
            result = await run_step(client, key, vectors["calls"][name])
        entries = await result_of(client.get_many(vectors["balances"]))
        seen.append([name, result, [entry.json() if entry else 0 for entry in entries]])
    assert seen == steps


def test_vectors(node: Node, ledger: Client) -> None:
    for text, steps in ORDERS:
        asyncio.run(run_order(node.url, ledger, text, steps))


@pytest.mark.parametrize("verifies", [False, True])
def test_vectors_in_concurrent_tasks(node: Node, verifies: bool) -> None:
    async def main() -> None:
        async with AsyncClient(node.url, verify=node.verifier_key if verifies else None) as client:
            await asyncio.gather(*(run_order(node.url, client, *order) for order in ORDERS))

    asyncio.run(main())


@pytest.mark.parametrize("signed", [False, True])
def test_each_step_takes_one_request(node: Node, order: Order, signed: bool) -> None:
    with (
        Proxy(node.url) as proxy,
        Client(proxy.url, verify=node.verifier_key, signed_answers=signed) as client,
    ):
        client.void(f"{order.key}/first")  # The client checks its endpoint once.
        proxy.calls.clear()
        results = [
            client.reserve(order.key, order.debit, 60),
            client.reserve(f"{order.key}/2", order.debit, 60),
            client.reserve(f"{order.key}/3", order.debit, 60),
            client.capture(order.key, order.payments, data=1, subject="ann"),
            client.void(f"{order.key}/2"),
            client.void(f"{order.key}/4"),
        ]
    assert outcomes(results) == ["applied", "applied", "declined"] + ["applied"] * 2 + ["declined"]
    assert [call.target.partition("?")[0] for call in proxy.calls] == [TRANSFERS] * 6


@pytest.mark.parametrize("verifies", [False, True])
def test_a_list_mixes_transfers_and_holds(node: Node, order: Order, verifies: bool) -> None:
    other = f"{order.key}/2"
    steps: list[Transfer | Reserve | Capture | Void] = [
        Capture(f"{order.key}/none", order.payments),
        Reserve(order.key, order.debit, 60),
        Reserve(other, order.debit, timedelta(days=1), data=1, subject="ann"),
        Capture(order.key, order.payments),
        Void(other, data={"why": "late"}),
        Transfer(f"{order.key}/rest", [Add(order.ann, -70), Add(order.shop, 70)]),
        Void(order.key),
        Void(other),
    ]
    with Client(node.url, verify=node.verifier_key if verifies else None) as client:
        results = client.transfer_many(steps)
        void = client.get(f"{other}+close")

    assert outcomes(results) == ["unknown", *["applied"] * 5, "conflict", "applied_before"]
    assert isinstance(results[0].error, scribe.HoldNotFoundError)
    assert results[3].receipt
    assert (results[3].receipt.count, results[3].receipt.balances) == (4, (50, 20, 30))
    assert results[6].existing
    assert results[6].existing.key == f"{order.key}+close"
    assert void
    record = scribe.parse_transfer_record(void)
    assert record
    assert record.data == {"why": "late"}


@pytest.mark.parametrize(
    ("action", "old", "new"),
    [
        ("reserve", b'"60"', b'"61"'),
        ("capture", b'"30"', b'"31"'),
        ("capture", b'shop"', b'eve"'),
        ("void", b'"data":1', b'"data":2'),
    ],
)
def test_an_altered_step_has_no_outcome(
    node: Node, ledger: Client, order: Order, action: str, old: bytes, new: bytes
) -> None:
    steps: dict[str, Reserve | Capture | Void] = {
        "reserve": Reserve(f"{order.key}/2", order.debit, 60),
        "capture": Capture(order.key, order.payments),
        "void": Void(order.key, data=1),
    }
    ledger.reserve(order.key, order.debit, 60)
    with Proxy(node.url) as proxy, Client(proxy.url, verify=node.verifier_key) as client:
        proxy.handle = alter_requests(old, new)
        assert_forged(*client.transfer_many([steps[action]]))


def test_a_rejected_capture_names_its_add(ledger: Client, order: Order) -> None:
    ledger.reserve(order.key, order.debit, 60)
    with pytest.raises(scribe.ConditionFailedError):
        ledger.capture(order.key, [Add(order.shop, 1, if_exists=True)])

    ledger.add(order.shop, 0)
    ledger.close_account(order.shop)
    with pytest.raises(scribe.AddRejectedError) as caught:
        ledger.capture(order.key, order.payments)
    assert (caught.value.code, caught.value.key) == ("account_closed", order.shop)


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


def test_a_broken_rule_is_a_definite_rejection(node: Node, ledger: Client) -> None:
    # A book that is declared without decided_by needs the minimum in each request.
    lines = [{"prefix": "old/wallets/", "unit": "EUR", "min": "0"}]
    rules = {"records": "old/transfers/", "accounts": lines}
    ledger.add("old/wallets/ann", 2)
    httpx.put(f"{node.url}/v1/accounts", json=rules, trust_env=False).raise_for_status()
    order = SimpleNamespace(key="old/transfers/1", ann="old/wallets/ann", shop="old/wallets/shop")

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
    assert ledger.transfer(f"{order.key}/3", bounded).outcome == "declined"
    with pytest.raises(RuleViolatedError) as caught:
        ledger.freeze_account(order.ann)
    assert caught.value.rule == "decided_by"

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
