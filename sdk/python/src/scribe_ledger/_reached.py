"""Rejects a verified read of a seq that the ledger has not reached."""

from collections.abc import Awaitable, Callable
from contextlib import aclosing

from ._consistency import LINEARIZABLE, Consistency
from ._encoding import AsOf
from ._errors import InconclusiveError, ServerError
from ._own_writes import OwnWrites
from ._proof_fetcher import ProofFetcher
from ._reads import Entries, StartList
from ._results import Entry
from ._retired import repeat_if_retired
from ._trust import Trust


class ReachedCheck:
    """A proof as of a later seq than the ledger has is valid, but describes an earlier state.

    Every proof must cover the pin and the client's own writes, so a read that follows `ensure`
    cannot do that.
    """

    def __init__(self, fetcher: ProofFetcher, trust: Trust, own: OwnWrites) -> None:
        self._fetcher = fetcher
        self._trust = trust
        self._own = own

    async def ensure(self, as_of: AsOf, consistency: Consistency) -> None:
        """Raise InconclusiveError if as_of is a seq that the ledger lacks."""
        if isinstance(as_of, int) and as_of >= self._own.known_size:
            await self._pin_covering(as_of, consistency)

    async def read_version(
        self, seq: int, consistency: Consistency, read: Callable[[], Awaitable[Entry | None]]
    ) -> Entry | None:
        """Read an exact version. Its proof shows that the ledger has the seq, unlike an absence."""
        was_known = seq < self._own.known_size
        entry = await read()
        if entry or was_known:
            return entry

        await self.ensure(seq, consistency)
        return await read()

    def guard_list(self, as_of: AsOf, start: StartList) -> StartList:
        """Return a list that calls `ensure` before its first request."""

        async def read(consistency: Consistency) -> Entries:
            await self.ensure(as_of, consistency)
            async with aclosing(start(consistency)) as entries:
                async for entry in entries:
                    yield entry

        return read

    @repeat_if_retired
    async def _pin_covering(self, seq: int, consistency: Consistency) -> None:
        # The published checkpoint usually suffices. It needs no member that can sign, and for a
        # stale read no leader.
        try:
            published = await self._fetcher.fetch_checkpoint(consistency, current=False)
            await self._trust.accept(published, consistency)
        except ServerError as error:
            if error.code != "no_route":  # A new ledger has not signed anything yet.
                raise
        if seq < self._own.known_size:
            return

        pin = await self._own.fetch_current(LINEARIZABLE)
        if seq >= pin.size:
            raise not_reached(pin.size)


def not_reached(size: int) -> InconclusiveError:
    return InconclusiveError(
        f"the ledger has not reached the requested seq: it has {size} entries; "
        "correct the seq, or retry once the server has caught up"
    )
