"""The operations of a batch or a writer."""

import json as jsonlib
import re
from base64 import b64encode
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from ._encoding import (
    Key,
    KeyRange,
    Value,
    check_int,
    check_subject,
    clean_header,
    encode_key,
    to_bytes,
)

# The default of json=, which cannot be None, because None is a JSON value.
NO_JSON: Any = ...

INT128 = range(-(1 << 127), 1 << 127)
BALANCE_TYPE = "application/json;kind=balance"
COMMITTED_PREFIX = BALANCE_TYPE + ";request="

_ENCODER = jsonlib.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))
_ERASED_TAG = re.compile(r"([0-9]{1,20})-erased")
_PLAIN_TEXT = re.compile(rb"[ !#-\[\]-~]*")


class Operation:
    """The base class of `Put`, `Add`, `Delete` and `Check`."""

    __slots__ = (
        "content_type",
        "if_absent",
        "if_exists",
        "if_seq",
        "is_erased",
        "key",
        "no_subject",
        "subject",
        "value",
    )
    kind = "check"

    def __init__(
        self,
        key: Key,
        *,
        if_seq: int | str | None = None,
        if_absent: bool = False,
        if_exists: bool = False,
    ) -> None:
        self.is_erased = False
        if isinstance(if_seq, str) and (tag := _ERASED_TAG.fullmatch(if_seq)):
            if_seq, self.is_erased = int(tag[1]), True
        if isinstance(if_seq, str):
            raise TypeError("if_seq must be an int, or the etag of an ErasedError")
        check_int(if_seq, "if_seq")
        if (if_seq is not None) + bool(if_absent) + bool(if_exists) > 1:
            raise ValueError("pass only one of if_seq, if_absent and if_exists")
        self.key = encode_key(key)
        self.if_seq = if_seq
        self.if_absent = if_absent
        self.if_exists = if_exists
        self.value = b""
        self.content_type = ""
        self.subject: str | None = None
        self.no_subject = False

    @property
    def can_inherit(self) -> bool:
        """Whether this is a put that gets the subject of its key, if the key has one."""
        return self.kind == "put" and not self.subject and not self.no_subject

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.key!r}>"


class Put(Operation):
    """Append a version of a key: either `value`, or `json` encoded as JSON.

    With `if_seq`, the key must be live at that version, and with `if_exists` at any version. With
    `if_absent`, it must not be live.

    With `subject`, the value is encrypted, so that `erase` can make it unreadable. Without, it
    inherits the subject of its key, unless `no_subject` is set.
    """

    __slots__ = ()
    kind = "put"

    def __init__(
        self,
        key: Key,
        value: Value | None = None,
        *,
        json: Any = NO_JSON,
        content_type: str | None = None,
        subject: str | None = None,
        no_subject: bool = False,
        if_seq: int | str | None = None,
        if_absent: bool = False,
        if_exists: bool = False,
    ) -> None:
        super().__init__(key, if_seq=if_seq, if_absent=if_absent, if_exists=if_exists)
        if (value is None) == (json is NO_JSON):
            raise TypeError("pass either a value or json=")
        if value is None:
            value, content_type = encode_json(json), content_type or "application/json"
        self.value = to_bytes(value, "a value without json=")
        if subject is not None:
            self.subject = check_subject(subject)
        if subject and no_subject:
            raise ValueError("pass either subject or no_subject, not both")
        self.no_subject = no_subject
        if content_type:
            self.content_type = clean_header(content_type, "content_type", 114 if subject else 255)
            # Only an add can write a commitment, so the copy of a balance has none.
            self.content_type = drop_commitment(self.content_type)


class Add(Operation):
    """Add a signed amount to a key whose value is a decimal integer. An absent key counts as 0.

    The batch fails with AddRejectedError unless the result is from `min` to `max`. With
    `if_exists`, an absent key fails it with ConditionFailedError.

    In a transfer, a debit with `force` ignores a freeze, and the minimum of the account's terms and
    of its book. The book's rules name the access keys that may force a debit.
    """

    __slots__ = ("amount", "force", "max", "min")
    kind = "add"

    def __init__(
        self,
        key: Key,
        amount: int,
        *,
        min: int | None = None,
        max: int | None = None,
        if_seq: int | str | None = None,
        if_absent: bool = False,
        if_exists: bool = False,
        force: bool = False,
    ) -> None:
        super().__init__(key, if_seq=if_seq, if_absent=if_absent, if_exists=if_exists)
        self.amount = check_int128(amount, "amount")
        self.min = None if min is None else check_int128(min, "min")
        self.max = None if max is None else check_int128(max, "max")
        if min is not None and max is not None and min > max:
            raise ValueError(f"min {min} exceeds max {max}")
        self.force = bool(force)
        if force and amount >= 0:
            raise ValueError(f"only a debit can be forced, but the amount is {amount}")


class Delete(Operation):
    """Append a tombstone for a live key. With `if_seq`, the key must be at that version."""

    __slots__ = ()
    kind = "delete"

    def __init__(
        self, key: Key, *, if_seq: int | str | None = None, if_exists: bool = False
    ) -> None:
        super().__init__(key, if_seq=if_seq, if_exists=if_exists)


class Check(Operation):
    """Write nothing, but fail the batch unless the condition holds, which is like that of `Put`."""

    __slots__ = ()

    def __init__(
        self,
        key: Key,
        *,
        if_seq: int | str | None = None,
        if_absent: bool = False,
        if_exists: bool = False,
    ) -> None:
        super().__init__(key, if_seq=if_seq, if_absent=if_absent, if_exists=if_exists)
        if not has_condition(self):
            raise ValueError("a check needs if_seq, if_absent or if_exists")


class RangeCheck(Operation):
    """Fail the batch if a key of the range was written after the ledger had `size` entries."""

    __slots__ = ("keys", "size")

    def __init__(self, keys: KeyRange, size: int) -> None:
        super().__init__("unused")
        self.keys = keys
        self.size = size


def drop_commitment(content_type: str) -> str:
    """Return the content type of a balance without its commitment, but with its terms."""
    if not content_type.startswith(COMMITTED_PREFIX):
        return content_type
    _, separator, terms = content_type.removeprefix(COMMITTED_PREFIX).partition(";")
    return BALANCE_TYPE + separator + terms


def has_condition(op: Operation) -> bool:
    return op.if_absent or op.if_exists or op.if_seq is not None


def encode_batch(ops: Sequence[Operation]) -> bytes:
    return b'{"ops":[{%b}]}' % b"},{".join(map(encode_fields, ops))


def encode_fields(op: Operation) -> bytes:
    """Return the fields of an operation in JSON. Formatting is faster than `json.dumps`."""
    if isinstance(op, RangeCheck):
        bounds = b64encode(op.keys.start), b64encode(op.keys.end), op.size
        return b'"op":"check","start_b64":"%b","end_b64":"%b","if_unchanged_since":%d' % bounds
    fields = b'"op":"%b","key%b"' % (op.kind.encode(), _encode_data(op.key))
    if op.content_type:
        fields += b',"content_type":' + _encode_content_type(op.content_type)
    if op.subject:
        fields += b',"subject":' + encode_json(op.subject)
    if op.no_subject:
        fields += b',"no_subject":true'
    if op.if_seq is not None:
        fields += (b',"if_match":"%d-erased"' if op.is_erased else b',"if_match":%d') % op.if_seq
    if op.if_exists:
        fields += b',"if_match":"*"'
    if op.if_absent:
        fields += b',"if_none_match":"*"'
    if op.kind == "put":
        fields += b',"value%b"' % _encode_data(op.value)
    elif isinstance(op, Add):
        fields += b',"amount":"%d"' % op.amount
        if op.min is not None:
            fields += b',"min":"%d"' % op.min
        if op.max is not None:
            fields += b',"max":"%d"' % op.max
    return fields


def check_int128(number: int, name: str) -> int:
    if not isinstance(number, int) or isinstance(number, bool):
        raise TypeError(f"{name} must be an int, not {type(number).__name__}")
    if int(number) not in INT128:
        raise ValueError(f"{name} must be from -2**127 to 2**127 - 1")
    return int(number)


@lru_cache(maxsize=16)
def _encode_content_type(content_type: str) -> bytes:
    return encode_json(content_type)


def _encode_data(data: bytes) -> bytes:
    """Return the rest of a field after its name: text if that needs no escapes, or else base64."""
    return b'":"' + data if _PLAIN_TEXT.fullmatch(data) else b'_b64":"' + b64encode(data)


def encode_json(value: Any) -> bytes:
    """Return JSON in UTF-8. Surrogates, as in a key that is not UTF-8, become JSON escapes."""
    return _ENCODER.encode(value).encode(errors="backslashreplace")
