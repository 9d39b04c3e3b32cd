"""Index definitions and the keys of their rows, as defined in docs/reference/format/index.md."""

import json
import re
import struct
from base64 import b64encode
from datetime import datetime
from typing import NamedTuple, cast, get_args

from .._encoding import KeyRange, to_micros
from .._errors import VerificationError, require
from .._results import FieldType, IndexField
from .document import Document, parse_document
from .record import PUT, SYSTEM_ROOT, Record

INDEX_NAME = re.compile(r"[a-zA-Z0-9][a-zA-Z0-9._-]{0,63}")
ROW_PREFIX = SYSTEM_ROOT + b"\x02"

_SUPPLEMENTS = ROW_PREFIX + bytes(4)
_DECLARATIONS = _SUPPLEMENTS + bytes(4)
_DECLARATION_TYPE = re.compile(rb"scribe/supplement;clear=([0-8])")
# In a supplement, a tuple can end with a symbol in place of a value. Symbols sort before values.
_ABSENT, _MARKER, _LEAST_VALUE = b"\x00\x00\x00", b"\x00\x00\x01", b"\x00\x01"
_SIBLINGS, _ENCRYPTED = 1, 2
_MAX_VALUE_BYTES = 512
_MAX_FIELDS, _MAX_PATH_BYTES, _MAX_PREFIX_BYTES = 8, 256, 1024
_TRAILER = struct.Struct(">QB")
_NUMBER = re.compile(r"([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?", re.ASCII)
_TIME = re.compile(
    r"(\d{4}-\d\d-\d\d)(?:[Tt ]((?:[01]\d|2[0-3]):\d\d:\d\d)(?:\.(\d{1,9}))?"
    r"(?:[Zz]|([+-]\d\d:[0-5]\d)))?",
    re.ASCII,
)
_ENCODED = {
    "text": re.compile(rb".*?\x00\x01", re.DOTALL),
    "number": re.compile(rb"\x02|\x03..[^\x00]*\x00|\x01..[^\xff]*\xff", re.DOTALL),
    "time": re.compile(rb".{8}", re.DOTALL),
}


class Row(NamedTuple):
    """States that the version `seq` of the document `key` has certain field values."""

    group: bytes  # the part of the row's key that holds the values and the document's key
    seq: int
    key: bytes  # empty in the marker of a document whose key is too long for a row
    has_siblings: bool  # the version has other rows in the index
    is_encrypted: bool


class Definition(NamedTuple):
    id: int
    name: str
    prefix: bytes
    fields: tuple[IndexField, ...]
    is_ready: bool

    def compute_span(self, eq: tuple[str, ...], from_: str, to: str) -> KeyRange:
        """Return the keys of the rows that a query selects."""
        require(len(eq) + bool(from_ or to) <= len(self.fields), "the query has too many values")
        prefix = self._header + b"".join(map(_encode, self.fields, eq, strict=False))
        start, end = (text and prefix + _encode(self.fields[len(eq)], text) for text in (from_, to))
        return KeyRange.of(prefix, start, end)

    def compute_reach(
        self, clear: int, eq: tuple[str, ...], is_bounded: bool, span: KeyRange
    ) -> tuple[KeyRange, list[KeyRange]]:
        """Return the keys that a span selects in a supplement, and those of uncovered documents."""
        header = prefix = self._supplement_header + bytes([clear])
        uncovered = []
        for value in map(_encode, self.fields, eq, strict=False):
            uncovered.append(KeyRange(prefix + _MARKER, prefix + _LEAST_VALUE))
            prefix += value
        if is_bounded or not eq:
            first = _MARKER if is_bounded else _ABSENT
            uncovered.append(KeyRange(prefix + first, prefix + _LEAST_VALUE))
            prefix += _LEAST_VALUE
        start, end = (
            header + key[len(self._header) :]
            if key.startswith(self._header)
            else KeyRange.of(header, b"", b"").end
            for key in (span.start, span.end)
        )
        return KeyRange(max(start, prefix), end), uncovered

    @property
    def declaration_key(self) -> bytes:
        return _DECLARATIONS + self.id.to_bytes(4, "big") + b"\x00"

    def parse_row(self, record: Record) -> Row | None:
        """Return the row that a record states, or None if it is not a row of this index."""
        in_supplement = record.key.startswith(self._supplement_header)
        is_own = in_supplement or record.key.startswith(self._header)
        if not record.is_index or record.op != PUT or not is_own:
            return None
        start = len(self._supplement_header) + 1 if in_supplement else len(self._header)
        group, at = record.key[start : -_TRAILER.size], 0
        for field in self.fields:
            if in_supplement and group.startswith((_ABSENT, _MARKER), at):
                at += len(_MARKER)
                break
            if not (value := _ENCODED[field.type].match(group, at)):
                return None
            at = value.end()
        key = group[at:-2].replace(b"\x00\xff", b"\x00")
        seq, flag = _TRAILER.unpack(record.key[-_TRAILER.size :])
        has_key = key or (in_supplement and group.startswith(_MARKER))
        max_flag = _ENCRYPTED if in_supplement else _SIBLINGS
        is_valid = has_key and _terminate(key) == group[at:] and flag <= max_flag
        return Row(group, seq, key, flag == _SIBLINGS, flag == _ENCRYPTED) if is_valid else None

    @property
    def _supplement_header(self) -> bytes:
        return _SUPPLEMENTS + self.id.to_bytes(4, "big")

    @property
    def _header(self) -> bytes:
        return ROW_PREFIX + self.id.to_bytes(4, "big")


def definition_key(name: str) -> bytes:
    return SYSTEM_ROOT + b"\x00" + name.encode()


def is_row(record: Record) -> bool:
    """Report whether a record is a row of any index or supplement."""
    key = record.key
    return record.is_index and key.startswith(ROW_PREFIX) and not key.startswith(_DECLARATIONS)


def parse_declaration(record: Record | None) -> int:
    """Return the number of clear fields of the supplement that a record declares."""
    is_put = record and record.is_index and record.op == PUT
    if not record or not is_put or not (match := _DECLARATION_TYPE.fullmatch(record.content_type)):
        raise VerificationError("invalid proof: the index has no supplement")
    return int(match[1])


def parse_definition(text: str) -> Definition:
    document = parse_document(text)
    id_, name = document.take("id", int), document.take("name", str)
    prefix, is_ready = document.take_base64("prefix_b64"), document.take("ready", bool)
    fields = tuple(
        IndexField(field.take("path", str), cast(FieldType, field.take("type", str)))
        for field in document.take_list("fields", Document)
    )
    members = {
        "id": id_,
        "name": name,
        "prefix_b64": b64encode(prefix).decode(),
        "fields": [field._asdict() for field in fields],
        "ready": is_ready,
    }
    require(
        json.dumps(members, ensure_ascii=False, separators=(",", ":")) == text
        and id_ < 1 << 32
        and INDEX_NAME.fullmatch(name)
        and 0 < len(fields) <= _MAX_FIELDS
        and len(prefix) <= _MAX_PREFIX_BYTES
        and all(len(field.path.encode(errors="replace")) <= _MAX_PATH_BYTES for field in fields)
        and all(field.type in get_args(FieldType) for field in fields),
        "the index's definition is malformed",
    )
    return Definition(id_, name, prefix, fields, is_ready)


def _encode(field: IndexField, text: str) -> bytes:
    """Return a value in an encoding that sorts like the values of its type."""
    encoders = {"text": _encode_text, "number": _encode_number, "time": _encode_time}
    if encoded := encoders[field.type](text):
        return encoded
    raise VerificationError(
        f"invalid proof: a value of the query is not valid for the {field.type} field {field.path}"
    )


def _encode_text(text: str) -> bytes | None:
    data = text.encode()
    return _terminate(data) if len(data) <= _MAX_VALUE_BYTES else None


def _terminate(data: bytes) -> bytes:
    return data.replace(b"\x00", b"\x00\xff") + b"\x00\x01"


def _encode_number(text: str) -> bytes | None:
    if not (match := _NUMBER.fullmatch(text)):
        return None
    sign, whole, fraction, power = match.groups("")
    if not (digits := (whole + fraction).lstrip("0")):
        return b"\x02"
    exponent, digits = int(power or 0) + len(digits) - len(fraction), digits.rstrip("0")
    if len(digits) > _MAX_VALUE_BYTES or not -0x8000 <= exponent < 0x8000:
        return None
    magnitude = (exponent + 0x8000).to_bytes(2, "big") + digits.encode() + b"\x00"
    return b"\x01" + bytes(255 - byte for byte in magnitude) if sign == "-" else b"\x03" + magnitude


def _encode_time(text: str) -> bytes | None:
    if not (match := _TIME.fullmatch(text)):
        return None
    date, clock, fraction, offset = match.groups("")
    exact = f"{date}T{clock or '00:00:00'}.{fraction or '0'}{offset or 'Z'}"
    try:
        return (to_micros(datetime.fromisoformat(exact)) + (1 << 63)).to_bytes(8, "big")
    except ValueError:
        return None
