"""Account statements."""

import json
import os
from base64 import b64encode
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock

import httpx
import pytest

from proxy import Call, Proxy, Reply, problem
from scribe_ledger import (
    Add,
    Batch,
    Client,
    Delete,
    Entry,
    Put,
    StatementLine,
    VerificationError,
    _statement,
)
from scribe_ledger._io import run
from scribe_ledger._proofs.answer import encode_request
from scribe_ledger._proofs.binary import encode
from scribe_ledger._proofs.stateproof import View
from scribe_ledger.testing import Node, run_node

ADMIN = "scribe_" + "b" * 51 + "a"
BATCHES = "/v1/proof/answer?values=1"
MOST = 2**127 - 1
VECTORS = json.loads((Path(__file__).parents[2] / "testdata/statement_transfers.json").read_bytes())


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
    with Client(node.url, access_key=ADMIN) as admin:
        yield admin


@pytest.fixture(params=["all keys", "tenant"])
def secret(request: pytest.FixtureRequest, node: Node, prefix: str) -> str:
    if request.param == "all keys":
        return ADMIN
    fields = {"name": "k" + prefix[:16], "role": "reader", "prefixes": [prefix]}
    with httpx.Client(trust_env=False, auth=("admin", ADMIN), timeout=60) as http:
        return str(http.post(f"{node.url}/v1/admin/keys", json=fields).json()["key"])


@pytest.fixture
def verified(node: Node, proxy: Proxy, secret: str) -> Iterator[Client]:
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=node.verifier_key, access_key=secret) as client:
        yield client


def describe(lines: Iterable[StatementLine]) -> list[str]:
    return [
        f"{line.amount}={line.balance}"
        + "".join(f" {e.key[33:]}:{'erased' if e.erased else e.value!r}" for e in line.others)
        + " ..." * line.incomplete
        for line in lines
    ]


@pytest.mark.parametrize("verifies", [False, True])
def test_lines(node: Node, admin: Client, prefix: str, secret: str, verifies: bool) -> None:
    key, memo = prefix + "acct", prefix + "memo"
    admin.batch([Add(key, 100), Put(memo, "rent", subject="ann"), Add(f"x{prefix[1:]}fee", 1)])
    admin.batch([Add(key, -30), Delete(memo)])
    admin.delete(key)
    admin.put(key, "closed")
    admin.batch([Put(key, str(-MOST)), Put(prefix + "scan", bytes(32 << 10))])
    admin.batch([Put(key, str(MOST))] + [Add(prefix + "bank", 1)] * 100)
    want = [f"{2 * MOST}={MOST} ...", f"None={-MOST} scan:None ...", "None=None", "-70=0"]
    want += ["-30=70 memo:None", "100=100 memo:b'rent'" + " fee:b'1'" * (secret == ADMIN)]
    verify = node.verifier_key if verifies else None
    with Client(node.url, verify=verify, access_key=secret) as client:
        lines = list(client.statement(key))
        assert describe(lines) == want
        assert bool(lines[5].others[0].proven) == verifies
        assert lines[5].to_dict()["others"][0]["subject"] == "ann"
        for i, line in enumerate(lines):
            assert describe(client.statement(key, before=line.seq, limit=1)) == want[i + 1 : i + 2]
        start, end = lines[4].time, lines[1].time
        assert describe(client.statement(key, from_time=start, to_time=end)) == want[2:5]
        assert describe(client.statement(key, before=lines[0].seq, to_time=end)) == want[2:]
        assert describe(client.statement(key, to_time=end + timedelta(hours=1))) == want
        assert not [*client.statement(key, before=0), *client.statement(key, limit=0)]
        assert not list(client.statement(prefix + "none"))


def test_100_lines_take_two_requests(
    admin: Client, verified: Client, proxy: Proxy, prefix: str
) -> None:
    for i in range(1, 121):
        admin.batch(
            [Add(prefix + "acct", i), Put(prefix + "m", str(i), subject=f"{prefix}{i % 2}")]
        )
    admin.erase(prefix + "0")
    memos = {i: f"b'{i}'" if i % 2 else "'erased'" for i in range(120, 0, -1)}
    want = [f"{i}={i * (i + 1) // 2} m:{memo}" for i, memo in memos.items()]
    verified.get(prefix + "acct")
    proxy.calls.clear()
    assert describe(verified.statement(prefix + "acct", limit=100)) == want[:100]
    assert len(proxy.calls) == 2
    assert describe(verified.statement(prefix + "acct")) == want


def test_lies(admin: Client, verified: Client, proxy: Proxy, prefix: str, secret: str) -> None:
    key = prefix + "acct"
    seq = admin.batch([Add(key, 1234567), Put(prefix + "memo", "the rent")]).seq
    admin.put(prefix + "later", "x")
    assert describe(verified.statement(key)) == ["1234567=1234567 memo:b'the rent'"]
    batch, longer = encode(1, seq, 2), encode(1, seq, 3)
    for old, new in (b"1234567", b"7654321"), (b"the rent", b"the gift"), (batch, longer):

        def edit(call: Call, old: bytes = old, new: bytes = new) -> Reply:
            reply = call.forward()
            head, found, tail = reply.body.rpartition(old)
            reply.body = head + new * bool(found) + tail
            return reply

        proxy.handle = edit
        with pytest.raises(VerificationError, match=r"not match its record|cannot be in the batch"):
            next(verified.statement(key))

    def on_batches(handle: Callable[[Call], Reply]) -> None:
        proxy.handle = lambda call: handle(call) if call.target == BATCHES else call.forward()

    def include_nothing(call: Call) -> Reply:
        call.body = encode_request(0, View(), [], b"")
        call.headers["Content-Length"] = str(len(call.body))
        return call.forward()

    if secret == ADMIN:
        on_batches(include_nothing)
        with pytest.raises(VerificationError, match="lacks an entry"):
            next(verified.statement(key))
    on_batches(lambda call: replace(call, target="/v1/proof/answer").forward())
    assert describe(verified.statement(key)) == ["1234567=1234567 memo:None ..."]
    on_batches(lambda _: problem(409, "proof_unavailable"))
    assert describe(verified.statement(key)) == ["1234567=1234567 ..."]


def test_lines_name_their_transfer(
    admin: Client, verified: Client, prefix: str, secret: str
) -> None:
    key, outside = prefix + "acct", f"x{prefix}payout"
    payout = [Add(key, 100), *[Add(prefix + "bank", -1)] * 100]
    admin.transfer(outside, payout)
    admin.batch([Put(prefix + "memo", "x"), Add(key, 1)])
    admin.transfer(prefix + "sale", [Add(prefix + "bank", -1), Add(key, 1)], subject="ann")
    admin.transfer(prefix + "payout", payout, data="x" * (32 << 10))
    want = [prefix + "payout", prefix + "sale", None]
    assert [line.transfer_key for line in admin.statement(key)] == [*want, outside]
    lines = list(verified.statement(key))
    assert [line.transfer_key for line in lines] == [*want, outside if secret == ADMIN else None]
    assert (lines[0].others, lines[0].incomplete) == ((), True)


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_transfer_vectors(vector: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    now, fields = datetime.now(UTC), vector["line"]
    entry = Entry(fields["key"], fields["seq"], now, b"", 0, batch=Batch(**vector["batch"]))
    line = StatementLine(entry.seq, now, fields["amount"] and int(fields["amount"]), 0, entry)
    records = {
        r["seq"]: Entry(r["key"], r["seq"], now, r["value"].encode(), 0, False, r["content_type"])
        for r in vector["records"]
    }
    monkeypatch.setattr(_statement, "_fetch_included", AsyncMock(return_value=records))
    [completed] = run(_statement._add_others(Mock(), None, [line], BATCHES)).lines
    assert completed.transfer_key == vector["want"]


@pytest.mark.parametrize("verifies", [False, True])
def test_large_records_share_requests(
    node: Node, admin: Client, proxy: Proxy, prefix: str, secret: str, verifies: bool
) -> None:
    key, names = prefix + "acct", [f"{prefix}t/{i}" for i in range(4)]

    def pay(name: str, payees: int) -> None:
        adds = [Add(key, -payees), *[Add(prefix + "payee", 1)] * payees]
        assert admin.transfer(name, adds, data="x" * (32 << 10)).outcome == "applied"

    def check_statement(want: list[str] | list[None], gets: int) -> None:
        proxy.calls.clear()
        assert [line.transfer_key for line in client.statement(key)] == want[::-1]
        assert sum(call.target.startswith("/v1/get") for call in proxy.calls) == gets

    def alter_records(call: Call) -> Reply:
        reply = call.forward()
        if call.target.startswith("/v1/get"):
            reply.body = reply.body.replace(b"xxxx", b"yyyy")
        return reply

    for name, payees in zip(names, (1, 150, 1, 1500), strict=True):
        pay(name, payees)
    proxy.has_state_proofs = True
    verify = node.verifier_key if verifies else None
    with Client(proxy.url, verify=verify, access_key=secret) as client:
        check_statement(names, gets=1)
        admin.delete(names[0])
        admin.delete(names[1])
        check_statement(names, gets=1)
        pay(names[1], 2)  # The state of this record has neither of the deleted ones.
        check_statement([*names, names[1]], gets=2)
        proxy.handle = alter_records
        check_statement([None] * 5, gets=5)
