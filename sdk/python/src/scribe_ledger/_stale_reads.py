"""Runs reads as stale reads, and proves their age: see docs/reference/format/signed-time.md."""

import re
import time
from contextlib import aclosing
from datetime import timedelta

from ._consistency import LINEARIZABLE, STALE, Consistency
from ._encoding import to_seconds
from ._errors import InconclusiveError, ServerError, StaleError, VerificationError
from ._own_writes import OwnWrites
from ._proofs.document import decode_base64
from ._proofs.note import MAX_NOTE_BYTES, parse_checkpoint
from ._reads import Entries, StartList
from ._results import Checkpoint
from ._retired import repeat_if_retired
from ._transport import Transport
from ._trust import Trust
from ._wire import Request

type Bound = float | timedelta | None

_MAX_AHEAD = 5  # seconds by which a signed time may be ahead of the local clock
_SIGNED_TIME = re.compile(
    r"scribe signed time v1\norigin (\S+)\nsize ([0-9]{1,20})\nroot (\S+)\ntime ([0-9]{1,19})\n\n"
)


class SignedTimes:
    """Prepares the stale reads of a verifying client."""

    def __init__(self, transport: Transport, trust: Trust, own: OwnWrites) -> None:
        self._transport = transport
        self._trust = trust
        self._own = own
        self._has_seen_time = False  # The ledger signs times, so every response must have one.

    async def prepare(self, wanted: Consistency) -> Consistency:
        """Return the consistency of a stale read that must not go back behind what is known."""
        consistency = wanted._replace(least_size=lambda: self._own.known_size)
        if wanted.max_staleness:
            await self._pin_signed_time(wanted.max_staleness, consistency)
        return consistency

    @repeat_if_retired
    async def _pin_signed_time(self, bound: float, consistency: Consistency) -> None:
        """Pin a checkpoint with a time within the bound, if the ledger signs times."""
        began, is_required = time.time(), self._has_seen_time
        request = Request("GET", "/checkpoint", limit=MAX_NOTE_BYTES)
        # With least_size, the response could be a linearizable one, which has no time.
        always_stale = consistency._replace(least_size=None)
        try:
            response = await self._transport.send(request, always_stale)
        except ServerError as error:
            if error.code != "no_route" or is_required:
                raise
            return
        if not (header := response.headers.get("X-Scribe-Signed-Time")):
            if is_required or "X-Scribe-Staleness" in response.headers:
                raise InconclusiveError("the response has no signed time, so its age is not proven")
            return
        under = parse_checkpoint(response.body.decode(errors="surrogateescape"))
        await self._trust.accept(under, consistency)
        covered, signed_at = _parse_signed_time(header)
        await self._trust.check_signed_prefix(covered, under, consistency)
        self._has_seen_time = True
        if not began - bound <= signed_at <= time.time() + min(bound, _MAX_AHEAD):
            raise StaleError(
                f"the signed time is not within {bound:g} s of the local time; use another node, "
                "check the clocks, or raise max_staleness"
            )


class StaleReads:
    """Turns the arguments `stale` and `max_staleness` into the consistency of a call."""

    def __init__(self, signed_times: SignedTimes | None) -> None:
        self._signed_times = signed_times

    async def begin(self, stale: bool, bound: Bound) -> Consistency:
        return await self._prepare(_parse_options(stale, bound))

    def iterate(self, start: StartList, stale: bool, bound: Bound) -> Entries:
        """Check the arguments now, and send no request before the iteration begins."""
        wanted = _parse_options(stale, bound)
        return self._iterate(start, wanted) if wanted.is_stale else start(wanted)

    async def _iterate(self, start: StartList, wanted: Consistency) -> Entries:
        consistency = await self._prepare(wanted)
        async with aclosing(start(consistency)) as entries:
            async for entry in entries:
                yield entry

    async def _prepare(self, wanted: Consistency) -> Consistency:
        if wanted.is_stale and self._signed_times:
            return await self._signed_times.prepare(wanted)
        return wanted


def _parse_options(stale: bool, bound: Bound) -> Consistency:
    if bound is not None:
        return Consistency(is_stale=True, max_staleness=to_seconds(bound, "max_staleness"))
    return STALE if stale else LINEARIZABLE


def _parse_signed_time(header: str) -> tuple[Checkpoint, float]:
    note = decode_base64(header).decode(errors="replace")
    if not (match := _SIGNED_TIME.match(note)):
        raise VerificationError("invalid proof: the signed time is malformed")
    return Checkpoint(match[1], int(match[2]), decode_base64(match[3]), note), int(match[4]) / 1e6
