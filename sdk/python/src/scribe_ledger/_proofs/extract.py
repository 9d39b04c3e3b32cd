"""Extract records, as defined in docs/reference/format/extract.md."""

from base64 import urlsafe_b64encode
from itertools import pairwise

from .._encoding import KeyRange
from .._errors import require
from .._results import Checkpoint
from . import merkle
from .binary import Reader
from .document import Document, decode_base64
from .erasure import take_included
from .record import DELETE, Record, parse_record

VERSIONS, PERIOD, QUERY = 1, 2, 3

Prefixes = tuple[bytes, ...]  # empty for all keys

_KEY_PREFIX = b"~scribe-extract/"
_FLAGS = {VERSIONS: 0, PERIOD: 1, QUERY: 7}
_MAX_PREFIXES, _MAX_FIELDS = 32, 8
_MALFORMED = "an extract record is malformed"


class Extract:
    """A recorded selection. An audit ignores a malformed record, so parsing must be strict."""

    def __init__(self, record: Record, kind: int) -> None:
        self.record, self.kind = record, kind
        reader = Reader(data := _decode_key(record))
        version, found, flags = reader.take(3)
        require((version, found) == (1, kind), "the extract is of another kind")
        self.history, self.reverse, self.exact = (bool(flags & bit) for bit in (1, 2, 4))
        reader.take(16)  # the nonce
        self.prefixes = _take_list(reader, _MAX_PREFIXES)
        self.bounds = KeyRange(reader.take_bytes(), reader.take_bytes())
        self.first, self.size = reader.take_uint(), reader.take_uint()
        self.since, self.until = _take_time(reader), _take_time(reader)
        self.count, self.root = reader.take_uint(), reader.take(32)
        if kind == QUERY:
            self.index, self.definition = reader.take_bytes(), reader.take(32)
            self.eq = _take_list(reader, _MAX_FIELDS)
            self.from_, self.to = reader.take_bytes(), reader.take_bytes()
            self.supplement, self.uncovered = reader.take_uint(), reader.take_uint()
            require(self.first == 0 and (self.supplement or not self.exact), _MALFORMED)
        is_valid = (
            reader.offset == len(data)
            and not flags & ~_FLAGS[kind]
            and all(self.prefixes)
            and all(a < b and not b.startswith(a) for a, b in pairwise(self.prefixes))
            and self.first + self.count <= self.size <= record.seq
            and (kind == PERIOD or self.since == 0)
            and (kind != VERSIONS or self.bounds == KeyRange())
        )
        require(is_valid, _MALFORMED)

    def check_candidates(self, records: list[Record]) -> None:
        require(all(map(self._is_candidate, records)), "a record is outside its extract")

    def covers(self, keys: KeyRange, own: Prefixes = ()) -> bool:
        """Report whether the prefixes have every key of a range that is also within own."""
        parts = (KeyRange.of(prefix, keys.start, keys.end) for prefix in own or [b""])
        return not self.prefixes or all(p.is_empty or self._covers_whole(p) for p in parts)

    def _covers_whole(self, keys: KeyRange) -> bool:
        start = keys.start
        for prefix in self.prefixes:  # Adjacent prefixes can cover a range together.
            if start.startswith(prefix):
                start = KeyRange.of(prefix, b"", b"").end
                if not start or start not in keys:
                    return True
        return False

    def _is_candidate(self, r: Record) -> bool:
        if self.kind == PERIOD and not (
            r.key in self.bounds and self.since <= r.micros < self.until
        ):
            return False
        return r.is_client and self.first <= r.seq < self.size and has_key(self.prefixes, r.key)


def has_key(prefixes: Prefixes, key: bytes) -> bool:
    return not prefixes or key.startswith(prefixes)


def take_extract(document: Document, under: Checkpoint, kind: int) -> tuple[Extract, list[Record]]:
    """Check the extract of an evidence file. Return it with all its records."""
    extract = Extract(take_included(document.take("extract", Document), under), kind)
    records = [parse_record(decode_base64(text)) for text in document.take_list("leaves", str)]
    root = merkle.root_of([record.leaf for record in records]) if records else merkle.EMPTY_HASH
    is_whole = (len(records), root) == (extract.count, extract.root)
    require(is_whole, "the records are not those of the extract")
    extract.check_candidates(records)
    return extract, records


def _decode_key(record: Record) -> bytes:
    is_own = record.op == DELETE and record.principal == b":filter"
    require(is_own and record.key.startswith(_KEY_PREFIX), "the entry is not an extract record")
    text = record.key.removeprefix(_KEY_PREFIX)
    standard = text.decode(errors="replace").replace("-", "+").replace("_", "/")
    data = decode_base64(standard + "=" * (-len(text) % 4))
    require(urlsafe_b64encode(data).rstrip(b"=") == text, _MALFORMED)
    return data


def _take_list(reader: Reader, limit: int) -> tuple[bytes, ...]:
    items = tuple(reader.take_bytes() for _ in reader.take_count())
    require(len(items) <= limit, _MALFORMED)
    return items


def _take_time(reader: Reader) -> int:
    return int.from_bytes(reader.take(8), "big", signed=True)
