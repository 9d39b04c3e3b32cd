"""Proves lists in seq order."""

from collections import deque

from ._encoding import KeyRange
from ._errors import (
    ScribeError,
    UnprovableError,
    VerificationError,
    require,
)
from ._proofs.binary import Question
from ._proofs.erasure import check_status
from ._proofs.record import Record
from ._prover import Prover
from ._reads import Listing
from ._results import Checkpoint, Entry, Erasure, Proven
from ._values import check_entry


class Feed:
    """Checks entries that arrive in seq order.

    It reads their records from signed answers, or those of all entries from bundles. Either shows
    that no entry with the prefix is omitted. After a transient error, a call can be repeated.
    """

    def __init__(
        self, prover: Prover, under: Checkpoint, prefix: bytes, first: int, listing: Listing
    ) -> None:
        self._prover, self._under, self._prefix, self._listing = prover, under, prefix, listing
        self._next = first
        self._records: deque[Record] = deque()  # has all selected entries from _next to _covered
        self._covered = first
        self._is_signed = False

    async def check(self, entry: Entry) -> Entry:
        if not (record := await self._seek(entry.seq)) or not self._selects(record):
            raise VerificationError("invalid proof: a listed entry was not requested")
        proven = Proven("current", self._under, entry.seq + 1, self._is_signed)
        checked = await check_entry(self._prover, entry, record, proven, self._listing)
        self._advance()
        return checked

    def rewind(self, seq: int) -> None:
        """Continue at an entry, and load the records again."""
        self._next, self._covered, self._records = seq, seq, deque()

    async def check_batch(self, entries: list[Entry], end: int) -> list[Entry]:
        """Check that entries are all the selected ones before end."""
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
        if record := await self._seek(seq):  # Signed answers omit statuses.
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
        await self.skip_to(seq, seq + 1)
        await self._load(seq + 1)
        return self._records[0] if self._records and self._records[0].seq == seq else None

    async def skip_to(self, seq: int, size: int = 0) -> None:
        while self._next < seq:
            await self._load(size or seq)
            while self._records and self._records[0].seq < seq:
                require(not self._selects(self._records[0]), "the list omits an entry")
                self._records.popleft()
            self._next = min(seq, self._covered)

    async def _load(self, size: int) -> None:
        """Cover the entry _next, under a checkpoint of at least size entries."""
        if self._next < self._covered:
            return
        question = Question(changes=(KeyRange.of(self._prefix, "", ""), self._next))
        if answer := await self._prover.answers.ask(question, size):
            if answer.shown.size < size:
                raise UnprovableError(f"the server proves fewer than {size} entries")
            records, self._under = answer.results, answer.shown.checkpoint
        else:
            if size > self._under.size:
                self._under = await self._prover.trust.fetch_current(size)
            records = await self._prover.records.read(self._under, self._next, self._under.size)
        self._records, self._is_signed = deque(records), bool(answer)
        self._covered = answer.shown.size if answer and not answer.has_more else records[-1].seq + 1

    def _advance(self) -> None:
        self._next += 1
        if self._records and self._records[0].seq < self._next:
            self._records.popleft()

    def _selects(self, record: Record) -> bool:
        return record.is_client and record.key.startswith(self._prefix)
