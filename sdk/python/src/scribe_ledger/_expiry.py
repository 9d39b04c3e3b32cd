"""Expires the values of tenants that have a retention."""

from dataclasses import dataclass

from ._admin import Fields, change, check_name, omit_empty, parse_remains, sum_counts, unite_ids
from ._lazy import public
from ._results import Remains
from ._serializable import Serializable
from ._transport import Transport
from ._wire import parse_uint, parsing

_EXPIRY = "/v1/admin/expiry"


@public
@dataclass(frozen=True, slots=True)
class ExpiryPreview(Serializable):
    """Counts the readable values that would expire now, and those that will expire later.

    `due_current` and `later_current` state how many of each are their key's current version.
    """

    due_values: int
    due_current: int
    later_values: int
    later_current: int


@public
@dataclass(frozen=True, slots=True)
class TenantExpiry(Serializable):
    """What `expire` has done for one tenant, and what remains readable.

    Attributes:
        expired: The number of subjects whose older values have expired in this call.
        tenant_hold: The whole tenant is on legal hold.
        held: The ids of the subjects that a legal hold keeps readable.
        other_subjects: The ids of subjects with readable values that are not the tenant's.
        unencrypted: The number of examined puts without a subject, which remain readable.
        preview: Only a dry run has it.
        remains: What stays readable besides values.
    """

    tenant: str
    months: int
    expired: int
    tenant_hold: bool
    held: tuple[str, ...]
    other_subjects: tuple[str, ...]
    unencrypted: int
    preview: ExpiryPreview | None
    remains: Remains | None


@public
@dataclass(frozen=True, slots=True)
class Expiry(Serializable):
    """The result of `expire`, as the server reports it.

    Attributes:
        blocked: Why expiry cannot run. Only a dry run has it, because a real run raises.
        delay_days: How far expiry lags after a jump of the clock or missed runs.
    """

    tenants: tuple[TenantExpiry, ...]
    blocked: str | None
    delay_days: int


async def expire(transport: Transport, tenant: str | None, dry_run: bool) -> Expiry:
    if tenant is not None:
        check_name(tenant)
    responses = []
    cursor = None
    while True:
        body = omit_empty({"tenant": tenant, "dry_run": dry_run, "cursor": cursor})
        response = await change(transport, "POST", _EXPIRY, body)
        responses.append(response)
        cursor = response.get("next")
        if not cursor:
            break
    with parsing("report of an expiry"):
        return _merge_responses(responses)


async def resume_expiry(transport: Transport) -> None:
    await change(transport, "POST", f"{_EXPIRY}/resume")


def _merge_responses(responses: list[Fields]) -> Expiry:
    parts_by_tenant: dict[str, list[Fields]] = {}
    blocked = None
    delay_days = 0
    for response in responses:
        for part in response["tenants"]:
            parts_by_tenant.setdefault(part["tenant"], []).append(part)
        blocked = blocked or response.get("blocked")
        delay_days = max(delay_days, parse_uint(response.get("delay_days", 0)))
    return Expiry(tuple(map(_merge_tenant, parts_by_tenant.values())), blocked, delay_days)


def _merge_tenant(parts: list[Fields]) -> TenantExpiry:
    last = parts[-1]
    previews = [part["preview"] for part in parts if "preview" in part]
    return TenantExpiry(
        tenant=last["tenant"],
        months=parse_uint(last.get("months", 0)),
        expired=sum_counts(parts, "expired"),
        tenant_hold=any(part.get("tenant_hold") for part in parts),
        held=unite_ids(parts, "held"),
        other_subjects=unite_ids(parts, "other_subjects"),
        unencrypted=sum_counts(parts, "unencrypted"),
        preview=_merge_previews(previews) if previews else None,
        remains=parse_remains(last),
    )


def _merge_previews(previews: list[Fields]) -> ExpiryPreview:
    return ExpiryPreview(
        due_values=sum_counts(previews, "due_values"),
        due_current=sum_counts(previews, "due_current"),
        later_values=sum_counts(previews, "later_values"),
        later_current=sum_counts(previews, "later_current"),
    )
