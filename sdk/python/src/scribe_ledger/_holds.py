"""Reserves, captures and voids money: see "Holds" in docs/reference/format/transfer.md.

Each step is a transfer. This module chooses its request, and `Transfers` decides it.
"""

import math
from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from ._encoding import MAX_KEY_BYTES, Key, decode_key, encode_key
from ._errors import HoldExceededError, HoldNotFoundError, InconclusiveError, transfer_unknown
from ._operations import Add
from ._outage import Outage
from ._results import Entry, TransferResult
from ._transfer_outcomes import Outcomes, Versions, to_conflict
from ._transfer_parser import (
    HELD_SUFFIX,
    MAX_TIMEOUT,
    HoldStep,
    RecordedAdd,
    get_action,
    is_early_void,
    parse_record,
)
from ._transfer_records import Transfer, TransferRequest
from ._transfers import Transfers
from ._write_lists import WriteLists

_CLOSE_SUFFIX = b"+close"
_MAX_HOLD_KEY_BYTES = MAX_KEY_BYTES - len(b"+close/data")
_CAPTURE, _VOID = HoldStep("capture"), HoldStep("void")


class Holds:
    """Safe for concurrent use."""

    def __init__(self, outcomes: Outcomes, lists: WriteLists) -> None:
        self._outcomes = outcomes
        self._lists = lists

    async def reserve(
        self, key: Key, debit: Add, duration: float | timedelta, data: Any, subject: str | None
    ) -> TransferResult:
        _check_callers_adds([debit])
        if debit.amount >= 0:
            raise ValueError(f"the debit of a reservation must be negative, got {debit.amount}")

        held = Add(debit.key + HELD_SUFFIX.encode(), -debit.amount)
        transfer = Transfer(_encode_hold_key(key), [debit, held], data=data, subject=subject)
        hold = HoldStep("reserve", _round_timeout(duration))
        return await self._submit(TransferRequest(transfer, hold))

    async def capture(
        self, key: Key, adds: Sequence[Add], data: Any, subject: str | None
    ) -> TransferResult:
        key, payments = _encode_hold_key(key), list(adds)
        _check_callers_adds(payments)
        paid = sum(add.amount for add in payments)
        if paid <= 0:
            raise ValueError(f"the adds of a capture must sum to a positive amount, got {paid}")
        transfer = Transfer(key + _CLOSE_SUFFIX, payments, data=data, subject=subject)
        request = TransferRequest(transfer, _CAPTURE)

        reservation, *closing = await self._outcomes.read_keys([key, *request.keys])
        if not reservation:
            raise HoldNotFoundError(
                f"the hold {decode_key(key)!r:.200} has no reservation; repeat the capture later"
            )
        return await self._close(request, reservation, closing)

    async def void(self, key: Key) -> TransferResult:
        key = _encode_hold_key(key)
        request = TransferRequest(Transfer(key + _CLOSE_SUFFIX, []), _VOID)

        reservation, *closing = await self._outcomes.read_keys([key, *request.keys])
        if reservation:
            return await self._close(request, reservation, closing)

        early = await self._submit(TransferRequest(Transfer(key, []), _VOID))
        if early.outcome != "conflict":
            return early

        # Another call has taken the key since the read, probably with the reservation.
        reservation, *closing = await self._outcomes.read_keys([key, *request.keys])
        if not reservation:
            raise transfer_unknown(InconclusiveError("the record of the hold has disappeared"))
        return await self._close(request, reservation, closing)

    async def _close(
        self, request: TransferRequest, reservation: Entry, closing: Versions
    ) -> TransferResult:
        """Decide a capture or a void, given the value under the hold's key and `request.keys`."""
        record = parse_record(reservation)
        if not record or not (get_action(record) == "reserve" or is_early_void(record)):
            return to_conflict(reservation)
        if record.reason and request.hold == _CAPTURE:
            return to_conflict(reservation)
        if record.reason:
            seq, proven = reservation.seq, reservation.proven
            return TransferResult("declined", seq, proven, reason=record.reason)

        debit, held = record.adds
        paid = sum(add.amount for add in request.adds)
        closed = closing[0]
        if paid > held.amount and closed:
            return to_conflict(closed)
        if paid > held.amount:
            raise HoldExceededError(
                f"the capture takes {paid}, but the hold {reservation.key!r:.200} has {held.amount}"
            )

        request.prepend(_build_release(debit, held, paid))
        if not closed:
            return await self._submit(request)

        result = (await self._outcomes.evaluate([request], [closing], Outage()))[request]
        assert isinstance(result, TransferResult)
        if result.error:
            raise result.error
        return result

    async def _submit(self, request: TransferRequest) -> TransferResult:
        return await Transfers(self._outcomes, self._lists, [request]).run_one()


def _build_release(debit: RecordedAdd, held: RecordedAdd, paid: int) -> list[Add]:
    """The payer gets an add even of 0, so that its statement shows the closing."""
    return [Add(held.key, -held.amount, min=0), Add(debit.key, held.amount - paid)]


def _encode_hold_key(key: Key) -> bytes:
    encoded = encode_key(key)
    if encoded.endswith((_CLOSE_SUFFIX, b"/data")):
        raise ValueError("the key of a hold must not end in +close or /data")
    if len(encoded) > _MAX_HOLD_KEY_BYTES:
        raise ValueError(f"the key of a hold must have at most {_MAX_HOLD_KEY_BYTES} bytes")
    return encoded


def _check_callers_adds(adds: list[Add]) -> None:
    for add in adds:
        if not isinstance(add, Add):
            raise TypeError(f"the adds of a hold must be Add, not {type(add).__name__}")
        if add.key.endswith(HELD_SUFFIX.encode()):
            raise ValueError(f"the key of a hold's add must not end in {HELD_SUFFIX}")


def _round_timeout(timeout: float | timedelta) -> int:
    seconds = timeout.total_seconds() if isinstance(timeout, timedelta) else timeout
    if not isinstance(seconds, int | float) or not 0 < seconds <= MAX_TIMEOUT:
        raise ValueError(
            f"timeout must be a positive number of seconds, up to 100 years, got {timeout!r}"
        )
    return math.ceil(seconds)
