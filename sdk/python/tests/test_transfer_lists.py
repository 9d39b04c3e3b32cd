"""The order of a list of transfers, its shared requests, and failures that affect a part of it."""

import random
from dataclasses import replace

import pytest
from test_transfers import (
    BATCH,
    LIST,
    Wallet,
    admin,
    node,
    on_path,
    one_kind,
    outcomes,
    verified,
    wallet,
)

from proxy import Call, Reply, problem
from scribe_ledger import Add, Transfer, TransferResult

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
    assert len(wallet.take_paths()) == 3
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
@pytest.mark.parametrize(
    ("status", "code", "want", "attempts"),
    [
        (503, "key_store_unavailable", "applied", 2),
        (502, "cold_unavailable", "applied", 3),
        (507, "disk_full", "unknown", 1),
    ],
)
def test_reach_of_a_failure(
    wallet: Wallet, status: int, code: str, want: str, attempts: int
) -> None:
    def has_subject(call: Call) -> bool:
        return b'"subject"' in call.body

    wallet.proxy.handle = lambda c: problem(status, code) if has_subject(c) else c.forward()
    orders = [wallet.order(i, 1, subject=None if i % 2 else "ann") for i in range(4)]
    assert outcomes(wallet.client.transfer_many(orders)) == ["unknown", want] * 2
    alone = [call for call in wallet.proxy.calls if call.target.startswith(BATCH)]
    assert sum(map(has_subject, alone)) == attempts


@verified
def test_an_unexplained_rejection_is_sent_again(wallet: Wallet) -> None:
    def top_up(call: Call) -> Reply:
        reply = call.forward()
        wallet.admin.add(f"{wallet.prefix}ann", 100)
        return reply

    wallet.proxy.handle = on_path(LIST, top_up)
    results = wallet.client.transfer_many([wallet.order(i, 150) for i in range(2)])
    assert outcomes(results) == ["applied", "declined"]
