"""The leaves that a proof shows of a chain of segments, and the gaps between them."""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from .._errors import require
from .chain import Chain, Segment
from .keyfilter import ShownFilter
from .record import PUT, SEGMENT, Record


class Run(NamedTuple):
    segment: Segment
    records: list[Record]
    ordinals: Sequence[int]
    filter: ShownFilter | None = None

    def has_gap_at(self, i: int) -> bool:
        """Report whether leaves are omitted just before record i, or after the last record."""
        ordinal = self.ordinals[i] if i < len(self.ordinals) else self.segment.size
        return ordinal != (self.ordinals[i - 1] + 1 if i else 0)


class ShownLeaves:
    def __init__(self, runs: list[Run]) -> None:
        self.runs = runs  # newest first
        self.records = [record for run in runs for record in run.records]
        self.entries = [run.segment.entry for run in runs]

    @cached_property
    def puts(self) -> dict[tuple[bytes, int], Record]:
        """The shown puts by their keys and seqs."""
        return {(record.key, record.seq): record for record in self.records if record.op == PUT}

    def gaps(self) -> Iterator[tuple[Record | None, Record | None]]:
        """Yield the shown records before and after each gap. None is an end of the segment."""
        for run in self.runs:
            pairs = zip([None, *run.records], [*run.records, None], strict=True)
            yield from (pair for i, pair in enumerate(pairs) if run.has_gap_at(i))

    def walk_versions(self, key: bytes, size: int) -> Iterator[Record | None]:
        """Yield a key's versions among the first size entries, newest first.

        A final None indicates a gap that may hide the next one.
        """
        for run in self.runs:
            if run.segment.first_seq >= size or (run.filter and run.filter.excludes(key)):
                continue
            i = bisect_left(run.records, (key, 1 - size), key=_position)
            while not run.has_gap_at(i):
                if i == len(run.records) or not run.records[i].is_version_of(key):
                    break
                yield run.records[i]
                i += 1
            else:
                yield None
                return

    def find_newest(self, key: bytes, size: int) -> Record | None:
        """Return a key's newest version in a complete chain. No gap may hide it."""
        for record in self.walk_versions(key, size):
            require(record, "the newest version of a key may be in a gap")
            return record
        return None


def take_leaves(chain: Chain) -> ShownLeaves:
    """Check a complete chain in the compact form."""
    runs = []
    for fields in chain.segments:
        segment = chain.take_segment(fields)
        runs.append(Run(segment, *segment.take_run(fields, compact=True)))
        fields.finish()
    chain.check_complete()
    return ShownLeaves(runs)


def _position(record: Record) -> tuple[bytes, int]:
    return (b"", record.seq) if record.op == SEGMENT else (record.key, -record.seq)
