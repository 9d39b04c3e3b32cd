"""The only parser of a transfer's record: see "The record" in docs/reference/format/transfer.md."""

import re
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from ._json_values import parse_plain_json, parse_strict_json
from ._lazy import public
from ._operations import INT128
from ._results import DeclineReason, Entry
from ._serializable import Serializable

RECORD_TYPE = "application/json;kind=transfer"
HELD_SUFFIX = "+held"
CLOSE_SUFFIX = "+close"
DATA_SUFFIX = "/data"
MAX_TIMEOUT = 100 * 365 * 24 * 60 * 60
VOIDED = DeclineReason("voided", "")

_DECLINE_CODES = (
    "account_closed",
    "account_frozen",
    "bound_violated",
    "integer_overflow",
    "key_not_found",
)
_MAX_STEP_BYTES = 256
_SALT = re.compile(r"[0-9a-fA-F]{32}")
_SHORTEST_INTEGER = re.compile(r"0|-?[1-9][0-9]{0,38}")

type HoldAction = Literal["reserve", "increase", "capture", "void"]


@public
@dataclass(frozen=True, slots=True)
class RecordedAdd(Serializable):
    """An add, as the record of its transfer states it."""

    key: str
    amount: int
    min: int | None = None
    max: int | None = None
    if_exists: bool = False
    force: bool = False

    def can_leave(self, balance: int) -> bool:
        """Report whether a balance is within the bounds."""
        is_too_low = self.min is not None and balance < self.min
        is_too_high = self.max is not None and balance > self.max
        return not is_too_low and not is_too_high


@public
@dataclass(frozen=True, slots=True)
class HoldStep(Serializable):
    """Marks a record as a step of a hold.

    Only a reservation has a `timeout`, in seconds. `step` is the id of an increase or a partial
    capture.
    """

    action: HoldAction
    timeout: int | None = None
    step: str | None = None


@public
@dataclass(frozen=True, slots=True)
class RecordedSweep(Serializable):
    """Marks a record as a sweep, whose amount is that of the record's second add."""

    up_to: int | None = None


@public
@dataclass(frozen=True, slots=True)
class TransferRecord(Serializable):
    """A valid record. Only a decline has a `reason`, and only a step of a hold has `hold`.

    An applied record has paid someone only if it has no `hold`, or if that is a capture. A step of
    a hold has the key under which that hold was reserved as `hold_key`.

    `data` is None if the record `has_subject`: the data is then under its key followed by "/data".
    A `restored` decline is a copy from a lost region, and its reason was true only there.
    """

    outcome: Literal["applied", "declined"]
    adds: tuple[RecordedAdd, ...]
    hold: HoldStep | None = None
    reason: DeclineReason | None = None
    has_subject: bool = False
    restored: bool = False
    data: Any = field(default=None, hash=False)  # Only `parse_transfer_record` sets it.
    hold_key: str | None = None
    sweep: RecordedSweep | None = None
    _exact_data: Any = field(default=None, repr=False, compare=False)  # for `is_same_json`
    _salt: str = field(default="", repr=False, compare=False)


@public
def parse_transfer_record(entry: Entry) -> TransferRecord | None:
    """Return the record of a transfer or a hold, or None if the entry is anything else.

    Raise ValueError if a record was read without its value.
    """
    if has_record_type(entry) and entry.value is None and not entry.deleted:
        # A watcher that took this for a foreign value would miss a payment.
        raise ValueError(f"entry {entry.seq} of {entry.key!r} was read without its value")

    record = parse_record(entry)
    return record and replace(record, data=parse_data(entry, record))


def parse_data(entry: Entry, record: TransferRecord) -> Any:
    """Return the data in the entry of a record, as plain JSON."""
    return None if record._exact_data is None else parse_plain_json(entry.value or b"")["data"]


def has_record_type(entry: Entry) -> bool:
    """Report whether an entry has the content type of a record, which is never encrypted."""
    return entry.content_type == RECORD_TYPE and not entry.subject_id


def get_action(record: TransferRecord) -> HoldAction | None:
    return record.hold.action if record.hold else None


def is_early_void(record: TransferRecord) -> bool:
    """Report whether a record declines a reservation that had not arrived when it was voided."""
    return record.reason == VOIDED


def is_closing(hold: HoldStep | None) -> bool:
    """Report whether a step is a final capture or a void."""
    return hold is not None and hold.action != "reserve" and hold.step is None


def is_valid_step(step: str) -> bool:
    """Report whether a string can be the id of an increase or a partial capture."""
    try:
        size = len(step.encode())
    except UnicodeError:
        return False
    return 1 <= size <= _MAX_STEP_BYTES and step != "data" and "+" not in step and "/" not in step


def get_key_suffix(hold: HoldStep | None) -> str:
    """Return the text that follows the hold's key in the key of a step's record."""
    if hold and hold.step is not None:
        return f"+step/{hold.step}"
    return CLOSE_SUFFIX if is_closing(hold) else ""


def explain_closing(record: TransferRecord | None) -> DeclineReason | None:
    """Return the reason of a conflict with the value under the key of a hold's closing."""
    if not record or record.reason or not is_closing(record.hold):
        return None
    if get_action(record) == "capture":
        return DeclineReason("hold_captured", "")
    data = record._exact_data
    is_expiry = isinstance(data, dict) and data.get("expired") is True
    return DeclineReason("hold_expired" if is_expiry else "hold_voided", "")


def parse_applied_adds(entry: Entry) -> dict[int, RecordedAdd]:
    """Like `place_adds`, for a record that is not parsed yet."""
    return place_adds(parse_record(entry), entry.seq)


def place_adds(record: TransferRecord | None, seq: int) -> dict[int, RecordedAdd]:
    """Return the adds of the record in the entry seq, by the seqs at which they belong.

    A decline and a foreign value have none.
    """
    if not record or record.reason:
        return {}
    first = seq + (2 if record.has_subject else 1)  # The data has an entry of its own.
    return dict(enumerate(record.adds, first))


def parse_record(entry: Entry) -> TransferRecord | None:
    """Return None for a foreign value."""
    record = parse_value(entry.value or b"") if has_record_type(entry) else None
    if not record or not record.hold:
        return record
    return replace(record, hold_key=entry.key.removesuffix(get_key_suffix(record.hold)))


def parse_value(value: bytes) -> TransferRecord | None:
    """Like `parse_record`, for a value with the content type of a record."""
    try:
        fields = _drop_nulls(parse_strict_json(value))
        record = TransferRecord(
            fields["outcome"],
            _parse_adds(fields["adds"]),
            _parse_hold(_drop_nulls(fields["hold"])) if "hold" in fields else None,
            parse_reason(fields["reason"]) if "reason" in fields else None,
            _parse_flag(fields, "has_subject"),
            _parse_flag(fields, "restored"),
            sweep=_parse_sweep(_drop_nulls(fields["sweep"])) if "sweep" in fields else None,
            _exact_data=fields.get("data"),
            _salt=fields["salt"],
        )
        has_salt = bool(_SALT.fullmatch(fields["salt"]))
    except ValueError, LookupError, TypeError:
        return None
    return record if has_salt and _is_consistent(record) else None


def _is_consistent(record: TransferRecord) -> bool:
    reason = record.reason
    if record.outcome != ("declined" if reason else "applied"):
        return False
    if record.has_subject and record._exact_data is not None:
        return False
    if record.sweep and (record.hold or not _is_sweep(record.sweep, record.adds)):
        return False
    if is_early_void(record):
        return record.hold == HoldStep("void") and not record.adds
    if reason and all(add.key != reason.key for add in record.adds):
        return False

    hold = record.hold
    if not hold:
        return True
    if not _has_valid_fields(hold):
        return False
    if hold.action in ("reserve", "increase"):
        return _is_moved_to_held(record.adds)
    # A decline would use up the only key under which the money can be paid or released.
    return not reason and _is_taken_from_held(hold, record.adds)


def _has_valid_fields(hold: HoldStep) -> bool:
    if hold.action == "reserve":
        return hold.step is None and 1 <= (hold.timeout or 0) <= MAX_TIMEOUT
    if hold.timeout is not None:
        return False
    if hold.step is None:
        return hold.action != "increase"
    return hold.action != "void" and is_valid_step(hold.step)


def _is_moved_to_held(adds: tuple[RecordedAdd, ...]) -> bool:
    if len(adds) != 2:
        return False
    debit, held = adds
    return debit.amount < 0 and held == RecordedAdd(debit.key + HELD_SUFFIX, -debit.amount)


def _is_taken_from_held(hold: HoldStep, adds: tuple[RecordedAdd, ...]) -> bool:
    if len(adds) < 2:
        return False
    held, payer, *payments = adds
    return held.key == payer.key + HELD_SUFFIX and bool(payments) == (hold.action == "capture")


def _is_sweep(sweep: RecordedSweep, adds: tuple[RecordedAdd, ...]) -> bool:
    if len(adds) != 2:
        return False
    debit, credit = adds
    is_within_cap = sweep.up_to is None or credit.amount <= sweep.up_to
    return credit.amount >= 0 and debit.amount == -credit.amount and is_within_cap


def _drop_nulls(fields: Any) -> dict[str, Any]:
    """In a record, a field that is null counts as omitted."""
    if not isinstance(fields, dict):
        raise TypeError("expected an object")
    return {name: value for name, value in fields.items() if value is not None}


def _parse_hold(fields: dict[str, Any]) -> HoldStep:
    if fields["action"] not in ("reserve", "increase", "capture", "void"):
        raise ValueError("unknown action")
    timeout = _parse_number(fields["timeout"]) if "timeout" in fields else None
    step = fields.get("step")
    if not isinstance(step, str | None):
        raise TypeError("the id of a step is not a string")
    return HoldStep(fields["action"], timeout, step)


def _parse_sweep(fields: dict[str, Any]) -> RecordedSweep:
    up_to = _parse_number(fields["up_to"]) if "up_to" in fields else None
    if up_to is not None and up_to <= 0:
        raise ValueError("the cap of a sweep is not positive")
    return RecordedSweep(up_to)


def _parse_adds(listed: Any) -> tuple[RecordedAdd, ...]:
    if not isinstance(listed, list):
        raise TypeError("the adds are not an array")
    return tuple(_parse_add(_drop_nulls(add)) for add in listed)


def _parse_add(fields: dict[str, Any]) -> RecordedAdd:
    key, amount = _parse_key(fields), _parse_number(fields["amount"])
    least = _parse_number(fields["min"]) if "min" in fields else None
    most = _parse_number(fields["max"]) if "max" in fields else None
    flags = _parse_flag(fields, "if_exists"), _parse_flag(fields, "force")
    return RecordedAdd(key, amount, least, most, *flags)


def parse_reason(stated: Any) -> DeclineReason:
    """Parse the reason of a record or a result, or raise ValueError, LookupError or TypeError."""
    fields = _drop_nulls(stated)
    balance = _parse_number(fields["balance"]) if "balance" in fields else None
    bound = _parse_number(fields["bound"]) if "bound" in fields else None
    source = fields.get("source")
    if not isinstance(source, str | None):
        raise TypeError("a source is not a string")

    if fields["code"] == "voided":
        return VOIDED
    if fields["code"] not in _DECLINE_CODES:
        raise ValueError("unknown reason")
    return DeclineReason(fields["code"], _parse_key(fields), balance, bound, source)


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
