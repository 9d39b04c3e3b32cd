"""The parser of records accepts all data that a client can write, and nothing but strict JSON."""

import json
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import pytest

from scribe_ledger import Add, Entry, Transfer, parse_transfer_record
from scribe_ledger._json_values import is_same_json, parse_strict_json
from scribe_ledger._transfer_parser import parse_applied_adds
from scribe_ledger._transfer_records import TransferRequest

DEPTH = 10_000  # the limit for a field's value
HEAD = b'{"outcome":"applied","adds":[{"key":"a","amount":"-1"},{"key":"b","amount":"1"}],'
SALT = b'"salt":"%b"}' % (b"0" * 32)
DATA = {
    "deep arrays": b"[" * DEPTH + b"]" * DEPTH,
    "deep objects": b'{"a":' * DEPTH + b"1" + b"}" * DEPTH,
    "a long integer": b"9" * 100_000,
    "huge exponents": b"[1e999999,1e-2147483648,1e99999999999999999999999]",
    "lone surrogates": rb'{"\ud800":"\udc00\ud800\\ud800"}',
    "separators": '"\u2028\u0085\x7f"'.encode(),
}


def to_entry(value: bytes) -> Entry:
    now = datetime.now(UTC)
    return Entry("t", 1, now, value, len(value), content_type="application/json;kind=transfer")


def compare(value: bytes, data: object = None) -> str:
    request = TransferRequest(Transfer("t", [Add("a", -1), Add("b", 1)], data=data))
    return find_outcome(request, to_entry(value))


def find_outcome(request: TransferRequest, *versions: Entry) -> str:
    finding = request.find_outcome(versions)
    assert finding
    return finding.outcome


def nest(text: bytes) -> bytes:
    return b"[" * DEPTH + text + b"]" * DEPTH


def parse_on_small_stack(text: bytes) -> Any:
    """Parse in a thread whose stack is too small for the recursive parser."""
    size = threading.stack_size(256 << 10)
    try:
        with ThreadPoolExecutor(1) as pool:
            assert isinstance(pool.submit(json.loads, text).exception(), RecursionError)
            return pool.submit(parse_strict_json, text).result()
    finally:
        threading.stack_size(size)


@pytest.mark.parametrize("name", DATA)
def test_any_data_leaves_a_record_valid(name: str) -> None:
    assert list(parse_applied_adds(to_entry(HEAD + b'"data":%b,' % DATA[name] + SALT))) == [2, 3]
    assert compare(HEAD + b'"unknown":%b,' % DATA[name] + SALT) == "applied_before"


@pytest.mark.parametrize("name", DATA)
def test_any_data_is_returned(name: str) -> None:
    record = parse_transfer_record(to_entry(HEAD + b'"data":%b,' % DATA[name] + SALT))
    assert record
    assert record.data is not None


def test_returned_data_is_plain_json() -> None:
    record = parse_transfer_record(to_entry(HEAD + b'"data":{"a":[1,1.5,true]},' + SALT))
    assert record
    assert json.dumps(record.to_dict()["data"]) == '{"a": [1, 1.5, true]}'


def to_nested_list(depth: int) -> object:
    data: object = []
    for _ in range(depth - 1):
        data = [data]
    return data


def redeliver(stored: bytes, data: object, subject: str | None) -> str:
    adds = [Add("a", -1), Add("b", 1)]
    request = TransferRequest(Transfer("t", adds, data=data, subject=subject))
    if not subject:
        return find_outcome(request, to_entry(HEAD + b'"data":%b,' % stored + SALT))
    wrapped = replace(to_entry(b'{"data":%b}' % stored), subject=subject)
    return find_outcome(request, to_entry(HEAD + b'"has_subject":true,' + SALT), wrapped)


@pytest.mark.parametrize("subject", [None, "ann"])
def test_the_deepest_data_is_compared_or_rejected(subject: str | None) -> None:
    assert redeliver(nest(b""), [], subject) == "conflict"
    overridden = b'{"a":%b,"a":1}' % nest(b"")[1:-1]
    assert redeliver(overridden, {"a": 1}, subject) == "applied_before"
    try:
        outcome = redeliver(nest(b""), to_nested_list(DEPTH), subject)
    except ValueError as error:  # How deep json can encode depends on the size of the stack.
        outcome = str(error)
    assert outcome in ("applied_before", "the data of a transfer is nested too deeply")


def test_no_interpreter_writes_deeper_data() -> None:
    with pytest.raises(ValueError, match="nested too deeply"):
        redeliver(b"1", to_nested_list(DEPTH + 1), None)
    assert redeliver(b"1", ['"' + "[" * DEPTH, *[[]] * DEPTH], None) == "conflict"


def test_written_data_equals_itself() -> None:
    deep: object = 1
    for _ in range(800):
        deep = [deep]
    for data in deep, 10**4000, 1.7e308, 5e-324, {"\ud800": "\udc00\\ud800"}:
        request = TransferRequest(Transfer("t", [Add("a", -1), Add("b", 1)], data=data))
        assert compare(b'{"outcome":"applied",' + request.body[1:], data) == "applied_before"


@pytest.mark.parametrize(
    "value",
    [
        HEAD + b'"unknown":"\xff",' + SALT,
        HEAD + b'"unknown":"\xed\xa0\x80",' + SALT,
        HEAD + b'"unknown":NaN,' + SALT,
        HEAD + SALT + "\u00a0".encode(),
        b"\x0c" + HEAD + SALT,
    ],
)
def test_lenient_json_is_a_foreign_value(value: bytes) -> None:
    assert compare(value) == "conflict"


@pytest.mark.parametrize(
    "text", [b'{ "a" : [ ] , "b":{},\n"a":[1.0, "]", null ,{"c":true}] }', b"[[],[[]],{}]", b'"x"']
)
def test_depth_does_not_change_a_value(text: bytes) -> None:
    value = parse_on_small_stack(nest(text))
    for _ in range(DEPTH):
        [value] = value
    assert is_same_json(value, parse_strict_json(text))


@pytest.mark.parametrize(
    "text",
    [
        b"[1,]",
        b"[,]",
        b"[1 2]",
        b'{"a":1,}',
        b'{"a"}',
        b"{1:1}",
        b"{[]:1}",
        b"[}",
        b"[",
        b"]",
        b"01",
    ],
)
def test_depth_does_not_hide_an_error(text: bytes) -> None:
    with pytest.raises(ValueError, match=r"(?i)expect|name|follows"):
        parse_on_small_stack(nest(text))
