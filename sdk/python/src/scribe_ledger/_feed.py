"""Proves lists in seq order."""

from collections import deque
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import replace
from typing import NamedTuple

from ._consistency import Consistency
from ._continuations import Continuations
from ._cursor import Continuation
from ._encoding import seq_after
from ._errors import (
    ScribeError,
    VerificationError,
    require,
)
from ._proof_choice import Choice
from ._proofs.expiry import is_expiry
from ._proofs.record import Record
from ._reads import Listing
from ._results import Checkpoint, Entry, Erasure
from ._subjects import Subjects
from ._values import check_entry
lazy from ._proofs.erasure import check_status


class Run(NamedTuple):
    """Proven records, which include all selected entries from the requested seq to before `end`."""

    records: list[Record]
    end: int
    under: Checkpoint
    choice: Choice


# Takes the first seq, the least size of the checkpoint, and a checkpoint that may suffice.
type ProveRun = Callable[[int, int, Checkpoint], Awaitable[Run]]


class FeedProvers(NamedTuple):
    """Prove the records of a feed, their erasures, and the position that the feed has reached."""

    prove_run: ProveRun
    subjects: Subjects
    continuations: Continuations


class Feed:
    """Checks entries that arrive in seq order.

    It reads their records from signed answers, or those of all entries from bundles. Either shows
    that no entry with the prefix is omitted. After a transient error, a call can be repeated.
    """

    def __init__(
        self,
        provers: FeedProvers,
        under: Checkpoint,
        prefix: bytes,
        first: int,
        continued: Continuation,
        listing: Listing,
        consistency: Consistency,
    ) -> None:
        self._prove_run, self._subjects, self._continuations = provers
        self._under = under
        self._prefix = prefix
        self._listing = listing
        self._consistency = consistency
        self._next = first
        self._records: deque[Record] = deque()  # has all selected entries from _next to _covered
        self._covered = first
        self._choice: Choice | None = None  # the proof of _records
        self._passed: Record | None = None  # the last one that has left _records
        # The position after the caller's last entry. A watch can outlast a restore, so it must
        # prove that position again under each new origin.
        self._reached = continued

    async def check(self, entry: Entry) -> Entry:
        if not (record := await self._seek(entry.seq)) or not self._selects(record):
            raise VerificationError("invalid proof: a listed entry was not requested")
        assert self._choice
        proven = self._choice.to_proven(self._under, entry.seq + 1)
        upcoming = filter(self._selects, self._records)
        checked = await check_entry(
            self._subjects, entry, record, proven, self._listing, self._consistency, upcoming
        )
        self._advance()
        self._reached = Continuation(record.position, origin=self._under.origin)
        return checked

    def begin(self, reported: str | None) -> None:
        """Note the position that the first response of a watch reports for its start, if any.

        It replaces only the placeholder of a watch that starts at the end of the ledger. Nobody can
        predict the entry that a restore puts there, so a false or missing position only makes the
        watch fail under a new origin.
        """
        is_placeholder = bool(self._reached.origin)
        if is_placeholder and reported and seq_after(reported) == self._under.size:
            self._reached.anchor = reported

    def rewind(self, seq: int) -> None:
        """Continue at an entry, and load the records again."""
        self._next, self._covered, self._records = seq, seq, deque()

    def forget(self) -> None:
        """Drop what is proven about the entries ahead, which another cluster may have lost."""
        self._under = replace(self._under, size=0)
        self.rewind(self._next)

    async def check_batch(
        self, entries: list[Entry], end: int, *, starts_early: bool
    ) -> list[Entry]:
        """Check that entries are all the selected ones before end.

        With `starts_early`, only the claimed batch justifies some of the entries, so all its proven
        records must have one time.
        """
        first, reached = self._next, self._reached
        try:
            checked = [await self.check(entry) for entry in entries]
            await self.skip_to(end)
            # Times never decrease, so the first and the last record decide.
            has_one_time = self._passed and self._passed.time == checked[0].time
            require(has_one_time or not starts_early, "the entries of an event cannot be one batch")
        except ScribeError:
            self.rewind(first)
            self._reached = reached
            raise
        return checked

    async def check_erasure(
        self, claimed: Erasure, status: str, upcoming: Iterable[str]
    ) -> Erasure:
        """Return the erasure that the claimed entry proves with this status.

        `upcoming` has the subject ids of the erasures that have arrived after it.
        """
        seq = claimed.seq
        if record := await self._seek(seq):  # Signed answers omit statuses.
            proven = check_status(record, status)
            through = proven.erased_through
            claimed = Erasure(proven.subject_id, through, seq, record.position, is_expiry(through))
        else:
            await self._subjects.prove_event(claimed, upcoming, self._consistency)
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
                self._passed = self._records.popleft()
            self._next = min(seq, self._covered)

    async def _load(self, size: int) -> None:
        """Cover the entry _next, under a checkpoint of at least size entries."""
        if self._next < self._covered:
            return
        run = await self._prove_run(self._next, size, self._under)
        await self._continuations.prove_anchor(self._reached, self._consistency)
        self._records = deque(run.records)
        self._covered = run.end
        self._under = run.under
        self._choice = run.choice

    def _advance(self) -> None:
        self._next += 1
        if self._records and self._records[0].seq < self._next:
            self._passed = self._records.popleft()

    def _selects(self, record: Record) -> bool:
        return record.is_client and record.key.startswith(self._prefix)
