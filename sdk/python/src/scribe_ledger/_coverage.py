"""Makes a proof of segments current: it must cover the pin and the client's own writes."""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass

from ._age import AgeCheck
from ._consistency import Consistency
from ._errors import ProofDeniedError, ServerError, UnsignedError, require
from ._own_writes import OwnWrites, lost_receipt
from ._proof_driver import ProofDriver
from ._proofs.chain import Page
from ._proofs.record import Record
from ._records import MAX_RUN, Records
from ._results import Checkpoint
from ._state_prover import HeldView
from ._trust import Trust


@dataclass(frozen=True, slots=True)
class Covered[P: Page]:
    """A proof and the records after it, which together show the first `size` entries."""

    page: P
    later: list[Record]
    checkpoint: Checkpoint
    size: int


class Coverage:
    def __init__(
        self,
        driver: ProofDriver,
        trust: Trust,
        own: OwnWrites,
        records: Records,
        view: HeldView,
        age: AgeCheck,
    ) -> None:
        self._driver = driver
        self._trust = trust
        self._own = own
        self._records = records
        self._view = view
        self._age = age

    async def cover[P: Page](
        self,
        fetch: Callable[[int], Awaitable[P]],
        end: int | None,
        consistency: Consistency,
        changes: Callable[[Record, P], bool] | None = None,
    ) -> Covered[P]:
        """Fetch a proof, and the entries after it up to its checkpoint and the pin, or up to end.

        The server chooses where the sorted trees end, and could hide a version after that point.
        Having those entries sorted instead would make an idle ledger grow with every read.

        A caller that cannot apply later entries passes `changes`. All known entries are then read,
        also after end, and the proof is requested again if one of them changes it.
        """
        had_pin = self._trust.pin is not None
        pinned, known = self._trust.size, self._own.known_size
        reach = None if changes else end
        at_least = min(known, reach or known) if known > pinned else 0
        try:
            page = await fetch(at_least)
        except UnsignedError:
            if had_pin:
                raise
            # A new ledger may not have signed anything yet.
            await self._trust.fetch_current(consistency)
            return await self.cover(fetch, end, consistency, changes)
        except ServerError as error:
            if error.code != "bad_request" or not at_least:
                raise
            if (await self._trust.fetch_current(consistency)).size >= at_least:
                raise
            if self._own.known_size >= known:
                raise lost_receipt(known) from error
            # A failover has voided the receipts.
            return await self.cover(fetch, end, consistency, changes)
        require(page.as_of >= at_least, "the proof does not cover this client's writes")
        under = page.checkpoint
        later: list[Record] = []
        pin = self._trust.pin or under
        target = min(max(pinned, under.size), pin.size, reach or pin.size)
        has_short_gap = 0 < target - page.as_of <= MAX_RUN
        if has_short_gap and await self._driver.can_read_bundles(consistency):
            with suppress(ProofDeniedError):  # The server must then close the gap itself, below.
                held = self._view.get().view.find_records(page.as_of, target)
                later = held or await self._records.read(pin, page.as_of, target, consistency)
                under = pin
                self._records.remember(later[-1])
        if changes and any(changes(record, page) for record in later):
            later = []
        if page.as_of + len(later) < target:
            page = await fetch(target)
            require(page.as_of >= target, "the proof does not reach the newest known checkpoint")
            under = page.checkpoint
        size = page.as_of + len(later)
        if end and size >= end:  # Later entries cannot change the result, so it has no age.
            return Covered(page, later, under, end)
        await self._age.check(under, size, consistency)
        return Covered(page, later, under, size)
