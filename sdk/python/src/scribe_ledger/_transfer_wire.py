"""The bodies of POST /v1/transfers: see "The result" in docs/reference/format/transfer.md."""

import json
import re
from base64 import b64decode
from collections.abc import Collection, Sequence
from datetime import datetime
from typing import Any, Literal, NamedTuple

from ._encoding import decode_key, parse_time
from ._errors import ServerError
from ._operations import encode_json
from ._results import DeclineReason
from ._transfer_parser import parse_reason
from ._transfer_records import TransferRequest
from ._wire import Response, parse_failure, parse_uint, parsing
from ._writes import parse_balances

_INVALID_BYTES = re.compile("[\udc80-\udcff]+")


class Decision(NamedTuple):
    """The node's claim about a transfer. It has a `record` only if the request asked for proofs."""

    outcome: Literal["applied", "applied_before", "declined", "conflict"]
    seq: int
    time: datetime
    reason: DeclineReason | None
    balances: tuple[int, ...]
    record: bytes | None
    swept: int | None


class Results(NamedTuple):
    items: list[Decision | ServerError]
    undecided: list[str]
    answer: bytes
    state: bytes


def encode_list(requests: Sequence[TransferRequest], undecided: Collection[str] = ()) -> bytes:
    body = b'{"transfers":[%b]' % b",".join(request.body for request in requests)
    if undecided:
        body += b',"undecided":' + encode_json(sorted(undecided))
    return body + b"}"


def list_undecided(request: TransferRequest) -> list[str]:
    """Return the keys that a transfer without an outcome leaves undecided."""
    key = _INVALID_BYTES.sub("\ufffd", decode_key(request.key))
    return [key, *(account.decode() for account in request.accounts)]


def parse_results(response: Response, count: int | None) -> Results:
    """Parse the response to a list of count transfers, or with None to a single one."""
    with parsing("result of a transfer"):
        fields = json.loads(response.body)
        listed = [fields] if count is None else fields["results"]
        if len(listed) != (count or 1):
            raise ValueError(f"the list does not have {count} results")

        undecided = fields.get("undecided", [])
        if not all(isinstance(key, str) for key in undecided):
            raise TypeError("an undecided key is not a string")

        items = [_parse_item(item, response) for item in listed]
        answer, state = (b64decode(fields.get(name, "")) for name in ("answer", "state"))
        return Results(items, undecided, answer, state)


def _parse_item(fields: dict[str, Any], response: Response) -> Decision | ServerError:
    if "problem" in fields:
        problem = parse_failure(fields["problem"])
        problem.request_id = response.headers.get("X-Request-ID", "")
        return problem

    outcome = fields["outcome"]
    if outcome not in ("applied", "applied_before", "declined", "conflict"):
        raise ValueError("unknown outcome")

    return Decision(
        outcome,
        parse_uint(fields["seq"]),
        parse_time(fields["time"]),
        parse_reason(fields["reason"]) if outcome == "declined" else _parse_closed(fields),
        parse_balances(fields["balances"]) if outcome == "applied" else (),
        fields["record"].encode() if "record" in fields else None,
        parse_balances([fields["swept"]])[0] if "swept" in fields else None,
    )


def _parse_closed(fields: dict[str, Any]) -> DeclineReason | None:
    """Return the reason of a conflict with a closed hold."""
    if fields["outcome"] != "conflict" or "reason" not in fields:
        return None
    code = fields["reason"]["code"]
    if code not in ("hold_captured", "hold_expired", "hold_voided"):
        raise ValueError("unknown reason")
    return DeclineReason(code, "")
