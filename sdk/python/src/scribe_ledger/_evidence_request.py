"""Requests evidence, and checks that it answers the request."""

from collections.abc import Iterable
from dataclasses import asdict
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from ._access import Access
from ._consistency import LINEARIZABLE
from ._encoding import AsOf, KeyRange, check_time, format_time, from_micros, to_bytes, to_micros
from ._errors import StaleError, VerificationError, require
from ._evidence import MAX_EVIDENCE_BYTES, accept_statement
from ._evidence_read import Comparison
from ._own_writes import OwnWrites
from ._proofs.binary import Search
from ._proofs.claim import end_of
from ._proofs.evidence import RangeStatement, check_document
from ._proofs.prefixes import check_scope
from ._proofs.query import QueryStatement
from ._proofs.statement import Head, are_valid_totals
from ._query_pages import QueryPages, QueryRequest
from ._reached import not_reached
from ._reads import Reads
from ._records import is_recent
from ._results import EvidenceClaim, EvidenceFile
from ._size_prover import SizeProver
from ._transport import Transport
from ._trust import Trust
from ._wire import Params, Request, build_target, parsing

# How far the ledger's clock may be behind the client's, in seconds.
_MAX_SKEW = 300.0
# On an idle ledger, the second attempt appends the entry whose time the third one shows.
_ATTEMPTS = 3


class EvidenceChecks(NamedTuple):
    """What a verifying client needs to check that a new file is current and complete."""

    trust: Trust
    own: OwnWrites
    access: Access
    sizes: SizeProver
    pages: QueryPages
    comparison: Comparison
    max_age: float | None


class Form:
    """The requested format of a file."""

    def __init__(self, totals: str | Iterable[str], neighbors: bool) -> None:
        self.totals = (totals,) if isinstance(totals, str) else tuple(totals)
        self.neighbors = neighbors
        if not isinstance(neighbors, bool) or not all(isinstance(p, str) for p in self.totals):
            raise TypeError("neighbors must be True or False, and totals must be text")
        if not are_valid_totals(self.totals):
            raise ValueError("totals must be at most 16 distinct paths, each of 1 to 256 bytes")
        if neighbors and self.totals:
            raise ValueError("a file with neighbors cannot have totals")

    async def fetch(self, transport: Transport, path: str, params: Params) -> str:
        extract: Params = {} if self.neighbors else {"extract": True, "total": self.totals}
        return await _fetch(transport, path, params | extract)

    def check(self, head: Head) -> None:
        is_requested = head.totals == self.totals and bool(head.chain) == self.neighbors
        require(is_requested, "the evidence has another format or other totals than requested")


async def request_evidence(
    transport: Transport,
    checks: EvidenceChecks | None,
    asked: EvidenceClaim,
    form: Form,
    partial_prefix: bool,
) -> EvidenceFile:
    """Return verified evidence. Without checks, trust the key that the document names."""
    _check_arguments(asked)
    max_age = min(checks.max_age, _MAX_SKEW) if checks and checks.max_age else _MAX_SKEW
    recent = datetime.now(UTC) - timedelta(seconds=max_age)
    written, micros = (checks.own.size, checks.own.micros) if checks else (0, None)
    keys = {name: to_bytes(getattr(asked, name), name) for name in ("prefix", "start", "end")}
    params = asdict(asked) | keys | {"neighbors": form.neighbors, "partial_prefix": partial_prefix}
    text = await form.fetch(transport, "/v1/proof/evidence", params)
    statement = check_document(text)
    if not isinstance(statement, RangeStatement):
        raise VerificationError("invalid proof: the evidence is that of a query, not of keys")
    form.check(statement.head)
    is_open_ended = _check_answers(statement, asked, recent)
    if not checks:
        return accept_statement(text, statement, [statement.head.named_key])
    await checks.trust.accept(statement.head.checkpoint, LINEARIZABLE)
    if is_open_ended:
        written = min(written, checks.own.size)  # A failover voids receipts.
        covers_writes = statement.size >= written
        if written and micros is not None and not statement.after:
            covers_writes &= micros < (end_of(statement.claim) or 0)
        require(covers_writes, "the period omits a write for which the client has a receipt")
    if not statement.head.chain:
        await checks.comparison.check(statement)
    return accept_statement(text, statement, checks.trust.keys.valid_at(datetime.now(UTC)))


async def request_index_evidence(
    transport: Transport,
    checks: EvidenceChecks | None,
    search: Search,
    values: bool,
    as_of: AsOf,
    form: Form,
) -> EvidenceFile:
    """Like `request_evidence`, for a query."""

    async def count_entries(as_of: AsOf) -> int:
        if checks:
            return (await checks.sizes.prove_size(as_of, LINEARIZABLE))[0]
        return (await Reads(transport).get_many([], as_of, LINEARIZABLE))[1].size

    if not isinstance(values, bool):
        raise TypeError("values must be True or False")
    if isinstance(as_of, datetime):
        as_of = await count_entries(as_of) - 1
    if as_of == -1:
        raise ValueError("as_of_time precedes the ledger's first entry")
    # A file cannot be extended with later entries, so its segments must cover the whole answer.
    if checks:
        size = (await checks.own.fetch_current(LINEARIZABLE)).size
    else:
        size = await count_entries(None)
    if as_of is not None and as_of >= size:
        raise not_reached(size)
    request = QueryRequest(search, values, as_of)
    size = request.size_in(size)
    if not checks:
        text, statement = await _fetch_answer(transport, request, form, size)
        return accept_statement(text, statement, [statement.head.named_key])
    if form.neighbors:
        page = await checks.pages.prove_document(request, size)
        found = page.body.decode(), page.proof
    else:
        found = await _prove_answer(transport, checks, request, form)
    return accept_statement(*found, checks.trust.keys.valid_at(datetime.now(UTC)))


async def _prove_answer(
    transport: Transport, checks: EvidenceChecks, request: QueryRequest, form: Form
) -> tuple[str, QueryStatement]:
    """Return a current file of version 2."""
    for _ in range(_ATTEMPTS):
        known = checks.own.known_size
        text, statement = await _fetch_answer(transport, request, form, request.size_in(known))
        x = statement.extract
        assert x  # Form.check has rejected a file with neighbors.
        await checks.trust.accept(statement.head.checkpoint, LINEARIZABLE)
        require(x.record.seq >= known, "the proof covers too few entries")
        own = (await checks.access.prove(LINEARIZABLE, x.prefixes)).prefixes if x.prefixes else ()
        check_scope(x.prefixes, KeyRange.of(statement.definition.prefix, "", ""), own)
        if x.size == request.end or not checks.max_age or is_recent(x.until, checks.max_age):
            await checks.comparison.check(statement)
            return text, statement
    raise StaleError("the evidence is not within max_age; check the clocks, or raise max_age")


async def _fetch_answer(
    transport: Transport, request: QueryRequest, form: Form, at_least: int
) -> tuple[str, QueryStatement]:
    text = await form.fetch(transport, request.path, request.params(at_least))
    statement = request.check(text, at_least)
    form.check(statement.head)
    return text, statement


async def _fetch(transport: Transport, path: str, params: Params) -> str:
    target, headers = build_target(path, params=params), {"X-Scribe-Signature": "required"}
    response = await transport.send(Request("GET", target, headers, limit=MAX_EVIDENCE_BYTES))
    with parsing("evidence"):
        return response.body.decode()


def _check_arguments(asked: EvidenceClaim) -> None:
    for name in ("from_time", "to_time", "as_of_time"):
        check_time(getattr(asked, name), name)
    if not isinstance(asked.history, bool) or not isinstance(asked.values, bool):
        raise TypeError("history and values must be True or False")
    if KeyRange.of(asked.prefix, asked.start, asked.end).is_empty:
        raise ValueError("no key can match prefix, start and end")
    if asked.as_of_time and (asked.from_time or asked.to_time):
        raise ValueError("pass either as_of_time, or from_time and to_time")
    if asked.from_time and asked.to_time and to_micros(asked.from_time) >= to_micros(asked.to_time):
        raise ValueError("from_time must be before to_time")


def _check_answers(statement: RangeStatement, asked: EvidenceClaim, recent: datetime) -> bool:
    """Check that a claim is the requested one. Report whether the server chose its end.

    A server may end a period now, because it cannot prove the future, but not before `recent`.
    """
    claim = statement.claim
    for name, value in _selection(claim).items():
        require(value == _selection(asked)[name], f"the evidence has another {name} than requested")
    end, asked_end = end_of(claim) or 0, end_of(asked)
    if end == asked_end:
        return False
    require(asked_end is None or end < asked_end, "the period ends later than requested")
    if end < to_micros(recent):
        last = format_time(from_micros(max(end - 1, 0)))
        raise StaleError(
            f"the period ends earlier than requested, at {last}; if the server is an archive or "
            "a clock is wrong, request a period that ends by then"
        )
    # Otherwise a proxy could keep a recent bound, and drop the entries just before it.
    is_at_bound = not statement.after or end == statement.after.micros
    require(is_at_bound, "the period ends earlier than the entry that proves its end")
    return True


def _selection(claim: EvidenceClaim) -> dict[str, object]:
    """Return all of a claim but its end. A datetime in a repeated hour equals none in UTC."""
    return {
        "prefix": claim.prefix,
        "start": claim.start,
        "end": claim.end,
        "history": claim.history,
        "values": claim.values,
        "from_time": claim.from_time and to_micros(claim.from_time),
    }
