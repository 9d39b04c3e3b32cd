"""The extract records of evidence files, as defined in docs/reference/format/extract.md."""

from base64 import urlsafe_b64encode

from .._encoding import KeyRange
from .._errors import require
from .._results import Checkpoint
from . import merkle
from .binary import Reader
from .document import Document, decode_base64
from .erasure import take_included
from .prefixes import has_key, take_prefixes
from .record import DELETE, Record, parse_record

PERIOD, QUERY = 2, 3

_KEY_PREFIX = b"~scribe-extract/"
_FLAGS = {PERIOD: 1, QUERY: 7}
_MAX_FIELDS = 8
_MALFORMED = "an extract record is malformed"


class Extract:
    """A recorded selection. An audit ignores a malformed record, so parsing must be strict."""

    def __init__(self, record: Record, kind: int) -> None:
        self.record, self.kind = record, kind
        reader = Reader(_decode_key(record))
        version, found, flags = reader.take(3)
        require((version, found) == (1, kind), "the extract is of another kind")
        self.history, self.reverse, self.exact = (bool(flags & bit) for bit in (1, 2, 4))
        nonce = reader.take(16)
        self.prefixes = take_prefixes(reader)
        self.bounds = KeyRange(reader.take_bytes(), reader.take_bytes())
        self.first, self.size = reader.take_uint(), reader.take_uint()
        self.since, self.until = _take_time(reader), _take_time(reader)
        self.count, self.root = reader.take_uint(), reader.take(32)
        if kind == QUERY:
            self.index, self.definition = reader.take_bytes(), reader.take(32)
            self.eq = reader.take_list(_MAX_FIELDS)
            self.from_, self.to = reader.take_bytes(), reader.take_bytes()
            self.supplement, self.uncovered = reader.take_uint(), reader.take_uint()
            self.only_erased = self.uncovered > 0 and nonce.endswith(b"erased")
            require(self.first == 0 and (self.supplement or not self.exact), _MALFORMED)
        reader.finish()
        require(not flags & ~_FLAGS[kind] and (kind == PERIOD or self.since == 0), _MALFORMED)
        require(self.first + self.count <= self.size <= record.seq, _MALFORMED)

    def is_candidate(self, r: Record) -> bool:
        if self.kind == PERIOD and not (
            r.key in self.bounds and self.since <= r.micros < self.until
        ):
            return False
        return r.is_client and self.first <= r.seq < self.size and has_key(self.prefixes, r.key)


def take_extract(document: Document, under: Checkpoint, kind: int) -> tuple[Extract, list[Record]]:
    """Check the extract of an evidence file. Return it with all its records."""
    extract = Extract(take_included(document.take("extract", Document), under), kind)
    records = [parse_record(decode_base64(text)) for text in document.take_list("leaves", str)]
    root = merkle.root_of([record.leaf for record in records]) if records else merkle.EMPTY_HASH
    is_whole = (len(records), root) == (extract.count, extract.root)
    require(is_whole, "the records are not those of the extract")
    require(all(map(extract.is_candidate, records)), "a record is outside its extract")
    return extract, records


def _decode_key(record: Record) -> bytes:
    is_own = record.op == DELETE and record.principal == b":filter"
    require(is_own and record.key.startswith(_KEY_PREFIX), "the entry is not an extract record")
    text = record.key.removeprefix(_KEY_PREFIX)
    standard = text.decode(errors="replace").replace("-", "+").replace("_", "/")
    data = decode_base64(standard + "=" * (-len(text) % 4))
    require(urlsafe_b64encode(data).rstrip(b"=") == text, _MALFORMED)
    return data


def _take_time(reader: Reader) -> int:
    return int.from_bytes(reader.take(8), "big", signed=True)
