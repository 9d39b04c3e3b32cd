"""What verified reads of expired values cost, and which claims about them they accept."""

import asyncio
import json
import os
from base64 import b64encode
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any

import httpx
import pytest
import test_tenant_lifecycle as lifecycle
from test_expiry import expire_subject
from test_tenant_lifecycle import ADMIN

from proxy import Call, Proxy, Reply, problem
from scribe_ledger import (
    AsyncClient,
    Client,
    Entry,
    Erasure,
    IncompleteError,
    IndexClaim,
    IndexCoverage,
    Put,
    VerificationError,
)
from scribe_ledger._transport import Transport
from scribe_ledger._wire import Request, Response
from scribe_ledger.testing import Node, run_node

# The fixtures of a protected node.
node = lifecycle.node
http = lifecycle.http
admin = lifecycle.admin
name = lifecycle.name

ROUTE = "/v1/proof/erasure"
COUNT = 20


@pytest.fixture(params=["unlimited", "tenant"])
def secret(request: pytest.FixtureRequest, admin: Client, name: str) -> str:
    admin.create_tenant(name)
    return admin.issue_access_key(name, tenant=name) if request.param == "tenant" else ADMIN


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The targets of all requests. The proxy cannot count those of a watch."""
    targets: list[str] = []
    send = Transport.send

    async def record(transport: Transport, request: Request, *rest: Any) -> Response:
        targets.append(request.target)
        return await send(transport, request, *rest)

    monkeypatch.setattr(Transport, "send", record)
    return targets


def test_requests(
    node: Node,
    admin: Client,
    http: httpx.Client,
    name: str,
    secret: str,
    sent: list[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    prefix = f"{name}/e/"
    keys = [f"{prefix}{i:02}" for i in range(COUNT)]
    admin.add_index(name, prefix=prefix, fields=["n"], clear=["n"])
    first = admin.batch([Put(key, json={"n": 1}, subject=key) for key in keys]).seq
    for key in keys:
        last = admin.put(f"{name}/h", "a", subject=key)
    connect = partial(Client, node.url, verify=node.verifier_key, access_key=secret)
    reads: dict[str, Callable[[Client], Iterable[Entry | None]]] = {
        "range": lambda c: c.range(prefix),
        "reverse": lambda c: c.range(prefix, reverse=True),
        "keys": lambda c: c.range(prefix, keys_only=True),
        "many": lambda c: c.get_many(keys),
        "history": lambda c: c.history(f"{name}/h"),
        "entries": lambda c: c.entries(prefix, from_seq=first),
        "query": lambda c: c.query(name),
        "query keys": lambda c: c.query(name, keys_only=True),
        "watch": lambda c: c.watch(prefix, from_seq=first, limit=COUNT),
    }

    def count_requests(kind: str, expired: int) -> int:
        sent.clear()
        with connect() as client:
            assert sum(bool(e and e.expired) for e in reads[kind](client)) == expired, kind
        return len(sent)

    before = {kind: count_requests(kind, 0) for kind in reads}
    for entry in list(admin.range(prefix))[::2]:
        expire_subject(http, entry.subject_id or "")
    for kind in reads:
        assert count_requests(kind, COUNT // 2) <= 2 * before[kind], sent
        assert [t for t in sent if t.startswith((ROUTE, "/v1/kv/"))] == [ROUTE], kind

    with monkeypatch.context() as blocked_route:
        blocked_route.setattr(
            "scribe_ledger._erasure_prover.ErasureProver._lacks_route", lambda _: True
        )
        count_requests("query keys", COUNT // 2)

    admin.put(f"{name}/end", "a")
    with connect() as client:
        sent.clear()
        assert not list(client.query(name, from_time=last.time))
        assert not list(client.range(prefix, from_time=last.time))
        assert not [t for t in sent if t.startswith((ROUTE, "/v1/kv/", "/v1/range"))]
        events: list[Erasure] = []
        list(client.watch(f"{name}/", from_seq=last.seq + 1, limit=1, on_expiry=events.append))
        assert len(events) == COUNT // 2
        assert not [t for t in sent if t.startswith(ROUTE + "/")]

    async def count_expired() -> int:
        async with AsyncClient(node.url, verify=node.verifier_key, access_key=secret) as client:
            return sum([entry.expired async for entry in client.range(prefix)])

    monkeypatch.setattr("scribe_ledger._erasure_prover._SUBJECTS_PER_REQUEST", 4)
    sent.clear()
    assert asyncio.run(count_expired()) == COUNT // 2
    assert sent.count(ROUTE) == 3


def test_query_with_missing_keys(tmp_path: Path) -> None:
    config = tmp_path / "scribe.toml"
    config.write_text(f"[erasure]\ndir = '{tmp_path / 'keys'}'\n")
    flags = [f"--config={config}"]
    for kind, text in ("admin", ADMIN.encode()), ("master", b64encode(os.urandom(32))):
        (tmp_path / kind).touch(0o600)
        (tmp_path / kind).write_bytes(text)
        flags.append(f"--{kind}-key-file={tmp_path / kind}")
    with run_node(*flags) as node, Client(node.url, access_key=ADMIN) as admin:
        admin.create_tenant("acme")
        secrets = ADMIN, admin.issue_access_key("acme", tenant="acme")
        admin.add_index("n", prefix="acme/", fields=["n"], clear=["n"])
        admin.batch([Put(f"acme/{i}", json={"n": 1}, subject="ann") for i in range(9)])
        for key in (tmp_path / "keys" / "subjects").glob("*/*/*"):
            key.unlink()
        admin.put("acme/9", json={"n": 2})
        # The larger page lacks too many values for a state proof.
        for route, page_size in ("sweep", 5), ("loss", 10):
            httpx.post(f"{node.url}/v1/admin/keystore/{route}", auth=("", ADMIN)).raise_for_status()
            for secret in secrets:
                with Client(node.url, verify=node.verifier_key, access_key=secret) as client:
                    *missing, last = client.query("n", page_size=page_size)
                assert [(e.key_missing, e.lost) for e in missing] == [(True, route == "loss")] * 9
                assert last.json() == {"n": 2}


def test_forged_or_missing_proofs(
    node: Node, admin: Client, proxy: Proxy, name: str, secret: str
) -> None:
    admin.put(f"{name}/1", "a", subject="ann")
    admin.erase("ann", tenant=name)
    proxy.has_state_proofs = True

    def read(respond: Callable[[Call], Reply]) -> list[bool]:
        proxy.handle = lambda call: respond(call) if call.target == ROUTE else call.forward()
        with Client(proxy.url, verify=node.verifier_key, access_key=secret) as client:
            return [entry.erased for entry in client.range(f"{name}/")]

    def forge(field: str, value: object, call: Call) -> Reply:
        [item] = json.loads(call.forward().body)["erasures"]
        return Reply(body=json.dumps({"erasures": [item | {field: value}]}).encode())

    assert read(lambda _: problem(404, "no_route")) == [True]
    assert read(lambda _: Reply(body=b'{"erasures":[]}')) == [True]
    status = '{"erased_through":9,"destroyed_through":1,"hold":false}'
    for forgery in partial(forge, "status", status), partial(forge, "proof", []):
        with pytest.raises(VerificationError):
            read(forgery)


def test_only_erased_needs_a_signature(
    node: Node,
    admin: Client,
    proxy: Proxy,
    name: str,
    secret: str,
    caplog: pytest.LogCaptureFixture,
) -> None:
    admin.put(f"{name}/1", json={"n": 1}, subject="ann")
    admin.add_index(name, prefix=f"{name}/", fields=["n"])

    def claim_only_erased(call: Call) -> Reply:
        reply = call.forward()
        facts = reply.headers.get("X-Scribe-List", "")
        reply.headers["X-Scribe-List"] = facts + "&erased=1&only_erased=1"
        return reply

    proxy.has_state_proofs = True
    proxy.handle = claim_only_erased
    with Client(proxy.url, verify=node.verifier_key, access_key=secret) as client:
        with pytest.raises(IncompleteError):
            list(client.query(name))
        assert "may omit" in caplog.text

        admin.erase("ann", tenant=name)
        reported: list[IndexCoverage] = []
        list(client.query(name, on_coverage=reported.append))
        assert reported == [IndexCoverage(1, True, erased=1, only_erased=True)]
        if secret != ADMIN:
            claim = client.evidence(index=name).claim
            assert isinstance(claim, IndexClaim)
            assert (claim.coverage.only_erased, claim.coverage.complete) == (True, False)
            return

        declined: list[Call] = []

        def decline_answers(call: Call) -> Reply:
            if call.target != "/v1/proof/answer":
                return call.forward()
            declined.append(call)
            return problem(503, "cannot_sign")

        proxy.handle = decline_answers
        list(client.query(name, on_coverage=reported.append))
        assert (reported[-1].only_erased, len(declined)) == (False, 1)
