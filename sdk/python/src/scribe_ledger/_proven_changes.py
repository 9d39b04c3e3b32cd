"""Verified lists of puts and deletes in seq order."""

from datetime import datetime
from functools import partial

from ._answers import Answers
from ._consistency import LINEARIZABLE, Consistency
from ._continuations import Continuations
from ._cursor import Continuation
from ._encoding import KeyRange, to_micros
from ._errors import UnprovableError, require
from ._feed import Feed, FeedProvers, Run
from ._proof_choice import Choice, point_of
from ._proof_driver import Declined, ProofDriver
from ._proofs.answer import SignedAnswer
from ._proofs.binary import Question
from ._proofs.record import Record
from ._reads import Entries, Listing, Reads
from ._records import Records
from ._results import Checkpoint, Proven
from ._selected import Selected
from ._size_prover import SizeProver
from ._subjects import Subjects
from ._trust import Trust
from ._values import join_values

type _Page = tuple[SignedAnswer, Proven]


class ProvenChanges:
    """`reads` lists the values, and does not verify them."""

    def __init__(
        self,
        driver: ProofDriver,
        answers: Answers,
        trust: Trust,
        records: Records,
        sizes: SizeProver,
        reads: Reads,
        subjects: Subjects,
        continuations: Continuations,
    ) -> None:
        self._driver = driver
        self._answers = answers
        self._trust = trust
        self._records = records
        self._sizes = sizes
        self._reads = reads
        self._subjects = subjects
        self._continuations = continuations

    async def read(
        self,
        prefix: bytes,
        from_seq: int,
        after: str | None,
        from_time: datetime | None,
        listing: Listing,
        consistency: Consistency,
    ) -> Entries:
        # The entries up to this time are skipped, until a page has passed them.
        skipped_until = None
        if from_time and to_micros(from_time) > 0 and not after:
            skipped_until = from_time - datetime.resolution
        keys = KeyRange.of(prefix, "", "")
        limit, values = listing.first_page_size, not listing.keys_only
        as_of: int | None = None
        continued = Continuation(after or "start")

        def list_run(run: list[Record], page: Listing) -> Entries:
            return self._reads.entries(prefix, run[0].seq, None, page, consistency)

        async def attempt(choice: Choice) -> _Page | Entries | Declined:
            """Return the next signed page, or with bundles all remaining entries."""
            first = from_seq
            if skipped_until:
                # The proof of the page also proves where it starts, so both have one guarantee.
                skipped = await self._sizes.attempt_size(choice, skipped_until, consistency)
                if isinstance(skipped, Declined):
                    return skipped
                first = max(from_seq, skipped[0])
            if choice.proof == "bundles":
                return self._list_checked(prefix, first, after, continued, listing, consistency)
            question = Question(as_of, changes=(keys, first), limit=limit, values=values)
            answer = await self._answers.ask(choice, question, consistency, position=after)
            if isinstance(answer, Declined):
                return answer
            require(question.size in (None, answer.shown.size), "the proof covers too few entries")
            return answer, choice.to_proven(answer.shown.checkpoint, answer.shown.size)

        while True:
            found: _Page | Entries = await self._driver.obtain(
                "changes", point_of(as_of), consistency, attempt
            )
            if not isinstance(found, tuple):
                async for entry in found:
                    yield entry
                return
            await self._continuations.prove_anchor(continued, consistency)
            answer, proven = found
            page = Selected(answer.results, proven, answer.shown)
            async for entry in join_values(self._subjects, page, list_run, listing, consistency):
                yield entry
            if not answer.has_more:
                return
            from_seq = answer.results[-1].seq + 1
            after = None
            skipped_until = None
            as_of = answer.shown.size - 1

    def open_feed(
        self,
        under: Checkpoint,
        prefix: bytes,
        first: int,
        continued: Continuation,
        listing: Listing,
        consistency: Consistency,
    ) -> Feed:
        """Return a checker for the entries with a prefix that a server sends from a seq on."""
        prove_run = partial(self._prove_run, KeyRange.of(prefix, "", ""), consistency)
        provers = FeedProvers(prove_run, self._subjects, self._continuations)
        return Feed(provers, under, prefix, first, continued, listing, consistency)

    async def prove_unchanged(
        self, keys: KeyRange, since: int, end: int, under: Checkpoint
    ) -> bool:
        """Prove that no key of a range was written from the seq since to before end.

        Report whether that rests on a signed answer.
        """
        is_signed = False
        while since < end:
            run = await self._prove_run(keys, LINEARIZABLE, since, end, under)
            is_changed = any(r.seq < end and r.is_client and r.key in keys for r in run.records)
            require(not is_changed, "the write was applied although a range had changed")
            is_signed |= run.choice.proof == "answer"
            since, under = run.end, run.under
        return is_signed

    async def _list_checked(
        self,
        prefix: bytes,
        from_seq: int,
        after: str | None,
        continued: Continuation,
        listing: Listing,
        consistency: Consistency,
    ) -> Entries:
        size, pin = await self._sizes.prove_size(None, consistency)
        await self._continuations.prove_anchor(continued, consistency)
        feed = self.open_feed(pin, prefix, from_seq, continued, listing, consistency)
        async for entry in self._reads.entries(prefix, from_seq, after, listing, consistency):
            yield await feed.check(entry)
        await feed.skip_to(size)

    async def _prove_run(
        self, keys: KeyRange, consistency: Consistency, first: int, size: int, under: Checkpoint
    ) -> Run:
        """Prove records from first on, under a checkpoint of at least size entries."""

        async def attempt(choice: Choice) -> Run | Declined:
            if choice.proof == "bundles":
                pin = under
                if size > under.size:
                    pin = await self._trust.fetch_current(consistency, size)
                records = await self._records.read(pin, first, pin.size, consistency)
                return Run(records, records[-1].seq + 1, pin, choice)
            question = Question(changes=(keys, first))
            answer = await self._answers.ask(choice, question, consistency, least=size)
            if isinstance(answer, Declined):
                return answer
            if answer.shown.size < size:
                raise UnprovableError(f"the server proves fewer than {size} entries")
            end = answer.results[-1].seq + 1 if answer.has_more else answer.shown.size
            return Run(answer.results, end, answer.shown.checkpoint, choice)

        return await self._driver.obtain("changes", "newest", consistency, attempt)
