"""Verified calls with an access key that is limited to prefixes, and other uses of extracts."""

import asyncio
import os
from base64 import b64encode
from collections.abc import Callable, Iterable, Iterator
from datetime import timedelta
from typing import Any
from urllib.parse import parse_qsl, urlencode

import httpx
import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import AsyncClient, Client, Entry, Put, VerificationError
from scribe_ledger._proofs.binary import Question, Reader
from scribe_ledger.testing import Node, run_node

ADMIN = "scribe_" + "b" * 51 + "a"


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
    assert all(e.proven and e.proven.guarantee == "current" for e in listed if e)
    return "".join(entry.key[-1] if entry else "-" for entry in listed)


def alter(proxy: Proxy, path: str, change: Callable[[Call], object]) -> None:
    def handle(call: Call) -> Reply:
        if call.target.startswith(path):
            change(call)
            call.headers["Content-Length"] = str(len(call.body))
        return call.forward()

    proxy.handle = handle


def alter_query(proxy: Proxy, path: str, params: dict[str, object]) -> None:
    def change(call: Call) -> None:
        route, _, query = call.target.partition("?")
        call.target = f"{route}?{urlencode(dict(parse_qsl(query)) | params)}"

    alter(proxy, path, change)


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
        assert names(tenant.query("tags", as_of=as_of, page_size=1)) == "132"
    assert names(tenant.range(as_of=past.time + timedelta(days=1))) == "124"
    assert tenant.get(own + "1", as_of=past.time - timedelta(days=1)) is None
    assert names(tenant.query("tags", history=True, reverse=True, page_size=2)) == "123"
    assert len(tenant.evidence(own, history=True).records) == 5
    claim = tenant.evidence(index="tags", eq="a").claim
    assert isinstance(claim, scribe.IndexClaim)
    assert (claim.limited_to, claim.coverage) == ((own,), scribe.IndexCoverage(1, True))


def test_repeated_reads_append_nothing(tenant: Client, own: str, proxy: Proxy) -> None:
    first = tenant.get(own + "1")
    proxy.calls.clear()
    second = tenant.get(own + "2")
    assert first
    assert second
    assert first.proven == second.proven
    assert [call.target for call in proxy.calls] == ["/v1/proof/extract"]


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
        assert [entry.key for entry in client.range() if entry.erased] == [own + "4"]


def test_narrower_extracts(tenant: Client, node: Node, proxy: Proxy, own: str) -> None:
    narrow = {"Authorization": "Bearer " + add_key(node, own + "1")}
    reads: dict[str, Callable[[], object]] = {
        "/v1/proof/extract": lambda: list(tenant.range()),
        "/v1/proof/changes": lambda: list(tenant.entries(own)),
        "/v1/proof/index/": lambda: list(tenant.query("tags")),
        "/v1/proof/index/tags": lambda: tenant.evidence(index="tags"),
    }
    for path, read in reads.items():
        alter(proxy, path, lambda call: call.headers.update(narrow))
        with pytest.raises(VerificationError, match="only a part of the requested keys"):
            read()


def test_earlier_states(tenant: Client, admin: Client, proxy: Proxy, own: str) -> None:

    def lower_size(call: Call) -> Reply:
        reply = call.forward()
        if call.target == "/v1/proof/extract":
            reader = Reader(reply.body)
            _ = reader.take(1), reader.take_bytes(), reader.take_hashes(), reader.take_bytes()
            start, _ = reader.offset, reader.take_uint()
            reply.body = reply.body[:start] + b"\x01" + reply.body[reader.offset :]
        return reply

    proxy.handle = lower_size
    with pytest.raises(VerificationError, match="another state"):
        tenant.get(own + "1")
    old = Question(keys=[f"{own}2".encode()]).encode(0, b"")  # answered from the same extract
    seq = admin.put(own + "1", "newer", prove=True).seq
    alter(proxy, "/v1/proof/extract", lambda call: setattr(call, "body", old))
    with pytest.raises(VerificationError, match="too few entries"):
        tenant.get(own + "1", as_of=seq)


def test_other_questions(tenant: Client, proxy: Proxy, own: str) -> None:
    last = tenant.put(own + "4", "")
    alter_query(proxy, "/v1/entries", {"prefix": own + "2"})
    with pytest.raises(VerificationError, match="omits an entry"):
        list(tenant.entries(own))
    alter_query(proxy, "/v1/proof/changes", {"from": last.seq})
    with pytest.raises(VerificationError, match="other changes"):
        list(tenant.entries(own))
    alter_query(proxy, "/v1/proof/changes", {"as_of_time": "2001-01-01T00:00:00Z"})
    with pytest.raises(VerificationError, match="precede the time"):
        list(tenant.range(own, as_of=last.time))
    for name in "eq", "to", "history", "reverse":
        alter_query(proxy, "/v1/proof/index/", {name: 1})
        with pytest.raises(VerificationError, match="another query"):
            list(tenant.query("tags"))


@pytest.mark.parametrize("denial", [problem(403, "forbidden"), problem(404, "no_route")])
def test_no_downgrade(tenant: Client, proxy: Proxy, own: str, denial: Reply) -> None:
    proxy.handle = lambda call: denial if call.target == "/v1/proof/extract" else call.forward()
    with pytest.raises(scribe.UnprovableError):
        tenant.get(own + "1")


def test_unlimited_key_skips_far(node: Node, admin: Client, proxy: Proxy, own: str) -> None:
    first = admin.batch([Put(f"busy/{i}", "") for i in range(4200)]).seq
    last = admin.put(own + "4", "").seq
    with Client(proxy.url, verify=node.verifier_key, access_key=ADMIN) as client:
        for from_seq, proxy.has_state_proofs, has_bundles in (
            (first, True, False),
            (first, False, True),
            (last, True, True),
        ):
            proxy.calls.clear()
            assert names(client.entries(own, from_seq=from_seq)) == "4"
            assert any("/tile/" in call.target for call in proxy.calls) == has_bundles
