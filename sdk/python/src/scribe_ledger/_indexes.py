"""Manages indexes, and converts the terms of their queries."""

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterable, Sequence
from datetime import date, datetime
from decimal import Decimal
from itertools import count
from typing import Any

from ._encoding import Key, check_time, decode_key, format_time, to_bytes
from ._errors import ScribeError
from ._proofs.binary import Search
from ._proofs.definition import INDEX_NAME
from ._results import Index, IndexCoverage, IndexField
from ._transport import Transport, backoff
from ._wire import Params, Request, parse_uint, parsing

IndexValue = str | int | float | Decimal | date
Equal = IndexValue | Sequence[IndexValue]
OnCoverage = Callable[[IndexCoverage], object] | None


def warn_if_incomplete(transport: Transport, index: str, coverage: IndexCoverage) -> None:
    if not coverage.complete and not coverage.only_erased:
        transport.report_hint(
            f"the answer may omit documents that the index {index} cannot evaluate"
        )


async def list_indexes(transport: Transport) -> list[Index]:
    response = await transport.send(Request("GET", "/v1/index"))
    with parsing("list of indexes"):
        return [_parse_index(fields) for fields in json.loads(response.body)["indexes"]]


async def add_index(
    transport: Transport,
    name: str,
    prefix: Key,
    fields: Iterable[str | IndexField],
    clear: Iterable[str],
    wait: bool,
) -> Index:
    _check_name(name)
    if isinstance(fields, str | IndexField):
        raise TypeError('fields must be a list, such as ["customer.id", "date:time"]')
    definition: dict[str, object] = {"name": name, "fields": list(map(_format_field, fields))}
    data = to_bytes(prefix, "prefix")
    try:
        definition["prefix"] = data.decode()
    except UnicodeDecodeError:
        definition["prefix_b64"] = b64encode(data).decode()
    return await _build_index(transport, definition, clear, wait)


async def rebuild_index(transport: Transport, name: str, clear: Iterable[str], wait: bool) -> Index:
    _check_name(name)
    return await _build_index(transport, {"name": name, "rebuild": True}, clear, wait)


async def _build_index(
    transport: Transport, request: dict[str, object], clear: Iterable[str], wait: bool
) -> Index:
    if isinstance(clear, str):
        raise TypeError('clear must be a list, such as ["customer.id"]')
    if paths := list(clear):
        request["clear"] = paths
    headers, body = {"Content-Type": "application/json"}, json.dumps(request).encode()
    response = await transport.send(Request("POST", "/v1/admin/indexes", headers, body))
    with parsing("index"):
        index = _parse_index(json.loads(response.body))
    attempts = count()
    while wait and "building" in (index.state, index.supplement):
        await transport.io.sleep(backoff(next(attempts)))
        current = {listed.id: listed for listed in await list_indexes(transport)}
        if index.id not in current:
            raise ScribeError(f"index {index.name} was dropped before it was ready")
        index = current[index.id]
    return index


async def drop_index(transport: Transport, name: str) -> None:
    _check_name(name)
    await transport.send(Request("DELETE", f"/v1/admin/indexes/{name}"))


def to_search(
    index: str, eq: Equal, from_: IndexValue | None, to: IndexValue | None, history: bool
) -> Search:
    _check_name(index)
    if not isinstance(history, bool):
        raise TypeError("history must be True or False")
    values: Sequence[object] = eq if isinstance(eq, list | tuple) else [eq]
    low, high = ("" if bound is None else _format_value(bound) for bound in (from_, to))
    return Search(index, tuple(map(_format_value, values)), low, high, history)


def search_params(search: Search) -> Params:
    return {"eq": search.eq, "from": search.from_, "to": search.to, "history": search.history}


def parse_coverage(header: str) -> IndexCoverage:
    """Parse X-Scribe-Uncovered. A server that does not send it guarantees nothing."""
    match = re.fullmatch(r"([0-9]{1,18})(\+?)", header)
    return IndexCoverage(int(match[1]), not match[2]) if match else IndexCoverage()


def _check_name(name: str) -> None:
    if not isinstance(name, str) or not INDEX_NAME.fullmatch(name):
        raise ValueError(
            "an index name must have up to 64 letters, digits and . _ -, starting with a letter "
            "or digit"
        )


def _format_value(value: object) -> str:
    if isinstance(value, str):
        return value
    if isinstance(value, bool):
        return json.dumps(value)
    if isinstance(value, datetime):
        check_time(value, "a time in eq, from_ or to")
        return format_time(value)
    if isinstance(value, float) and value.is_integer() and abs(value) <= 2**53:
        value = int(value)  # In a text field, only these digits find both 42 and 42.0.
    if isinstance(value, int):
        return str(int(value))  # The str of an enum member is its name.
    if not isinstance(value, float | Decimal | date):
        kind = type(value).__name__
        raise TypeError(f"eq, from_ and to must be text, numbers, booleans or times, not {kind}")
    if not isinstance(value, date) and not Decimal(value).is_finite():
        raise ValueError(f"a number in eq, from_ or to must be finite, got {value}")
    return str(value)


def _format_field(field: str | IndexField) -> dict[str, str]:
    if isinstance(field, IndexField):
        return field._asdict()
    if not isinstance(field, str):
        raise TypeError(f"a field must be a str or an IndexField, not {type(field).__name__}")
    path, colon, type_ = field.rpartition(":")
    return {"path": path, "type": type_} if colon else {"path": field}


def _parse_index(fields: dict[str, Any]) -> Index:
    return Index(
        name=fields["name"],
        id=parse_uint(fields["id"]),
        prefix=fields.get("prefix") or decode_key(b64decode(fields.get("prefix_b64", ""))),
        fields=tuple(IndexField(field["path"], field["type"]) for field in fields["fields"]),
        state=fields["state"],
        progress=float(fields["progress"]),
        documents=fields.get("documents"),
        rows=fields.get("rows"),
        skipped=fields.get("skipped"),
        supplement=fields.get("supplement"),
        clear=tuple(fields.get("clear", ())),
    )
