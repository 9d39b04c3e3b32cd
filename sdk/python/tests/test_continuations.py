"""A verified list keeps to the state and the history of the call that it continues."""

import json
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlencode

import pytest

from proxy import Call, Proxy, Reply
from scribe_ledger import (
    Checkpoint,
    Client,
    Entry,
    InconclusiveError,
    IndexCoverage,
    ProtocolError,
    Put,
    RollbackError,
    ServerError,
    UnprovableError,
    VerificationError,
)
from scribe_ledger._answers import Answers
from scribe_ledger._encoding import seq_after
from scribe_ledger._proofs.anchor import check_leaf, split_next_to
from scribe_ledger._proofs.origin import is_successor
from scribe_ledger.testing import Node, run_node

VECTORS = json.loads((Path(__file__).parents[2] / "testdata/anchors.json").read_bytes())
LISTS: dict[str, Callable[..., Iterator[Entry]]] = {
    "range": lambda client, **options: client.range("a/", **options),
    "reverse range": lambda client, **options: client.range("a/", reverse=True, **options),
    "history": lambda client, **options: client.history("a/h", **options),
    "reverse history": lambda client, **options: client.history("a/h", reverse=True, **options),
    "query": lambda client, **options: client.query("tags", eq="m", **options),
}
FEEDS: dict[str, Callable[..., Iterator[Any]]] = {
    "entries": lambda client, **options: client.entries("a/", **options),
    "watch": lambda client, **options: client.watch("a/", **options),
    "watch_batches": lambda client, **options: client.watch_batches("a/", **options),
}
type Connect = Callable[[], Client]


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    """A node whose origin has the form that a restore gives."""
    with (
        run_node("--signing-origin", "example.com/ledger/0123abcd") as node,
        Client(node.url) as admin,
    ):
        admin.add_index("tags", prefix="a/", fields=["tags"])
        for i in range(4):
            admin.put(f"a/{i}", json={"tags": "m"})
            admin.put("a/h", json={"tags": "h"})
        yield node


@pytest.fixture(params=["state proofs", "segment proofs", "signed answers"])
def connect(request: pytest.FixtureRequest, node: Node, proxy: Proxy) -> Iterator[Connect]:
    """Returns a new client, which has no pin."""
    proxy.has_state_proofs = request.param != "segment proofs"
    is_signed = request.param == "signed answers"
    with ExitStack() as stack:
        yield lambda: stack.enter_context(
            Client(proxy.url, verify=node.verifier_key, signed_answers=is_signed)
        )


def with_params(call: Call, **changes: object) -> Call:
    path, _, query = call.target.partition("?")
    params = {k: v for k, v in (dict(parse_qsl(query)) | changes).items() if v is not None}
    return replace(call, target=f"{path}?{urlencode(params)}")


def forward(call: Call) -> Reply:
    """End a watch with the ledger, because the proxy reads each response in full."""
    if call.target.startswith("/v1/watch"):
        with Client(call.upstream) as client:
            *_, last = client.entries(keys_only=True)
        call = with_params(call, until=last.seq + 1)
    return call.forward()


def drop_positions(call: Call) -> Reply:
    call.headers.pop("X-Scribe-If-Position", None)
    path, _, query = call.target.partition("?")
    if path in ("/v1/entries", "/v1/watch") and (after := dict(parse_qsl(query)).get("cursor")):
        call = with_params(call, cursor=None, **{"from": seq_after(after)})
    return forward(call)


def of_another_history(position: str) -> str:
    return position[:-16] + "0" * 16


@pytest.mark.parametrize("vector", VECTORS["successors"], ids=lambda vector: vector["origin"])
def test_successors(vector: dict[str, Any]) -> None:
    assert is_successor(vector["origin"]) == vector["want"]


@pytest.mark.parametrize("vector", VECTORS["leaves"], ids=lambda vector: vector["name"])
def test_leaves(vector: dict[str, Any]) -> None:
    seq, under = vector["seq"], Checkpoint("", vector["size"], bytes.fromhex(vector["root"]), "")
    response = json.dumps(vector | {"to": under.size})
    assert split_next_to(seq, under.size) == vector["from"]
    if vector["want"]:
        assert check_leaf(response, seq, under).hex() == vector["want"]
    else:
        with pytest.raises(VerificationError):
            check_leaf(response, seq, under)


@pytest.mark.parametrize("name", LISTS)
def test_a_state_before_the_cursor_is_inconclusive(connect: Connect, name: str) -> None:
    [first] = LISTS[name](connect(), limit=1)
    assert first._cursor
    later = first._cursor._replace(size=10_000, seq=9_999 if name == "history" else first.seq)
    reported: list[IndexCoverage] = []
    options = {"on_coverage": reported.append} if name == "query" else {}
    with pytest.raises(InconclusiveError, match="the cursor continues a list of"):
        next(LISTS[name](connect(), after=later.encode(), **options))
    assert not reported


@pytest.mark.parametrize("name", LISTS)
def test_the_anchor_of_a_cursor_is_proven(connect: Connect, proxy: Proxy, name: str) -> None:
    first, *rest = LISTS[name](connect())
    assert first._cursor
    proxy.handle = drop_positions
    assert list(LISTS[name](connect(), after=first.cursor, page_size=2)) == rest
    lost = first._cursor._replace(anchor=of_another_history(first._cursor.anchor))
    with pytest.raises(ServerError, match="history_changed"):
        next(LISTS[name](connect(), after=lost.encode()))


def test_a_stale_list_proves_an_anchor_that_is_not_signed_yet(
    node: Node, proxy: Proxy, prefix: str
) -> None:
    def serve_stale_reads_from_the_past(call: Call) -> Reply:
        return past.get(call.target) or call.forward()

    def record(call: Call) -> Reply:
        return past.setdefault(call.target, call.forward())

    past: dict[str, Reply] = {}
    proxy.has_state_proofs = True
    with Client(proxy.url, verify=node.verifier_key) as client:
        first, *rest = client.range("a/")
        assert first._cursor
        proxy.handle = record
        assert list(client.range("a/", after=first.cursor, stale=True)) == rest
        list(client.entries(prefix, stale=True))
        assert "/checkpoint?current=1&consistency=stale" in past
        past = {target: reply for target, reply in past.items() if "consistency=stale" in target}
        with Client(node.url) as other:
            [newer] = other.entries(from_seq=other.put(prefix, "1").seq, limit=1)
        assert newer.position
        proxy.handle = serve_stale_reads_from_the_past
        after = first._cursor._replace(anchor=newer.position).encode()
        assert list(client.range("a/", after=after, stale=True)) == rest


@pytest.mark.parametrize("name", FEEDS)
def test_the_position_of_a_feed_is_proven(connect: Connect, proxy: Proxy, name: str) -> None:
    [first] = connect().entries("a/", limit=1)
    assert first.position
    proxy.handle = drop_positions
    proxy.calls.clear()
    assert len(list(FEEDS[name](connect(), after=first.position, limit=3))) == 3
    anchor_proofs = [c for c in proxy.calls if f"consistency?from={first.seq | 1}&" in c.target]
    assert len(anchor_proofs) == 1
    with pytest.raises(ServerError, match="history_changed"):
        next(FEEDS[name](connect(), after=of_another_history(first.position)))


# A signed answer has a nonce, so it cannot be replayed.
@pytest.mark.parametrize("connect", ["state proofs", "segment proofs"], indirect=True)
def test_the_coverage_of_a_dropped_index_ends_a_query(
    node: Node, connect: Connect, proxy: Proxy
) -> None:
    proofs: list[Reply] = []

    def is_query(call: Call) -> bool:
        return call.target.startswith("/v1/proof/index/")

    def record_first(call: Call) -> Reply:
        reply = call.forward()
        if is_query(call) and not proofs:
            proofs.append(reply)
        return reply

    *_, third, _ = connect().query("tags", eq="m", page_size=1)
    assert third._cursor
    proxy.handle = record_first
    next(connect().query("tags", eq="m", after=third.cursor))
    with Client(node.url) as admin:
        admin.drop_index("tags")
        admin.add_index("tags", prefix="a/", fields=["tags"])
    *_, third, _ = connect().query("tags", eq="m", page_size=1, as_of=third._cursor.size - 1)
    proxy.handle = lambda call: proofs.pop() if proofs and is_query(call) else call.forward()
    with pytest.raises(UnprovableError, match="index was replaced"):
        next(connect().query("tags", eq="m", after=third.cursor))


def test_only_the_batch_of_the_start_may_precede_it(
    connect: Connect, proxy: Proxy, prefix: str
) -> None:
    client = connect()
    earlier = client.batch([Put(prefix + "a", "1"), Put(prefix + "b", "1")]).seq
    first = client.batch([Put(prefix + "c", "1"), Put(prefix + "d", "1")]).seq
    proxy.handle = forward
    batch = next(client.watch_batches(prefix, from_seq=first + 1))
    assert [entry.seq for entry in batch] == [first, first + 1]

    def start_earlier(call: Call) -> Reply:
        is_watch = call.target.startswith("/v1/watch")
        return forward(with_params(call, **{"from": earlier}) if is_watch else call)

    proxy.handle = start_earlier
    with pytest.raises(ProtocolError, match="does not have the requested entry"):
        next(client.watch_batches(prefix, from_seq=first + 1))

    def join_batches(call: Call) -> Reply:
        reply = start_earlier(call)
        if call.target.startswith("/v1/watch"):
            events = [json.loads(line) for line in reply.body.splitlines() if line]
            joined = {"batch": {"first_seq": earlier, "count": first + 2 - earlier}}
            entries = [entry | joined for event in events for entry in event.get("entries", [])]
            reply.body = json.dumps({"entries": entries}).encode() + b"\n"
        return reply

    proxy.handle = join_batches
    with pytest.raises(VerificationError, match="cannot be one batch"):
        next(client.watch_batches(prefix, from_seq=first + 1))


def test_the_pages_of_signed_entries_have_one_state(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After a loss is accepted between two pages, an answer about a smaller ledger is valid."""
    ask = Answers.ask

    def ask_about_less(
        answers: Answers, choice: Any, question: Any, *rest: Any, **more: Any
    ) -> Any:
        if question.as_of is not None:
            question = replace(question, as_of=question.as_of - 1)
        return ask(answers, choice, question, *rest, **more)

    with Client(node.url, verify=node.verifier_key, signed_answers=True) as client:
        assert len(list(client.entries("a/", page_size=1))) > 1
        monkeypatch.setattr(Answers, "ask", ask_about_less)
        with pytest.raises(VerificationError, match="covers too few entries"):
            list(client.entries("a/", page_size=1))


def test_a_watch_starts_after_the_own_writes(node: Node, proxy: Proxy, prefix: str) -> None:
    with Client(proxy.url, verify=node.verifier_key, prove_writes=False) as client:
        old = Call("GET", "/checkpoint?current=1", {}, b"", node.url).forward()
        client.put(prefix, "1")
        proxy.handle = lambda call: old if call.target.startswith("/checkpoint?") else forward(call)
        with pytest.raises(RollbackError, match="has a receipt"):
            next(client.watch(prefix))


def test_anchor_beyond_the_ledger_is_inconclusive(node: Node, proxy: Proxy) -> None:
    proxy.handle = drop_positions
    with Client(proxy.url, verify=node.verifier_key) as client:
        *_, last = client.entries("a/")
        beyond = f"{last.seq + 1000}-0123456789abcdef"
        with pytest.raises(RollbackError, match="the list continues after"):
            list(client.entries("a/", after=beyond))
