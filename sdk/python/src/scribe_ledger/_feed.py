"""Compares listed entries with proven records."""

from collections import deque

from ._errors import UnprovableError, require
from ._proofs.record import PUT, Record
from ._prover import Prover
from ._reads import Listing
from ._results import Checkpoint, Entry, Proven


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
        require(entry.seq >= self._next, "the entries are out of order")
        if entry.seq >= self._under.size:
            self._under = await self._prover.trust.fetch_current(entry.seq + 1)
        await self.skip_to(entry.seq)
        record = await self._take()
        require(self._selects(record), "a listed entry was not requested")
        return check_entry(entry, record, Proven("current", self._under, self._next), self._listing)

    async def skip_to(self, seq: int) -> None:
        while self._next < seq:
            require(not self._selects(await self._take()), "the list omits an entry")

    async def _take(self) -> Record:
        if not self._records:
            under = self._under
            self._records.extend(await self._prover.records.read(under, self._next, under.size))
        self._next += 1
        return self._records.popleft()

    def _selects(self, record: Record) -> bool:
        return record.is_client and record.key.startswith(self._prefix)


def check_entry(listed: Entry, record: Record, proven: Proven, listing: Listing) -> Entry:
    """Return the entry of a record, with the value that the server listed for it."""
    entry = record.to_entry(listed.value, proven)
    require(entry == listed, "a listed entry does not match its record")
    if listed.value is not None:
        record.check_value(listed.value)
    elif record.op == PUT and not listing.keys_only:
        raise UnprovableError(
            f"entry {record.seq} was listed without its value; pass keys_only=True if the access "
            "key may not read values"
        )
    return entry
