"""The old pages of a history."""

from collections.abc import Iterator
from typing import Any

import pytest

from proxy import Call, Proxy, Reply
from scribe_ledger import Client, Entry, StatementLine
from scribe_ledger.testing import Node


@pytest.fixture(scope="module")
def versions(node: Node) -> list[Entry]:
    with Client(node.url) as client:
        for i in range(200):
            client.put("old-pages", json={"odd": i % 2})
        return list(client.history("old-pages"))[::-1]


@pytest.mark.parametrize("verifies", [False, True])
def test_old_page_reads_no_later_versions(
    node: Node, proxy: Proxy, versions: list[Entry], verifies: bool
) -> None:
    sizes = []

    def measure(call: Call) -> Reply:
        reply = call.forward()
        sizes.append(len(reply.body))
        return reply

    proxy.handle, proxy.has_state_proofs = measure, True
    key, end = versions[0].key, versions[9].time
    with Client(proxy.url, verify=node.verifier_key if verifies else None) as client:
        list(client.history(key))
        whole = max(sizes)
        pages: list[tuple[Iterator[Entry | StatementLine], int]] = [
            (client.history(key, reverse=True, limit=2), 0),
            (client.history(key, to_time=end, limit=2), 8),
            (client.statement(key, to_time=end, before=versions[-1].seq, limit=2), 8),
        ]
        for page, first in pages:
            sizes.clear()
            assert next(page).seq == versions[first].seq
            assert sum(sizes) < whole / 2


@pytest.mark.parametrize(
    ("verifies", "hint"),
    [(False, "true"), *((True, h) for h in ("true", "rejected", 2, 27, 199))],
)
def test_false_hint_hides_no_version(
    node: Node, proxy: Proxy, versions: list[Entry], verifies: bool, hint: int | str
) -> None:
    def lie(call: Call) -> Reply:
        path, _, query = call.target.partition("?")
        if "reverse" in query and hint == "rejected":
            call.target += "&start=unsupported"
        elif "reverse" in query and isinstance(hint, int):
            seq = versions[hint].seq + 1
            call.target = f"{path}?reverse=1&op=put&cursor={seq}&as_of_seq={seq}"
        return call.forward()

    proxy.handle, proxy.has_state_proofs = lie, True
    seqs = [version.seq for version in versions]
    selections: list[tuple[dict[str, Any], list[int]]] = [
        ({"from_time": versions[7].time, "to_time": versions[23].time}, seqs[7:23]),
        ({"as_of": seqs[8], "to_time": versions[23].time}, seqs[:9]),
        ({"as_of": versions[8].time, "to_time": versions[23].time}, seqs[:9]),
        ({"filter": "odd == 0", "keys_only": True}, seqs[::2]),
    ]
    with Client(proxy.url, verify=node.verifier_key if verifies else None) as client:
        for options, want in selections:
            for reverse in False, True:
                found = client.history(versions[0].key, reverse=reverse, page_size=70, **options)
                assert [entry.seq for entry in found] == sorted(want, reverse=not reverse)


@pytest.mark.parametrize("reverse", [False, True])
def test_past_period_is_proven_for_the_whole_ledger(
    node: Node, versions: list[Entry], reverse: bool
) -> None:
    with Client(node.url, verify=node.verifier_key) as client:
        client.get(versions[0].key)  # A checkpoint now covers all versions.
        proven = next(client.history("old-pages", to_time=versions[5].time, reverse=reverse)).proven
    assert proven
    assert (proven.as_of or 0) > versions[-1].seq
