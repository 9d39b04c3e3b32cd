"""Runs reads as stale reads, and proves their age: see docs/reference/format/signed-time.md."""

import re
import time
from collections.abc import Awaitable, Callable
from contextlib import aclosing
from datetime import timedelta
from typing import TypeVar

from ._consistency import StaleRead, reading
from ._encoding import to_seconds
from ._errors import InconclusiveError, ServerError, StaleError, VerificationError
from ._proofs.document import decode_base64
from ._proofs.note import MAX_NOTE_BYTES, parse_checkpoint
from ._prover import Prover
from ._reads import Entries
from ._results import Checkpoint
from ._retired import repeat_if_retired
from ._transport import Transport
from ._trust import Trust
from ._wire import Request

T = TypeVar("T")
Bound = float | timedelta | None

_MAX_AHEAD = 5  # seconds by which a signed time may be ahead of the local clock
_SIGNED_TIME = re.compile(
    r"scribe signed time v1\norigin (\S+)\nsize ([0-9]{1,20})\nroot (\S+)\ntime ([0-9]{1,19})\n\n"
)


class StaleReads:
    def __init__(self, transport: Transport, prover: Prover | None) -> None:
        self._transport, self._prover = transport, prover
        self._has_seen_time = False  # The ledger signs times, so every response must have one.

    async def call(self, read: Callable[[], Awaitable[T]], stale: bool, bound: Bound) -> T:
        if not (wanted := _parse_options(stale, bound)):
            return await read()
        with reading(await self._begin(wanted)):
            return await read()

    def iterate(self, entries: Entries, stale: bool, bound: Bound) -> Entries:
        wanted = _parse_options(stale, bound)
        return self._iterate(entries, wanted) if wanted else entries

    async def _iterate(self, entries: Entries, wanted: StaleRead) -> Entries:
        async with aclosing(entries):
            read = await self._begin(wanted)
            while True:
                with reading(read):
                    entry = await anext(entries, None)
                if not entry:
                    return
                yield entry

    async def _begin(self, read: StaleRead) -> StaleRead:
        if not (prover := self._prover):
            return read
        read = read._replace(least_size=lambda: prover.own.known_size)
        if read.max_staleness:
            with reading(read):
                await self._pin_signed_time(prover.trust, read.max_staleness)
        return read

    @repeat_if_retired
    async def _pin_signed_time(self, trust: Trust, bound: float) -> None:
        """Pin a checkpoint with a time within the bound, if the ledger signs times."""
        began, is_required = time.time(), self._has_seen_time
        try:
            request = Request("GET", "/checkpoint", limit=MAX_NOTE_BYTES)
            with reading(StaleRead(bound)):  # A linearizable response would have no time.
                response = await self._transport.send(request)
        except ServerError as error:
            if error.code != "no_route" or is_required:
                raise
            return
        if not (header := response.headers.get("X-Scribe-Signed-Time")):
            if is_required or "X-Scribe-Staleness" in response.headers:
                raise InconclusiveError("the response has no signed time, so its age is not proven")
            return
        under = parse_checkpoint(response.body.decode(errors="surrogateescape"))
        await trust.accept(under)
        covered, signed_at = _parse_signed_time(header)
        await trust.check_signed_prefix(covered, under)
        self._has_seen_time = True
        if not began - bound <= signed_at <= time.time() + min(bound, _MAX_AHEAD):
            raise StaleError(
                f"the signed time is not within {bound:g} s of the local time; use another node, "
                "check the clocks, or raise max_staleness"
            )


def _parse_options(stale: bool, bound: Bound) -> StaleRead | None:
    if bound is not None:
        return StaleRead(to_seconds(bound, "max_staleness"))
    return StaleRead(None) if stale else None


def _parse_signed_time(header: str) -> tuple[Checkpoint, float]:
    note = decode_base64(header).decode(errors="replace")
    if not (match := _SIGNED_TIME.match(note)):
        raise VerificationError("invalid proof: the signed time is malformed")
    return Checkpoint(match[1], int(match[2]), decode_base64(match[3]), note), int(match[4]) / 1e6
