"""Proves the versions of keys: the newest one, or a whole history."""

from bisect import bisect_right
from collections.abc import Sequence
from contextlib import aclosing
from dataclasses import replace
from functools import partial
from itertools import accumulate
from typing import NamedTuple

from ._consistency import Consistency
from ._continuations import Continuations
from ._encoding import AsOf, size_at
from ._errors import require
from ._own_writes import OwnWrites
from ._proof_choice import SEGMENTS, Choice, point_of
from ._proof_driver import Declined, ProofDriver, Refusals
from ._proofs.binary import Question
from ._proofs.record import Record
from ._proofs.stateproof import ShownEntries
from ._questions import Questions
from ._segment_prover import SegmentProver
from ._selected import Newest, Pages, Selected, Versions
from ._trust import Trust

MAX_KEYS = 1000  # of one state proof
_MAX_BYTES_OF_KEYS = 1 << 20


class KeysInState(NamedTuple):
    """The version of each requested key, and the first proof of the state that they share."""

    versions: list[Newest]
    state: ShownEntries


class KeyProver:
    def __init__(
        self,
        driver: ProofDriver,
        questions: Questions,
        segments: SegmentProver,
        trust: Trust,
        own: OwnWrites,
        continuations: Continuations,
    ) -> None:
        self._driver = driver
        self._questions = questions
        self._segments = segments
        self._trust = trust
        self._own = own
        self._continuations = continuations

    async def prove_version(self, key: bytes, as_of: AsOf, consistency: Consistency) -> Newest:
        """Prove the version that is newest, or was at a seq or time."""

        async def attempt(choice: Choice) -> Newest | Declined:
            return await self.attempt_version(choice, key, as_of, consistency, with_value=False)

        return await self._driver.obtain("key", point_of(as_of), consistency, attempt)

    async def prove_versions(
        self, keys: list[bytes], as_of: int | None, consistency: Consistency
    ) -> list[Newest]:
        """Like `prove_version` for each key, in as few requests as possible."""

        async def attempt(choice: Choice) -> list[Newest] | Declined:
            if choice.proof == "segments":  # Such a proof has only one key.
                return [await self.prove_version(key, as_of, consistency) for key in keys]
            found = await self.attempt_keys(choice, keys, as_of, consistency)
            return found if isinstance(found, Declined) else found.versions

        return await self._driver.obtain("key", point_of(as_of), consistency, attempt)

    async def attempt_version(
        self, choice: Choice, key: bytes, as_of: AsOf, consistency: Consistency, *, with_value: bool
    ) -> Newest | Declined:
        """Like `prove_version`, with a chosen signed answer, state proof or segment proof."""
        if choice.proof != "segments":
            found = await self.attempt_keys(choice, [key], as_of, consistency, values=with_value)
            return found if isinstance(found, Declined) else found.versions[0]
        own_seq = self._own.last_seq_of(key)
        if as_of is None:
            newest = await self._segments.prove_latest(
                choice, key, consistency, with_value=with_value
            )
            _check_not_lost(own_seq, newest.record, None)
            return newest
        # Only the segment proof of a history can select an earlier version.
        first = await self._segments.prove_history(choice, key, as_of, 1, consistency)
        question = Question(as_of, history=key, limit=1)
        pages = self._follow_history(first, question, own_seq, consistency, declined={})
        async with aclosing(pages):
            page = await anext(pages)
        return Newest(next(iter(page.records), None), None, page.proven)

    async def attempt_keys(
        self,
        choice: Choice,
        keys: Sequence[bytes],
        as_of: AsOf,
        consistency: Consistency,
        *,
        values: bool = False,
        whole: bool = False,
    ) -> KeysInState | Declined:
        """Prove keys in one state, with chosen signed answers or state proofs.

        With `whole`, the state includes all committed entries, unless the read is stale.
        """
        own_seqs = [self._own.last_seq_of(key) for key in keys]
        end = size_at(as_of)
        is_pinned = end is not None and end <= self._trust.size
        whole = whole and not consistency.is_stale and not is_pinned
        versions: list[Newest] = []
        first, until = None, as_of
        while True:
            wanted = take_keys(keys[len(versions) : len(versions) + MAX_KEYS])
            question = Question(until, wanted, values=values, whole_ledger=whole)
            decided = await self._questions.decide(choice, question, consistency)
            if isinstance(decided, Declined):
                return decided
            results, proven, shown = decided
            first = first or shown
            require(shown.size == first.size, "the proof covers too few entries")
            for key in wanted if shown.size else keys:  # An empty state decides all keys.
                record = results.find_newest(key)
                _check_not_lost(own_seqs[len(versions)], record, as_of)
                versions.append(Newest(record, record and shown.open(record), proven))
            if len(versions) == len(keys):
                return KeysInState(versions, first)
            until, whole = shown.size - 1, False

    async def prove_history(
        self, key: bytes, as_of: AsOf, page_size: int, consistency: Consistency, *, values: bool
    ) -> Pages:
        """Yield the versions up to as_of, newest first. The only page is empty if there is none."""
        question = Question(as_of, history=key, limit=page_size, values=values)

        async def attempt(choice: Choice) -> Versions | Declined:
            if choice.proof == "segments":
                return await self._segments.prove_history(
                    choice, key, as_of, page_size, consistency
                )
            return await self._decide_history(choice, question, consistency)

        own_seq = self._own.last_seq_of(key)
        declined: Refusals = {}
        first = await self._driver.obtain(
            "history", point_of(as_of), consistency, attempt, declined
        )
        await self._continuations.admit_part(first.selected.proven.as_of, as_of, consistency)
        pages = self._follow_history(first, question, own_seq, consistency, declined)
        async with aclosing(pages):
            async for page in pages:
                yield page

    async def _follow_history(
        self,
        first: Versions,
        question: Question,
        own_seq: int | None,
        consistency: Consistency,
        declined: Refusals,
    ) -> Pages:
        """Yield the selected versions of a first page, and those of all older pages."""
        (page, rest), is_first = first, True
        proven = page.proven
        while True:
            records = [record for record in page.records if record.is_within(question.as_of)]
            if records or (is_first and rest == 0):
                if is_first:
                    _check_not_lost(own_seq, next(iter(records), None), question.as_of)
                is_first = False
                yield Selected(records, proven, page.state)
            if rest == 0:
                return
            if page.state:
                attempt = partial(self._attempt_older, question, rest, consistency)
                page, rest = await self._driver.obtain(
                    "history", "seq", consistency, attempt, declined
                )
            else:
                # The choice has ended at segment proofs, which can prove all older pages.
                page, rest = await self._segments.prove_older(
                    SEGMENTS, question.history, rest, question.limit, consistency
                )
            if page.proven.signed:
                # The access key can gain prefixes during a list. That no version is missing then
                # rests on a signature, for this page and all later ones.
                proven = replace(proven, signed=True)

    async def _attempt_older(
        self, question: Question, rest: int, consistency: Consistency, choice: Choice
    ) -> Versions | Declined:
        """Prove the page of a history that is among the first rest entries."""
        if choice.proof == "segments":
            key, page_size = question.history, question.limit
            return await self._segments.prove_older(choice, key, rest, page_size, consistency)
        older = await self._decide_history(choice, replace(question, as_of=rest - 1), consistency)
        if not isinstance(older, Declined):
            require(older.selected.proven.as_of == rest, "the proof covers too few entries")
        return older

    async def _decide_history(
        self, choice: Choice, question: Question, consistency: Consistency
    ) -> Versions | Declined:
        decided = await self._questions.decide(choice, question, consistency)
        if isinstance(decided, Declined):
            return decided
        records, is_all = decided.results.find_versions(question.history)
        rest = 0 if is_all else records[-1].seq
        return Versions(Selected(records, decided.proven, decided.shown), rest)


def _check_not_lost(own_seq: int | None, selected: Record | None, as_of: AsOf) -> None:
    """Check that a read does not precede the client's own write, whose receipt was then forged."""
    if own_seq is not None and (as_of is None or (isinstance(as_of, int) and as_of >= own_seq)):
        require(selected and selected.seq >= own_seq, "the response omits this client's write")


def take_keys(keys: Sequence[bytes]) -> Sequence[bytes]:
    """Return the first keys, as many as fit a request."""
    return keys[: bisect_right(list(accumulate(map(len, keys))), _MAX_BYTES_OF_KEYS)]
