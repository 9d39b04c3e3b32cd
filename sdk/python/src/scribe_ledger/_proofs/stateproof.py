"""State proofs, as defined in docs/reference/format/state-proof.md."""

from bisect import bisect_left
from collections.abc import Iterator
from functools import cached_property
from itertools import takewhile
from operator import attrgetter
from typing import NamedTuple

from .._encoding import KeyRange
from .._errors import VerificationError, require
from . import merkle
from .binary import Part, Proof, encode_runs
from .chain import Segment, parse_segment
from .envelope import SubjectClaim
from .keyfilter import FilterRecord, check_blocks, parse_filter_record
from .ranges import select_newest
from .record import SEGMENT, Record
from .shown import Run, ShownLeaves

type Opened = tuple[bytes, SubjectClaim]  # a checked value with its subject

_SEQ = attrgetter("seq")
_MAX_VIEW_ENTRIES = 4096  # which also bounds its runs


class _Known(NamedTuple):
    """An entry that is proven to be in the ledger."""

    record: Record
    segment: Segment | None
    filter: FilterRecord | None


class View:
    """Immutable. Valid only with checkpoints that are consistent with those that proved it."""

    def __init__(self, entries: dict[int, _Known] | None = None) -> None:
        self.entries = entries or {}  # by ascending seq
        self.runs = encode_runs(self.entries)

    def find_records(self, first: int, end: int) -> list[Record] | None:
        """Return the records from first to end, if the view has all of them."""
        return _find_records(self.entries, first, end)


class ShownEntries:
    """The entries and values of a proof. The caller trusts its checkpoint."""

    def __init__(self, proof: Proof, view: View) -> None:
        self.proof, self.size, self.checkpoint = proof, proof.size, proof.checkpoint
        is_covered = max(proof.size, proof.sorted) <= self.checkpoint.size
        require(is_covered, "the state exceeds the checkpoint")
        added = [_parse_entry(record, descriptor) for record, descriptor in proof.entries]
        seqs, leaves = [e.record.seq for e in added], [e.record.leaf for e in added]
        merkle.check_multi(leaves, seqs, self.checkpoint.size, proof.hashes, self.checkpoint.root)
        self._known = view.entries | dict(zip(seqs, added, strict=True)) if added else view.entries
        self.view = view  # for later requests

    def has_value(self, record: Record) -> bool:
        return record.seq in self.proof.values

    def open(self, record: Record) -> Opened | None:
        """Return the checked value of a record, unless the proof omits it."""
        if not (value := self.proof.values.get(record.seq)):
            return None
        envelope, name = record.envelope, value.subject.decode(errors="surrogateescape")
        claim = SubjectClaim(envelope.subject_id if envelope else None, name or None, value.salt)
        record.check_value(value.data, claim)
        return value.data, claim

    def _get_known(self, seq: int) -> _Known:
        require(seq in self._known and seq < self.checkpoint.size, f"entry {seq} is not proven")
        return self._known[seq]

    def _check_part(self, part: Part) -> Run:
        if not (segment := self._get_known(part.record_seq).segment):
            raise VerificationError("invalid proof: a part does not name a segment record")
        records, ordinals = list(part.leaves.values()), list(part.leaves)
        segment.check_records(records)
        leaves = [record.leaf for record in records]
        merkle.check_multi(leaves, ordinals, segment.size, part.hashes, segment.root)
        if not part.blocks:
            return Run(segment, records, ordinals)
        recorded = self._get_known(part.filter_seq).filter
        shown = check_blocks(segment, recorded, part.blocks, part.block_hashes)
        return Run(segment, records, ordinals, shown)


class ShownState(ShownEntries):
    """The first `size` entries, as far as a state proof shows them."""

    def __init__(self, proof: Proof, view: View) -> None:
        super().__init__(proof, view)
        if (tail := _find_records(self._known, proof.sorted, proof.size)) is None:
            raise VerificationError("invalid proof: an entry of the tail is missing")
        self.tail = tail
        self._rest = proof.sorted  # the number of entries before the parts
        self.leaves = ShownLeaves([self._check_part(part) for part in proof.parts])
        for segment, *_ in self.leaves.runs:
            require(segment.last_seq + 1 == self._rest, "the segments are not contiguous")
            self._rest = segment.first_seq
        self.view = self._prune() if proof.entries else view

    def check_complete(self) -> None:
        require(self._rest == 0, "the segments do not reach the start of the ledger")

    def find_newest(self, key: bytes) -> Record | None:
        for record in self._walk_versions(key):
            require(record, "the proof does not show the newest version of the key")
            return record
        return None

    def find_following(self) -> list[Record]:
        """Return the consecutive entries after the state, as far as the proof shows them."""
        seqs = takewhile(self._known.__contains__, range(self.size, self.checkpoint.size))
        return [self._known[seq].record for seq in seqs]

    def find_versions(self, key: bytes) -> tuple[list[Record], bool]:
        """Return a key's newest versions, newest first, and whether those are all."""
        steps = list(self._walk_versions(key))
        versions = [record for record in steps if record]
        require(versions or not steps, "the proof does not show the newest version of the key")
        return versions, len(versions) == len(steps)

    def find_range(self, keys: KeyRange, reverse: bool) -> tuple[KeyRange, list[Record]]:
        """Return the proven span of the only requested range, and its keys' newest versions."""
        require(len(self.proof.spans) == 1, "the proof does not have one span")
        span = self.proof.spans[0]
        require(not span.is_empty, "the span is empty")
        is_inside = span.start >= keys.start and (not keys.end or b"" < span.end <= keys.end)
        require(is_inside, "the span exceeds the range")
        is_next = span.end == keys.end if reverse else span.start == keys.start
        require(is_next, "the span does not continue the range")
        self.check_complete()
        leaves = ShownLeaves([run for run in self.leaves.runs if run.segment.first_seq < self.size])
        is_harmless = all(_is_harmless(a, b, span, self.size) for a, b in leaves.gaps())
        require(is_harmless, "keys of the range may be missing in a gap")
        versions = (record for record in leaves.records + self.tail if record.seq < self.size)
        return span, select_newest(versions, span)

    def _walk_versions(self, key: bytes) -> Iterator[Record | None]:
        """Yield the versions, newest first. None indicates that older ones may exist."""
        yield from reversed(self._tail_by_key.get(key, ()))
        yield from self.leaves.walk_versions(key, self.size)
        if self._rest:
            yield None

    @cached_property
    def _tail_by_key(self) -> dict[bytes, list[Record]]:
        by_key: dict[bytes, list[Record]] = {}
        for record in self.tail:
            if record.op != SEGMENT:
                by_key.setdefault(record.key, []).append(record)
        return by_key

    def _prune(self) -> View:
        """Drop the entries that have left the tail, and the records of replaced trees."""
        current = {run.segment.identity for run in self.leaves.runs}

        def is_useful(entry: _Known) -> bool:
            tree = (
                entry.segment.identity if entry.segment else entry.filter and entry.filter.segment
            )
            is_current = bool(tree and (tree in current or tree[1] < self._rest))
            return is_current or entry.record.seq >= self.proof.sorted

        seqs = sorted(seq for seq, entry in self._known.items() if is_useful(entry))
        return View({seq: self._known[seq] for seq in seqs[-_MAX_VIEW_ENTRIES:]})


class StateBeforeWrites:
    """The state before a run of writes, with the proven entries that follow it."""

    def __init__(self, state: ShownState) -> None:
        self._state = state
        following = state.find_following()
        self.sizes = range(state.size, state.size + len(following) + 1)  # those that it decides
        self._versions: dict[bytes, list[Record]] = {}
        for record in following:
            if record.op != SEGMENT:
                self._versions.setdefault(record.key, []).append(record)

    def find_before(self, key: bytes, size: int) -> Record | None:
        """Return the newest version of a key among the first size entries."""
        versions = self._versions.get(key, [])
        count = bisect_left(versions, size, key=_SEQ)
        return versions[count - 1] if count else self._state.find_newest(key)


def _parse_entry(record: Record, descriptor: bytes) -> _Known:
    segment = parse_segment(record, descriptor) if record.op == SEGMENT else None
    return _Known(record, segment, parse_filter_record(record))


def _find_records(known: dict[int, _Known], first: int, end: int) -> list[Record] | None:
    records = [known[seq].record for seq in takewhile(known.__contains__, range(first, end))]
    return records if first + len(records) >= end else None


def _is_harmless(a: Record | None, b: Record | None, span: KeyRange, size: int) -> bool:
    """Report whether the leaves between a and b cannot be the newest version of a key in span."""
    if b and (b.is_before(span.start) or (b.key == span.start and b.seq >= size)):
        return True
    if not a or a.op == SEGMENT:
        return False
    if a.is_system or (span.end and a.key >= span.end):
        return True
    if b and b.is_version_of(a.key) and b.seq >= size:
        return True
    return a.seq < size and (a.key + b"\x00" == span.end or bool(b and b.is_version_of(a.key)))
