"""The functions of examples/payments, and the migration that its README describes."""

import runpy
from collections.abc import Iterator
from contextlib import suppress
from types import SimpleNamespace

import pytest

from scribe_ledger import (
    Add,
    AddRejectedError,
    Client,
    ConditionFailedError,
    Put,
    UnauthenticatedError,
)
from scribe_ledger.testing import Node, _set_rules, run_node
from test_docs import EXAMPLE_RULES, ROOT

example = SimpleNamespace(**runpy.run_path(str(ROOT / "examples/payments/payments.py")))


@pytest.fixture
def scribe_node() -> Iterator[Node]:
    with run_node(rules=EXAMPLE_RULES) as node:
        yield node


@pytest.fixture
def protected() -> Iterator[Node]:
    with run_node(access_keys={}) as node:
        yield node


def pay_with_plain_record(ledger: Client, name: str, payer: str, payee: str, cents: int) -> None:
    """The recipe from before transfers, which takes any record for a success."""
    ops = [
        Put(f"payments/{name}", json={"from": payer, "to": payee, "cents": cents}, if_absent=True),
        Add(f"balances/{payer}/eur", -cents, min=None if payer == "bank" else 0, if_exists=True),
        Add(f"balances/{payee}/eur", cents, if_exists=True),
    ]
    with suppress(ConditionFailedError):
        ledger.batch(ops, idempotency_key=name, prove=True)


def read_balances(ledger: Client) -> list[int]:
    return [entry.json() for entry in ledger.range("balances/")]


def test_pay(ledger: Client) -> None:
    for name in "ann", "bank":
        example.open_account(ledger, name)
    for _ in range(2):
        with pytest.raises(example.DeclinedError, match="balances/ann/eur has only 0 cents"):
            example.pay(ledger, "poor", "ann", "bank", 70)
        with pytest.raises(LookupError, match="no account shop"):
            example.pay(ledger, "typo", "bank", "shop", 1)
        example.open_account(ledger, "shop")
        example.pay(ledger, "top-up", "bank", "ann", 100)
    assert [example.pay(ledger, "1", "ann", "shop", 70) for _ in range(2)] == [True, False]
    for name in "1", "poor":
        with pytest.raises(example.PaymentConflictError):
            example.pay(ledger, name, "ann", "shop", 1)
    assert read_balances(ledger) == [30, -100, 70]


def test_migration(protected: Node) -> None:
    def start_worker(name: str) -> Client:
        secret = admin.issue_access_key(name, tenant="wallet")
        return Client(protected.url, verify=protected.verifier_key, access_key=secret)

    with Client(protected.url, access_key=protected.access_keys["admin"]) as admin:
        admin.create_tenant("wallet", prefixes=["balances/", "counters/", "payments/"])
        with start_worker("old") as old:
            for name in "ann", "bank", "shop":
                example.open_account(old, name)
            pay_with_plain_record(old, "1", "bank", "ann", 100)
            pay_with_plain_record(old, "2", "ann", "shop", 70)
            with pytest.raises(AddRejectedError):
                pay_with_plain_record(old, "3", "ann", "shop", 70)
            old.put("payments/text", "{", content_type="application/json")

            admin.revoke_access_key("old")
            _set_rules(protected, EXAMPLE_RULES)
            with start_worker("new") as new:
                assert example.pay(new, "1", "bank", "ann", 100) is False
                assert example.pay(new, "2", "ann", "shop", 70) is False
                for name in "2", "text":
                    with pytest.raises(example.PaymentConflictError):
                        example.pay(new, name, "ann", "shop", 20)
                with pytest.raises(example.DeclinedError):
                    example.pay(new, "3", "ann", "shop", 70)
                assert example.pay(new, "4", "ann", "shop", 10) is True

            # With its access key, this worker would take the decline's record for a success.
            with pytest.raises(UnauthenticatedError):
                pay_with_plain_record(old, "3", "ann", "shop", 70)
        assert read_balances(admin) == [20, -100, 80]
