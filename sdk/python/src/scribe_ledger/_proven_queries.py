"""Verified queries of an index. Each page is a proof, which has most values too."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import TypeVar

from ._cursor import ROW, current_trail
from ._errors import ScribeError, UnprovableError, require
from ._evidence import MAX_EVIDENCE_BYTES
from ._indexes import OnCoverage, search_params
from ._proofs.binary import Question, Search
from ._proofs.chain import Page
from ._proofs.definition import definition_key
from ._proofs.document import parse_document
from ._proofs.envelope import NO_SUBJECT, SubjectClaim
from ._proofs.query import (
    Answer,
    QueryStatement,
    check_query,
    check_state_query,
)
from ._proofs.record import Record
from ._proofs.statement import Head, Rows
from ._proofs.stateproof import ShownEntries
from ._prover import Prover
from ._reads import Entries, Listing
from ._results import Entry, IndexCoverage, Proven
from ._retired import repeat_if_retired
from ._values import read_value
from ._wire import Params

# The most values of a page that are read one by one. The JSON proof has all values and erasures.
_MAX_OMITTED_VALUES = 8
_REPLACED = "the index was replaced during the query"
_REBUILT = "the index was rebuilt during the query; repeat it"


@dataclass(frozen=True, slots=True)
class ProofRequest:
    """Asks for the documents as of a seq. Without paging, the proof covers the whole query."""

    search: Search
    values: bool
    as_of: int | None
    paging: Params = field(default_factory=dict)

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


@dataclass(slots=True)
class DocumentPage(QueryPage):
    """A page from a JSON proof."""

    proof: QueryStatement
    body: bytes


P = TypeVar("P", bound=QueryPage)


async def prove_query(prover: Prover, question: Question, on_coverage: OnCoverage) -> Entries:
    trail = current_trail()
    question = rest = replace(question, cursor=trail.restart)
    if not (first := await prover.answers.ask(question)):
        async for entry in _prove_rows(prover, question, on_coverage):
            yield entry
        return
    if on_coverage:
        on_coverage(first.coverage)
    page, returned = first, set()
    while True:
        trail.begin_page(ROW, rest.cursor, may_repeat="distinct" not in trail.facts)
        new = [record for record in page.results if record.seq not in returned]
        for row in _open_results(page.shown, new, question.values):
            returned.add(row[0].seq)
            yield await _to_result(prover, *row, first.proven, question.values, page.shown)
        if not page.has_more or not first.shown.size:
            return
        rest = replace(question, as_of=first.shown.size - 1, cursor=page.cursor)
        if not (following := await prover.answers.ask(rest)):
            raise UnprovableError("signed answers became unavailable during the query; repeat it")
        page = following
        require(page.shown.size == first.shown.size, "the proof covers too few entries")
        require(page.definition == first.definition, _REPLACED)
        if page.supplement != first.supplement:
            raise ScribeError(_REBUILT)


async def _prove_rows(prover: Prover, question: Question, on_coverage: OnCoverage) -> Entries:
    """Answer a query from the proven rows of its index."""
    assert question.search
    as_of, limit, reverse = question.as_of, question.limit, question.reverse
    is_empty = False
    if isinstance(as_of, datetime):
        size, _ = await prover.prove_size(as_of)
        # Even a state without entries needs a proof, which shows that the index exists.
        as_of, is_empty = max(size - 1, 0), size == 0
    near, far = ("end", "start") if reverse else ("start", "end")
    edge, trail = question.cursor, current_trail()
    paging: Params = {"limit": limit, "reverse": reverse, near: edge}
    request = ProofRequest(question.search, question.values, as_of, paging)
    page, proven = await prove_current(prover, request, _fetch_page)
    first = proof = page.answer
    if on_coverage:
        on_coverage(IndexCoverage(0, True) if is_empty else first.coverage)
    returned = set()
    while not is_empty:
        continues = getattr(proof.covered, near) == (edge or getattr(first.span, near))
        require(continues, "a page does not continue the previous one")
        trail.begin_page(ROW, edge, may_repeat=any(row.has_siblings for row in proof.matches))
        by_seq = {row[0].seq: row for row in page.rows}
        for row in proof.matches[:: -1 if reverse else 1]:
            if row.seq not in returned:
                yield await _to_result(prover, *by_seq[row.seq], proven, request.values, page.state)
            if row.has_siblings:
                returned.add(row.seq)
        if (edge := getattr(proof.covered, far)) == getattr(first.span, far):
            return
        # The limit also counts documents that no longer match, and there may be many of those.
        if len(page.rows) < limit < Listing().page_size:
            limit *= 2
        paging = request.paging | {"limit": limit, near: edge}
        rest = replace(request, as_of=first.size - 1, paging=paging)
        page = await _fetch_page(prover, rest, first.as_of)
        proof = page.answer
        require(proof.definition == first.definition, _REPLACED)
        if first.clear not in (None, proof.clear):
            raise ScribeError(_REBUILT)


async def prove_current(
    prover: Prover,
    request: ProofRequest,
    fetch_page: Callable[[Prover, ProofRequest, int], Awaitable[P]],
    min_size: int = 0,
) -> tuple[P, Proven]:
    """Return a proof of at least min_size entries that no known entry changes."""
    end = request.end

    async def fetch(at_least: int) -> P:
        return await fetch_page(prover, request, max(at_least, min_size))

    def changes(record: Record, page: P) -> bool:
        # The definition must be current even for an earlier state, or a dropped index of the same
        # name could answer with other fields.
        if not record.is_client:
            return record.key == definition_key(request.search.index)
        is_selected = end is None or record.seq < end
        return is_selected and record.key.startswith(page.answer.definition.prefix)

    page, _, proven = await prover.cover(fetch, end, changes)
    return page, proven


@repeat_if_retired
async def fetch_document(prover: Prover, request: ProofRequest, at_least: int) -> DocumentPage:
    params = request.params(at_least)
    body = await prover.trust.fetch(request.path, params=params, limit=MAX_EVIDENCE_BYTES)
    proof = request.check(body, at_least)
    require(not proof.extract, "the proof is in another format than requested")
    checkpoint = proof.head.checkpoint
    await prover.trust.accept(checkpoint)
    return DocumentPage(checkpoint, proof.as_of, [], proof, proof.rows, None, proof, body)


async def _fetch_page(prover: Prover, request: ProofRequest, at_least: int) -> QueryPage:
    query = request.path, request.params(at_least), MAX_EVIDENCE_BYTES
    if not await prover.answers.are_used() and (state := await prover.states.fetch_query(*query)):
        require(state.size >= at_least, "the proof covers too few entries")
        answer = check_state_query(state, request.search, request.size_in(state.size))
        rows = _open_results(state, answer.results, request.values)
        if not request.values or sum(value is None for _, value, _ in rows) <= _MAX_OMITTED_VALUES:
            return QueryPage(state.checkpoint, state.size, [], answer, rows, state)
    return await fetch_document(prover, request, at_least)


def _open_results(state: ShownEntries, results: list[Record], values: bool) -> Rows:
    rows: Rows = []
    for record in results:
        opened = state.open(record) if values else None
        rows.append((record, *opened) if opened else (record, None, NO_SUBJECT))
    return rows


async def _to_result(
    prover: Prover,
    record: Record,
    value: bytes | None,
    claim: SubjectClaim,
    proven: Proven,
    values: bool,
    state: ShownEntries | None,
) -> Entry:
    batch = state.proof.find_batch(record.seq) if state else None
    if not values or value is not None or claim.erased:
        return record.to_entry(value, proven, claim, batch=batch)
    entry = replace(await read_value(prover, prover.reads, record, proven), batch=batch)
    return entry if record.plain_type else replace(entry, content_type="")
