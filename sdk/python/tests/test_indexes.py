"""Indexes on a real node."""

import asyncio
import json
from collections.abc import Iterable, Iterator
from datetime import UTC, date, datetime
from decimal import Decimal
from enum import Enum
from typing import Any
from urllib.parse import parse_qs

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import AsyncClient, Client, Entry, IndexField, Put, Receipt, VerificationError
from scribe_ledger.testing import Node, run_node

LONG_AGO = datetime(2001, 1, 1, tzinfo=UTC)


class Customer(int, Enum):
    ALICE = 42


def transfer(id_: object, day: str, cents: float = 1, tags: str = "") -> dict[str, object]:
    return {"customer": {"id": id_}, "date": day, "cents": cents, "tags": list(tags)}


def keys_of(entries: Iterable[Entry]) -> str:
    return " ".join(entry.key[2:] for entry in entries)


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    """A node of its own, because the other tests need a ledger without indexes."""
    with run_node() as node:
        yield node


@pytest.fixture(scope="module", autouse=True)
def early(node: Node) -> Receipt:
    """Write the documents, and return the last write before the indexes were added."""
    with Client(node.url, verify=node.verifier_key) as client:
        client.put("t/a", json=transfer(42, "2026-03-09", -5, "xyz"))
        client.put("t/moved", json=transfer(42, "2026-03-02"))
        client.put("t/text", "not JSON")
        early = client.put("t/gone", json=transfer(42, "2026-03-03"))
        client.add_index("by-customer", prefix="t/", fields=["customer.id", "date:time"])
        client.add_index("by-tag", prefix="t/", fields=["tags"])
        client.add_index("by-cents", fields=[IndexField("cents", "number")])
        client.put("t/moved", json=transfer("", "2026-03-02"), prove=True)
        client.delete("t/gone")
        puts = [
            Put("t/b", json=transfer("42", "2026-03-01T01:00:00+01:00", 1e21, "y")),
            Put("t/c", json=transfer(42, "2026-04-01", 0.5), if_absent=True),
            Put("t/d", json=transfer("é +&", "2026-03-05")),
        ]
        client.batch(puts, prove=True)
    return early


@pytest.fixture
def misled(node: Node, proxy: Proxy) -> Iterator[Client]:
    with Client(proxy.url, verify=node.verifier_key) as client:
        yield client


QUERIES: list[tuple[str, dict[str, Any], str]] = [
    ("by-customer", {"eq": 42}, "b a c"),
    ("by-customer", {"eq": 42.0}, "b a c"),
    ("by-customer", {"eq": Customer.ALICE}, "b a c"),
    ("by-customer", {"eq": ["42"], "from_": LONG_AGO, "to": date(2026, 4, 1)}, "b a"),
    ("by-customer", {"eq": 42, "reverse": True, "page_size": 1}, "c a b"),
    ("by-customer", {"eq": 42, "history": True, "page_size": 2}, "b moved gone a c"),
    ("by-customer", {"eq": 42, "filter": "cents < 1", "keys_only": True, "limit": 1}, "a"),
    ("by-customer", {"eq": 42, "as_of": 0}, "a"),
    ("by-customer", {"eq": 42, "as_of": LONG_AGO}, ""),
    ("by-customer", {"eq": 42, "from_": "2027-01-01", "to": "2027-01-01"}, ""),
    ("by-customer", {"eq": ""}, "moved"),
    ("by-customer", {"eq": "é +&"}, "d"),
    ("by-cents", {"from_": 0, "to": Decimal("1.0"), "page_size": 1}, "c"),
    ("by-cents", {"from_": 1, "page_size": 1}, "d moved b"),
    ("by-cents", {"eq": 1e21}, "b"),
    ("by-tag", {"page_size": 1}, "a b"),
    ("by-tag", {"reverse": True, "from_": "y"}, "a b"),
]


def test_queries(client: Client) -> None:
    for index, options, want in QUERIES:
        assert keys_of(client.query(index, allow_incomplete=True, **options)) == want, options


def test_reversed_range(client: Client) -> None:
    with pytest.raises(scribe.ServerError, match="ends before it starts"):
        list(client.query("by-cents", from_=2, to=1))


def test_asyncio_reads_the_past_from_before_the_index(node: Node, early: Receipt) -> None:
    async def query() -> list[Entry]:
        async with AsyncClient(node.url, verify=node.verifier_key) as client:
            return [
                entry
                async for entry in client.query(
                    "by-customer", eq=42, as_of=early.time, allow_incomplete=True
                )
            ]

    entries = asyncio.run(query())
    assert keys_of(entries) == "moved gone a"
    assert entries[0].json() == transfer(42, "2026-03-02")
    assert entries[0].proven
    assert (entries[0].proven.guarantee, entries[0].proven.as_of) == ("current", early.seq + 1)


def test_a_mistake_is_never_an_empty_result(client: Client) -> None:
    with pytest.raises(scribe.ServerError, match="index_not_found"):
        list(client.query("none", as_of=LONG_AGO))
    with pytest.raises(scribe.ServerError, match="bad_request"):
        list(client.query("by-cents", eq="many"))
    invalid: list[Any] = [None, b"42", float("nan"), LONG_AGO.replace(tzinfo=None)]
    for eq in invalid:
        with pytest.raises((TypeError, ValueError), match="eq, from_"):
            client.query("by-cents", eq=eq)
    with pytest.raises(ValueError, match="index name"):
        client.drop_index("..")
    with pytest.raises(ValueError, match="require index"):
        client.evidence("t/", eq=42)
    with pytest.raises(ValueError, match="with index"):
        client.evidence("t/", index="by-tag")


def test_other_lists_have_no_index_entries(client: Client) -> None:
    written = "a moved text gone moved gone b c d"
    assert keys_of(client.range(page_size=2)) == "a b c d moved text"
    assert keys_of(client.range(reverse=True)) == "text moved d c b a"
    assert keys_of(client.range(b"\xff")) == keys_of(client.entries(b"\xff")) == ""
    assert keys_of(client.entries(page_size=3)) == written
    assert keys_of(client.watch(from_seq=0, limit=9)) == written
    definition = b"\xff" * 12 + b"\x00by-tag"
    assert (client.get(definition), list(client.history(definition))) == (None, [])
    evidence = client.evidence(neighbors=True, partial_prefix=True)
    assert (len(evidence.records), evidence.neighbor_keys) == (6, [])


def test_evidence(client: Client, node: Node, early: Receipt) -> None:
    evidence = client.evidence(index="by-customer", eq=42, to="2026-04-01", allow_incomplete=True)
    claim = evidence.claim
    assert isinstance(claim, scribe.IndexClaim)
    assert (claim.index_prefix, claim.eq, claim.from_, claim.to) == (
        "t/",
        ("42",),
        "",
        "2026-04-01",
    )
    assert keys_of(evidence.records) == "b a"
    assert (evidence.neighbor_keys, evidence.other_rows, claim.limited_to) == ([], 0, ())
    released = client.evidence(
        index="by-customer", eq=42, to="2026-04-01", neighbors=True, allow_incomplete=True
    )
    assert "t/moved" in released.neighbor_keys
    checked = scribe.check_evidence(
        scribe.evidence_html(evidence), node.verifier_key, allow_incomplete=True
    )
    assert (checked.claim, checked.records) == (claim, evidence.records)
    past = client.evidence(
        index="by-customer", eq=42, as_of=early.time, values=False, allow_incomplete=True
    )
    assert (keys_of(past.records), past.records[0].value) == ("moved gone a", None)


def test_evidence_of_the_past_needs_no_later_segment(
    node: Node, proxy: Proxy, early: Receipt
) -> None:
    def act_as_archive(call: Call) -> Reply:
        as_of = int(parse_qs(call.target).get("as_of", ["0"])[0])
        return problem(422, "period_not_provable") if as_of > early.seq + 1 else call.forward()

    proxy.handle = act_as_archive
    for verify in node.verifier_key, None:
        with Client(proxy.url, verify=verify) as client:
            past = client.evidence(
                index="by-customer", eq=42, as_of=early.seq, neighbors=True, allow_incomplete=True
            )
            assert keys_of(past.records) == "moved gone a"


def test_proxy_omits_a_document(misled: Client, proxy: Proxy) -> None:
    def handle(call: Call) -> Reply:
        reply = call.forward()
        if "/proof/index/" in call.target:
            proof = json.loads(reply.body)
            reply.body = json.dumps(proof | {"records": proof["records"][1:]}).encode()
        return reply

    proxy.handle = handle
    with pytest.raises(VerificationError, match="lists 2 records, but its proofs show 3"):
        next(misled.query("by-customer", eq=42))
    with pytest.raises(VerificationError, match="lists 1 records"):
        misled.evidence(index="by-tag")


@pytest.mark.parametrize(
    ("parameter", "reason"),
    [
        ("to=2026-03-05", "another query"),
        ("as_of_seq=0", "another state"),
        ("reverse=1", "does not continue"),
    ],
)
def test_proxy_changes_the_query(parameter: str, reason: str, misled: Client, proxy: Proxy) -> None:
    def handle(call: Call) -> Reply:
        if "/proof/index/" in call.target:
            call.target += f"&{parameter}"
        return call.forward()

    proxy.handle = handle
    with pytest.raises(VerificationError, match=reason):
        next(misled.query("by-customer", eq=42, page_size=1))


def test_proxy_replays_a_proof(misled: Client, proxy: Proxy) -> None:
    saved: dict[bool, Reply] = {}

    def handle(call: Call) -> Reply:
        if "/proof/index/" not in call.target:
            return call.forward()
        return saved.setdefault("as_of_seq" in call.target, call.forward())

    proxy.handle = handle
    misled.add_index("again", prefix="r/", fields=["n"])
    assert list(misled.query("again")) == list(misled.query("again", as_of=0)) == []
    misled.put("r/1", json={"n": 1})
    with pytest.raises(VerificationError, match="too few entries"):
        next(misled.query("again"))
    assert misled.get("r/1")
    assert list(misled.query("again", as_of=0)) == []
    misled.drop_index("again")
    assert not list(misled.entries("none/"))  # This pins a checkpoint that has the drop.
    with pytest.raises(VerificationError, match="too few entries"):
        next(misled.query("again", as_of=0))


def test_manage(node: Node) -> None:
    with Client(node.url) as client:
        fields = IndexField("customer.id"), IndexField("date", "time")
        index = client.add_index("by-customer", prefix="t/", fields=fields)
        skipped = {"not_json": 1, "missing_field": 0, "wrong_type": 0, "too_long": 0}
        assert index == scribe.Index(
            "by-customer", 1, "t/", fields, "ready", 1, 7, 7, skipped, "ready"
        )
        assert index in client.indexes()
        assert (
            client.add_index("bytes", prefix=b"\xfe", fields=["n"], wait=False).prefix == "\udcfe"
        )
        with pytest.raises(scribe.ServerError, match="index_conflict"):
            client.add_index("bytes", fields=["n"])


def test_rows_fail_no_transaction_and_confuse_no_writer(node: Node) -> None:
    def write(tx: scribe.Transaction) -> None:
        assert not list(tx.range(start="u"))
        with client.writer() as writer:
            writer.put("t/e", json=transfer(7, "2026-01-01"))
            writer.put("t/f", json=transfer(7, "2026-01-02"))
        tx.put("t/g", json=transfer(7, "2026-01-03"))

    with Client(node.url, verify=node.verifier_key) as client:
        client.transact(write, attempts=1)
        assert keys_of(client.query("by-customer", eq=7, allow_incomplete=True)) == "e f g"


@pytest.mark.parametrize("verifies", [False, True])
@pytest.mark.parametrize(
    ("call", "target", "options"),
    [
        ("history", "t/a", {}),
        ("range", "t/", {}),
        ("query", "by-tag", {"on_coverage": lambda _: None}),
        ("entries", "t/", {}),
        ("watch", "t/", {"from_seq": 0}),
    ],
)
def test_every_filtered_call_logs_its_hint(
    node: Node,
    caplog: pytest.LogCaptureFixture,
    verifies: bool,
    call: str,
    target: str,
    options: dict[str, Any],
) -> None:
    verify = node.verifier_key if verifies else None
    options = options | {"filter": 'cents > "5" or cents < 0', "limit": 1}

    async def read() -> list[Entry]:
        async with AsyncClient(node.url, verify=verify) as client:
            return [entry async for entry in getattr(client, call)(target, **options)]

    with Client(node.url, verify=verify) as client:
        assert keys_of(getattr(client, call)(target, **options)) == "a"
    assert keys_of(asyncio.run(read())) == "a"
    first, second = (r.getMessage() for r in caplog.records if r.name == "scribe_ledger")
    assert first == second
    assert first.startswith('hint: the filter compares with the string "5"')
