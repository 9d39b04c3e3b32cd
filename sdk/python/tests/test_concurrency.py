"""Transactions, and clients that threads, tasks or processes share."""

import asyncio
import socket
import subprocess
import sys
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem, url_of
from scribe_ledger import AsyncClient, AsyncTransaction, Client, Put, Transaction
from scribe_ledger.testing import Node

WATCH = (
    b"HTTP/1.1 200 OK\r\nX-Scribe-From: 0\r\n\r\n"
    b'{"seq":0,"time":"2026-01-01T00:00:00.000000Z","op":"delete","key":"a","leaf_hash":"00"}\n'
)

FORK = """
client = Client(url)
client.put(key, "parent")
if os.fork() == 0:
    print(client.get(key).text, flush=True)
    client.close()
    os._exit(0)
os.wait()
print(client.get(key).text)
"""

TWO_LOOPS = """
client = AsyncClient(url)
asyncio.run(client.put(key, "first"))
print(asyncio.run(client.get(key)).text)
asyncio.run(client.aclose())
"""


def test_transaction_sees_its_writes(client: Client, prefix: str) -> None:
    client.batch([Put(prefix + name, "old") for name in "bdf"])

    def edit(tx: Transaction) -> list[str]:
        for name in "adg":
            tx.put(prefix + name, "new")
        tx.delete(prefix + "b")
        tx.delete(prefix + "never")
        assert tx.get(prefix + "b") is None
        listed = [f"{e.key[-1]}={e.text}" for e in tx.range(prefix)]
        backwards = [f"{e.key[-1]}={e.text}" for e in tx.range(prefix, reverse=True)]
        assert backwards == listed[::-1]
        return listed

    result = client.transact(edit, idempotency_key=prefix)
    assert result.value == ["a=new", "d=new", "f=old", "g=new"]
    assert result.value == [f"{e.key[-1]}={e.text}" for e in client.range(prefix)]
    assert result.receipt
    assert result.receipt.count == 4
    again = client.transact(edit, idempotency_key=prefix)
    assert again.repeated
    assert again.receipt
    assert again.receipt.seq == result.receipt.seq


def test_transaction_mixes_adds_and_writes(client: Client, prefix: str) -> None:
    a, b, c, d, e = (prefix + name for name in "abcde")
    client.batch([Put(a, "10"), Put(b, "20")])

    def edit(tx: Transaction) -> list[str]:
        tx.delete(b)
        tx.put(c, "30")
        for key in (e, d, c, b, a, a):
            tx.add(key, 1)
        tx.put(d, "text")
        tx.delete(e)
        return [entry.text for entry in tx.range(prefix)]

    result = client.transact(edit, attempts=1)
    assert result.value == [e.text for e in client.range(prefix)] == ["12", "1", "31", "text"]
    assert result.receipt
    assert result.receipt.balances == (31, 1, 11, 12)

    def overdraw(tx: Transaction) -> None:
        tx.add(a, -13, min=0)
        tx.delete(a)

    with pytest.raises(scribe.AddRejectedError, match="bound_violated"):
        client.transact(overdraw)


def test_rejected_add_to_a_busy_key(proxy: Proxy, node: Node, prefix: str) -> None:
    def credit_around(call: Call) -> Reply:
        other.add(prefix, 1)
        reply = call.forward()
        other.add(prefix, 1)
        return reply

    proxy.has_state_proofs = True
    proxy.handle = lambda call: credit_around(call) if "batch" in call.target else call.forward()
    with Client(node.url) as other, Client(proxy.url, verify=node.verifier_key) as client:
        with pytest.raises(scribe.AddRejectedError) as caught:
            client.add(prefix, -4, min=0)
        assert caught.value.balance == 3


def test_cancelled_writer_flushes(node: Node, prefix: str) -> None:
    async def write(client: AsyncClient) -> None:
        async with client.writer(flush_interval=None) as writer:
            await writer.put(prefix, "")
            await asyncio.Event().wait()

    async def main() -> None:
        async with AsyncClient(node.url) as client:
            task = asyncio.create_task(write(client))
            await asyncio.sleep(0)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task
            assert await client.get(prefix)

    asyncio.run(main())


@pytest.mark.parametrize(
    "steps",
    [
        "atexit.register(put, 'ab'); w = create()",
        "w = create(); atexit.register(put, 'ab')",
        "w = create(); atexit.register(put, 'b'); put('a')",
        # The child must have its own timer, and must not use the parent's idempotency keys.
        "w = create(); put('a')\n"
        "if not os.fork(): put('b'); next(client.watch(prefix + 'b', from_seq=0)); os._exit(0)\n"
        "w.put('other/' + prefix, ''); w.flush(); os.wait()",
        # A child that ends with os._exit flushes its own writes, and only those.
        "w = create(); put('a')\nif not os.fork(): os._exit(put('b') or 0)\nos.wait()",
        "w = create(); put('a')\nif not os.fork(): put('b'); os._exit(3)\n"
        "assert os.waitstatus_to_exitcode(os.wait()[1]) == 3",
        # An RQ worker imports the job's module after the fork.
        "import sys; sys.modules['rq'] = sys; w = create(); put('ab'); os._exit(0)",
        "import sys; sys.modules['rq'] = sys; w = create(); os._exit(put('ab') or 0)",
    ],
)
def test_writes_at_exit_and_after_fork(node: Node, prefix: str, steps: str) -> None:
    script = f"""
import atexit, os, signal
os.register_at_fork(after_in_child=lambda: signal.alarm(30))
prefix = {prefix!r}
def create():
    global client
    from scribe_ledger import Client
    return (client := Client({node.url!r})).writer()
def put(keys):
    for key in keys: w.put(prefix + key, key)
{steps}
"""
    subprocess.check_call([sys.executable, "-c", script])
    with Client(node.url) as client:
        assert [e.text for key in "ab" for e in client.history(prefix + key)] == ["a", "b"]


def test_forked_worker_reports_lost_writes(proxy: Proxy) -> None:
    proxy.handle = lambda _: problem(503, "no_leader")
    script = f"""
import os, scribe_ledger
writer = scribe_ledger.Client({proxy.url!r}, attempts=1).writer(flush_interval=None)
if not os.fork(): writer.put("a", ""); os._exit(0)
os.wait()
"""
    output = subprocess.check_output([sys.executable, "-c", script], stderr=subprocess.STDOUT)
    assert b"a writer failed at exit with 1 unconfirmed writes" in output


@pytest.mark.parametrize("interval", [None, 0.01])
def test_flush_at_exit_gives_up(interval: float | None) -> None:
    """With an interval, a flush in the background holds the writer's lock."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        script = f"""
import time, scribe_ledger
scribe_ledger._writer._EXIT_SECONDS = 0.5
client = scribe_ledger.Client({url_of(silent)!r}, timeout=600)
writers = [client.writer(flush_interval={interval}) for _ in range(50)]
for i, writer in enumerate(writers): writer.put(f"k{{i}}", "")
time.sleep(0.2)
"""
        command = [sys.executable, "-c", script]
        output = subprocess.check_output(command, stderr=subprocess.STDOUT, timeout=15).decode()
    assert output.count("with 1 unconfirmed writes: gave up after 0.5 s without progress") == 50
    assert "their keys are 'k49'" in output


@pytest.mark.parametrize(
    ("ending", "status"), [("atexit.register(client.close)", 0), ("with writer: sys.exit()", 1)]
)
def test_close_during_exit_gives_up(ending: str, status: int) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        script = f"""
import atexit, sys, scribe_ledger
scribe_ledger._writer._EXIT_SECONDS = 0.5
client = scribe_ledger.Client({url_of(silent)!r}, timeout=600)
writer = client.writer(flush_interval=None)
writer.put("k", "")
{ending}
"""
        command = [sys.executable, "-c", script]
        ended = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False)
    assert ended.returncode == status
    assert ended.stderr.count("gave up after 0.5 s without progress; their keys are 'k'") == 1


@pytest.mark.parametrize("work", ["pass", "client.get(key)"])
def test_slow_callbacks_at_exit_lose_no_write(node: Node, prefix: str, work: str) -> None:
    """The callbacks of the first writer take longer than the limit, and the ledger is healthy."""
    script = f"""
import time, types, scribe_ledger
spent = 0
def read_clock(): return time.monotonic() + spent
scribe_ledger._time_limit.time = types.SimpleNamespace(monotonic=read_clock)
def on_result(key, _):
    global spent
    spent += 8
    {work}
    print(key[-1])
client = scribe_ledger.Client({node.url!r})
for keys in "abcd", "e":
    writer = client.writer(flush_interval=None, on_result=on_result)
    for key in keys: writer.put({prefix!r} + key, "")
"""
    command = [sys.executable, "-c", script]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=True)
    assert (ended.stdout.split(), ended.stderr) == (list("abcde"), "")


def test_sys_exit_in_a_block_keeps_its_status(node: Node, prefix: str) -> None:
    with Client(node.url) as client:
        writer = client.writer(flush_interval=None)
        writer.put(prefix, "")
        with pytest.raises(SystemExit) as caught, writer:
            sys.exit(0)
        assert caught.value.code == 0
        assert client.get(prefix)


def test_failed_put_abandons_no_earlier_write(node: Node, proxy: Proxy, prefix: str) -> None:
    """The earlier writes of a module's writer belong to tasks that have already succeeded."""
    proxy.handle = lambda _: problem(503, "no_leader")
    buffered = 0
    with Client(proxy.url, attempts=1) as client:
        writer = client.writer(flush_interval=None)
        with suppress(scribe.UnavailableError):
            while True:
                writer.put(f"{prefix}{buffered}", bytes(1 << 16))
                buffered += 1
        proxy.handle = Call.forward
    with Client(node.url) as client:
        assert len(list(client.range(prefix=prefix, keys_only=True))) == buffered > 0


def test_worker_process_flushes(node: Node, prefix: str) -> None:
    script = f"""
import multiprocessing, scribe_ledger
def write(): scribe_ledger.Client({node.url!r}).writer(flush_interval=None).put({prefix!r}, "")
multiprocessing.get_context("fork").Process(target=write).start()
"""
    subprocess.check_call([sys.executable, "-c", script])
    with Client(node.url) as client:
        assert client.get(prefix)


@pytest.mark.parametrize(
    ("limit", "written", "conflicts"), [(None, "z", True), (1, "a", True), (1, "z", False)]
)
def test_phantoms(
    client: Client, prefix: str, limit: int | None, written: str, conflicts: bool
) -> None:
    client.put(prefix + "m", "")

    def count(tx: Transaction) -> None:
        tx.put("count", json=len(list(tx.range(prefix, limit=limit))))
        client.put(prefix + written, "")

    if conflicts:
        with pytest.raises(scribe.ConflictError):
            client.transact(count, attempts=2)
    else:
        assert client.transact(count, attempts=1).receipt


def test_ignored_error_fails_the_transaction(proxy: Proxy, prefix: str) -> None:
    proxy.handle = lambda c: problem(500, "corrupt") if c.target == "/v1/get" else c.forward()

    def careless(tx: Transaction) -> None:
        tx.put(prefix, "")
        with suppress(scribe.ScribeError):
            tx.get("unreadable")

    with Client(proxy.url) as client:
        with pytest.raises(scribe.ServerError, match="corrupt"):
            client.transact(careless)
        assert client.get(prefix) is None


def test_threads_share_clients_and_a_state_file(node: Node, prefix: str, tmp_path: Path) -> None:
    def increment(tx: Transaction) -> None:
        entry = tx.get(prefix)
        tx.put(prefix, json=entry.json() + 1 if entry else 1)

    with (
        Client(node.url, verify=node.verifier_key, state_file=tmp_path / "trust") as a,
        Client(node.url, verify=node.verifier_key, state_file=tmp_path / "trust") as b,
        ThreadPoolExecutor(4) as pool,
    ):
        list(pool.map(lambda client: client.transact(increment), [a, b] * 8))
        assert [entry.json() for entry in a.history(prefix)] == list(range(16, 0, -1))
        with Client(node.url, state_file=tmp_path / "trust") as later:
            assert later.pin == a.pin


def test_tasks_share_a_client(node: Node, prefix: str, tmp_path: Path) -> None:
    async def increment(tx: AsyncTransaction) -> None:
        entry, _ = await asyncio.gather(tx.get(prefix), tx.get(prefix + "other"))
        tx.put(prefix, json=entry.json() + 1 if entry else 1)

    async def source() -> AsyncIterator[bytes]:
        yield b"7"

    async def main() -> list[int]:
        state = tmp_path / "trust"
        async with AsyncClient(node.url, verify=node.verifier_key, state_file=state) as client:

            async def follow(first: int) -> list[int]:
                return [e.json() async for e in client.watch(prefix, from_seq=first, limit=5)]

            follower = asyncio.create_task(follow((await client.put_stream(prefix, source())).seq))
            await asyncio.gather(*(client.transact(increment) for _ in range(4)))
            return await follower

    assert asyncio.run(main()) == [7, 8, 9, 10, 11]


def test_more_tasks_than_connections(node: Node, prefix: str) -> None:
    async def main() -> None:
        async with AsyncClient(node.url) as client:
            receipts = await asyncio.gather(*(client.put(prefix, "") for _ in range(150)))
            assert len({receipt.seq for receipt in receipts}) == 150

    asyncio.run(main())


@pytest.mark.parametrize(
    ("script", "printed"), [(FORK, "parent parent"), (TWO_LOOPS, "first")], ids=["fork", "loops"]
)
def test_connections_are_not_inherited(node: Node, prefix: str, script: str, printed: str) -> None:
    """Processes that shared a connection would receive each other's responses."""
    setup = f"""
import asyncio, os, sys
from scribe_ledger import AsyncClient, Client
url, key = {node.url!r}, {prefix!r}
sys.addaudithook(lambda event, _: event == "socket.connect" and print("connect", flush=True))
"""
    output = subprocess.check_output([sys.executable, "-c", setup + script], text=True)
    assert output.split() == ["connect", "connect", *printed.split()]


@pytest.mark.parametrize("ending", ["break", "async break", "cancel"])
def test_ending_a_watch_closes_its_connection(ending: str) -> None:
    def serve(listener: socket.socket) -> bytes:
        with listener.accept()[0] as connection:
            connection.settimeout(60)
            connection.recv(4096)
            connection.sendall(WATCH)
            return connection.recv(1)

    async def main(listener: socket.socket) -> None:
        served, received = asyncio.to_thread(serve, listener), asyncio.Event()
        async with AsyncClient(url_of(listener)) as client:

            async def follow() -> None:
                async for _ in client.watch():
                    received.set()
                    if ending == "async break":
                        break

            async def end() -> None:
                task = asyncio.create_task(follow())
                await received.wait()
                task.cancel()

            assert (await asyncio.gather(served, end()))[0] == b""

    with socket.create_server(("127.0.0.1", 0)) as listener:
        if ending != "break":
            return asyncio.run(main(listener))
        with ThreadPoolExecutor(1) as pool, Client(url_of(listener)) as client:
            served = pool.submit(serve, listener)
            for _ in client.watch():
                break
            assert served.result() == b""


def test_first_calls_import_only_what_a_fork_waits_for(node: Node, prefix: str) -> None:
    """A child that is forked during another thread's import would wait for it forever."""
    script = f"""
import os, sys
from scribe_ledger import Add, Client
client = Client({node.url!r}, verify={node.verifier_key!r})
if not os.fork(): os._exit(0)
loaded = set(sys.modules)
client.transfer({prefix!r}, [Add({prefix!r} + "a", -1), Add({prefix!r} + "b", 1)])
list(client.range({prefix!r}))
print(sorted(set(sys.modules) - loaded))
"""
    assert subprocess.check_output([sys.executable, "-c", script], text=True) == "[]\n"
