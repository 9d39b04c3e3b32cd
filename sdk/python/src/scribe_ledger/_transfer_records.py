"""The requests of transfers, as defined in docs/reference/format/transfer.md."""

import os
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, Literal, NamedTuple

from ._encoding import Key, check_subject, encode_key
from ._json_values import is_deeper_than, is_same_json, parse_strict_json, replace_lone_surrogates
from ._operations import Add, Operation, Put, PutOrRead, encode_json
from ._results import DeclineReason, Entry, check_readable
from ._transfer_parser import (
    RECORD_TYPE,
    HoldStep,
    RecordedAdd,
    TransferRecord,
    is_early_void,
    parse_record,
)

_DATA_SUFFIX = b"/data"
_MAX_DATA_DEPTH = 10_000
_TOO_DEEP = "the data of a transfer is nested too deeply"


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


class TransferRequest:
    """A valid transfer. The constructor raises ValueError or TypeError for any other.

    A capture or a void is incomplete until `prepend` has given it the adds that release its hold.
    """

    __slots__ = ("_data", "accounts", "adds", "hold", "key", "subject")

    def __init__(self, transfer: Transfer, hold: HoldStep | None = None) -> None:
        if not isinstance(transfer, Transfer):
            raise TypeError(f"expected a Transfer, not {type(transfer).__name__}")
        self.key = encode_key(transfer.key)
        if self.key.endswith(_DATA_SUFFIX):
            raise ValueError("the key of a transfer must not end in /data")
        self.adds = list(transfer.adds)
        self.hold = hold
        _check_adds(self.key, self.adds)
        if not self.is_closing:
            _check_balanced(self.adds)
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

    @property
    def is_closing(self) -> bool:
        """Whether it is a capture or a void, for which a rejected add is no decline."""
        return self.hold is not None and self.hold.action != "reserve"

    @property
    def is_early_void(self) -> bool:
        """Whether it voids a hold that has no reservation to release."""
        return self.is_closing and not self.adds

    def prepend(self, adds: list[Add]) -> None:
        self.adds = adds + self.adds
        self.accounts = [add.key for add in self.adds]

    def build_batch(self, decline: DeclineReason | None) -> list[Operation]:
        """Return the batch that applies the transfer, or the one that records its decline."""
        ops: list[Operation] = [PutOrRead(self.key, self._encode_record(decline), RECORD_TYPE)]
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
        stored = parse_record(record)
        is_reservation = self.hold is not None and self.hold.action == "reserve"
        if stored and is_reservation and is_early_void(stored):
            return Verdict("declined", stored.reason)
        if not stored or not self._has_same_content(stored, data):
            return Verdict("conflict")
        return Verdict("declined" if stored.reason else "applied_before", stored.reason)

    def _wrap_data(self) -> bytes:
        """The wrapper keeps a field of the data from being taken for a field of a record."""
        return b'{"data":%b}' % self._data

    def _encode_record(self, decline: DeclineReason | None) -> bytes:
        outcome = b"declined" if decline else b"applied"
        record = b'{"outcome":"%b"' % outcome
        if self.hold:
            record += b',"hold":' + _encode_hold(self.hold)
        record += b',"adds":[%b]' % b",".join(map(_encode_add, self.adds))
        if decline:
            reason: dict[str, str] = {"code": decline.code}
            if decline.key:
                reason["key"] = decline.key
            if decline.balance is not None:
                reason["balance"] = str(decline.balance)
            record += b',"reason":' + encode_json(reason)
        if self.subject:
            record += b',"has_subject":true'
        elif self._data != b"null":
            record += b',"data":' + self._data
        return b'%b,"salt":"%b"}' % (record, os.urandom(16).hex().encode())

    def _has_same_content(self, stored: TransferRecord, data: Entry | None) -> bool:
        adds = [
            RecordedAdd(a.key.decode(), a.amount, a.min, a.max, bool(a.if_exists))
            for a in self.adds
        ]
        if _sort_by_key(adds) != _sort_by_key(stored.adds) or self.hold != stored.hold:
            return False
        if self.hold == HoldStep("void"):
            # An expiry is a void with data, and must count as the same void.
            return True
        if stored.has_subject != bool(self.subject):
            return False
        if not self.subject:
            return is_same_json(stored._data, _parse(self._data))
        if not data or data.erased or data.lost:
            # Nothing is left to compare, and the transfer must keep its outcome.
            return True
        check_readable(data)
        try:
            value = _parse(data.value)
        except ValueError:
            return False
        return data.subject == self.subject and is_same_json(value, _parse(self._wrap_data()))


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


def _check_balanced(adds: list[Add]) -> None:
    total = sum(add.amount for add in adds)
    if len(adds) < 2:
        raise ValueError("a transfer needs at least two adds")
    if total != 0:
        raise ValueError(f"the amounts of a transfer must sum to 0, got {total}")


def _encode_hold(hold: HoldStep) -> bytes:
    if hold.timeout is None:
        return encode_json({"action": hold.action})
    return encode_json({"action": hold.action, "timeout": str(hold.timeout)})


def _encode_add(add: Add) -> bytes:
    fields = b'{"key":%b,"amount":"%d"' % (encode_json(add.key.decode()), add.amount)
    if add.min is not None:
        fields += b',"min":"%d"' % add.min
    if add.max is not None:
        fields += b',"max":"%d"' % add.max
    return fields + (b',"if_exists":true}' if add.if_exists else b"}")


def _sort_by_key(adds: Sequence[RecordedAdd]) -> list[RecordedAdd]:
    """The sort is stable, so the adds to one key keep their order."""
    return sorted(adds, key=lambda add: add.key)


def _parse(value: bytes | None) -> Any:
    return parse_strict_json(value or b"")
