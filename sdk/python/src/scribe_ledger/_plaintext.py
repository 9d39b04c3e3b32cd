"""Adds up the node's count of the plaintext that an erasure or a closing leaves."""

import json

from ._admin import Fields, send, sum_counts
from ._errors import ProtocolError, ScribeError
from ._results import Plaintext, PlaintextVersion
from ._transport import Transport
from ._wire import Request, parse_uint, parsing

_PATH = "/v1/admin/subjects/plaintext"
_MAX_EXAMPLES = 10


def get_plaintext_part(response: Fields) -> Fields:
    """Return the count in the response to an erasure or a closing."""
    # The absence of a count must not pass for a count of 0.
    absent = {"incomplete": "the node does not count plaintext, and must be upgraded"}
    with parsing("count of plaintext"):
        return dict(response.get("plaintext") or absent)


async def finish_plaintext_search(transport: Transport, response: Fields) -> Plaintext:
    """Return the sum of the part that came with an erasure and of all that follow it.

    The erasure has succeeded, so an error only makes the sum incomplete.
    """
    parts = [get_plaintext_part(response)]
    while cursor := parts[-1].get("next"):
        try:
            parts.append(await _fetch_part(transport, cursor))
        except ScribeError as error:
            parts.append({"incomplete": str(error)})
    return merge_plaintext(parts)


async def _fetch_part(transport: Transport, cursor: str) -> Fields:
    body = json.dumps({"cursor": cursor}).encode()
    part = await send(transport, Request("POST", _PATH, {"Content-Type": "application/json"}, body))
    if part.get("next") == cursor:
        raise ProtocolError("the cursor does not advance")
    return part


def merge_plaintext(parts: list[Fields]) -> Plaintext:
    with parsing("count of plaintext"):
        examples = [
            PlaintextVersion(parse_uint(version["seq"]), version["key"], version["subject_id"])
            for part in parts
            for version in part.get("examples", ())
        ]
        failures = [part["incomplete"] for part in parts if part.get("incomplete")]
        return Plaintext(
            count=sum_counts(parts, "count"),
            examples=tuple(examples[:_MAX_EXAMPLES]),
            searched_from=parse_uint(parts[0].get("searched_from", 0)),
            incomplete=failures[0] if failures else None,
        )
