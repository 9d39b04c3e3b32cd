"""Reads and writes against a real node, with and without verification."""

import asyncio
import hashlib
import pickle
import tracemalloc
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest

import scribe_ledger as scribe
from scribe_ledger import Check, Client, Delete, Entry, Put, Receipt


def values(entries: Iterable[Entry | None]) -> list[bytes | None]:
    return [entry.value if entry else None for entry in entries]


def time_of(receipt: Receipt) -> datetime:
    assert receipt.time
    return receipt.time


def test_empty_ledger(ledger: Client) -> None:
    assert ledger.get("a") is None
    assert ledger.get_many(["a"]) == [None]
    assert not [*ledger.history("a"), *ledger.range(), *ledger.range(reverse=True)]
    assert not list(ledger.entries())
    assert ledger.transact(lambda tx: tx.put("a", str(list(tx.range())))).receipt
    assert values([ledger.get("a", seq=0)]) == [b"[]"]


@pytest.mark.parametrize(
    "key", [".", "..", "a/../b", "a//", "a b+%2F?#", "é", b"\xff\0", "k" * 4096]
)
def test_unusual_keys(client: Client, key: str | bytes) -> None:
    receipt = client.put(key, b"\xfe", content_type="text/é")
    entry = client.get(key)
    assert entry
    assert (entry.seq, entry.value, entry.content_type) == (receipt.seq, b"\xfe", "text/é")
    assert next(client.range(entry.key)).key_bytes == (key.encode() if type(key) is str else key)
    assert client.transact(lambda tx: tx.delete(next(tx.range(key)).key)).receipt
    assert [e.deleted for e in client.history(entry.key, limit=2)] == [True, False]


def test_json_with_a_key_that_is_not_utf8(client: Client, prefix: str) -> None:
    client.put(prefix, json={"key": "é\udcff"})
    assert values([client.get(prefix)]) == [r'{"key":"é\udcff"}'.encode()]


def test_get_many_agrees_with_get(client: Client, prefix: str) -> None:
    client.put(prefix, "")
    entries = client.get(prefix), *client.get_many([prefix])
    assert [e and e.content_type for e in entries] == ["application/octet-stream"] * 2


def test_extreme_times(client: Client, prefix: str) -> None:
    client.put(prefix, "a")
    first = datetime.min.replace(tzinfo=timezone(timedelta(hours=1)))
    last = datetime.max.replace(tzinfo=timezone(timedelta(hours=-1)))
    assert values(client.get(prefix, as_of=time) for time in (first, last)) == [None, b"a"]
    assert values(client.entries(prefix, from_time=first, to_time=last)) == [b"a"]


def test_time_travel(client: Client, prefix: str) -> None:
    key = prefix + "a"
    first, second = client.put(key, json=None), client.put(key, "")
    tombstone = client.delete(key)
    elsewhere = time_of(first).astimezone(timezone(timedelta(hours=-7)))
    earlier = elsewhere - datetime.resolution
    expected: list[tuple[int | datetime, bytes | None]] = [(earlier, None), (elsewhere, b"null")]
    expected += [(second.seq, b""), (tombstone.seq, None)]
    for as_of, want in expected:
        assert values([client.get(key, as_of=as_of)]) == [want]
        assert values(client.get_many([key], as_of=as_of)) == [want]
        for reverse in (False, True):
            listed = client.range(prefix, as_of=as_of, reverse=reverse)
            assert values(listed) == ([] if want is None else [want])
    assert values(client.history(key, as_of=time_of(second), page_size=1)) == [b"", b"null"]
    assert values(client.get(key, seq=r.seq) for r in (first, tombstone)) == [b"null", None]
    for call, subject in ((client.entries, prefix), (client.history, key)):
        assert values(call(subject, from_time=time_of(second), to_time=time_of(tombstone))) == [b""]


def test_long_lists(client: Client, prefix: str) -> None:
    keys = [f"{prefix}{i:04}" for i in range(2100)]
    client.batch([Put(key, key) for key in keys])
    client.batch([Delete(key) for key in keys[1:50]])
    live = keys[:1] + keys[50:]
    assert [e.text for e in client.range(prefix)] == live
    assert [e.key for e in client.range(prefix, reverse=True, keys_only=True)] == live[::-1]
    assert [e.key for e in client.range(prefix, end=keys[52], reverse=True, page_size=1)] == live[
        2::-1
    ]
    assert values(client.range(prefix, keys_only=True, limit=2)) == [None, None]
    assert not list(client.range(prefix, start=keys[9], end=keys[3]))
    entries = list(client.entries(prefix))
    assert [e.key for e in entries] == keys + keys[1:50]
    assert list(client.entries(prefix, after=entries[-3].position, page_size=1)) == entries[-2:]
    with pytest.raises(scribe.ServerError, match="history_changed"):
        next(client.watch(after=f"{entries[0].seq}-{'0' * 16}"))


def test_conditions(client: Client, prefix: str) -> None:
    a, b = prefix + "a", prefix + "b"
    first = client.put(a, "1", if_absent=True, idempotency_key=prefix, prove=True)
    assert client.put(a, "1", if_absent=True, idempotency_key=prefix).seq == first.seq
    with pytest.raises(scribe.ConditionFailedError) as caught:
        client.batch([Put(b, "2"), Check(a, if_absent=True)])
    error = pickle.loads(pickle.dumps(caught.value))
    assert (error.status, error.code, error.op_index) == (412, "precondition_failed", 1)
    assert error.seq == first.seq
    with pytest.raises(scribe.NotFoundError):
        client.delete(b)
    assert client.batch([Check(a, if_seq=first.seq)]).count == 0
    assert values(client.get_many([a, b])) == [b"1", None]


def test_writer_reports_each_result(client: Client, prefix: str) -> None:
    results: list[tuple[str, object]] = []
    with client.writer(lambda key, result: results.append((key, type(result)))) as writer:
        writer.delete(prefix)
        writer.put(prefix, '"1"', if_absent=True)
        writer.put(prefix, "2", if_absent=True)
    kinds = [scribe.NotFoundError, Receipt, scribe.ConditionFailedError]
    assert results == [(prefix, kind) for kind in kinds]

    def load() -> None:
        with client.writer() as writer:
            writer.put(prefix, "3")
            writer.put("", "invalid")

    with pytest.raises(ValueError, match="a key must have"):
        load()
    assert values(client.history(prefix)) == [b"3", b'"1"']
    with pytest.raises(scribe.NotFoundError, match="cannot delete"), client.writer() as writer:
        writer.delete(prefix + "absent")


def test_writer_rejects_operations_after_its_block(client: Client, prefix: str) -> None:
    with client.writer() as writer:
        writer.put(prefix, "1")
    with pytest.raises(RuntimeError, match="block has ended"):
        writer.put(prefix, "never flushed")
    with writer:
        writer.put(prefix, "2")
    assert values(client.history(prefix)) == [b"2", b"1"]


def test_filtered_watch_starts_inside_a_batch(client: Client, prefix: str) -> None:
    first = client.batch([Put(f"{prefix}{n}", json={"n": n}) for n in range(3)]).seq
    for n in (1, 4):
        client.put(prefix, json={"n": n})
    batches = client.watch_batches(prefix, from_seq=first + 2, filter="n != 1", limit=2)
    assert [[entry.json()["n"] for entry in batch] for batch in batches] == [[0, 2], [4]]


def test_streams_use_bounded_memory(client: Client, prefix: str) -> None:
    chunks, digest = [bytes([i]) * (1 << 20) for i in range(16)], hashlib.sha256()
    tracemalloc.start()
    try:
        receipt = client.put_stream(prefix, iter(chunks))
        stream = client.get_stream(prefix)
        assert stream
        with stream:
            while chunk := stream.read(1 << 16):
                digest.update(chunk)
        assert tracemalloc.get_traced_memory()[1] < 4 << 20
    finally:
        tracemalloc.stop()
    assert (stream.entry.seq, stream.entry.size) == (receipt.seq, 16 << 20)
    assert digest.digest() == hashlib.sha256(b"".join(chunks)).digest()
    assert client.get_stream(prefix + "absent") is None


def test_failed_source_writes_nothing(client: Client, prefix: str) -> None:
    def source() -> Iterator[bytes]:
        yield b"half"
        raise OSError("unreadable")

    with pytest.raises(OSError, match="unreadable"):
        client.put_stream(prefix, source())
    assert client.get(prefix) is None


def test_iterator_outlives_an_event_loop(client: Client, prefix: str) -> None:
    client.batch([Put(prefix + name, name) for name in "abc"])
    entries = client.range(prefix, page_size=1)

    async def first() -> Entry:
        return next(entries)

    assert values([asyncio.run(first()), *entries]) == [b"a", b"b", b"c"]


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda c: c.get("a", as_of=datetime(2026, 1, 1)), "as_of has no time zone"),
        (lambda c: c.range(from_time=datetime(2026, 1, 1)), "from_time has no time zone"),
        (lambda c: c.get("a", as_of="2026-01-01"), "a seq or a datetime"),
        (lambda c: c.get("a", seq=1, as_of=1), "either seq or as_of"),
        (lambda c: c.get(7), "must be str or bytes"),
        (lambda c: c.get_many("abc"), "not one key"),
        (lambda c: c.put("a", {"b": 1}), "json="),
        (lambda c: c.put("a"), "either a value or json="),
        (lambda c: c.put("a", json=float("nan")), "not JSON compliant"),
        (lambda c: c.put("a", "b", if_seq=True), "must be an int"),
        (lambda c: c.put("a", "b", content_type="a\r\nb: c"), "control character"),
        (lambda c: c.put("a", "b", idempotency_key=""), "1 to 64 bytes"),
        (lambda c: c.put_stream("a", "file.bin"), "must yield bytes"),
        (lambda c: c.put_stream("a", ""), "pass an open binary file"),
        (lambda c: c.put_stream("a", Path("file.bin")), "pass an open binary file"),
        (lambda c: c.writer(asyncio.Queue[str]().put), "cannot be an async function"),
        (lambda c: c.add("a", 1.0), "amount must be an int"),
        (lambda c: c.add("a", 1, min=False), "min must be an int"),
        (lambda c: c.add("a", 1, min=1, max=0), "exceeds max"),
        (lambda c: c.range(max_staleness=0), "positive number"),
        (lambda c: c.entries(after=12), "pass a seq as from_seq"),
        (lambda c: c.batch([("a", "b")]), "Put, Delete or Check"),
        (lambda c: c.watch(after="12"), "invalid position"),
    ],
)
def test_invalid_arguments(client: Client, call: Callable[[Any], object], message: str) -> None:
    with pytest.raises((ValueError, TypeError), match=message):
        call(client)
