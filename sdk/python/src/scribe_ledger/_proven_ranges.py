"""Verified lists of the live keys in a range."""

from dataclasses import replace
from datetime import datetime

from ._consistency import Consistency
from ._continuations import Continuations
from ._encoding import AsOf, KeyRange
from ._errors import require
from ._proof_choice import Choice, point_of
from ._proof_driver import Declined, ProofDriver, Refusals, explaining_denials
from ._proofs.binary import Question
from ._proofs.record import PUT, Record
from ._questions import Decided, Questions
from ._reads import Entries, Listing, Reads
from ._results import Entry
from ._segment_prover import SegmentProver
from ._selected import Selected
from ._size_prover import SizeProver
from ._subjects import Subjects
from ._values import check_entry, join_values

_MAX_UNPROVEN_BYTES = 16 << 20  # of the values that wait for their proof in a reverse range


class ProvenRanges:
    """`reads` lists the values, and does not verify them."""

    def __init__(
        self,
        driver: ProofDriver,
        questions: Questions,
        segments: SegmentProver,
        sizes: SizeProver,
        reads: Reads,
        subjects: Subjects,
        continuations: Continuations,
    ) -> None:
        self._driver = driver
        self._questions = questions
        self._segments = segments
        self._sizes = sizes
        self._reads = reads
        self._subjects = subjects
        self._continuations = continuations

    async def read(
        self, keys: KeyRange, as_of: AsOf, listing: Listing, reverse: bool, consistency: Consistency
    ) -> Entries:
        if keys.is_empty:
            return
        if isinstance(as_of, datetime) and await self._sizes.searches_for_times(consistency):
            # A segment proof would need this search too, and a seq allows the smaller state proof.
            size, _ = await self._sizes.count(as_of, consistency)
            if size == 0:
                return
            as_of = size - 1
        limit, values = listing.first_page_size, not listing.keys_only

        async def attempt(choice: Choice) -> Decided | Entries | Declined:
            """Return the next page of keys, or with segment proofs all remaining entries."""
            if choice.proof == "segments":
                return self._list_segments(choice, keys, as_of, listing, reverse, consistency)
            question = Question(as_of, range=keys, limit=limit, reverse=reverse, values=values)
            return await self._questions.decide(choice, question, consistency)

        declined: Refusals = {}
        first_size = None
        # If an answer has turned a time into the state, no later page has a stronger guarantee.
        has_signed_size = False
        while True:
            found: Decided | Entries = await self._driver.obtain(
                "range", point_of(as_of), consistency, attempt, declined
            )
            if not isinstance(found, Decided):
                with explaining_denials(declined):
                    async for entry in found:
                        yield _mark_signed(entry) if has_signed_size else entry
                return
            await self._continuations.admit_part(found.proven.as_of, as_of, consistency)
            has_signed_size = has_signed_size or isinstance(as_of, datetime)
            span, records = found.results.find_range(keys, reverse)
            first_size = first_size or found.proven.as_of
            require(found.proven.as_of == first_size, "the proof covers too few entries")
            page = Selected(records, found.proven, found.shown)
            async for entry in self._list_live(page, span, listing, reverse, consistency):
                yield _mark_signed(entry) if has_signed_size else entry
            if span == keys or not first_size:
                return
            keys = KeyRange(keys.start, span.start) if reverse else KeyRange(span.end, keys.end)
            as_of = first_size - 1

    async def _list_segments(
        self,
        choice: Choice,
        keys: KeyRange,
        as_of: AsOf,
        listing: Listing,
        reverse: bool,
        consistency: Consistency,
    ) -> Entries:
        # The proof of a range takes a seq, and the separate proofs of a reverse one must share it.
        if reverse or isinstance(as_of, datetime):
            size, _ = await self._sizes.count(as_of, consistency)
            await self._continuations.admit_part(size, as_of, consistency)
            if size == 0:
                return
            as_of = size - 1
        if reverse:
            async for entry in self._list_backward(choice, keys, as_of, listing, consistency):
                yield entry
            return
        limit = listing.first_page_size
        async for page in self._segments.prove_range(choice, keys, as_of, limit, consistency):
            await self._continuations.admit_part(page.proven.as_of, as_of, consistency)
            async for entry in self._list_live(page, keys, listing, reverse, consistency):
                yield entry

    def _list_live(
        self,
        page: Selected,
        keys: KeyRange,
        listing: Listing,
        reverse: bool,
        consistency: Consistency,
    ) -> Entries:
        """List the puts of a page, which is in key order and within keys."""

        def list_run(run: list[Record], options: Listing) -> Entries:
            first, as_of = run[0].key, (page.proven.as_of or 1) - 1
            rest = KeyRange(run[-1].key, first + b"\x00") if reverse else KeyRange(first, keys.end)
            return self._reads.range(rest, as_of, options, consistency, reverse=reverse)

        live = [record for record in page.records[:: -1 if reverse else 1] if record.op == PUT]
        puts = page._replace(records=live)
        return join_values(self._subjects, puts, list_run, listing, consistency)

    async def _list_backward(
        self,
        choice: Choice,
        keys: KeyRange,
        as_of: int | None,
        listing: Listing,
        consistency: Consistency,
    ) -> Entries:
        """Segment proofs only run forward, so read a page of the list and prove its span."""
        listed = self._reads.range(keys, as_of, listing, consistency, reverse=True)
        while not keys.is_empty:
            page, held, start = [], 0, keys.start
            async for entry in listed:
                require(entry.key_bytes in keys, "a listed key is outside the range")
                page.append(entry)
                held += len(entry.value or b"")
                if len(page) == listing.first_page_size or held >= _MAX_UNPROVEN_BYTES:
                    start = entry.key_bytes
                    break
            checked = []
            span = KeyRange(start, keys.end)
            pages = self._segments.prove_range(
                choice, span, as_of, Listing().page_size, consistency
            )
            async for records, proven, _ in pages:
                for record in records:
                    if record.op == PUT:
                        require(page, "the list omits a key")
                        entry = await check_entry(
                            self._subjects,
                            page.pop(),
                            record,
                            proven,
                            listing,
                            consistency,
                            records,
                        )
                        checked.append(entry)
            require(not page, "a listed key is proven to have no value")
            for entry in reversed(checked):
                yield entry
            if start == keys.start:
                return
            keys = KeyRange(keys.start, start)


def _mark_signed(entry: Entry) -> Entry:
    assert entry.proven
    return replace(entry, proven=replace(entry.proven, signed=True))
