"""The chain of sorted segments on which newest-version, history and range proofs are built."""

import struct
from collections.abc import Sequence
from dataclasses import dataclass
from hashlib import sha256
from itertools import pairwise
from typing import NamedTuple

from .._errors import require
from .._results import Checkpoint
from . import merkle
from .document import Document
from .note import parse_checkpoint
from .record import SEGMENT, Record

DESCRIPTOR = struct.Struct(">QQQ32s")


@dataclass(slots=True)
class Page:
    """The versions that a proof selects among the first as_of entries."""

    checkpoint: Checkpoint
    as_of: int
    records: list[Record]


class Segment(NamedTuple):
    first_seq: int
    last_seq: int
    size: int
    root: bytes
    entry: Record  # records the segment

    @property
    def identity(self) -> tuple[int, int, bytes]:
        return self.first_seq, self.last_seq, self.root

    def overlaps(self, other: Segment) -> bool:
        return self.first_seq <= other.last_seq and other.first_seq <= self.last_seq

    def check_seq(self, record: Record) -> None:
        require(self.first_seq <= record.seq <= self.last_seq, "a record is outside its segment")

    def check_records(self, records: list[Record]) -> None:
        for record in records:
            self.check_seq(record)
        require(all(_is_ordered(a, b) for a, b in pairwise(records)), "records are out of order")

    def take_run(self, fields: Document, *, compact: bool) -> tuple[list[Record], Sequence[int]]:
        """Check the records that a proof shows of the segment. Return them with their ordinals."""
        records = fields.take_records()
        self.check_records(records)
        leaves = [record.leaf for record in records]
        if compact:
            ordinals, hashes = fields.take_list("ordinals", int), fields.take_hashes("hashes")
            merkle.check_multi(leaves, ordinals, self.size, hashes, self.root)
            return records, ordinals
        first = fields.take("first", int)
        merkle.check_run(leaves, first, self.size, take_paths(fields), self.root)
        return records, range(first, first + len(records))


class Chain:
    """Checks the segments of a proof from the newest on. They cover the seqs from rest to as_of."""

    def __init__(self, proof: Document) -> None:
        self.checkpoint = parse_checkpoint(proof.take("checkpoint", str))
        self.as_of = self.rest = proof.take("as_of", int)
        self.segments = proof.take_list("segments", Document)
        require(self.as_of <= self.checkpoint.size, "as_of exceeds the checkpoint")

    def take_segment(self, fields: Document) -> Segment:
        entry, descriptor = fields.take("entry", Document), fields.take_base64("value")
        record, index = entry.take_record(), entry.take("index", int)
        path = entry.take_hashes("proof")
        entry.finish()
        segment = parse_segment(record, descriptor)
        require(record.seq == index, "the index is not the seq of the segment record")
        merkle.check_inclusion(record.leaf, index, self.checkpoint.size, path, self.checkpoint.root)
        require(segment.last_seq + 1 == self.rest, "the segments are not contiguous")
        self.rest = segment.first_seq
        return segment

    def check_complete(self) -> None:
        require(self.rest == 0, "the segments do not reach the start of the ledger")


def parse_segment(record: Record, descriptor: bytes) -> Segment:
    """Check a descriptor against its segment record."""
    require(len(descriptor) == DESCRIPTOR.size, "a segment descriptor is malformed")
    first, last, size, root = DESCRIPTOR.unpack(descriptor)
    require(record.op == SEGMENT, "a segment is not recorded by a segment record")
    # Unreachable: parse_record accepts only a segment record whose size is DESCRIPTOR.size.
    require(record.size == len(descriptor), "a segment record has the wrong value length")
    require(record.digest == sha256(descriptor).digest(), "a descriptor is not the recorded one")
    require(record.key == b"%016x-%016x" % (first, last), "a segment record has the wrong key")
    require(first <= last < record.seq, "a segment is recorded before its entries")
    require(size == last - first + 1, "the size of a segment contradicts its seqs")
    return Segment(first, last, size, root, record)


def take_paths(fields: Document) -> tuple[list[bytes], list[bytes]]:
    return fields.take_hashes("first_proof"), fields.take_hashes("last_proof")


def _is_ordered(a: Record, b: Record) -> bool:
    if SEGMENT in (a.op, b.op):
        return a.op == SEGMENT and (b.op != SEGMENT or a.seq < b.seq)
    return a.key < b.key or (a.key == b.key and a.seq > b.seq)
