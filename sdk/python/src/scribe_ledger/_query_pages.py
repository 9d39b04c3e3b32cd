"""Proves the rows of an index, one page at a time, with a state proof or a segment proof."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from functools import partial

from ._consistency import LINEARIZABLE, Consistency
from ._coverage import Coverage, Covered
from ._erasure_prover import ErasureProver
from ._errors import ServerError, UnprovableError, require
from ._evidence import MAX_EVIDENCE_BYTES
from ._indexes import search_params
from ._proof_choice import SEGMENTS, Choice, point_of
from ._proof_driver import Declined, ProofDriver
from ._proof_fetcher import ProofFetcher
from ._proofs.binary import Search
from ._proofs.chain import Page
from ._proofs.definition import definition_key
from ._proofs.document import parse_document
from ._proofs.envelope import NO_SUBJECT
from ._proofs.query import (
    Answer,
    QueryStatement,
    check_query,
    check_state_query,
)
from ._proofs.record import Record
from ._proofs.statement import Head, Rows
from ._proofs.stateproof import ShownEntries
from ._reads import ALWAYS, Period
from ._results import Proven
from ._retired import repeat_if_retired
from ._state_prover import StateProver
from ._trust import Trust
from ._values import MISSING_KEY_CODES
from ._wire import Params

# The most values of a page that are read one by one. A segment proof has all values and erasures.
_MAX_OMITTED_VALUES = 8


@dataclass(frozen=True, slots=True)
class QueryRequest:
    """Asks for the documents as of a seq. Without paging, the proof covers the whole query."""

    search: Search
    values: bool
    as_of: int | None
    paging: Params = field(default_factory=dict)
    needed: Period = ALWAYS  # as in Listing

    @property
    def path(self) -> str:
        return f"/v1/proof/index/{self.search.index}"

    @property
    def end(self) -> int | None:
        return None if self.as_of is None else self.as_of + 1

    def size_in(self, as_of: int) -> int:
        """Return the size of the requested state in a proof of as_of entries."""
        return as_of if self.as_of is None else min(as_of, self.as_of + 1)

    def params(self, at_least: int) -> Params:
        state: Params = {"values": self.values, "as_of_seq": self.as_of, "as_of": at_least or None}
        return search_params(self.search) | state | {"supplement": True} | self.paging

    def check(self, data: bytes | str, at_least: int) -> QueryStatement:
        """Check that a proof answers the request. The caller must decide whether to trust it."""
        document = parse_document(data)
        proof = check_query(document, Head(document))
        is_requested = (proof.search, proof.values) == (self.search, self.values)
        require(is_requested, "the proof answers another query than requested")
        require(proof.as_of >= at_least, "the proof covers too few entries")
        least = at_least if proof.extract else proof.as_of  # An extract precedes its record.
        is_state = self.size_in(least) <= proof.size <= self.size_in(proof.as_of)
        require(is_state, "the proof is for another state than requested")
        is_whole = proof.covered == proof.span
        require(self.paging or is_whole, "the proof covers only a part of the query")
        return proof


@dataclass(slots=True)
class QueryPage(Page):
    answer: Answer
    rows: Rows
    state: ShownEntries | None
    choice: Choice


@dataclass(slots=True)
class DocumentPage(QueryPage):
    """A page from a segment proof."""

    proof: QueryStatement
    body: bytes


class QueryPages:
    def __init__(
        self,
        driver: ProofDriver,
        fetcher: ProofFetcher,
        trust: Trust,
        states: StateProver,
        coverage: Coverage,
        erasures: ErasureProver,
    ) -> None:
        self._driver = driver
        self._fetcher = fetcher
        self._trust = trust
        self._states = states
        self._coverage = coverage
        self._erasures = erasures

    async def prove_first(
        self, request: QueryRequest, consistency: Consistency
    ) -> tuple[QueryPage, Proven]:
        """Return the first page of a query, in a state that no known entry changes."""
        fetch = partial(self.fetch_page, request, consistency)
        covered = await self._cover(request, fetch, consistency)
        return covered.page, covered.page.choice.to_proven(covered.checkpoint, covered.size)

    async def prove_document(self, request: QueryRequest, min_size: int) -> DocumentPage:
        """Return a current evidence file of version 1, whose format is that of a segment proof."""

        async def fetch(at_least: int) -> DocumentPage:
            return await self._fetch_document(
                SEGMENTS, request, max(at_least, min_size), LINEARIZABLE
            )

        return (await self._cover(request, fetch, LINEARIZABLE)).page

    async def fetch_page(
        self, request: QueryRequest, consistency: Consistency, at_least: int
    ) -> QueryPage:
        async def attempt(choice: Choice) -> QueryPage | Declined:
            if choice.proof == "segments":
                return await self._fetch_segments(choice, request, at_least, consistency)
            return await self._fetch_state(choice, request, at_least, consistency)

        return await self._driver.obtain(
            "query_page", point_of(request.as_of), consistency, attempt
        )

    async def mark_erased(self, rows: Rows, needed: Period, consistency: Consistency) -> Rows:
        """Set the claims of the needed rows whose omitted values are provably erased."""
        erased = await self._erasures.find_erased(_find_omitted(rows, needed), consistency)
        return [(record, value, erased.get(record.seq, claim)) for record, value, claim in rows]

    async def _cover[P: QueryPage](
        self, request: QueryRequest, fetch: Callable[[int], Awaitable[P]], consistency: Consistency
    ) -> Covered[P]:
        end = request.end

        def changes(record: Record, page: P) -> bool:
            # The definition must be current even for an earlier state, or a dropped index of the
            # same name could answer with other fields.
            if not record.is_client:
                return record.key == definition_key(request.search.index)
            is_selected = end is None or record.seq < end
            return is_selected and record.key.startswith(page.answer.definition.prefix)

        return await self._coverage.cover(fetch, end, consistency, changes)

    async def _fetch_state(
        self, choice: Choice, request: QueryRequest, at_least: int, consistency: Consistency
    ) -> QueryPage | Declined:
        params = request.params(at_least)
        state = await self._states.fetch_query(
            request.path, params, MAX_EVIDENCE_BYTES, consistency
        )
        if isinstance(state, Declined):
            return state
        require(state.size >= at_least, "the proof covers too few entries")
        answer = check_state_query(state, request.search, request.size_in(state.size))
        rows = open_results(state, answer.results, request.values)
        if request.values:
            rows = await self.mark_erased(rows, request.needed, consistency)
            if len(_find_omitted(rows, request.needed)) > _MAX_OMITTED_VALUES:
                return Declined(UnprovableError("the state proof omits too many values"))
        return QueryPage(state.checkpoint, state.size, [], answer, rows, state, choice)

    async def _fetch_segments(
        self, choice: Choice, request: QueryRequest, at_least: int, consistency: Consistency
    ) -> QueryPage:
        try:
            return await self._fetch_document(choice, request, at_least, consistency)
        except ServerError as error:
            if not request.values or error.code not in MISSING_KEY_CODES:
                raise
        # A segment proof cannot omit just the values whose encryption keys are missing.
        keys_only = replace(request, values=False)
        page = await self._fetch_document(choice, keys_only, at_least, consistency)
        page.rows = await self.mark_erased(page.rows, request.needed, consistency)
        return page

    @repeat_if_retired
    async def _fetch_document(
        self, choice: Choice, request: QueryRequest, at_least: int, consistency: Consistency
    ) -> DocumentPage:
        params = request.params(at_least)
        body = await self._fetcher.fetch(
            request.path, consistency, params=params, limit=MAX_EVIDENCE_BYTES
        )
        proof = request.check(body, at_least)
        require(not proof.extract, "the proof is in another format than requested")
        checkpoint = proof.head.checkpoint
        await self._trust.accept(checkpoint, consistency)
        return DocumentPage(
            checkpoint, proof.as_of, [], proof, proof.rows, None, choice, proof, body
        )


def _find_omitted(rows: Rows, needed: Period) -> list[Record]:
    omitted = (record for record, value, claim in rows if value is None and not claim.erased)
    return list(filter(needed.has, omitted))


def open_results(state: ShownEntries, results: list[Record], values: bool) -> Rows:
    rows: Rows = []
    for record in results:
        opened = state.open(record) if values else None
        rows.append((record, *opened) if opened else (record, None, NO_SUBJECT))
    return rows
