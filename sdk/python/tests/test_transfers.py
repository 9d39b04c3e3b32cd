"""Transfers, singly and in lists, with tenants, subjects, lost responses and a lying proxy."""

import asyncio
import json
import os
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import Add, AsyncClient, Client, DeclineReason, Entry, Put, Transfer
from scribe_ledger._transfer_records import Step, TransferRequest
from scribe_ledger.testing import Node, run_node

ADMIN = "scribe_" + "b" * 51 + "a"
VECTORS = json.loads((Path(__file__).parents[2] / "testdata/transfers.json").read_text("utf-8"))
TRANSFERS = "/v1/transfers"
PER_LIST = 256


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("keys")
    for name, text in ("admin", ADMIN.encode()), ("master", b64encode(os.urandom(32))):
        (folder / name).touch(0o600)
        (folder / name).write_bytes(text)
    with run_node(*(f"--{name}-key-file={folder / name}" for name in ("admin", "master"))) as node:
        yield node


@pytest.fixture(scope="module")
def admin(node: Node) -> Iterator[Client]:
    with Client(node.url, verify=node.verifier_key, access_key=ADMIN) as admin:
        yield admin


@dataclass
class Wallet:
    """Ann starts with 100 and the shop with 0. `client` sends its requests through the proxy."""

    client: Client
    admin: Client
    proxy: Proxy
    prefix: str
    kind: str

    @property
    def reads_per_redelivery(self) -> int:
        """A verifying client reads the records, their balances and the preceding versions."""
        return 0 if self.kind == "unverified" else 3

    def adds(self, cents: int, payee: str = "shop") -> list[Add]:
        debit = Add(f"{self.prefix}ann", -cents, min=0, if_exists=True)
        return [debit, Add(self.prefix + payee, cents, if_exists=True)]

    def order(self, name: object, cents: int, payee: str = "shop", **options: Any) -> Transfer:
        return Transfer(f"{self.prefix}t/{name}", self.adds(cents, payee), **options)

    def pay(self, name: object, cents: int, payee: str = "shop", **options: Any) -> Any:
        return self.client.transfer(f"{self.prefix}t/{name}", self.adds(cents, payee), **options)

    def balances(self) -> list[int]:
        entries = self.admin.get_many([f"{self.prefix}ann", f"{self.prefix}shop"])
        return [entry.json() for entry in entries if entry]

    def take_paths(self) -> list[str]:
        calls, self.proxy.calls = self.proxy.calls, []
        return [call.target.partition("?")[0] for call in calls]


@pytest.fixture(params=["unverified", "unlimited", "tenant"])
def wallet(
    request: pytest.FixtureRequest, node: Node, admin: Client, proxy: Proxy, prefix: str
) -> Iterator[Wallet]:
    secret, name = ADMIN, prefix.rstrip("/")
    if request.param == "tenant":
        admin.create_tenant(name)
        secret = admin.issue_access_key(name, tenant=name, append_only=True, allow_adds=True)
    admin.batch([Add(f"{prefix}ann", 100), Add(f"{prefix}shop", 0)])
    proxy.has_state_proofs = True
    verify = None if request.param == "unverified" else node.verifier_key
    with Client(proxy.url, verify=verify, access_key=secret, attempts=2) as client:
        client.get(f"{prefix}ann")  # A verifying client fetches its scope once.
        client.put(f"{prefix}first", "")  # It also checks its endpoint once.
        proxy.calls.clear()
        yield Wallet(client, admin, proxy, prefix, request.param)


verified = pytest.mark.parametrize("wallet", ["unlimited", "tenant"], indirect=True)
one_kind = pytest.mark.parametrize("wallet", ["tenant"], indirect=True)


def outcomes(results: list[scribe.TransferResult]) -> list[str]:
    return [result.outcome for result in results]


def on_path(path: str, handle: Callable[[Call], Reply | None]) -> Callable[[Call], Reply | None]:
    return lambda call: handle(call) if call.target.startswith(path) else call.forward()


def lose_response(call: Call) -> None:
    call.forward()


def with_body(call: Call, body: bytes) -> Call:
    return replace(call, body=body, headers=call.headers | {"Content-Length": str(len(body))})


def list_sent(call: Call) -> list[Any]:
    """Return the transfers of a request."""
    fields = json.loads(call.body)
    return list(fields.get("transfers", [fields]))


def alter_requests(old: bytes, new: bytes, name: str = "") -> Callable[[Call], Reply | None]:
    """Return a handler that alters each transfer whose key ends in name."""

    def handle(call: Call) -> Reply:
        body = call.body
        for sent in list_sent(call):
            text = json.dumps(sent, separators=(",", ":")).encode()
            if sent["key"].endswith(name):
                assert old in text
                body = body.replace(text, text.replace(old, new))
        return with_body(call, body).forward()

    return on_path(TRANSFERS, handle)


def alter_results(
    alter: Callable[[Any], object], before: Callable[[Call], Reply | None] = Call.forward
) -> Callable[[Call], Reply | None]:
    """Return a handler that lets a function modify each result."""

    def handle(call: Call) -> Reply:
        reply = before(call)
        assert reply
        fields = json.loads(reply.body)
        for result in fields.get("results", [fields]):
            alter(result)
        return replace(reply, body=json.dumps(fields).encode())

    return on_path(TRANSFERS, handle)


def assert_forged(result: scribe.TransferResult) -> None:
    assert isinstance(result.error, scribe.OutcomeUnknownError)
    assert isinstance(result.error.__cause__, scribe.VerificationError)


def to_entry(value: bytes, content_type: str = "application/json;kind=transfer") -> Entry:
    return Entry("t", 1, datetime.now(UTC), value, len(value), content_type=content_type)


def to_adds(listed: list[dict[str, Any]]) -> list[Add]:
    def to_add(fields: dict[str, Any]) -> Add:
        numbers = {name: int(fields[name]) for name in ("amount", "min", "max") if name in fields}
        arguments: dict[str, Any] = fields | numbers
        return Add(**arguments)

    return [to_add(fields) for fields in listed]


def to_step(request: dict[str, Any]) -> tuple[Step, list[Entry]]:
    """Return the call of a vector, and for a closing the reservation that its adds imply."""
    adds, data = to_adds(request["adds"]), json.loads(request["data"])
    hold = request.get("hold")
    if not hold:
        return Transfer("t", adds, data=data), []
    if hold["action"] == "reserve":
        return scribe.Reserve("t", adds[0], int(hold["timeout"]), data=data), []
    if not adds:
        return scribe.Void("t", data=data), []

    held, payer, *payments = adds
    reserved = [
        {"key": payer.key.decode(), "amount": str(held.amount)},
        {"key": held.key.decode(), "amount": str(-held.amount)},
    ]
    step = {"action": "reserve", "timeout": "1"}
    record = {"outcome": "applied", "hold": step, "adds": reserved, "salt": "0" * 32}
    closing = scribe.Capture("t", payments, data=data) if payments else scribe.Void("t", data=data)
    return closing, [to_entry(json.dumps(record).encode())]


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_vectors(vector: dict[str, Any]) -> None:
    step, reservation = to_step(vector["request"])
    stored = to_entry(vector["record"].encode(), vector["content_type"])
    finding = TransferRequest(step).find_outcome([*reservation, stored, None])
    assert finding
    assert finding.outcome == vector["want"]

    if reason := vector.get("reason"):
        numbers = {name: int(reason[name]) for name in ("balance", "bound") if name in reason}
        assert finding.record
        assert finding.record.reason == DeclineReason(**{"key": ""} | reason | numbers)


def test_each_key_has_one_outcome(wallet: Wallet) -> None:
    applied = wallet.pay(1, 70, data={"order": 7})
    assert (applied.outcome, applied.receipt.balances) == ("applied", (30, 70))
    assert wallet.take_paths() == [TRANSFERS]
    again = wallet.pay(1, 70, data={"order": 7.0})
    assert (again.outcome, again.seq, again.receipt) == ("applied_before", applied.seq, None)
    assert not again.amounts_unproven
    assert len(wallet.take_paths()) == 1 + wallet.reads_per_redelivery

    declined = wallet.pay(2, 70)
    reason = DeclineReason("bound_violated", f"{wallet.prefix}ann", 30, 0, "request")
    assert wallet.take_paths() == [TRANSFERS]
    assert (declined.outcome, declined.reason, declined.receipt) == ("declined", reason, None)
    wallet.admin.add(f"{wallet.prefix}ann", 1000)
    assert wallet.pay(2, 70) == replace(declined, proven=wallet.pay(2, 70).proven)

    conflicts = [wallet.pay(1, 71, data={"order": 7}), wallet.pay(1, 70), wallet.pay(2, 1)]
    assert outcomes(conflicts) == ["conflict"] * 3
    assert conflicts[0].existing.json()["data"] == {"order": 7}
    assert wallet.balances() == [1030, 70]

    is_verified = wallet.kind != "unverified"
    assert applied.receipt.committed == is_verified
    for result in applied, again, declined, conflicts[0]:
        assert bool(result.proven) == is_verified
        assert json.loads(json.dumps(result.to_dict()))["outcome"] == result.outcome


@one_kind
def test_stored_record(wallet: Wallet) -> None:
    wallet.pay(1, 101, data=["é"])
    entry = wallet.admin.get(f"{wallet.prefix}t/1")
    assert entry
    assert entry.content_type == "application/json;kind=transfer"
    record, ann = entry.json(), f"{wallet.prefix}ann"
    assert re.fullmatch("[0-9a-f]{32}", record.pop("salt"))
    assert record == {
        "outcome": "declined",
        "adds": [
            {"key": ann, "amount": "-101", "min": "0", "if_exists": True},
            {"key": f"{wallet.prefix}shop", "amount": "101", "if_exists": True},
        ],
        "reason": {
            "code": "bound_violated",
            "key": ann,
            "balance": "100",
            "bound": "0",
            "source": "request",
        },
        "data": ["é"],
    }


@pytest.mark.parametrize("subject", [None, "ann"])
def test_many_with_every_outcome(wallet: Wallet, subject: str | None) -> None:
    at = wallet.prefix
    wallet.admin.batch([Put(f"{at}t/foreign", "x"), Put(f"{at}text", "x"), Add(f"{at}full", 1)])
    huge = [Add(f"{at}debt", 1 - 2**127), Add(f"{at}full", 2**127 - 1)]
    orders = [
        wallet.order("paid", 60),
        wallet.order("poor", 60),
        wallet.order("typo", 1, "shoq"),
        wallet.order("foreign", 1),
        wallet.order("text", 1, "text"),
        Transfer(f"{at}t/huge", huge),
        wallet.order("paid", 60),
        wallet.order("poor", 60),
        wallet.order("poor", 1),
        wallet.order("last", 10),
    ]
    orders = [replace(order, subject=subject) for order in orders]
    results = wallet.client.transfer_many(iter(orders))
    assert outcomes(results) == [
        *("applied", "declined", "declined", "conflict", "unknown", "declined"),
        *("applied_before", "declined", "conflict", "applied"),
    ]
    assert results[2].reason == DeclineReason("key_not_found", f"{at}shoq")
    assert results[5].reason == DeclineReason("integer_overflow", f"{at}full", 1)
    assert isinstance(results[4].error, scribe.ServerError)
    code = "forbidden" if wallet.kind == "tenant" else "not_an_integer"
    assert code in results[4].to_dict()["error"]
    assert wallet.admin.get(f"{at}t/text") is None
    again = wallet.client.transfer_many(orders)
    assert outcomes(again) == ["applied_before", *outcomes(results)[1:-1], "applied_before"]
    assert [(r.seq, r.reason) for r in again] == [(r.seq, r.reason) for r in results]
    assert wallet.balances() == [30, 70]


@pytest.mark.parametrize(
    ("count", "paths"), [(0, []), (PER_LIST, [TRANSFERS]), (PER_LIST + 2, [TRANSFERS] * 2)]
)
def test_a_list_needs_one_request(wallet: Wallet, count: int, paths: list[str]) -> None:
    wallet.admin.add(f"{wallet.prefix}ann", count)
    orders = [wallet.order(i, 1) for i in range(count)]
    results = wallet.client.transfer_many(orders)
    assert wallet.take_paths() == paths
    balances = [result.receipt.balances[1] for result in results if result.receipt]
    assert balances == list(range(1, count + 1))
    assert outcomes(wallet.client.transfer_many(orders)) == ["applied_before"] * count
    assert len(wallet.take_paths()) == len(paths) * (1 + wallet.reads_per_redelivery)


@verified
def test_lists_are_limited_in_bytes_and_entries(wallet: Wallet) -> None:
    sizes = 300_000, 300_000, 300_000, 1_100_000, 1, 1
    orders = [wallet.order(i, 1, data="x" * size) for i, size in enumerate(sizes)]
    assert outcomes(wallet.client.transfer_many(orders)) == ["applied"] * 6
    assert [len(list_sent(call)) for call in wallet.proxy.calls] == [3, 1, 2]
    wallet.take_paths()
    for extra, paths in (0, [TRANSFERS]), (1, [TRANSFERS] * 2):
        zeros = [Add(f"{wallet.prefix}shop", 0)] * (996 + extra)
        orders = [Transfer(f"{wallet.prefix}t/wide{extra}", zeros), wallet.order(f"n{extra}", 1)]
        assert outcomes(wallet.client.transfer_many(orders)) == ["applied"] * 2
        assert wallet.take_paths() == paths


@one_kind
def test_invalid_requests_send_nothing(wallet: Wallet) -> None:
    debit, credit = Add("a", -1), Add("b", 1)
    invalid: list[Any] = [
        Transfer("", [debit, credit]),
        Transfer("t/data", [debit, credit]),
        Transfer("a", [debit, credit]),
        Transfer("t", [Add("a", 0)]),
        Transfer("t", [debit, Add("b", 2)]),
        Transfer("t", [debit, Add(b"\xff", 1)]),
        Transfer("t", [debit, Add("b", 1, if_absent=True)]),
        Transfer("t", [debit, Add("b", 1, if_seq=0)]),
        Transfer("t", [debit, credit, Put("c", "v")]),  # type: ignore[list-item]
        Transfer("t", [debit, credit], data=float("nan")),
        Transfer("t", [debit, credit], data={1}),
        Transfer("t", [debit, credit], subject=""),
        Transfer("t" * 4096, [debit, credit], subject="ann"),
        ("t", [debit, credit]),
    ]
    for transfer in invalid:
        with pytest.raises((ValueError, TypeError)):
            wallet.client.transfer_many([wallet.order(1, 1), transfer])
    with pytest.raises(ValueError, match="sum to 0"):
        wallet.client.transfer("t", [debit, debit])
    with pytest.raises(ValueError, match="at most 10000"):
        wallet.client.transfer_many([wallet.order(1, 1)] * 10_001)
    with pytest.raises(ValueError, match="only a debit"):
        Add("b", 0, force=True)
    with pytest.raises(ValueError, match="only the add of a transfer"):
        wallet.client.batch([Add("a", -1, force=True)])
    assert wallet.take_paths() == []


@one_kind
@pytest.mark.parametrize("subject", [None, "ann"])
def test_a_forbidden_transfer_fails_alone(wallet: Wallet, subject: str | None) -> None:
    outside = Transfer("outside", wallet.adds(1), subject=subject)
    orders = [wallet.order(1, 1, subject=subject), outside, wallet.order(2, 1, subject=subject)]
    results = wallet.client.transfer_many(orders)
    assert outcomes(results) == ["applied", "unknown", "applied"]
    assert isinstance(results[1].error, scribe.ForbiddenError)
    with pytest.raises(scribe.ForbiddenError):
        wallet.client.transfer("outside", wallet.adds(1), subject=subject)


def test_outcome_survives_an_erasure(wallet: Wallet) -> None:
    who = f"person {wallet.prefix}"
    orders = [wallet.order(i, 70, data={"name": "Ann"}, subject=who) for i in range(2)]
    assert outcomes(wallet.client.transfer_many(orders)) == ["applied", "declined"]
    others = [replace(orders[0], data=1), replace(orders[0], subject="bob")]
    others.append(replace(orders[0], subject=None))
    assert outcomes(wallet.client.transfer_many(others)) == ["conflict"] * 3
    record, data = wallet.admin.get_many([f"{wallet.prefix}t/0", f"{wallet.prefix}t/0/data"])
    assert record
    assert data
    assert (record.subject_id, "Ann" in record.text) == (None, False)
    assert (data.subject, data.json()) == (who, {"data": {"name": "Ann"}})

    wallet.admin.erase(subject_id=data.subject_id)
    assert outcomes(wallet.client.transfer_many(orders)) == ["applied_before", "declined"]
    assert wallet.pay(0, 71, subject=who).outcome == "conflict"
    assert wallet.admin.describe_subject(subject_id=data.subject_id).live_keys == 0
    assert wallet.balances() == [30, 70]


@verified
def test_erased_foreign_value_is_a_conflict(wallet: Wallet) -> None:
    wallet.client.put(f"{wallet.prefix}t/1", "secret", subject=wallet.prefix)
    stored = wallet.pay(1, 1).existing
    assert stored.text == "secret"
    wallet.admin.erase(subject_id=stored.subject_id)
    result = wallet.pay(1, 1)
    assert (result.outcome, result.seq, result.existing) == ("conflict", stored.seq, None)


@verified
def test_concurrent_deliveries(wallet: Wallet) -> None:
    orders = [wallet.order(i, 30) for i in range(6)]
    with ThreadPoolExecutor(4) as pool:
        calls = list(pool.map(wallet.client.transfer_many, [orders, orders[::-1]] * 2))
    calls[1].reverse()
    calls[3].reverse()
    seen = [sorted(outcomes(list(results))) for results in zip(*calls, strict=True)]
    assert sorted(seen) == [["applied", *["applied_before"] * 3]] * 3 + [["declined"] * 4] * 3
    assert wallet.balances() == [10, 90]


def fail_once(
    first: Callable[[Call], Reply | None], then: Callable[[Call], Reply | None] = Call.forward
) -> Callable[[Call], Reply | None]:
    handlers = [first]
    return on_path(TRANSFERS, lambda call: (handlers.pop() if handlers else then)(call))


@pytest.mark.parametrize(
    "first", [lose_response, lambda _: problem(503, "unavailable")], ids=["lost", "unavailable"]
)
def test_a_failed_request_is_repeated_with_its_salts(wallet: Wallet, first: Any) -> None:
    wallet.proxy.handle = fail_once(first)
    results = wallet.client.transfer_many([wallet.order(i, 40) for i in range(3)])
    assert outcomes(results) == ["applied", "applied", "declined"]
    failed, repeated = (call for call in wallet.proxy.calls if call.target.startswith(TRANSFERS))
    assert failed.body == repeated.body
    assert wallet.balances() == [20, 80]


@pytest.mark.parametrize(
    ("first", "want"),
    [
        (lose_response, scribe.OutcomeUnknownError),
        (lambda _: problem(504, "outcome_unknown"), scribe.OutcomeUnknownError),
        (lambda _: problem(503, "unavailable"), scribe.ForbiddenError),
    ],
    ids=["lost", "unknown", "not applied"],
)
@pytest.mark.parametrize("is_listed", [False, True])
@one_kind
def test_a_rejection_is_definite_only_if_no_attempt_can_have_arrived(
    wallet: Wallet, first: Any, want: type, is_listed: bool
) -> None:
    def reject(result: Any) -> None:
        result["problem"] = json.loads(problem(403, "forbidden").body)

    then = alter_results(reject) if is_listed else lambda _: problem(403, "forbidden")
    wallet.proxy.handle = fail_once(first, then)
    results = wallet.client.transfer_many([wallet.order(i, 1) for i in range(2)])
    assert [type(result.error) for result in results] == [want] * 2


@one_kind
def test_a_listed_problem_is_not_repeated(wallet: Wallet) -> None:
    problems = [(503, "key_store_unavailable"), (500, "internal"), (504, "outcome_unknown")]
    problems.append((422, "idempotency_mismatch"))

    def reject(result: Any) -> None:
        result["problem"] = json.loads(problem(*problems.pop(0)).body)

    wallet.proxy.handle = alter_results(reject)
    results = wallet.client.transfer_many([wallet.order(i, 1) for i in range(4)])
    errors = [type(result.error) for result in results]
    assert errors == [scribe.ServerError, *[scribe.OutcomeUnknownError] * 3]
    assert wallet.take_paths() == [TRANSFERS]


def test_lost_responses_give_an_unknown_outcome(wallet: Wallet) -> None:
    wallet.proxy.handle = on_path(TRANSFERS, lose_response)
    with pytest.raises(scribe.OutcomeUnknownError) as caught:
        wallet.pay(1, 70)
    assert caught.value.idempotency_key is None
    assert not re.search("idempotency_key|writer", str(caught.value))

    wallet.proxy.handle = Call.forward
    assert wallet.pay(1, 70).outcome == "applied_before"
    assert wallet.balances() == [30, 70]


@one_kind
@pytest.mark.parametrize(
    ("reply", "count", "attempts"),
    [
        (None, 10_000, 2),
        (problem(503, ""), 300, 2),
        (Reply(body=b"<html>Sign in</html>"), 300, 2),
        (Reply(body=b'{"results":[]}'), 300, 1),
    ],
    ids=["lost", "unavailable", "gateway", "malformed"],
)
def test_an_outage_ends_the_call(
    wallet: Wallet, reply: Reply | None, count: int, attempts: int
) -> None:
    wallet.proxy.handle = lambda _: reply
    results = wallet.client.transfer_many(wallet.order(i, 1) for i in range(count))
    assert wallet.take_paths() == [TRANSFERS] * attempts
    errors = [type(result.error) for result in results]
    assert set(errors[:PER_LIST]) == {scribe.OutcomeUnknownError}
    assert set(errors[PER_LIST:]) == {scribe.UnavailableError}


@verified
@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("hides_record", [False, True])
@pytest.mark.parametrize(
    ("old", "new"),
    [
        (b'10"', b'11"'),
        (b',"min":"0"', b""),
        (b'"min":"0"', b'"min":"95"'),  # The node declines it truthfully.
        (b',"if_exists":true', b""),
        (b'shop"', b'ann"'),
        (b'"data":7', b'"data":8'),
        (b'"data":7', b'"data":7,"subject":"eve"'),
    ],
)
def test_an_altered_request_has_no_outcome(
    wallet: Wallet, count: int, hides_record: bool, old: bytes, new: bytes
) -> None:
    def hide(result: Any) -> None:
        if hides_record and result["key"].endswith("t/0"):
            del result["record"]

    wallet.proxy.handle = alter_results(hide, alter_requests(old, new, "t/0"))
    results = wallet.client.transfer_many([wallet.order(i, 10, data=7) for i in range(count)])
    assert outcomes(results) == ["unknown", "applied", "applied"][:count]
    assert_forged(results[0])


@verified
@pytest.mark.parametrize(
    ("old", "new"), [(b'"data":7', b'"data":8'), (b'"subject":"ann"', b'"subject":"eve"')]
)
def test_altered_encrypted_data_is_detected(wallet: Wallet, old: bytes, new: bytes) -> None:
    wallet.proxy.handle = alter_requests(old, new)
    assert_forged(*wallet.client.transfer_many([wallet.order(1, 1, data=7, subject="ann")]))


@verified
@pytest.mark.parametrize(
    "forged",
    [
        {"balances": ["90", "11"]},
        {"balances": ["90"]},
        {"seq": 0},
        {"outcome": "applied_before"},
        {"record": "{}"},
    ],
    ids=str,
)
def test_an_altered_result_is_detected(wallet: Wallet, forged: Any) -> None:
    wallet.proxy.handle = alter_results(lambda r: r["key"].endswith("t/0") and r.update(forged))
    first, second = wallet.client.transfer_many([wallet.order(i, 10) for i in range(2)])
    assert_forged(first)
    assert second.outcome == "applied"


@verified
def test_an_altered_proof_ends_the_call(wallet: Wallet) -> None:
    def alter(call: Call) -> Reply:
        reply = call.forward()
        fields = json.loads(reply.body)
        answer = b64decode(fields["answer"]).replace(b"t/4", b"t/5", 1)
        body = json.dumps(fields | {"answer": b64encode(answer).decode()})
        return replace(reply, body=body.encode())

    wallet.proxy.handle = on_path(TRANSFERS, alter)
    *sent, unsent = wallet.client.transfer_many(wallet.order(i, 0) for i in range(PER_LIST + 1))
    assert {type(result.error) for result in sent} == {scribe.OutcomeUnknownError}
    assert isinstance(unsent.error, scribe.UnavailableError)


def omit_proofs(call: Call) -> Reply:
    reply = call.forward()
    fields = json.loads(reply.body) | {"answer": "", "state": ""}
    return replace(reply, body=json.dumps(fields).encode())


@verified
def test_results_without_proofs_are_proven_by_further_requests(wallet: Wallet) -> None:
    wallet.proxy.handle = on_path(TRANSFERS, omit_proofs)
    results = wallet.client.transfer_many([wallet.order(i, 60) for i in range(2)])
    assert outcomes(results) == ["applied", "declined"]
    assert all(result.proven for result in results)
    assert wallet.take_paths().count(TRANSFERS) == 1


@verified
@pytest.mark.parametrize("count", [1, 2])
@pytest.mark.parametrize("recovers", [False, True])
def test_a_missing_proof_is_awaited(wallet: Wallet, count: int, recovers: bool) -> None:
    send = fail_once(omit_proofs, Call.forward if recovers else omit_proofs)
    wallet.proxy.handle = lambda call: (
        send(call) if call.target.startswith(TRANSFERS) else problem(503, "unavailable")
    )
    results = wallet.client.transfer_many([wallet.order(i, 10) for i in range(count)])
    if recovers:
        assert outcomes(results) == ["applied"] * count
    else:
        assert [type(result.error) for result in results] == [scribe.UnprovenWriteError] * count
    assert wallet.balances() == [100 - 10 * count, 10 * count]


@verified
@pytest.mark.parametrize("is_forwarded", [False, True])
@pytest.mark.parametrize("has_record", [False, True])
def test_an_invented_decline_is_not_accepted(
    wallet: Wallet, is_forwarded: bool, has_record: bool
) -> None:
    ann = f"{wallet.prefix}ann"
    reason = {"code": "bound_violated", "key": ann, "balance": "0", "bound": "0"}
    declined = {"outcome": "declined", "reason": reason | {"source": "request"}}

    def invent(call: Call) -> Reply:
        [sent] = list_sent(call)
        result = {"key": sent.pop("key"), "seq": 1 << 20, "time": "2027-01-01T00:00:00.000001Z"}
        if is_forwarded:
            result = json.loads(call.forward().body)
            del result["record"]
        if has_record:
            result["record"] = json.dumps(sent | declined)
        return Reply(body=json.dumps(result | declined).encode())

    wallet.proxy.handle = on_path(TRANSFERS, invent)
    [result] = wallet.client.transfer_many([wallet.order(1, 10)])
    is_corrected = is_forwarded and not has_record  # The client derives the outcome itself.
    if is_corrected:
        assert result.outcome == "applied_before"
    else:
        assert result.error
        assert isinstance(result.error.__cause__, scribe.VerificationError | scribe.RollbackError)

    wallet.proxy.handle = Call.forward
    assert wallet.pay(1, 10).outcome == ("applied_before" if is_forwarded else "applied")


@verified
@pytest.mark.parametrize("has_record", [False, True])
@pytest.mark.parametrize(
    ("key", "reason"),
    [
        ("ann", {"code": "bound_violated", "balance": "5", "bound": "0", "source": "request"}),
        ("ann", {"code": "bound_violated", "balance": "100", "bound": "95", "source": "terms"}),
        ("ann", {"code": "account_frozen", "balance": "100"}),
        ("ann", {"code": "key_not_found"}),
        ("text", {"code": "integer_overflow", "balance": "0"}),
    ],
    ids=str,
)
def test_a_stored_false_decline_is_not_accepted(
    wallet: Wallet, has_record: bool, key: str, reason: Any
) -> None:
    declined = {"outcome": "declined", "reason": reason | {"key": wallet.prefix + key}}
    wallet.admin.put(f"{wallet.prefix}text", "x")

    def store(call: Call) -> Reply:
        """Write the decline with the call's own access key and salt."""
        [sent] = list_sent(call)
        record_key, record = sent.pop("key"), json.dumps(sent | declined)
        headers = {"Content-Type": "application/json;kind=transfer"}
        headers["Authorization"] = call.headers["Authorization"]
        put = Call("PUT", f"/v1/kv/{record_key}", headers, record.encode(), call.upstream)
        result = json.loads(put.forward().body) | declined
        if has_record:
            result["record"] = record
        return Reply(body=json.dumps(result).encode())

    wallet.proxy.handle = on_path(TRANSFERS, store)
    assert_forged(*wallet.client.transfer_many([wallet.order(1, 10, "text")]))


@verified
def test_adds_without_commitments_are_not_accepted(wallet: Wallet) -> None:
    def send_as_batch(call: Call) -> Reply:
        [sent] = list_sent(call)
        key, record = sent.pop("key"), json.dumps(sent | {"outcome": "applied"})
        put = {"op": "put", "key": key, "value": record, "if_none_match": "*"}
        ops = [put | {"content_type": "application/json;kind=transfer"}]
        ops += [{"op": "add", "key": add["key"], "amount": add["amount"]} for add in sent["adds"]]
        batch = replace(with_body(call, json.dumps({"ops": ops}).encode()), target="/v1/batch")
        result = json.loads(batch.forward().body)
        result |= {"outcome": "applied", "seq": result["first_seq"], "record": record}
        return Reply(body=json.dumps(result).encode())

    wallet.proxy.handle = on_path(TRANSFERS, send_as_batch)
    with pytest.raises(scribe.OutcomeUnknownError, match="do not commit"):
        wallet.pay(1, 10)


@verified
def test_a_decline_after_several_adds_to_one_key(wallet: Wallet) -> None:
    adds = [*wallet.adds(60), *wallet.adds(60)]
    result = wallet.client.transfer(f"{wallet.prefix}t/1", adds)
    assert result.reason == DeclineReason("bound_violated", f"{wallet.prefix}ann", 40, 0, "request")
    assert wallet.take_paths() == [TRANSFERS]


def test_a_key_that_is_not_utf_8(wallet: Wallet) -> None:
    key = f"{wallet.prefix}t/".encode() + b"\xff"
    results = wallet.client.transfer_many(Transfer(key, wallet.adds(n)) for n in (1, 1, 2))
    assert outcomes(results) == ["applied", "applied_before", "conflict"]
    assert results[2].existing


@one_kind
def test_asyncio(wallet: Wallet, node: Node) -> None:
    async def main() -> list[scribe.TransferResult]:
        async with AsyncClient(node.url, verify=node.verifier_key, access_key=ADMIN) as client:
            first = await client.transfer(f"{wallet.prefix}t/0", wallet.adds(40))
            return [first, *await client.transfer_many(wallet.order(i, 40) for i in range(3))]

    assert outcomes(asyncio.run(main())) == ["applied", "applied_before", "applied", "declined"]


@one_kind
def test_half_a_surrogate_pair_is_replaced(wallet: Wallet) -> None:
    data = {"\udc00": ["pizza\ud83c", "\ud83c\udf55", "\\ud83c"]}
    assert outcomes([wallet.pay(1, 1, data=data) for _ in range(2)]) == [
        "applied",
        "applied_before",
    ]
    wallet.client.put(f"{wallet.prefix}t/other", json="\ud83c")
    record, other = wallet.admin.range(f"{wallet.prefix}t/")
    assert record.json()["data"] == {"\ufffd": ["pizza\ufffd", "\U0001f355", "\\ud83c"]}
    assert other.value == b'"\\ud83c"'
