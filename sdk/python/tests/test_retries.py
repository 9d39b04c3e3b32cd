"""Replays, mismatches, proven transactions and copies of balances."""

import json
from collections.abc import Callable, Iterator
from dataclasses import replace

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import Add, Client, Put, Receipt, Transaction
from scribe_ledger.testing import Node

BALANCE_TYPE = "application/json;kind=balance"


@pytest.fixture(params=[False, True], ids=["full proofs", "signed answers"])
def proving(request: pytest.FixtureRequest, node: Node, proxy: Proxy) -> Iterator[Client]:
    proxy.has_state_proofs = True
    key = node.verifier_key
    with Client(proxy.url, verify=key, signed_answers=request.param, attempts=2) as client:
        yield client


def edit_batches(edit: Callable[[list[dict[str, str]]], object]) -> Callable[[Call], Reply]:
    def handle(call: Call) -> Reply:
        if call.target.startswith("/v1/batch"):
            ops = json.loads(call.body)["ops"]
            edit(ops)
            call.body = json.dumps({"ops": ops}).encode()
            call.headers["Content-Length"] = str(len(call.body))
        return call.forward()

    return handle


def test_replayed(client: Client, node: Node, prefix: str) -> None:
    def write(client: Client) -> list[Receipt | None]:
        return [
            client.put(f"{prefix}a", "v", idempotency_key=f"{prefix}put"),
            client.delete(f"{prefix}a", idempotency_key=f"{prefix}delete"),
            client.add(f"{prefix}b", 1, idempotency_key=f"{prefix}add"),
            client.transact(lambda tx: tx.put(prefix, "v"), idempotency_key=prefix).receipt,
        ]

    firsts, seconds = write(client), write(client)
    assert [r and r.replayed for r in firsts + seconds] == [False] * 4 + [True] * 4
    with Client(node.url) as other:
        assert write(other)[:2] == [r and replace(r, proof=None, proven=None) for r in firsts[:2]]


def test_claimed_replay_weakens_no_check(proving: Client, proxy: Proxy, prefix: str) -> None:
    proving.put(prefix, "v")
    [reply] = [call.forward() for call in proxy.calls if call.method == "PUT"]
    assert reply.headers["X-Scribe-Replayed"] == "1"
    proxy.handle = lambda call: reply if call.method == "PUT" else call.forward()
    with pytest.raises(scribe.OutcomeUnknownError, match="invalid proof"):
        proving.put(prefix, "v")


@pytest.mark.parametrize("is_lost_in_the_same_call", [False, True])
def test_mismatch_settles_a_lost_attempt(
    proving: Client, node: Node, proxy: Proxy, prefix: str, is_lost_in_the_same_call: bool
) -> None:
    def lose_once(_: Call) -> None:
        proxy.handle = Call.forward

    def write() -> None:
        proving.put(prefix, "mine", idempotency_key=prefix)

    with Client(node.url) as other:
        other.put(prefix, "theirs", idempotency_key=prefix)
    proving.put(f"{prefix}first", "v")  # The endpoint passes its check.
    proxy.handle = lambda _: None
    if not is_lost_in_the_same_call:
        with pytest.raises(scribe.OutcomeUnknownError):
            write()
    proxy.handle = lose_once if is_lost_in_the_same_call else Call.forward
    with pytest.raises(scribe.ServerError) as caught:
        write()
    assert (caught.value.code, caught.value.final) == ("idempotency_mismatch", False)
    proxy.handle = lambda _: problem(403, "forbidden")
    with pytest.raises(scribe.ForbiddenError):
        write()


def test_mismatch_needs_a_lookup_to_settle_a_transaction(
    proving: Client, node: Node, proxy: Proxy, prefix: str
) -> None:
    def race(tx: Transaction) -> None:
        with Client(node.url) as other:
            other.transact(lambda tx: tx.put(prefix, "other run"), idempotency_key=prefix)
        proxy.handle = lambda c: None if "/idempotency/" in c.target else c.forward()
        tx.put(prefix, "this run")

    with pytest.raises(scribe.OutcomeUnknownError):
        proving.transact(race, idempotency_key=prefix)


def create_payment(prefix: str, cents: int = 70) -> Callable[[Transaction], None]:
    def pay(tx: Transaction) -> None:
        credit = sum(entry.json() for entry in tx.range(f"{prefix}credit/"))
        if tx.get(f"{prefix}paid"):
            raise RuntimeError("paid already")
        tx.put(f"{prefix}paid", "yes")
        tx.add(f"{prefix}ann", -cents, min=-credit)
        tx.add(f"{prefix}shop", cents)

    return pay


def test_proven_transaction(proving: Client, node: Node, prefix: str) -> None:
    proving.put(f"{prefix}credit/1", "100")
    first = proving.transact(create_payment(prefix), idempotency_key=prefix, prove=True).receipt
    assert first
    assert first.proven
    assert (first.proven.guarantee, first.committed, first.balances) == ("current", True, (-70, 70))

    proving.put(f"{prefix}credit/2", "5")
    for cents in 70, 71, 101:
        again = proving.transact(create_payment(prefix, cents), idempotency_key=prefix, prove=True)
        assert again.receipt
        assert again.receipt.proven
        assert (again.repeated, again.receipt.seq) == (True, first.seq)
        assert (again.receipt.committed, again.receipt.balances) == (cents == 70, (-70, 70))
    with Client(node.url) as plain, pytest.raises(ValueError, match="requires verify"):
        plain.transact(create_payment(prefix), prove=True)


@pytest.mark.parametrize("lie", ["amount", "range"])
def test_altered_transaction_is_detected(
    proving: Client, node: Node, proxy: Proxy, prefix: str, lie: str
) -> None:
    def edit(ops: list[dict[str, str]]) -> None:
        if lie == "amount":
            ops[-2]["amount"] = "71"
        else:
            assert "if_unchanged_since" in ops.pop()
            with Client(node.url) as other:
                other.delete(f"{prefix}credit/1")

    proving.put(f"{prefix}credit/1", "100")
    proxy.handle = edit_batches(edit)
    with pytest.raises(scribe.OutcomeUnknownError) as caught:
        proving.transact(create_payment(prefix), prove=True)
    assert isinstance(caught.value.__cause__, scribe.VerificationError)


def test_write_beside_a_range_does_not_fail_the_proof(
    proving: Client, node: Node, proxy: Proxy, prefix: str
) -> None:
    proving.put(f"{prefix}credit/1", "100")
    with Client(node.url) as other:
        proxy.handle = edit_batches(lambda _: other.put(f"{prefix}credit0", "v"))
        receipt = proving.transact(create_payment(prefix), prove=True).receipt
    assert receipt
    assert receipt.committed


@pytest.mark.parametrize("field", [{"balances": ["-70", "71"]}, {"first_seq": 1 << 40}])
def test_forged_earlier_commit_is_detected(
    proving: Client, proxy: Proxy, prefix: str, field: dict[str, object]
) -> None:
    def forge(call: Call) -> Reply:
        reply = call.forward()
        if "/idempotency/" not in call.target:
            return reply
        return replace(reply, body=json.dumps(json.loads(reply.body) | field).encode())

    proving.put(f"{prefix}credit/1", "100")
    proving.transact(create_payment(prefix), idempotency_key=prefix)
    proxy.handle = forge
    with pytest.raises(scribe.OutcomeUnknownError):
        proving.transact(create_payment(prefix), idempotency_key=prefix, prove=True)


def test_balance_is_copied_without_its_commitment(proving: Client, prefix: str) -> None:
    proving.batch([Add(prefix, 100)])
    balance = proving.get(prefix)
    assert balance
    value, kind = balance.text, balance.content_type
    assert kind.startswith(f"{BALANCE_TYPE};request=")
    proving.put(f"{prefix}c/put", value, content_type=kind, prove=True)
    proving.put_stream(f"{prefix}c/stream", [value.encode()], content_type=kind)
    proving.batch([Put(f"{prefix}c/batch", value, content_type=kind)], prove=True)
    proving.transact(lambda tx: tx.put(f"{prefix}c/transaction", value, content_type=kind))
    with proving.writer() as writer:
        writer.put(f"{prefix}c/writer", value, content_type=kind)
    assert [entry.content_type for entry in proving.range(f"{prefix}c/")] == [BALANCE_TYPE] * 5
    assert Put("k", "v", content_type="text/x;request=1").content_type == "text/x;request=1"
