"""Creating and closing tenants, and issuing and revoking their access keys."""

import asyncio
import json
import os
from base64 import b64encode
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

import httpx
import pytest

import scribe_ledger as scribe
from proxy import Call, Proxy, Reply, problem
from scribe_ledger import AsyncClient, Client, ServerError, Tenant, TenantClosure
from scribe_ledger.testing import Node, run_node
from test_docs import GUIDE, code_blocks

ADMIN = "scribe_" + "b" * 51 + "a"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("keys")
    for name, text in ("admin", ADMIN.encode()), ("master", b64encode(os.urandom(32))):
        (folder / name).touch(0o600)
        (folder / name).write_bytes(text)
    with run_node(*(f"--{name}-key-file={folder / name}" for name in ("admin", "master"))) as node:
        yield node


@pytest.fixture(scope="module")
def http(node: Node) -> Iterator[httpx.Client]:
    with httpx.Client(base_url=node.url, trust_env=False, auth=("", ADMIN), timeout=60) as http:
        yield http


@pytest.fixture(scope="module")
def provisioner(http: httpx.Client) -> str:
    fields = {"name": "signup", "role": "provisioner"}
    return str(http.post("/v1/admin/keys", json=fields).json()["key"])


@pytest.fixture
def admin(proxy: Proxy) -> Iterator[Client]:
    with Client(proxy.url, access_key=ADMIN, attempts=2) as admin:
        yield admin


@pytest.fixture
def name(prefix: str) -> str:
    return prefix.rstrip("/")


def test_partial_prefix(admin: Client, name: str) -> None:
    with pytest.raises(scribe.ServerError, match="unsafe_prefix"):
        admin.create_tenant(name, prefixes=[name])
    admin.create_tenant(name, prefixes=[name], partial_prefix=True)

    with pytest.raises(scribe.ServerError, match="unsafe_prefix"):
        admin.issue_access_key(name, tenant=name, prefixes=[f"{name}/4"])
    admin.issue_access_key(name, tenant=name, prefixes=[f"{name}/4"], partial_prefix=True)


@pytest.mark.parametrize("role", ["admin", "provisioner"])
def test_lifecycle(role: str, node: Node, admin: Client, provisioner: str, name: str) -> None:
    secret = ADMIN if role == "admin" else provisioner
    with Client(node.url, verify=node.verifier_key, access_key=secret) as manager:
        created = manager.create_tenant(name)
        assert (created.prefixes, created.closed, created.keys) == ((f"{name}/",), False, ())
        assert manager.create_tenant(name, exist_ok=True) == created == manager.tenant(name)
        assert created in manager.tenants()

        secret = manager.issue_access_key(name, tenant=name, manage_subjects=True)
        assert manager.tenant(name).keys == (name,)
        with Client(node.url, verify=node.verifier_key, access_key=secret) as app:
            app.put(f"{name}/ann", "a", subject="ann")
            app.put(f"{name}/bob", "b", subject="bob")
            app.put(f"{name}/plain", "c")
            held = app.hold("bob").subject_id
            assert manager.close_tenant(name) == TenantClosure(False, 1, 0, (held,), (), 1)
            with pytest.raises(scribe.UnauthenticatedError):
                app.get(f"{name}/bob")
        assert [entry.erased for entry in admin.range(f"{name}/")] == [True, False, False]

        admin.release("bob", tenant=name)
        assert manager.close_tenant(name) == TenantClosure(True, 1, 0, (), (), 1)
        assert [entry.erased for entry in admin.range(f"{name}/")] == [True, True, False]
        assert manager.tenant(name) == Tenant(name, created.prefixes, True, created.created_by, ())
        with pytest.raises(ServerError, match="tenant_conflict"):
            manager.create_tenant(name)


def test_provisioner_is_limited(node: Node, admin: Client, provisioner: str, name: str) -> None:
    admin.create_tenant(name)
    admin.put(f"used-{name}/1", "a")

    async def run() -> None:
        async with AsyncClient(node.url, access_key=provisioner) as signup:
            own = await signup.create_tenant(f"own-{name}", prefixes=[f"a{name}/", f"b{name}/"])
            assert (own.created_by, own.prefixes) == ("signup", (f"a{name}/", f"b{name}/"))
            listed = [tenant.name async for tenant in signup.tenants()]
            assert (own.name in listed, name in listed) == (True, False)
            for call in signup.tenant, signup.close_tenant:
                with pytest.raises(ServerError, match="tenant_not_found"):
                    await call(name)
            with pytest.raises(ServerError, match="tenant_conflict"):
                await signup.create_tenant(f"used-{name}")
            await signup.issue_access_key(name, tenant=own.name, role="reader")
            await signup.revoke_access_key(name)
            assert await signup.tenant(own.name) == own
            assert (await signup.close_tenant(own.name)).complete

    asyncio.run(run())


def test_guide(admin: Client, name: str) -> None:
    scope: dict[str, Any] = {"Client": Client}
    exec(next(code for code in code_blocks(GUIDE, "python") if "sign_up" in code), scope)
    assert scope["sign_up"](admin, name).startswith("scribe_")
    assert scope["offboard"](admin, name)


def test_lost_responses(admin: Client, proxy: Proxy, http: httpx.Client, name: str) -> None:
    def lose_every_other(call: Call) -> Reply | None:
        reply = call.forward()
        return None if len(proxy.calls) % 2 else reply

    proxy.handle = lose_every_other
    admin.create_tenant(name)
    secret = admin.issue_access_key(
        name,
        tenant=name,
        prefixes=[f"{name}/a/"],
        expires=datetime(2100, 1, 2, 3, 4, 5, 6, UTC),
        append_only=True,
        allow_adds=True,
    )
    assert all(secret.encode() not in call.body for call in proxy.calls)
    assert http.get("/v1/whoami", auth=("", secret)).json()["name"] == name
    [key] = [key for key in http.get("/v1/admin/keys").json()["keys"] if key["name"] == name]
    assert (key["prefixes"], key["expires"][:19]) == ([f"{name}/a/"], "2100-01-02T03:04:05")
    assert (key["append_only"], key["allow_adds"], key.get("manage_subjects")) == (True, True, None)
    admin.revoke_access_key(name)
    assert http.get("/v1/whoami", auth=("", secret)).status_code == 401

    proxy.handle = Call.forward
    with pytest.raises(ServerError, match="access_key_not_found"):
        admin.revoke_access_key(name)
    proxy.handle = lambda _: problem(504, "outcome_unknown")
    with pytest.raises(
        scribe.OutcomeUnknownError, match=r"revoke the access key and issue it again$"
    ):
        admin.issue_access_key(name, tenant=name)
    with pytest.raises(scribe.OutcomeUnknownError, match=r"repeat the call$"):
        admin.revoke_access_key(name)


def test_list_follows_pages(admin: Client, proxy: Proxy, name: str) -> None:
    for suffix in "abc":
        admin.create_tenant(name + suffix)
    whole = list(admin.tenants())

    def shorten(call: Call) -> Reply:
        call.target += "&limit=1" if "?" in call.target else "?limit=1"
        return call.forward()

    proxy.handle = shorten
    assert list(admin.tenants()) == whole


def test_closure_adds_up_its_parts(admin: Client, proxy: Proxy) -> None:
    counts = {"erased": 2, "pending": 1, "unencrypted": 3, "held": [], "plaintext": {"count": 1}}
    parts = {
        "/v1/admin/tenants/t/close": counts | {"other_subjects": ["b"], "next": "1&"},
        "/v1/admin/tenants/t/close?cursor=1%26": counts | {"other_subjects": ["a", "b"]},
    }
    proxy.handle = lambda call: Reply(200, json.dumps(parts[call.target]).encode())
    closure = admin.close_tenant("t", accept_plaintext=True)
    assert closure == TenantClosure(False, 4, 2, (), ("a", "b"), 6)
    assert closure.plaintext.count == 2


def test_invalid_arguments(admin: Client, proxy: Proxy) -> None:
    with pytest.raises(ValueError, match="empty"):
        admin.issue_access_key("whole-ledger", tenant="")
    with pytest.raises(TypeError, match="list of prefixes"):
        admin.create_tenant("t", prefixes="t/")
    assert not proxy.calls
