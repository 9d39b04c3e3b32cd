"""Values with a subject, their erasure, and servers that lie about either."""

import asyncio
import json
import os
from base64 import b64encode
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import httpx
import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import AsyncClient, Client, Entry, ErasedError, Put, VerificationError
from scribe_ledger.testing import Node, run_node

NAME = '<b>"Zoë" 山田 voilà'  # Its last byte is 0xA0, which is white space in Latin-1.
LARGE = "x" * 100_000
LISTS = "/v1/range", "/v1/history", "/v1/entries"


@pytest.fixture(scope="module")
def flags(tmp_path_factory: pytest.TempPathFactory) -> list[str]:
    master_key = tmp_path_factory.mktemp("erasure") / "master.key"
    master_key.touch(0o600)
    master_key.write_bytes(b64encode(os.urandom(32)))
    return ["--master-key-file", str(master_key)]


@pytest.fixture(scope="module")
def node(flags: list[str]) -> Iterator[Node]:
    with run_node(*flags) as node:
        yield node


@pytest.fixture(scope="module")
def receipts(node: Node, flags: list[str]) -> dict[str, scribe.ErasureReceipt]:
    """Write lie/live for alice and lie/plain, and return receipts that cover neither."""
    with Client(node.url) as client, run_node(*flags) as other, Client(other.url) as foreign:
        client.batch([Put("old/a", "v", subject="alice"), Put("old/b", "v", subject="bob")])
        foreign.put("old/a", "v", subject="alice")
        receipts = {
            "an earlier generation": client.erase("alice"),
            "another subject": client.erase("bob"),
            "another ledger": foreign.erase("alice"),
        }
        client.batch([Put("lie/live", "true", subject="alice"), Put("lie/plain", "true")])
    return receipts


@pytest.fixture
def deceived(node: Node, proxy: Proxy) -> Iterator[Client]:
    with Client(proxy.url, verify=node.verifier_key) as client:
        yield client


def summarize(entry: Entry | None) -> str | None:
    if entry is None:
        return None
    return "erased" if entry.erased else f"{entry.subject}: {entry.text}"


def check_reads(client: Client, prefix: str, keys: list[str], want: list[str]) -> None:
    for entries in (
        client.get_many(keys),
        client.range(prefix),
        reversed(list(client.range(prefix, reverse=True))),
        client.entries(prefix),
        client.watch(prefix, from_seq=0, limit=len(keys)),
        [entry for key in keys for entry in client.history(key)],
        client.transact(lambda tx: list(tx.range(prefix))).value or [],
        client.evidence(prefix).records,
    ):
        assert list(map(summarize, entries)) == want


def reads_of(client: Client, key: str) -> list[Callable[[], object]]:
    return [
        lambda: client.get(key),
        lambda: client.get_stream(key),
        lambda: client.get_many([key]),
        lambda: list(client.range(key)),
        lambda: list(client.history(key)),
        lambda: list(client.entries(key)),
    ]


def test_write_read_and_erase(client: Client, node: Node, prefix: str, tmp_path: Path) -> None:
    keys, subject = [prefix + name for name in "abcdef"], prefix + NAME
    client.put(keys[0], "a", subject=subject, content_type="text/plain", prove=True)
    client.put_stream(keys[1], [LARGE.encode()], subject=subject, prove=True)
    client.batch([Put(keys[2], "", subject=subject)], prove=client.pin is not None)
    with client.writer() as writer:
        writer.put(keys[3], json=4, subject=subject)

    def write_twice(tx: scribe.Transaction) -> None:
        tx.put(keys[4], json=0, subject=subject)
        tx.delete(keys[4])
        tx.put(keys[4], json=5)

    client.transact(write_twice)
    client.put(keys[5], "6")

    want = [*(f"{subject}: {text}" for text in ("a", LARGE, "", 4, 5)), "None: 6"]
    check_reads(client, prefix, keys, want)
    assert [summarize(client.get(key)) for key in keys] == want
    first, stream = client.get(keys[0]), client.get_stream(keys[1])
    assert first
    assert stream
    assert first.content_type == "text/plain"
    with stream:
        assert (stream.entry.subject, stream.read().decode()) == (subject, LARGE)

    assert client.hold(subject).hold
    with pytest.raises(scribe.ServerError, match="legal_hold"):
        client.erase(subject)
    status = client.describe_subject(subject)
    assert (status.subject_id, status.live_keys) == (first.subject_id, 1)
    assert not client.release(subject_id=status.subject_id).hold

    receipt = client.erase(subject)
    assert (receipt.subject, receipt.complete, receipt.erased_through) == (subject, True, 1)
    (file := tmp_path / "receipt.json").write_text(receipt.json, "utf-16", newline="\r\n")
    assert scribe.check_erasure_receipt(file, node.verifier_key) == receipt
    assert client.erasure_receipt(receipt.subject_id).seq == receipt.seq

    check_reads(client, prefix, keys, [*["erased"] * 5, "None: 6"])
    assert [e.erased for e in client.range(prefix, keys_only=True)] == [*[True] * 5, False]
    assert [e.key for e in client.range(prefix, filter="not missing == 1")] == keys[5:]
    for read in (
        lambda: client.get(keys[0]),
        lambda: client.get_stream(keys[0], seq=first.seq),
        lambda: next(client.history(keys[0])).text,
    ):
        with pytest.raises(ErasedError) as raised:
            read()
        assert (raised.value.seq, raised.value.subject_id) == (first.seq, first.subject_id)

    def write_again(tx: scribe.Transaction) -> None:
        with pytest.raises(ErasedError):
            tx.get(keys[0])
        tx.put(keys[0], "again", subject=subject)
        tx.delete(keys[1])

    client.transact(write_again)
    assert list(map(summarize, client.get_many(keys[:2]))) == [f"{subject}: again", None]


def test_asyncio(node: Node, prefix: str) -> None:
    async def main() -> None:
        async with AsyncClient(node.url, verify=node.verifier_key) as client:
            receipt = await client.put(prefix, "v", subject=prefix + NAME, prove=True)
            assert summarize(await client.get(prefix, seq=receipt.seq)) == f"{prefix}{NAME}: v"
            with pytest.raises(scribe.UnprovableError):
                scribe.check_proof(receipt.proof or "", node.verifier_key, value="v")
            assert (await client.erase(prefix + NAME)).complete
            with pytest.raises(ErasedError):
                await client.get(prefix)

    asyncio.run(main())


@pytest.mark.parametrize("subject", ["", " a", "a ", "a\n", "a\x85", "\ud800", "é" * 128])
def test_invalid_subject(subject: str) -> None:
    with pytest.raises(ValueError, match="a subject must"):
        Put("key", "value", subject=subject)


@pytest.mark.parametrize("part", ["plaintext", "subject", "subject id"])
def test_altered_value(
    part: str, receipts: dict[str, scribe.ErasureReceipt], proxy: Proxy, deceived: Client
) -> None:
    edits = {
        "plaintext": [('"value":"true"', '"value":"fake"'), ('"dHJ1ZQ=="', '"ZmFrZQ=="')],
        "subject": [("alice", "carol")],
        "subject id": [(receipts["an earlier generation"].subject_id, "0" * 32)],
    }[part]

    def alter(call: Call) -> Reply:
        reply = call.forward()
        if part == "plaintext" and reply.body == b"true":
            reply.body = b"fake"
        for old, new in edits:
            reply.body = reply.body.replace(old.encode(), new.encode())
            reply.headers = {k: v.replace(old, new) for k, v in reply.headers.items()}
        return reply

    reads = reads_of(deceived, "lie/live")
    reads.append(lambda: deceived.evidence("lie/"))
    proxy.handle = alter
    for read in reads:
        with pytest.raises(VerificationError):
            read()


@pytest.mark.parametrize(
    "kind", [None, "an earlier generation", "another subject", "another ledger"]
)
def test_false_erasure(
    kind: str | None, receipts: dict[str, scribe.ErasureReceipt], proxy: Proxy, deceived: Client
) -> None:
    proxy.handle = claim_erasure(kind, receipts)
    reads = reads_of(deceived, "lie/live") + reads_of(deceived, "lie/plain")
    if kind:
        reads.append(lambda: deceived.erase("alice"))
    for read in reads:
        with pytest.raises(VerificationError):
            read()


@pytest.mark.parametrize(
    ("kind", "error"),
    [
        (None, scribe.RollbackError),
        ("an earlier generation", scribe.RollbackError),
        ("another subject", VerificationError),
        ("another ledger", VerificationError),
    ],
)
def test_an_archive_reader_may_lack_an_erasure(
    kind: str | None,
    error: type[Exception],
    receipts: dict[str, scribe.ErasureReceipt],
    proxy: Proxy,
    deceived: Client,
) -> None:
    proxy.handle = report_applied(claim_erasure(kind, receipts), lambda _: True)
    for read in reads_of(deceived, "lie/live"):
        with pytest.raises(error):
            read()
    for read in reads_of(deceived, "lie/plain"):
        with pytest.raises(VerificationError):
            read()


@pytest.mark.parametrize("kind", [None, "an earlier generation"])
def test_a_stale_read_does_not_take_a_node_for_an_archive_reader(
    kind: str | None, receipts: dict[str, scribe.ErasureReceipt], proxy: Proxy, deceived: Client
) -> None:
    lie = claim_erasure(kind, receipts)
    proxy.handle = report_applied(lie, lambda call: "consistency=stale" in call.target)
    with pytest.raises(VerificationError):
        deceived.get("lie/live", stale=True)
    assert "consistency=" not in [c for c in proxy.calls if "/erasure/" in c.target][-1].target


def report_applied(
    handle: Callable[[Call], Reply], is_selected: Callable[[Call], bool]
) -> Callable[[Call], Reply]:
    """Add X-Scribe-Applied to the responses to the selected requests for a receipt."""

    def add_header(call: Call) -> Reply:
        reply = handle(call)
        if "/proof/erasure/" in call.target and is_selected(call):
            reply.headers["X-Scribe-Applied"] = "1000000"  # It has all pinned entries.
        return reply

    return add_header


def claim_erasure(
    kind: str | None, receipts: dict[str, scribe.ErasureReceipt]
) -> Callable[[Call], Reply]:
    """Return a handler that calls every value erased, and has one of the receipts or none."""
    subject_id = receipts["an earlier generation"].subject_id

    def lie(call: Call) -> Reply:
        if "/proof/erasure/" in call.target:
            return (
                Reply(200, receipts[kind].json.encode())
                if kind
                else problem(404, "subject_not_found")
            )
        if kind and call.target.endswith("/erase"):
            status = {"subject_id": subject_id, "erased_through": 1, "destroyed_through": 1}
            body = status | {"hold": False, "receipt": json.loads(receipts[kind].json)}
            return Reply(200, json.dumps(body).encode())
        reply = replace(call, target=call.target.replace("&value=1", "")).forward()
        if call.target.startswith("/v1/kv/"):
            reply.status, reply.headers["X-Scribe-Subject-Id"] = 410, subject_id
        elif call.target.startswith(LISTS):
            page = json.loads(reply.body)
            for entry in page["entries"]:
                for name in entry.keys() & {"value", "subject", "salt"}:
                    del entry[name]
                entry |= {"subject_id": subject_id, "erased": True}
            reply.body = json.dumps(page).encode()
        return reply

    return lie


@pytest.mark.parametrize(("old", "new"), [("alice", ""), ("alice", "carol"), ("true", "fake")])
def test_altered_write(old: str, new: str, proxy: Proxy, deceived: Client) -> None:
    def alter(call: Call) -> Reply:
        if subject := call.headers.pop("X-Scribe-Subject", "").replace(old, new):
            call.headers["X-Scribe-Subject"] = subject
        call.body = call.body.replace(old.encode(), new.encode()).replace(b',"subject":""', b"")
        call.headers.pop("Content-Length", None)
        return replace(call, target=call.target.replace("/erasable/", "/kv/")).forward()

    def write_in_bulk() -> None:
        with deceived.writer() as writer:
            for key in "k1", "k2":
                writer.put(key, "true", subject="alice")

    proxy.handle = alter
    for write in (
        partial(deceived.put, "k", "true", subject="alice"),
        partial(deceived.put, "k", "true", subject="alice", prove=True),
        partial(deceived.batch, [Put(key, "true", subject="alice") for key in ("k1", "k2")]),
        write_in_bulk,
    ):
        with pytest.raises(scribe.OutcomeUnknownError) as raised:
            write()
        assert isinstance(raised.value.__cause__, VerificationError)


def test_writer_overwrites(client: Client, prefix: str) -> None:
    with client.writer() as writer:
        for name in "abac":
            writer.put(prefix + name, name, subject=prefix + name)
        writer.put(prefix + "b", "plain")
    assert [entry.text for entry in client.entries(prefix)] == [*"abac", "plain"]


@pytest.mark.parametrize("verifies", [False, True])
def test_missing_key_fails_only_its_entry(flags: list[str], tmp_path: Path, verifies: bool) -> None:
    config = tmp_path / "scribe.toml"
    config.write_text(f"[erasure]\ndir = '{tmp_path / 'keys'}'\n")
    with run_node(*flags, "--config", str(config)) as node, Client(node.url) as plain:
        plain.put("u/1", "one", subject="alice")
        (key,) = (tmp_path / "keys" / "subjects").glob("*/*/*")
        key.write_text("garbage")
        plain.put("u/2", "two", subject="bob")
        with Client(node.url, verify=node.verifier_key) if verifies else Client(node.url) as client:
            httpx.post(f"{node.url}/v1/admin/scrub").raise_for_status()
            assert [e and e.key_missing for e in client.get_many(["u/1", "u/2"])] == [True, False]
            key.unlink()
            for route, code in ("sweep", "subject_key_missing"), ("loss", "subject_key_lost"):
                httpx.post(f"{node.url}/v1/admin/keystore/{route}").raise_for_status()
                lists = client.range("u/"), client.entries("u/"), client.get_many(["u/1", "u/2"])
                for first, second in lists:
                    assert first
                    assert second
                    assert (first.key_missing, first.lost) == (True, route == "loss")
                    assert (first.value, first.erased, second.text) == (None, False, "two")
                    with pytest.raises(scribe.ServerError, match=code):
                        first.json()
                with pytest.raises(scribe.ServerError, match=code):
                    client.get("u/1")


def test_pending_erasure(flags: list[str], tmp_path: Path) -> None:
    config = tmp_path / "scribe.toml"
    config.write_text(f"[erasure]\ndir = '{tmp_path / 'keys'}'\n")
    with (
        run_node(*flags, "--config", str(config)) as node,
        Client(node.url, verify=node.verifier_key) as client,
    ):
        client.put("u/1", "one", subject="alice")
        subjects = tmp_path / "keys" / "subjects"
        subjects.rename(tmp_path / "away")
        subjects.symlink_to(subjects)  # A loop fails every request.
        receipt = client.erase("alice")
        assert (receipt.complete, receipt.destroy_at) == (False, None)
        assert "key store" in (receipt.pending_reason or "")
        with pytest.raises(ErasedError):
            client.get("u/1")


def test_subject_is_inherited_and_erasure_is_a_change(node: Node) -> None:
    with Client(node.url, verify=node.verifier_key) as client:
        client.batch([Put(f"heir/{name}", "0", subject="heir") for name in "abc"])
        client.put("heir/a", "1")
        client.put("heir/a", "2", prove=True)
        client.batch([Put("heir/a", "3"), Put("heir/b", "3"), Put("heir/d", "3")], prove=True)
        with client.writer() as writer:
            writer.put("heir/b", "4")
            writer.put("heir/c", "4", no_subject=True)
        want = ["heir: 3", "heir: 4", "None: 4", "None: 3"]
        assert [summarize(entry) for entry in client.range("heir/")] == want

        seen: list[str | None] = []

        def replace(tx: scribe.Transaction) -> None:
            seen.append(summarize(tx.get_many(["heir/a"])[0]))
            if len(seen) == 1:
                with Client(node.url) as admin:
                    admin.erase("heir", accept_plaintext=True)
            tx.put("heir/a", f"was {seen[-1]}", no_subject=True)

        client.transact(replace)
        assert summarize(client.get("heir/a")) == "None: was erased"
        with pytest.raises(scribe.ServerError, match="subject_required"):
            client.put("heir/b", "5")
        client.put("heir/b", "5", no_subject=True)


@pytest.mark.parametrize("verify", [False, True])
def test_etag_replaces_an_erased_value(node: Node, verify: bool) -> None:
    key = f"replaced {verify}"
    with Client(node.url, verify=node.verifier_key if verify else None) as client:
        seq = client.put(key, "old", subject=key).seq
        client.erase(key)
        with pytest.raises(ErasedError) as erased:
            client.get(key)
        with pytest.raises(scribe.ServerError, match="value_erased"):
            client.put(key, "new", subject=key, if_seq=seq)
        etag = erased.value.etag
        client.batch([scribe.Check(key, if_seq=etag), Put(key + " log", "")], prove=verify)
        client.put(key, "new", subject=key, if_seq=etag, prove=True)
        with pytest.raises(scribe.ConditionFailedError):
            client.put(key, "newer", subject=key, if_seq=etag)


@pytest.mark.parametrize("verify", [False, True])
def test_watch_reports_erasures(node: Node, verify: bool) -> None:
    prefix = f"watched {verify}/"
    with Client(node.url, verify=node.verifier_key if verify else None) as client:
        first = client.put(prefix + "a", "v", subject=prefix).seq
        receipt = client.erase(prefix)
        client.put(prefix + "b", "v")
        erasures: list[scribe.Erasure] = []
        entries = client.watch(prefix, from_seq=first, limit=2, on_erasure=erasures.append)
        assert [len(erasures) for _ in entries] == [0, 1]
        assert (erasures[0].subject_id, erasures[0].erased_through) == (receipt.subject_id, 1)
        [entry] = client.watch(
            prefix, after=erasures[0].position, limit=1, on_erasure=erasures.append
        )
        assert (entry.key, len(erasures)) == (prefix + "b", 1)
        assert list(client.plaintext_versions(receipt.subject_id)) == []
        plain = client.put(prefix + "a", "v", no_subject=True).seq
        assert [entry.seq for entry in client.plaintext_versions(receipt.subject_id)] == [plain]


@pytest.mark.parametrize("verify", [False, True])
def test_subject_records(node: Node, verify: bool) -> None:
    name = f"records {verify}/"
    with Client(node.url, verify=node.verifier_key if verify else None) as client:
        client.put(name + "a", "erased", subject=name)
        client.erase(name)
        client.put(name + "a", "kept", subject=name)
        client.put(name + "b", "other", subject=name + "2")
        records = list(client.subject_records(name))
        assert [(e.value, e.erased) for e in records] == [(None, True), (b"kept", False)]
        assert all(bool(e.proven) == verify for e in records)
        by_id = client.subject_records(subject_id=records[0].subject_id, keys_only=True)
        assert [e.seq for e in by_id] == [e.seq for e in records]


@pytest.mark.parametrize(("server", "singles"), [("current", 0), ("older", 3), ("archive", 3)])
def test_records_are_proven_by_page(
    node: Node, proxy: Proxy, prefix: str, server: str, singles: int
) -> None:
    def handle(call: Call) -> Reply:
        if server == "archive" and "ledger_tree" in call.target:
            return problem(409, "proof_unavailable")
        if server == "older":  # Its proofs are in the segment's tree.
            call.target = call.target.replace("ledger_tree", "_")
        return call.forward()

    with Client(node.url) as writer:
        seqs = [writer.put(prefix + name, "v", subject=prefix).seq for name in "abc"]
    httpx.post(node.url + "/v1/admin/seal").raise_for_status()
    httpx.get(node.url + "/checkpoint?current=1").raise_for_status()
    proxy.handle = handle
    with Client(proxy.url, verify=node.verifier_key) as client:
        assert [entry.seq for entry in client.subject_records(prefix) if entry.proven] == seqs
    assert sum(call.target.startswith("/v1/proof/answer") for call in proxy.calls) == 1
    assert sum(call.target.startswith("/verify/") for call in proxy.calls) == singles


@pytest.mark.parametrize("genuine", [b"home", b"road"])
def test_forged_records_are_rejected(node: Node, proxy: Proxy, prefix: str, genuine: bytes) -> None:
    def forge(call: Call) -> Reply:
        reply = call.forward()
        if call.target.startswith("/v1/subjects/records"):
            reply.body = reply.body.replace(genuine, b"fake")
        return reply

    proxy.handle = forge
    with Client(proxy.url, verify=node.verifier_key) as client:
        client.put(prefix + "home", "road", subject=prefix)
        with pytest.raises(VerificationError):
            list(client.subject_records(prefix))


def test_plaintext_search_skips_encrypted_keys(proxy: Proxy, prefix: str) -> None:
    with Client(proxy.url) as client:
        plain = client.put(prefix + "b", "v").seq
        for name in "abc":
            client.put(prefix + name, "v", subject=prefix)
        subject_id = client.erase(prefix, accept_plaintext=True).subject_id
        proxy.calls.clear()
        assert [entry.seq for entry in client.plaintext_versions(subject_id)] == [plain]
    assert len(proxy.calls) == 2


def test_add_to_a_subject(client: Client, prefix: str) -> None:
    put, add = scribe.Put(prefix, "1", subject=prefix), scribe.Add(prefix, 1)
    with pytest.raises(scribe.AddRejectedError, match="add_to_subject"):
        client.batch([put, add])
    for earlier in ([put], [scribe.Delete(prefix)] * 2):
        client.batch(earlier)
        with pytest.raises(scribe.AddRejectedError, match="add_to_subject"):
            client.batch([add])
