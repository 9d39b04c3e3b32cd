"""Writes go to the leader. The shared suite tests that with a real cluster."""

import asyncio
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from proxy import Call, Proxy, Reply, problem, url_of
from scribe_ledger import AsyncClient, Client
from scribe_ledger.testing import Node

ACCESS_KEY = "scribe_" + "a" * 52


class Member(Proxy):
    """Presents a node with any role."""

    def __init__(self, node: Node, role: str | None) -> None:
        super().__init__(node.url)
        self.role = role
        self.cluster = "ours"
        self.failure: Reply | None = None
        self.handle = self._state_role
        self.has_state_proofs = True

    def _state_role(self, call: Call) -> Reply:
        call.headers = {k: v for k, v in call.headers.items() if k != "Authorization"}
        reply = self.failure or call.forward()
        reply.headers.pop("X-Scribe-Role", None)
        reply.headers["X-Scribe-Cluster"] = self.cluster
        if self.role:
            reply.headers["X-Scribe-Role"] = self.role
        return reply

    def take_methods(self) -> list[str]:
        """Return the methods of the calls since the last time, and "probe" for /livez."""
        calls, self.calls = self.calls, []
        return ["probe" if call.target == "/livez" else call.method for call in calls]


type Pair = tuple[Member, Member]


@pytest.fixture
def pair(node: Node, monkeypatch: pytest.MonkeyPatch) -> Iterator[Pair]:
    monkeypatch.setattr("scribe_ledger._watchdog._PROBE_INTERVAL", 60)  # Only a search probes.
    with Member(node, "follower") as follower, Member(node, "leader") as leader:
        yield follower, leader


def join_search() -> None:
    for thread in threading.enumerate():
        if thread.name == "scribe-search":
            thread.join()


def put(client: Client, count: int = 1) -> None:
    for _ in range(count):
        client.put("leader", "v")
        join_search()


def test_fifth_write_searches_and_only_writes_of_data_move(pair: Pair) -> None:
    follower, leader = pair
    with Client([follower.url, leader.url]) as client:
        put(client, 4)
        client.get("leader")
        assert leader.take_methods() == []

        put(client, 3)
        assert leader.take_methods() == ["probe", "PUT", "PUT"]

        client.get("leader")
        client.add_index("leader", prefix="leader/", fields=["a"])
        assert leader.take_methods() == []


def test_asyncio_finds_the_leader(pair: Pair) -> None:
    async def write() -> None:
        async with AsyncClient([member.url for member in pair]) as client:
            for _ in range(6):
                await client.put("leader", "v")
                join_search()

    asyncio.run(write())
    assert pair[1].take_methods() == ["probe", "PUT"]


def test_first_proven_write_checks_the_leader(pair: Pair, node: Node) -> None:
    follower, leader = pair
    with Client([follower.url, leader.url], verify=node.verifier_key) as client:
        while not leader.calls:
            put(client)
        put(client)
        assert [call.target for call in leader.calls[:2]] == ["/livez", "/checkpoint"]
        assert "PUT" in leader.take_methods()

        client.get("leader")
        assert leader.take_methods() == []


def test_search_omits_the_access_key(pair: Pair) -> None:
    follower, leader = pair
    has_key: list[bool] = []

    def note_key(call: Call) -> Reply:
        has_key.append("Authorization" in call.headers)
        return leader._state_role(call)

    leader.handle = note_key
    with Client([follower.url, leader.url], access_key=ACCESS_KEY) as client:
        put(client, 6)
    assert has_key == [False, True]


def test_no_search_without_roles(pair: Pair) -> None:
    follower, leader = pair
    follower.role = None
    with Client([follower.url, leader.url]) as client:
        put(client, 8)
    assert leader.take_methods() == []


@pytest.mark.parametrize(("interval", "searches"), [(3600, 1), (0, 3)])
def test_searches_are_spaced(
    pair: Pair, monkeypatch: pytest.MonkeyPatch, interval: int, searches: int
) -> None:
    monkeypatch.setattr("scribe_ledger._leader._SEARCH_INTERVAL", interval)
    follower, other = pair
    other.role = "follower"
    with Client([follower.url, other.url]) as client:
        put(client, 7)
    assert other.take_methods() == ["probe"] * searches


def test_leader_of_another_cluster_gets_no_write(pair: Pair) -> None:
    follower, leader = pair
    leader.cluster = "replaced"
    with Client([follower.url, leader.url]) as client:
        put(client, 7)
    assert set(leader.take_methods()) == {"probe"}


@pytest.mark.parametrize("change", ["follower", "no role", "lost", "503", "429"])
def test_leader_is_forgotten(pair: Pair, monkeypatch: pytest.MonkeyPatch, change: str) -> None:
    monkeypatch.setattr("scribe_ledger._leader._SEARCH_INTERVAL", 3600)
    follower, leader = pair
    with Client([follower.url, leader.url]) as client:
        put(client, 5)
        leader.take_methods()
        match change:
            case "follower":
                leader.role = "follower"
            case "no role":
                leader.role = None
            case "lost":
                leader.handle = lambda _: None
            case status:
                leader.failure = problem(int(status), "overloaded")
        put(client, 3)
    assert leader.take_methods() == ["PUT"]


@pytest.mark.parametrize("failure", ["hangs", "lost"])
def test_write_returns_from_a_failed_leader(node: Node, failure: str) -> None:
    is_over = threading.Event()

    def fail(_: Call) -> None:
        if failure == "hangs":
            is_over.wait()

    with ExitStack() as stack:
        members = [stack.enter_context(Member(node, r)) for r in ("follower", "leader", "leader")]
        stack.callback(is_over.set)
        _, leader, replaced = members
        replaced.cluster = "replaced"
        client = stack.enter_context(Client([member.url for member in members]))
        put(client, 6)

        leader.handle = fail
        put(client, 3)
        assert set(replaced.take_methods()) == {"probe"}


SEARCHING = """
import os, sys, threading
from scribe_ledger import Client, _watchdog
_watchdog._PROBE_INTERVAL = 3600
client = Client(sys.argv[1:])
for _ in range(5): client.put("leader", "v")
[search] = [thread for thread in threading.enumerate() if thread.name == "scribe-search"]
input()
"""


@pytest.mark.parametrize(
    "end",
    [
        "",
        "client.close(); search.join()",
        "if not os.fork(): client.put('leader', 'v'); client.close(); os._exit(0)\n"
        "assert os.wait()[1] == 0; search.join(0.2); assert search.is_alive()",
    ],
    ids=["exit", "close", "fork"],
)
def test_hanging_search_delays_nothing(pair: Pair, end: str) -> None:
    with ExitStack() as stack:
        silent = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(60)
        command = [sys.executable, "-c", SEARCHING + end, pair[0].url, url_of(silent)]
        program = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE))
        stack.callback(program.kill)

        probe = stack.enter_context(silent.accept()[0])
        assert probe.recv(1024).startswith(b"GET /livez ")
        program.communicate(b"\n", timeout=60)
        assert program.returncode == 0
