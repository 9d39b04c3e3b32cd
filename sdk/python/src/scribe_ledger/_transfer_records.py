"""The requests of transfers and holds, as defined in docs/reference/format/transfer.md."""

import math
import os
from base64 import b64encode
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import timedelta
from typing import Any, Literal, NamedTuple

from ._encoding import MAX_KEY_BYTES, Key, check_subject, encode_key
from ._json_values import is_deeper_than, is_same_json, parse_strict_json, replace_lone_surrogates
from ._operations import Add, encode_json
from ._results import Entry, check_readable
from ._transfer_parser import (
    HELD_SUFFIX,
    MAX_TIMEOUT,
    HoldStep,
    RecordedAdd,
    TransferRecord,
    get_action,
    is_early_void,
    parse_record,
)

_DATA_SUFFIX = b"/data"
_CLOSE_SUFFIX = b"+close"
_MAX_HOLD_KEY_BYTES = MAX_KEY_BYTES - len(_CLOSE_SUFFIX + _DATA_SUFFIX)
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


@dataclass(frozen=True, slots=True)
class Reserve:
    """The arguments of `reserve`, as an element of `transfer_many`."""

    key: Key
    debit: Add
    timeout: float | timedelta
    _: KW_ONLY
    data: Any = None
    subject: str | None = None


@dataclass(frozen=True, slots=True)
class Capture:
    """The arguments of `capture`, as an element of `transfer_many`."""

    key: Key
    adds: Sequence[Add]
    _: KW_ONLY
    data: Any = None
    subject: str | None = None


@dataclass(frozen=True, slots=True)
class Void:
    """The arguments of `void`, as an element of `transfer_many`."""

    key: Key
    _: KW_ONLY
    data: Any = None


type Step = Transfer | Reserve | Capture | Void


class Finding(NamedTuple):
    """The outcome that a stored entry gives a request. A foreign value has no record."""

    outcome: Literal["applied_before", "declined", "conflict"]
    entry: Entry
    record: TransferRecord | None
    # With the same content, the adds of the record that the request would have written.
    adds: Sequence[RecordedAdd] = ()


class TransferRequest:
    """A valid request with a new salt. The constructor raises ValueError or TypeError otherwise.

    `adds` has those of a transfer, a reservation's debit and held amount, or a capture's payments.
    """

    __slots__ = ("_content", "_data", "adds", "body", "hold", "key", "salt", "subject")

    def __init__(self, step: Step) -> None:
        self.hold, given = _split_step(step)
        self.key = encode_key(step.key)
        self.subject = None if isinstance(step, Void) else step.subject
        self.salt = os.urandom(16).hex()
        self._data = _encode_data(step.data)

        self._check_key()
        for add in given:
            self._check_add(add)
        self._check_amounts(given)

        self.adds = given
        if isinstance(step, Reserve):
            self.adds = [*given, Add(step.debit.key + HELD_SUFFIX.encode(), -step.debit.amount)]

        self._content = self._encode_content(given)
        subject = b',"subject":' + encode_json(self.subject) if self.subject else b""
        self.body = b"{%b%b%b}" % (_encode_key(self.key), subject, self._content)

    @property
    def is_closing(self) -> bool:
        """Whether it is a capture or a void."""
        return self.hold is not None and self.hold.action != "reserve"

    @property
    def is_void(self) -> bool:
        return self.hold is not None and self.hold.action == "void"

    @property
    def record_key(self) -> bytes:
        """The key of the record, unless the request becomes an early void."""
        return self.key + _CLOSE_SUFFIX if self.is_closing else self.key

    @property
    def data_key(self) -> bytes:
        return self.record_key + _DATA_SUFFIX

    @property
    def keys(self) -> list[bytes]:
        """The keys whose values `find_outcome` needs."""
        records = [self.key, self.record_key] if self.is_closing else [self.key]
        return [*records, self.data_key] if self.subject else records

    @property
    def entries(self) -> int:
        """The number of entries that the request appends if it is applied."""
        return 1 + bool(self.subject) + len(self.adds) + (2 if self.is_closing else 0)

    @property
    def wrapped_data(self) -> bytes:
        """The value under `data_key`, whose fields cannot be taken for those of a record."""
        return b'{"data":%b}' % self._data

    def is_plainly_applied_by(self, value: bytes) -> bool:
        """A fast path of `is_exact`: report whether value is the usual record of a transfer."""
        is_plain = not self.hold and not self.subject
        return is_plain and value == b'{"outcome":"applied"%b}' % self._content

    def is_exact(self, record: TransferRecord) -> bool:
        """Report whether a record has this call's salt, and exactly its request."""
        if record._salt != self.salt or record.hold != self.hold:
            return False
        if record.has_subject != bool(self.subject):
            return False
        if not self.subject and not is_same_json(record._exact_data, _parse(self._data)):
            return False

        if is_early_void(record):
            return True
        if not self.is_closing:
            return list(record.adds) == self._list_adds()

        # The reservation is not at hand, so only the audit proves that the record matches it.
        held, payer = record.adds[:2]
        adds = self._list_closing_adds(payer.key, -held.amount)
        return held.amount < 0 and list(record.adds) == adds

    def find_outcome(self, versions: Sequence[Entry | None]) -> Finding | None:
        """Return the outcome that the live versions of `keys` give the request, if any.

        Raise ScribeError if the data cannot be compared now.
        """
        first = versions[0]
        if not first:
            return None

        data = versions[-1] if self.subject else None
        record = parse_record(first)
        if record and record.hold and record.reason:
            # An early void could not know the content of its reservation.
            is_late_reservation = is_early_void(record) and self.hold and not self.is_closing
            if self.is_void or is_late_reservation:
                return Finding("declined", first, record)

        if not self.is_closing:
            return self._compare(first, record, self._list_adds(), data)
        if not record or record.reason or get_action(record) != "reserve":
            return Finding("conflict", first, record)

        closing = versions[1]
        if not closing:
            return None
        debit, held = record.adds
        adds = self._list_closing_adds(debit.key, held.amount)
        return self._compare(closing, parse_record(closing), adds, data)

    def _compare(
        self,
        entry: Entry,
        record: TransferRecord | None,
        adds: list[RecordedAdd] | None,
        data: Entry | None,
    ) -> Finding:
        if not record or adds is None or record.hold != self.hold:
            return Finding("conflict", entry, record)
        if _list_money(adds) != _list_money(record.adds) or not self._has_same_data(record, data):
            return Finding("conflict", entry, record)
        return Finding("declined" if record.reason else "applied_before", entry, record, adds)

    def _has_same_data(self, record: TransferRecord, data: Entry | None) -> bool:
        if self.is_void:
            # An expiry is a void with data, and must count as the same void.
            return True
        if record.has_subject != bool(self.subject):
            return False
        if not self.subject:
            return is_same_json(record._exact_data, _parse(self._data))
        if not data or data.erased or data.lost:
            # Nothing is left to compare, and the transfer must keep its outcome.
            return True

        check_readable(data)
        try:
            value = _parse(data.value)
        except ValueError:
            return False
        return data.subject == self.subject and is_same_json(value, _parse(self.wrapped_data))

    def _list_adds(self) -> list[RecordedAdd]:
        return [
            RecordedAdd(a.key.decode(), a.amount, a.min, a.max, bool(a.if_exists), a.force)
            for a in self.adds
        ]

    def _list_closing_adds(self, payer: str, held: int) -> list[RecordedAdd] | None:
        """Return the adds that close a hold, or None if the payments exceed it."""
        rest = held - sum(add.amount for add in self.adds)
        if rest < 0:
            return None
        release = RecordedAdd(payer + HELD_SUFFIX, -held, min=0)
        return [release, RecordedAdd(payer, rest), *self._list_adds()]

    def _encode_content(self, adds: list[Add]) -> bytes:
        """Return the fields that a request shares with its record, each after a comma."""
        content = b',"hold":' + _encode_hold(self.hold) if self.hold else b""
        if adds:
            content += b',"adds":[%b]' % b",".join(map(_encode_add, adds))
        if self._data != b"null":
            content += b',"data":' + self._data
        return b'%b,"salt":"%b"' % (content, self.salt.encode())

    def _check_key(self) -> None:
        if self.key.endswith(_DATA_SUFFIX):
            raise ValueError("the key of a transfer must not end in /data")
        if self.hold and self.key.endswith(_CLOSE_SUFFIX):
            raise ValueError("the key of a hold must not end in +close")
        if self.hold and len(self.key) > _MAX_HOLD_KEY_BYTES:
            raise ValueError(f"the key of a hold must have at most {_MAX_HOLD_KEY_BYTES} bytes")

        if self.subject is not None:
            check_subject(self.subject)
            encode_key(self.data_key)

    def _check_add(self, add: Add) -> None:
        if not isinstance(add, Add):
            raise TypeError(f"the adds of a transfer must be Add, not {type(add).__name__}")
        if add.if_absent or add.if_seq is not None:
            raise ValueError("the add of a transfer can have only min, max, if_exists and force")
        if add.key in (self.key, self.record_key):
            raise ValueError("the key of a transfer must differ from the keys of its adds")
        if self.hold and add.key.endswith(HELD_SUFFIX.encode()):
            raise ValueError(f"the key of a hold's add must not end in {HELD_SUFFIX}")
        try:
            add.key.decode()
        except UnicodeError:
            raise ValueError("the key of a transfer's add must be valid UTF-8") from None

    def _check_amounts(self, adds: list[Add]) -> None:
        action = self.hold.action if self.hold else None
        total = sum(add.amount for add in adds)
        if not action and len(adds) < 2:
            raise ValueError("a transfer needs at least two adds")
        if not action and total != 0:
            raise ValueError(f"the amounts of a transfer must sum to 0, got {total}")
        if action == "reserve" and total >= 0:
            raise ValueError(f"the debit of a reservation must be negative, got {total}")
        if action == "capture" and total <= 0:
            raise ValueError(f"the adds of a capture must sum to a positive amount, got {total}")


def _split_step(step: Step) -> tuple[HoldStep | None, list[Add]]:
    match step:
        case Transfer():
            return None, list(step.adds)
        case Reserve():
            return HoldStep("reserve", _round_timeout(step.timeout)), [step.debit]
        case Capture():
            return HoldStep("capture"), list(step.adds)
        case Void():
            return HoldStep("void"), []
    raise TypeError(f"expected a Transfer, Reserve, Capture or Void, not {type(step).__name__}")


def _round_timeout(timeout: float | timedelta) -> int:
    seconds = timeout.total_seconds() if isinstance(timeout, timedelta) else timeout
    if not isinstance(seconds, int | float) or not 0 < seconds <= MAX_TIMEOUT:
        raise ValueError(
            f"timeout must be a positive number of seconds, up to 100 years, got {timeout!r}"
        )
    return math.ceil(seconds)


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


def _encode_key(key: bytes) -> bytes:
    try:
        return b'"key":' + encode_json(key.decode())
    except UnicodeError:
        return b'"key_b64":"%b"' % b64encode(key)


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
    if add.if_exists:
        fields += b',"if_exists":true'
    return fields + (b',"force":true}' if add.force else b"}")


def _list_money(adds: Sequence[RecordedAdd]) -> list[tuple[str, int]]:
    """The sort is stable, so the adds to one key keep their order."""
    return [(add.key, add.amount) for add in sorted(adds, key=lambda add: add.key)]


def _parse(value: bytes | None) -> Any:
    return parse_strict_json(value or b"")
