"""A redelivery checks that the money has moved."""

import json
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest
from test_transfers import (
    Wallet,
    admin,
    node,
    on_path,
    outcomes,
    to_adds,
    verified,
    wallet,
)

from proxy import problem
from scribe_ledger import (
    Add,
    Operation,
    OutcomeUnknownError,
    Put,
    RecordedAdd,
    Transfer,
    VerificationError,
)
from scribe_ledger._balances import parse_balance
from scribe_ledger._place_prover import Place
from scribe_ledger._proofs.record import PUT, Record
from scribe_ledger._transfer_amounts import Amounts, Balance
from scribe_ledger._transfer_records import TransferRequest

__all__ = ["admin", "node", "wallet"]  # fixtures

VECTORS = json.loads((Path(__file__).parents[2] / "testdata/transfer_amounts.json").read_bytes())
RECORD_TYPE = "application/json;kind=transfer"


def to_record(seq: int, fields: dict[str, Any], value: bytes) -> Record:
    key, kind, writer = (fields[name].encode() for name in ("key", "content_type", "principal"))
    digest = sha256(value).digest()
    return Record(PUT, seq, fields["time"], key, kind, writer, len(value), digest, b"")


def provide_previous(amounts: Amounts, values: dict[bytes, bytes | None]) -> None:
    """Prove the preceding versions, and show the values that their hashes do not confirm."""
    versions: dict[Place, Record | None] = dict.fromkeys(amounts.places)
    for place in versions:
        if (value := values[place.key]) is not None:
            fields = {"key": place.key.decode(), "content_type": "", "principal": "", "time": 0}
            versions[place] = to_record(0, fields, value)
    amounts.infer_opening(versions)
    for key, balance in amounts.opening.items():
        if balance is None:
            amounts.opening[key] = parse_balance(values[key] or b"")


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_vectors(vector: dict[str, Any]) -> None:
    stored = json.dumps({"outcome": "applied", "adds": vector["adds"], "salt": "0" * 32}).encode()
    record = to_record(0, vector | {"key": "t", "content_type": RECORD_TYPE}, stored)
    requested = [
        RecordedAdd(add.key.decode(), add.amount, add.min, add.max)
        for add in to_adds(vector.get("requested", vector["adds"]))
    ]
    amounts, entries = Amounts(record.to_entry(stored, None), requested), {}
    previous: dict[bytes, bytes | None] = {}
    for seq, fields in enumerate(vector["entries"], 1):
        if fields:
            value = fields["value"].encode()
            entries[seq] = Balance(to_record(seq, fields, value), parse_balance(value))
            previous.setdefault(
                fields["key"].encode(), fields["previous"] and fields["previous"].encode()
            )
    amounts.bind(entries)
    if not vector.get("withheld"):
        provide_previous(amounts, previous)
    verdict = amounts.compare()
    if vector["want"] == "contradicted":
        assert isinstance(verdict, VerificationError)
    else:
        assert verdict is (vector["want"] == "proven")


def store_with_other_adds(wallet: Wallet, order: Transfer, adds: list[Add]) -> None:
    """Write the record of an order in a batch, as any writer can outside a book."""
    request = TransferRequest(order)
    record = json.loads(request.body) | {"outcome": "applied", "has_subject": bool(order.subject)}
    ops: list[Operation] = [Put(order.key, json=record, content_type=RECORD_TYPE)]
    if order.subject:
        ops.append(Put(request.data_key, json={"data": None}, subject=order.subject))
    wallet.admin.batch([*ops, *adds])


@pytest.mark.parametrize("wallet", ["unlimited"], indirect=True)
@pytest.mark.parametrize("subject", [None, "ann"])
def test_altered_amounts_fail_the_redelivery(wallet: Wallet, subject: str | None) -> None:
    orders = [wallet.order(cents, cents, subject=subject) for cents in (1, 70, 2)]
    store_with_other_adds(wallet, orders[1], wallet.adds(10))
    wallet.client.transfer_many(orders[::2])
    results = wallet.client.transfer_many(orders)
    assert outcomes(results) == ["applied_before", "unknown", "applied_before"]
    assert not any(result.amounts_unproven for result in results)
    assert results[1].error
    assert isinstance(results[1].error.__cause__, VerificationError)


@verified
@pytest.mark.parametrize(("cents", "payee"), [(170, "shop"), (1, "eve")])
def test_broken_conditions_fail_the_redelivery(wallet: Wallet, cents: int, payee: str) -> None:
    order = wallet.order(1, cents, payee)
    store_with_other_adds(wallet, order, [Add(add.key, add.amount) for add in order.adds])
    with pytest.raises(OutcomeUnknownError) as raised:
        wallet.pay(1, cents, payee)
    assert isinstance(raised.value.__cause__, VerificationError)


@verified
@pytest.mark.parametrize(("least", "is_unproven"), [(30, False), (31, True)])
def test_a_changed_bound_is_no_conflict(wallet: Wallet, least: int, is_unproven: bool) -> None:
    wallet.pay(1, 70)
    adds = [Add(f"{wallet.prefix}shop", 70), Add(f"{wallet.prefix}ann", -70, min=least)]
    result = wallet.client.transfer(f"{wallet.prefix}t/1", adds)
    assert (result.outcome, result.amounts_unproven) == ("applied_before", is_unproven)


@pytest.mark.parametrize("wallet", ["unlimited"], indirect=True)
def test_deleted_and_padded_balances(wallet: Wallet) -> None:
    wallet.admin.put(f"{wallet.prefix}ann", " +100\n")
    wallet.admin.delete(f"{wallet.prefix}shop")
    adds = [Add(f"{wallet.prefix}ann", -5), Add(f"{wallet.prefix}shop", 5)]
    _, again = wallet.client.transfer_many([Transfer(f"{wallet.prefix}t", adds)] * 2)
    assert (again.outcome, again.amounts_unproven) == ("applied_before", False)


@verified
def test_transfers_beyond_the_limits_of_one_proof(wallet: Wallet) -> None:
    credits = [Add(f"{wallet.prefix}seller-{i % 1100}", 1) for i in range(2100)]
    payout = Transfer(f"{wallet.prefix}t/payout", [Add(f"{wallet.prefix}bank", -2100), *credits])
    results = wallet.client.transfer_many([wallet.order(1, 1), payout, wallet.order(2, 1)] * 2)
    assert outcomes(results) == ["applied"] * 3 + ["applied_before"] * 3
    assert not any(result.amounts_unproven for result in results)


def test_a_copied_record_is_marked(wallet: Wallet) -> None:
    wallet.pay(1, 70)
    record = wallet.admin.get(f"{wallet.prefix}t/1")
    assert record
    wallet.admin.batch([Put(f"{wallet.prefix}t/2", record.value, content_type=RECORD_TYPE)])
    result = wallet.pay(2, 70)
    assert result.outcome == "applied_before"
    assert result.amounts_unproven == (wallet.kind != "unverified")


@verified
@pytest.mark.parametrize(
    ("status", "code"), [(502, "cold_unavailable"), (409, "proof_unavailable"), (404, "no_route")]
)
def test_unavailable_entries_cost_no_retry(wallet: Wallet, status: int, code: str) -> None:
    wallet.pay(1, 70)
    wallet.take_paths()
    wallet.proxy.handle = on_path("/v1/proof/answer?values", lambda _: problem(status, code))
    result = wallet.pay(1, 70)
    assert (result.outcome, result.amounts_unproven) == ("applied_before", True)
    assert len(wallet.take_paths()) == 3
