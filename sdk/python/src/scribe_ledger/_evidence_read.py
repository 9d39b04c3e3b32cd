"""Compares a new evidence file with signed answers, because any member can record an extract."""

from dataclasses import replace

from ._answers import Answers
from ._consistency import LINEARIZABLE
from ._encoding import KeyRange, from_micros, to_micros
from ._errors import ScribeError, require
from ._proof_choice import Choice, point_of
from ._proof_driver import Declined, ProofDriver
from ._proofs.answer import MAX_INCLUDED, SignedAnswer
from ._proofs.binary import Question
from ._proofs.claim import end_of
from ._proofs.evidence import RangeStatement
from ._proofs.query import QueryStatement
from ._proofs.record import PUT, Record


class Comparison:
    def __init__(self, driver: ProofDriver, answers: Answers) -> None:
        self._driver = driver
        self._answers = answers

    async def check(self, file: RangeStatement | QueryStatement) -> None:
        if isinstance(file, QueryStatement):
            q, history = Question(file.size - 1, search=file.search), file.search.history
        else:
            q, history = await self._to_question(file), file.claim.history
        read: dict[int | bytes, Record] = {}
        while True:
            page = await self._ask(replace(q, limit=MAX_INCLUDED))
            require(q.size in (None, page.shown.size), "the proof covers too few entries")
            if isinstance(file, QueryStatement) and (x := file.extract):
                if (page.definition, page.supplement) != (file.definition, x.supplement):
                    raise ScribeError(
                        "the index has changed while the file was made; make it again"
                    )
                are_exact = x.exact and page.coverage.exact and not q.cursor
                require(
                    not are_exact or page.coverage.uncovered == x.uncovered,
                    "the file's coverage is false",
                )
            read |= {r.seq if history else r.key: r for r in page.results}
            if not page.has_more:
                break
            q = replace(q, as_of=page.shown.size - 1)
            if q.range:
                q = replace(q, range=KeyRange(page.results[-1].key + b"\x00", q.range.end))
            elif q.changes:
                q = replace(q, changes=(q.changes[0], page.results[-1].seq + 1))
            else:
                q = replace(q, cursor=page.cursor)
        leaves = {r.leaf for r in read.values() if history or r.op == PUT}
        require(leaves == {r.leaf for r, *_ in file.rows}, "the file differs from a verified read")

    async def _to_question(self, file: RangeStatement) -> Question:
        claim, first = file.claim, 0
        keys = KeyRange.of(claim.prefix, claim.start, claim.end)
        last = from_micros(max(end_of(claim) or 0, 0) - 1)
        if not claim.history and not claim.from_time:
            return Question(last, range=keys)
        if claim.from_time and (since := to_micros(claim.from_time)) > 0:
            before = Question(from_micros(since - 1), whole_ledger=True)
            first = (await self._ask(before)).shown.size
        return Question(last, changes=(keys, first))

    async def _ask(self, question: Question) -> SignedAnswer:
        async def attempt(choice: Choice) -> SignedAnswer | Declined:
            return await self._answers.ask(choice, question, LINEARIZABLE)

        at = point_of(question.as_of)
        return await self._driver.obtain("comparison", at, LINEARIZABLE, attempt)
