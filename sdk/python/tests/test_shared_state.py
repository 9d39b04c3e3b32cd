"""Processes that share a state file, and forks at the worst moments."""

import subprocess
import sys
from hashlib import sha256
from pathlib import Path

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import Add, Client, Put
from scribe_ledger._proofs import merkle
from scribe_ledger._proofs.state import parse_state
from scribe_ledger.testing import Node

# `fork_during` forks while another thread is inside a function. The child runs `in_child`, and then
# lives until the parent ends. A process that hangs is ended by an alarm.
FORKING = """
import fcntl, os, signal, sys, threading, warnings
from scribe_ledger import Client, _given_keys, _own_writes
warnings.simplefilter("ignore")
url, key, state = sys.argv[1:]
signal.alarm(30)
client = Client(url, verify=key, state_file=state)
client.put("forks", "0", prove=True)

def fork_during(owner, name, call, in_child=lambda: None, resumes_at_fork=False):
    original, inside, resume = getattr(owner, name), threading.Event(), threading.Event()
    def pause(*arguments):
        setattr(owner, name, original)
        inside.set()
        resume.wait()
        return original(*arguments)
    setattr(owner, name, pause)
    if resumes_at_fork:
        os.register_at_fork(before=resume.set)
    thread = threading.Thread(target=call)
    thread.start()
    inside.wait()
    (ready, is_ready), (alive, is_alive) = os.pipe(), os.pipe()
    if not os.fork():
        signal.alarm(30)
        os.close(is_alive)
        in_child()
        os.write(is_ready, b"!")
        os.read(alive, 1)
        os._exit(0)
    os.close(is_ready)
    return resume, thread, ready

def finish(resume, thread, ready):
    resume.set()
    thread.join()
    assert os.read(ready, 1) == b"!"

def write(): client.put("forks", "1", prove=True)
"""

FORKS = {
    "the file is being saved": """
finish(*fork_during(os, "fsync", write))
fcntl.flock(os.open(state + ".lock", os.O_RDWR), fcntl.LOCK_EX | fcntl.LOCK_NB)
""",
    "the parent dies while it saves the file": """
def take_lock():
    fcntl.flock(os.open(state + ".lock", os.O_RDWR), fcntl.LOCK_EX)
    print("done", flush=True)
fork_during(os, "fsync", write, take_lock)
os._exit(0)
""",
    "a receipt is being recorded": """
finish(*fork_during(_own_writes.OwnWrites, "_forget_former_ledger", write, write, True))
""",
    "the files are being reread": """
reread = client._core._trust.reread
finish(*fork_during(_given_keys.GivenKeys, "reread", reread, reread))
""",
    "a transfer is in flight": """
from scribe_ledger import Add, _combiner, _transfers
_combiner._MAX_QUEUE_WAIT = 120
def pay(): client.transfer(os.urandom(8).hex(), [Add("forks/a", -1), Add("forks/b", 1)])
finish(*fork_during(_transfers, "parse_results", pay, pay))
""",
    "a stream is being filled": """
def chunks():
    yield b"first "
    if not os.fork():
        sys.exit()
    os.wait()
    yield b"second"
client.put_stream("forks", chunks())
assert client.get("forks").text == "first second"
""",
}


@pytest.mark.parametrize("moment", FORKS)
def test_fork(node: Node, tmp_path: Path, moment: str) -> None:
    script = FORKING + FORKS[moment] + "print('done')"
    command = [sys.executable, "-c", script, node.url, node.verifier_key, str(tmp_path / "trust")]
    assert subprocess.check_output(command, text=True) == "done\n"


def test_subtrees_of_proofs() -> None:
    leaves = [sha256(b"%d" % i).digest() for i in range(34)]

    def to_hashes(subtrees: list[tuple[int, int]]) -> list[bytes]:
        return [merkle.root_of(leaves[low : low + width]) for low, width in subtrees]

    for size in range(2, len(leaves)):
        root = merkle.root_of(leaves[:size])
        for old in range(1, size):
            path = to_hashes(merkle.list_consistency_subtrees(old, size))
            merkle.check_consistency(old, merkle.root_of(leaves[:old]), size, root, path)
            ordinals = sorted({old // 2, old - 1, old})
            gaps = to_hashes(merkle.list_gaps(ordinals, size))
            merkle.check_multi([leaves[i] for i in ordinals], ordinals, size, gaps, root)


def count_links(proxy: Proxy) -> int:
    return sum(call.target.startswith("/v1/proof/consistency") for call in proxy.calls)


@pytest.mark.parametrize("hashes", ["intact", "missing", "forged", "torn"])
def test_workers_link_their_pins_without_requests(
    scribe_node: Node, tmp_path: Path, hashes: str
) -> None:
    state, shared = tmp_path / "trust", tmp_path / "trust.hashes"

    def pay(client: Client) -> None:
        receipt = client.batch([Add("a", -1), Add("b", 1)], prove=True)
        assert parse_state(state.read_text()).pin.size >= receipt.seq + receipt.count

    def overtake(call: Call) -> Reply:
        """Let one worker pay before the request arrives, and maybe one before its response does."""
        if not call.target.startswith("/v1/batch"):
            return call.forward()
        proxy.handle = Call.forward
        pay(workers[1])
        reply = call.forward()
        if is_overtaken:
            pay(workers[2])
        content = shared.read_bytes() if shared.exists() else b""
        if hashes == "missing":
            shared.unlink(missing_ok=True)
        elif hashes == "forged":
            nodes = (content[i : i + 16] + bytes(32) for i in range(0, len(content), 48))
            shared.write_bytes(b"".join(nodes))
        elif hashes == "torn":
            shared.write_bytes(content + b"x")
        return reply

    with Proxy(scribe_node.url) as proxy:
        key = scribe_node.verifier_key
        urls = proxy.url, scribe_node.url, scribe_node.url
        workers = [Client(url, verify=key, state_file=state) for url in urls]
        pay(workers[0])
        pay(workers[0])
        assert not shared.exists()
        for worker in [*workers[1:], *workers, *workers]:
            pay(worker)
        proxy.calls.clear()
        for is_overtaken in [False, True] * 3:  # noqa: B007
            proxy.handle = overtake
            pay(workers[0])
        assert (count_links(proxy) == 0) == (hashes == "intact")
        for worker in workers:
            worker.close()


@pytest.mark.parametrize(("extra", "is_kept"), [(0, True), (48, False)])
def test_shared_hashes_are_limited(node: Node, tmp_path: Path, extra: int, is_kept: bool) -> None:
    state, shared, size = (
        tmp_path / "trust",
        tmp_path / "trust.hashes",
        (1 << 20) // 48 * 48 + extra,
    )
    with (
        Client(node.url, verify=node.verifier_key, state_file=state) as first,
        Client(node.url, verify=node.verifier_key, state_file=state) as second,
    ):
        for client in first, second, first, second:
            client.add("limited", 1, prove=True)
        shared.write_bytes(bytes(size))
        second.batch([Put("limited", "0")], prove=True)
    assert shared.stat().st_size > 0
    assert (shared.stat().st_size > size) == is_kept


def test_shared_hashes_hide_no_rollback(scribe_node: Node, tmp_path: Path) -> None:
    """The server repeats an earlier state, and lacks the entries of the file's pin."""

    def roll_back(call: Call) -> Reply:
        if not call.target.startswith("/v1/proof/state"):
            return problem(400, "bad_request")
        earlier = call.forward()
        writer.add("a", 1, prove=True)
        return earlier

    state, key = tmp_path / "trust", scribe_node.verifier_key
    with (
        Proxy(scribe_node.url) as proxy,
        Client(proxy.url, verify=key, state_file=state) as reader,
        Client(scribe_node.url, verify=key, state_file=state) as writer,
    ):
        proxy.has_state_proofs = True
        for client in [reader, writer] * 2 + [reader]:
            client.add("a", 1, prove=True)
        assert reader.get("a")
        writer.add("a", 1, prove=True)
        proxy.handle = roll_back
        with pytest.raises(scribe.RollbackError):
            reader.get("a")


@pytest.mark.parametrize("is_rolled_back", [False, True])
def test_unmoved_pin_meets_the_file(
    scribe_node: Node, tmp_path: Path, is_rolled_back: bool
) -> None:
    """A read returns the reader's own pin, while another worker has stored a later one."""

    def overtake(call: Call) -> Reply:
        if not call.target.startswith("/v1/proof/state"):
            return problem(400, "bad_request") if is_rolled_back else call.forward()
        earlier = call.forward()
        writer.add("a", 1, prove=True)
        return earlier

    state, key = tmp_path / "trust", scribe_node.verifier_key
    with (
        Proxy(scribe_node.url) as proxy,
        Client(proxy.url, verify=key, state_file=state) as reader,
        Client(scribe_node.url, verify=key, state_file=state) as writer,
    ):
        proxy.has_state_proofs = True
        reader.add("a", 1, prove=True)
        assert reader.get("a")
        assert count_links(proxy) == 0
        proxy.handle = overtake
        if is_rolled_back:
            with pytest.raises(scribe.RollbackError):
                reader.get("a")
        else:
            assert reader.get("a")
            assert reader.pin == writer.pin


def test_shared_hashes_hide_no_fork(scribe_node: Node, tmp_path: Path) -> None:
    """The file has a pin that the server's history contradicts."""
    state = tmp_path / "trust"
    key = scribe_node.verifier_key
    with (
        Client(scribe_node.url, verify=key, state_file=state) as first,
        Client(scribe_node.url, verify=key, state_file=state) as second,
    ):
        for client in [first, second] * 3:
            client.add("a", 1, prove=True)
        assert second.pin
        root = second.pin.note.split("\n")[2]
        forked = state.read_text().replace(root, "A" * 43 + "=")
        state.write_text(forked)
        with pytest.raises(scribe.OutcomeUnknownError) as caught:
            first.add("a", 1, prove=True)
        assert isinstance(caught.value.__cause__, scribe.ForkError)
        assert state.read_text() == forked
