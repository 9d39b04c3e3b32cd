"""Proves lists in seq order."""

from collections import deque
from contextlib import suppress

from ._errors import (
    ProofDeniedError,
    ScribeError,
    ServerError,
    UnavailableError,
    VerificationError,
    require,
)
from ._proofs.erasure import check_status
from ._proofs.record import Record
from ._prover import Prover
from ._reads import Listing
from ._results import Checkpoint, Entry, Erasure, Proven
from ._values import check_entry

_MAX_SKIPPED = 4096  # unrelated records that cost about as much as an extract


class Feed:
    """Checks entries that arrive in seq order.

    It reads their records from extracts, or those of all entries from bundles. Either proves that
    no entry with the prefix is omitted. After a transient error, a call can be repeated.
    """

    def __init__(
        self, prover: Prover, under: Checkpoint, prefix: bytes, first: int, listing: Listing
    ) -> None:
        self._prover, self._under, self._prefix, self._listing = prover, under, prefix, listing
        self._next = first
        self._records: deque[Record] = deque()  # has all selected entries from _next to _covered
        self._covered = first
        self._has_bundles = self._has_extracts = True

    async def check(self, entry: Entry) -> Entry:
        if not (record := await self._seek(entry.seq)) or not self._selects(record):
            raise VerificationError("invalid proof: a listed entry was not requested")
        proven = Proven("current", self._under, entry.seq + 1)
        checked = await check_entry(self._prover, entry, record, proven, self._listing)
        self._advance()
        return checked

    def rewind(self, seq: int) -> None:
        """Continue at an entry, and load the records again."""
        self._next, self._covered, self._records = seq, seq, deque()

    async def check_batch(self, entries: list[Entry], end: int) -> list[Entry]:
        """Check that entries are all the selected ones before end."""
        if end > self._under.size:
            self._under = await self._prover.trust.fetch_current(end)
        first = self._next
        try:
            checked = [await self.check(entry) for entry in entries]
            await self.skip_to(end)
        except ScribeError:
            self.rewind(first)
            raise
        return checked

    async def check_erasure(self, claimed: Erasure, status: str) -> Erasure:
        """Return the erasure that the claimed entry proves with this status."""
        seq = claimed.seq
        if not (record := await self._seek(seq)) and self._has_bundles:  # Extracts omit statuses.
            with suppress(ProofDeniedError):
                [record] = await self._prover.records.read(self._under, seq, seq + 1)
        if record:
            proven = check_status(record, status)
            claimed = Erasure(proven.subject_id, proven.erased_through, seq, record.position)
        else:  # The receipt proves the erasure, but not its seq.
            receipt = await self._prover.subjects.require_receipt(claimed.subject_id)
            require(receipt.erased_through >= claimed.erased_through, "no receipt has the erasure")
        require(claimed.erased_through > 0, "the status erases nothing")
        self._advance()
        return claimed

    async def _seek(self, seq: int) -> Record | None:
        """Return the record of an entry. One that is not selected may have none."""
        require(seq >= self._next, "the entries are out of order")
        if seq >= self._under.size:
            self._under = await self._prover.trust.fetch_current(seq + 1)
        await self.skip_to(seq)
        await self._load(seq)
        return self._records[0] if self._records and self._records[0].seq == seq else None

    async def skip_to(self, seq: int) -> None:
        while self._next < seq:
            await self._load(seq)
            while self._records and self._records[0].seq < seq:
                require(not self._selects(self._records[0]), "the list omits an entry")
                self._records.popleft()
            self._next = min(seq, self._covered)

    async def _load(self, wanted: int) -> None:
        """Cover the entry _next, on the way to the entry wanted."""
        if self._next < self._covered:
            return
        is_far = self._prefix and wanted - self._next > _MAX_SKIPPED
        if is_far and self._has_bundles and self._has_extracts:
            try:
                return await self._load_changes()
            except (ProofDeniedError, ServerError, UnavailableError):
                self._has_extracts = False
        if self._has_bundles:
            with suppress(ProofDeniedError):
                records = await self._prover.records.read(self._under, self._next, self._under.size)
                self._records, self._covered = deque(records), self._next + len(records)
                return
        await self._load_changes()
        self._has_bundles = False

    async def _load_changes(self) -> None:
        extracts = self._prover.extracts
        records, state = await extracts.prove_changes(self._prefix, self._next, self._under.size)
        self._records, self._covered = deque(records), state.size
        if state.checkpoint.size > self._under.size:
            self._under = state.checkpoint

    def _advance(self) -> None:
        self._next += 1
        if self._records and self._records[0].seq < self._next:
            self._records.popleft()

    def _selects(self, record: Record) -> bool:
        return record.is_client and record.key.startswith(self._prefix)
