"""Manages tenants, and issues and revokes their access keys."""

import secrets
from base64 import b32encode
from collections.abc import AsyncGenerator, Iterable
from contextlib import aclosing
from dataclasses import dataclass, field
from datetime import datetime
from hashlib import sha256
from typing import Literal

from ._admin import (
    Fields,
    change,
    check_name,
    fetch_pages,
    omit_empty,
    parse_optional_time,
    parse_remains,
    parse_trimmed_time,
    send,
    sum_counts,
    unite_ids,
)
from ._encoding import check_int, check_time, format_time
from ._errors import OutcomeUnknownError, ServerError
from ._lazy import public
from ._plaintext import get_plaintext_part, merge_plaintext
from ._results import Plaintext, Remains
from ._serializable import Serializable
from ._transport import Transport
from ._wire import Request, build_target, parse_uint, parsing

KeyRole = Literal["reader", "writer", "auditor", "expirer"]

_TENANTS, _KEYS = "/v1/admin/tenants", "/v1/admin/keys"


@public
@dataclass(frozen=True, slots=True)
class Retention(Serializable):
    """How long a tenant's values stay readable.

    Attributes:
        since: When the tenant got a retention. Earlier values age from then.
        next_months: A shorter retention, which takes effect at `next_at`.
        expired_before: Expiry has finished with the values that were written before this time.
        paused: Expiry waits for `resume_expiry`, after a restore, a recovery or a failover.
    """

    months: int
    since: datetime
    next_months: int | None
    next_at: datetime | None
    expired_before: datetime | None
    paused: bool
    overdue: bool


@public
@dataclass(frozen=True, slots=True)
class Tenant(Serializable):
    """A tenant, as the server describes it.

    Attributes:
        keys: The names of its access keys.
        existed: `create_tenant` with `exist_ok` found the tenant there already.
        hold: A legal hold blocks erasures, expiry, and the destruction of keys by closing.
    """

    name: str
    prefixes: tuple[str, ...]
    closed: bool
    created_by: str | None
    keys: tuple[str, ...]
    existed: bool = field(default=False, compare=False)
    hold: bool = False
    retention: Retention | None = None


@public
@dataclass(frozen=True, slots=True)
class TenantClosure(Serializable):
    """What `close_tenant` has erased, and what remains readable, as the server reports it.

    Attributes:
        complete: No subject has readable values under the tenant's prefixes. See also `remains`.
        erased: The number of subjects that this call has erased.
        pending: How many of those await the destruction of their keys.
        held: The ids of the subjects that a legal hold keeps readable.
        other_subjects: The ids of subjects with readable values that are not the tenant's.
        unencrypted: The number of puts without a subject, which no erasure affects.
        tenant_hold: The whole tenant is on legal hold.
        remains: What stays readable besides values.
        plaintext: Those of the `unencrypted` puts whose keys have had a subject.
    """

    complete: bool
    erased: int
    pending: int
    held: tuple[str, ...]
    other_subjects: tuple[str, ...]
    unencrypted: int
    tenant_hold: bool = False
    remains: Remains | None = field(default=None, compare=False)
    plaintext: Plaintext = field(default_factory=Plaintext, compare=False)


class Tenants:
    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    async def create(
        self,
        name: str,
        prefixes: Iterable[str],
        partial_prefix: bool,
        if_absent: bool,
        exist_ok: bool,
        months: int | None,
    ) -> Tenant:
        check_int(months, "months")
        body = omit_empty({"name": check_name(name), "prefixes": _to_list(prefixes)})
        # The id lets the server recognize a retry of this call.
        body |= {"creation_id": secrets.token_hex(16)}
        if partial_prefix:
            body |= {"partial_prefix": True}
        if if_absent:
            body |= {"if_absent": True}
        if exist_ok:
            body |= {"exist_ok": True}
        if months:
            body |= {"months": months}
        return _parse_tenant(await change(self._transport, "POST", _TENANTS, body))

    async def get(self, name: str) -> Tenant:
        request = Request("GET", _build_path(_TENANTS, name))
        return _parse_tenant(await send(self._transport, request))

    async def iterate(self) -> AsyncGenerator[Tenant]:
        async with aclosing(fetch_pages(self._transport, _TENANTS, {})) as pages:
            async for page in pages:
                with parsing("list of tenants"):
                    tenants = [_parse_tenant(fields) for fields in page["tenants"]]
                for tenant in tenants:
                    yield tenant

    async def manage(self, action: str, name: str, body: Fields | None = None) -> Tenant:
        path = f"{_build_path(_TENANTS, name)}/{action}"
        return _parse_tenant(await change(self._transport, "POST", path, body))

    async def close(self, name: str) -> TenantClosure:
        path = _build_path(_TENANTS, name) + "/close"
        parts = []
        cursor = None
        while True:
            target = build_target(path, params={"cursor": cursor})
            part = await change(self._transport, "POST", target)
            parts.append(part)
            cursor = part.get("next")
            if not cursor:
                return _merge_closure(parts)

    async def issue_key(
        self,
        name: str,
        tenant: str | None,
        prefixes: Iterable[str],
        expires: datetime | None,
        rights: dict[str, str | bool],
    ) -> str:
        check_time(expires, "expires")
        spans_tenants = rights["open_tenants"] or rights["role"] == "expirer"
        if tenant is None and not spans_tenants:
            # An unset variable must not create an access key for the whole ledger.
            raise TypeError('pass tenant=, open_tenants=True or role="expirer"')
        secret = secrets.token_bytes(32)
        body = {
            "name": check_name(name),
            "tenant": None if tenant is None else check_name(tenant),
            "prefixes": _to_list(prefixes),
            "expires": expires and format_time(expires),
            "secret_sha256": sha256(secret).hexdigest(),
        }
        remedy = "revoke the access key and issue it again"
        await change(self._transport, "POST", _KEYS, omit_empty(body | rights), remedy)
        return "scribe_" + b32encode(secret).decode().rstrip("=").lower()

    async def revoke_key(self, name: str) -> None:
        try:
            await change(self._transport, "DELETE", _build_path(_KEYS, name))
        except OutcomeUnknownError as error:
            # If the access key is gone, an earlier attempt has revoked it.
            cause = error.__cause__
            if not isinstance(cause, ServerError) or cause.code != "access_key_not_found":
                raise


def _build_path(route: str, name: str) -> str:
    return build_target(route + "/", check_name(name).encode())


def _to_list(prefixes: Iterable[str]) -> list[str]:
    if isinstance(prefixes, str):
        raise TypeError("prefixes must be a list of prefixes, not one prefix")
    return list(prefixes)


def _parse_tenant(fields: Fields) -> Tenant:
    with parsing("tenant"):
        return Tenant(
            name=fields["name"],
            prefixes=tuple(fields["prefixes"]),
            closed=fields["closed"],
            created_by=fields.get("created_by"),
            keys=tuple(fields["keys"]),
            existed=fields.get("existed") is True,
            hold=fields.get("hold") is True,
            retention=_parse_retention(fields["retention"]) if "retention" in fields else None,
        )


def _parse_retention(fields: Fields) -> Retention:
    return Retention(
        months=parse_uint(fields["months"]),
        since=parse_trimmed_time(fields["since"]),
        next_months=fields.get("next_months"),
        next_at=parse_optional_time(fields, "next_at"),
        expired_before=parse_optional_time(fields, "expired_before"),
        paused=fields.get("paused") is True,
        overdue=fields.get("overdue") is True,
    )


def _merge_closure(parts: list[Fields]) -> TenantClosure:
    with parsing("report of a closure"):
        held = unite_ids(parts, "held")
        other_subjects = unite_ids(parts, "other_subjects")
        return TenantClosure(
            complete=not held and not other_subjects,
            erased=sum_counts(parts, "erased"),
            pending=sum_counts(parts, "pending"),
            held=held,
            other_subjects=other_subjects,
            unencrypted=sum_counts(parts, "unencrypted"),
            tenant_hold=any(part.get("tenant_hold") for part in parts),
            remains=parse_remains(parts[-1]),
            plaintext=merge_plaintext([get_plaintext_part(part) for part in parts]),
        )
