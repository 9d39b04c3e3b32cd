"""JSON values as a filter compares them: see "How values compare" in docs/reference/queries.md."""

import json
import operator
import re
from collections.abc import Callable
from datetime import datetime
from decimal import Decimal
from itertools import accumulate
from typing import Any, NamedTuple

OTHER = sentinel("OTHER")  # the result of a failed conversion, which equals nothing

_NUMBER = re.compile(r"[+-]?(?:\d+\.?\d*|\.\d+)(?:[eE]([+-]?)0*(\d{1,10}))?", re.ASCII)
# The grammar of a filter's times, which sdk/testdata/times.json checks. An index reads fewer.
_TIME = re.compile(
    r"(\d{4}-\d\d-\d\d|\d{8})"
    r"(?:[Tt ](\d\d?:|\d\d)(\d\d)(?::?(\d\d)(?:[.,](\d+))?)?"
    r" ?(?:[Zz]|UTC|GMT|([+-])([01]\d|2[0-4])(?::?([0-5]\d|60)(?::?([0-5]\d))?)?"
    r"(?: (?:[A-Z]{3,5}|[+-]\d\d|[+-]\d{4})(?: m=[+-][\d.]{1,24})?)?)"
    r"(?:\[[\w!/+:=.-]{1,64}\]){0,2})?",
    re.ASCII,
)
# An escape sequence. Its group matches half of a surrogate pair, which a node reads as U+FFFD.
_ESCAPE = re.compile(r"\\(?:u[dD][89abAB]..\\u[dD][c-fC-F]..|(u[dD][89a-fA-F][0-9a-fA-F]{2})|.)")
_STRING_OR_BRACKET = re.compile(rb'"[^"\\]*(?:\\.[^"\\]*)*"|[\[\]{}]')
_DEPTH_CHANGES = {b"[": 1, b"{": 1, b"]": -1, b"}": -1}
_SPACES = " ", "\t", "\r", "\n"
_ORDERINGS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


class Instant(NamedTuple):
    seconds: int
    nanoseconds: int


def parse_json(value: bytes) -> Any:
    """Parse a value with exact numbers, as a filter does. Raise ValueError if it is not JSON.

    Of two fields with one name, the first counts.
    """
    text = value.decode(errors="surrogateescape").removeprefix("\ufeff").strip()
    return _FIRST_WINS.decode(replace_lone_surrogates(text))


def parse_strict_json(value: bytes) -> Any:
    """Like `parse_json`, but for nothing else than JSON in UTF-8, of any depth.

    Of two fields with one name, the last counts.
    """
    return _parse_any_depth(value, _LAST_WINS)


def parse_plain_json(value: bytes) -> Any:
    """Like `parse_strict_json`, but with int and float. An overlong integer is a Decimal."""
    return _parse_any_depth(value, _PLAIN)


def _parse_any_depth(value: bytes, decoder: json.JSONDecoder) -> Any:
    text = replace_lone_surrogates(value.decode())
    try:
        return decoder.decode(text)
    except RecursionError:  # The clients in other languages can write deeper values.
        return _parse_without_recursion(text, decoder)


def replace_lone_surrogates(text: str) -> str:
    """Return JSON with U+FFFD in place of each escape that is half of a surrogate pair."""
    return _ESCAPE.sub(lambda match: "\ufffd" if match[1] else match[0], text)


def to_number(value: Any) -> Any:
    if value is None or isinstance(value, Decimal):
        return value
    if not isinstance(value, str) or not (match := _NUMBER.fullmatch(value)):
        return OTHER
    is_in_range = match[2] is None or -(1 << 31) <= int(match[1] + match[2]) < 1 << 31
    return Decimal(value) if is_in_range else OTHER


def to_instant(value: Any) -> Any:
    if value is None or isinstance(value, Instant):
        return value
    if not isinstance(value, str) or not (match := _TIME.fullmatch(value)):
        return OTHER
    date, hour, minute, second, fraction, sign, *offset = match.groups("0")
    digits = date.replace("-", "")
    year, month, day = int(digits[:4]), int(digits[4:6]), int(digits[6:])
    clock = int(hour.rstrip(":")), int(minute), int(second)
    try:  # The calendar repeats every 400 years, and datetime has no year 0.
        local = datetime(year % 400 + 400, month, day, *clock) - datetime.min
    except ValueError:
        return OTHER
    seconds = (local.days + year // 400 * 146_097) * 86_400 + local.seconds
    ahead = int(offset[0]) * 3600 + int(offset[1]) * 60 + int(offset[2])
    seconds += ahead if sign == "-" else -ahead
    return Instant(seconds, int(fraction[:9].ljust(9, "0")))


def compare(left: Any, relation: str, right: Any) -> bool:
    """Report whether ==, <, <=, > or >= holds. Values of different types are not related."""
    if type(left) is not type(right) or left is OTHER or isinstance(left, list | dict):
        return False
    if isinstance(left, str):
        left, right = left.encode(errors="surrogateescape"), right.encode(errors="surrogateescape")
    if relation == "==":
        return bool(left == right)
    return not isinstance(left, bool | None) and bool(_ORDERINGS[relation](left, right))


def is_same_json(left: Any, right: Any) -> bool:
    """Report whether two results of `parse_json` are one value. `==` takes true for 1."""
    pairs = [(left, right)]
    while pairs:
        left, right = pairs.pop()
        if type(left) is not type(right) or left is OTHER:
            return False
        if isinstance(left, dict) and left.keys() == right.keys():
            pairs += ((value, right[name]) for name, value in left.items())
        elif isinstance(left, list) and len(left) == len(right):
            pairs += zip(left, right, strict=True)
        elif isinstance(left, dict | list) or left != right:
            return False
    return True


def is_deeper_than(text: bytes, depth: int) -> bool:
    """Report whether valid JSON has more than `depth` levels of arrays and objects."""
    if text.count(b"[") + text.count(b"{") <= depth:
        return False
    steps = (_DEPTH_CHANGES.get(token[0], 0) for token in _STRING_OR_BRACKET.finditer(text))
    return any(level > depth for level in accumulate(steps))


def _parse_without_recursion(text: str, decoder: json.JSONDecoder) -> Any:
    top: list[Any] = []
    unclosed: list[Any] = [top]  # the arrays and objects around the offset `at`
    at = _skip_space(text, 0)
    while True:
        parent = unclosed[-1]
        if isinstance(parent, dict):
            name, at = _take_name(text, at)
            value, at = _begin_value(text, at, decoder)
            parent[name] = value
        else:
            value, at = _begin_value(text, at, decoder)
            parent.append(value)
        if isinstance(value, list | dict):
            unclosed.append(value)
            if not _is_closed_at(text, at, value):
                continue
        while len(unclosed) > 1 and _is_closed_at(text, at, unclosed[-1]):
            unclosed.pop()
            at = _skip_space(text, at + 1)
        if len(unclosed) == 1:
            break
        at = _skip_separator(text, at, ",")
    if at < len(text):
        raise ValueError("text follows the JSON value")
    return top[0]


def _begin_value(text: str, at: int, decoder: json.JSONDecoder) -> tuple[Any, int]:
    """Return a scalar, or an array or object that is still empty, and the next token's offset."""
    value: Any
    if text.startswith("[", at):
        value, end = [], at + 1
    elif text.startswith("{", at):
        value, end = {}, at + 1
    else:
        value, end = decoder.raw_decode(text, at)
    return value, _skip_space(text, end)


def _take_name(text: str, at: int) -> tuple[str, int]:
    name, at = _begin_value(text, at, _LAST_WINS)
    if not isinstance(name, str):
        raise ValueError("the name of a field is not a string")
    return name, _skip_separator(text, at, ":")


def _is_closed_at(text: str, at: int, container: object) -> bool:
    return text.startswith("]" if isinstance(container, list) else "}", at)


def _skip_separator(text: str, at: int, separator: str) -> int:
    if not text.startswith(separator, at):
        raise ValueError(f"expected {separator!r} at offset {at}")
    return _skip_space(text, at + 1)


def _skip_space(text: str, at: int) -> int:
    while text.startswith(_SPACES, at):
        at += 1
    return at


def _reject_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


def _to_int(text: str) -> int | Decimal:
    try:
        return int(text)
    except ValueError:  # The interpreter limits the number of digits.
        return Decimal(text)


def _new_decoder(to_object: Callable[[list[tuple[str, Any]]], Any]) -> json.JSONDecoder:
    return json.JSONDecoder(
        object_pairs_hook=to_object,
        parse_int=to_number,
        parse_float=to_number,
        parse_constant=_reject_constant,
    )


_FIRST_WINS = _new_decoder(lambda pairs: dict(reversed(pairs)))
_LAST_WINS = _new_decoder(dict)
_PLAIN = json.JSONDecoder(parse_int=_to_int, parse_constant=_reject_constant)
