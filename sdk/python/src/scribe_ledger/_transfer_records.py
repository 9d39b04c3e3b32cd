"""The requests of transfers, holds and sweeps, as defined in docs/reference/format/transfer.md."""

import math
import os
from base64 import b64encode
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, replace
from datetime import timedelta
from typing import Any, Literal, NamedTuple

from ._encoding import MAX_KEY_BYTES, Key, check_subject, encode_key
from ._json_values import is_deeper_than, is_same_json, parse_strict_json, replace_lone_surrogates
from ._lazy import public
from ._operations import Add, check_int128, encode_json
from ._results import DeclineReason, Entry, check_readable
from ._transfer_parser import (
    CLOSE_SUFFIX,
    DATA_SUFFIX,
    HELD_SUFFIX,
    MAX_TIMEOUT,
    HoldStep,
    RecordedAdd,
    RecordedSweep,
    TransferRecord,
    explain_closing,
    get_action,
    get_key_suffix,
    is_closing,
    is_early_void,
    is_valid_step,
    parse_record,
)

_DATA_SUFFIX = DATA_SUFFIX.encode()
_CLOSE_SUFFIX = CLOSE_SUFFIX.encode()
_TALLY_SUFFIX = b"+steps"
_MAX_HOLD_KEY_BYTES = MAX_KEY_BYTES - len(_CLOSE_SUFFIX + _DATA_SUFFIX)
_MAX_DATA_DEPTH = 10_000
_TOO_DEEP = "the data of a transfer is nested too deeply"


@public
@dataclass(frozen=True, slots=True)
class Transfer:
    """The arguments of `transfer`, as an element of `transfer_many`."""

    key: Key
    adds: Sequence[Add]
    _: KW_ONLY
    data: Any = None
    subject: str | None = None


@public
@dataclass(frozen=True, slots=True)
class Reserve:
    """The arguments of `reserve`, as an element of `transfer_many`."""

    key: Key
    debit: Add
    timeout: float | timedelta
    _: KW_ONLY
    data: Any = None
    subject: str | None = None


@public
@dataclass(frozen=True, slots=True)
class Increase:
    """The arguments of `increase`, as an element of `transfer_many`."""

    key: Key
    step: str
    amount: int
    _: KW_ONLY
    force: bool = False
    data: Any = None
    subject: str | None = None


@public
@dataclass(frozen=True, slots=True)
class Capture:
    """The arguments of `capture`, as an element of `transfer_many`."""

    key: Key
    adds: Sequence[Add]
    _: KW_ONLY
    step: str | None = None
    exceed: bool = False
    force: bool = False
    data: Any = None
    subject: str | None = None


@public
@dataclass(frozen=True, slots=True)
class Void:
    """The arguments of `void`, as an element of `transfer_many`."""

    key: Key
    _: KW_ONLY
    data: Any = None


@public
@dataclass(frozen=True, slots=True)
class Sweep:
    """The arguments of `sweep`, as an element of `transfer_many`."""

    key: Key
    from_: Key
    to: Key
    _: KW_ONLY
    up_to: int | None = None
    data: Any = None
    subject: str | None = None


type Step = Transfer | Reserve | Increase | Capture | Void | Sweep


class Finding(NamedTuple):
    """The outcome that a stored entry gives a request. A foreign value has no record."""

    outcome: Literal["applied_before", "declined", "conflict"]
    entry: Entry
    record: TransferRecord | None
    # With the same content, the adds of the record that the request would have written.
    adds: Sequence[RecordedAdd] = ()
    closed: DeclineReason | None = None  # the reason of a conflict with a hold's closing


class _Order(NamedTuple):
    """What a step asks for, apart from its key and its data."""

    adds: list[Add]  # as the request lists them
    hold: HoldStep | None = None
    increase: int = 0
    exceed: bool = False
    force: bool = False
    sweep: RecordedSweep | None = None
    swept_accounts: tuple[bytes, ...] = ()  # the payer and the payee


class TransferRequest:
    """A valid request with a new salt. The constructor raises ValueError or TypeError otherwise.

    `adds` has those of a transfer, a reservation's debit and held amount, or a capture's payments.
    `record_key` is the key of the record, unless the request becomes an early void.
    """

    __slots__ = (
        "_content",
        "_data",
        "_order",
        "adds",
        "body",
        "hold",
        "key",
        "record_key",
        "salt",
        "subject",
        "sweep",
    )

    def __init__(self, step: Step) -> None:
        self._order = order = _to_order(step)
        self.hold, self.sweep = order.hold, order.sweep
        self.key = encode_key(step.key)
        self.record_key = self.key + get_key_suffix(self.hold).encode()
        self.subject = None if isinstance(step, Void) else step.subject
        self.salt = os.urandom(16).hex()
        self._data = _encode_data(step.data)

        self._check_key()
        for add in order.adds:
            _check_add(add)
            self._check_account(add.key)
        for account in order.swept_accounts:
            self._check_account(account)
        self._check_amounts(order.adds)

        self.adds = order.adds
        if isinstance(step, Reserve):
            self.adds = [step.debit, Add(step.debit.key + HELD_SUFFIX.encode(), -step.debit.amount)]

        self._content = self._encode_content()
        subject = b',"subject":' + encode_json(self.subject) if self.subject else b""
        self.body = b"{%b%b%b}" % (_encode_key(self.key), subject, self._content)

    @property
    def is_later_step(self) -> bool:
        """Whether it is an increase, a capture or a void."""
        return self.hold is not None and self.hold.action != "reserve"

    @property
    def is_void(self) -> bool:
        return self.hold is not None and self.hold.action == "void"

    @property
    def has_tally(self) -> bool:
        """Whether it is an increase or a partial capture."""
        return self.hold is not None and self.hold.step is not None

    @property
    def accounts(self) -> list[bytes]:
        """The accounts that the request names."""
        return [*(add.key for add in self.adds), *self._order.swept_accounts]

    @property
    def data_key(self) -> bytes:
        return self.record_key + _DATA_SUFFIX

    @property
    def deciding_keys(self) -> list[bytes]:
        """The keys whose values can give the outcome, in the order of their precedence."""
        if self.has_tally:
            return [self.key, self.record_key, self.key + _CLOSE_SUFFIX]
        return [self.key, self.record_key] if self.is_later_step else [self.key]

    @property
    def keys(self) -> list[bytes]:
        """The keys whose values `find_outcome` needs."""
        return [*self.deciding_keys, self.data_key] if self.subject else self.deciding_keys

    @property
    def entries(self) -> int:
        """The number of entries that the request appends if it is applied."""
        chosen_adds = 2 if self.is_later_step or self.sweep else 0
        return 1 + bool(self.subject) + chosen_adds + len(self.adds) + self.has_tally

    @property
    def wrapped_data(self) -> bytes:
        """The value under `data_key`, whose fields cannot be taken for those of a record."""
        return b'{"data":%b}' % self._data

    def is_plainly_applied_by(self, value: bytes) -> bool:
        """A fast path of `is_exact`: report whether value is the usual record of a transfer."""
        is_plain = not self.hold and not self.sweep and not self.subject
        return is_plain and value == b'{"outcome":"applied"%b}' % self._content

    def is_exact(self, record: TransferRecord) -> bool:
        """Report whether a record has this call's salt, and exactly its request."""
        if record._salt != self.salt or not self._is_same_kind(record):
            return False
        if record.has_subject != bool(self.subject):
            return False
        if not self.subject and not is_same_json(record._exact_data, _parse(self._data)):
            return False

        if is_early_void(record):
            return True
        if self.sweep:
            return list(record.adds) == self._list_sweep_adds(record)
        if self.is_later_step:
            return list(record.adds) == self._list_step_adds(record)
        return list(record.adds) == self._list_adds()

    def list_made_adds(self, record: TransferRecord) -> list[Add]:
        """Return the adds that follow an exact record in the ledger, including the tally."""
        if record.reason:
            return []

        adds = [
            Add(a.key, a.amount, min=a.min, max=a.max, if_exists=a.if_exists) for a in record.adds
        ]
        if self.has_tally:
            held = record.adds[1 if self._order.increase else 0]
            adds.append(Add(self.key + _TALLY_SUFFIX, held.amount))
        return adds

    def find_outcome(self, versions: Sequence[Entry | None]) -> Finding | None:
        """Return the outcome that the live versions of `keys` give the request, if any.

        Raise ScribeError if the data cannot be compared now.
        """
        first = versions[0]
        if not first:
            return None

        data = versions[-1] if self.subject else None
        record = parse_record(first)
        if self.is_later_step:
            return self._find_step_outcome(first, record, versions, data)
        if self.hold and record and is_early_void(record):
            # An early void could not know the content of its reservation.
            return Finding("declined", first, record)
        return self._compare(first, record, data)

    def _find_step_outcome(
        self,
        first: Entry,
        record: TransferRecord | None,
        versions: Sequence[Entry | None],
        data: Entry | None,
    ) -> Finding | None:
        """Follow the table in "The calls of a hold". first is the version of the hold's key."""
        if not record or not (get_action(record) == "reserve" or is_early_void(record)):
            return Finding("conflict", first, record)
        if record.reason:
            return Finding("declined" if self.is_void else "conflict", first, record)

        if own := versions[1]:
            finding = self._compare(own, parse_record(own), data)
            if finding.outcome == "conflict" and is_closing(self.hold):
                return finding._replace(closed=explain_closing(finding.record))
            return finding

        closing = versions[2] if self.has_tally else None
        if not closing:
            return None
        record = parse_record(closing)
        return Finding("conflict", closing, record, closed=explain_closing(record))

    def _compare(self, entry: Entry, record: TransferRecord | None, data: Entry | None) -> Finding:
        if not record or not self._is_same_kind(record):
            return Finding("conflict", entry, record)
        if self.is_later_step and is_early_void(record):
            # It belongs under the key of a hold, and has released nothing.
            return Finding("conflict", entry, record)

        adds = self._list_comparable_adds(record)
        # A sweep of 0 has the same money in both directions.
        is_same = adds == list(record.adds) if self.sweep else _is_same_money(adds, record.adds)
        if not is_same or not self._has_same_data(record, data):
            return Finding("conflict", entry, record)
        return Finding("declined" if record.reason else "applied_before", entry, record, adds)

    def _is_same_kind(self, record: TransferRecord) -> bool:
        return record.hold == self.hold and record.sweep == self.sweep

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

    def _list_comparable_adds(self, record: TransferRecord) -> list[RecordedAdd]:
        """Return the request's adds, with all that the node has chosen for a record of its kind."""
        if self.sweep:
            accounts = (account.decode() for account in self._order.swept_accounts)
            return [replace(add, key=key) for add, key in zip(record.adds, accounts, strict=True)]
        if amount := self._order.increase:
            debit, held = record.adds
            return [replace(debit, amount=-amount), replace(held, amount=amount)]
        if self.is_later_step:
            held, payer = record.adds[:2]
            released, rest = self._compute_release(record)
            moved = replace(held, amount=-released), replace(payer, amount=rest)
            return [*moved, *self._list_adds()]
        return self._list_adds()

    def _list_step_adds(self, record: TransferRecord) -> list[RecordedAdd] | None:
        """Return the exact adds of a later step, or None if the node's choice is not allowed.

        The reservation is not at hand, so only the audit proves the payer and what was left.
        """
        order = self._order
        if order.increase:
            payer = record.adds[0].key
            debit = RecordedAdd(payer, -order.increase, force=order.force)
            return [debit, RecordedAdd(payer + HELD_SUFFIX, order.increase)]

        payer = record.adds[1].key
        released, rest = self._compute_release(record)
        if released < 0 or (rest < 0 and not order.exceed and not order.force):
            return None
        return [
            RecordedAdd(payer + HELD_SUFFIX, -released, min=0),
            RecordedAdd(payer, rest, force=order.force and rest < 0),
            *self._list_adds(),
        ]

    def _compute_release(self, record: TransferRecord) -> tuple[int, int]:
        """Return what a capture or a void takes from the hold, and the rest for the payer."""
        paid = sum(add.amount for add in self.adds)
        released = paid if self.has_tally else -record.adds[0].amount
        return released, released - paid

    def _list_sweep_adds(self, record: TransferRecord) -> list[RecordedAdd] | None:
        """Like `_list_step_adds`. The parser has compared the amount with 0 and with the cap."""
        payer, payee = (account.decode() for account in self._order.swept_accounts)
        floor, amount = record.adds[0].min, record.adds[1].amount
        if amount == 0:
            floor = None
        elif floor is None or floor < 0:
            # Such a debit could overdraw the account.
            return None
        return [RecordedAdd(payer, -amount, min=floor, if_exists=True), RecordedAdd(payee, amount)]

    def _encode_content(self) -> bytes:
        """Return the fields after the key and the subject. A plain record has the same bytes."""
        order, content = self._order, b""
        if order.hold:
            content += b',"hold":' + _encode_hold(order.hold, order)
        if order.sweep:
            content += b',"sweep":' + _encode_sweep(order.sweep, order)
        if order.adds:
            content += b',"adds":[%b]' % b",".join(map(_encode_add, order.adds))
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
        if self.has_tally and len(self.record_key) > _MAX_HOLD_KEY_BYTES:
            raise ValueError(f"the key of a step must have at most {_MAX_HOLD_KEY_BYTES} bytes")

        if self.subject is not None:
            check_subject(self.subject)
            encode_key(self.data_key)

    def _check_account(self, key: bytes) -> None:
        if key in (self.key, self.record_key):
            raise ValueError("the key of a transfer must differ from the keys of its adds")
        if (self.hold or self.sweep) and key.endswith(HELD_SUFFIX.encode()):
            raise ValueError(f"the account of a hold or a sweep must not end in {HELD_SUFFIX}")
        try:
            key.decode()
        except UnicodeError:
            raise ValueError("the key of a transfer's add must be valid UTF-8") from None

    def _check_amounts(self, adds: list[Add]) -> None:
        action = self.hold.action if self.hold else None
        is_plain = not action and not self.sweep
        total = sum(add.amount for add in adds)
        if is_plain and len(adds) < 2:
            raise ValueError("a transfer needs at least two adds")
        if is_plain and total != 0:
            raise ValueError(f"the amounts of a transfer must sum to 0, got {total}")
        if action == "reserve" and total >= 0:
            raise ValueError(f"the debit of a reservation must be negative, got {total}")
        if action == "capture" and total <= 0:
            raise ValueError(f"the adds of a capture must sum to a positive amount, got {total}")
        if action == "capture":
            check_int128(total, "the sum of a capture's adds")


def get_swept(record: TransferRecord | None) -> int | None:
    """Return the amount that a record has moved, if it is an applied sweep."""
    return record.adds[1].amount if record and record.sweep and not record.reason else None


def _to_order(step: Step) -> _Order:
    match step:
        case Transfer():
            return _Order(list(step.adds))
        case Reserve():
            return _Order([step.debit], HoldStep("reserve", _round_timeout(step.timeout)))
        case Increase():
            hold = HoldStep("increase", step=_check_step(step.step))
            return _Order([], hold, _check_positive(step.amount, "amount"), force=bool(step.force))
        case Capture():
            return _to_capture_order(step)
        case Void():
            return _Order([], HoldStep("void"))
        case Sweep():
            return _to_sweep_order(step)
    kinds = "Transfer, Reserve, Increase, Capture, Void or Sweep"
    raise TypeError(f"expected a {kinds}, not {type(step).__name__}")


def _to_capture_order(capture: Capture) -> _Order:
    adds, exceed, force = list(capture.adds), bool(capture.exceed), bool(capture.force)
    if capture.step is None:
        return _Order(adds, HoldStep("capture"), exceed=exceed, force=force)
    if exceed or force:
        raise ValueError("only a final capture can exceed its hold; omit step, or exceed and force")
    return _Order(adds, HoldStep("capture", step=_check_step(capture.step)))


def _to_sweep_order(sweep: Sweep) -> _Order:
    payer, payee = encode_key(sweep.from_), encode_key(sweep.to)
    if payer == payee:
        raise ValueError("the two accounts of a sweep must differ")
    up_to = None if sweep.up_to is None else _check_positive(sweep.up_to, "up_to")
    return _Order([], sweep=RecordedSweep(up_to), swept_accounts=(payer, payee))


def _check_step(step: str) -> str:
    if not isinstance(step, str):
        raise TypeError(f"step must be a str, not {type(step).__name__}")
    if not is_valid_step(step):
        raise ValueError(
            f'step must be 1 to 256 bytes of UTF-8 without + or /, and not "data", got {step!r}'
        )
    return step


def _check_positive(number: int, name: str) -> int:
    number = check_int128(number, name)
    if number <= 0:
        raise ValueError(f"{name} must be positive, got {number}")
    return number


def _check_add(add: Add) -> None:
    if not isinstance(add, Add):
        raise TypeError(f"the adds of a transfer must be Add, not {type(add).__name__}")
    if add.if_absent or add.if_seq is not None:
        raise ValueError("the add of a transfer can have only min, max, if_exists and force")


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


def _encode_hold(hold: HoldStep, order: _Order) -> bytes:
    fields = {
        "action": hold.action,
        "timeout": hold.timeout and str(hold.timeout),
        "step": hold.step,
        "amount": order.increase and str(order.increase),
        "exceed": order.exceed,
        "force": order.force,
    }
    return encode_json({name: value for name, value in fields.items() if value})


def _encode_sweep(sweep: RecordedSweep, order: _Order) -> bytes:
    payer, payee = order.swept_accounts
    fields = {"from": payer.decode(), "to": payee.decode()}
    return encode_json(fields if sweep.up_to is None else fields | {"up_to": str(sweep.up_to)})


def _encode_add(add: Add) -> bytes:
    fields = b'{"key":%b,"amount":"%d"' % (encode_json(add.key.decode()), add.amount)
    if add.min is not None:
        fields += b',"min":"%d"' % add.min
    if add.max is not None:
        fields += b',"max":"%d"' % add.max
    if add.if_exists:
        fields += b',"if_exists":true'
    return fields + (b',"force":true}' if add.force else b"}")


def _is_same_money(adds: Sequence[RecordedAdd], others: Sequence[RecordedAdd]) -> bool:
    return _list_money(adds) == _list_money(others)


def _list_money(adds: Sequence[RecordedAdd]) -> list[tuple[str, int]]:
    """The sort is stable, so the adds to one key keep their order."""
    return [(add.key, add.amount) for add in sorted(adds, key=lambda add: add.key)]


def _parse(value: bytes | None) -> Any:
    return parse_strict_json(value or b"")
