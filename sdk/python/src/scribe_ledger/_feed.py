"""Proves lists in seq order."""

from collections import deque

from ._errors import require
from ._proofs.erasure import check_status
from ._proofs.record import Record
from ._prover import Prover
from ._reads import Listing
from ._results import Checkpoint, Entry, Erasure, Proven
from ._values import check_entry


class Feed:
    """Checks entries that arrive in seq order.

    It reads the record of every entry, including those that the server skips. That proves that no
    entry with the prefix is omitted. After a transient error, a call can be repeated.
    """

    def __init__(
        self, prover: Prover, under: Checkpoint, prefix: bytes, first: int, listing: Listing
    ) -> None:
        self._prover, self._under, self._prefix, self._listing = prover, under, prefix, listing
        self._next = first
        self._records: deque[Record] = deque()  # proven, starting at _next

    async def check(self, entry: Entry) -> Entry:
        record = await self._seek(entry.seq)
        proven = Proven("current", self._under, entry.seq + 1)
        require(self._selects(record), "a listed entry was not requested")
        checked = await check_entry(self._prover, entry, record, proven, self._listing)
        self._advance()
        return checked

    async def check_erasure(self, seq: int, status: str) -> Erasure:
        """Return the erasure that an entry proves with this status."""
        record = await self._seek(seq)
        proven = check_status(record, status)
        require(proven.erased_through > 0, "the status erases nothing")
        self._advance()
        position = f"{seq}-{record.leaf.hex()[:16]}"
        return Erasure(proven.subject_id, proven.erased_through, seq, position)

    async def _seek(self, seq: int) -> Record:
        require(seq >= self._next, "the entries are out of order")
        if seq >= self._under.size:
            self._under = await self._prover.trust.fetch_current(seq + 1)
        await self.skip_to(seq)
        return await self._peek()

    async def skip_to(self, seq: int) -> None:
        while self._next < seq:
            require(not self._selects(await self._peek()), "the list omits an entry")
            self._advance()

    async def _peek(self) -> Record:
        if not self._records:
            under = self._under
            self._records.extend(await self._prover.records.read(under, self._next, under.size))
        return self._records[0]

    def _advance(self) -> None:
        self._next += 1
        self._records.popleft()

    def _selects(self, record: Record) -> bool:
        return record.is_client and record.key.startswith(self._prefix)
