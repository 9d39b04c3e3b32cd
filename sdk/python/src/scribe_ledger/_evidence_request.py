"""Requests evidence, and checks that it answers the request."""

from dataclasses import asdict
from datetime import datetime, timedelta, timezone

from ._encoding import AsOf, KeyRange, check_time, format_time, from_micros, to_bytes, to_micros
from ._errors import StaleError, VerificationError, require
from ._evidence import MAX_EVIDENCE_BYTES, accept_statement
from ._proofs.claim import end_of
from ._proofs.evidence import RangeStatement, check_document
from ._proofs.query import Search
from ._proven_queries import ProofRequest, fetch_document, prove_current
from ._prover import Prover
from ._reads import Reads
from ._results import EvidenceClaim, EvidenceFile
from ._transport import Transport
from ._wire import Params, Request, build_target, parsing

# How far the ledger's clock may be behind the client's, in seconds.
_MAX_SKEW = 300.0


async def request_evidence(
    transport: Transport, prover: Prover | None, asked: EvidenceClaim
) -> EvidenceFile:
    """Return verified evidence. Without a prover, trust the key that the document names."""
    _check_arguments(asked)
    max_age = min(prover.max_age, _MAX_SKEW) if prover and prover.max_age else _MAX_SKEW
    recent = datetime.now(timezone.utc) - timedelta(seconds=max_age)
    written = prover.own.size if prover else 0
    keys = {name: to_bytes(getattr(asked, name), name) for name in ("prefix", "start", "end")}
    text = await _fetch(transport, "/v1/proof/evidence", asdict(asked) | keys)
    statement = check_document(text)
    if not isinstance(statement, RangeStatement):
        raise VerificationError("invalid proof: the evidence is that of a query, not of keys")
    is_open_ended = _check_answers(statement, asked, recent)
    if not prover:
        return accept_statement(text, statement, [statement.head.named_key])
    await prover.trust.accept(statement.head.chain.checkpoint)
    if is_open_ended:
        written = min(written, prover.own.size)  # A failover voids receipts.
        covers_writes = statement.after.seq >= written
        require(covers_writes, "the period omits a write for which the client has a receipt")
    return accept_statement(text, statement, prover.trust.keys.valid_at(datetime.now(timezone.utc)))


async def request_index_evidence(
    transport: Transport, prover: Prover | None, search: Search, values: bool, as_of: AsOf
) -> EvidenceFile:
    """Like `request_evidence`, for a query."""

    async def count_entries(as_of: AsOf) -> int:
        if prover:
            return (await prover.prove_size(as_of))[0]
        return (await Reads(transport).get_many([], as_of))[1].size

    if not isinstance(values, bool):
        raise TypeError("values must be True or False")
    if isinstance(as_of, datetime):
        as_of = await count_entries(as_of) - 1
    if as_of == -1:
        raise ValueError("as_of_time precedes the ledger's first entry")
    # A file cannot be extended with later entries, so its segments must cover the whole answer.
    size = (await prover.fetch_current()).size if prover else await count_entries(None)
    size = size if as_of is None else min(size, as_of + 1)
    request = ProofRequest(search, values, as_of)
    if not prover:
        text = await _fetch(transport, f"/v1/proof/index/{search.index}", request.params(size))
        statement = request.check(text, size)
        return accept_statement(text, statement, [statement.head.named_key])
    page, _ = await prove_current(prover, request, fetch_document, size)
    trusted = prover.trust.keys.valid_at(datetime.now(timezone.utc))
    return accept_statement(page.body.decode(), page.proof, trusted)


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
    is_at_bound = end == statement.after.micros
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
