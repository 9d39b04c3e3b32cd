"""Verified calls with an access key that is limited to prefixes, and proofs of writes."""

import asyncio
import json
import os
from base64 import b64encode
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import patch

import httpx
import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import Add, AsyncClient, Client, Entry, Put, VerificationError
from scribe_ledger._proofs.answer import parse_response
from scribe_ledger._proofs.binary import encode
from scribe_ledger.testing import Node, run_node

ADMIN = "scribe_" + "b" * 51 + "a"
ANSWER = "/v1/proof/answer"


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
        admin.add_index("tags", fields=["tags"], prefix="t/")
        admin.put("t/other", json={"tags": "a"})
        yield admin


def add_key(node: Node, *prefixes: str, **more: Any) -> str:
    fields = {"name": "k" + os.urandom(8).hex(), "role": "writer", "prefixes": prefixes} | more
    with httpx.Client(trust_env=False, auth=("admin", ADMIN), timeout=60) as http:
        return str(http.post(f"{node.url}/v1/admin/keys", json=fields).json()["key"])


@pytest.fixture
def own(prefix: str, admin: Client) -> str:
    """A prefix with three documents."""
    tags = {"1": ["a", "z"], "2": "m", "3": "b"}
    admin.batch([Put(f"t/{prefix}{key}", json={"tags": tags[key]}) for key in tags])
    return f"t/{prefix}"


@pytest.fixture
def tenant(node: Node, proxy: Proxy, own: str) -> Iterator[Client]:
    proxy.has_state_proofs = True
    secret = add_key(node, own, "unused/")
    with Client(proxy.url, verify=node.verifier_key, access_key=secret, max_age=3600) as client:
        yield client


def names(entries: Iterable[Entry | None]) -> str:
    listed = list(entries)
    assert all(
        e.proven and e.proven.guarantee == "current" and e.proven.signed for e in listed if e
    )
    return "".join(entry.key[-1] if entry else "-" for entry in listed)


def alter(proxy: Proxy, path: str, change: Callable[[Call], object]) -> None:
    def handle(call: Call) -> Reply:
        if call.target.startswith(path):
            change(call)
            call.headers["Content-Length"] = str(len(call.body))
        return call.forward()

    proxy.handle = handle


def take_routes(proxy: Proxy) -> list[str]:
    routes = [call.target.partition("?")[0] for call in proxy.calls]
    proxy.calls.clear()
    return routes


def test_reads(tenant: Client, own: str) -> None:
    past = tenant.put(own + "4", "not JSON")
    assert past.time
    tenant.delete(own + "3")
    assert names(tenant.get_many([own + "1", own + "3", own + "9"])) == "1--"
    assert names(tenant.range(page_size=1)) == "124"
    assert names(tenant.range(own, reverse=True, page_size=2)) == "421"
    assert names(tenant.history(own + "3", page_size=1)) == "33"
    assert names(tenant.entries()) == "12343"
    assert names(tenant.entries(own, from_time=past.time)) == "43"
    for as_of in past.seq, past.time:
        assert names([tenant.get(own + "3", as_of=as_of)]) == "3"
        assert names(tenant.range(as_of=as_of)) == "1234"
        assert names(tenant.query("tags", as_of=as_of, page_size=1, allow_incomplete=True)) == "132"
    assert names(tenant.range(as_of=past.time + timedelta(days=1))) == "124"
    assert tenant.get(own + "1", as_of=past.time - timedelta(days=1)) is None
    assert (
        names(tenant.query("tags", history=True, reverse=True, page_size=2, allow_incomplete=True))
        == "123"
    )
    assert len(tenant.evidence(own, history=True).records) == 5
    claim = tenant.evidence(index="tags", eq="a", allow_incomplete=True).claim
    assert isinstance(claim, scribe.IndexClaim)
    assert (claim.limited_to, claim.coverage) == ((own,), scribe.IndexCoverage(1, True))


def test_reads_take_one_request_and_append_nothing(tenant: Client, own: str, proxy: Proxy) -> None:
    last = tenant.put(own + "4", "", subject="eve", if_absent=True, prove=True)
    proxy.calls.clear()
    for as_of in None, last.seq, last.time:
        assert names([tenant.get(own + "4", as_of=as_of)]) == "4"
        assert names(tenant.get_many([own + "1", own + "9"], as_of=as_of)) == "1-"
        assert names(tenant.range(as_of=as_of)) == "1234"
        assert names(tenant.history(own + "1", as_of=as_of)) == "1"
        assert names(tenant.query("tags", eq="a", as_of=as_of, allow_incomplete=True)) == "1"
        assert take_routes(proxy) == [ANSWER] * 5
    assert names(tenant.entries(page_size=3)) == "1234"
    assert names([tenant.get(own + "1", stale=True)]) == "1"
    tenant.transact(lambda tx: tx.get(own + "1"))
    assert take_routes(proxy) == [ANSWER] * 4
    assert tenant.put("unused/without an index row", "").seq == last.seq + 1


@pytest.mark.parametrize("is_tenant", [True, False])
def test_requests_of_writes(node: Node, proxy: Proxy, own: str, is_tenant: bool) -> None:
    def pay(name: str) -> None:
        event = Put(own + name, "paid", subject="eve", if_absent=True)
        ops = [Add(own + "a", -1), Add(own + "b", 1), event, Put(own + "s", "inherits")]
        proven = client.batch(ops, prove=True).proven
        assert proven
        assert (proven.guarantee, proven.signed) == ("current", is_tenant)

    def detach(call: Call) -> Reply:
        reply = call.forward()
        if call.target.startswith("/v1/batch"):
            reply.body = json.dumps(json.loads(reply.body) | {"answer": "", "state": ""}).encode()
        return reply

    proxy.has_state_proofs, secret = True, add_key(node, own) if is_tenant else ADMIN
    with Client(proxy.url, verify=node.verifier_key, access_key=secret) as client:
        client.put(own + "s", "1", subject="eve", prove=True)
        assert list(client.query("tags", eq="a", allow_incomplete=True))
        for_check = "/checkpoint", "/v1/proof/consistency"
        assert len([route for route in take_routes(proxy) if route not in for_check]) <= 4
        client.put(own + "s", "3", if_seq=client.put(own + "s", "2").seq, prove=True)
        client.add(own + "a", 5, prove=True)
        pay("first")
        assert len(take_routes(proxy)) == 4
        with client.writer(flush_interval=None) as writer:
            for i in range(1000):
                writer.put(f"{own}e/{i}", "event", subject=f"user {i % 3}")
        assert take_routes(proxy) == ["/v1/stream", ANSWER]
        proxy.handle = detach
        pay("second")
        assert take_routes(proxy)[1:] == [ANSWER, ANSWER if is_tenant else "/v1/proof/state"]
        alter(proxy, "/v1/batch", lambda c: setattr(c, "body", c.body.replace(b'"-1"', b'"-2"')))
        with pytest.raises(scribe.OutcomeUnknownError, match="does not match the request"):
            pay("third")

        def alter_uncommitted(call: Call) -> Reply | None:
            """Without a commitment, only the sum reveals the other amount."""
            call.headers.pop("X-Scribe-Commit", None)
            return alter_amount(call)

        alter_amount, proxy.handle = proxy.handle, alter_uncommitted
        with pytest.raises(scribe.OutcomeUnknownError, match="preceding version"):
            pay("fourth")


def test_writes(tenant: Client, admin: Client, own: str) -> None:
    seen: list[str] = []

    def count(tx: scribe.Transaction) -> None:
        seen.append(names(tx.range(own)))
        if len(seen) == 1:
            admin.put(own + "4", "")
        tx.put(own + "5", "")

    tenant.transact(count)
    assert seen == ["123", "1234"]
    receipt = tenant.batch([Put(f"{own}b{i}", "", if_absent=True) for i in range(20)], prove=True)
    assert receipt.proven
    assert receipt.proven.guarantee == "current"


def test_watch(node: Node, admin: Client, own: str) -> None:
    erasures: list[scribe.Erasure] = []

    async def follow(secret: str) -> str:
        async with AsyncClient(node.url, verify=node.verifier_key, access_key=secret) as client:
            seen = []
            async for entry in client.watch(own, from_seq=0, limit=5, on_erasure=erasures.append):
                seen.append(entry)
                if len(seen) == 3:
                    await client.put(own + "4", "", subject="ada")
                    admin.erase("ada")
                    await client.put(own + "5", "")
            return names(seen)

    assert asyncio.run(follow(add_key(node, own))) == "12345"
    assert erasures


def test_subjects_of_a_tenant(node: Node, admin: Client, own: str) -> None:
    secret = add_key(node, own, tenant="acme", manage_subjects=True)
    with Client(node.url, verify=node.verifier_key, access_key=secret) as client:
        client.put(own + "4", "", subject="bob")
        admin.put(own + "5", "", subject="bob")
        erased = client.erase("bob").subject_id
        assert admin.describe_subject("bob", tenant="acme").subject_id == erased
        assert [entry.key for entry in client.range() if entry.erased] == [own + "4", own + "5"]


def test_erasure_reports_what_it_leaves(
    node: Node, admin: Client, own: str, caplog: pytest.LogCaptureFixture
) -> None:
    seq = admin.put(own + "4", "", subject="cy").seq  # before the tenant exists
    add_key(node, own, tenant="late")
    admin.put(own + "5", "", subject="cy")
    shared = admin.describe_subject("cy").subject_id
    left = admin.erase("cy", tenant="late").left
    assert left == scribe.Namesakes((scribe.Namesake(shared, None, 1, seq, own + "4"),), None)
    assert "leaves readable values" in caplog.text
    assert admin.erase("cy").left is None


def test_erasure_in_several_tenants(node: Node, admin: Client, own: str) -> None:
    for tenant in "left", "right":
        add_key(node, own + tenant, tenant=tenant, partial_prefix=True)
        admin.put(own + tenant + "/1", "", subject="di")
    with pytest.raises(scribe.ServerError, match="all_prefixes"):
        admin.erase("di")
    assert admin.erase("di", all_prefixes=True).left is None
    erased = [entry.key for entry in admin.range(own) if entry.erased]
    assert erased == [own + "left/1", own + "right/1"]


def test_other_prefixes(tenant: Client, node: Node, proxy: Proxy, own: str) -> None:
    narrow = {"Authorization": "Bearer " + add_key(node, own + "1", partial_prefix=True)}
    alter(proxy, ANSWER, lambda call: call.headers.update(narrow))
    for entries in tenant.range(), tenant.entries(own), tenant.query("tags"):
        with pytest.raises(VerificationError, match="only a part of the requested keys"):
            list(entries)
    alter(proxy, "/v1/proof/index/", lambda call: call.headers.update(narrow))
    with pytest.raises(VerificationError, match="only a part of the requested keys"):
        tenant.evidence(index="tags")
    alter(proxy, ANSWER, lambda call: call.headers.update(Authorization="Bearer " + ADMIN))
    with pytest.raises(VerificationError, match="another access key"):
        tenant.get(own + "1")


def test_replayed_or_unsigned_answer(tenant: Client, proxy: Proxy, own: str) -> None:
    assert tenant.get(own + "1")
    saved = proxy.calls[-1].forward()
    proxy.handle = lambda call: saved if call.target == ANSWER else call.forward()
    with pytest.raises(VerificationError, match="signature is invalid"):
        tenant.get(own + "1")
    saved.body = saved.body.removesuffix(encode(parse_response(saved.body).signatures)) + b"\0"
    with pytest.raises(VerificationError, match="unsigned"):
        tenant.get(own + "1")


def test_never_goes_back(node: Node, proxy: Proxy, own: str) -> None:
    def move_receipt(call: Call) -> Reply:
        fields = json.loads((reply := call.forward()).body) | {"first_seq": 1 << 40}
        return replace(reply, body=json.dumps(fields).encode())

    key, secret = node.verifier_key, add_key(node, own, "unused/")
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=key, access_key=secret, prove_writes=False) as tenant:
        proxy.handle = move_receipt
        tenant.batch([Put(own + "4", "")])
        proxy.handle = Call.forward
        for stale in False, True:
            with pytest.raises(scribe.RollbackError):
                tenant.get(own + "1", stale=stale)


def test_threads_share_a_state_file(node: Node, own: str, tmp_path: Path) -> None:
    def work(i: int) -> bool:
        seq = (client := (a, b)[i % 2]).add(own + "n", 1, prove=i % 3 == 0).seq
        return bool((entry := client.get(own + "n", stale=True)) and entry.seq >= seq)

    options: dict[str, Any] = {"access_key": add_key(node, own), "state_file": tmp_path / "state"}
    a, b = (Client(node.url, verify=node.verifier_key, **options) for _ in range(2))
    with a, b, ThreadPoolExecutor(6) as pool:
        assert all(pool.map(work, range(24)))


@pytest.mark.parametrize("has_neighbors", [False, True])
def test_cannot_sign(node: Node, proxy: Proxy, own: str, has_neighbors: bool) -> None:
    secret, declined = (
        add_key(node, own, neighbor_proofs=has_neighbors),
        problem(409, "cannot_sign"),
    )
    with Client(proxy.url, verify=node.verifier_key, access_key=secret, attempts=1) as client:
        proxy.handle = lambda c: declined if 1 < len(proxy.calls) < 9 else c.forward()
        assert names([client.get(own + "1")]) == "1"
        proxy.calls.clear()
        proxy.handle = lambda c: declined if c.target == ANSWER else c.forward()
        if has_neighbors:
            assert [e.proven and e.proven.signed for e in client.range(own)] == [False] * 3
            assert client.get(own + "9") is None
        else:
            with pytest.raises(scribe.UnprovableError, match="signing key"):
                client.get(own + "1")
        assert take_routes(proxy).count(ANSWER) == 33


@pytest.mark.parametrize("denial", [problem(403, "forbidden"), problem(404, "no_route")])
def test_no_downgrade(tenant: Client, proxy: Proxy, own: str, denial: Reply) -> None:
    proxy.handle = lambda call: denial if call.target == ANSWER else call.forward()
    with pytest.raises(scribe.UnprovableError):
        tenant.get(own + "1")
    assert take_routes(proxy) == ["/v1/proof/access", ANSWER]


@pytest.mark.parametrize("secret", [None, ADMIN])
def test_gateway_needs_consent(node: Node, proxy: Proxy, own: str, secret: str | None) -> None:
    added, proxy.has_state_proofs = {"Authorization": "Bearer " + add_key(node, own)}, True
    alter(proxy, "/", lambda call: call.headers.update(added))
    options: dict[str, Any] = {"verify": node.verifier_key, "access_key": secret}
    with Client(proxy.url, **options) as client, pytest.raises(scribe.UnprovableError):
        client.get(own + "1")
    assert ANSWER not in take_routes(proxy)
    with Client(proxy.url, signed_answers=True, **options) as client:
        assert names(client.range(own)) == "123"
        with pytest.raises(scribe.UnprovableError, match="only some prefixes"):
            list(client.range(""))


def test_history_that_continues_with_answers_is_signed(
    node: Node, admin: Client, own: str, tmp_path: Path
) -> None:
    admin.put(own + "1", "second")
    with httpx.Client(trust_env=False, auth=("admin", ADMIN), timeout=60) as http:
        # A state proof has all versions in the tail, whatever the size of the page.
        http.post(f"{node.url}/v1/admin/seal").raise_for_status()
    secret = tmp_path / "secret"
    secret.write_text(ADMIN)
    with (
        Proxy(node.url) as proxy,
        Client(proxy.url, verify=node.verifier_key, access_key=secret) as client,
    ):
        proxy.has_state_proofs = True
        versions = client.history(own + "1", page_size=1)
        newest = next(versions)
        assert newest.proven
        assert not newest.proven.signed
        secret.write_text(add_key(node, own))
        while ANSWER not in take_routes(proxy):  # The client rereads the file after a while.
            assert client.get(own + "2")
        older = list(versions)
        assert take_routes(proxy) == [ANSWER]
        assert names(older) == "1"


def test_unlimited_range_as_of_a_time_uses_a_state_proof(
    node: Node, proxy: Proxy, own: str
) -> None:
    proxy.has_state_proofs = True
    later = datetime.now(UTC) + timedelta(minutes=1)
    with Client(proxy.url, verify=node.verifier_key, access_key=ADMIN) as client:
        assert list(client.range(own, as_of=later)) == list(client.range(own))
    routes = take_routes(proxy)
    assert "/v1/proof/state" in routes
    assert "/v1/proof/range" not in routes


@pytest.mark.parametrize("signs_first", [True, False])
def test_signed_size_makes_a_range_signed(
    node: Node, proxy: Proxy, own: str, signs_first: bool
) -> None:
    """The server signs only the first answer, or only one after the client has turned away."""
    signed: list[Call] = []

    def sign_once(call: Call) -> Reply:
        if call.target != ANSWER:
            return call.forward()
        is_first = len(proxy.calls) <= 2  # The proof of the access key precedes it.
        is_after_first_search = sum(c.target == ANSWER for c in proxy.calls) > 33
        if signed or not (is_first if signs_first else is_after_first_search):
            return problem(409, "cannot_sign")
        signed.append(call)
        return call.forward()

    proxy.handle, proxy.has_state_proofs = sign_once, True
    later = datetime.now(UTC) + timedelta(minutes=1)
    options: dict[str, Any] = {"access_key": ADMIN, "signed_answers": True, "attempts": 1}
    with Client(proxy.url, verify=node.verifier_key, **options) as client:
        entries = list(client.range(own, as_of=later, page_size=1))
    assert bool(signed) == signs_first
    assert [e.proven and e.proven.signed for e in entries] == [signs_first] * 3
    assert take_routes(proxy).count(ANSWER) == 33 + signs_first


def test_old_stale_answer_is_repeated(tenant: Client, proxy: Proxy, own: str) -> None:
    with patch("scribe_ledger._answers.is_recent", side_effect=[False, True]):
        assert tenant.get(own + "1", stale=True)
    assert [call.target for call in proxy.calls[1:]] == [ANSWER + "?consistency=stale", ANSWER]


@pytest.mark.parametrize("is_signed", [False, True])
def test_lists_agree_with_plain_ones(node: Node, admin: Client, own: str, is_signed: bool) -> None:
    def describe(client: Client) -> object:
        listed = (
            *client.range(own, filter="n > 0", keys_only=True),
            *client.query("tags", eq="m", allow_incomplete=True),
        )
        return [(entry.subject, entry.batch) for entry in listed]

    admin.put(own + "4", json={"n": 1}, subject="eve")
    with Client(
        node.url, verify=node.verifier_key, access_key=ADMIN, signed_answers=is_signed
    ) as c:
        assert describe(c) == describe(admin)
