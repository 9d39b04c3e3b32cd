"""A verifying client evaluates filters itself, and must select what the server selects."""

from collections.abc import Iterator

import pytest

from scribe_ledger import Client, Put, ServerError, UnprovableError
from scribe_ledger.testing import Node

FIELDS = [
    *("10.50", "1e2", "-0", "9007199254740993", "1e99999999999", "true", "false", "null"),
    *('"12.30"', '" 1"', '"a"', '"Z"', '"é"', r'"\ud83d\ude00"', r'"\uffff"', r'"a\n\"b"'),
    *('"2026-03-01"', '"2026-03-01t02:00:00+02:00"', '"2026-03-01 00:00:00.000000001Z"'),
    *('"2026-02-30"', '"2026-03-01T00:00:00"', '"0000-01-01"', "[]", '[1,"a",null,[2]]'),
    *('["2026-03-01T00:00:00Z"]', '{"0":1,"b-c":2,"in":3}'),
]
VALUES = [f'{{"a":{field},"b":10.5}}'.encode() for field in FIELDS] + [
    *(b"{}", b"7", b"", b"text", b'{"a":1,"a":2}', b'{"a":NaN}', b'{"a":1} x', b'{"a":"\xff"}'),
    *(b'\xef\xbb\xbf {"a":1}\n', b'{"a":[1],"b":1}', b'{"a":true,"b":true}'),
    *(rb'{"a":"\udcff"}', rb'{"a":"\uD800\ud83d\ude00"}', rb'{"a":"\\udcff"}'),
]
VALID = r"""
a == 10.5; a == 100; a == 0; a > 9007199254740992; a <= -3; 10 < a; a >= 1_0; a == .105e2; $ == 7
a == true; a != false; a == null; a != nil; not a == 1; !(a == 1) && b > 1 || a == 1; a == 2
a == 'a'; a < "a"; a > "\uffff"; a == "\ud83d\ude00"; a == "a\n\"b"; a == `a`; a == "\xe9"
a == "\ufffd"; a == "\ufffd\U0001f600"; a == `\udcff`
a in [1, "a", null]; a not in [true]; a in []; "a" in a; null in a; 2 not in a; $.b in $.a
a[0] == 1; a[3][0] == 2; a["0"] == 1; $["a"]["b-c"] == 2; a.in == 3; a?.in == 3; a.x.y == null
a == date("2026-03-01"); a > date("2026-03-01"); date(a) < date("1970-01-01"); date(a) == null
a in [date("2026-03-01")]; date("2026-03-01") in a; number(a) > 10; number(a) != 12.3
$.a == $.b; $.a != $.b; $.a >= $.b; $.x == $.y; number($.a) > $.b; a == number("10.5")
"""
INVALID = r"""
a; a = 1; a == b; 1 == 1; a == True; a > null; a in (1); a in [b]; a == 1 AND b == 2; a <> 1
a == "b; a[-1] == 1; len(a) == 1; date(a) == 1; a == date("soon"); (a == 1; a == 1 // b; a == 0x10
a in [1,]; a in [1, date("2026-03-01")]; 1 in [1]; a == "\q"; a + 1 == 2
"""


def split(filters: str) -> list[str]:
    return filters.strip().replace("\n", "; ").split("; ")


@pytest.fixture(scope="module")
def clients(node: Node) -> Iterator[tuple[Client, Client]]:
    with Client(node.url) as plain, Client(node.url, verify=node.verifier_key) as verifying:
        plain.batch([Put(f"filter/{i:02}", value) for i, value in enumerate(VALUES)])
        yield plain, verifying


@pytest.mark.parametrize("text", split(VALID))
def test_selects_what_the_server_selects(
    clients: tuple[Client, Client], caplog: pytest.LogCaptureFixture, text: str
) -> None:
    def select(client: Client) -> tuple[list[bytes | None], list[str]]:
        caplog.clear()
        values = [e.value for e in client.range("filter/", filter=text, allow_incomplete=True)]
        return values, caplog.messages

    server, local = map(select, clients)
    assert local == server


@pytest.mark.parametrize("text", [*split(INVALID), "(" * 32 + "a == 1" + ")" * 32])
def test_rejects_what_the_server_rejects(clients: tuple[Client, Client], text: str) -> None:
    for client in clients:
        with pytest.raises(ServerError, match="400 bad_request: filter: at position"):
            next(client.range("filter/", filter=text))


def test_limit_counts_matches(clients: tuple[Client, Client]) -> None:
    for client in clients:
        entries = client.entries(
            "filter/", filter="a == true", keys_only=True, limit=2, allow_incomplete=True
        )
        assert [(e.key, e.value) for e in entries] == [("filter/05", None), ("filter/36", None)]


@pytest.mark.parametrize("verifies", [False, True])
def test_unreadable_times_are_counted(
    clients: tuple[Client, Client], caplog: pytest.LogCaptureFixture, verifies: bool
) -> None:
    client, prefix = clients[verifies], f"times-{verifies}/"
    times = ['"2026-04-13T10:00"', '"2026-04-14T12:00+0200"', "7", "null", '"soon"', '"20260415"']
    values = [f'{{"at":{at}}}'.encode() for at in times]
    client.batch([Put(f"{prefix}{i}", value) for i, value in enumerate(values)])
    client.batch([Put(prefix[:-1], value) for value in values])
    april = 'at >= date("2026-04-01")'

    def take_counts() -> list[int]:
        counts = [int(text.split(" time in ")[1].split()[0]) for text in caplog.messages]
        caplog.clear()
        return counts

    for entries in (
        client.range(prefix, filter=april, page_size=1, allow_incomplete=True),
        client.range(prefix, filter=april, limit=2, allow_incomplete=True),
        client.entries(prefix, filter=april, page_size=1, allow_incomplete=True),
        client.history(prefix[:-1], filter=april, page_size=1, allow_incomplete=True),
    ):
        assert len(list(entries)) == 2
        assert take_counts() == [3]

    watch = client.watch(prefix, from_seq=0, filter=april)
    assert [next(watch).key, next(watch).key] == [f"{prefix}1", f"{prefix}5"]
    assert caplog.messages, "a watch must warn before it ends"
    watch.close()
    assert take_counts()[-1] == 3


@pytest.mark.parametrize("verifies", [False, True])
def test_unreadable_paths_are_counted(
    clients: tuple[Client, Client], caplog: pytest.LogCaptureFixture, verifies: bool
) -> None:
    client, prefix = clients[verifies], f"paths-{verifies}/"
    values = [b'{"a":[{"b":1}]}', b'{"a.b":1}', b"{}", b'{"a":{"b":1}}']
    client.batch([Put(f"{prefix}{i}", value) for i, value in enumerate(values)])
    for entries in (
        client.range(prefix, filter="a.b == 1"),
        client.watch(prefix, from_seq=0, filter="a.b == 1"),
    ):
        caplog.clear()
        assert next(entries).key == f"{prefix}3"
        entries.close()
        assert "could not read the path in 2 values" in caplog.messages[-1]


def test_value_that_is_too_deep_for_a_node(scribe_node: Node) -> None:
    with Client(scribe_node.url) as plain:
        for depth in 10_000, 10_001:
            plain.put(str(depth), b'{"a":1,"b":%b%b}' % (b"[" * (depth - 1), b"]" * (depth - 1)))
        assert [entry.key for entry in plain.range(filter="a == 1")] == ["10000"]
    with Client(scribe_node.url, verify=scribe_node.verifier_key) as client:
        assert [entry.key for entry in client.range("10000", filter="a == 1")] == ["10000"]
        with pytest.raises(UnprovableError, match="nested this deeply"):
            list(client.range("10001", filter="a == 1"))
