"""Verified calls with state proofs: their requests, their fallback, and tampered proofs."""

import asyncio
import os
import re
import time
from base64 import b64encode
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import httpx
import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import AsyncClient, Client, Entry, Put, VerificationError
from scribe_ledger._encoding import KeyRange
from scribe_ledger._proofs.binary import Proof, Question, Search
from scribe_ledger._proofs.query import check_state_query
from scribe_ledger._proofs.stateproof import ShownState, View
from scribe_ledger.testing import Node, run_node

STATE, INDEX = "POST /v1/proof/state", "GET /v1/proof/index/by-n"
KEYS = [f"k/{i:04}" for i in range(1200)]
LARGE = "x" * 40_000

type Read = Callable[[Client], Iterable[Entry | None]]
READS: dict[str, tuple[Read, int]] = {  # with the number of requests
    "get": (lambda c: [c.get("k/0007")], 1),
    "absent": (lambda c: [c.get("k/0007x")], 1),
    "deleted": (lambda c: [c.get("k/0003")], 1),
    "past": (lambda c: [c.get("k/0003", as_of=3)], 1),
    "encrypted": (lambda c: [c.get("m/secret")], 1),
    "many": (lambda c: c.get_many([*KEYS[:100], "none", "h"]), 1),
    "many in two parts": (lambda c: c.get_many(KEYS), 2),
    "many in the past": (lambda c: c.get_many(KEYS[:9], as_of=4), 1),
    "history": (lambda c: c.history("h"), 1),
    "history of nothing": (lambda c: c.history("none"), 1),
    "history in pages": (lambda c: c.history("h", page_size=4), 2),
    "range": (lambda c: c.range("k/00"), 1),
    "range in pages": (lambda c: c.range("k/", page_size=500), 3),
    "range with a limit": (lambda c: c.range("k/", limit=5), 1),
    "range of keys": (lambda c: c.range("k/00", keys_only=True), 1),
    "reverse": (lambda c: c.range("k/", reverse=True, page_size=500), 3),
    "reverse in the past": (lambda c: c.range("k/", reverse=True, as_of=20), 1),
}
MIXED_READS: dict[str, tuple[Read, str]] = {  # with the route that supplies the other values
    "large": (lambda c: [c.get("m/large")], "/v1/kv/"),
    "many": (lambda c: c.get_many(["m/a", "m/erased", "m/large", "m/secret"]), "/v1/kv/"),
    "history": (lambda c: c.history("m/large"), "/v1/history/"),
    "range": (lambda c: c.range("m/"), "/v1/range"),
    "reverse": (lambda c: c.range("m/", reverse=True), "/v1/range"),
    "keys": (lambda c: c.range("m/", keys_only=True), "/v1/range"),
    "query": (lambda c: c.query("by-n", eq=2), "/v1/kv/"),
}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node with two segments and a tail."""
    master_key = tmp_path_factory.mktemp("state") / "master.key"
    master_key.touch(0o600)
    master_key.write_bytes(b64encode(os.urandom(32)))
    with run_node("--master-key-file", str(master_key)) as node, Client(node.url) as client:
        for first in 0, 600:
            client.batch([Put(key, f"genuine {key}") for key in KEYS[first : first + 600]])
            for i in range(3):
                client.put("h", f"genuine {first + i}")
            httpx.post(f"{node.url}/v1/admin/seal", timeout=60).raise_for_status()
        client.add_index("by-n", prefix="d/", fields=["n"])
        client.batch([Put(f"d/{i}", json={"n": i // 3, "text": "genuine"}) for i in range(6)])
        client.put("d/large", f'{{"n":2,"text":"{LARGE}"}}')
        client.delete("k/0003")
        client.batch([Put("m/a", ""), Put("m/large", LARGE), Put("m/z", "last")])
        client.put("m/secret", "genuine", subject="alice")
        client.put("m/erased", "gone", subject="bob")
        client.erase("bob")
        yield node


@pytest.fixture
def client(node: Node, proxy: Proxy) -> Iterator[Client]:
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=node.verifier_key) as client:
        yield client


@pytest.fixture
def unproving(node: Node, proxy: Proxy) -> Iterator[Client]:
    """A client that knows of its writes only from their receipts."""
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=node.verifier_key, prove_writes=False) as client:
        yield client


def take_routes(proxy: Proxy) -> list[str]:
    routes = [f"{call.method} {call.target.partition('?')[0]}" for call in proxy.calls]
    proxy.calls.clear()
    return routes


def pin_the_past(name: str, client: Client, proxy: Proxy) -> None:
    """Spare a read as of a seq the request that shows that the ledger has reached the seq."""
    if "past" in name:
        list(client.entries(limit=1))
        proxy.calls.clear()


def forward_with(call: Call, body: bytes) -> Reply:
    headers = call.headers | {"Content-Length": str(len(body))}
    return replace(call, headers=headers, body=body).forward()


def describe(entries: Iterable[Entry | None]) -> list[Entry | None]:
    found = list(entries)
    assert all(e.proven and e.proven.guarantee == "current" for e in found if e)
    return [entry and replace(entry, proven=None) for entry in found]


def read_with_json(node: Node, read: Read) -> list[Entry | None]:
    with Proxy(node.url) as archive, Client(archive.url, verify=node.verifier_key) as client:
        return describe(read(client))


@pytest.mark.parametrize("name", READS)
def test_requests_of_a_read(name: str, client: Client, proxy: Proxy, node: Node) -> None:
    read, count = READS[name]
    pin_the_past(name, client, proxy)
    found = describe(read(client))
    assert take_routes(proxy) == [STATE] * count
    if name == "many in two parts":  # JSON proofs would need a request for each key.
        assert [entry.key for entry in found if entry] == KEYS[:3] + KEYS[4:]
    else:
        assert found == read_with_json(node, read)


@pytest.mark.parametrize("name", MIXED_READS)
def test_values_that_a_proof_omits(name: str, client: Client, proxy: Proxy, node: Node) -> None:
    read, route = MIXED_READS[name]
    assert describe(read(client)) == read_with_json(node, read)
    routes = take_routes(proxy)
    assert routes[0] in (STATE, INDEX)
    assert any(route in other for other in routes)
    with Client(node.url, verify=node.verifier_key, signed_answers=True) as signed:
        assert describe(read(signed)) == describe(read(client))


@pytest.mark.parametrize("name", READS)
def test_signed_answers_agree(name: str, client: Client, proxy: Proxy, node: Node) -> None:
    read, count = READS[name]
    with Client(proxy.url, verify=node.verifier_key, signed_answers=True) as signed:
        pin_the_past(name, signed, proxy)
        found = describe(read(signed))
        assert describe(read(signed)) == found  # with the segment records that it now holds
    assert take_routes(proxy) == ["POST /v1/proof/answer"] * count * 2
    assert found == describe(read(client))


def test_query(client: Client, proxy: Proxy) -> None:
    assert [e.key for e in client.query("by-n", eq=1, reverse=True, page_size=2)] == [
        f"d/{i}" for i in (5, 4, 3)
    ]
    proxy.calls.clear()
    assert [entry.key for entry in client.query("by-n", eq=0)] == ["d/0", "d/1", "d/2"]
    assert "view=" in proxy.calls[0].target
    # Tiles are read only if the node has appended entries of its own in the meantime.
    assert [route for route in take_routes(proxy) if "/tile/" not in route] == [INDEX]


def test_requests_of_writes(client: Client, proxy: Proxy, prefix: str) -> None:
    a, b = f"w/{prefix}a", f"w/{prefix}b"
    client.put(a, "0")  # The endpoint passes its check.
    proxy.calls.clear()
    for _ in range(3):
        seq = client.put(a, "1", prove=True).seq
    assert [call.method for call in proxy.calls] == ["PUT"] * 3
    proxy.calls.clear()
    seq = client.put(a, "2", if_seq=seq, prove=True).seq
    assert len(take_routes(proxy)) == 1
    client.batch([Put(a, "3", if_seq=seq), Put(b, "3", if_absent=True)], prove=True)
    assert take_routes(proxy) == ["POST /v1/batch"]

    def swap(tx: scribe.Transaction) -> None:
        for key, entry in zip((b, a), tx.get_many([a, b]), strict=True):
            assert entry
            tx.put(key, entry.text)

    client.transact(swap)
    assert take_routes(proxy) == [STATE, "POST /v1/batch"]


def test_view_omits_known_entries(client: Client, proxy: Proxy) -> None:
    proofs: list[Proof] = []

    def record(call: Call) -> Reply:
        proofs.append(Proof((reply := call.forward()).body))
        return reply

    proxy.handle = record
    assert describe([client.get("k/0001")]) == describe([client.get("k/0001")])
    first, second = ({record.seq for record, _ in proof.entries} for proof in proofs)
    assert first
    assert not first & second


def test_view_ends_with_its_era(client: Client, proxy: Proxy) -> None:
    trust = client._core._trust
    assert trust
    assert client.get("k/0001")

    def replace_pin(call: Call) -> Reply:
        if len(proxy.calls) == 2 and trust.pin:
            trust._start_era(trust.pin)
        return call.forward()

    proxy.handle = replace_pin
    assert client.get("k/0001")
    assert take_routes(proxy)[:3] == [STATE, STATE, "GET /v1/proof/latest/k%2F0001"]
    proxy.handle = Call.forward
    assert client.get("k/0001")
    assert Proof(proxy.calls[0].forward().body).entries


def test_threads_and_tasks_share_a_view(node: Node, prefix: str) -> None:
    client = Client(node.url, verify=node.verifier_key)

    def work(i: int) -> bool:
        seq = client.put(f"w/{prefix}{i}", "v").seq
        return [e and e.seq for e in client.get_many([f"w/{prefix}{i}", KEYS[0]])] == [seq, 0]

    async def gather() -> list[Entry | None]:
        async with AsyncClient(node.url, verify=node.verifier_key) as other:
            return await asyncio.gather(*(other.get(key) for key in KEYS[4:24]))

    with client, ThreadPoolExecutor(8) as pool:
        assert all(pool.map(work, range(32)))
    assert [entry and entry.key for entry in asyncio.run(gather())] == KEYS[4:24]


@pytest.mark.parametrize("name", ["history in pages", "range in pages", "reverse"])
def test_fallback_within_a_list(name: str, client: Client, proxy: Proxy) -> None:
    read, _ = READS[name]
    want, declined = describe(read(client)), problem(409, "proof_unavailable")
    proxy.calls.clear()
    proxy.handle = lambda c: declined if c.method == "POST" and proxy.calls[1:] else c.forward()
    assert describe(read(client)) == want


@pytest.mark.parametrize("name", ["get", "many", "history", "range"])
def test_full_proof_replaces_an_unsigned_answer(
    name: str, client: Client, proxy: Proxy, node: Node
) -> None:
    read, _ = READS[name]
    declined = problem(409, "cannot_sign")
    proxy.handle = lambda c: declined if c.target == "/v1/proof/answer" else c.forward()
    with Client(proxy.url, verify=node.verifier_key, signed_answers=True, attempts=1) as signed:
        found = list(read(signed))
    assert take_routes(proxy)[-1] == STATE
    assert not any(entry.proven.signed for entry in found if entry and entry.proven)
    assert describe(found) == describe(read(client))


@pytest.mark.parametrize("proof", ["state", "segments", "answer"])
def test_all_requests_of_a_stale_read_are_stale(proof: str, proxy: Proxy, node: Node) -> None:
    def read_linearizably(call: Call) -> Reply:
        """Serve the read without a lag, after which the client would ask the leader."""
        return replace(call, target=re.sub("[?&]consistency=stale", "", call.target)).forward()

    proxy.has_state_proofs, proxy.handle = proof != "segments", read_linearizably
    is_signed = proof == "answer"
    with Client(proxy.url, verify=node.verifier_key, signed_answers=is_signed, max_age=3600) as c:
        assert c.get("m/large", stale=True)
        assert c.get("k/0000", seq=0, stale=True)
        assert all(c.get_many(["m/a", "m/erased", "m/large"], stale=True))
        assert list(c.history("h", page_size=4, stale=True))
        assert list(c.range("m/", reverse=True, stale=True))
        assert list(c.query("by-n", eq=2, stale=True))
        assert list(c.entries("m/", stale=True))
        assert [call.target for call in proxy.calls if "consistency=stale" not in call.target] == []
        proxy.calls.clear()
        assert list(c.query("by-n", eq=0, stale=True, on_coverage=lambda _: c.get("h")))
        assert not all("consistency=stale" in call.target for call in proxy.calls)


def test_proxy_without_the_route(client: Client, proxy: Proxy) -> None:
    proxy.handle = lambda c: replace(c, target=re.sub("&view=.*", "", c.target)).forward()
    with pytest.raises(scribe.UnprovableError, match="no route for the proof"):
        list(client.query("by-n", eq=0))
    proxy.handle = lambda _: problem(404, "no_route")
    with pytest.raises(scribe.UnprovableError, match="no route for the proof"):
        client.get("h")


@pytest.mark.parametrize("name", ["get", "past", "encrypted", "many", "history", "range", "query"])
@pytest.mark.parametrize("lie", ["value", "truncated", "root"])
def test_altered_proof(name: str, lie: str, client: Client, proxy: Proxy) -> None:
    def alter(call: Call) -> Reply:
        reply = call.forward()
        body, proof = reply.body, Proof(reply.body)
        hashes = proof.hashes + [h for part in proof.parts for h in part.hashes]
        reply.body = {
            "value": body.replace(b"genuine", b"altered"),
            "truncated": body[:-1],
            "root": body.replace(hashes[-1], bytes(32)),
        }[lie]
        return reply

    pin_the_past(name, client, proxy)
    proxy.handle = alter
    with pytest.raises(VerificationError):
        list(client.query("by-n", eq=0) if name == "query" else READS[name][0](client))
    assert take_routes(proxy) in ([STATE], [INDEX])  # There is no fallback.


@pytest.mark.parametrize(
    ("name", "question"),
    [
        ("get", Question(keys=[b"k/0900"])),
        ("deleted", Question(3, keys=[b"k/0003"])),
        ("past", Question(keys=[b"k/0003"])),
        ("many", Question(keys=[b"k/0000"])),
        ("history", Question(history=b"k/0900")),
        ("range", Question(range=KeyRange(b"k/005", b"k/01"), limit=100)),
        ("reverse", Question(range=KeyRange(b"k/", b"k0"), limit=5)),
    ],
)
def test_proof_of_another_question(
    name: str, question: Question, client: Client, proxy: Proxy
) -> None:
    pin_the_past(name, client, proxy)
    proxy.handle = lambda call: forward_with(call, question.encode(0, b""))
    with pytest.raises(VerificationError):
        list(READS[name][0](client))
    assert take_routes(proxy) == [STATE]


@pytest.mark.parametrize("is_query", [False, True])
def test_replayed_proof(is_query: bool, unproving: Client, proxy: Proxy, prefix: str) -> None:
    client = unproving

    def read() -> object:
        return list(client.query("by-n", eq=9)) if is_query else client.get(f"w/{prefix}")

    assert not read()
    saved = proxy.calls[0].forward()
    client.put(f"w/{prefix}", "new")
    proxy.handle = lambda c: (
        saved if c.target.startswith(("/v1/proof/s", "/v1/proof/i")) else c.forward()
    )
    with pytest.raises(VerificationError, match="too few entries"):
        read()


def test_query_without_the_oldest_segment(node: Node) -> None:
    proof = Proof(httpx.get(f"{node.url}/v1/proof/index/by-n?eq=0&view=", timeout=60).content)
    search = Search("by-n", ("0",), "", "", history=False)
    assert len(check_state_query(ShownState(proof, View()), search, proof.size).results) == 3
    proof.parts.pop()
    with pytest.raises(VerificationError, match="do not reach the start"):
        check_state_query(ShownState(proof, View()), search, proof.size)


def test_key_filter(scribe_node: Node) -> None:
    node, parts = scribe_node, []

    def record(call: Call) -> Reply:
        parts.extend(Proof((reply := call.forward()).body).parts)
        return reply

    with Client(node.url) as writer:
        for first in 0, 600:
            writer.batch([Put(key, "v") for key in KEYS[first : first + 600]])
    httpx.post(f"{node.url}/v1/admin/seal", timeout=60).raise_for_status()
    with Proxy(node.url) as proxy, Client(proxy.url, verify=node.verifier_key) as client:
        proxy.has_state_proofs, proxy.handle = True, record
        while not any(part.blocks for part in parts):  # The node records the filter on demand.
            assert len(proxy.calls) < 1200
            assert client.get("absent") is None
            time.sleep(0.05)
        found = client.get_many(key + suffix for key in KEYS[:500] for suffix in ("", "x"))
        assert [entry and entry.seq for entry in found] == [
            s for i in range(500) for s in (i, None)
        ]


def test_removed_condition(client: Client, proxy: Proxy) -> None:
    def remove(call: Call) -> Reply:
        return forward_with(call, call.body.replace(b',"if_none_match":"*"', b""))

    client.put("w/taken", "v")
    proxy.handle = remove
    with pytest.raises(scribe.OutcomeUnknownError, match="although a condition failed"):
        client.batch([Put(key, "v", if_absent=True) for key in ("w/free", "w/taken")], prove=True)
