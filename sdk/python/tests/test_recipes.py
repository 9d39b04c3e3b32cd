"""The recipes of examples/payments."""

import runpy
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from test_example import example

from scribe_ledger import Add, Client
from scribe_ledger.testing import Node, run_node
from test_docs import EXAMPLE_RULES, ROOT

recipes = SimpleNamespace(**runpy.run_path(str(ROOT / "examples/payments/recipes.py")))
Money, Payment = recipes.Money, recipes.Payment


@pytest.fixture
def scribe_node() -> Iterator[Node]:
    wallet = {"role": "writer", "append_only": True, "allow_adds": True}
    with run_node(rules=EXAMPLE_RULES, access_keys={"wallet": wallet}) as node:
        yield node


def fund(ledger: Client, balances: dict[str, int]) -> None:
    """A name without a currency has euros."""
    adds = []
    for name, cents in balances.items():
        key = recipes.account(*name.split("/"))
        adds += [Add(key, cents), Add(f"balances/bank/{key[-3:]}", -cents)]
    assert ledger.transfer("payments/opening", adds).outcome == "applied"


def read_balances(ledger: Client) -> dict[str, int]:
    entries = [e for e in ledger.range("balances/") if e.json() and "/bank/" not in e.key]
    return {e.key.removeprefix("balances/").replace("/eur", ""): e.json() for e in entries}


def test_list(ledger: Client) -> None:
    fund(ledger, {"ann": 100, "bob": 0, "shop": 0})
    valid = [Payment("1", "ann", "bob", 70), Payment("2", "bob", "shop", 70)]
    for invalid in Payment("3", "bob", "ann", -5), Payment("3", "ann/usd", "bob", 5):
        with pytest.raises(ValueError, match=r"positive|slash"):
            recipes.pay_all(ledger, [*valid, invalid])
    assert [result.outcome for result in recipes.pay_all(ledger, valid)] == ["applied"] * 2
    assert read_balances(ledger) == {"ann": 30, "shop": 70}


def test_two_currencies(ledger: Client) -> None:
    fund(ledger, {"ann/eur": 200, "ann/usd": 0, "dealer/eur": 0, "dealer/usd": 110})
    trade = "ann", Money(100, "eur"), Money(108, "usd")
    outcomes = [recipes.exchange(ledger, name, *trade).outcome for name in "112"]
    assert outcomes == ["applied", "applied_before", "declined"]
    want = {"ann": 100, "ann/usd": 108, "dealer": 100, "dealer/usd": 2}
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


def test_refund_of_a_partial_capture(ledger: Client) -> None:
    fund(ledger, {"ann": 100, "shop": 1000})
    order = Payment("order", "ann", "shop", 100)
    assert recipes.reserve(ledger, order).outcome == "applied"
    assert read_balances(ledger) == {"ann+held": 100, "shop": 1000}
    assert example.balances(ledger, datetime.now(UTC))["ann"] == 100
    assert recipes.refund(ledger, "early", order, 1).outcome == "declined"

    for outcome in "applied", "applied_before":
        assert recipes.capture(ledger, order, 60).outcome == outcome
        assert recipes.cancel(ledger, order).outcome == "conflict"
        assert read_balances(ledger) == {"ann": 40, "shop": 1060}

    assert recipes.refund(ledger, "too much", order, 61).outcome == "declined"
    assert recipes.refund(ledger, "all", order, 60).outcome == "applied"
    assert read_balances(ledger) == {"ann": 100, "shop": 1000}


def test_the_watcher_yields_only_paid_orders(ledger: Client) -> None:
    fund(ledger, {"ann": 100, "shop": 0})
    names = "open", "voided", "early", "captured", "bought"
    orders = {name: Payment(name, "ann", "shop", 10) for name in names}
    recipes.cancel(ledger, orders["early"])
    for name in names[:4]:
        recipes.reserve(ledger, orders[name])
    recipes.cancel(ledger, orders["voided"])
    recipes.purchase(ledger, Payment("declined", "ann", "shop", 1000))
    recipes.capture(ledger, orders["captured"], 5)
    recipes.refund(ledger, "refund", orders["captured"], 5)
    recipes.purchase(ledger, orders["bought"])

    position = None
    for want in "captured", "bought":
        with closing(recipes.watch_paid_orders(ledger, position)) as paid:
            name, position = next(paid)
        assert name == want
