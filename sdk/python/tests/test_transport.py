"""Retries, endpoints that fail, and where access keys are sent."""

import asyncio
import select
import socket
import traceback
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem, url_of
from scribe_ledger import AsyncClient, Client
from scribe_ledger.testing import Node, run_node

SECRET = "scribe_" + "a" * 52


def lose_response(call: Call) -> None:
    call.forward()


def test_timeout() -> None:
    with (
        socket.create_server(("127.0.0.1", 0)) as hung,
        Client(url_of(hung), timeout=0.05, attempts=1) as client,
    ):
        with pytest.raises(scribe.UnavailableError, match=r"no response within 0\.05 s"):
            client.get("a")
        with pytest.raises(scribe.OutcomeUnknownError):
            client.put("a", "b")


def test_headers(proxy: Proxy) -> None:
    for headers in ({}, {"user-agent": "shop"}):
        with Client(proxy.url, headers=headers) as client:
            client.get("a")
    agents = [call.headers["User-Agent"] for call in proxy.calls]
    assert agents == [f"scribe-ledger-python/{version('scribe-ledger')}", "shop"]


def test_unsent_write_has_a_known_outcome() -> None:
    with socket.socket() as unlistening:
        unlistening.bind(("127.0.0.1", 0))
        client = Client(url_of(unlistening), attempts=1)
        with client, pytest.raises(scribe.UnavailableError):
            client.put("a", "b")


@pytest.mark.parametrize(
    ("replies", "kind"),
    [
        ([problem(503, "no_leader")] * 2, scribe.UnavailableError),
        ([problem(507, "disk_full")], scribe.ServerError),
        ([problem(500, "internal")], scribe.OutcomeUnknownError),
        ([Reply(503, b"from a proxy")] * 2, scribe.OutcomeUnknownError),
        ([None, problem(412, "precondition_failed")], scribe.OutcomeUnknownError),
        ([problem(504, "outcome_unknown"), problem(503, "no_leader")], scribe.OutcomeUnknownError),
        ([Reply(201, b'{"seq":[]}')], scribe.OutcomeUnknownError),
    ],
)
def test_outcome(proxy: Proxy, replies: list[Reply | None], kind: type[Exception]) -> None:
    proxy.handle = lambda _: replies[len(proxy.calls) - 1]
    with Client(proxy.url, attempts=2) as client, pytest.raises(kind):
        client.put("a", "b")
    assert len(proxy.calls) == len(replies)
    assert len({call.headers["Idempotency-Key"] for call in proxy.calls}) == 1


def test_lost_responses_apply_once(proxy: Proxy, node: Node, prefix: str) -> None:
    with Client(proxy.url, verify=node.verifier_key, attempts=1) as client:
        client.put(f"{prefix}first", "")  # The endpoint passes its check.
        proxy.handle = lose_response
        with pytest.raises(scribe.OutcomeUnknownError) as caught:
            client.put_stream(prefix, [b"1"])
        writer = client.writer()
        writer.put(prefix, "2")
        with pytest.raises(scribe.OutcomeUnknownError):
            writer.flush()
        proxy.handle = lambda _: problem(503, "no_leader")
        with pytest.raises(scribe.OutcomeUnknownError):
            writer.flush()
        proxy.handle = Call.forward
        client.put(prefix, "1", idempotency_key=caught.value.idempotency_key)
        writer.put(prefix, "3")
        writer.flush()
        assert [entry.text for entry in client.history(prefix)] == ["3", "2", "1"]


@pytest.mark.parametrize(
    "body", [b"", b"null", b'{"entries":[7]}', b'{"entries":[],"next":"a"}', b"[" * 100_000]
)
def test_malformed_page(proxy: Proxy, body: bytes) -> None:
    proxy.handle = lambda _: Reply(200, body)
    with Client(proxy.url) as client, pytest.raises(scribe.ProtocolError):
        next(client.range())


def test_early_rejection_of_a_large_value(node: Node) -> None:
    value = bytes(33 << 20)

    async def put() -> None:
        async with AsyncClient(node.url) as client:
            await client.put("a", value)

    with pytest.raises(scribe.ServerError, match="value_too_large"):
        asyncio.run(put())
    with Client(node.url) as client, pytest.raises(scribe.ServerError, match="value_too_large"):
        client.put_stream("a", [value])


def test_unknown_route_names_the_remedy(node: Node) -> None:
    with Client(node.url + "/v1") as client, pytest.raises(scribe.ServerError, match="URL"):
        client.get("a")


def test_path_prefix(proxy: Proxy) -> None:
    proxy.handle = lambda _: problem(404, "key_not_found")
    with Client(f"{proxy.url}/ledger/") as client:
        assert client.get("..", seq=0) is None
    assert proxy.calls[0].target == "/ledger/v1/kv/%2E%2E?seq=0"


def test_a_proof_route_cannot_deny_a_key(proxy: Proxy, node: Node) -> None:
    proxy.handle = lambda _: problem(404, "key_not_found")
    with (
        Client(proxy.url, verify=node.verifier_key) as client,
        pytest.raises(scribe.VerificationError, match="the server withholds it"),
    ):
        client.get("a")


def test_access_key_goes_nowhere_else(
    proxy: Proxy, node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    with Proxy(node.url) as other:
        for name in ("HTTP_PROXY", "http_proxy", "ALL_PROXY"):
            monkeypatch.setenv(name, other.url)
        for name in ("NO_PROXY", "no_proxy"):
            monkeypatch.delenv(name, raising=False)
        with Client(proxy.url, access_key=SECRET) as client:
            proxy.handle = lambda _: Reply(307, headers={"Location": other.url})
            with pytest.raises(scribe.ServerError, match="redirects are not followed"):
                client.get("a")
            proxy.handle = lambda call: Reply(400, call.headers["Authorization"].encode())
            with pytest.raises(scribe.ServerError, match=r"Bearer \[key\]"):
                client.get("a")
        assert not other.calls


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"endpoints": "http://ledger.invalid", "access_key": SECRET}, "plain HTTP"),
        ({"endpoints": f"http://me:{SECRET}@localhost"}, "has a user"),
        ({"endpoints": "localhost:8001"}, "invalid endpoint"),
        ({"endpoints": []}, "endpoints is empty"),
        ({"access_key": f"{SECRET} x"}, "invalid access_key"),
        ({"access_key": Path(SECRET)}, "pass it as a str"),
        ({"cert_file": "a.pem", "key_file": SECRET}, "pass it as access_key"),
        ({"access_key": ""}, "invalid access_key"),
        ({"verify": SECRET}, "invalid verifier key"),
        ({"verify": "ledger.key"}, "pathlib.Path"),
        ({"verify": ""}, "verify has no key"),
        ({"verify": True}, "must be a verifier key"),
        ({"proxy": "http://proxy.invalid", "access_key": SECRET}, "plain HTTP to a proxy"),
        ({"proxy": SECRET}, "invalid proxy"),
        ({"headers": {"X-A": "b\r\nc"}}, "no control character"),
        ({"policy": "quorum none"}, "requires verify"),
        ({"max_age": 1}, "requires verify"),
        ({"state_file": "missing.trust"}, "pass verify="),
        ({"timeout": 0}, "positive number"),
        ({"ca_file": __file__}, "cannot load"),
    ],
)
def test_invalid_options(options: dict[str, Any], message: str) -> None:
    with pytest.raises((ValueError, TypeError), match=message) as caught:
        Client(**options)
    assert SECRET not in "".join(traceback.format_exception(caught.value))


def test_closed_client(node: Node) -> None:
    with Client(node.url) as client:
        pass
    with pytest.raises(RuntimeError, match="closed"):
        client.get("a")


def test_missing_node_program(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    with pytest.raises(RuntimeError, match="no-such-flag"), run_node("--no-such-flag"):
        pass
    monkeypatch.delenv("TEST_SCRIBE_NODE", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(FileNotFoundError, match="set TEST_SCRIBE_NODE"), run_node():
        pass


def test_hint_is_logged_once(client: Client, prefix: str, caplog: pytest.LogCaptureFixture) -> None:
    for expression in ("cents > 500", 'cents > "500"', 'cents > "500"'):
        assert not list(client.range(prefix, filter=expression))
    (hint,) = (r.getMessage() for r in caplog.records if r.name == "scribe_ledger")
    assert "write 500 without quotes" in hint


def test_call_skips_a_second_hung_endpoint(node: Node, prefix: str) -> None:
    address = "127.0.0.1", 0
    with socket.create_server(address) as first, socket.create_server(address) as second:
        hung = [f"http://127.0.0.1:{server.getsockname()[1]}" for server in (first, second)]
        with Client([*hung, node.url], timeout=60) as client:
            assert client.get(prefix) is None
        targets = set()
        while select.select([second], [], [], 0)[0]:
            with second.accept()[0] as connection:
                targets.add(connection.recv(1024).split()[1])
        assert targets <= {b"/livez"}
