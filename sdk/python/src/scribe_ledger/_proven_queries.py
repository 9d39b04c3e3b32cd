"""Verified queries of an index. Each page is a proof, which has the values too."""

from dataclasses import dataclass, field, replace
from datetime import datetime

from ._encoding import AsOf
from ._errors import ScribeError, require
from ._evidence import MAX_EVIDENCE_BYTES
from ._indexes import OnCoverage, search_params
from ._proofs.chain import Page
from ._proofs.definition import definition_key
from ._proofs.document import parse_document
from ._proofs.query import QueryStatement, Search, check_query
from ._proofs.record import Record
from ._proofs.statement import Head
from ._prover import Prover
from ._reads import Entries, Listing
from ._results import IndexCoverage, Proven
from ._wire import Params


@dataclass(frozen=True, slots=True)
class ProofRequest:
    """Asks for the documents as of a seq. Without paging, the proof covers the whole query."""

    search: Search
    values: bool
    as_of: int | None
    paging: Params = field(default_factory=dict)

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
        size = proof.as_of if self.as_of is None else min(proof.as_of, self.as_of + 1)
        require(proof.size == size, "the proof is for another state than requested")
        is_whole = proof.covered == proof.span
        require(self.paging or is_whole, "the proof covers only a part of the query")
        return proof


@dataclass(slots=True)
class QueryPage(Page):
    proof: QueryStatement
    body: bytes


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
    page, proven = await prove_current(prover, request)
    first = proof = page.proof
    if on_coverage:
        on_coverage(IndexCoverage(0, True) if is_empty else first.coverage)
    near, far = ("end", "start") if reverse else ("start", "end")
    edge, returned = getattr(first.span, near), set()
    while not is_empty:
        require(getattr(proof.covered, near) == edge, "a page does not continue the previous one")
        by_seq = {r.seq: r.to_entry(value, proven, claim) for r, value, claim in proof.rows}
        for row in reversed(proof.matches) if reverse else proof.matches:
            if row.seq not in returned:
                yield by_seq[row.seq]
            if row.has_siblings:
                returned.add(row.seq)
        if (edge := getattr(proof.covered, far)) == getattr(first.span, far):
            return
        # The limit also counts documents that no longer match, and there may be many of those.
        if len(proof.rows) < limit < Listing().page_size:
            limit *= 2
        paging = request.paging | {"limit": limit, near: edge}
        rest = replace(request, as_of=first.size - 1, paging=paging)
        proof = (await _fetch_page(prover, rest, first.as_of)).proof
        require(proof.definition == first.definition, "the index was replaced during the query")
        if first.clear not in (None, proof.clear):
            raise ScribeError("the index was rebuilt during the query; repeat it")


async def prove_current(
    prover: Prover, request: ProofRequest, min_size: int = 0
) -> tuple[QueryPage, Proven]:
    """Return a proof of at least min_size entries that no known entry changes."""
    end = None if request.as_of is None else request.as_of + 1

    async def fetch(at_least: int) -> QueryPage:
        return await _fetch_page(prover, request, max(at_least, min_size))

    def changes(record: Record, page: QueryPage) -> bool:
        # The definition must be current even for an earlier state, or a dropped index of the same
        # name could answer with other fields.
        if not record.is_client:
            return record.key == definition_key(request.search.index)
        is_selected = end is None or record.seq < end
        return is_selected and record.key.startswith(page.proof.definition.prefix)

    page, _, proven = await prover.cover(fetch, end, changes)
    return page, proven


async def _fetch_page(prover: Prover, request: ProofRequest, at_least: int) -> QueryPage:
    path, params = f"/v1/proof/index/{request.search.index}", request.params(at_least)
    body = await prover.trust.fetch(path, params=params, limit=MAX_EVIDENCE_BYTES)
    proof = request.check(body, at_least)
    await prover.trust.accept(proof.head.chain.checkpoint)
    return QueryPage(proof.head.chain.checkpoint, proof.as_of, [], proof, body)
