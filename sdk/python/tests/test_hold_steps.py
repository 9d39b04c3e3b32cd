"""Increases, partial captures, excesses and sweeps, against a real node and an altering proxy."""

import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Any

import pytest
from test_holds import VECTORS, Order
from test_transfers import (
    TRANSFERS,
    alter_requests,
    assert_forged,
    on_path,
    outcomes,
    to_entry,
)

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply
from scribe_ledger import Add, Capture, Client, HoldStep, Increase, Reserve, Sweep, Void
from scribe_ledger._transfer_records import Step, TransferRequest
from scribe_ledger.testing import Node, run_node


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with run_node(rules=json.loads(VECTORS)["rules"]) as node:
        yield node


@pytest.fixture
def ledger(node: Node) -> Iterator[Client]:
    with Client(node.url, verify=node.verifier_key) as client:
        yield client


@pytest.fixture
def order(ledger: Client) -> Order:
    """Ann has 50 available, and 50 on hold."""
    order = Order(ledger)
    ledger.reserve(order.key, order.debit, 60)
    return order


@pytest.fixture
def relayed(node: Node, proxy: Proxy) -> Iterator[Client]:
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=node.verifier_key) as client:
        yield client


def test_a_list_has_every_kind_of_step(client: Client, order: Order) -> None:
    key, payout = order.key, f"{order.key}/payout"
    steps: list[Step] = [
        Increase(key, "tip", 20, data=1, subject=key),
        Increase(key, "too much", 31),
        Capture(key, order.payments, step="ü 1"),
        Capture(key, [Add(order.shop, 45)], exceed=True),
        Sweep(payout, order.shop, "wallets/bank", up_to=70, data=2, subject=key),
        Capture(key, order.payments, step="late"),
        Void(key),
    ]
    first, second = client.transfer_many(steps), client.transfer_many(steps)

    assert outcomes(first) == ["applied", "declined", *["applied"] * 3, *["conflict"] * 2]
    assert outcomes(second) == [o.replace("applied", "applied_before") for o in outcomes(first)]
    receipts = [(r.receipt.count, r.receipt.balances) for r in first if r.receipt]
    assert receipts == [(5, (30, 70, 20)), (5, (40, 30, 30, -10)), (4, (0, 25, 75)), receipts[3]]
    for results in first, second:
        assert [result.swept for result in results] == [None] * 4 + [70, None, None]
        assert not any(result.amounts_unproven for result in results)
        conflicts = [(r.reason and r.reason.code, r.existing and r.existing.key) for r in results]
        assert conflicts[5:] == [("hold_captured", f"{key}+close")] * 2


def test_a_reused_id_is_a_conflict_without_a_reason(client: Client, order: Order) -> None:
    client.increase(order.key, "1", 10)
    results = [
        client.increase(order.key, "1", 11),
        client.increase(order.key, "1", 10, data=1),
        client.capture(order.key, [Add(order.shop, 10)], step="1"),
    ]
    found = [(r.outcome, r.reason, r.existing and r.existing.key) for r in results]
    assert found == [("conflict", None, f"{order.key}+step/1")] * 3
    assert client.increase(order.key, "1", 10, force=True).outcome == "applied_before"


def test_each_new_step_takes_one_request(relayed: Client, proxy: Proxy, order: Order) -> None:
    relayed.void(f"{order.key}/first")  # The client checks its endpoint once.
    proxy.calls.clear()
    results = [
        relayed.increase(order.key, "1", 60, force=True),
        relayed.capture(order.key, order.payments, step="2"),
        relayed.capture(order.key, [Add(order.shop, 81)], force=True),
        relayed.sweep(f"{order.key}/payout", order.shop, order.ann),
        relayed.sweep(f"{order.key}/empty", order.shop, order.ann),
    ]
    assert outcomes(results) == ["applied"] * 5
    assert [result.swept for result in results[3:]] == [111, 0]
    assert [call.target.partition("?")[0] for call in proxy.calls] == [TRANSFERS] * 5


def test_records_name_their_hold(ledger: Client, order: Order) -> None:
    ledger.increase(order.key, "a", 1)
    ledger.capture(order.key, order.payments, step="b")
    ledger.void(order.key)
    ledger.sweep(f"{order.key}/payout", order.shop, order.ann, up_to=5)

    records = filter(None, map(scribe.parse_transfer_record, ledger.entries(order.key)))
    assert [(record.hold, record.hold_key, record.sweep) for record in records] == [
        (None, None, None),
        (HoldStep("reserve", 60), order.key, None),
        (HoldStep("increase", step="a"), order.key, None),
        (HoldStep("capture", step="b"), order.key, None),
        (HoldStep("void"), order.key, None),
        (None, None, scribe.RecordedSweep(5)),
    ]
    lines = [(line.amount, line.hold, line.payees) for line in ledger.statement(order.ann)]
    assert lines[1:4] == [(21, "void", ()), (0, "capture", (order.shop,)), (-1, "increase", ())]


def build_step(name: str, order: Order) -> Step:
    steps: dict[str, Step] = {
        "increase": Increase(order.key, "1", 10),
        "forced increase": Increase(order.key, "1", 10, force=True),
        "partial": Capture(order.key, order.payments, step="1"),
        "final": Capture(order.key, order.payments),
        "too large": Capture(order.key, [Add(order.shop, 60)]),
        "excess": Capture(order.key, [Add(order.shop, 60)], exceed=True),
        "forced excess": Capture(order.key, [Add(order.shop, 60)], force=True),
        "sweep": Sweep(f"{order.key}/payout", order.ann, order.shop, up_to=20),
        "uncapped": Sweep(f"{order.key}/payout", order.ann, order.shop),
    }
    return steps[name]


def hide_record(reply: Reply) -> Reply:
    """Report that an earlier call has decided the transfer."""
    fields = json.loads(reply.body)
    if fields.pop("record", None) and fields["outcome"] == "applied":
        fields["outcome"] = "applied_before"
    return replace(reply, body=json.dumps(fields).encode())


@pytest.mark.parametrize("hides_record", [False, True])
@pytest.mark.parametrize(
    ("name", "old", "new"),
    [
        ("increase", b'"10"', b'"11"'),
        ("increase", b'"step":"1"', b'"step":"2"'),
        ("increase", b'"10"', b'"10","force":true'),
        ("forced increase", b',"force":true', b""),
        ("partial", b'"30"', b'"31"'),
        ("partial", b'"step":"1"', b'"step":"2"'),
        ("partial", b',"step":"1"', b""),
        ("partial", b'shop"', b'eve"'),
        ("final", b'"capture"', b'"capture","step":"1"'),
        ("too large", b'"capture"', b'"capture","exceed":true'),
        ("too large", b'"capture"', b'"capture","force":true'),
        ("excess", b'"exceed"', b'"force"'),
        ("forced excess", b'"force"', b'"exceed"'),
        ("sweep", b'"20"', b'"21"'),
        ("sweep", b'"20"', b'"19"'),
        ("sweep", b',"up_to":"20"', b""),
        ("sweep", b'shop"', b'eve"'),
        ("sweep", b'payout"', b'other"'),
        ("uncapped", b'shop"', b'shop","up_to":"50"'),
        ("uncapped", b'ann"', b'eve"'),
    ],
)
def test_an_altered_request_has_no_outcome(
    relayed: Client,
    proxy: Proxy,
    order: Order,
    name: str,
    old: bytes,
    new: bytes,
    hides_record: bool,
) -> None:
    alter = alter_requests(old, new)

    def handle(call: Call) -> Reply | None:
        reply = alter(call)
        return hide_record(reply) if reply and hides_record else reply

    proxy.handle = on_path(TRANSFERS, handle)
    assert_forged(*relayed.transfer_many([build_step(name, order)]))


def alter_results(change: Callable[[dict[str, Any]], object]) -> Callable[[Call], Reply | None]:
    def handle(call: Call) -> Reply:
        reply = call.forward()
        fields = json.loads(reply.body)
        change(fields)
        return replace(reply, body=json.dumps(fields).encode())

    return on_path(TRANSFERS, handle)


@pytest.mark.parametrize("name", ["increase", "partial"])
@pytest.mark.parametrize("tally", [[], ["7"]])
def test_a_wrong_tally_has_no_outcome(
    relayed: Client, proxy: Proxy, order: Order, name: str, tally: list[str]
) -> None:
    proxy.handle = alter_results(lambda r: r.update(balances=r["balances"][:-1] + tally))
    assert_forged(*relayed.transfer_many([build_step(name, order)]))


def test_the_proven_records_give_the_amount_and_the_reason(
    relayed: Client, proxy: Proxy, order: Order
) -> None:
    proxy.handle = alter_results(lambda result: result.update(swept="1"))
    sweep = partial(relayed.sweep, f"{order.key}/payout", order.ann, order.shop)
    assert [sweep().swept, sweep().swept] == [50, 50]

    relayed.void(order.key)
    proxy.handle = alter_results(lambda result: result.update(reason={"code": "hold_captured"}))
    assert relayed.increase(order.key, "1", 1).reason == scribe.DeclineReason("hold_voided", "")


def to_record(salt: str, fields: dict[str, Any], *adds: tuple[str, int, dict[str, Any]]) -> Any:
    listed = [{"key": key, "amount": str(amount)} | more for key, amount, more in adds]
    value = {"outcome": "applied", "adds": listed, "salt": salt} | fields
    return scribe.parse_transfer_record(to_entry(json.dumps(value).encode()))


@pytest.mark.parametrize(
    ("amount", "floor", "is_exact"),
    [(5, "0", True), (5, "7", True), (0, None, True), (5, "-1", False), (5, None, False)],
)
def test_a_sweep_cannot_overdraw(amount: int, floor: str | None, is_exact: bool) -> None:
    request = TransferRequest(Sweep("t", "a", "b"))
    debit = "a", -amount, {"min": floor, "if_exists": True}
    record = to_record(request.salt, {"sweep": {}}, debit, ("b", amount, {}))
    assert request.is_exact(record) == is_exact


@pytest.mark.parametrize(
    ("step", "released", "rest", "is_exact"),
    [
        (None, 9, 4, True),
        (None, 0, -5, True),
        (None, -1, -6, False),
        (None, 9, 5, False),
        ("1", 5, 0, True),
        ("1", 9, 4, False),
    ],
)
def test_a_capture_releases_no_other_amount(
    step: str | None, released: int, rest: int, is_exact: bool
) -> None:
    request = TransferRequest(Capture("t", [Add("b", 5)], step=step, exceed=not step))
    adds: list[tuple[str, int, dict[str, Any]]] = [
        ("a+held", -released, {"min": "0"}),
        ("a", rest, {}),
        ("b", 5, {}),
    ]
    record = to_record(request.salt, {"hold": {"action": "capture", "step": step}}, *adds)
    assert request.is_exact(record) == is_exact


@pytest.mark.parametrize(
    ("fields", "amount", "is_valid"),
    [
        ({"hold": {"action": "increase", "step": "1"}}, 5, True),
        ({"hold": {"action": "increase", "step": "1"}}, 0, False),
        ({"hold": {"action": "increase"}}, 5, False),
        ({"hold": {"action": "increase", "step": ""}}, 5, False),
        ({"hold": {"action": "increase", "step": 1}}, 5, False),
        ({"hold": {"action": "increase", "step": "a/b"}}, 5, False),
        ({"hold": {"action": "increase", "step": "1", "timeout": "1"}}, 5, False),
        ({"hold": {"action": "reserve", "step": "1", "timeout": "1"}}, 5, False),
        ({"hold": {"action": "increase", "step": "1"}, "sweep": {}}, 5, False),
        ({"sweep": {"up_to": "5"}}, 5, True),
        ({"sweep": {"up_to": "4"}}, 5, False),
        ({"sweep": {"up_to": "0"}}, 0, False),
        ({"sweep": {}}, -1, False),
        ({"sweep": []}, 5, False),
    ],
)
def test_foreign_values(fields: dict[str, Any], amount: int, is_valid: bool) -> None:
    record = to_record("0" * 32, fields, ("a", -amount, {}), ("a+held", amount, {}))
    assert bool(record) == is_valid


def test_invalid_steps_send_nothing(relayed: Client, proxy: Proxy) -> None:
    pay = [Add("b", 1)]
    steps: list[Step] = [
        *(Increase("k", step, 1) for step in ("", "data", "a+b", "a/b", "ü" * 129, "\udc80")),
        *(Increase("k", "1", amount) for amount in (0, -1, 2**127)),
        Increase("k" * 4079, "1", 1),
        Capture("k", pay, step=""),
        Capture("k", pay, step="1", exceed=True),
        Capture("k", pay, step="1", force=True),
        Capture("k", [Add("k+step/1", 1)], step="1"),
        *(Sweep("k", *accounts) for accounts in ("aa", "ak", ("a+held", "b"), ("a", b"\xff"))),
        *(Sweep("k", "a", "b", up_to=up_to) for up_to in (0, -1)),
        Reserve("k+close", Add("a", -1), 1),
    ]
    for step in steps:
        with pytest.raises(ValueError, match=r"must|only a final capture"):
            relayed.transfer_many([step])
    assert not proxy.calls
    TransferRequest(Increase("k" * 3823, "ü" * 128, 1))
