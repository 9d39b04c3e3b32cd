"""Sign-ups, the holds and retentions of tenants, and expired values."""

import asyncio
import json
from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import httpx
import pytest
import test_tenant_lifecycle as lifecycle
from test_tenant_lifecycle import ADMIN

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import AsyncClient, Client, ErasedError, Erasure, ExpiryPreview, ServerError
from scribe_ledger.testing import Node
from test_docs import GUIDE, code_blocks

# The fixtures of a protected node.
node = lifecycle.node
http = lifecycle.http
admin = lifecycle.admin
name = lifecycle.name

# The expiry of a period that is later than any which these tests open.
EXPIRED_THROUGH = 10 * 2**20 - 2


def expire_subject(http: httpx.Client, subject_id: str) -> None:
    """Replay an expiry, which a retention would take a month to reach."""
    status = {"subject_id": subject_id, "erased_through": EXPIRED_THROUGH}
    http.post("/v1/admin/subjects/replay", json=status).raise_for_status()


@pytest.fixture(params=["unverified", "verified", "tenant"])
def reader(
    request: pytest.FixtureRequest, node: Node, admin: Client, name: str
) -> Iterator[Client]:
    """A client that can read and write under a new tenant."""
    admin.create_tenant(name)
    secret = admin.issue_access_key(name, tenant=name) if request.param == "tenant" else ADMIN
    verify = None if request.param == "unverified" else node.verifier_key
    with Client(node.url, verify=verify, access_key=secret) as client:
        yield client


def test_taken_name(admin: Client, proxy: Proxy, name: str) -> None:
    def lose_first(call: Call) -> Reply | None:
        reply = call.forward()
        return None if len(proxy.calls) == 1 else reply

    proxy.handle = lose_first
    assert not admin.create_tenant(name, if_absent=True).existed
    assert len(proxy.calls) == 2
    with pytest.raises(ServerError, match="tenant_exists"):
        admin.create_tenant(name, if_absent=True)
    with pytest.raises(ServerError, match="tenant_exists"):
        admin.create_tenant(name)
    assert admin.create_tenant(name, exist_ok=True).existed


def test_retention_at_creation(node: Node, admin: Client, proxy: Proxy, name: str) -> None:
    retention = admin.create_tenant(name, if_absent=True, months=13).retention
    assert retention
    assert retention.months == 13
    with pytest.raises(ServerError, match="tenant_conflict"):
        admin.create_tenant(name, months=1, exist_ok=True)
    with Client(node.url, access_key=admin.issue_access_key(name, tenant=name)) as own:
        assert own.tenant(name).retention == retention


def test_open_tenants_key(node: Node, admin: Client, name: str) -> None:
    with pytest.raises(TypeError, match="pass tenant="):
        admin.issue_access_key(name)
    with Client(node.url, access_key=admin.issue_access_key(name, open_tenants=True)) as backend:
        with pytest.raises(scribe.ForbiddenError):
            backend.put(f"{name}/early", "a")
        admin.create_tenant(name)
        backend.put(f"{name}/1", "a")
        admin.close_tenant(name)
        with pytest.raises(scribe.ForbiddenError):
            backend.put(f"{name}/late", "a")


def test_tenant_hold(admin: Client, name: str) -> None:
    admin.create_tenant(name)
    admin.put(f"{name}/0", "a", subject="bob")
    erased_id = admin.erase("bob", tenant=name).subject_id
    assert admin.hold_tenant(name).hold
    admin.put(f"{name}/1", "a", subject="ann")
    ann = admin.describe_subject("ann", tenant=name)
    assert (ann.hold, ann.tenant_hold) == (True, True)
    assert [(s.marker, s.tenant) for s in admin.subjects(held=True)] == [("tenant", name)]
    assert erased_id in [status.subject_id for status in admin.subjects()]
    with pytest.raises(ServerError, match="legal_hold"):
        admin.erase("ann", tenant=name)
    closure = admin.close_tenant(name)
    assert (closure.complete, closure.tenant_hold, closure.held) == (False, True, (ann.subject_id,))
    assert not admin.release_tenant(name).hold
    assert admin.close_tenant(name).complete


def test_retention(node: Node, name: str) -> None:
    async def run() -> None:
        async with AsyncClient(node.url, access_key=ADMIN) as admin:
            assert (await admin.create_tenant(name)).retention is None
            await admin.set_retention(name, 13)
            with pytest.raises(ServerError, match="confirmation_required"):
                await admin.set_retention(name, 6)
            retention = (await admin.set_retention(name, 6, shorten=True)).retention
            assert retention
            assert (retention.months, retention.next_months, retention.paused) == (13, 6, False)
            assert retention.next_at
            assert retention.next_at - retention.since >= timedelta(days=7)
            await admin.resume_expiry()
            assert (await admin.set_retention(name, 0)).retention is None

    asyncio.run(run())


def test_expire_and_remains(node: Node, admin: Client, name: str) -> None:
    admin.create_tenant(name)
    admin.add_index(name, prefix=f"{name}/", fields=["actor"], clear=["actor"])
    guide: dict[str, Any] = {"Client": Client}
    exec(next(code for code in code_blocks(GUIDE, "python") if "expire_daily" in code), guide)
    guide["keep_13_months"](admin, name)
    for _ in range(2):
        admin.put(f"{name}/1", json={"actor": "ann"}, subject="ann")
    admin.put(f"{name}/plain", "a")

    with Client(node.url, access_key=admin.issue_access_key(name, role="expirer")) as expirer:
        [dry] = expirer.expire(tenant=name, dry_run=True).tenants
        assert (dry.months, dry.unencrypted, dry.preview) == (13, 1, ExpiryPreview(0, 0, 2, 1))
        [report] = expirer.expire(tenant=name).tenants
        assert (report.tenant, report.expired, report.preview) == (name, 0, None)
        guide["expire_daily"](expirer)
        with pytest.raises(scribe.ForbiddenError):
            expirer.get(f"{name}/1")
        with pytest.raises(ValueError, match="must not be empty"):
            expirer.expire(tenant="")

    for result in report, admin.erase("ann", tenant=name), admin.close_tenant(name):
        remains = result.to_dict()["remains"]
        assert remains["clear_fields"] == {name: ["actor"]}
        assert "actor" in remains["summary"]


def test_expiry_adds_up_its_parts(admin: Client, proxy: Proxy) -> None:
    preview = {"due_values": 4, "due_current": 3, "later_values": 2, "later_current": 1}
    part = {"tenant": "a", "months": 13, "expired": 2, "unencrypted": 3, "preview": preview}
    other = {"tenant": "b", "months": 1, "tenant_hold": True}
    responses = {
        None: {"tenants": [part | {"held": ["y"]}], "blocked": "paused", "next": "1"},
        "1": {"tenants": [part | {"held": ["x", "y"]}, other], "delay_days": 40},
    }

    def respond(call: Call) -> Reply:
        cursor = json.loads(call.body).get("cursor")
        return Reply(body=json.dumps(responses[cursor]).encode())

    proxy.handle = respond
    a = scribe.TenantExpiry("a", 13, 4, False, ("x", "y"), (), 6, ExpiryPreview(8, 6, 4, 2), None)
    b = scribe.TenantExpiry("b", 1, 0, True, (), (), 0, None, None)
    assert admin.expire(dry_run=True) == scribe.Expiry((a, b), "paused", 40)
    assert [json.loads(call.body)["dry_run"] for call in proxy.calls] == [True, True]


def test_expired_values(reader: Client, admin: Client, http: httpx.Client, name: str) -> None:
    prefix = f"{name}/"
    keys = [prefix + key for key in ("1-expired", "2-erased", "3-newer")]
    admin.add_index(name, prefix=prefix, fields=["n"], clear=["n"])
    reader.put(keys[0], json={"n": 1}, subject="ann")
    reader.put(keys[1], json={"n": 2}, subject="bob")
    ann = admin.describe_subject("ann", tenant=name).subject_id
    expire_subject(http, ann)
    admin.erase("bob", tenant=name)
    reader.put(keys[2], json={"n": 3}, subject="ann")

    for entries in (
        reader.range(prefix),
        reader.range(prefix, keys_only=True),
        reader.get_many(keys),
        reader.query(name),
        reader.watch(prefix, from_seq=0, limit=3),
        reader.evidence(prefix=prefix).records,
        reader.evidence(index=name).records,
    ):
        flags = [entry and (entry.erased, entry.expired) for entry in entries]
        assert flags == [(True, True), (True, False), (False, False)]
    for read in reader.get, reader.get_stream:
        with pytest.raises(ErasedError, match="has expired") as raised:
            read(keys[0])
        assert raised.value.expired
    with pytest.raises(scribe.NotErasedError, match="was not erased") as not_erased:
        reader.erasure_receipt(ann)
    for status in admin.describe_subject(subject_id=ann), not_erased.value.receipt:
        assert (status.expired, status.was_erased) == (True, False)

    # The reader remembers the receipt of the expiry, which this erasure supersedes.
    receipt = admin.erase(subject_id=ann)
    assert (receipt.expired, receipt.was_erased) == (False, True)
    assert [(entry.erased, entry.expired) for entry in reader.range(prefix)] == [(True, False)] * 3


def test_expired_in_statement(admin: Client, http: httpx.Client, name: str) -> None:
    admin.batch([scribe.Add(f"{name}/balance", 1), scribe.Put(f"{name}/1", "a", subject=name)])
    expire_subject(http, admin.describe_subject(name).subject_id)
    [line] = admin.statement(f"{name}/balance")
    assert [(entry.erased, entry.expired) for entry in line.others] == [(True, True)]


def test_status_advances_during_read(
    node: Node, admin: Client, proxy: Proxy, http: httpx.Client, name: str
) -> None:
    admin.put(name, "a", subject=name)
    subject_id = admin.erase(name).subject_id

    def expire_before_receipt(call: Call) -> Reply:
        if call.target == "/v1/proof/erasure":
            return problem(404, "no_route")
        if call.target.startswith("/v1/proof/erasure/"):
            expire_subject(http, subject_id)
        return call.forward()

    proxy.handle = expire_before_receipt
    with Client(proxy.url, verify=node.verifier_key, access_key=ADMIN) as client:
        assert [entry.expired for entry in client.range(name)] == [True]
        with pytest.raises(scribe.NotErasedError, match="erased earlier"):
            client.erasure_receipt(subject_id)


def test_watch(reader: Client, admin: Client, http: httpx.Client, name: str) -> None:
    first = reader.put(f"{name}/1", "a", subject="ann").seq
    ann = admin.describe_subject("ann", tenant=name).subject_id
    expire_subject(http, ann)
    reader.put(f"{name}/2", "a", subject="ann")
    admin.erase(subject_id=ann)
    reader.put(f"{name}/3", "a")

    for callback, is_expiry in ("on_erasure", False), ("on_expiry", True):
        for watch in reader.watch, reader.watch_batches:
            events: list[Erasure] = []
            options: dict[str, Any] = {callback: events.append}
            list(watch(f"{name}/", from_seq=first, limit=3, **options))
            assert [(event.subject_id, event.expired) for event in events] == [(ann, is_expiry)]
