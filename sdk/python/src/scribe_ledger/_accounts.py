"""Changes the terms of accounts, and reads their units: see docs/reference/format/accounts.md."""

import json
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Literal, NamedTuple

from ._attached import Attached
from ._attempts import Attempts
from ._calls import Call
from ._consistency import LINEARIZABLE
from ._encoding import Key, parse_time
from ._errors import require
from ._lazy import public
from ._operations import Add, check_int128, encode_json
from ._own_writes import Pending
from ._proofs.record import PUT, Record
from ._results import Proven, Receipt
from ._serializable import Serializable
from ._terms import Bound, State, Terms, TermsResult, parse_bound, parse_terms
from ._transport import Transport
from ._wire import Request, build_target, parse_uint, parsing
from ._write_checks import WriteChecks
from ._writes import Writes, parse_balances

type Limit = Bound | Literal["rules"]

_MAX_SCALE = 38


@public
@dataclass(frozen=True, slots=True)
class Unit(Serializable):
    """The unit of an account. With a `scale` of 2, the amount 1250 is printed as 12.50.

    Each is None if no book gives it to the account. Neither is proven, so use them only to print.
    """

    name: str | None = None
    scale: int | None = None


class Change(NamedTuple):
    """The body of a request. A term that is None stays as it is."""

    min: Limit | None = None
    max: Limit | None = None
    state: State | None = None
    reopen: bool = False

    def encode(self) -> bytes:
        terms = {"min": self.min, "max": self.max, "state": self.state}
        named = {name: str(term) for name, term in terms.items() if term is not None}
        return encode_json(named | {"reopen": True} if self.reopen else named)

    def apply(self, terms: Terms) -> Terms | None:
        """Return the terms after the change, or None if the ledger must reject the change."""
        would_reopen = terms.state == "closed" and self.state not in (None, "closed")
        if would_reopen and not self.reopen:
            return None
        least, most = _replace_bound(terms.min, self.min), _replace_bound(terms.max, self.max)
        return Terms(least, most, self.state or terms.state)


async def fetch_unit(transport: Transport, key: bytes) -> Unit:
    response = await transport.send(Request("GET", build_target("/v1/units/", key)), LINEARIZABLE)
    with parsing("unit"):
        fields = json.loads(response.body)
        name = fields.get("unit")
        if not isinstance(name, str | None):
            raise TypeError("the unit is not a string")

        scale = parse_uint(fields["scale"]) if "scale" in fields else None
        if scale is not None and scale > _MAX_SCALE:
            raise ValueError(f"the scale exceeds {_MAX_SCALE}")
        return Unit(name, scale)


def to_limits(least: Limit | None, most: Limit | None) -> Change:
    """Return the change of an account's bounds, or raise ValueError or TypeError."""
    if least is None and most is None:
        raise ValueError("pass min, max or both")

    least, most = _check_limit(least, "min"), _check_limit(most, "max")
    if isinstance(least, int) and isinstance(most, int) and least > most:
        raise ValueError(f"min {least} exceeds max {most}")
    return Change(least, most)


async def change_terms(
    writes: Writes, key: Key, change: Change, idempotency_key: str | None
) -> TermsResult:
    call, add = writes.begin_call(idempotency_key), Add(key, 0)
    attempt = partial(_send, writes, call, add, change)
    return await writes.run(call, attempt, prove=bool(writes.checks))


async def _send(
    writes: Writes, call: Call, add: Add, change: Change, write: Pending, attempts: Attempts
) -> TermsResult:
    checks = writes.checks
    attached = checks.attach() if checks else None
    params = await attached.request_versions() if attached else None
    target = build_target("/v1/terms/", add.key, params)
    headers = {"Content-Type": "application/json"}
    request = Request("PATCH", target, headers, change.encode(), attempts=attempts)
    request.is_proven = bool(checks)
    writes.identify(request, call)

    try:
        response = await call.send(writes.transport, request)
    finally:
        if checks and call.may_be_applied:
            checks.own.keep_unsettled(write)

    try:
        with parsing("receipt"):
            fields = json.loads(response.body)
            seq, time = parse_uint(fields["seq"]), parse_time(fields["time"])
            receipt = Receipt(seq, time, balances=parse_balances([fields["balance"]]))
            result = TermsResult(receipt.balance, _parse_stated_terms(fields["terms"]), seq)
        if not checks or not attached:
            return result

        await attached.receive(fields)
        receipt = await checks.check_batch(write, [add], receipt, attached, prove=True)
        require(receipt.committed, "the entry does not commit to this request")
        proven = await _prove_terms(checks, attached, receipt, add.key, change, result.terms)
        return replace(result, proven=proven)
    except Exception as error:  # No failure after a receipt may look like a rejection.
        raise writes.convert_failed_check(write, error, prove=True) from error


async def _prove_terms(
    checks: WriteChecks,
    attached: Attached,
    receipt: Receipt,
    key: bytes,
    change: Change,
    stated: Terms,
) -> Proven:
    """The commitment does not cover the change, so compare the terms before and after it."""
    assert receipt.proven
    seq, shown = receipt.seq, attached.shown
    if not shown or seq not in shown.records:
        shown = await checks.answers.fetch([seq])
    [before], proven = await attached.prove_before([key], seq, receipt.proven.checkpoint)

    is_live = before is not None and before.op == PUT
    require(is_live or not change.state, "the state of an account that did not exist was changed")
    is_same = change.apply(read_terms(before)) == read_terms(shown.records.get(seq)) == stated
    require(is_same and seq in shown.records, "the account's terms are not the requested ones")
    return proven


def read_terms(version: Record | None) -> Terms:
    """Return the terms of a proven version, which may be a delete."""
    if not version or version.op != PUT:
        return Terms()
    return parse_terms(version.content_type.decode(errors="replace"))


def _parse_stated_terms(fields: dict[str, Any]) -> Terms:
    if fields["state"] not in ("open", "frozen", "closed"):
        raise ValueError("unknown state")
    return Terms(parse_bound(fields.get("min")), parse_bound(fields.get("max")), fields["state"])


def _check_limit(limit: Limit | None, name: str) -> Limit | None:
    if limit is None or limit in ("none", "rules"):
        return limit
    if isinstance(limit, str):
        raise ValueError(f'{name} must be an int, "none" or "rules", got {limit!r}')
    return check_int128(limit, name)


def _replace_bound(bound: Bound | None, limit: Limit | None) -> Bound | None:
    if limit == "rules":
        return None
    return bound if limit is None else limit
