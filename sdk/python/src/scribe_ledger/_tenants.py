"""Creates, lists and closes tenants, and issues and revokes their access keys."""

import json
import secrets
from base64 import b32encode
from collections.abc import AsyncGenerator, Iterable
from dataclasses import dataclass
from datetime import datetime
from hashlib import sha256
from typing import Any, Literal

from ._encoding import check_time, format_time
from ._errors import OutcomeUnknownError, ServerError
from ._serializable import Serializable
from ._transport import Transport
from ._wire import Request, build_target, parse_uint, parsing

TenantRole = Literal["reader", "writer", "auditor"]

_TENANTS, _KEYS = "/v1/admin/tenants", "/v1/admin/keys"


@dataclass(frozen=True, slots=True)
class Tenant(Serializable):
    """A tenant, as the server describes it. `keys` are the names of its access keys."""

    name: str
    prefixes: tuple[str, ...]
    closed: bool
    created_by: str | None
    keys: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class TenantClosure(Serializable):
    """What `close_tenant` has erased, and what remains readable, as the server reports it.

    Attributes:
        complete: No subject has readable values under the tenant's prefixes.
        erased: The number of subjects that this call has erased.
        pending: How many of those await the destruction of their keys.
        held: The ids of the subjects that a legal hold keeps readable.
        other_subjects: The ids of subjects with readable values that are not the tenant's.
        unencrypted: The number of puts without a subject, which no erasure affects.
    """

    complete: bool
    erased: int
    pending: int
    held: tuple[str, ...]
    other_subjects: tuple[str, ...]
    unencrypted: int


class Tenants:
    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    async def create(self, name: str, prefixes: Iterable[str]) -> Tenant:
        body = {"name": _check_name(name), "prefixes": _to_list(prefixes)}
        return _parse_tenant(await self._change("POST", _TENANTS, body))

    async def get(self, name: str) -> Tenant:
        return _parse_tenant(await self._send(Request("GET", _build_path(_TENANTS, name))))

    async def iterate(self) -> AsyncGenerator[Tenant, None]:
        cursor = None
        while True:
            page = await self._send(Request("GET", build_target(_TENANTS, b"", {"cursor": cursor})))
            with parsing("list of tenants"):
                tenants = [_parse_tenant(fields) for fields in page["tenants"]]
            for tenant in tenants:
                yield tenant
            if not (cursor := page.get("next")):
                return

    async def close(self, name: str) -> TenantClosure:
        path, cursor = _build_path(_TENANTS, name) + "/close", None
        erased = pending = unencrypted = 0
        held: set[str] = set()
        others: set[str] = set()
        while True:
            part = await self._change("POST", build_target(path, b"", {"cursor": cursor}))
            with parsing("report of a closure"):
                erased += parse_uint(part["erased"])
                pending += parse_uint(part["pending"])
                unencrypted += parse_uint(part["unencrypted"])
                held.update(part["held"])
                others.update(part["other_subjects"])
            if not (cursor := part.get("next")):
                ids = tuple(sorted(held)), tuple(sorted(others))
                return TenantClosure(not held and not others, erased, pending, *ids, unencrypted)

    async def issue_key(
        self,
        name: str,
        tenant: str,
        prefixes: Iterable[str],
        expires: datetime | None,
        rights: dict[str, str | bool],
    ) -> str:
        check_time(expires, "expires")
        secret = secrets.token_bytes(32)
        body = {
            "name": _check_name(name),
            "tenant": _check_name(tenant),
            "prefixes": _to_list(prefixes),
            "expires": expires and format_time(expires),
            "secret_sha256": sha256(secret).hexdigest(),
        }
        await self._change("POST", _KEYS, body | rights, "revoke the access key and issue it again")
        return "scribe_" + b32encode(secret).decode().rstrip("=").lower()

    async def revoke_key(self, name: str) -> None:
        try:
            await self._change("DELETE", _build_path(_KEYS, name))
        except OutcomeUnknownError as error:
            # If the access key is gone, an earlier attempt has revoked it.
            cause = error.__cause__
            if not isinstance(cause, ServerError) or cause.code != "access_key_not_found":
                raise

    async def _change(
        self,
        method: str,
        target: str,
        body: dict[str, Any] | None = None,
        remedy: str = "repeat the call",
    ) -> dict[str, Any]:
        """Send a request that is safe to retry. The empty members of its body are omitted."""
        request = Request(method, target, is_write=True)
        if body:
            request.headers["Content-Type"] = "application/json"
            request.body = json.dumps({name: item for name, item in body.items() if item}).encode()
        try:
            return await self._send(request)
        except OutcomeUnknownError as error:
            error.args = (f"the change may have been applied: {error.__cause__}; {remedy}",)
            raise

    async def _send(self, request: Request) -> dict[str, Any]:
        response = await self._transport.send(request)
        with parsing("response"):
            return dict(json.loads(response.body))


def _check_name(name: str) -> str:
    if not isinstance(name, str):
        raise TypeError(f"a name must be a str, not {type(name).__name__}")
    if not name:
        raise ValueError("the name of a tenant or an access key must not be empty")
    return name


def _build_path(route: str, name: str) -> str:
    return build_target(route + "/", _check_name(name).encode())


def _to_list(prefixes: Iterable[str]) -> list[str]:
    if isinstance(prefixes, str):
        raise TypeError("prefixes must be a list of prefixes, not one prefix")
    return list(prefixes)


def _parse_tenant(fields: dict[str, Any]) -> Tenant:
    with parsing("tenant"):
        prefixes, keys = tuple(fields["prefixes"]), tuple(fields["keys"])
        return Tenant(fields["name"], prefixes, fields["closed"], fields.get("created_by"), keys)
