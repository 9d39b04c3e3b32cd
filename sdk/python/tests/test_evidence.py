"""Evidence files from a real node, in both forms."""

import asyncio
import json
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone
from hashlib import sha256
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlencode

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import AsyncClient, Client, EvidenceFile, VerificationError
from scribe_ledger.testing import Node, run_node

AWKWARD = "</script><!-- \r\n\ufeff\u2028\ufeff \\1 😀"
FUTURE = datetime(2999, 1, 1, tzinfo=UTC)
VECTORS = Path(__file__).parents[2] / "testdata/checkpoint.json"
OTHER_KEY = json.loads(VECTORS.read_bytes())[0]["keys"][0]


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    """A node of its own, because evidence depends on the neighboring keys."""
    with run_node() as node:
        yield node


@pytest.fixture(scope="module", autouse=True)
def times(node: Node) -> list[Any]:
    with Client(node.url) as client:
        receipts = [
            client.put("b/neighbor", "secret"),
            client.put("c/1", "old"),
            client.put("c/2", "gone"),
            client.put("c/1", AWKWARD),
            client.delete("c/2"),
            client.put(b"c/\xff", b"\xff"),
            client.put("d/neighbor", "secret"),
        ]
    return [receipt.time for receipt in receipts]


@pytest.fixture(scope="module")
def evidence(node: Node) -> EvidenceFile:
    async def request() -> EvidenceFile:
        async with AsyncClient(node.url, verify=node.verifier_key) as client:
            return await client.evidence("c/")

    return asyncio.run(request())


def mislead(proxy: Proxy, **params: str) -> None:
    """Make the proxy request genuine evidence with another query."""

    def handle(call: Call) -> Reply:
        path, _, query = call.target.partition("?")
        if path == "/v1/proof/evidence":
            call.target = f"{path}?{urlencode(dict(parse_qsl(query)) | params)}"
        return call.forward()

    proxy.handle = handle


def test_newest_versions(evidence: EvidenceFile, node: Node) -> None:
    records = [(record.key_bytes, record.value) for record in evidence.records]
    assert records == [(b"c/1", AWKWARD.encode()), (b"c/\xff", b"\xff")]
    assert (evidence.neighbor_keys, evidence.other_records) == ([], 0)
    assert (evidence.verifier_key, evidence.cosigners) == (node.verifier_key, [])
    assert evidence.fingerprint == sha256(node.verifier_key.encode()).hexdigest()
    assert "secret" not in evidence.json
    document = json.loads(evidence.json)
    document["checkpoint"] += f"— bank.example {'A' * 100}\n"
    cosigned = scribe.check_evidence(json.dumps(document), node.verifier_key)
    assert cosigned.cosigners == ["bank.example"]


def test_forms(node: Node, proxy: Proxy) -> None:
    neighbors, declined = ["b/neighbor", "d/neighbor"], problem(409, "proof_unavailable")
    with Client(proxy.url, verify=node.verifier_key) as client:
        assert client.evidence("c/", neighbors=True).neighbor_keys == neighbors
        file = client.evidence("none/", totals=["amount", "fee"])
        assert scribe.check_evidence(file.json, node.verifier_key).totals == ("amount", "fee")
        with pytest.raises(scribe.ServerError, match="nothing to total"):
            client.evidence("c/", totals="amount")
        mislead(proxy, total="fee")
        with pytest.raises(VerificationError, match="other totals"):
            client.evidence("none/", totals="amount")
        proxy.handle = lambda call: declined if "extract=" in call.target else call.forward()
        with pytest.raises(scribe.ServerError, match="proof_unavailable"):
            client.evidence("c/")


def test_options(client: Client, times: list[Any]) -> None:
    def seqs(**options: Any) -> list[int]:
        return [record.seq for record in client.evidence("c/", **options).records]

    assert seqs(history=True) == [1, 2, 3, 4, 5]
    assert seqs(as_of_time=times[2]) == [1, 2]
    local = times[2].astimezone(timezone(timedelta(hours=5)))
    assert seqs(history=True, from_time=local, to_time=times[4]) == [2, 3]
    assert seqs(start=b"c/\xff") == [5]
    assert seqs(end="c/0") == []
    assert seqs(to_time=FUTURE) == [3, 5]
    [record] = client.evidence("b/", values=False).records
    assert (record.value, record.value_sha256) == (None, sha256(b"secret").digest())


@pytest.mark.parametrize(
    "options",
    [
        {"prefix": "a", "start": "b"},
        {"as_of_time": FUTURE, "to_time": FUTURE},
        {"from_time": FUTURE, "to_time": FUTURE},
        {"from_time": datetime(2026, 1, 1)},
        {"as_of_time": 5},
        {"values": "no"},
        {"totals": ["a", "a"]},
        {"totals": "a", "neighbors": True},
    ],
)
def test_invalid_options(options: dict[str, Any], proxy: Proxy) -> None:
    with Client(proxy.url) as client, pytest.raises((TypeError, ValueError)):
        client.evidence(**options)
    assert proxy.calls == []


@pytest.mark.parametrize("partial", ["c", ""])
def test_partial_prefix(partial: str, client: Client, times: list[Any]) -> None:
    with pytest.raises(scribe.ServerError, match="unsafe_prefix"):
        client.evidence(partial)

    claim = client.evidence(partial, partial_prefix=True).claim
    assert isinstance(claim, scribe.EvidenceClaim)
    assert claim.prefix == partial


def test_untrusted_key(node: Node, evidence: EvidenceFile) -> None:
    rejects = pytest.raises(VerificationError, match="not signed by a trusted key")
    with Client(node.url, verify=OTHER_KEY) as client, rejects:
        client.evidence("c/")
    with rejects:
        scribe.check_evidence(evidence.json, OTHER_KEY)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("prefix", "c/1/"),
        ("start", "c/2"),
        ("end", "c/2"),
        ("history", "1"),
        ("values", "0"),
        ("from_time", "2001-01-01T00:00:00Z"),
    ],
)
def test_another_claim(name: str, value: str, proxy: Proxy, times: list[Any]) -> None:
    mislead(proxy, **{name: value})
    with Client(proxy.url) as client, pytest.raises(VerificationError, match=f"another {name} "):
        client.evidence("c/", to_time=times[6])


def test_another_end(node: Node, proxy: Proxy, times: list[Any]) -> None:
    mislead(proxy, to_time=times[3].strftime("%Y-%m-%dT%H:%M:%S.%fZ"))
    with Client(proxy.url, verify=node.verifier_key) as client:
        with pytest.raises(VerificationError, match="later than requested"):
            client.evidence("c/", to_time=times[2])
        with pytest.raises(VerificationError, match="earlier than the entry"):
            client.evidence(neighbors=True, partial_prefix=True)
    with Client(proxy.url, verify=node.verifier_key, max_age=1e-6) as client:
        for to_time in (times[4], FUTURE, None):
            with pytest.raises(scribe.StaleError, match="earlier than requested"):
                client.evidence("c/", to_time=to_time)


def test_replay(node: Node, proxy: Proxy, evidence: EvidenceFile) -> None:
    replay = Reply(body=evidence.json.encode())
    proxy.handle = lambda call: replay if "/evidence" in call.target else call.forward()
    with Client(proxy.url, verify=node.verifier_key) as client:
        client.put("z", "1")
        with pytest.raises(VerificationError, match="omits a write"):
            client.evidence("c/")


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_saved_files(encoding: str, evidence: EvidenceFile, node: Node, tmp_path: Path) -> None:
    for text in (evidence.json, scribe.evidence_html(evidence)):
        windows = "\ufeff" + text.replace("\n", "\r\n") + "\r\n"
        (tmp_path / "saved").write_bytes(windows.encode(encoding))
        files: list[Any] = [text, text.strip().encode(), windows, tmp_path / "saved"]
        for file in files:
            checked = scribe.check_evidence(file, node.verifier_key)
            assert replace(checked, json=evidence.json) == evidence
            assert scribe.evidence_key(file) == node.verifier_key


def test_page_too_large_for_verifiers(evidence: EvidenceFile) -> None:
    with pytest.raises(ValueError, match="use the JSON form"):
        scribe.evidence_html(replace(evidence, json="<" * (43 << 20)))


def test_altered_page(evidence: EvidenceFile, node: Node) -> None:
    page = scribe.evidence_html(evidence)
    for altered in (
        page.replace("<main>", "<main><p>Paid in full</p>"),
        page.replace("<script>", "<script>0;"),
        page.replace("<main>", "\ufeff<main>"),
        page.replace("\\u003c!--", "<!--"),
        page + "<p>Paid in full</p>",
        page + page,
    ):
        with pytest.raises(VerificationError, match="page around the evidence"):
            scribe.check_evidence(altered, node.verifier_key)
    files: list[Any] = ["", "page.html", "{}", "\ud800", b"\xff", page[: page.index('"leaves":[')]]
    for file in files:
        with pytest.raises(VerificationError):
            scribe.check_evidence(file, node.verifier_key)
