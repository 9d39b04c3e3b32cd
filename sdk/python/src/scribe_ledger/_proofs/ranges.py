"""Range proofs, in the default and the compact form."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from .._encoding import KeyRange
from .._errors import require
from .chain import Chain, Page
from .document import Document, parse_document
from .record import SEGMENT, Record


@dataclass(slots=True)
class RangePage(Page):
    """A page with the newest version of each of its keys, in key order, including tombstones."""

    keys: KeyRange
    cursor: str | None  # of the page that starts at keys.end


def check_range(
    data: bytes | str, keys: KeyRange, at_least: int = 0, at_most: int | None = None
) -> RangePage:
    """Check the first page of keys, as of between at_least and at_most entries."""
    proof = parse_document(data)
    covered, cursor = _take_bounds(proof, keys)
    chain = Chain(proof)
    proof.finish()
    require(chain.as_of >= at_least, "the proof covers too few entries")
    as_of = chain.as_of if at_most is None else min(chain.as_of, at_most)
    require(as_of > 0 or cursor is None, "a proof of no entries has a next page")
    shown: list[Record] = []
    for fields in chain.segments:
        segment = chain.take_segment(fields)
        records, ordinals = segment.take_run(fields, compact="ordinals" in fields)
        fields.finish()
        _check_nothing_missing(records, ordinals, segment.size, covered, as_of)
        shown += records
    chain.check_complete()
    newest = select_newest((record for record in shown if record.seq < as_of), covered)
    return RangePage(chain.checkpoint, as_of, newest, covered, cursor)


def select_newest(records: Iterable[Record], keys: KeyRange) -> list[Record]:
    """Return the newest version of each key of the range, in key order."""
    versions = (record for record in records if record.is_client and record.key in keys)
    newest = {record.key: record for record in sorted(versions, key=lambda record: record.seq)}
    return [newest[key] for key in sorted(newest)]


def _take_bounds(proof: Document, keys: KeyRange) -> tuple[KeyRange, str | None]:
    start, end = proof.take_key("start"), b""
    require(start == keys.start, "the page has the wrong start")
    if proof.has_key("end"):
        end = proof.take_key("end")
        require(end > start, "the page ends before it starts")
    if "next" not in proof:
        require(end == keys.end, "the last page has the wrong end")
        return KeyRange(start, end), None
    cursor = proof.take("next", str)
    require(cursor, "next is empty")
    require(end, "a page with a next page has no end")
    require(not keys.end or end < keys.end, "a page with a next page reaches the end of the range")
    return KeyRange(start, end), cursor


def _check_nothing_missing(
    records: list[Record], ordinals: Sequence[int], size: int, keys: KeyRange, as_of: int
) -> None:
    """Check that no omitted leaf of a segment can be the newest version of one of the keys."""
    first, last = records[0], records[-1]
    if ordinals[0] > 0:
        is_too_new = first.key == keys.start and first.seq >= as_of
        require(first.is_before(keys.start) or is_too_new, "keys may be missing on the left")
    if ordinals[-1] < size - 1 and not last.is_system:
        require(keys.end, "keys may be missing at the end of an unbounded range")
        require(last.op != SEGMENT, "keys may be missing after a segment record")
        is_last_key = last.key + b"\x00" == keys.end and last.seq < as_of
        require(last.key >= keys.end or is_last_key, "keys may be missing on the right")
    for i in range(1, len(records)):
        if ordinals[i] != ordinals[i - 1] + 1:
            a, b = records[i - 1], records[i]
            require(a.is_version_of(b.key), "keys may be missing in a gap")
            require(a.seq < as_of or b.seq >= as_of, "the newest version may be in a gap")
