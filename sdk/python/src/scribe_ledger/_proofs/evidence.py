"""Evidence documents: the records of a key range and a period, with proof that none is missing."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

from .._encoding import KeyRange, to_micros
from .._errors import require
from .._results import EvidenceClaim
from .chain import Chain
from .claim import describe_claim, end_of, take_claim
from .document import Document, parse_document
from .erasure import check_erasures, take_included
from .extract import PERIOD, take_extract
from .query import QueryStatement, check_query
from .ranges import select_newest
from .record import PUT, Record
from .statement import Head, Statement, take_rows


@dataclass(slots=True)
class RangeStatement(Statement):
    claim: EvidenceClaim
    size: int  # no entry from this seq on is in the period
    after: Record | None  # proves that, unless an extract does


class _Scope:
    """A claim in the form that its rules need."""

    def __init__(self, claim: EvidenceClaim) -> None:
        self.keys = KeyRange.of(claim.prefix, claim.start, claim.end)
        self.history = claim.history
        self._from = to_micros(claim.from_time) if claim.from_time else -math.inf
        self._end = math.inf if (end := end_of(claim)) is None else end

    def is_early(self, record: Record) -> bool:
        return record.micros < self._from

    def is_late(self, record: Record) -> bool:
        return record.micros >= self._end

    def select(self, records: list[Record]) -> list[Record]:
        """Return the records that a document must list, in their order."""
        timely = (r for r in records if not self.is_early(r) and not self.is_late(r))
        if not self.history:
            return [record for record in select_newest(timely, self.keys) if record.op == PUT]
        versions = (r for r in timely if r.is_client and r.key in self.keys)
        return sorted(versions, key=lambda record: record.seq)


def check_document(text: str) -> RangeStatement | QueryStatement:
    """Check a document under the key that it names. The caller must decide whether to trust it."""
    document = parse_document(text)
    head = Head(document)
    if head.is_query:
        require("page" not in document, "the file is only one page of a query")
        return check_query(document, head)
    claim, chain = take_claim(document.take("claim", Document)), head.chain
    head.check_id(describe_claim(claim), "keys, period")
    if not chain:
        return _check_extract(document, head, claim)

    scope = _Scope(claim)
    leaves: list[Record] = []
    for fields in chain.segments:
        segment = chain.take_segment(fields)
        records, ordinals = segment.take_run(fields, compact=True)
        fields.finish()
        _check_nothing_missing(records, ordinals, segment.size, scope)
        leaves += records
    bounds = _take_bounds(document, chain, scope)
    rows = take_rows(document, scope.select(leaves), claim.values)
    rows = check_erasures(document, rows, chain.checkpoint)
    document.finish()

    revealed = [record for record in leaves + bounds if record.is_client]
    neighbors = sorted({record.key for record in revealed if record.key not in scope.keys})
    others = len({record.seq for record in revealed if record.key in scope.keys}) - len(rows)
    return RangeStatement(head, rows, neighbors, others, claim, bounds[0].seq, bounds[0])


def _check_extract(document: Document, head: Head, claim: EvidenceClaim) -> RangeStatement:
    scope, since = _Scope(claim), to_micros(claim.from_time) if claim.from_time else -(1 << 63)
    x, leaves = take_extract(document, head.checkpoint, PERIOD)
    claimed = (), scope.keys, since, end_of(claim), claim.history
    is_claimed = (x.prefixes, x.bounds, x.since, x.until, x.history) == claimed
    require(is_claimed, "the extract has other keys or another period than the claim")
    selected = scope.select(leaves)
    is_result = leaves == sorted(set(selected), key=lambda record: (record.key, -record.seq))
    require(is_result, "the records of the extract are not a result in key order")
    rows = take_rows(document, selected, claim.values)
    rows = check_erasures(document, rows, head.checkpoint)
    document.finish()
    return RangeStatement(head, rows, [], 0, claim, x.size, None)


def _take_bounds(document: Document, chain: Chain, scope: _Scope) -> list[Record]:
    """Check that all entries which the chain does not cover are outside the period.

    This follows from one entry at each end, because times never decrease. Return these entries,
    the later one first.
    """
    after = take_included(document.take("after", Document), chain.checkpoint)
    is_closed = after.seq <= chain.as_of and scope.is_late(after)
    require(is_closed, "records may be missing at the end of the period")
    if chain.rest == 0:
        require("before" not in document, "the start of the period has a needless bound")
        return [after]
    problem = "records may be missing at the start of the period"
    require("before" in document, problem)
    before = take_included(document.take("before", Document), chain.checkpoint)
    require(before.seq + 1 >= chain.rest and scope.is_early(before), problem)
    return [after, before]


def _check_nothing_missing(
    records: list[Record], ordinals: Sequence[int], size: int, scope: _Scope
) -> None:
    """Check that no omitted leaf of a segment can belong to the result."""
    start, end = scope.keys.start, scope.keys.end
    require(ordinals[0] == 0 or records[0].is_before(start), "keys may be missing on the left")
    ends_late = records[-1].is_system or (end and not records[-1].is_before(end))
    require(ordinals[-1] == size - 1 or ends_late, "keys may be missing on the right")
    for i in range(1, len(records)):
        if ordinals[i] != ordinals[i - 1] + 1:
            newer, older = records[i - 1], records[i]
            require(newer.is_version_of(older.key), "keys may be missing in a gap")
            is_superseded = not scope.history and not scope.is_late(newer)
            is_irrelevant = scope.is_late(older) or scope.is_early(newer) or is_superseded
            require(is_irrelevant, "versions of a key may be missing in a gap")
