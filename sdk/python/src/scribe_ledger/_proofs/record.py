"""Canonical records, as defined in docs/reference/format/record.md."""

import re
import struct
from datetime import datetime
from hashlib import sha256
from typing import NamedTuple

from .._encoding import MAX_KEY_BYTES, AsOf, decode_key, from_micros, to_micros
from .._errors import ProtocolError, VerificationError, require
from .._results import Batch, Entry, Proven
from .envelope import NO_SUBJECT, Envelope, SubjectClaim, parse_envelope
from .merkle import EMPTY_HASH, leaf_hash

PUT, DELETE, SEGMENT = 1, 2, 3

# All system entries have this key prefix and one of these principals.
SYSTEM_ROOT = b"\xff" * 12
INDEX_PRINCIPAL, ERASURE_PRINCIPAL = SYSTEM_PRINCIPALS = ":index", ":erasure"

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
    def is_system(self) -> bool:
        """Whether the ledger wrote the entry for itself. It sorts after all keys of clients."""
        is_reserved = self.key.startswith(SYSTEM_ROOT)
        return is_reserved and self.principal.decode(errors="replace") in SYSTEM_PRINCIPALS

    @property
    def is_index(self) -> bool:
        return self.is_system and self.principal == INDEX_PRINCIPAL.encode()

    @property
    def is_client(self) -> bool:
        """Whether the entry is a put or delete other than a system entry."""
        return self.op != SEGMENT and not self.is_system

    @property
    def envelope(self) -> Envelope | None:
        return parse_envelope(self.content_type)

    @property
    def plain_type(self) -> bytes:
        """The content type that the value was written with."""
        return (self.envelope or self).content_type

    @property
    def time(self) -> datetime:
        try:
            return from_micros(self.micros)
        except OverflowError:
            raise ProtocolError(f"the time of entry {self.seq} does not fit a datetime") from None

    @property
    def position(self) -> str:
        return format_position(self.seq, self.leaf)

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

    def check_subject_id(self, subject_id: str | None) -> Envelope | None:
        """Check that a response names the subject of the record, if any. Return the envelope."""
        envelope = self.envelope
        is_same = subject_id == (envelope.subject_id if envelope else None)
        require(is_same, "the subject of an entry does not match its record")
        return envelope

    def compute_preamble(self, claim: SubjectClaim) -> bytes:
        """Return the bytes that precede the value in the hash that the record commits to."""
        if not self.check_subject_id(claim.id):
            require(claim == NO_SUBJECT, "a plain value has a subject")
            return b""
        require(not claim.erased, "an erased entry has a value")
        salt, name = claim.open()
        return b"%b%c%b" % (salt, len(name), name)

    def check_digest(self, size: int, digest: bytes) -> None:
        """Check the size of a value, and the hash of its preamble and the value."""
        require(self.op == PUT, "the entry has no value")
        require(size == self.size, "the value does not have the size in its record")
        expected = envelope.commitment if (envelope := self.envelope) else self.digest
        require(digest == expected, "the value does not match its record")

    def check_value(self, value: bytes, claim: SubjectClaim = NO_SUBJECT) -> None:
        self.check_digest(len(value), sha256(self.compute_preamble(claim) + value).digest())

    def to_entry(
        self,
        value: bytes | None,
        proven: Proven | None,
        claim: SubjectClaim = NO_SUBJECT,
        default_type: str = "",
        batch: Batch | None = None,
    ) -> Entry:
        """Return the entry, with a value and a claim that have been checked."""
        envelope = self.envelope
        return Entry(
            decode_key(self.key),
            self.seq,
            self.time,
            value,
            self.size,
            self.op == DELETE,
            (envelope or self).content_type.decode(errors="replace") or default_type,
            self.principal.decode(errors="replace"),
            self.position,
            proven,
            self.digest,
            claim.name,
            envelope.subject_id if envelope else None,
            claim.erased,
            batch=batch,
            expired=claim.expired,
        )


def format_position(seq: int, leaf: bytes) -> str:
    """Return the position after the entry with a leaf hash."""
    return f"{seq}-{leaf[:8].hex()}"


def parse_record(data: bytes) -> Record:
    try:
        version, op, seq, micros, key_size = _HEAD.unpack_from(data)
        key_end = _HEAD.size + key_size
        type_end = key_end + 1 + data[key_end]
        principal_end = type_end + 1 + data[type_end]
        size, digest = _TAIL.unpack_from(data, principal_end)
    except struct.error, IndexError:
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
