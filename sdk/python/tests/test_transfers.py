"""Transfers, singly and in lists, with tenants, subjects, lost responses and a lying proxy."""

import asyncio
import json
import os
import re
from base64 import b64encode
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
from scribe_ledger._proofs.binary import Reader, encode
from scribe_ledger._transfer_parser import HoldStep
from scribe_ledger._transfer_records import TransferRequest
from scribe_ledger.testing import Node, run_node

ADMIN = "scribe_" + "b" * 51 + "a"
VECTORS = json.loads((Path(__file__).parents[2] / "testdata/transfers.json").read_text("utf-8"))
LIST, BATCH = "/v1/stream", "/v1/batch"
WRITES_PER_LIST = 256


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
        """The records, and for a verifying client their balances and the preceding versions."""
        return 1 if self.kind == "unverified" else 3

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


def split_list(body: bytes) -> list[list[bytes]]:
    """Return the key, the value and the nine headers of each write of a list."""
    reader, writes = Reader(body), []
    while reader.offset < len(body):
        reader.take(1)
        writes.append([reader.take_bytes() for _ in range(11)])
    return writes


def alter_batches(call: Call, alter: Callable[[bytes], bytes]) -> Call:
    if call.target.startswith(BATCH):
        body = alter(call.body)
    elif call.target.startswith(LIST):
        writes = split_list(call.body)
        body = b"".join(b"\x02" + encode(key, alter(value), *rest) for key, value, *rest in writes)
    else:
        return call
    return replace(call, body=body, headers=call.headers | {"Content-Length": str(len(body))})


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_vectors(vector: dict[str, Any]) -> None:
    adds = [
        Add(
            add["key"],
            int(add["amount"]),
            min=int(add["min"]) if "min" in add else None,
            max=int(add["max"]) if "max" in add else None,
            if_exists=add.get("if_exists", False),
        )
        for add in vector["request"]["adds"]
    ]
    hold = vector["request"].get("hold")
    if hold:
        hold = HoldStep(hold["action"], int(hold["timeout"]) if "timeout" in hold else None)
    transfer = Transfer("t", adds, data=json.loads(vector["request"]["data"]))
    request = TransferRequest(transfer, hold)
    value, now = vector["record"].encode(), datetime.now(UTC)
    stored = Entry("t", 1, now, value, len(value), content_type=vector["content_type"])
    reason = vector.get("reason")
    if reason:
        balance = int(reason["balance"]) if "balance" in reason else None
        reason = DeclineReason(reason["code"], reason.get("key", ""), balance)
    assert request.compare(stored) == (vector["want"], reason)
    if vector.get("is_written"):
        salt = len('00112233445566778899aabbccddeeff"}')
        assert request.build_batch(reason)[0].value[:-salt] == value[:-salt]


def test_each_key_has_one_outcome(wallet: Wallet) -> None:
    applied = wallet.pay(1, 70, data={"order": 7})
    assert (applied.outcome, applied.receipt.balances) == ("applied", (30, 70))
    assert wallet.take_paths() == [BATCH]
    again = wallet.pay(1, 70, data={"order": 7.0})
    assert (again.outcome, again.seq, again.receipt) == ("applied_before", applied.seq, None)
    assert not again.amounts_unproven
    assert len(wallet.take_paths()) == 1 + wallet.reads_per_redelivery

    declined = wallet.pay(2, 70)
    reason = DeclineReason("bound_violated", f"{wallet.prefix}ann", 30)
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
        "reason": {"code": "bound_violated", "key": ann, "balance": "100"},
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
    ("count", "paths"), [(0, []), (WRITES_PER_LIST, [LIST]), (WRITES_PER_LIST + 2, [LIST, LIST])]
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
def test_lists_are_limited_in_bytes_and_operations(wallet: Wallet) -> None:
    sizes = 300_000, 300_000, 300_000, 1_100_000, 1, 1
    orders = [wallet.order(i, 1, data="x" * size) for i, size in enumerate(sizes)]
    assert outcomes(wallet.client.transfer_many(orders)) == ["applied"] * 6
    assert wallet.take_paths() == [LIST, BATCH, BATCH, LIST]
    for extra, paths in (0, [LIST]), (1, [BATCH, BATCH]):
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
    wallet.take_paths()
    assert outcomes(wallet.client.transfer_many(orders)) == ["applied_before", "declined"]
    assert wallet.pay(0, 71, subject=who).outcome == "conflict"
    assert not {LIST, BATCH} & set(wallet.take_paths())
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


@pytest.mark.parametrize(
    "handle",
    [
        lose_response,
        lambda _: problem(400, "bad_request"),
        lambda _: problem(503, "unavailable"),
        lambda call: replace(call.forward(), body=b"\0\0\0"),
    ],
    ids=["lost", "released node", "unavailable", "truncated"],
)
def test_failed_list_is_repeated_alone(wallet: Wallet, handle: Any) -> None:
    wallet.proxy.handle = on_path(LIST, handle)
    results = wallet.client.transfer_many([wallet.order(i, 40) for i in range(3)])
    assert outcomes(results) == ["applied", "applied", "declined"]
    listed, *later = wallet.proxy.calls
    keys = [call.headers["Idempotency-Key"] for call in later if call.target.startswith(BATCH)]
    assert keys[:3] == [write[2].decode() for write in split_list(listed.body)]
    assert wallet.balances() == [20, 80]


def test_rejection_after_a_lost_list_is_not_definite(wallet: Wallet) -> None:
    forbid = on_path(BATCH, lambda _: problem(403, "forbidden"))
    wallet.proxy.handle = lambda c: lose_response(c) if c.target.startswith(LIST) else forbid(c)
    results = wallet.client.transfer_many([wallet.order(i, 1) for i in range(2)])
    assert [type(result.error) for result in results] == [scribe.OutcomeUnknownError] * 2


def test_lost_responses_give_an_unknown_outcome(wallet: Wallet) -> None:
    wallet.proxy.handle = on_path(BATCH, lose_response)
    with pytest.raises(scribe.OutcomeUnknownError) as caught:
        wallet.pay(1, 70)
    assert caught.value.idempotency_key is None
    assert "idempotency_key" not in str(caught.value)
    wallet.proxy.handle = Call.forward
    assert wallet.pay(1, 70).outcome == "applied_before"

    # A decline is not reported before it is recorded.
    wallet.proxy.handle = on_path(
        BATCH, lambda c: c.forward() if b'"add"' in c.body else problem(403, "forbidden")
    )
    with pytest.raises(scribe.OutcomeUnknownError):
        wallet.pay(2, 70)
    assert wallet.balances() == [30, 70]


@one_kind
@pytest.mark.parametrize(
    ("reply", "count"),
    [(None, 10_000), (problem(503, ""), 300), (Reply(body=b"<html>Sign in</html>"), 300)],
    ids=["lost", "unavailable", "gateway"],
)
def test_an_outage_ends_the_call(wallet: Wallet, reply: Reply | None, count: int) -> None:
    wallet.proxy.handle = lambda _: reply
    results = wallet.client.transfer_many(wallet.order(i, 1) for i in range(count))
    assert wallet.take_paths() == [LIST, BATCH, BATCH]
    errors = [type(result.error) for result in results]
    assert set(errors[:WRITES_PER_LIST]) == {scribe.OutcomeUnknownError}
    assert set(errors[WRITES_PER_LIST:]) == {scribe.UnavailableError}


@verified
@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize(
    ("old", "new"),
    [
        (b'"amount":"10"', b'"amount":"11"'),
        (b',"min":"0"', b""),
        (b";kind=transfer", b""),
        (b'shop"', b'ann"'),
    ],
)
def test_altered_request_is_not_applied(wallet: Wallet, count: int, old: bytes, new: bytes) -> None:
    def alter(body: bytes) -> bytes:
        return body.replace(old, new) if b't/0"' in body else body

    wallet.proxy.handle = lambda call: alter_batches(call, alter).forward()
    results = wallet.client.transfer_many([wallet.order(i, 10) for i in range(count)])
    assert outcomes(results) == ["unknown", "applied", "applied"][:count]
    assert isinstance(results[0].error, scribe.OutcomeUnknownError)
    assert isinstance(results[0].error.__cause__, scribe.VerificationError)


@verified
@pytest.mark.parametrize("count", [1, 2])
def test_stripped_commitment_is_detected(wallet: Wallet, count: int) -> None:
    def strip(call: Call) -> Reply:
        call.headers.pop("X-Scribe-Commit", None)
        return call.forward()

    wallet.proxy.handle = strip
    results = wallet.client.transfer_many([wallet.order(i, 1) for i in range(count)])
    assert [type(result.error) for result in results] == [scribe.OutcomeUnknownError] * count


@pytest.mark.parametrize("wallet", ["unlimited"], indirect=True)
@pytest.mark.parametrize("signed", [False, True])
def test_stripped_condition_in_a_list_is_detected(wallet: Wallet, node: Node, signed: bool) -> None:
    wallet.pay(1, 1)

    def strip(body: bytes) -> bytes:
        return body.replace(b',"if_none_match":"*"', b"") if b't/1"' in body else body

    wallet.proxy.handle = lambda call: alter_batches(call, strip).forward()
    url, key = wallet.proxy.url, node.verifier_key
    with Client(url, verify=key, access_key=ADMIN, signed_answers=signed) as client:
        results = client.transfer_many([wallet.order(i, 1) for i in range(3)])
    assert outcomes(results) == ["applied", "unknown", "applied"]
    assert results[1].error
    assert isinstance(results[1].error.__cause__, scribe.VerificationError)


@verified
def test_altered_list_response_is_detected(wallet: Wallet) -> None:
    def alter_balance(call: Call) -> Reply:
        reply = call.forward()
        return replace(reply, body=reply.body.replace(b'["80","20"]', b'["80","21"]'))

    wallet.proxy.handle = on_path(LIST, alter_balance)
    results = wallet.client.transfer_many([wallet.order(i, 10) for i in range(3)])
    assert outcomes(results) == ["applied", "unknown", "applied"]

    def alter_proof(call: Call) -> Reply:
        reply = call.forward()
        return replace(reply, body=reply.body.replace(b"t/4", b"t/5", 1))

    wallet.proxy.handle = on_path(LIST, alter_proof)
    results = wallet.client.transfer_many([wallet.order(i, 10) for i in (3, 4)])
    assert [type(result.error) for result in results] == [scribe.OutcomeUnknownError] * 2


@verified
def test_list_without_proofs_is_proven_by_further_requests(wallet: Wallet) -> None:
    def omit_proofs(call: Call) -> Reply:
        reply = replace(call, target=LIST).forward()
        return replace(reply, body=b"\0\0\0" + reply.body)

    wallet.proxy.handle = on_path(LIST, omit_proofs)
    results = wallet.client.transfer_many([wallet.order(i, 10) for i in range(2)])
    assert [bool(r.receipt and r.receipt.committed and r.proven) for r in results] == [True] * 2
    assert BATCH not in wallet.take_paths()


@verified
@pytest.mark.parametrize("count", [1, 2])
@pytest.mark.parametrize(
    "fields",
    [
        {"status": 409, "code": "bound_violated", "op_index": 1, "balance": "0"},
        {"status": 412, "code": "precondition_failed", "op_index": 2},
        {"status": 412, "code": "precondition_failed", "op_index": 0},
    ],
    ids=["bound", "missing account", "record"],
)
def test_forged_rejection_is_not_recorded(wallet: Wallet, count: int, fields: Any) -> None:
    members = {"type": f"urn:scribe:problem:{fields['code']}", "rejections": 1}
    document, status = json.dumps(fields | members).encode(), fields["status"]

    def forge(call: Call) -> Reply:
        if call.target.startswith(LIST):
            body = b"\0\0\0" + encode(status, 0, 0, b"", document) * count
            return Reply(200, body, {"Content-Type": "application/vnd.scribe.writes"})
        if call.target.startswith(BATCH) and b'"add"' in call.body:
            return Reply(status, document, {"Content-Type": "application/problem+json"})
        return call.forward()

    wallet.proxy.handle = forge
    orders = [wallet.order(i, 10) for i in range(count)]
    assert outcomes(wallet.client.transfer_many(orders)) == ["unknown"] * count
    wallet.proxy.handle = Call.forward
    assert outcomes(wallet.client.transfer_many(orders)) == ["applied"] * count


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
