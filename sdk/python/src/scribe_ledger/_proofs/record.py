"""Canonical records, as defined in docs/reference/format/record.md."""

import re
import struct
from datetime import datetime
from hashlib import sha256
from typing import NamedTuple

from .._encoding import MAX_KEY_BYTES, AsOf, decode_key, from_micros, to_micros
from .._errors import ProtocolError, VerificationError, require
from .._results import Entry, Proven
from .merkle import EMPTY_HASH, leaf_hash

PUT, DELETE, SEGMENT = 1, 2, 3
MAX_RECORD_BYTES = 4668

# All index entries have this key prefix and this principal.
INDEX_ROOT, INDEX_PRINCIPAL = b"\xff" * 12, ":index"

_HEAD = struct.Struct(">BBQqH")
_TAIL = struct.Struct(">Q32s")
_ZERO_HASH = bytes(32)
_SEGMENT_ID = re.compile(rb"([0-9a-f]{16})-([0-9a-f]{16})")


class Record(NamedTuple):
    op: int
    seq: int
    micros: int
    key: bytes
    content_type: bytes
    principal: bytes
    size: int
    digest: bytes
    leaf: bytes

    @property
    def is_index(self) -> bool:
        """Whether the entry belongs to the indexes. Such entries sort after all keys of clients."""
        return self.key.startswith(INDEX_ROOT) and self.principal == INDEX_PRINCIPAL.encode()

    @property
    def is_client(self) -> bool:
        """Whether the entry is a put or delete that does not belong to the indexes."""
        return self.op != SEGMENT and not self.is_index

    def is_before(self, key: bytes) -> bool:
        """Report whether the record sorts before all versions of key in a segment."""
        return self.op == SEGMENT or self.key < key

    def is_version_of(self, key: bytes) -> bool:
        return self.op != SEGMENT and self.key == key

    def is_within(self, as_of: AsOf) -> bool:
        """Report whether the record was written at or before a seq or time."""
        if isinstance(as_of, datetime):
            return self.micros <= to_micros(as_of)
        return as_of is None or self.seq <= as_of

    def check_value(self, value: bytes) -> None:
        require(self.op == PUT, "the entry has no value")
        require(len(value) == self.size, "the value does not have the size in its record")
        require(sha256(value).digest() == self.digest, "the value does not match its record")

    def to_entry(self, value: bytes | None, proven: Proven | None) -> Entry:
        try:
            time = from_micros(self.micros)
        except OverflowError:
            raise ProtocolError(f"the time of entry {self.seq} does not fit a datetime") from None
        return Entry(
            decode_key(self.key),
            self.seq,
            time,
            value,
            self.size,
            self.op == DELETE,
            self.content_type.decode(errors="replace"),
            self.principal.decode(errors="replace"),
            f"{self.seq}-{self.leaf[:8].hex()}",
            proven,
            self.digest,
        )


def parse_record(data: bytes) -> Record:
    try:
        version, op, seq, micros, key_size = _HEAD.unpack_from(data)
        key_end = _HEAD.size + key_size
        type_end = key_end + 1 + data[key_end]
        principal_end = type_end + 1 + data[type_end]
        size, digest = _TAIL.unpack_from(data, principal_end)
    except (struct.error, IndexError):
        raise VerificationError("invalid proof: a record is truncated") from None
    require(version == 1, "a record has an unknown format version")
    require(PUT <= op <= SEGMENT, "a record has an unknown op")
    require(0 < key_size <= MAX_KEY_BYTES, "a record has an invalid key length")
    require(len(data) == principal_end + _TAIL.size, "a record has trailing bytes")
    require(digest != _ZERO_HASH if size else digest == EMPTY_HASH, "a value hash is invalid")
    if op == DELETE:
        require(size == 0, "a tombstone has a value")
    elif op == SEGMENT:
        require(principal_end == key_end + 2, "a segment record has a content type or principal")
        require(size == 56, "the value of a segment record is not a descriptor")
        seqs = _SEGMENT_ID.fullmatch(data, _HEAD.size, key_end)
        require(seqs and seqs[1] <= seqs[2], "the key of a segment record is not a segment id")
    key, content_type = data[_HEAD.size : key_end], data[key_end + 1 : type_end]
    principal = data[type_end + 1 : principal_end]
    return Record(op, seq, micros, key, content_type, principal, size, digest, leaf_hash(data))


def compute_leaf(
    op: int,
    seq: int,
    micros: int,
    key: bytes,
    content_type: bytes,
    principal: bytes,
    size: int,
    digest: bytes,
) -> bytes:
    """Return the leaf hash of the record with these fields."""
    head, tail = _HEAD.pack(1, op, seq, micros, len(key)), _TAIL.pack(size, digest)
    fields = head, key, len(content_type), content_type, len(principal), principal, tail
    return leaf_hash(b"%b%b%c%b%c%b%b" % fields)
