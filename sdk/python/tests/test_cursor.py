"""Cursors of lists, and the documents that a query does not cover."""

import json
import os
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from datetime import UTC, datetime
from itertools import cycle
from pathlib import Path
from typing import Any

import httpx
import pytest

from scribe_ledger import Client, Entry, IndexCoverage, ServerError
from scribe_ledger._cursor import decode_cursor
from scribe_ledger.testing import run_node

ADMIN = "scribe_" + "b" * 51 + "a"
INVALID = "not a cursor of this list"
MODES = ["unverified", "proven", "signed"]
VECTORS = json.loads((Path(__file__).parents[2] / "testdata/cursor.json").read_bytes())
LISTS: dict[str, Callable[..., Iterator[Entry]]] = {
    "query": lambda client, **options: client.query("tags", **options),
    "versions": lambda client, **options: client.query("tags", history=True, to="i", **options),
    "range": lambda client, **options: client.range("a/", **options),
    "history": lambda client, **options: client.history("a/h", **options),
}
type Clients = dict[str, Client]


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_vector(vector: dict[str, Any]) -> None:
    terms = tuple(map(b64decode, vector["terms_b64"]))
    if vector.get("reject"):
        with pytest.raises(ValueError, match=INVALID):
            decode_cursor(terms, vector["cursor"])
        return
    _, size, seq, anchor, place = cursor = decode_cursor(terms, vector["cursor"])
    assert [str(size), str(seq), anchor, b64encode(place).decode()] == [*vector["want"].values()]
    assert cursor.encode() == vector["cursor"]


@pytest.fixture(scope="module")
def clients(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Clients]:
    folder = tmp_path_factory.mktemp("keys")
    for name, text in ("admin", ADMIN.encode()), ("master", b64encode(os.urandom(32))):
        (folder / name).touch(0o600)
        (folder / name).write_bytes(text)
    flags = (f"--{name}-key-file={folder / name}" for name in ("admin", "master"))
    with run_node(*flags) as node, ExitStack() as stack:
        with httpx.Client(trust_env=False, auth=("admin", ADMIN), timeout=60) as http:
            fields = {"name": "a", "role": "writer", "prefixes": ["a/"]}
            limited = http.post(f"{node.url}/v1/admin/keys", json=fields).json()["key"]
        options = [(limited, None), (ADMIN, node.verifier_key), (limited, node.verifier_key)]
        clients = [
            stack.enter_context(Client(node.url, access_key=k, verify=v)) for k, v in options
        ]
        admin = clients[1]
        admin.add_index("tags", prefix="a/", fields=["tags"], clear=["tags"])
        for i, tags in enumerate([*"mmmm", ["m", "z"], *"mmnn"]):
            admin.put(f"a/{i}", json={"tags": tags})
            admin.put("a/h", json={"tags": "h"})
        yield dict(zip(MODES, clients, strict=True))


@pytest.mark.parametrize("reverse", [False, True])
@pytest.mark.parametrize("name", LISTS)
def test_pages_show_one_state_to_any_client(clients: Clients, name: str, reverse: bool) -> None:
    for modes in [*([mode] for mode in MODES), MODES]:
        want = [entry.seq for entry in LISTS[name](clients[modes[0]], reverse=reverse)]
        found: list[int] = []
        after = None
        for mode in cycle(modes):
            page = list(
                LISTS[name](clients[mode], reverse=reverse, limit=4, page_size=2, after=after)
            )
            if not page or len(found) > len(want):
                break
            if not found:
                clients[mode].put("a/h" if name == "history" else "a/5", json={"tags": "m"})
            found, after = found + [entry.seq for entry in page], page[-1].cursor
        assert found == want


def test_history_can_start_with_its_oldest_version(clients: Clients) -> None:
    client = clients["signed"]
    assert list(client.history("a/h", reverse=True)) == list(client.history("a/h"))[::-1]


@pytest.mark.parametrize("mode", MODES)
def test_cursor_continues_only_its_own_list(clients: Clients, mode: str) -> None:
    client = clients[mode]
    [first] = client.query("tags", eq="m", limit=1)
    changes: list[dict[str, Any]] = [
        {"eq": "n"},
        {"reverse": True},
        {"history": True},
        {"after": ""},
        {"as_of": first.seq},
        {"as_of": datetime(2000, 1, 1, tzinfo=UTC)},
    ]
    same: dict[str, Any] = {"eq": "m", "after": first.cursor}
    for change in changes:
        with pytest.raises(ValueError, match=INVALID):
            list(client.query("tags", **same | change))

    [first] = client.range(start="a/5", end="a/7", limit=1)
    assert first._cursor
    with pytest.raises(ValueError, match=INVALID):
        client.range(start="a/5", end="a/7", after=first._cursor._replace(place=b"a/0").encode())
    for read in LISTS.values():
        [first] = read(client, limit=1)
        assert first._cursor
        with pytest.raises(ServerError, match="history_changed"):
            list(read(client, after=first._cursor._replace(anchor="1-" + "0" * 16).encode()))


@pytest.mark.parametrize("mode", MODES)
def test_only_an_unreadable_document_makes_a_query_warn(
    clients: Clients, mode: str, caplog: pytest.LogCaptureFixture
) -> None:
    client, key = clients[mode], f"a/x/{mode}"
    reported: list[IndexCoverage] = []
    client.put(key, json={"tags": ["m", "n"]}, subject=mode)
    *_, last = client.query("tags", eq="m", page_size=1, on_coverage=reported.append)
    list(client.query("tags", eq="m", after=last.cursor, on_coverage=reported.append))
    assert reported == [IndexCoverage(1, True)] * 2
    assert [(e.key, e.erased) for e in client.uncovered("tags", eq="m")] == [(key, False)]

    clients["proven"].erase(mode)
    list(client.query("tags", eq="m"))
    assert "may omit" not in caplog.text
    list(client.query("tags", eq="m", on_coverage=reported.append))
    assert reported[-1] == IndexCoverage(1, True, erased=1, only_erased=True)
    assert [(e.key, e.erased) for e in client.uncovered("tags", eq="m")] == [(key, True)]
    client.delete(key)
