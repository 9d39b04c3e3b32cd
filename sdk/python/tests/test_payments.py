"""A payment's rejection is final, and its proof is about that payment."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import ExitStack, nullcontext
from dataclasses import replace
from typing import Any

import httpx
import pytest

from proxy import Call, Proxy, Reply, problem
from scribe_ledger import (
    Add,
    AddRejectedError,
    AsyncClient,
    Check,
    Client,
    ConditionFailedError,
    ConflictError,
    OutcomeUnknownError,
    Receipt,
    ServerError,
    Transaction,
)
from scribe_ledger._balances import Sum, encode_request
from scribe_ledger.testing import Node, run_node

ADMIN = "scribe_" + "b" * 51 + "a"

type Step = Callable[[Call], Reply | None]
verifying = pytest.mark.parametrize("bank", ["admin", "tenant"], indirect=True)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    file = tmp_path_factory.mktemp("keys") / "admin"
    file.touch(0o600)
    file.write_text(ADMIN)
    with run_node(f"--admin-key-file={file}") as node:
        yield node


class Bank:
    """Two accounts, and clients that reach them through a proxy."""

    def __init__(self, proxy: Proxy, prefix: str, options: dict[str, Any]) -> None:
        self.proxy, self.options, self.clients = proxy, options, ExitStack()
        self.ann, self.shop, self.key = prefix + "ann", prefix + "shop", prefix + "päyment"
        self.prove = options["verify"] is not None
        self.payment = [
            Check(prefix + "closed", if_absent=True),
            Add(self.ann, -70, min=0),
            Add(self.shop, 70),
        ]
        self.steps: list[Step] = []  # Each handles one of the next writes.
        proxy.has_state_proofs, proxy.handle = True, self._handle

    def _handle(self, call: Call) -> Reply | None:
        is_write = call.target.startswith(("/v1/batch", "/v1/stream"))
        return self.steps.pop(0)(call) if is_write and self.steps else call.forward()

    def connect(self, **more: Any) -> Client:
        return self.clients.enter_context(Client(self.proxy.url, **self.options, **more))

    def pay(self, client: Client | None = None) -> Receipt:
        client = client or self.connect()
        return client.batch(self.payment, idempotency_key=self.key, prove=self.prove)

    def top_up(self) -> None:
        self.connect().add(self.ann, 100)


@pytest.fixture(params=["unverified", "admin", "tenant"])
def bank(request: pytest.FixtureRequest, node: Node, proxy: Proxy, prefix: str) -> Iterator[Bank]:
    secret = ADMIN
    if request.param == "tenant":
        fields = {"name": "k" + prefix[:16], "role": "writer", "prefixes": [prefix]}
        with httpx.Client(trust_env=False, auth=("admin", ADMIN), timeout=60) as http:
            secret = http.post(f"{node.url}/v1/admin/keys", json=fields).json()["key"]
    verify = None if request.param == "unverified" else node.verifier_key
    bank = Bank(proxy, prefix, {"access_key": secret, "verify": verify})
    with bank.clients:
        yield bank


def drop(_: Call) -> None:
    return None


def forbid(_: Call) -> Reply:
    return problem(403, "forbidden")


def without(header: str) -> Step:
    def strip(call: Call) -> Reply:
        del call.headers[header]
        return call.forward()

    return strip


@pytest.mark.parametrize("attempts", [1, 2])
def test_held_attempt_cannot_follow_a_decline(bank: Bank, attempts: int) -> None:
    held: list[Call] = []
    bank.steps = [held.append]
    client = bank.connect(attempts=attempts)
    if attempts == 1:
        with pytest.raises(OutcomeUnknownError):
            bank.pay(client)
    with pytest.raises(AddRejectedError) as declined:
        bank.pay(client)
    assert declined.value.final
    bank.top_up()
    assert held[0].forward().status == 409
    assert client.get(bank.shop) is None


def test_decline_cancels_the_waiting_call_of_another_client(bank: Bank) -> None:
    def wait(call: Call) -> Reply:
        with pytest.raises(AddRejectedError):
            bank.pay()
        bank.top_up()
        return call.forward()

    bank.steps, client = [wait], bank.connect()
    with pytest.raises(ServerError, match="attempt_cancelled") as cancelled:
        bank.pay(client)
    assert cancelled.value.final
    assert client.get(bank.shop) is None
    assert bank.pay(client).balances == (30, 70)


@pytest.mark.parametrize("is_same_client", [True, False])
def test_declined_payment_can_be_tried_again(bank: Bank, is_same_client: bool) -> None:
    client = bank.connect()
    with pytest.raises(AddRejectedError):
        bank.pay(client)
    bank.top_up()
    assert bank.pay(client if is_same_client else None).balances == (30, 70)


def test_other_errors_leave_an_outcome_unknown(bank: Bank) -> None:
    def spend(tx: Transaction) -> None:
        tx.add(bank.ann, -1, min=0)
        tx.get(bank.ann)

    bank.steps, client = [drop, forbid, forbid, without("X-Scribe-Rejections")], bank.connect()
    for cause in "forbidden", "forbidden", "bound_violated":
        with pytest.raises(OutcomeUnknownError, match=cause):
            bank.pay(client)
    with pytest.raises(OutcomeUnknownError):
        client.transact(spend, idempotency_key=bank.key)
    with pytest.raises(AddRejectedError):
        bank.pay(client)
    bank.steps = [forbid]
    with pytest.raises(ServerError) as forbidden:
        bank.pay(client)
    assert not forbidden.value.final


@pytest.mark.parametrize("conflicts", [False, True])
def test_decline_cancels_a_running_transaction(bank: Bank, conflicts: bool) -> None:
    client, runs = bank.connect(), []

    def pay(tx: Transaction) -> None:
        runs.append(tx.get(bank.ann if conflicts else bank.shop))
        if len(runs) == 1:
            with pytest.raises(AddRejectedError):
                bank.pay(client)
            bank.top_up()
        tx.add(bank.shop, 70)

    with pytest.raises(ServerError, match="attempt_cancelled"):
        client.transact(pay, idempotency_key=bank.key)
    assert len(runs) == 1 + conflicts
    assert client.get(bank.shop) is None
    assert client.transact(pay, idempotency_key=bank.key).receipt


def test_decline_cancels_a_put_that_reads_its_source(bank: Bank) -> None:
    def source() -> Iterator[bytes]:
        with pytest.raises(AddRejectedError):
            bank.pay()
        yield b"1"

    with pytest.raises(ServerError, match="attempt_cancelled"):
        bank.connect().put_stream(bank.shop, source(), if_absent=True, idempotency_key=bank.key)


def test_conflicts_do_not_cancel_a_concurrent_transaction(bank: Bank) -> None:
    def conflict(tx: Transaction) -> None:
        tx.get(bank.ann)
        bank.top_up()
        tx.add(bank.shop, 70)

    def pay(tx: Transaction) -> None:
        with pytest.raises(ConflictError):
            bank.connect().transact(conflict, idempotency_key=bank.key, attempts=2)
        tx.add(bank.shop, 70)

    receipt = bank.connect().transact(pay, idempotency_key=bank.key).receipt
    assert receipt
    assert receipt.balances == (70,)
    assert bank.connect().transact(conflict, idempotency_key=bank.key).repeated


def test_error_of_a_function_leaves_an_outcome_unknown(bank: Bank) -> None:
    def decline(_: Transaction) -> None:
        raise LookupError("on hold")

    bank.steps, client = [drop], bank.connect(attempts=1)
    with pytest.raises(LookupError):
        client.transact(decline, idempotency_key=bank.key)
    with pytest.raises(OutcomeUnknownError):
        bank.pay(client)
    with pytest.raises(OutcomeUnknownError) as unknown:
        client.transact(decline, idempotency_key=bank.key)
    assert isinstance(unknown.value.__cause__, LookupError)


@pytest.mark.parametrize("bank", ["unverified", "admin"], indirect=True)
@pytest.mark.parametrize(
    ("steps", "if_absent", "if_live"),
    [
        ("require", False, True),
        ("get require", False, True),
        ("list require", False, True),
        ("require get", False, True),
        ("require put", False, True),
        ("put require", True, True),
        ("add require", True, True),
        ("delete require", False, False),
    ],
)
def test_add_of_a_transaction_can_require_its_key(
    bank: Bank, steps: str, if_absent: bool, if_live: bool
) -> None:
    client, runs = bank.connect(), []

    def run(tx: Transaction) -> None:
        runs.append(tx)
        actions: dict[str, Callable[[], object]] = {
            "require": lambda: tx.add(key, 1, if_exists=True),
            "add": lambda: tx.add(key, 1),
            "get": lambda: tx.get(key),
            "list": lambda: list(tx.range(key)),
            "put": lambda: tx.put(key, "1"),
            "delete": lambda: tx.delete(key),
        }
        for step in steps.split():
            actions[step]()

    bank.top_up()
    for key, succeeds in (bank.shop, if_absent), (bank.ann, if_live):  # noqa: B007
        with nullcontext() if succeeds else pytest.raises(ConditionFailedError):
            client.transact(run)
    assert len(runs) == 2


@pytest.mark.parametrize("lists", [False, True])
def test_deletion_of_a_required_key_that_was_read_is_a_conflict(bank: Bank, lists: bool) -> None:
    def pay(tx: Transaction) -> None:
        if list(tx.range(bank.ann)) if lists else tx.get(bank.ann):
            tx.add(bank.ann, 1, if_exists=True)
            bank.connect().delete(bank.ann)

    bank.top_up()
    assert bank.connect().transact(pay).receipt is None


def test_cancelled_call_has_an_unknown_outcome(bank: Bank) -> None:
    async def pay_twice() -> None:
        def cancel(_: Call) -> None:
            first.get_loop().call_soon_threadsafe(first.cancel)

        bank.steps = [cancel, forbid]
        async with AsyncClient(bank.proxy.url, attempts=1, **bank.options) as client:
            first = asyncio.create_task(client.batch(bank.payment, idempotency_key=bank.key))
            await asyncio.wait([first])
            assert first.cancelled()
            await client.batch(bank.payment, idempotency_key=bank.key)

    with pytest.raises(OutcomeUnknownError, match="forbidden"):
        asyncio.run(pay_twice())


@pytest.mark.parametrize("attempts", [1, 2])
def test_only_a_final_rejection_settles_an_operation_of_a_writer(bank: Bank, attempts: int) -> None:
    results: list[tuple[str, type]] = []
    bank.steps, client = [drop], bank.connect(attempts=attempts)
    with client.writer(
        lambda key, r: results.append((key, type(r))), flush_interval=None
    ) as writer:
        writer.put(bank.ann, "1", if_exists=True)
        writer.put(bank.shop, "1")
        writer.put("scribe/audit/x", "1")
        if attempts == 1:
            with pytest.raises(OutcomeUnknownError, match="flush the writer again"):
                writer.flush()
        with pytest.raises(OutcomeUnknownError, match="forbidden"):
            writer.flush()
    assert results == [(bank.ann, ConditionFailedError), (bank.shop, Receipt)]


def test_if_exists_requires_a_live_version(bank: Bank) -> None:
    client = bank.connect()
    writes: list[Callable[[], Receipt]] = [
        lambda: client.add(bank.ann, 1, if_exists=True, prove=bank.prove),
        lambda: client.put(bank.ann, "5", if_exists=True, prove=bank.prove),
        lambda: client.batch([Check(bank.ann, if_exists=True)], prove=bank.prove),
        lambda: client.delete(bank.ann, if_exists=True, prove=bank.prove),
    ]
    for write in writes:
        with pytest.raises(ConditionFailedError):
            write()
    bank.top_up()
    for write in writes:
        write()
    with pytest.raises(ConditionFailedError):
        writes[0]()
    with pytest.raises(ValueError, match="only one"):
        Add(bank.ann, 1, if_exists=True, if_absent=True)


@verifying
def test_removed_if_exists_fails_verification(bank: Bank) -> None:
    bank.steps = [
        lambda call: replace(call, body=call.body.replace(b',"if_match":"*"', b" " * 15)).forward()
    ]
    with pytest.raises(OutcomeUnknownError, match="although a condition failed"):
        bank.connect().add(bank.ann, 1, if_exists=True, prove=True)


@verifying
def test_rejection_that_a_top_up_overtakes_is_sent_again(bank: Bank) -> None:
    def overtake(call: Call) -> Reply:
        reply = call.forward()
        bank.top_up()
        return reply

    bank.steps = [overtake]
    assert bank.pay().balances == (30, 70)


@pytest.mark.parametrize("commit_adds", [False, True])
def test_record_commits_if_the_client_asks(bank: Bank, commit_adds: bool) -> None:
    client = bank.connect(commit_adds=commit_adds, prove_writes=False)
    assert not client.add(bank.ann, 1).committed
    entry = client.get(bank.ann)
    assert entry
    assert (";request=" in entry.content_type) == (commit_adds or bank.prove)


@verifying
def test_new_client_proves_a_retry_but_not_another_payment(bank: Bank) -> None:
    kept: list[Reply] = []

    def keep(call: Call) -> Reply:
        kept.append(call.forward())
        return kept[0]

    bank.top_up()
    bank.steps = [keep]
    first, again = bank.pay(), bank.pay()
    assert (first.committed, first.repeated) == (True, False)
    assert (again.committed, again.seq) == (True, first.seq)
    bank.steps, bank.key = [lambda _: kept[0]], bank.key + "2"
    with pytest.raises(OutcomeUnknownError, match="does not match the request"):
        bank.pay()


@verifying
def test_record_without_commitment_is_repeated(bank: Bank) -> None:
    def strip(call: Call) -> Reply:
        del call.headers["X-Scribe-Commit"]
        return call.forward()

    bank.top_up()
    bank.steps = [strip]
    receipt = bank.pay()
    assert (receipt.committed, receipt.repeated) == (False, True)


def test_commitment_vector() -> None:
    add = Add("a", -70, min=0)
    put = Sum(add, 0, encode_request(add, 1, 3, "payment-1"))
    vector = b"application/json;kind=balance;request=AAECAwQFBgcICQoLDA0OD7Jiec640LRsY0af7j0i_Zc"
    assert put.is_committed_by(vector)
    for other in vector[:-1], vector[:-1] + b"d", vector + b"=", vector.replace(b"AAE", b"BAE"):
        assert not put.is_committed_by(other)
