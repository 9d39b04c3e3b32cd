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

_MAX_VALUE_BYTES = 512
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
    key: bytes
    has_siblings: bool  # the version has other rows in the index


class Definition(NamedTuple):
    id: int
    name: str
    prefix: bytes
    fields: tuple[IndexField, ...]
    is_ready: bool

    def compute_span(self, eq: tuple[str, ...], from_: str, to: str) -> KeyRange:
        """Return the keys of the rows that a query selects."""
        require(len(eq) + bool(from_ or to) <= len(self.fields), "the query has too many values")
        prefix = self._header + b"".join(map(_encode, self.fields, eq))
        start, end = (text and prefix + _encode(self.fields[len(eq)], text) for text in (from_, to))
        return KeyRange.of(prefix, start, end)

    def parse_row(self, record: Record) -> Row | None:
        """Return the row that a record states, or None if it is not a row of this index."""
        if not record.is_index or record.op != PUT or not record.key.startswith(self._header):
            return None
        group, at = record.key[: -_TRAILER.size], len(self._header)
        for field in self.fields:
            if not (value := _ENCODED[field.type].match(group, at)):
                return None
            at = value.end()
        key = group[at:-2].replace(b"\x00\xff", b"\x00")
        seq, flag = _TRAILER.unpack_from(record.key, len(group))
        is_valid = key and _terminate(key) == group[at:] and flag <= 1
        return Row(group, seq, key, flag == 1) if is_valid else None

    @property
    def _header(self) -> bytes:
        return ROW_PREFIX + self.id.to_bytes(4, "big")


def definition_key(name: str) -> bytes:
    return SYSTEM_ROOT + b"\x00" + name.encode()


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
        and fields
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
    exact = f"{date}T{clock or '00:00:00'}.{fraction:0<6.6}{offset or '+00:00'}"
    try:
        return (to_micros(datetime.fromisoformat(exact)) + (1 << 63)).to_bytes(8, "big")
    except ValueError:
        return None
