"""Verified queries of an index. Each page is a proof, which has most values too."""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import TypeVar

from ._encoding import AsOf, KeyRange
from ._errors import ProofDeniedError, ScribeError, require
from ._evidence import MAX_EVIDENCE_BYTES
from ._extract_prover import NoExtractError
from ._indexes import OnCoverage, search_params
from ._proofs.chain import Page
from ._proofs.definition import definition_key
from ._proofs.document import parse_document
from ._proofs.envelope import NO_SUBJECT
from ._proofs.extract import QUERY
from ._proofs.extractproof import ExtractState
from ._proofs.query import (
    Answer,
    QueryStatement,
    Search,
    check_extract_query,
    check_query,
    check_state_query,
)
from ._proofs.record import Record
from ._proofs.statement import Head, Rows
from ._proofs.stateproof import ShownState
from ._prover import Prover
from ._reads import Entries, Listing
from ._results import Entry, IndexCoverage, Proven
from ._state_prover import build_get
from ._values import read_value
from ._wire import Params

# The most values of a page that are read one by one. The JSON proof has all values and erasures.
_MAX_OMITTED_VALUES = 8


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


@dataclass(slots=True)
class DocumentPage(QueryPage):
    """A page from a JSON proof."""

    proof: QueryStatement
    body: bytes


P = TypeVar("P", bound=QueryPage)


async def prove_query(
    prover: Prover,
    search: Search,
    as_of: AsOf,
    listing: Listing,
    reverse: bool,
    on_coverage: OnCoverage,
) -> Entries:
    is_empty = False
    if isinstance(as_of, datetime):
        size, _ = await prover.prove_size(as_of)
        # Even a state without entries needs a proof, which shows that the index exists.
        as_of, is_empty = max(size - 1, 0), size == 0
    limit = listing.first_page_size
    request = ProofRequest(
        search, not listing.keys_only, as_of, {"limit": limit, "reverse": reverse}
    )
    page, proven = await _prove_first_page(prover, request)
    first = proof = page.answer
    if on_coverage:
        on_coverage(IndexCoverage(0, True) if is_empty else first.coverage)
    near, far = ("end", "start") if reverse else ("start", "end")
    edge, returned = getattr(first.span, near), set()
    while not is_empty:
        require(getattr(proof.covered, near) == edge, "a page does not continue the previous one")
        by_seq = {row[0].seq: row for row in page.rows}
        for seq, can_repeat in _order_results(proof, reverse):
            if seq not in returned:
                record, value, claim = by_seq[seq]
                if request.values and value is None and not claim.erased:
                    yield await _read_result(prover, record, proven)
                else:
                    yield record.to_entry(value, proven, claim)
            if can_repeat:
                returned.add(seq)
        if (edge := getattr(proof.covered, far)) == getattr(first.span, far):
            return
        # The limit also counts documents that no longer match, and there may be many of those.
        if len(page.rows) < limit < Listing().page_size:
            limit *= 2
        paging = request.paging | {"limit": limit, near: edge}
        rest = replace(request, as_of=first.size - 1, paging=paging)
        if first.extract:
            page, _ = await _prove_from_extract(prover, rest)
        else:
            page = await _fetch_page(prover, rest, first.as_of)
        proof = page.answer
        require(proof.definition == first.definition, "the index was replaced during the query")
        if first.clear not in (None, proof.clear):
            raise ScribeError("the index was rebuilt during the query; repeat it")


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


async def fetch_document(prover: Prover, request: ProofRequest, at_least: int) -> DocumentPage:
    params = request.params(at_least)
    body = await prover.trust.fetch(request.path, params=params, limit=MAX_EVIDENCE_BYTES)
    proof = request.check(body, at_least)
    require(not proof.extract, "the proof is in another format than requested")
    checkpoint = proof.head.checkpoint
    await prover.trust.accept(checkpoint)
    return DocumentPage(checkpoint, proof.as_of, [], proof, proof.rows, proof, body)


async def _fetch_page(prover: Prover, request: ProofRequest, at_least: int) -> QueryPage:
    params = request.params(at_least)
    if state := await prover.states.fetch_query(request.path, params, MAX_EVIDENCE_BYTES):
        require(state.size >= at_least, "the proof covers too few entries")
        answer = check_state_query(state, request.search, request.size_in(state.size))
        rows = _open_results(state, answer, request.values)
        if not request.values or sum(value is None for _, value, _ in rows) <= _MAX_OMITTED_VALUES:
            return QueryPage(state.checkpoint, state.size, [], answer, rows)
    return await fetch_document(prover, request, at_least)


async def _prove_first_page(prover: Prover, request: ProofRequest) -> tuple[QueryPage, Proven]:
    if prover.states.is_denied:
        with suppress(NoExtractError):
            return await _prove_from_extract(prover, request)
    try:
        return await prove_current(prover, request, _fetch_page)
    except ProofDeniedError:
        return await _prove_from_extract(prover, request)


async def _prove_from_extract(prover: Prover, request: ProofRequest) -> tuple[QueryPage, Proven]:
    async def fetch(at_least: int, is_retry: bool) -> ExtractState:
        at_least = max(at_least, prover.extracts.floor)  # so that the definition is recent
        params = request.params(at_least) | {"extract": True, "current": is_retry}
        state = await prover.extracts.fetch(build_get(request.path, params), QUERY)
        require(state.extract.record.seq >= at_least, "the proof covers too few entries")
        return state

    state = await prover.extracts.make_current(fetch, request.end)
    answer = check_extract_query(state, request.search, bool(request.paging["reverse"]))
    await prover.extracts.check_scope(state.extract, KeyRange.of(answer.definition.prefix, "", ""))
    under, rows = state.checkpoint, _open_results(state, answer, request.values)
    return QueryPage(under, state.size, [], answer, rows), Proven("current", under, state.size)


def _open_results(state: ShownState, answer: Answer, values: bool) -> Rows:
    rows: Rows = []
    for record in answer.results:
        opened = state.open(record) if values else None
        rows.append((record, *opened) if opened else (record, None, NO_SUBJECT))
    return rows


def _order_results(answer: Answer, reverse: bool) -> list[tuple[int, bool]]:
    """Return the seq of each result, and whether it can occur again."""
    if answer.extract:
        return [(record.seq, True) for record in answer.results]
    return [(row.seq, row.has_siblings) for row in answer.matches[:: -1 if reverse else 1]]


async def _read_result(prover: Prover, record: Record, proven: Proven) -> Entry:
    entry = await read_value(prover, prover.reads, record, proven)
    return entry if record.plain_type else replace(entry, content_type="")
