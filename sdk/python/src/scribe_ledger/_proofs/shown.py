"""The leaves that a proof shows of a complete chain of segments, and the gaps between them."""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from .._errors import require
from .chain import Chain, Segment
from .record import PUT, SEGMENT, Record


class _Run(NamedTuple):
    segment: Segment
    records: list[Record]
    ordinals: Sequence[int]

    def has_gap_at(self, i: int) -> bool:
        """Report whether leaves are omitted just before record i, or after the last record."""
        ordinal = self.ordinals[i] if i < len(self.ordinals) else self.segment.size
        return ordinal != (self.ordinals[i - 1] + 1 if i else 0)


class ShownLeaves:
    def __init__(self, chain: Chain) -> None:
        self._runs: list[_Run] = []
        for fields in chain.segments:
            segment = chain.take_segment(fields)
            self._runs.append(_Run(segment, *segment.take_run(fields, compact=True)))
            fields.finish()
        chain.check_complete()
        self.records = [record for run in self._runs for record in run.records]
        self.entries = [run.segment.entry for run in self._runs]

    @cached_property
    def puts(self) -> dict[tuple[bytes, int], Record]:
        """The shown puts by their keys and seqs."""
        return {(record.key, record.seq): record for record in self.records if record.op == PUT}

    def gaps(self) -> Iterator[tuple[Record | None, Record | None]]:
        """Yield the shown records before and after each gap. None is an end of the segment."""
        for run in self._runs:
            pairs = zip([None, *run.records], [*run.records, None], strict=True)
            yield from (pair for i, pair in enumerate(pairs) if run.has_gap_at(i))

    def find_newest(self, key: bytes, size: int) -> Record | None:
        """Return a key's newest version among the first size entries. No gap may hide it."""
        for run in self._runs:
            if run.segment.first_seq < size:
                i = bisect_left(run.records, (key, 1 - size), key=_position)
                require(not run.has_gap_at(i), "the newest version of a key may be in a gap")
                if i < len(run.records) and run.records[i].is_version_of(key):
                    return run.records[i]
        return None


def _position(record: Record) -> tuple[bytes, int]:
    return (b"", record.seq) if record.op == SEGMENT else (record.key, -record.seq)
