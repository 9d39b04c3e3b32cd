"""Verified queries of an index. Each page is a proof, which has most values too."""

from dataclasses import replace
from datetime import datetime

from ._answers import Answers
from ._consistency import Consistency
from ._continuations import Continuations
from ._cursor import ROW, ProvenIndex, current_trail, following
from ._errors import ScribeError, ServerError, UnprovableError, VerificationError, require
from ._indexes import OnCoverage
from ._proof_choice import CONSENTED_ANSWER, Choice, point_of
from ._proof_driver import Declined, ProofDriver, Refusals, explaining_denials
from ._proofs.answer import SignedAnswer
from ._proofs.binary import Question
from ._proofs.envelope import NO_SUBJECT, SubjectClaim
from ._proofs.query import Answer
from ._proofs.record import Record
from ._proofs.statement import Rows
from ._proofs.stateproof import ShownEntries
from ._query_pages import QueryPages, QueryRequest, open_results
from ._reads import Entries, Listing, Period, Reads
from ._results import Entry, IndexCoverage, Proven
from ._size_prover import SizeProver
from ._subjects import Subjects
from ._values import MISSING_KEY_CODES, read_listed, read_value
from ._wire import Params


class ProvenQueries:
    """`reads` fetches the values that a proof omits, and does not verify them."""

    def __init__(
        self,
        driver: ProofDriver,
        answers: Answers,
        pages: QueryPages,
        sizes: SizeProver,
        reads: Reads,
        subjects: Subjects,
        continuations: Continuations,
    ) -> None:
        self._driver = driver
        self._answers = answers
        self._pages = pages
        self._sizes = sizes
        self._reads = reads
        self._subjects = subjects
        self._continuations = continuations

    async def read(
        self, question: Question, needed: Period, on_coverage: OnCoverage, consistency: Consistency
    ) -> Entries:
        question = replace(question, cursor=current_trail().restart)

        async def attempt(choice: Choice) -> Entries | Declined:
            if choice.proof != "answer":
                # Both full proofs have the same cursors, so each page makes its own choice.
                return self._list_rows(question, needed, on_coverage, consistency)
            first = await self._answers.ask(choice, question, consistency)
            if isinstance(first, Declined):
                return first
            return self._list_answers(choice, first, question, needed, on_coverage, consistency)

        declined: Refusals = {}
        entries: Entries = await self._driver.obtain(
            "query", point_of(question.as_of), consistency, attempt, declined
        )
        with explaining_denials(declined):
            async for entry in entries:
                yield entry

    async def _list_answers(
        self,
        choice: Choice,
        first: SignedAnswer,
        question: Question,
        needed: Period,
        on_coverage: OnCoverage,
        consistency: Consistency,
    ) -> Entries:
        """Yield the results of a first signed answer, and those of the following pages."""
        trail = current_trail()
        await self._continuations.admit_part(first.shown.size, question.as_of, consistency)
        trail.check_index(ProvenIndex(first.definition.id, first.supplement))
        if on_coverage:
            on_coverage(replace(first.coverage, only_erased=self._answers.is_only_erased(first)))
        proven = choice.to_proven(first.shown.checkpoint, first.shown.size)
        page, rest = first, question
        returned: set[int] = set()
        while True:
            trail.begin_page(ROW, rest.cursor, may_repeat="distinct" not in trail.facts)
            new = [record for record in page.results if record.seq not in returned]
            returned.update(record.seq for record in new)
            if question.values:
                rows = open_results(page.shown, new, values=True)
                rows = await self._pages.mark_erased(rows, needed, consistency)
                results = self._list_values(page.shown, rows, proven, needed, consistency)
            else:
                results = self._list_keys(page.shown, new, proven, needed, consistency)
            async for entry in results:
                yield entry
            if not page.has_more or not first.shown.size:
                return
            rest = replace(question, as_of=first.shown.size - 1, cursor=page.cursor)
            page = await self._ask_next_page(rest, consistency)
            require(page.shown.size == first.shown.size, "the proof covers too few entries")
            trail.check_index(ProvenIndex(page.definition.id, page.supplement))

    async def _list_keys(
        self,
        shown: ShownEntries | None,
        records: list[Record],
        proven: Proven,
        needed: Period,
        consistency: Consistency,
    ) -> Entries:
        """Yield the results of a page without values, whose proof shows no erasures."""
        erased = await self._subjects.erasures.ask_erased(filter(needed.has, records), consistency)
        for record in records:
            if erased is None and record.envelope and needed.has(record):
                yield await read_listed(
                    self._subjects, self._reads, record, proven, consistency, keys_only=True
                )
                continue
            claim = erased.get(record.seq, NO_SUBJECT) if erased else NO_SUBJECT
            batch = shown.proof.find_batch(record.seq) if shown else None
            yield record.to_entry(None, proven, claim, batch=batch)

    async def _list_values(
        self,
        shown: ShownEntries | None,
        rows: Rows,
        proven: Proven,
        needed: Period,
        consistency: Consistency,
    ) -> Entries:
        may_ask_again = True
        for i in range(len(rows)):
            record, value, claim = rows[i]
            needs_value = needed.has(record)
            entry = await self._to_result(
                record, value, claim, proven, needs_value, shown, consistency
            )
            yield entry
            if may_ask_again and entry.erased and not claim.erased:
                # The pin preceded this erasure, whose receipt has advanced it.
                may_ask_again = False
                rows = await self._pages.mark_erased(rows, needed, consistency)

    async def _ask_next_page(self, question: Question, consistency: Consistency) -> SignedAnswer:
        async def attempt(choice: Choice) -> SignedAnswer | Declined:
            if choice.proof != "answer":  # No other proof can continue at an answer's cursor.
                raise UnprovableError(
                    "signed answers became unavailable during the query; repeat it"
                )
            return await self._answers.ask(choice, question, consistency)

        return await self._driver.obtain("query", "seq", consistency, attempt)

    async def _list_rows(
        self, question: Question, needed: Period, on_coverage: OnCoverage, consistency: Consistency
    ) -> Entries:
        """Answer a query from the proven rows of its index."""
        assert question.search
        as_of, limit, reverse = question.as_of, question.limit, question.reverse
        is_empty = False
        if isinstance(as_of, datetime):
            size, _ = await self._sizes.count(as_of, consistency)
            # Even a state without entries needs a proof, which shows that the index exists.
            as_of, is_empty = max(size - 1, 0), size == 0
        near, far = ("end", "start") if reverse else ("start", "end")
        edge, trail = question.cursor, current_trail()
        paging: Params = {"limit": limit, "reverse": reverse, near: edge}
        request = QueryRequest(question.search, question.values, as_of, paging, needed)
        page, proven = await self._pages.prove_first(request, consistency)
        first = proof = page.answer
        await self._continuations.admit_part(proven.as_of, as_of, consistency)
        trail.check_index(_index_of(first))
        if on_coverage and is_empty:
            on_coverage(IndexCoverage(0, True))
        elif on_coverage:
            only_erased = await self._confirm_only_erased(question, first, consistency)
            on_coverage(replace(first.coverage, only_erased=only_erased))
        returned = set()
        while not is_empty:
            continues = getattr(proof.covered, near) == (edge or getattr(first.span, near))
            require(continues, "a page does not continue the previous one")
            trail.begin_page(ROW, edge, may_repeat=any(row.has_siblings for row in proof.matches))
            by_seq = {row[0].seq: row for row in page.rows}
            rows: Rows = []
            for row in proof.matches[:: -1 if reverse else 1]:
                if row.seq not in returned:
                    rows.append(by_seq[row.seq])
                if row.has_siblings:
                    returned.add(row.seq)
            if request.values:
                results = self._list_values(page.state, rows, proven, needed, consistency)
            else:
                records = [record for record, _, _ in rows]
                results = self._list_keys(page.state, records, proven, needed, consistency)
            async for entry in results:
                yield entry
            if (edge := getattr(proof.covered, far)) == getattr(first.span, far):
                return
            # The limit also counts documents that no longer match, and there may be many of those.
            if len(page.rows) < limit < Listing().page_size:
                limit *= 2
            paging = request.paging | {"limit": limit, near: edge}
            rest = replace(request, as_of=first.size - 1, paging=paging)
            page = await self._pages.fetch_page(rest, consistency, first.as_of)
            proof = page.answer
            trail.check_index(_index_of(proof))

    async def _confirm_only_erased(
        self, question: Question, proof: Answer, consistency: Consistency
    ) -> bool:
        """Report whether a member signs the hint that only erased documents are uncovered."""
        if not proof.coverage.uncovered or "only_erased" not in current_trail().facts:
            return False
        brief = replace(question, as_of=proof.size - 1, limit=1, values=False)
        once = consistency._replace(retries_signers=False)
        try:
            with following(None):  # The response's header must not replace that of the page.
                # No result rests on this answer, so it needs no consent from the user.
                answer = await self._answers.ask(CONSENTED_ANSWER, brief, once)
        except VerificationError:
            raise
        except ScribeError:
            return False
        if isinstance(answer, Declined) or answer.prefixes:
            return False
        is_same_state = (answer.shown.size, answer.definition) == (proof.size, proof.definition)
        return is_same_state and self._answers.is_only_erased(answer)

    async def _to_result(
        self,
        record: Record,
        value: bytes | None,
        claim: SubjectClaim,
        proven: Proven,
        needs_value: bool,
        state: ShownEntries | None,
        consistency: Consistency,
    ) -> Entry:
        batch = state.proof.find_batch(record.seq) if state else None
        if not needs_value or value is not None or claim.erased:
            return record.to_entry(value, proven, claim, batch=batch)
        try:
            entry = await read_value(self._subjects, self._reads, record, proven, consistency)
        except ServerError as error:
            if error.code not in MISSING_KEY_CODES:
                raise
            entry = await read_listed(
                self._subjects, self._reads, record, proven, consistency, keys_only=False
            )
        entry = replace(entry, batch=batch)
        return entry if record.plain_type else replace(entry, content_type="")


def _index_of(proof: Answer) -> ProvenIndex:
    return ProvenIndex(proof.definition.id, 0 if proof.clear is None else proof.clear + 1)
