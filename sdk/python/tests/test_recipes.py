"""The recipes of examples/payments."""

import runpy
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from proxy import Call, Proxy, Reply
from scribe_ledger import Add, Client
from scribe_ledger.testing import Node
from test_docs import ROOT

recipes = SimpleNamespace(**runpy.run_path(str(ROOT / "examples/payments/recipes.py")))
Money, Payment = recipes.Money, recipes.Payment


def fund(ledger: Client, balances: dict[str, int]) -> None:
    ledger.batch([Add(f"balances/{name}", cents) for name, cents in balances.items()])


def read_balances(ledger: Client) -> dict[str, int]:
    entries = ledger.range("balances/")
    return {e.key.removeprefix("balances/"): e.json() for e in entries if e.json()}


def test_list(ledger: Client) -> None:
    fund(ledger, {"ann": 100, "bob": 0, "shop": 0})
    valid = [Payment("1", "ann", "bob", 70), Payment("2", "bob", "shop", 70)]
    for invalid in Payment("3", "bob", "ann", -5), Payment("3", "ann/holds/1", "bob", 5):
        with pytest.raises(ValueError, match=r"positive|slash"):
            recipes.pay_all(ledger, [*valid, invalid])
    assert [result.outcome for result in recipes.pay_all(ledger, valid)] == ["applied"] * 2
    assert read_balances(ledger) == {"ann": 30, "shop": 70}


def test_two_currencies(ledger: Client) -> None:
    fund(ledger, {"ann/eur": 200, "ann/usd": 0, "dealer/eur": 0, "dealer/usd": 110})
    trade = "ann", Money(100, "eur"), Money(108, "usd")
    outcomes = [recipes.exchange(ledger, name, *trade).outcome for name in "112"]
    assert outcomes == ["applied", "applied_before", "declined"]
    want = {"ann/eur": 100, "ann/usd": 108, "dealer/eur": 100, "dealer/usd": 2}
    assert read_balances(ledger) == want


def test_refunds_cannot_exceed_their_purchase(ledger: Client) -> None:
    fund(ledger, {"ann": 100, "bob": 0, "shop": 1000})
    order = Payment("order", "ann", "shop", 70)
    assert recipes.purchase(ledger, order).outcome == "applied"
    assert recipes.refund(ledger, "other", order._replace(payer="bob"), 1).outcome == "declined"
    with ThreadPoolExecutor(4) as pool:
        results = list(pool.map(lambda name: recipes.refund(ledger, name, order, 30), "abcd"))
    assert sorted(result.outcome for result in results) == ["applied"] * 2 + ["declined"] * 2
    assert recipes.refund(ledger, "rest", order, 10).outcome == "applied"
    assert read_balances(ledger) == {"ann": 100, "shop": 1000}


def test_release_after_a_partial_capture(ledger: Client) -> None:
    fund(ledger, {"ann": 100, "shop": 0})
    for outcome in "applied", "applied_before":
        assert recipes.reserve(ledger, "h", "ann", 100).outcome == outcome
        assert recipes.capture(ledger, "h", Payment("1", "ann", "shop", 60)).outcome == outcome
        assert recipes.capture(ledger, "h", Payment("2", "ann", "shop", 41)).outcome == "declined"
        recipes.release(ledger, "h", "ann")
        assert read_balances(ledger) == {"ann": 40, "shop": 60}


def test_capture_overtakes_a_release(ledger: Client, scribe_node: Node) -> None:
    def capture_first(call: Call) -> Reply:
        if call.target.startswith("/v1/batch"):
            recipes.capture(ledger, "h", Payment("1", "ann", "shop", 60))
        return call.forward()

    fund(ledger, {"ann": 100, "shop": 0})
    recipes.reserve(ledger, "h", "ann", 100)
    with Proxy(scribe_node.url) as proxy, Client(proxy.url) as worker:
        proxy.handle = capture_first
        recipes.release(worker, "h", "ann")
    assert read_balances(ledger) == {"ann": 40, "shop": 60}
