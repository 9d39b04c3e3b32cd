"""Strict access to the JSON of a proof."""

import json
from binascii import a2b_base64, b2a_base64
from typing import Any

from .._errors import VerificationError, require
from .envelope import SubjectClaim
from .record import Record, parse_record


class Document:
    """A JSON object. Reading a field removes it, so that `finish` can reject unknown fields."""

    __slots__ = ("_fields",)

    def __init__(self, pairs: list[tuple[str, Any]]) -> None:
        self._fields = dict(pairs)
        require(len(self._fields) == len(pairs), "a field is duplicated")

    def __contains__(self, name: str) -> bool:
        return name in self._fields

    def copy(self) -> Document:
        return Document(list(self._fields.items()))

    def take[T](self, name: str, kind: type[T]) -> T:
        value = self._fields.pop(name, None)
        if type(value) is not kind:
            raise VerificationError(f"invalid proof: the field {name} is missing or invalid")
        return value

    def take_list[T](self, name: str, kind: type[T]) -> list[T]:
        items = self.take(name, list)
        require(set(map(type, items)) <= {kind}, "an element of a list has the wrong type")
        return items

    def take_nullable(self, name: str) -> Document | None:
        return None if self._fields.get(name) is None else self.take(name, Document)

    def take_hash(self, name: str) -> bytes:
        return decode_hash(self.take(name, str))

    def take_hashes(self, name: str) -> list[bytes]:
        return list(map(decode_hash, self.take_list(name, str)))

    def take_base64(self, name: str) -> bytes:
        return decode_base64(self.take(name, str))

    def take_record(self) -> Record:
        return parse_record(self.take_base64("record"))

    def take_records(self) -> list[Record]:
        records = [parse_record(decode_base64(text)) for text in self.take_list("records", str)]
        require(records, "a list of records is empty")
        return records

    def take_subject(self) -> SubjectClaim:
        """Take the fields about a subject, all of which are optional."""
        subject_id, name = (
            self.take(n, str) if n in self else None for n in ("subject_id", "subject")
        )
        salt = self.take_base64("salt") if "salt" in self else None
        is_erased = "erased" in self
        require(not is_erased or self.take("erased", bool), "erased is false")
        return SubjectClaim(subject_id, name, salt, is_erased)

    def has_key(self, name: str) -> bool:
        return name in self or f"{name}_b64" in self

    def take_key(self, name: str) -> bytes:
        """Take a field that is either text, or base64 under the suffix _b64."""
        if name not in self:
            return self.take_base64(f"{name}_b64")
        require(f"{name}_b64" not in self, "a key is given both as text and in base64")
        try:
            return self.take(name, str).encode()
        except UnicodeEncodeError:
            raise VerificationError(f"invalid proof: {name} has a lone surrogate") from None

    def finish(self) -> None:
        require(not self._fields, "the proof has an unknown field")


def parse_document(data: bytes | str) -> Document:
    try:
        document = _decoder.decode(data.decode() if isinstance(data, bytes) else data)
    except (ValueError, RecursionError) as error:
        raise VerificationError(f"invalid proof: invalid JSON: {error}") from None
    if not isinstance(document, Document):
        raise VerificationError("invalid proof: expected a JSON object")
    return document


def decode_hash(text: str) -> bytes:
    try:
        data = bytes.fromhex(text)
    except ValueError:
        data = b""
    require(len(data) == 32 and data.hex() == text, "a hash is not 64 lower-case hex digits")
    return data


def decode_base64(text: str) -> bytes:
    try:
        data = a2b_base64(text)
    except ValueError:
        data = b""
    require(b2a_base64(data, newline=False).decode() == text, "base64 is not canonical")
    return data


def _parse_uint64(text: str) -> int | float:
    """Parse an integer. One that is not an unsigned 64-bit integer becomes a float."""
    is_valid = text[0] != "-" and len(text) <= 20 and int(text) < 1 << 64
    return int(text) if is_valid else float(text)


_decoder = json.JSONDecoder(object_pairs_hook=Document, parse_int=_parse_uint64)
