"""The requests and the parts of responses that the administrative calls share."""

import json
from collections.abc import AsyncGenerator
from datetime import datetime
from typing import Any

from ._encoding import parse_time
from ._errors import OutcomeUnknownError
from ._results import Remains
from ._transport import Transport
from ._wire import Params, Request, build_target, parse_uint, parsing

type Fields = dict[str, Any]


async def send(transport: Transport, request: Request) -> Fields:
    response = await transport.send(request)
    with parsing("response"):
        return dict(json.loads(response.body))


async def change(
    transport: Transport,
    method: str,
    target: str,
    body: Fields | None = None,
    remedy: str = "repeat the call",
) -> Fields:
    """Send a request that is safe to retry."""
    request = Request(method, target, is_write=True)
    if body is not None:
        request.headers["Content-Type"] = "application/json"
        request.body = json.dumps(body).encode()
    try:
        return await send(transport, request)
    except OutcomeUnknownError as error:
        error.args = (f"the change may have been applied: {error.__cause__}; {remedy}",)
        raise


async def fetch_pages(transport: Transport, route: str, params: Params) -> AsyncGenerator[Fields]:
    """Yield the pages of a list, and follow its cursor."""
    cursor = None
    while True:
        target = build_target(route, params=params | {"cursor": cursor})
        page = await send(transport, Request("GET", target))
        yield page
        cursor = page.get("next")
        if not cursor:
            return


def omit_empty(body: Fields) -> Fields:
    """Drop the unset members."""
    return {name: item for name, item in body.items() if item}


def check_name(name: str | None) -> str:
    if not isinstance(name, str):
        raise TypeError(f"a name must be a str, not {type(name).__name__}")
    if not name:
        raise ValueError("the name of a tenant or an access key must not be empty")
    return name


def parse_trimmed_time(text: str) -> datetime:
    """Parse a time in UTC whose fraction has any number of digits, or is absent."""
    seconds, _, fraction = str(text).removesuffix("Z").partition(".")
    return parse_time(f"{seconds}.{fraction[:6].ljust(6, '0')}Z")


def parse_optional_time(fields: Fields, name: str) -> datetime | None:
    return parse_trimmed_time(fields[name]) if name in fields else None


def parse_remains(response: Fields) -> Remains | None:
    """Return the `remains` of a response, or None if it has none."""
    fields = response.get("remains")
    if fields is None:
        return None
    clear_fields = dict(fields.get("clear_fields") or {})
    return Remains(
        summary=fields["summary"],
        clear_fields={index: tuple(paths) for index, paths in clear_fields.items()},
        dropped_indexes=tuple(map(parse_uint, fields.get("dropped_indexes", ()))),
        incomplete=fields.get("incomplete"),
    )


def sum_counts(parts: list[Fields], name: str) -> int:
    return sum(parse_uint(part.get(name, 0)) for part in parts)


def unite_ids(parts: list[Fields], name: str) -> tuple[str, ...]:
    return tuple(sorted({subject_id for part in parts for subject_id in part.get(name) or ()}))
