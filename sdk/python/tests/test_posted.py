"""Posted statements, open holds and units, against a real node."""

import asyncio
import json
import random
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from test_holds import submit
from test_transfers import on_path, outcomes

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import (
    Add,
    AsyncClient,
    Capture,
    Client,
    Increase,
    PostedLine,
    Reserve,
    Transfer,
    Unit,
    Void,
)
from scribe_ledger._transfer_records import Step
from scribe_ledger.testing import Node, run_node

RULES = {
    "records": "bank/transfers/",
    "accounts": [
        {"prefix": "bank/eur/", "unit": "EUR", "scale": 2},
        {"prefix": "bank/jpy/", "unit": "JPY", "scale": 0},
        {"prefix": "bank/points/", "unit": "points"},
    ],
}
READERS = {
    "tenant": {"role": "reader", "prefixes": ["bank/"]},
    "narrow": {"role": "reader", "prefixes": ["bank/eur/"]},
}
OTHERS = "/v1/proof/answer?values=1"
VECTORS = (Path(__file__).parents[2] / "testdata/posted.json").read_text("utf-8")


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with run_node(rules=[RULES, json.loads(VECTORS)["rules"]], access_keys=READERS) as node:
        yield node


@pytest.fixture(scope="module")
def admin(node: Node) -> Iterator[Client]:
    with Client(node.url, access_key=node.access_keys["admin"]) as client:
        yield client


def connect(node: Node, proxy: Proxy, kind: str) -> Client:
    proxy.has_state_proofs = True
    if kind == "unverified":
        return Client(proxy.url, access_key=node.access_keys["admin"])
    return Client(proxy.url, verify=node.verifier_key, access_key=node.access_keys[kind])


@pytest.fixture(params=["unverified", "admin", "tenant"])
def reader(request: pytest.FixtureRequest, node: Node, proxy: Proxy) -> Iterator[Client]:
    with connect(node, proxy, request.param) as client:
        yield client


@dataclass
class Card:
    admin: Client
    prefix: str

    @property
    def account(self) -> str:
        return self.to_account("ann")

    def to_account(self, name: str) -> str:
        return f"bank/eur/{self.prefix}{name}"

    def to_key(self, name: object) -> str:
        return f"bank/transfers/{self.prefix}{name}"

    def pay(self, name: object, cents: int, **options: Any) -> Transfer:
        adds = [Add(self.account, -cents), Add(self.to_account("shop"), cents)]
        return Transfer(self.to_key(name), adds, **options)

    def reserve(self, name: object, cents: int, **options: Any) -> Reserve:
        return Reserve(self.to_key(name), Add(self.account, -cents), 60, **options)

    def capture(self, name: object, cents: int, **options: Any) -> Capture:
        return Capture(self.to_key(name), [Add(self.to_account("shop"), cents)], **options)

    def run(self, *steps: Step) -> None:
        assert outcomes(self.admin.transfer_many(steps)) == ["applied"] * len(steps)


@pytest.fixture
def card(admin: Client, prefix: str) -> Card:
    return Card(admin, prefix)


def describe(lines: Iterable[PostedLine]) -> list[tuple[int | None, int | None, Any]]:
    return [(e.amount, e.balance, "?" if e.data_unavailable else e.data) for e in lines]


def to_vector(result: PostedLine | scribe.OpenHold) -> dict[str, Any]:
    fields = result.to_dict() | {"amount": str(result.amount)}
    if isinstance(result, PostedLine):
        fields["balance"] = str(result.balance)
    else:
        fields["timeout"] = (result.deadline - result.time).total_seconds()
    omitted = "seq", "time", "writer", "deadline", "proven"
    return {name: value for name, value in fields.items() if value and name not in omitted}


@pytest.mark.parametrize("kind", ["unverified", "admin"])
@pytest.mark.parametrize("name", [s["name"] for s in json.loads(VECTORS)["scenarios"]])
def test_vectors(
    node: Node, admin: Client, proxy: Proxy, prefix: str, name: str, kind: str
) -> None:
    scenarios = json.loads(VECTORS.replace("{n}", prefix.rstrip("/")))["scenarios"]
    [scenario] = (scenario for scenario in scenarios if scenario["name"] == name)
    for write in scenario["writes"]:
        if "terms" in write:
            assert write["terms"] == {"state": "frozen"}
            admin.freeze_account(write["account"])
            continue
        sweep = write["sweep"] | {"action": "sweep"} if "sweep" in write else {}
        assert asyncio.run(submit(admin, write | write.get("hold", sweep))).outcome == "applied"

    with connect(node, proxy, kind) as client:
        for view in scenario["views"]:
            account = view["account"]
            lines = list(client.posted_statement(account))
            assert list(map(to_vector, lines)) == view["lines"]
            assert read_in_pages(client, account, 1) == lines
            assert list(map(to_vector, client.open_holds(account))) == view["holds"]


def read_in_pages(client: Client, account: str, limit: int) -> list[PostedLine]:
    lines: list[PostedLine] = []
    before = None
    while page := list(client.posted_statement(account, before=before, limit=limit)):
        lines += page
        before = page[-1].seq
    return lines


def test_lines(card: Card, reader: Client) -> None:
    card.run(
        card.pay("top-up", -100, data="salary"),
        card.reserve("order", 20, data="books"),
        Increase(card.to_key("order"), "more", 10),
        card.capture("order", 5, step="1", data="first parcel"),
        card.reserve("voided", 7),
        Void(card.to_key("voided")),
        card.capture("order", 15),
        card.reserve("open", 9),
    )
    card.admin.freeze_account(card.account)

    lines = list(reader.posted_statement(card.account))
    assert describe(lines) == [(-15, 80, "books"), (-5, 95, "first parcel"), (100, 100, "salary")]
    order, shop = card.to_key("order"), card.to_account("shop")
    assert [(line.transfer, line.hold, line.accounts) for line in lines] == [
        (f"{order}+close", order, (shop,)),
        (f"{order}+step/1", order, (shop,)),
        (card.to_key("top-up"), None, (shop,)),
    ]
    assert bool(lines[0].proven) == bool(reader.pin)
    assert json.loads(json.dumps(lines[0].to_dict()))["writer"] == "admin"

    [paid] = reader.posted_statement(shop, limit=1)
    assert (paid.amount, paid.accounts, paid.data) == (15, (card.account,), "books")

    for i, line in enumerate(lines):
        following = reader.posted_statement(card.account, before=line.seq, limit=1)
        assert list(following) == lines[i + 1 : i + 2]
    period = reader.posted_statement(card.account, to_time=lines[2].time + timedelta(hours=1))
    assert list(period) == lines
    assert not list(reader.posted_statement(card.account, to_time=lines[2].time))
    assert not list(reader.posted_statement(card.account, before=0))
    assert not list(reader.posted_statement(card.account, limit=0))
    assert not list(reader.posted_statement(card.to_account("none")))


def test_the_newest_entry_of_the_ledger_is_a_line(card: Card, reader: Client) -> None:
    card.run(card.pay(1, 5))
    assert describe(reader.posted_statement(card.to_account("shop"))) == [(5, 5, None)]


def test_50_entries_take_three_requests(card: Card, reader: Client, proxy: Proxy) -> None:
    # The first 30 reservations precede the page, so only the node can add their descriptions.
    card.run(
        *(card.reserve(i, 10, data=i, subject=card.prefix if i % 2 else None) for i in range(30))
    )
    card.run(*(card.pay(f"old {i}", 1) for i in range(110)))
    card.run(*(card.capture(i, 8) for i in range(30)), *(card.pay(f"p{i}", 1) for i in range(20)))
    reader.get(card.account)  # A verifying client fetches its scope once.

    proxy.calls.clear()
    lines = list(reader.posted_statement(card.account, limit=50))
    assert len(proxy.calls) == 3
    assert [line.data for line in lines] == [None] * 20 + [*reversed(range(30))]

    proxy.calls.clear()
    assert len(list(reader.posted_statement(card.account, before=lines[-1].seq, limit=50))) == 50
    assert len(proxy.calls) == 3


def test_a_page_of_payments_reads_one_held_amount(card: Card, node: Node, proxy: Proxy) -> None:
    # The earlier held amounts could be in an archive that is down.
    card.run(*(card.reserve(i, 1) for i in range(5)))
    card.run(*(card.pay(f"p{i}", 1) for i in range(60)))

    with connect(node, proxy, "unverified") as reader:
        assert len(list(reader.posted_statement(card.account, limit=2))) == 2
    [target] = [call.target for call in proxy.calls if "held" in call.target]
    assert "limit=1" in target.partition("?")[2].split("&")


def test_lines_sum_to_the_posted_balance_across_pages(card: Card, reader: Client) -> None:
    generator, steps, want = random.Random(1), list[Step](), []
    for i in range(60):
        parts = [generator.randint(1, 9) for _ in range(generator.randint(1, 4))]
        if i % 3:
            debits = [Add(card.account, -part) for part in parts]
            credit = Add(card.to_account("shop"), sum(parts))
            steps.append(Transfer(card.to_key(i), [*debits, credit]))
            want.append(-sum(parts))
        else:
            steps.append(card.reserve(i, 50))
            steps += (card.capture(i, part, step=str(n)) for n, part in enumerate(parts))
            want += (-part for part in parts)
    # This transfer has more versions than a page.
    debits = [Add(card.account, -1)] * 150
    card.run(*steps, Transfer(card.to_key("large"), [*debits, Add(card.to_account("shop"), 150)]))

    lines = list(reader.posted_statement(card.account))
    assert [line.amount for line in reversed(lines)] == [*want, -150]
    assert lines[0].balance == sum(want) - 150
    assert read_in_pages(reader, card.account, 23) == lines


def test_a_missing_description_leaves_its_line(
    node: Node, card: Card, reader: Client, proxy: Proxy
) -> None:
    card.run(
        card.reserve(1, 20, data="pharmacy", subject=card.prefix),
        card.capture(1, 15),
        card.pay(2, 3, data="doctor", subject=card.prefix),
        card.pay(3, 1, data="bakery"),
    )
    lines = list(reader.posted_statement(card.account))
    assert describe(lines) == [(-1, -19, "bakery"), (-3, -18, "doctor"), (-15, -15, "pharmacy")]

    card.admin.erase(card.prefix)
    erased = [replace(line, data=None, data_unavailable=True) for line in lines[1:]]
    assert list(reader.posted_statement(card.account)) == [lines[0], *erased]

    bare = [PostedLine(e.seq, e.time, e.writer, e.amount, e.balance) for e in lines]
    with connect(node, proxy, "narrow") as narrow:
        assert list(narrow.posted_statement(card.account)) == bare
    proxy.handle = on_path(OTHERS, lambda _: problem(409, "proof_unavailable"))
    assert list(reader.posted_statement(card.account)) == bare


def test_a_withheld_reservation_leaves_its_line(card: Card, reader: Client, proxy: Proxy) -> None:
    card.run(card.reserve(1, 20, data="books"), card.capture(1, 15))
    shop = card.to_account("shop")
    [line] = reader.posted_statement(shop)
    proxy.handle = on_path(OTHERS, lambda call: replace(call, target=OTHERS).forward())
    assert list(reader.posted_statement(shop)) == [replace(line, data=None, data_unavailable=True)]


@pytest.mark.parametrize("kind", ["admin", "tenant"])
@pytest.mark.parametrize(("old", "new"), [(b"books", b"drugs"), (b"1234000", b"1234001")])
def test_an_altered_description_or_held_amount_fails(
    node: Node, card: Card, proxy: Proxy, kind: str, old: bytes, new: bytes
) -> None:
    def alter(call: Call) -> Reply:
        reply = call.forward()
        return replace(reply, body=reply.body.replace(old, new))

    card.run(card.reserve(1, 1234567, data="books"), card.capture(1, 567, step="1"))
    with connect(node, proxy, kind) as client:
        assert describe(client.posted_statement(card.account)) == [(-567, -567, "books")]
        proxy.handle = alter
        with pytest.raises(scribe.VerificationError):
            list(client.posted_statement(card.account))


def test_values_that_are_no_integers(admin: Client, prefix: str) -> None:
    for value in "5", "closed", "7", "7":
        admin.put(prefix, value)
    want = [(None, 7, None), (None, None, None), (5, 5, None)]
    assert describe(admin.posted_statement(prefix)) == want


def test_open_holds(node: Node, card: Card, reader: Client, proxy: Proxy) -> None:
    assert reader.open_holds(card.account) == []
    card.run(card.reserve("old", 10, data="hotel", subject=card.prefix))
    card.run(*(s for i in range(60) for s in (card.reserve(i, 5), card.capture(i, 4))))
    card.run(
        card.reserve("used up", 5),
        card.capture("used up", 5, step="1"),
        card.reserve("new", 20, data="books"),
        Increase(card.to_key("new"), "1", 7),
        card.capture("new", 3, step="2"),
    )

    new, old = reader.open_holds(card.account)
    assert (new.key, new.amount, new.data) == (card.to_key("new"), 24, "books")
    assert (old.key, old.amount, old.data) == (card.to_key("old"), 10, "hotel")
    assert old.deadline == old.time + timedelta(seconds=60)
    assert reader.open_holds(card.account, before=new.seq) == [old]
    with connect(node, proxy, "narrow") as narrow, pytest.raises(scribe.InconclusiveError):
        narrow.open_holds(card.account)

    card.admin.erase(card.prefix)
    assert reader.open_holds(card.account) == [new, replace(old, data=None, data_unavailable=True)]

    # The call stops at the oldest open hold, and needs no record if none is open.
    for name, want, requests in ("old", [new], 2), ("new", [], 1):
        card.run(Void(card.to_key(name)))
        proxy.calls.clear()
        assert reader.open_holds(card.account) == want
        assert len(proxy.calls) == requests


def replace_body(body: bytes, call: Call) -> Reply:
    return replace(call.forward(), body=body)


def test_units(node: Node, admin: Client, proxy: Proxy) -> None:
    keys = "bank/eur/a b", "bank/jpy/a", "bank/points/a", "other"
    want = [Unit("EUR", 2), Unit("JPY", 0), Unit("points"), Unit()]
    assert [admin.unit(key) for key in keys] == want

    with connect(node, proxy, "narrow") as narrow:
        assert narrow.unit(keys[0]) == want[0]
        with pytest.raises(scribe.ForbiddenError):
            narrow.unit(keys[1])

        for body in b'{"key":"a","unit":1}', b'{"key":"a","unit":"EUR","scale":39}', b"{}":
            proxy.handle = partial(replace_body, body)
            with pytest.raises(scribe.ProtocolError):
                narrow.unit(keys[0])


def test_asyncio(node: Node, card: Card) -> None:
    async def main() -> None:
        secret = node.access_keys["admin"]
        async with AsyncClient(node.url, verify=node.verifier_key, access_key=secret) as client:
            lines = [line async for line in client.posted_statement(card.account, limit=1)]
            assert describe(lines) == [(-5, -5, "books")]
            assert [hold.amount for hold in await client.open_holds(card.account)] == [15]
            assert await client.unit(card.account) == Unit("EUR", 2)

    card.run(card.reserve(1, 20, data="books"), card.capture(1, 5, step="1"))
    asyncio.run(main())
