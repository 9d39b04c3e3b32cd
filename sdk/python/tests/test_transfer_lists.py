"""The order of a list of transfers, its shared requests, and failures that affect a part of it."""

import json
import random
from dataclasses import replace

import pytest
from test_transfers import (
    PER_LIST,
    TRANSFERS,
    Wallet,
    admin,
    alter_requests,
    fail_once,
    node,
    one_kind,
    outcomes,
    verified,
    wallet,
)

from proxy import problem
from scribe_ledger import Add, ServerError, Transfer, TransferResult

__all__ = ["admin", "node", "wallet"]  # fixtures


def move(prefix: str, name: object, payer: object, payee: object, cents: int) -> Transfer:
    debit = Add(f"{prefix}{payer}", -cents, min=None if payer == "bank" else 0)
    return Transfer(f"{prefix}t/{name}", [debit, Add(f"{prefix}{payee}", cents)])


@pytest.mark.parametrize("seed", range(2))
def test_a_list_equals_single_calls(wallet: Wallet, seed: int) -> None:
    def generate(prefix: str) -> list[Transfer]:
        pick = random.Random(seed).choice
        transfers = []
        for _ in range(30):
            payer, payee = pick(["bank", "a", "b", "c"]), pick("abc")
            transfer = move(prefix, pick(range(40)), payer, payee, pick([3, 5]))
            transfers.append(replace(transfer, subject=pick([None, None, "ann"])))
        return transfers

    def describe(result: TransferResult) -> object:
        balances = result.receipt and result.receipt.balances
        return result.outcome, balances, result.reason and result.reason.balance

    listed = wallet.client.transfer_many(generate(f"{wallet.prefix}listed/"))
    singles = generate(f"{wallet.prefix}single/")
    want = [describe(wallet.client.transfer(t.key, t.adds, subject=t.subject)) for t in singles]
    assert [describe(result) for result in listed] == want


@verified
def test_declines_share_their_requests(wallet: Wallet) -> None:
    orders = []
    for i in range(100):
        orders.append(move(wallet.prefix, f"buy-{i}", i, "shop", 5))
        orders.append(move(wallet.prefix, f"top-up-{i}", "bank", i, 5))
    assert outcomes(wallet.client.transfer_many(orders)) == ["declined", "applied"] * 100
    assert wallet.take_paths() == [TRANSFERS]
    assert outcomes(wallet.client.transfer_many(orders)) == ["declined", "applied_before"] * 100
    assert len(wallet.take_paths()) == 4


@one_kind
def test_an_add_does_not_take_the_key_of_a_decline(wallet: Wallet) -> None:
    orders = [wallet.order(1, 101), move(wallet.prefix, 2, "bank", "t/1", 1)]
    assert outcomes(wallet.client.transfer_many(orders)) == ["declined", "unknown"]


@one_kind
def test_no_decline_follows_an_unknown_transfer(wallet: Wallet) -> None:
    at = wallet.prefix
    orders = [
        move(at, "early", "bob", "shop", 5),
        replace(move(at, "", "bank", "bob", 5), key="forbidden"),
        move(at, "next", "bob", "cy", 5),
        move(at, "indirect", "cy", "shop", 5),
        move(at, "next", "bank", "cy", 1),
        move(at, "unrelated", "dan", "bob", 5),
    ]
    results = wallet.client.transfer_many(orders)
    assert outcomes(results) == ["declined", *["unknown"] * 4, "declined"]
    assert [entry.key for entry in wallet.admin.range(f"{at}t/")] == [orders[0].key, orders[5].key]


@one_kind
def test_undecided_accounts_reach_later_requests(wallet: Wallet) -> None:
    at = wallet.prefix
    orders = [
        replace(move(at, "", "bank", "bob", 5), key=b"forbidden\xff\xfe"),
        *(move(at, i, "bank", "dan", 1) for i in range(PER_LIST)),
        move(at, "next", "bob", "cy", 5),
        move(at, "unrelated", "eve", "dan", 5),
    ]
    *_, blocked, unrelated = wallet.client.transfer_many(orders)
    assert isinstance(blocked.error, ServerError)
    assert (blocked.error.code, unrelated.outcome) == ("earlier_undecided", "declined")
    undecided = json.loads(wallet.proxy.calls[-1].body)["undecided"]
    assert undecided == sorted(["forbidden\ufffd", f"{at}bank", f"{at}bob"])


@one_kind
def test_a_failed_verification_leaves_its_accounts_undecided(wallet: Wallet) -> None:
    at = wallet.prefix
    orders = [
        move(at, "altered", "bank", "bob", 5),
        *(move(at, i, "bank", "dan", 1) for i in range(PER_LIST)),
        move(at, "next", "bob", "cy", 5),
    ]
    wallet.proxy.handle = alter_requests(b'5"', b'4"', "altered")
    first, *_, last = wallet.client.transfer_many(orders)
    assert outcomes([first, last]) == ["unknown"] * 2


@one_kind
def test_a_single_call_retries_a_temporary_problem(wallet: Wallet) -> None:
    wallet.proxy.handle = fail_once(lambda _: problem(503, "key_store_unavailable"))
    assert wallet.pay(1, 1, subject="ann").outcome == "applied"
