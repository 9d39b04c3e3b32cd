"""The requests and records of transfers, as defined in docs/reference/format/transfer.md."""

import os
import re
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, Literal, NamedTuple

from ._encoding import Key, check_subject, encode_key
from ._json_values import is_deeper_than, is_same_json, parse_strict_json, replace_lone_surrogates
from ._operations import INT128, Add, Operation, Put, PutOrRead, encode_json
from ._results import DeclineReason, Entry, check_readable

_CONTENT_TYPE = "application/json;kind=transfer"
_DATA_SUFFIX = b"/data"
_DECLINE_CODES = "bound_violated", "integer_overflow", "key_not_found"
_MAX_DATA_DEPTH = 10_000
_TOO_DEEP = "the data of a transfer is nested too deeply"
_SALT = re.compile(r"[0-9a-fA-F]{32}")
_SHORTEST_INTEGER = re.compile(r"0|-?[1-9][0-9]{0,38}")


@dataclass(frozen=True, slots=True)
class Transfer:
    """The arguments of `transfer`, as an element of `transfer_many`."""

    key: Key
    adds: Sequence[Add]
    _: KW_ONLY
    data: Any = None
    subject: str | None = None


class Verdict(NamedTuple):
    """What a stored value means for a request."""

    outcome: Literal["applied_before", "declined", "conflict"]
    reason: DeclineReason | None = None


class AddTerms(NamedTuple):
    """The content of an add."""

    key: str
    amount: int
    min: int | None
    max: int | None
    if_exists: bool

    def can_leave(self, balance: int) -> bool:
        """Report whether a balance is within the bounds."""
        is_too_low = self.min is not None and balance < self.min
        is_too_high = self.max is not None and balance > self.max
        return not is_too_low and not is_too_high


class _Stored(NamedTuple):
    """A valid record. Only a decline has a reason."""

    adds: list[AddTerms]
    reason: DeclineReason | None
    data: Any
    has_subject: bool


class TransferRequest:
    """A valid transfer. The constructor raises ValueError or TypeError for any other."""

    __slots__ = ("_data", "accounts", "adds", "key", "subject")

    def __init__(self, transfer: Transfer) -> None:
        if not isinstance(transfer, Transfer):
            raise TypeError(f"expected a Transfer, not {type(transfer).__name__}")
        self.key = encode_key(transfer.key)
        if self.key.endswith(_DATA_SUFFIX):
            raise ValueError("the key of a transfer must not end in /data")
        self.adds = list(transfer.adds)
        _check_adds(self.key, self.adds)
        self.accounts = [add.key for add in self.adds]
        self._data = _encode_data(transfer.data)
        self.subject = transfer.subject
        if self.subject is not None:
            check_subject(self.subject)
            encode_key(self.key + _DATA_SUFFIX)

    @property
    def keys(self) -> list[bytes]:
        """The key of the record, and that of the data if it has an entry."""
        return [self.key, self.key + _DATA_SUFFIX] if self.subject else [self.key]

    def build_batch(self, decline: DeclineReason | None) -> list[Operation]:
        """Return the batch that applies the transfer, or the one that records its decline."""
        ops: list[Operation] = [PutOrRead(self.key, self._encode_record(decline), _CONTENT_TYPE)]
        if self.subject:
            data = Put(
                self.key + _DATA_SUFFIX,
                self._wrap_data(),
                content_type="application/json",
                subject=self.subject,
                if_absent=True,
            )
            ops.append(data)
        if not decline:
            ops += self.adds
        return ops

    def compare(self, record: Entry, data: Entry | None = None) -> Verdict:
        """Compare the request with the live versions of `keys`.

        Raise ScribeError if the data cannot be compared now.
        """
        stored = _parse_record(record)
        if not stored or not self._has_same_content(stored, data):
            return Verdict("conflict")
        return Verdict("declined" if stored.reason else "applied_before", stored.reason)

    def _wrap_data(self) -> bytes:
        """The wrapper keeps a field of the data from being taken for a field of a record."""
        return b'{"data":%b}' % self._data

    def _encode_record(self, decline: DeclineReason | None) -> bytes:
        outcome = b"declined" if decline else b"applied"
        record = b'{"outcome":"%b","adds":[%b]' % (outcome, b",".join(map(_encode_add, self.adds)))
        if decline:
            reason = {"code": decline.code, "key": decline.key}
            if decline.balance is not None:
                reason["balance"] = str(decline.balance)
            record += b',"reason":' + encode_json(reason)
        if self.subject:
            record += b',"has_subject":true'
        elif self._data != b"null":
            record += b',"data":' + self._data
        return b'%b,"salt":"%b"}' % (record, os.urandom(16).hex().encode())

    def _has_same_content(self, stored: _Stored, data: Entry | None) -> bool:
        adds = [
            AddTerms(a.key.decode(), a.amount, a.min, a.max, bool(a.if_exists)) for a in self.adds
        ]
        if _sort_by_key(adds) != _sort_by_key(stored.adds):
            return False
        if stored.has_subject != bool(self.subject):
            return False
        if not self.subject:
            return is_same_json(stored.data, _parse(self._data))
        if not data or data.erased or data.lost:
            # Nothing is left to compare, and the transfer must keep its outcome.
            return True
        check_readable(data)
        try:
            value = _parse(data.value)
        except ValueError:
            return False
        return data.subject == self.subject and is_same_json(value, _parse(self._wrap_data()))


def has_record_type(entry: Entry) -> bool:
    """Report whether an entry has the content type of a record, which is never encrypted."""
    return entry.content_type == _CONTENT_TYPE and not entry.subject_id


def parse_applied_adds(record: Entry) -> dict[int, AddTerms]:
    """Return a record's adds by the seqs at which they belong.

    A decline and a foreign value have none.
    """
    stored = _parse_record(record)
    if not stored or stored.reason:
        return {}
    first = record.seq + (2 if stored.has_subject else 1)  # The data has an entry of its own.
    return dict(enumerate(stored.adds, first))


def _encode_data(data: Any) -> bytes:
    if data is None:
        return b"null"
    try:
        text = encode_json(data)
    except RecursionError:
        raise ValueError(_TOO_DEEP) from None
    # The interpreter's own limit depends on the size of the stack, and can exceed the format's.
    if is_deeper_than(text, _MAX_DATA_DEPTH):
        raise ValueError(_TOO_DEEP)
    # SQL engines reject a whole export if one value has half of a surrogate pair.
    return replace_lone_surrogates(text.decode()).encode()


def _check_adds(key: bytes, adds: list[Add]) -> None:
    total = 0
    for add in adds:
        if not isinstance(add, Add):
            raise TypeError(f"the adds of a transfer must be Add, not {type(add).__name__}")
        if add.if_absent or add.if_seq is not None:
            raise ValueError("the add of a transfer can have only min, max and if_exists")
        if add.key == key:
            raise ValueError("the key of a transfer must differ from the keys of its adds")
        try:
            add.key.decode()
        except UnicodeError:
            raise ValueError("the key of a transfer's add must be valid UTF-8") from None
        total += add.amount
    if len(adds) < 2:
        raise ValueError("a transfer needs at least two adds")
    if total != 0:
        raise ValueError(f"the amounts of a transfer must sum to 0, got {total}")


def _encode_add(add: Add) -> bytes:
    fields = b'{"key":%b,"amount":"%d"' % (encode_json(add.key.decode()), add.amount)
    if add.min is not None:
        fields += b',"min":"%d"' % add.min
    if add.max is not None:
        fields += b',"max":"%d"' % add.max
    return fields + (b',"if_exists":true}' if add.if_exists else b"}")


def _sort_by_key(adds: list[AddTerms]) -> list[AddTerms]:
    """The sort is stable, so the adds to one key keep their order."""
    return sorted(adds, key=lambda add: add.key)


def _parse(value: bytes | None) -> Any:
    return parse_strict_json(value or b"")


def _drop_nulls(fields: Any) -> dict[str, Any]:
    """In a record, a field that is null counts as omitted."""
    if not isinstance(fields, dict):
        raise TypeError("expected an object")
    return {name: value for name, value in fields.items() if value is not None}


def _parse_record(entry: Entry) -> _Stored | None:
    """Return None for a foreign value."""
    if not has_record_type(entry):
        return None
    try:
        fields = _drop_nulls(_parse(entry.value))
        is_declined = {"applied": False, "declined": True}[fields["outcome"]]
        reason = _parse_reason(_drop_nulls(fields["reason"])) if "reason" in fields else None
        adds = _parse_adds(fields["adds"])
        stored = _Stored(adds, reason, fields.get("data"), _parse_flag(fields, "has_subject"))
        has_salt = bool(_SALT.fullmatch(fields["salt"]))
    except ValueError, LookupError, TypeError:
        return None
    has_stray_data = stored.has_subject and stored.data is not None
    has_stray_reason = reason is not None and all(add.key != reason.key for add in adds)
    is_valid = has_salt and is_declined == bool(reason) and not (has_stray_data or has_stray_reason)
    return stored if is_valid else None


def _parse_adds(listed: Any) -> list[AddTerms]:
    if not isinstance(listed, list):
        raise TypeError("the adds are not an array")
    return [_parse_add(_drop_nulls(add)) for add in listed]


def _parse_add(fields: dict[str, Any]) -> AddTerms:
    key, amount = _parse_key(fields), _parse_number(fields["amount"])
    least = _parse_number(fields["min"]) if "min" in fields else None
    most = _parse_number(fields["max"]) if "max" in fields else None
    return AddTerms(key, amount, least, most, _parse_flag(fields, "if_exists"))


def _parse_reason(fields: dict[str, Any]) -> DeclineReason:
    if fields["code"] not in _DECLINE_CODES:
        raise ValueError("unknown reason")
    balance = _parse_number(fields["balance"]) if "balance" in fields else None
    return DeclineReason(fields["code"], _parse_key(fields), balance)


def _parse_key(fields: dict[str, Any]) -> str:
    key = fields["key"]
    if not isinstance(key, str):
        raise TypeError("a key is not a string")
    return key


def _parse_number(text: str) -> int:
    if not _SHORTEST_INTEGER.fullmatch(text) or int(text) not in INT128:
        raise ValueError("a number is not a 128-bit integer in its shortest form")
    return int(text)


def _parse_flag(fields: dict[str, Any], name: str) -> bool:
    flag = fields.get(name, False)
    if not isinstance(flag, bool):
        raise TypeError(f"{name} is not a boolean")
    return flag
